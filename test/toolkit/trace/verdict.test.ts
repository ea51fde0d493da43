/** Tests the majority rules, and that a guessed or unreadable field gives a note instead of a wrong verdict. */
import { describe, expect, test } from 'vitest';
import { checkTrace } from '../../../toolkit/trace/formats/check-trace.ts';
import { linesOf, reportOn } from './read-traces.ts';
import { RunLogger } from './run-logger.ts';

const five = ['a', 'b', 'c', 'd', 'e'];
const three = five.slice(0, 3);
const initial = { term: 0, role: 'follower', votedFor: null, commit: 0, log: [], first: 1 };

/** Logs how a wins with the vote of b. */
function elected(names: readonly string[], voters?: unknown): RunLogger {
  const run = new RunLogger();
  for (const name of names) run.log(name, 'starts', { ...initial, voters });
  const asked = run.log('a', 'asks', { term: 1, role: 'candidate', votedFor: 'a' });
  run.log('a', 'wins', { role: 'leader', log: [] }, run.log('b', 'votes', { term: 1, votedFor: 'a' }, asked));
  return run;
}

const rulesOf = (lines: readonly object[], voters?: readonly string[]): string[] =>
  reportOn([lines], voters).violations.map(({ rule }) => rule);

function expectOnlyNote(lines: readonly object[], note: string, voters?: readonly string[]): void {
  const { violations, notes } = reportOn([lines], voters);
  expect(violations).toEqual([]);
  expect(notes.join('\n')).toContain(note);
}

describe('majorities', () => {
  test('two of five votes are a violation if the voters are known, and otherwise a note', () => {
    expect(rulesOf(elected(five, five).lines)).toEqual(['election-majority']);
    expect(rulesOf(elected(five).lines, five)).toEqual(['election-majority']);
    expectOnlyNote(elected(five).lines, 'a leads term 1 with the votes of 2 of 5 voters (a, b)');
  });

  test.each([
    ['half of the voters', five.slice(0, 4)],
    ['the vote of a learner', ['a', 'c', 'd']],
    ['one side of a joint configuration', [three, ['a', 'd', 'e']]],
  ])('%s cannot elect a leader', (_, voters) => {
    expect(rulesOf(elected(five, voters).lines)).toEqual(['election-majority']);
  });

  test('the given voters override those of the trace, unless these change', () => {
    const run = elected(five, three);
    expect(rulesOf(run.lines, five)).toEqual(['election-majority']);
    run.log('a', 'adds d', { voters: [...three, 'd'] });
    expectOnlyNote(run.lines, 'Ignored --voters', five);
  });

  test('an empty list of voters counts as omitted', () => {
    expect(reportOn([elected(three, []).lines], three)).toMatchObject({ result: 'ok', notes: [] });
  });

  test('a missing file, or a list of only the peers, proves nothing', () => {
    const run = elected(three, five);
    run.log('a', 'receives a vote', {}, { d: 2 });
    expectOnlyNote(run.lines, 'no events of these voters: d, e');
    expectOnlyNote(elected(three, ['b', 'c']).lines, 'the voters never include the leader');
  });

  test('a voter that appears in no file and no clock has not voted', () => {
    expect(rulesOf(elected(['a', 'b'], five).lines)).toEqual(['election-majority']);
  });

  test('an absent voter may have voted if names differ, or if the clocks omit responses', () => {
    expectOnlyNote(elected(three, ['a', 'b', 'C', 'D', 'E']).lines, 'waited for a majority');
    const unmerged = elected(three, five).lines.map((line) => ({
      ...line,
      clock: { [line.process]: line.clock[line.process] },
    }));
    expectOnlyNote(unmerged, 'waited for a majority');
  });

  test('a commit without replication is found if the followers report no commit index', () => {
    const run = elected(three, three);
    run.log('a', 'commits', { log: [1], commit: 1 });
    const omitted = { commit: undefined, first: undefined };
    const lines = run.lines.map((line) => (line.process === 'a' ? line : { ...line, ...omitted }));
    expect(rulesOf(lines)).toEqual(['commit-majority']);
  });

  test('replicating an entry after its commit is too late', () => {
    const run = elected(three, three);
    run.log('b', 'stores', { log: [1] }, run.log('a', 'commits', { log: [1], commit: 1 }));
    expect(rulesOf(run.lines)).toEqual(['commit-majority']);
  });

  test('a commit on one of two voters is a note', () => {
    const run = elected(['a', 'b'], ['a', 'b']);
    run.log('a', 'commits', { log: [1], commit: 1 });
    expectOnlyNote(run.lines, 'one of two voters');
  });

  test('a follower may log a request before it stores the entry', () => {
    const run = elected(three, three);
    const answer = run.log('b', 'receives', { log: [] }, run.log('a', 'appends', { log: [1] }));
    run.log('b', 'receives', { log: [1] }, run.log('a', 'commits', { commit: 1 }, answer));
    expectOnlyNote(run.lines, 'waited for a majority before it committed');
  });

  test.each([
    ['1', 1, []],
    ['2', 1, ['election-majority']],
    ['1', 0, ['commit-majority']],
  ])('are checked in an etcd trace whose follower votes for %s and has %s entries', (vote, log, rules) => {
    const event = { name: 'Ready', conf: [['1', '2', '3'], null] };
    const leader = { ...event, nid: '1', role: 'StateLeader', log: 1 };
    const follower = { ...event, nid: '2', role: 'StateFollower', log, state: { term: 1, vote, commit: 0 } };
    const leads = [0, 1].map((commit) => ({ ...leader, state: { term: 1, vote: '1', commit } }));
    expect(rulesOf([...leads, follower, { ...follower, nid: '3' }])).toEqual(rules);
  });
});

