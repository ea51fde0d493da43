/**
 * Tests that typical bugs in student Raft implementations are reported as the first rule that they violate, and that
 * valid variations are not reported.
 */
import { expect, test } from 'vitest';
import { readTrace } from '../../../toolkit/trace/formats/read-trace.ts';
import { linesOf, membersAtEnd, remarksIn } from './read-traces.ts';

/** Returns a factory of log lines with the given role, in the format of the example loggers. */
const line =
  (role: string) =>
  (process: string, term: number, commit: number, log: readonly number[], rest: object = {}): object => ({
    process,
    event: 'acts',
    clock: {},
    term,
    role,
    votedFor: null,
    commit,
    log,
    first: 1,
    ...rest,
  });
const leads = line('leader');
const follows = line('follower');

test.each([
  [
    'a leader elected without the up-to-date check',
    [leads('a', 1, 1, [1]), leads('b', 2, 0, [])],
    'b leads term 2 without entry 1, which a has committed in term 1: Leader Completeness (section 5.4.1), in line 2',
  ],
  [
    'a new leader that lacks an entry which the old leader commits later',
    [leads('b', 2, 0, []), leads('a', 1, 1, [1])],
    'Completeness',
  ],
  [
    'an entry of an earlier term committed by counting replicas',
    [follows('b', 4, 1, [1, 2]), follows('c', 3, 1, [1, 3]), leads('a', 4, 1, [1, 2]), leads('a', 4, 2, [1, 2])],
    'a commits entry 2 of term 2 before any entry of its own term 4',
  ],
  [
    'a stale message that truncates the log',
    [follows('b', 1, 1, [1, 1, 1]), follows('b', 1, 1, [1, 1])],
    'b deletes entry 3, which is of the present term 1',
  ],
  [
    'a heartbeat that truncates committed entries',
    [follows('b', 1, 2, [1, 1]), follows('b', 2, 2, [1])],
    'b deletes entry 2, which it had committed',
  ],
  ['a leader that overwrites its log', [leads('a', 2, 0, [1]), leads('a', 2, 0, [2])], 'Leader Append-Only'],
  ['an append without the prevLogTerm check', [leads('a', 3, 0, [1, 3]), follows('b', 3, 0, [2, 3])], 'Log Matching'],
  [
    'a vote that is lost in a restart and cast again',
    [
      leads('a', 1, 0, []),
      follows('b', 1, 0, [], { votedFor: 'c' }),
      follows('b', 1, 0, [], { votedFor: null, event: 'starts' }),
      follows('b', 1, 0, [], { votedFor: 'a' }),
    ],
    'only one vote per term',
  ],
])('reports the violated rule for %s', (_, lines, message) => {
  expect(readTrace(linesOf(...lines)).broken?.message).toContain(message);
});

test.each([
  ['the truncation of conflicting entries', [follows('b', 2, 1, [1, 2, 2]), follows('b', 3, 1, [1, 3])]],
  ['an old leader without a later entry', [leads('b', 2, 1, [2]), leads('a', 1, 0, [])]],
  ['a leader with the entry in its snapshot', [leads('a', 1, 2, [1, 1]), leads('b', 2, 2, [], { first: 3 })]],
  ['a leader that does not report its log', [leads('a', 1, 1, [1]), leads('b', 2, 0, [], { log: undefined })]],
  [
    'a restart that loses unpersisted entries',
    [follows('b', 1, 0, [1, 1]), follows('b', 1, 0, [1], { event: 'starts' })],
  ],
  [
    'a restart with a dummy entry at index 0',
    [follows('b', 1, 1, [0, 1], { first: 0 }), follows('b', 1, 0, [0, 1], { first: 0 })],
  ],
  [
    'a follower commit index that decreases, as figure 2 allows',
    [follows('b', 1, 3, [1, 1, 1]), follows('b', 1, 2, [1, 1, 1])],
  ],
  [
    'committing an entry of an earlier term that all members store',
    [follows('b', 2, 0, [1]), leads('a', 2, 0, [1]), leads('a', 2, 1, [1])],
  ],
  [
    'a commit index that rises step by step',
    [follows('c', 1, 0, []), follows('b', 2, 0, [1, 2]), leads('a', 2, 0, [1, 2]), leads('a', 2, 1, [1, 2])],
  ],
  [
    'a follower that keeps its leader in votedFor',
    [follows('b', 1, 0, [], { votedFor: 'b' }), leads('a', 1, 0, []), follows('b', 1, 0, [], { votedFor: 'a' })],
  ],
])('reports no violation for %s', (_, lines) => {
  // These excerpts show no elections, which other remarks point out.
  const remarks = remarksIn(readTrace(linesOf(...lines))).filter((text) => !/majority|^Some rules/.test(text));
  expect(remarks).toEqual([expect.stringMatching(/^No rule is broken|events prove no violation/)]);
});

test.each([
  ['a dummy entry at index 0', [0, 1, 2], 0],
  ['a dummy entry of term -1', [-1, 1, 2], 0],
  ['a dummy entry at index 1', [0, 1, 2], 1],
  ['a dummy entry and no first index', [0, 1, 2], undefined],
  ['a real entry 0', [1, 2], 0],
])('a log with %s is renumbered to start at index 1, as in the Raft paper', (_, log, first) => {
  const [member] = membersAtEnd(readTrace(linesOf(follows('a', 2, 0, log, { first }))));
  expect(member?.log.entries).toMatchObject([
    { index: 1, term: 1 },
    { index: 2, term: 2 },
  ]);
});

test('a commit index far beyond the log is a note', () => {
  const trace = readTrace(linesOf(follows('b', 1, Number.MAX_SAFE_INTEGER, [1])));
  expect(trace.broken).toBeNull();
  expect(remarksIn(trace)[1]).toMatch(/^Broken rule commit-within-log/);
});

test('log checks are skipped with a remark if `first` stays 1 after a snapshot', () => {
  const trace = readTrace(linesOf(follows('a', 2, 2, [1, 2]), follows('a', 2, 2, [2], { event: 'takes a snapshot' })));
  expect(trace.broken).toBeNull();
  expect(remarksIn(trace)[1]).toMatch(/^Logs are not checked.*line 2.*"first"/);
});

test.each([
  ['restarts', { role: 'follower', commit: 0 }],
  ['starts', { role: 'follower', commit: 0 }],
  ['restarts its timer', { role: 'leader', commit: 1 }],
])('infers from the event text "%s" alone whether a leader has restarted', (event, member) => {
  const trace = readTrace(linesOf(leads('a', 1, 1, [1]), { process: 'a', event, clock: {} }));
  expect(membersAtEnd(trace)).toMatchObject([member]);
});
