/** Prints the commands that break an invariant as a unit test in plain JavaScript, for any test runner. */
import { Script } from 'node:vm';
import { isTable } from '../../../src/encoding/immutable-sorted-map.ts';
import { randomSeedAt } from '../../../src/machine/machine.ts';
import { isDate } from '../../../src/encoding/is-date.ts';
import type { Seal } from '../../../src/machine/environment/seal.ts';
import type { AnyLogged, Counterexample } from './shrink.ts';

export interface ReducerTest extends Counterexample {
  readonly isFromInitial: boolean;
  /** Whether the reducer reads `context.random`. */
  readonly usesRandom: boolean;
  /** The seal that the failure needs; null if a direct call of the reducer shows it. */
  readonly seal: Seal | null;
  readonly invariant: (state: never) => unknown;
  /** Whether the invariant fails by returning something other than false, such as a message. */
  readonly returnsProblem: boolean;
}

/** Returns the context of a command, without `random`. */
export function contextOf({
  index,
  term,
  time,
  wallTime,
  proposer,
  version,
  author,
  isDue,
}: AnyLogged): Omit<AnyLogged, 'kind' | 'command' | 'proposal'> {
  return { index, term, time, wallTime, proposer, version, ...(author && { author }), ...(isDue && { isDue }) };
}

export function formatReducerTest(test: ReducerTest): string {
  const imports = new Set(test.usesRandom ? ["import { seededRandom } from 'flotilla/core';"] : []);
  const steps = test.commands.flatMap((logged) => {
    const fields = fieldsOf(contextOf(logged), imports);
    if (test.usesRandom)
      fields.push(`random: seededRandom(${randomSeedAt(logged.index, logged.term, logged.seal ?? null).join(', ')})`);
    return [`    [${literal(logged.command, imports)},`, `      { ${fields.join(', ')} }],`];
  });
  const start = test.isFromInitial ? 'machine.initial' : literal(test.start, imports);
  const call = 'machine.apply(state, command, context)';
  if (test.seal !== null) imports.add("import { withSeal } from 'flotilla/testing';");
  const seal = test.seal === null ? [] : [`  const seal = ${literal(test.seal, imports)};`];
  const invariant = sourceOf(test.invariant);
  const needed = invariant === null ? 'your `invariant`' : 'whatever the invariant uses';
  const isBroken = test.returnsProblem ? '![true, undefined].includes(invariant(state))' : 'invariant(state) === false';
  return [
    `// Needs \`test\`, your \`machine\`, and ${needed}.`,
    ...imports,
    'test(`${machine.name} keeps its invariant`, () => {',
    ...(invariant === null ? [] : [`  const invariant = ${invariant};`]),
    ...seal,
    '  const steps = [',
    ...steps,
    '  ];',
    `  let state = ${start};`,
    '  for (const [command, context] of steps) {',
    '    try {',
    `      state = ${test.seal === null ? call : `withSeal(seal, () => ${call})`}.state;`,
    '    } catch {',
    '      // A rejected command changes nothing.',
    '    }',
    `    if (${isBroken}) throw new Error(\`the invariant fails at index \${context.index}\`);`,
    '  }',
    '});',
  ].join('\n');
}

/** Returns an expression for plain data, and adds the imports that it needs. */
function literal(value: unknown, imports: Set<string>): string {
  if (typeof value === 'string') return JSON.stringify(value);
  if (typeof value !== 'object' || value === null) return Object.is(value, -0) ? '-0' : String(value);
  if (isDate(value)) return `new Date(${Number.isNaN(value.getTime()) ? 'NaN' : JSON.stringify(value)})`;
  if (value instanceof Uint8Array) return `new Uint8Array([${value.join(', ')}])`;
  if (Array.isArray(value)) return `[${value.map((element) => literal(element, imports)).join(', ')}]`;
  if (isTable(value)) {
    imports.add("import { Table } from 'flotilla';");
    return `new Table(${literal([...value], imports)})`;
  }
  const fields = fieldsOf(value, imports);
  return fields.length === 0 ? '{}' : `{ ${fields.join(', ')} }`;
}

function fieldsOf(record: object, imports: Set<string>): string[] {
  return Object.entries(record).map(([key, field]) => `${keyOf(key)}: ${literal(field, imports)}`);
}

function keyOf(key: string): string {
  // Unless it is computed, this key sets the prototype.
  if (key === '__proto__') return '["__proto__"]';
  return /^[a-z_$][\w$]*$/i.test(key) ? key : JSON.stringify(key);
}

/** Returns a function's source as an expression, or null if it would not run in another file. */
function sourceOf(invariant: (state: never) => unknown): string | null {
  // Vitest rewrites each imported name as a member of its module.
  const source = String(invariant)
    .replaceAll(/\(0, ?__vi\w*_import_\d+__\.([\w$]+)\)/g, '$1')
    .replaceAll(/__vi\w*_import_\d+__\./g, '');
  // The helpers and module objects of other compilers start with an underscore, and those of Istanbul with `cov_`.
  if (/(?<![\w$.])(_|cov_)[\w$]+[.(]/.test(source)) return null;
  // A method lacks the keyword, and a bound function has no source.
  return [source, `function ${source}`].find(isExpression) ?? null;
}

function isExpression(source: string): boolean {
  try {
    return new Script(`(${source})`) instanceof Script;
  } catch {
    return false;
  }
}
