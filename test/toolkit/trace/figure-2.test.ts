/** Tests the notes on broken rules of figure 2, and that correct runs which look alike get none. */
import { expect, test } from 'vitest';
import { type NotedRule, notedRules } from '../../../toolkit/trace/formats/figure-2/noted-rules.ts';
import { readTrace } from '../../../toolkit/trace/formats/read-trace.ts';
import type { Line } from './logged-run.ts';
import { brokenRulesIn, linesOf, remarksIn, reportOn } from './read-traces.ts';
import { type Clock, RunLogger } from './run-logger.ts';

/** An event: its server, the fields that change, and the server whose latest event it receives. */
type Event = readonly [process: string, changes: Readonly<Record<string, unknown>>, from?: string];

const voters = ['a', 'b', 'c', 'd', 'e'];
const initial = { term: 0, role: 'follower', votedFor: null, commit: 0, log: [], first: 1, voters };
const log = [1, 1];

const stands = (name: string, term: number): Event => [name, { term, role: 'candidate', votedFor: name }];

const wins = (name: string, term: number, [one, other]: readonly [string, string]): Event[] => [
  [one, { term, votedFor: name }, name],
  [other, { term, votedFor: name }, name],
  [name, {}, one],
  [name, { role: 'leader' }, other],
];

/** Logs these events, after a has won term 1 with b and c, and b has stored its two entries. */
function runOf(events: readonly Event[]): Line[] {
  const logger = new RunLogger();
  const states = new Map<string, object>();
  const clocks = new Map<string | undefined, Clock>();
  const starts = voters.map((name): Event => [name, { event: 'starts', ...initial }]);
  const opening: Event[] = [stands('a', 1), ...wins('a', 1, ['b', 'c']), ['a', { log }], ['b', { log }, 'a']];
  for (const [process, { event, ...changes }, from] of [...starts, ...opening, ...events]) {
    const state = { ...states.get(process), ...changes };
    states.set(process, state);
    clocks.set(process, logger.log(process, typeof event === 'string' ? event : 'acts', state, clocks.get(from)));
  }
  return logger.lines.filter(({ event }) => event !== 'unlogged');
}

const committed: Event[] = [
  ['c', { log }, 'a'],
  ['a', {}, 'b'],
  ['a', { commit: 2 }, 'c'],
];
const beyondLog: Event[] = [...committed, ['d', { term: 1, commit: 2 }, 'a']];
const bLeads: Event[] = [stands('b', 2), ...wins('b', 2, ['d', 'e'])];
const cLeads: Event[] = [stands('c', 2), ...wins('c', 2, ['d', 'e'])];
const inTerm2 = { term: 2, role: 'follower', votedFor: null };
const roundTrip = (one: string, other: string): Event[] => [
  [other, {}, one],
  [one, {}, other],
];

const broken: [NotedRule, string, Event[]][] = [
  ['commit-within-log', 'leaderCommit is copied', beyondLog],
  ['commit-within-log', 'the entries arrive later', [...beyondLog, ['a', {}], ['d', { log }, 'a']]],
  ['election-restriction', 'the log is empty', [stands('c', 2), ['b', { term: 2, votedFor: 'c' }, 'c']]],
  [
    'election-restriction',
    'the log is shorter, and the vote is logged after the request',
    [['c', { log: [1] }, 'a'], stands('c', 2), ['b', inTerm2, 'c'], ['b', { votedFor: 'c' }]],
  ],
  [
    'election-restriction',
    'the log is longer, but older',
    [...cLeads, ['c', { log: [2] }], ['d', { log: [2] }, 'c'], stands('b', 3), ['d', { term: 3, votedFor: 'b' }, 'b']],
  ],
  [
    'election-restriction',
    'the voter has compacted its log',
    [
      ...committed,
      ['d', { term: 1, log: [1] }, 'a'],
      ['b', { commit: 2 }, 'a'],
      ['b', { log: [], first: 3 }],
      stands('d', 2),
      ['b', { term: 2, votedFor: 'd' }, 'd'],
    ],
  ],
  ['vote-in-term', 'a new term keeps the old vote', [stands('b', 2), ['c', { term: 2 }, 'b']]],
  [
    'vote-in-term',
    'an old request is granted',
    [stands('b', 2), stands('c', 3), ['d', { term: 3 }, 'c'], ['d', { votedFor: 'b' }, 'b']],
  ],
  ['keep-vote', 'a heartbeat clears the vote', [['c', { votedFor: null }, 'a']]],
  ['self-vote', 'a winner has not voted', [['b', { ...inTerm2, role: 'candidate' }], ...wins('b', 2, ['d', 'e'])]],
  [
    'adopt-term',
    'an entry is newer than the term',
    [...bLeads, ['b', { log: [1, 1, 2] }], ['c', { log: [1, 1, 2] }, 'b']],
  ],
  ['adopt-term', 'a new leader is ignored', [...bLeads, ['a', {}, 'b'], ...roundTrip('a', 'b')]],
  ['candidate-steps-down', 'a candidate appends', [stands('d', 1), ['d', { log }, 'a']]],
  ['reject-stale-leader', 'an old leader is obeyed', [...cLeads, ['d', { log }, 'a']]],
  ['reject-stale-leader', 'the new term has no leader', [stands('c', 2), ['d', inTerm2, 'c'], ['d', { log }, 'a']]],
  [
    'consistency-check',
    'entries are appended twice',
    [
      ['a', {}],
      ['b', { log: [1, 1, 1, 1] }, 'a'],
    ],
  ],
  ['consistency-check', 'a gap is ignored', [...bLeads, ['b', { log: [1, 1, 2] }], ['d', { log: [2] }, 'b']]],
  ['keep-matching-entries', 'a heartbeat truncates', [...bLeads, ['a', { ...inTerm2, log: [1] }, 'b']]],
  ['append-own-term', 'a new entry has an old term', [...bLeads, ['d', {}, 'b'], ['b', { log: [1, 1, 1] }]]],
  [
    'persist-log',
    'a restart empties the log',
    [
      ['a', {}, 'b'],
      ['b', { event: 'starts', log: [] }],
    ],
  ],
  [
    'follower-commit',
    'a follower commits what it stores',
    [
      ['a', {}],
      ['b', { commit: 2 }, 'a'],
    ],
  ],
];

