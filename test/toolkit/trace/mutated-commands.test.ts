/** Tests that a state machine which mutates a command in its log gets a note, and hides no violation. */
import { describe, expect, test } from 'vitest';
import { readTrace } from '../../../toolkit/trace/formats/read-trace.ts';
import { linesOf, remarksIn, reportOn } from './read-traces.ts';

/** A server, the command in its first entry or null for an empty log, its commit index, and further fields. */
type Report = readonly [process: string, command: unknown, commit: number, more?: object];

/** Returns a run in which a leads, and each event happens after the previous one. */
function runOf(...reports: readonly Report[]): object[] {
  const clock: Record<string, number> = {};
  const election: Report[] = [
    ['a', null, 0, { role: 'candidate' }],
    ['b', null, 0],
    ['a', null, 0],
  ];
  return [...election, ...reports].map(([process, command, commit, more]) => {
    clock[process] = (clock[process] ?? 0) + 1;
    const log = command === null ? [] : [command, 'push', 'push'].map((each) => ({ term: 1, command: each }));
    const role = process === 'a' ? 'leader' : 'follower';
    return { process, event: '', clock: { ...clock }, term: 1, role, votedFor: 'a', first: 1, log, commit, ...more };
  });
}

const set = (...value: readonly string[]): object => ({ op: 'set', key: 'x', value });
const original = set('milk');
const mutated = set('milk', 'tea');
const twice = set('milk', 'tea', 'tea');
const other = set('beer');

const both = (command: unknown, commit: number): Report[] => [
  ['a', command, commit],
  ['b', command, commit],
];
const committed = [...both(original, 0), ...both(original, 1)];
const applied = [...committed, ...both(mutated, 2)];
const cause = expect.stringContaining('mutates a value that it shares with the log') as string;

describe('a command that the state machine mutates', () => {
  const printed = (list: string): string => `{'op': 'set', 'value': [${list}]}`;

  test.each<[string, Report[]]>([
    ['on every server', applied],
    ['on one server', [...committed, ['a', mutated, 2]]],
    ['in a plain field', [...both({ count: 1 }, 0), ...both({ count: 1 }, 1), ...both({ count: 2 }, 2)]],
    ['before a follower commits it', [...both(original, 0), ['a', original, 1], ['a', mutated, 2], ['b', original, 1]]],
    ['in the event that commits it', [...both(original, 0), ...both(mutated, 2)]],
    ['in the last event, which commits it', [...both(original, 0), ['a', mutated, 2]]],
    ['in batches of different sizes', [...both(original, 0), ['a', mutated, 2], ['b', twice, 3]]],
    ['before a restart', [...applied, ['b', original, 0, { event: 'restarts' }], ['b', mutated, 2]]],
    ['and is read from the disk again', [...applied, ['b', null, 0, { event: 'restarts' }], ['b', mutated, 1]]],
    ['again after a restart', [...applied, ['b', mutated, 0, { event: 'restarts' }], ['b', twice, 2]]],
    ['in its printed form', [...both(printed('1'), 0), ['a', printed('1'), 1], ['a', printed('1, 2'), 2]]],
  ])('%s gives only a note', (_, reports) => {
    expect(reportOn([runOf(...reports)])).toMatchObject({
      result: 'ok',
      notes: expect.arrayContaining([cause]) as unknown,
    });
  });

  test.each<[string, Report[]]>([
    ['before a lagging server receives it', [...applied, ['c', mutated, 0], ['c', mutated, 1], ['c', twice, 2]]],
    ['before a lagging server receives and applies it', [...applied, ['c', twice, 2]]],
    ['before the leader sends it again', [['c', original, 0], ...applied, ['c', mutated, 0]]],
    ['and the leader sends before it logs', [...committed, ['a', original, 2], ['c', mutated, 0], ['a', mutated, 2]]],
  ])('%s fails, with the same note', (_, reports) => {
    expect(reportOn([runOf(...reports)])).toMatchObject({
      result: 'violation',
      notes: expect.arrayContaining([cause]) as unknown,
    });
  });

  test('gives that note in the visualizer too', () => {
    const trace = readTrace(linesOf(...runOf(...applied)));
    expect(trace.broken).toBeNull();
    expect(remarksIn(trace)).toContainEqual(cause);
  });
});

test.each<[string, Report[]]>([
  [
    'a follower overwrites its command before it commits',
    [...both(original, 0), ['a', original, 1], ['b', mutated, 0], ['b', mutated, 1]],
  ],
  ['a follower overwrites its command as it commits', [...both(original, 0), ['a', original, 2], ['b', mutated, 2]]],
  [
    'two servers change a command differently as they commit',
    [...both(original, 0), ['a', mutated, 2], ['b', other, 2]],
  ],
  [
    'their commands later become equal',
    [
      ['a', original, 0],
      ['b', mutated, 0],
      ['a', original, 1],
      ['b', mutated, 1],
      ['a', mutated, 2],
    ],
  ],
  ['a follower later takes the command of a third server', [...committed, ['c', other, 1], ['b', other, 1]]],
  [
    'the leader replicates a replaced command',
    [...both('x=1', 0), ...both('x=1', 1), ['a', 'y=2', 1], ['c', 'y=2', 1]],
  ],
  [
    'the leader replicates a command with another key',
    [...committed, ['a', { ...original, key: 'y' }, 1], ['c', { ...original, key: 'y' }, 1]],
  ],
  ['the command is also mutated', [...applied, ['c', other, 2]]],
  ['the second is like a mutation, but nothing was applied', [...applied, ['c', twice, 1]]],
])('servers that commit different commands fail if %s', (_, reports) => {
  const { violations } = reportOn([runOf(...reports)]);
  expect(violations.map(({ rule }) => rule)).toContain('state-machine-safety');
});
