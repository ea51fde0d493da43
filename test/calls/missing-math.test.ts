/** Strict rules in a build that has left the portable `Math` to a download. `e2e/lazy-math.spec.ts` has a real one. */
import { expect, test, vi } from 'vitest';
import { defineMachine } from '../../src/machine/define/reducer.ts';
import { loadMath } from '../../src/machine/environment/math-code.ts';
import { SingleLog } from '../machine/single-log.ts';

// The module that the `releases` plugin puts there.
vi.mock('../../src/machine/environment/linked-math.ts', () => ({
  linkedMath: async () => (await import('../../src/machine/environment/portable-math.ts')).portableMath,
}));

function sineOrZero(): number {
  try {
    return Math.sin(1);
  } catch {
    return 0;
  }
}

function refuse(): never {
  throw new Error(`refused with ${sineOrZero()}`);
}

const counter = { name: 'counter', initial: 1, apply: (count: number) => ({ state: count + 1, result: null }) };
const withSine = { ...counter, apply: () => ({ state: sineOrZero(), result: null }) };
const schemaWith = (validate: () => unknown) => ({ '~standard': { version: 1, vendor: 'test', validate } }) as never;

const missing = { code: 'MACHINE_EXHAUSTED', message: expect.stringContaining('`Math.sin`') as string };

/** Returns what the replica has made of the entry that `append` adds. */
function effectOf(append: () => unknown): unknown {
  try {
    return append();
  } catch (error) {
    return (error as Error).cause;
  }
}

test.each([
  ['a reducer that catches the error', withSine],
  ['a reducer that then throws its own', { ...counter, apply: refuse }],
  ['a schema that accepts', { ...counter, command: schemaWith(() => ({ value: sineOrZero() ? 1 : null })) }],
  ['a schema that refuses', { ...counter, command: schemaWith(() => ({ issues: [{ message: `${sineOrZero()}` }] })) }],
])('%s predicts nothing, and halts', (_, options) => {
  const log = new SingleLog(defineMachine(options)).seal();
  expect(log.predict(null)).toEqual({ outcome: null, state: 1 });
  expect(effectOf(() => log.run(null))).toMatchObject({ kind: 'cannot-apply', error: missing });
  expect(log.state).toBe(1);
});

test('a migration halts', () => {
  const machine = defineMachine({ ...counter, version: 2, previous: defineMachine(counter), migrate: sineOrZero });
  const log = new SingleLog(machine).seal().lockOutFor(2);
  expect(effectOf(() => log.upgrade(2))).toMatchObject({ kind: 'cannot-apply', error: missing });
  expect(log.replica.version).toBe(1);
});

test('`due` schedules nothing', () => {
  const log = new SingleLog(defineMachine({ ...counter, due: () => ({ at: Math.ceil(sineOrZero()), command: null }) }));
  expect(log.seal().replica.running.nextDue).toMatchObject({ kind: 'failed', error: { cause: missing } });
});

test('other rules run, and rules that are not strict keep the built-in functions', () => {
  expect(new SingleLog(defineMachine(counter)).seal().run(null).kind).toBe('applied');
  const log = new SingleLog(defineMachine(withSine)).seal({ strict: false });
  log.run(null);
  expect(log.state).toBe(Math.sin(1));
});

test('after the download, the rules get the portable functions', async () => {
  await loadMath();
  const log = new SingleLog(defineMachine(withSine)).seal();
  log.run(null);
  expect(log.state).toBe(0.8414709848078965);
});