test('every rule has a case', () => {
  expect(new Set(broken.map(([rule]) => rule))).toEqual(new Set(Object.keys(notedRules)));
});

test.each(broken)('notes %s if %s, in any order of the lines', (rule, _, events) => {
  const lines = runOf(events);
  for (const report of [reportOn([lines]), reportOn([lines.toReversed()])]) {
    expect(report.violations).toEqual([]);
    expect(brokenRulesIn(report)).toEqual([rule]);
  }
});

test.each<[string, Event[]]>([
  ['a commit that is logged before its entries', [...beyondLog, ['d', { log }]]],
  ['a snapshot that is installed late', [...beyondLog, ...roundTrip('d', 'a'), ['d', { first: 3 }]]],
  [
    'an omitted log after an unlogged append',
    [...committed, ['d', { event: 'unlogged', term: 1, log }, 'a'], ['d', { commit: 2, log: undefined }]],
  ],
  ['a leader that is recorded in votedFor', [...cLeads, ['b', { term: 2, votedFor: 'c' }, 'c']]],
  [
    'a vote for a shorter, but newer log',
    [...cLeads, ['c', { log: [2] }], stands('c', 3), ['b', { term: 3, votedFor: 'c' }, 'c']],
  ],
  ['a term that is logged before the cleared vote', [stands('b', 2), ['c', { term: 2 }, 'b'], ['c', inTerm2]]],
  ['a cleared vote that is logged before the term', [stands('b', 2), ['c', { votedFor: null }, 'b'], ['c', inTerm2]]],
  ['a vote in advance', [['a', { ...inTerm2, votedFor: 'b' }, 'b']]],
  ['a Pre-Vote round as a candidate', [['b', { role: 'candidate' }], ...roundTrip('b', 'd'), ...bLeads]],
  ['ignored requests for votes', [stands('d', 2), ['a', {}, 'd'], ...roundTrip('a', 'd')]],
  ['ignored responses', [...bLeads, ['a', {}], ...roundTrip('a', 'b'), ...roundTrip('a', 'b')]],
  ['a repeated vote in the next term', [stands('a', 2), ['b', { term: 2 }, 'a']]],
  [
    'committed entries from an old leader',
    [...committed, stands('c', 2), ['d', inTerm2, 'c'], ['d', { log, commit: 2 }, 'a']],
  ],
  [
    'a receipt that is logged before it is handled',
    [...bLeads, ['a', {}, 'b'], ['b', {}, 'a'], ['a', {}], ['a', inTerm2]],
  ],
  ['messages that wait in a queue', [...bLeads, ['a', {}, 'b'], ['b', {}], ['a', {}, 'b'], ['a', inTerm2]]],
  [
    'an append that is logged after it was sent',
    [
      ['a', {}],
      ['b', { log: [1, 1, 1] }, 'a'],
      ['a', { log: [1, 1, 1] }],
    ],
  ],
  ['a truncation without a replacement', [...cLeads, ['c', { log: [2] }], ['b', { ...inTerm2, log: [] }, 'c']]],
  ['the loss of unacknowledged entries', [['b', { event: 'starts', log: [] }]]],
  [
    'a start that is logged before loading',
    [
      ['a', {}, 'b'],
      ['b', { event: 'starts', log: [] }],
      ['b', { log }],
    ],
  ],
  [
    'a follower that completes a majority',
    [
      ['a', {}, 'b'],
      ['c', { log, commit: 2 }, 'a'],
    ],
  ],
])('notes no broken rule for %s', (_, events) => {
  expect(brokenRulesIn(reportOn([runOf(events)]))).toEqual([]);
});

test('a note has its line, rule and lesson, and the visualizer does not say that no rule is broken', () => {
  const trace = readTrace(linesOf(...runOf(beyondLog)));
  expect(trace.broken).toBeNull();
  expect(remarksIn(trace)).toEqual([
    'These 16 events show no safety violation, but they do not follow figure 2.',
    'Broken rule commit-within-log in line 16: d commits index 2, but its log is empty. ' +
      `Rule: ${notedRules['commit-within-log'].rule}. Lesson: lab/#lesson=figure-2&step=2`,
  ]);
});
