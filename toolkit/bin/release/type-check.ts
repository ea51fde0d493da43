/** Compares the types of a candidate with those of its parents, in the project's own TypeScript. */
import { spawnSync } from 'node:child_process';
import { join } from 'node:path';
import { findPackage } from '../../../src/vite/releases/packages.ts';
import type { Release } from '../../../src/vite/releases/release.ts';
import { quoted } from '../../../src/vite/releases/source-module.ts';
import { child, children, descendants, isTypeScript, nameOf, parseScript } from '../../../src/vite/releases/syntax.ts';
import { withScratch } from './folder-writes.ts';
import { frozenHeader, type FrozenFiles } from './frozen-files.ts';
import { shapeTypes } from './shape-types.ts';

/** What the types say about the step from one parent. All lists but `errors` have paths, such as `state.title`. */
export interface TypeFindings {
  /** Where the old state, after `migrate` if there is one, is no valid new state. */
  readonly state: readonly string[];
  /** The same for commands. */
  readonly commands: readonly string[];
  /** The fields of the old state that the new one lacks. */
  readonly dropped: readonly string[];
  /** The differences that need no migration, such as a new optional field. */
  readonly other: readonly string[];
  readonly untyped: readonly string[];
  /** Whether the types of the commands are equal, and have no part such as `any`, which would hide a difference. */
  readonly hasSameCommands: boolean;
  /** The compiler's messages for the file of conversions. */
  readonly errors: readonly string[];
}

export type TypeCheck = { readonly steps: readonly TypeFindings[] } | { readonly skipped: string };

/** Frozen files need none of the project's options. `strict` is on, because schemas infer no exact types without it. */
const compilerOptions = {
  ...{ target: 'ESNext', module: 'ESNext', moduleResolution: 'bundler', types: [], jsx: 'preserve' },
  ...{ strict: true, allowJs: true, resolveJsonModule: true, allowImportingTsExtensions: true },
  ...{ noEmit: true, skipLibCheck: true, noErrorTruncation: true },
};

/** Returns the source of the machine's `command` schema. A machine's own type does not show what that accepts. */
function schemaIn(text: string, file: string): string {
  const options = descendants(parseScript(text, file))
    .filter(({ type }) => type === 'ObjectExpression')
    .sort((a, b) => a.end - b.end)
    .map(
      (object) => new Map(children(object, 'properties').map((it) => [nameOf(child(it, 'key')), child(it, 'value')])),
    )
    .findLast((fields) => fields.has('initial') && fields.has('command'));
  const schema = options?.get('command');
  return schema === undefined ? 'null' : text.slice(schema.start, schema.end);
}

/** Each assignment fails to compile, and its message lists the paths that a comparison has found. */
function probeText({ record }: FrozenFiles, parents: readonly Release[]): string {
  const lines = [
    "import type { AcceptedBy, CommandOf, Converted, Doubts, Dropped, Grown, StateOf, Unfit, Untyped } from './.shapes.ts';",
    `import type { ${record.export} as next, flotillaSchema } from ${quoted(`./${record.file}`)};`,
    'type State = StateOf<typeof next>;',
    'type Command = CommandOf<typeof next>;',
    'type Accepted = AcceptedBy<typeof next, typeof flotillaSchema>;',
  ];
  for (const [i, parent] of parents.entries()) {
    const file = record.parents[i]?.conversions;
    const old = `StateOf<typeof old${i}>`;
    const oldCommand = `CommandOf<typeof old${i}>`;
    const comparisons = {
      state: `Unfit<Converted<Step${i}, 'migrate', ${old}>, State, 'state'>`,
      commands: `Unfit<Converted<Step${i}, 'migrateCommand', ${oldCommand}>, Accepted, 'command'>`,
      dropped: `Dropped<${old}, State, 'state'>`,
      other: `Grown<${old}, State, 'state'> | Grown<${oldCommand}, Command, 'command'> | Dropped<${oldCommand}, Command, 'command'>`,
      untyped: `Untyped<${old}, 'state'> | Untyped<State, 'state'>`,
      doubts: `Doubts<${oldCommand}, Command, 'command'>`,
    };
    lines.push(
      `import type { ${parent.export} as old${i} } from ${quoted(`../${parent.id}/${parent.file}`)};`,
      `type Step${i} = ${file === undefined ? '{}' : `typeof import(${quoted(`./${file}`)})`};`,
      ...Object.entries(comparisons).map(
        ([name, type]) => `export const ${name}${i}: 0 = '' as \`<<${name}${i} \${'' | ${type}}>>\`;`,
      ),
    );
  }
  return lines.join('\n');
}

