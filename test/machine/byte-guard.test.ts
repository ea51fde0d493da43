/** C37: writes to the byte arrays of a state, by the rules and by other code. */
import * as fc from 'fast-check';
import { describe, expect, test } from 'vitest';
import { Table } from '../../src/encoding/immutable-sorted-map.ts';
import { canonical, holdsBytes } from '../../src/machine/data/plain-data.ts';
import { defineMachine } from '../../src/machine/define/reducer.ts';
import { collectWarnings } from '../warnings.ts';
import { SingleLog } from './single-log.ts';

const refusal = { kind: 'rejected', reason: expect.stringMatching(/byte array.*slice\(\)/) as string };

interface Files {
  readonly loose: Uint8Array;
  readonly list: readonly { readonly bytes: Uint8Array }[];
  readonly rows: Table<string, { readonly inner: Table<number, Uint8Array> }>;
}

/** The second is long enough to be compared by words, and has a rest. */
const lengths = [3, 515, 4];
const rowOf = (bytes: Uint8Array) => ({ inner: new Table([[0, bytes]]) });
const none = new Uint8Array(0);

const filesOf = ([loose = none, listed = none, row = none]: readonly Uint8Array[]): Files => ({
  loose,
  list: [{ bytes: listed }],
  rows: new Table([['a', rowOf(row)]]),
});

/** Reaches one array, and no other row. */
function arrayAt({ loose, list, rows }: Files, place: number): Uint8Array {
  return (place === 0 ? loose : place === 1 ? list[0]?.bytes : rows.get('a')?.inner.get(0)) ?? none;
}

function withArray(state: Files, place: number, bytes: Uint8Array): Files {
  if (place === 0) return { ...state, loose: bytes };
  return place === 1 ? { ...state, list: [{ bytes }] } : { ...state, rows: state.rows.set('a', rowOf(bytes)) };
}

const contentOf = (state: Files): number[][] => lengths.map((_, place) => [...arrayAt(state, place)]);

interface Edit {
  readonly op: 'copy' | 'read' | 'write' | 'write and throw' | 'store';
  readonly place: number;
  readonly at: number;
  readonly bytes?: Uint8Array;
}

/** Each call has its own `initial`, which the entries before a seal write to. */
const files = () =>
  defineMachine({
    name: 'files',
    initial: filesOf(lengths.map((length) => new Uint8Array(length))),
    apply(state, { op, place, at, bytes: given = none }: Edit) {
      if (op === 'read') return { state, result: arrayAt(state, place) };
      const bytes = op === 'store' ? given : op === 'copy' ? arrayAt(state, place).slice() : arrayAt(state, place);
      bytes.set([(bytes[at] ?? 0) + 1], at);
      // Reading a row again must not undo the write.
      arrayAt(state, place);
      if (op === 'write and throw') throw new Error('no');
      return { state: withArray(state, place, bytes), result: bytes };
    },
  });

/** The ways in which a page can change an array without an error. */
const mischief = {
  index: (bytes: Uint8Array, at: number) => void (bytes[at] = 200),
  buffer: (bytes: Uint8Array, at: number) => new DataView(bytes.buffer).setUint8(at, 201),
  subarray: (bytes: Uint8Array) => void bytes.subarray(0).fill(202),
  transfer: ({ buffer }: Uint8Array) => void structuredClone(buffer, { transfer: [buffer as ArrayBuffer] }),
};