describe('fields', () => {
  const ofOne = (states: readonly object[]): object[] =>
    states.map((state, i) => ({ process: 'a', event: 'acts', clock: { a: i + 1 }, term: 1, ...state }));
  const ofTwo = (state: unknown): object[] =>
    ['a', 'b'].map((process) => ({ process, event: 'acts', clock: { [process]: 1 }, term: 1, state }));

  test.each([
    ['Read "vote" as "votedFor"', [{ vote: 'granted' }, { vote: 'denied' }]],
    ['Ignored "vote"', [{ votedFor: 'a' }, { vote: 'b' }]],
    [
      'Read "entries" as "log"',
      [
        { entries: [1, 1], first: 1 },
        { entries: [], first: 1 },
      ],
    ],
    ['two spellings', [{ term: 2 }, { term: 1, currentTerm: 2 }]],
    ['Ignored "term"', [{ votedFor: 'a' }, { term: 1.5, votedFor: 'b' }]],
    ['Ignored "role"', [{ Role: 'king' }]],
    ['Ignored "log"', [{ log: [1, 'x'] }]],
    ['Ignored "time"', [{ time: 'noon' }]],
    ['Read "node" as "process"', [{ process: 4711, node: 'a' }]],
    ['unclear which process', ['a', 'b'].map((id) => ({ process: 4711, clock: { [id]: 1, c: 1 }, votedFor: id }))],
    ['refers to events of b', [{ clock: { a: 1, b: 1 } }]],
  ])('give the note: %s', (note, states) => {
    expectOnlyNote(ofOne(states), note);
  });

  test.each([
    ['follower', ['b', 'c'], ['single-vote']],
    ['candidate', ['b', 'c'], []],
    ['follower', [0, 1], []],
  ])('a %s whose "vote" names the processes %j violates %j', (role, votes, rules) => {
    const others = votes.map((process) => ({ process, event: 'starts', clock: { [process]: 1 } }));
    expect(rulesOf([...others, ...ofOne(votes.map((vote) => ({ role, vote })))])).toEqual(rules);
  });

  test('a shortened log without "commit" is a deletion, unless the trace mentions snapshots', () => {
    const shortened = (event: string): object[] =>
      ofOne([
        { role: 'leader', log: [1, 1] },
        { event, log: [1] },
      ]);
    expect(rulesOf(shortened('acts'))).toEqual(['leader-append-only']);
    expectOnlyNote(shortened('compacts'), 'Logs are not checked');
  });

  test('two leaders are found if clocks are arrays and a counter restarts', () => {
    const leaders = [
      { clock: [1, 0] },
      { clock: [1, 0], role: 'leader' },
      { process: 'b', clock: [0, 1], role: 'leader' },
    ];
    expect(rulesOf(ofOne(leaders))).toEqual(['election-safety']);
  });

  test('a clock can name more than 10,000 processes', () => {
    const clock = Array.from({ length: 10_001 }, () => 1);
    expect(reportOn([ofOne([{ process: 0, clock }])]).result).toBe('ok');
  });

  test.each([
    { Leader: { next: [1] } },
    { type: 'Leader' },
    'Leader { next: [1] }',
    'Some(Leader)',
    "<Role.LEADER: 'leader'>",
    'PeerLeader',
    'RS_LEADER',
  ])('%j is a leader', (state) => {
    expect(rulesOf(ofTwo(state))).toEqual(['election-safety']);
  });

  test.each([{ Leader: 'c' }, 'waiting for leader', 'NoLeader', 2])('%j is not read as a role', (state) => {
    expectOnlyNote(ofTwo(state), 'Ignored "state"');
  });
});

describe('a file that is read in pieces', () => {
  const inPieces = (text: string, size: number) =>
    checkTrace([{ name: '0', chunks: () => text.match(new RegExp(`.{1,${size}}`, 'gs')) ?? [] }]);
  const counts = Array.from({ length: 3000 }, (_, i) => i + 1);
  const event = 'x'.repeat(200);

  test('keeps its line numbers if a piece ends within CRLF', () => {
    const { lines } = elected(five, five);
    expect(inPieces(linesOf(...lines).replaceAll('\n', '\r\n'), 1)).toEqual(reportOn([lines]));
  });

  test.each([
    ['a JSON array on one line', JSON.stringify(counts.map((a) => ({ process: 'a', event, clock: { a } })))],
    [
      'a ShiViz expression',
      `^<(?<host>a)> (?<clock>.*)\\n(?<event>.+)\n${counts.map((a) => `<a> {"a":${a}}\n${event}\n`).join('')}`,
    ],
  ])('keeps every event of %s', (_, text) => {
    expect(inPieces(text, 30_000).events).toBe(counts.length);
  });
});
