/** The generated module that joins all releases into one machine. It follows from the folders, and is never hashed. */
import { existsSync, readdirSync } from 'node:fs';
import { join } from 'node:path';
import { canonicalCode } from './canonical-code.ts';
import { fingerprintOf, type Release } from './release.ts';
import { readText } from './saved-files.ts';
import { indexMark } from './settings.ts';
import { quoted } from './source-module.ts';
import { isTypeScript, parseScript } from './syntax.ts';

/**
 * Keeps compilers and linters away from a file that nobody may correct. Oxlint obeys ESLint's comment.
 * `eslint --fix` deletes a comment that suppresses nothing, so `max-lines` gives it something to suppress.
 */
export const generatedHeader = (sentence: string): string => `/* eslint-disable */
// ${sentence}
/* eslint max-lines: ["warn", 1] */
// biome-ignore-all lint: generated
// biome-ignore-all assist: generated
// biome-ignore-all format: generated
// organize-imports-ignore
// @ts-nocheck

`;

export const conversionNames: readonly string[] = ['migrate', 'migrateCommand', 'revertCommand'];

/** Source code that gives a machine a fingerprint. Its handwritten version and predecessor are replaced. */
export const releaseFunction = `function release(rules, version, fingerprint, ...parents) {
  if (!rules.definedBy) throw new Error('A release needs a machine from defineMachine, outside development mode.');
  const [first, ...merges] = parents.map(([previous, { migrate, migrateCommand, revertCommand } = {}]) => ({
    previous,
    migrate,
    migrateCommand,
    revertCommand,
  }));
  const { previous, migrate, migrateCommand, revertCommand, ...options } = rules.definedBy;
  return defineMachine({ ...options, ...first, merges, version, fingerprint });
}`;

const variable = (prefix: string, id: string): string => `${prefix}${id.replace('-', '_')}`;

/** @param releases parents first, and the newest last */
export function indexText(path: string, releases: readonly Release[]): string {
  const imports = ["import { defineMachine } from 'flotilla';"];
  const definitions: string[] = [];
  let exported = '';
  for (const { id, version, adopted, file, export: name, parents } of releases) {
    const rules = variable('rules', id);
    imports.push(`import { ${name} as ${rules} } from ${quoted(`./${id}/${file}`)};`);
    const steps = parents.map((parent, i) => {
      if (parent.sameCommands) return `[${variable('v', parent.id)}, { revertCommand: (command) => command }]`;
      if (parent.conversions === undefined) return `[${variable('v', parent.id)}]`;
      const conversions = variable(`from${i}To`, id);
      imports.push(`import * as ${conversions} from ${quoted(`./${id}/${parent.conversions}`)};`);
      return `[${variable('v', parent.id)}, ${conversions}]`;
    });
    const call = `release(${[rules, version, quoted(fingerprintOf(id)), ...steps].join(', ')})`;
    definitions.push(`const ${variable('v', id)} = ${adopted ? rules : call};`);
    exported = `export const ${name}${isTypeScript(path) ? `: typeof ${rules}` : ''} = ${variable('v', id)};`;
  }
  const header = generatedHeader(`${indexMark} After a merge conflict, run that command again.`);
  return `${header}${[imports.join('\n'), releaseFunction, definitions.join('\n'), exported].join('\n\n')}\n`;
}

/** Returns the existing index files. A project that moves to TypeScript keeps the one that its backend imports. */
export function indexFiles(folder: string): string[] {
  const names = existsSync(folder) ? readdirSync(folder).filter((name) => /^index\.[jt]s$/.test(name)) : [];
  return names.map((name) => join(folder, name));
}

/** Returns whether an index file has the code of `indexText`, however it is formatted. */
export function isIndexCurrent(path: string, releases: readonly Release[]): boolean {
  const codeOf = (text: string): string => JSON.stringify(canonicalCode(parseScript(text, path)));
  try {
    return codeOf(readText(path)) === codeOf(indexText(path, releases));
  } catch {
    return false;
  }
}