test('C37 only copies that commands return change the bytes, whatever the rules and the page write', async () => {
  collectWarnings();
  const step = fc.record({
    op: fc.constantFrom('copy', 'read', 'write', 'write and throw', 'store'),
    place: fc.nat(2),
    at: fc.oneof(fc.nat(514), fc.constant(514)),
    action: fc.constantFrom('commit', 'commit', 'predict', 'snapshot', 'digest', 'nothing'),
    slip: fc.option(fc.constantFrom(...Object.values(mischief))),
    target: fc.constantFrom('state', 'output'),
  });
  const property = fc.property(fc.array(step, { maxLength: 25, size: 'max' }), (steps) => {
    const log = new SingleLog(files()).seal();
    const untouched = new SingleLog(files()).seal();
    const model = lengths.map((length) => Array<number>(length).fill(0));
    for (const { op, place, action, slip, target, ...rest } of steps) {
      const before = model[place] ?? [];
      const at = rest.at % before.length;
      const command = { op, place, at, bytes: new Uint8Array(before.length) };
      const after = op === 'store' ? [...command.bytes] : [...before];
      if (op !== 'read') after[at] = (after[at] ?? 0) + 1;
      const isRefused = op.startsWith('write');
      const outcome = isRefused ? { kind: 'rejected' } : { kind: 'applied', result: Uint8Array.from(after) };
      let output: unknown;
      if (action === 'commit') {
        const committed = log.run(command);
        expect(committed).toMatchObject(outcome);
        if (committed.kind === 'applied') output = committed.result;
        if (!isRefused) untouched.run(command);
        if (!isRefused) model[place] = after;
      } else if (action === 'predict') {
        const predicted = log.predict(command);
        expect(predicted.outcome).toMatchObject(outcome);
        output = arrayAt(predicted.state, place);
      } else if (action === 'snapshot') {
        expect(contentOf(log.restored())).toEqual(model);
      } else if (action === 'digest') {
        expect(log.replica.digest()?.work.advance(Infinity)).toBe(untouched.replica.digest()?.work.advance(Infinity));
      }
      const bytes = target === 'output' && output instanceof Uint8Array ? output : arrayAt(log.state, place);
      if (bytes.length > 0) slip?.(bytes, at);
    }
    expect(contentOf(log.restored())).toEqual(model);
    log.run({ op: 'read', place: 0, at: 0 });
    expect(contentOf(log.state)).toEqual(model);
  });
  await fc.assert(property, { seed: 144, numRuns: 150 });
});

describe('the rules of a sealed group', () => {
  test.each([0, 1, 2])('are refused with the remedy if they write to array %i', (place) => {
    const log = new SingleLog(files()).seal();
    const command = { op: 'write', place, at: 0 };
    expect([log.predict(command).outcome, log.run(command)]).toMatchObject([refusal, refusal]);
    expect(arrayAt(log.state, place)[0]).toBe(0);
  });

  type Rows = Table<string, Uint8Array>;
  test.each<[string, (rows: Rows) => Uint8Array | undefined]>([
    ['values', (rows) => [...rows.values()][0]],
    ['iteration', (rows) => [...rows][0]?.[1]],
    ['from', (rows) => [...rows.from('a')][0]?.[1]],
    ['toJSON', (rows) => rows.toJSON().a],
    ['pagesOf', (rows) => Table.pagesOf(rows)[0]?.values[0]],
    ['a derived table', (rows) => rows.set('b', none).get('a')],
  ])('cannot write to a row that they reach through %s', (_, reach) => {
    const apply = (state: Rows) => ({ state, result: reach(state)?.fill(9).length });
    const log = new SingleLog(defineMachine({ name: 'rows', initial: new Table([['a', Uint8Array.of(1)]]), apply }));
    expect(log.seal().run(null)).toMatchObject(refusal);
    expect(log.state.get('a')).toEqual(Uint8Array.of(1));
  });

  const first = { name: 'poll', initial: Uint8Array.of(1), apply: (state: Uint8Array) => ({ state, result: null }) };

  test('cannot write in `due`', () => {
    const due = (state: Uint8Array) => ({ at: state.fill(9).length, command: null });
    const log = new SingleLog(defineMachine({ ...first, due })).seal();
    expect([log.replica.running.nextDue.kind, log.state]).toEqual(['failed', Uint8Array.of(1)]);
  });

  test('cannot write in `migrate`', () => {
    const previous = defineMachine(first);
    const log = new SingleLog(defineMachine({ ...first, version: 2, previous, migrate: (old) => old.fill(9) })).seal();
    expect(log.replica.stateError?.message).toContain('slice()');
    expect([log.upgrade(2), previous.initial]).toMatchObject([refusal, Uint8Array.of(1)]);
  });

  test("return a table whose rows have none of the page's writes", () => {
    collectWarnings();
    const initial = new Table([['a', Uint8Array.of(1)]]);
    const log = new SingleLog(defineMachine({ name: 'rows', initial, apply: (state) => ({ state, result: state }) }));
    mischief.index(log.seal().state.get('a') ?? none, 0);
    const outcome = log.run(null);
    expect(outcome.kind === 'applied' && outcome.result.get('a')).toEqual(Uint8Array.of(1));
  });
});

