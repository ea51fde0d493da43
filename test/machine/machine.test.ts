import { describe, expect, test } from 'vitest';
import { encode } from '../../src/encoding/msgpack.ts';
import type { Entry } from '../../src/core/types.ts';
import {
  encodeLogCommand,
  encodePayload,
  type LeaderTimestamp,
  maxElapsedMs,
  type SessionId,
} from '../../src/machine/log/log-command.ts';
import { defineMachine } from '../../src/machine/define/reducer.ts';
import { ReplicatedMachine } from '../../src/machine/replicated-machine.ts';
import { alice, commandEntry } from './log.ts';
import { splitIntoChunks, SectionReader } from '../../src/machine/snapshot/snapshot-stream.ts';

type Command = { add: number } | { fail: string } | { vandalize: true } | { draw: true };

const counter = defineMachine({
  name: 'counter',
  initial: { count: 0, history: [] as number[] },
  apply(state, command: Command, { time, random }) {
    if ('fail' in command) throw new Error(command.fail);
    if ('vandalize' in command) state.history.push(666);
    if ('draw' in command) return { state, result: random.below(1000) };
    const added = 'add' in command ? command.add : 0;
    return { state: { count: state.count + added, history: [...state.history, time] }, result: state.count + added };
  },
});

const dates = defineMachine({
  name: 'dates',
  initial: [] as readonly (readonly [time: number, wallTime: number])[],
  apply: (state, _: null, { time, wallTime }) => ({ state: [...state, [time, wallTime] as const], result: undefined }),
});

const session = 'one' as SessionId;
const entry = (index: number, sequence: number, command: Command, stamp: Partial<LeaderTimestamp> = {}): Entry =>
  commandEntry(counter, command, { index, sequence, session, ...stamp });

describe('a machine', () => {
  test('applies commands in order, and returns each result to its proposer', () => {
    const machine = new ReplicatedMachine(counter);
    expect(machine.apply(entry(1, 1, { add: 2 }))).toMatchObject({ verdict: { kind: 'applied', result: 2 } });
    expect(machine.apply(entry(2, 2, { add: 3 }))).toMatchObject({ sequence: 2, verdict: { result: 5 } });
    expect(machine.state.count).toBe(5);
  });

  test('that throws rejects the command and keeps its state', () => {
    const machine = new ReplicatedMachine(counter);
    machine.apply(entry(1, 1, { add: 2 }));
    const before = machine.state;
    expect(machine.apply(entry(2, 2, { fail: 'no' }))).toMatchObject({ verdict: { kind: 'rejected' } });
    expect(machine.state).toBe(before);
    expect(machine.apply(entry(3, 3, { add: 1 }))).toMatchObject({ verdict: { result: 3 } });
  });

  test('that mutates its state in place has the command rejected and the state unchanged', () => {
    const machine = new ReplicatedMachine(counter);
    machine.apply(entry(1, 1, { add: 2 }));
    expect(machine.apply(entry(2, 2, { vandalize: true }))).toMatchObject({ verdict: { kind: 'rejected' } });
    expect(machine.state.history).toEqual([1000]);
  });

  test('C6 gets a `time` that starts at the first wall-clock time, then advances only by elapsed time', () => {
    const machine = new ReplicatedMachine(counter);
    const year = 365 * 86_400_000;
    [5000, 5000 + year, 0, 6000].forEach((wallTime, i) =>
      machine.apply(entry(i + 1, i + 1, { add: 1 }, { elapsedMs: 300, wallTime })),
    );
    expect(machine.state.history).toEqual([5000, 5300, 5600, 5900]);
  });

  test('C6 advances `time` even for entries that have no effect', () => {
    const machine = new ReplicatedMachine(counter);
    const session = 'two' as SessionId;
    const proposer = alice;
    machine.apply(entry(1, 1, { add: 1 }));
    machine.apply(entry(2, 1, { add: 1 }));
    machine.apply(entry(3, 9, { add: 1 }));
    const envelope = { elapsedMs: 1000, wallTime: 0, versionLimit: 1, proposer, session, sequence: 1, known: 0 };
    const data = encodeLogCommand({ ...envelope, payload: Uint8Array.of(9) });
    expect(machine.apply({ index: 4, term: 1, kind: 'command', data })).toBeNull();
    machine.apply(entry(5, 2, { add: 1 }));
    expect(machine.state.history).toEqual([1000, 5000]);
  });

  test('C6 handles the largest timestamps: time does not overflow, and dates stay valid', () => {
    const machine = new ReplicatedMachine(dates);
    for (const index of [1, 2]) {
      const stamp = { elapsedMs: maxElapsedMs, wallTime: Number.MAX_VALUE };
      machine.apply(commandEntry(dates, null, { index, ...stamp }));
    }
    const end = 8_640_000_000_000_000;
    expect(machine.state).toEqual([
      [end, end],
      [end + maxElapsedMs, end],
    ]);
    expect(new Date(end).getTime()).toBe(end);
    const stamped = (elapsedMs: number) => commandEntry(dates, null, { index: 3, elapsedMs });
    for (const elapsedMs of [-1, 0.5]) expect(() => stamped(elapsedMs)).toThrow(RangeError);
    expect(machine.apply(stamped(maxElapsedMs + 1))).toBeNull();
    expect(machine.time).toBe(end + maxElapsedMs);
  });

  test('draws the same random numbers on every member, and different numbers for each log entry', () => {
    const one = new ReplicatedMachine(counter);
    const other = new ReplicatedMachine(counter);
    const drawn = one.apply(entry(1, 1, { draw: true }));
    expect(other.apply(entry(1, 1, { draw: true }))).toEqual(drawn);
    const { verdict } = drawn as { verdict: unknown };
    expect(one.apply(entry(2, 2, { draw: true }))).not.toMatchObject({ verdict });
  });

  test('ignores empty and undecodable entries, and rejects a command with an undecodable body', () => {
    const machine = new ReplicatedMachine(counter);
    const data = new Uint8Array([0xc1, 1, 2]);
    expect(machine.apply({ index: 1, term: 1, kind: 'empty', data: new Uint8Array() })).toBeNull();
    expect(machine.apply({ index: 2, term: 1, kind: 'command', data })).toBeNull();
    const envelope = { elapsedMs: 1, wallTime: 1, versionLimit: 1, proposer: alice, session, sequence: 1, known: 0 };
    const noCall = encodeLogCommand({ ...envelope, payload: data });
    expect(machine.apply({ index: 3, term: 1, kind: 'command', data: noCall })).toBeNull();
    const payload = encodePayload({ kind: 'command', version: 1, body: data });
    const effect = machine.apply({
      index: 4,
      term: 1,
      kind: 'command',
      data: encodeLogCommand({ ...envelope, payload }),
    });
    expect(effect).toMatchObject({ verdict: { kind: 'rejected' } });
    expect(machine.state.count).toBe(0);
  });
});

