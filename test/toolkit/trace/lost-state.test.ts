/** Tests that persistence is named as the likely cause when a restart loses a term or a vote, and only then. */
import { expect, test } from 'vitest';
import type { CheckReport } from '../../../toolkit/trace/formats/check-trace.ts';
import { election, reportOn } from './read-traces.ts';

type Event = readonly [text: string, state: object];

/** Checks a run in which b has voted for a in term 1, and then logs these events. */
function after(events: readonly Event[]): CheckReport {
  const lines = events.map(([event, state], i) => ({ process: 'b', event, clock: { a: 1, b: 2 + i }, ...state }));
  return reportOn([[...election, ...lines]]);
}

const secondVote: Event = ['votes', { term: 1, votedFor: 'b' }];

test.each<[string, string, Event[]]>([
  ['monotonic-term', 'currentTerm', [['starts', { term: 0, votedFor: null }]]],
  ['monotonic-term', 'currentTerm', [['b restarts from its disk', { term: 0 }]]],
  [
    'monotonic-term',
    'currentTerm',
    [
      ['restarts', {}],
      ['ticks', { term: 0 }],
    ],
  ],
  [
    'monotonic-term',
    'currentTerm',
    [
      ['crashes', { term: 1 }],
      ['ticks', { term: 0 }],
    ],
  ],
  ['single-vote', 'votedFor', [['starts', { term: 1, votedFor: null }], ['ticks', {}], secondVote]],
  ['single-vote', 'votedFor', [['restarts', {}], secondVote]],
  ['single-vote', 'votedFor', [['starts', { term: 0, votedFor: null }], secondVote]],
])('%s names the persistence of %s after %j', (rule, field, events) => {
  const violation = after(events).violations.find((each) => each.rule === rule);
  expect(violation?.message).toContain(`the likely cause is persistence: ${field}`);
});

test.each<[Event[]]>([
  [[['steps down', { term: 0 }]]],
  [[['restarts its timer', { term: 0 }]]],
  [
    [
      ['starts', { term: 1, votedFor: 'a' }],
      ['steps down', { term: 0 }],
    ],
  ],
  [[secondVote]],
  [[['starts', { term: 1, votedFor: 'a' }], secondVote]],
  [
    [
      ['starts', { term: 1, votedFor: null }],
      ['votes', { term: 2, votedFor: 'a' }],
      ['votes', { votedFor: 'b' }],
    ],
  ],
])('a violation that no restart explains does not name persistence: %j', (events) => {
  const { violations } = after(events);
  expect(violations).toHaveLength(1);
  expect(violations[0]?.message).not.toContain('persist');
});

test('a vote that is forgotten, but not cast again, is a note', () => {
  expect(after([['starts', { term: 1, votedFor: null }]])).toMatchObject({
    result: 'ok',
    notes: [expect.stringMatching(/b forgets its vote for a in term 1.*persistence/)],
  });
});
