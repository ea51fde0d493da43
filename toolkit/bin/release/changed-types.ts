/**
 * Finds a new shape that shows only in the types. A fingerprint ignores types, but a reducer that stores what it is
 * given stores the new shape at once, and the next migration is written against the types of the last release.
 */
import { existsSync } from 'node:fs';
import { join } from 'node:path';
import type { Release } from '../../../src/vite/releases/release.ts';
import { readText } from '../../../src/vite/releases/saved-files.ts';
import { isScript, isTypeScript } from '../../../src/vite/releases/syntax.ts';
import type { WorkingRules } from '../../../src/vite/releases/working-rules.ts';
import { freezeFiles } from './frozen-files.ts';
import { checkTypes } from './type-check.ts';

/** The paths, such as `state[].tags`, at which the types differ, or why that is unknown. */
export type ChangedTypes = { readonly paths: readonly string[] } | { readonly skipped: string };

/** Drops the comments with which a frozen file begins. They differ between versions of Flotilla. */
const withoutHeader = (text: string): string => text.replace(/^(\/\/.*\n|\/\*[^*\n]*\*\/\n)+/, '');

/** @param head the newest release, which has the code of the working rules */
export async function changedTypes(working: WorkingRules, head: Release): Promise<ChangedTypes> {
  if (!isTypeScript(head.file) || !isTypeScript(working.file)) return { paths: [] };
  const rules = await working.trace();
  const frozen = await freezeFiles(working, {
    version: head.version + 1,
    parents: [head.id],
    rules,
    conversions: new Map(),
  });
  // The usual case needs neither a compiler nor a temporary folder.
  const isSameText = [...frozen.files].every(([name, text]) => {
    const copy = join(head.folder, name);
    return !isScript(name) || (existsSync(copy) && withoutHeader(readText(copy)) === withoutHeader(text));
  });
  if (isSameText) return { paths: [] };

  const types = await checkTypes(working.folder, frozen, [head]);
  if ('skipped' in types) return types;
  const paths = types.steps.flatMap(({ state, commands, dropped, other }) => [state, commands, dropped, other].flat());
  return { paths: [...new Set(paths)] };
}