test('a machine receives byte arrays as plain Uint8Array copies, even from an entry in a `Buffer`', () => {
  const keep = defineMachine({
    name: 'keep',
    initial: [] as Uint8Array[],
    apply: (state, command: { bytes: Uint8Array }) => ({ state: [...state, command.bytes], result: undefined }),
  });
  const machine = new ReplicatedMachine(keep);
  const body = encode({ bytes: Uint8Array.of(104, 105) });
  const call = encodePayload({ kind: 'command', version: 1, body });
  const stamp = { elapsedMs: 1, wallTime: 1, versionLimit: 1 };
  const envelope = { ...stamp, proposer: alice, session, sequence: 1, known: 0, payload: call };
  const data = Buffer.from(encodeLogCommand(envelope));
  const before = [...data];
  machine.apply({ index: 1, term: 1, kind: 'command', data });
  const [kept] = machine.state;
  expect(kept?.constructor).toBe(Uint8Array);
  expect(String(kept)).toBe('104,105');
  kept?.subarray(0).fill(0);
  expect([...data]).toEqual(before);
});

describe('a snapshot', () => {
  const cut = (machine: { snapshot(): Iterable<Uint8Array> }, partBytes: number): Uint8Array[] => [
    ...splitIntoChunks(machine.snapshot(), partBytes),
  ];
  const put = (parts: readonly Uint8Array[]): Uint8Array[] => {
    const reader = new SectionReader();
    for (const part of parts) reader.add(part);
    reader.end();
    return reader.sections;
  };

  test.each([1, 3, 7, 64, 100_000])('K5 C3 in chunks of %i bytes restores state, sessions and time', (partBytes) => {
    const machine = new ReplicatedMachine(counter);
    const other = new ReplicatedMachine(counter);
    machine.apply(entry(1, 1, { add: 2 }, { wallTime: 5000 }));
    machine.apply(entry(2, 2, { fail: 'no' }));
    other.restore(put(cut(machine, partBytes)));
    expect(other.state).toEqual(machine.state);
    expect(other.outcomeOf(session, 2)).toMatchObject({ verdict: { reason: 'Error: no' } });
    for (const one of [machine, other]) {
      expect(one.apply(entry(3, 2, { add: 9 }))).toMatchObject({ verdict: { kind: 'repeated' } });
      one.apply(entry(4, 3, { add: 1 }, { elapsedMs: 10, wallTime: 0 }));
    }
    expect(other.state).toEqual({ count: 3, history: [5000, 7010] });
    expect(cut(other, 1000)).toEqual(cut(machine, 1000));
  });

  test('captures the state at the time it was taken, even if commands are applied before it is read', () => {
    const machine = new ReplicatedMachine(counter);
    machine.apply(entry(1, 1, { add: 2 }));
    const parts = splitIntoChunks(machine.snapshot(), 8);
    parts.next();
    const before = machine.snapshot();
    machine.apply(entry(2, 2, { add: 3 }));
    const other = new ReplicatedMachine(counter);
    other.restore([...before]);
    expect(other.state.count).toBe(2);
  });

  test('that is damaged is refused, and changes nothing', () => {
    const machine = new ReplicatedMachine(counter);
    const other = new ReplicatedMachine(counter);
    machine.apply(entry(1, 1, { add: 2 }));
    other.apply(entry(1, 1, { add: 7 }));
    const sections = [...machine.snapshot()];
    for (const damaged of [
      [],
      sections.slice(0, 2),
      [...sections, ...sections],
      [sections[1], sections[0], sections[2]],
    ]) {
      expect(() => other.restore(damaged as Uint8Array[])).toThrow();
      expect(other.state.count).toBe(7);
      expect(other.lastOf(session)).toBe(1);
    }
    const parts = cut(machine, 8);
    expect(() => put(parts.slice(0, -1))).toThrow('within a section');
    expect(() => put([Uint8Array.of(255, 255, 255, 255, 0)])).toThrow('too large');
  });
});