function probeFiles(frozen: FrozenFiles, parents: readonly Release[]): Map<string, string> {
  const { file, parents: steps } = frozen.record;
  const files = new Map(frozen.files);
  const rules = files.get(file) ?? '';
  files.set(file, `${rules}\nexport const flotillaSchema = ${schemaIn(rules, file)};\n`);
  // Without the header, the compiler checks these files, and reports the lines of their originals.
  for (const { conversions } of steps) {
    if (conversions !== undefined) files.set(conversions, files.get(conversions)?.replace(frozenHeader, '') ?? '');
  }
  files.set('.shapes.ts', shapeTypes);
  files.set('.probe.ts', probeText(frozen, parents));
  files.set('tsconfig.json', JSON.stringify({ compilerOptions, files: ['.probe.ts'] }));
  return files;
}

/** Keeps the line and the innermost reason of a message. The rest repeats whole types, with temporary paths. */
function shorten(message: string): string {
  const line = /\((\d+),\d+\)/.exec(message)?.[1];
  const reason = message.trim().split('\n').at(-1) ?? '';
  return `Line ${line}: ${reason.replaceAll(/^.*error TS\d+: |import\("[^"]*"[^)]*\)\./g, '').trim()}`;
}

/** @param folder the folder of the releases */
export async function checkTypes(folder: string, frozen: FrozenFiles, parents: readonly Release[]): Promise<TypeCheck> {
  if (!isTypeScript(frozen.record.file)) return { skipped: 'the rules are JavaScript' };
  const typescript = findPackage('typescript', folder);
  if (typescript === null) return { skipped: 'TypeScript is not installed' };

  const { stdout, stderr } = await withScratch(folder, probeFiles(frozen, parents), (cwd) => {
    const args = [join(typescript, 'bin/tsc'), '--pretty', 'false'];
    return spawnSync(process.execPath, args, { cwd, encoding: 'utf8', maxBuffer: Infinity });
  });
  const messages = stdout.split(/\r?\n(?=\S)/).filter((message) => message.trim() !== '');
  const isResult = (message: string): boolean => /^\.probe\.ts\(.*error TS2322: .*<</.test(message);
  const results = messages.filter(isResult).join('\n');
  const failure = messages.find(
    (message) => /^(\.(probe|shapes)\.ts|tsconfig|error)/.test(message) && !isResult(message),
  );
  const hasRun = (i: number): boolean =>
    ['state', 'dropped', 'doubts'].every((name) => results.includes(`<<${name}${i} >>`));
  if (failure !== undefined || !parents.every((_, i) => hasRun(i))) {
    return { skipped: `TypeScript could not compare them (${(failure ?? stderr).trim().split('\n')[0]})` };
  }

  const steps = frozen.record.parents.map(({ conversions }, i) => {
    const paths = (name: string): string[] =>
      [...new Set(results.match(new RegExp(`(?<=<<${name}${i} )(?!>>).+?(?=>>["\`])`, 'g')))].sort();
    const errors = messages
      .filter((message) => conversions !== undefined && message.startsWith(`${conversions}(`))
      .map(shorten);
    return {
      state: paths('state'),
      commands: paths('commands'),
      dropped: paths('dropped'),
      other: paths('other'),
      untyped: paths('untyped'),
      hasSameCommands: paths('doubts').length === 0,
      errors,
    };
  });
  return { steps };
}
