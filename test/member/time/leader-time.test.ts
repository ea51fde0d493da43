/** The interval that a leader stamps, given a log with entries that it has not applied. */
import { expect, test } from 'vitest';
import type { Entry, NodeId } from '../../../src/core/types.ts';
import { encodeLogCommands, sessionId } from '../../../src/machine/log/log-command.ts';
import { LeaderTime } from '../../../src/member/time/leader-time.ts';

/** The leader of term 3, whose snapshot ends with command 5 of term 1, at group time 1000. */
function start() {
  const log = new Map<number, Entry>();
  const raft = { term: 3, lastIndex: 5, lastTerm: 1, entryAt: (index: number) => log.get(index) };
  const machine = { time: 1000 as number | null };
  const applier = { appliedIndex: 5, lastCommand: 5 };
  const clock = { now: () => 0, wallTime: () => 0 };
  const time = new LeaderTime({ clock, raft, machine, applier, followsWallClock: () => false });
  const append = (term: number, elapsedMs: number, kind: 'command' | 'empty' = 'command'): void => {
    const header = { elapsedMs, wallTime: 7000, versionLimit: 1, proposer: 'a' as NodeId, session: sessionId('a', 0) };
    const [data = expect.fail()] = encodeLogCommands([{ ...header, sequence: 1, known: 0, payload: Uint8Array.of(1) }]);
    const index = ++raft.lastIndex;
    raft.lastTerm = term;
    log.set(index, { index, term, kind, data });
  };
  return { time, raft, machine, applier, append };
}

const reading = { term: 1, index: 6, lastTime: 1000, elapsedMs: 60_000, at: 0 };

test('C6 the last time starts at the wall-clock time of the first command, and adds the later intervals', () => {
  const { time, machine, append } = start();
  machine.time = null;
  append(3, 10);
  append(3, 20);
  expect(time.lastTime).toBe(7020);
});

test('C6 a member that leads again does not count a command that was overwritten', () => {
  const { time, raft, append } = start();
  append(3, 500);
  expect(time.lastTime).toBe(1500);
  Object.assign(raft, { term: 5, lastIndex: 5 });
  append(4, 20);
  expect(time.lastTime).toBe(1020);
});

test('C6 the last time is unknown until a snapshot is restored', () => {
  const { time, raft, machine, applier } = start();
  raft.lastIndex = 9;
  expect(time.lastTime).toBeNull();
  applier.appliedIndex = 9;
  machine.time = 4000;
  expect(time.lastTime).toBe(4000);
});

test.each([
  ['continues a measurement after a no-op', [2, 0, 'empty'], 60_000],
  ['drops a measurement after a later command', [1, 10, 'command'], 5],
  ['drops a measurement after a command with the same time', [2, 0, 'command'], 5],
] as const)('C15 C18 a leader %s', (_, [term, elapsedMs, kind], expected) => {
  for (const source of ['previous leader', 'peer']) {
    const { time, append } = start();
    append(1, 0);
    if (source === 'peer') time.carry(reading);
    else time.inherited = reading;
    append(term, elapsedMs, kind);
    expect(time.elapsed(5), source).toBe(expected);
  }
});

test('C15 a reading is outdated if a snapshot may contain a command of a later term', () => {
  const { time, raft } = start();
  expect(time.isCurrent(reading, 1000)).toBe(true);
  raft.lastTerm = 2;
  expect(time.isCurrent(reading, 1000)).toBe(false);
});

test('C18 a measurement from another command neither counts nor replaces the current one', () => {
  const { time } = start();
  time.carry(reading);
  time.carry({ ...reading, index: 4, elapsedMs: 90_000 });
  time.carry({ ...reading, lastTime: 2000, elapsedMs: 90_000 });
  expect(time.elapsed(5)).toBe(60_000);
});