describe('C33 before the seal', () => {
  test.each([0, 1, 2])('writes to array %i take effect, also those of a rejected command', (place) => {
    const warnings = collectWarnings();
    const log = new SingleLog(files());
    expect(log.run({ op: 'write', place, at: 0 }).kind).toBe('applied');
    expect(log.run({ op: 'write and throw', place, at: 0 }).kind).toBe('rejected');
    log.seal().run({ op: 'copy', place, at: 0 });
    expect([arrayAt(log.restored(), place)[0], warnings]).toEqual([3, []]);
  });

  test('a command that writes is not predicted, and counts once', () => {
    const log = new SingleLog(files());
    const command = { op: 'write', place: 0, at: 0 };
    expect(log.predict(command).outcome).toBeNull();
    log.run(command);
    expect(log.state.loose[0]).toBe(1);
  });

  test('a `migrate` that writes takes effect once, although new code has shown the state before', () => {
    const first = { name: 'poll', initial: Uint8Array.of(1), apply: (state: Uint8Array) => ({ state, result: null }) };
    const migrate = (old: Uint8Array) => old.fill((old[0] ?? 0) + 1);
    const log = new SingleLog(defineMachine({ ...first, version: 2, previous: defineMachine(first), migrate }));
    log.run(null);
    expect(log.replica.stateError?.code).toBe('MIGRATION_FAILED');
    log.upgrade(2);
    expect(log.state).toEqual(Uint8Array.of(2));
  });
});

describe('a page', () => {
  test.each(['copyWithin', 'fill', 'reverse', 'set', 'sort'])('cannot call %s, except on a copy', (name) => {
    const bytes = canonical(Uint8Array.of(3, 1, 2));
    const call = (target: Uint8Array): unknown =>
      Reflect.apply(Reflect.get(target, name) as () => unknown, target, name === 'set' ? [[9]] : []);
    expect(() => call(bytes)).toThrow('slice()');
    expect(() => call(bytes.slice())).not.toThrow();
    expect(bytes).toStrictEqual(Uint8Array.of(3, 1, 2));
  });

  test.each([true, false])('is warned once about its writes to an array, if sealed: %s', (isSealed) => {
    const warnings = collectWarnings();
    const log = new SingleLog(files());
    if (isSealed) log.seal();
    for (const at of [0, 1]) {
      mischief.index(log.state.loose, at);
      log.run({ op: 'read', place: 0, at: 0 });
    }
    expect([[...log.state.loose], warnings]).toEqual([[0, 0, 0], [expect.stringContaining('slice()')]]);
  });
});

test('a long array knows whether it has bytes, after any change', async () => {
  const element = fc.oneof({ weight: 60, arbitrary: fc.nat() }, fc.constant(Uint8Array.of(1)), fc.constant([[]]));
  const splices = fc.array(fc.tuple(fc.nat(99), fc.nat(20), fc.array(element)));
  const property = fc.property(fc.array(element, { minLength: 100 }), splices, (start, changes) => {
    let list = canonical(start);
    for (const [at, count, added] of changes) {
      list = canonical([...list.slice(0, at), ...added, ...list.slice(at + count)], list);
      expect(holdsBytes(list)).toBe(list.some((part) => part instanceof Uint8Array));
    }
  });
  await fc.assert(property, { seed: 144 });
});
