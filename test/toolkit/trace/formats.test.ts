/**
 * Tests reading traces of other Raft implementations: parsing, reconstructing messages and their order, and reporting
 * safety violations without false positives.
 */
import { describe, expect, test } from 'vitest';
import type { NodeId } from '../../../src/core/types.ts';
import { SimulatedCluster } from '../../../toolkit/simulation/simulated-cluster.ts';
import { readTrace } from '../../../toolkit/trace/formats/read-trace.ts';
import { type Line, loggedRun } from './logged-run.ts';
import { election, linesOf, membersAtEnd, messagesIn, notesIn, remarksIn } from './read-traces.ts';

describe('JSON lines', () => {
  test("events determine the members' states, and messages are inferred from vector clocks", () => {
    const trace = readTrace(linesOf(...election));
    expect(membersAtEnd(trace)).toMatchObject([
      { id: 'a', role: 'leader', term: 1, leader: 'a' },
      { id: 'b', role: 'follower', vote: 'a', leader: null },
    ]);
    expect(trace.records.filter(({ name }) => name === 'Flight')).toMatchObject([
      { msg: { from: 'a', to: 'b' }, sent: 0, due: 100 },
      { msg: { from: 'b', to: 'a' }, sent: 100, due: 200 },
    ]);
  });

  test('accepts the field names and values that are usual in Go, Python and Rust', () => {
    const trace = readTrace(
      linesOf(
        { Process: 0, Event: 'starts', Clock: [1, 0], Term: 1, Role: 'Leader', VotedFor: -1, CommitIndex: -1 },
        { process: 1, event: 'votes', clock: { 0: 1, 1: 1 }, current_term: 1, state: 'StateFollower', voted_for: 0 },
        {
          Process: 0,
          Event: 'adds',
          Clock: [2, 0],
          Log: [
            { Index: 0, Term: 0 },
            { Index: 1, Term: 1, Command: 'x' },
          ],
        },
      ),
    );
    expect(membersAtEnd(trace)).toMatchObject([
      {
        id: '0',
        role: 'leader',
        vote: null,
        commit: 0,
        log: { start: { index: 0 }, entries: [{ index: 1, term: 1 }] },
      },
      { id: '1', role: 'follower', vote: '0' },
    ]);
    expect(messagesIn(trace)).toEqual(['0 1']);
  });

  test('matches numeric process ids to the named entries of vector clocks', () => {
    const numbers: Readonly<Record<string, number>> = { a: 7, b: 8 };
    const trace = readTrace(linesOf(...election.map((line) => ({ ...line, process: numbers[line.process] }))));
    expect(messagesIn(trace)).toEqual(['7 8', '8 7']);
    expect(membersAtEnd(trace)).toMatchObject([
      { id: '7', vote: '7' },
      { id: '8', vote: '7' },
    ]);
  });

  test('maps an array clock to the right processes when process ids start at 1', () => {
    const trace = readTrace(
      linesOf(
        { process: 1, event: 'asks', clock: [1, 0, 0], term: 1, votedFor: 1 },
        { process: 2, event: 'votes', clock: [1, 1, 0], term: 1, votedFor: 1 },
        { process: 3, event: 'is late', clock: [1, 1, 1], term: 1, votedFor: 0 },
      ),
    );
    expect(messagesIn(trace)).toEqual(['1 2', '2 3']);
    expect(membersAtEnd(trace).map(({ vote }) => vote)).toEqual(['1', '1', null]);
  });

  test.each(['RaftState.LEADER', 'Role::Leader'])('parses %s as the leader role', (role) => {
    const line = { node: 'a', event: 'leads', clock: {}, role, time: '12:00:01.5' };
    expect(membersAtEnd(readTrace(linesOf(line)))).toMatchObject([{ id: 'a', role: 'leader' }]);
  });

  test('truncates long event texts, but not process names', () => {
    const process = 'the third server from the left in the second rack of the laboratory';
    const trace = readTrace(linesOf({ process, event: '🦀'.repeat(5000), clock: { [process]: 1 } }));
    expect(membersAtEnd(trace).map(({ id }) => id)).toEqual([process]);
    expect(notesIn(trace)[0]).toMatch(/^the third.*: \u2068(?:🦀){199}…\u2069$/u);
  });

  test('wraps right-to-left names, and names such as n1, in Unicode bidi isolates', () => {
    const trace = readTrace(
      linesOf({ process: 'דנה', event: 'starts', clock: {} }, { process: 'n1', event: 'starts', clock: {} }),
    );
    expect(notesIn(trace)).toEqual(['\u2068דנה\u2069: starts', '\u2068n1\u2069: starts']);
  });

  test.each([
    ['{"process":"a","event":nonsense}', 'line 2 is not valid JSON'],
    [
      '{"process":"a","event":"x","clock":{"a":"one"}}',
      'line 2, "clock.a": expected a count of events, but found "one"',
    ],
    [
      '{"process":"a","event":"x"}',
      'line 2, "clock": expected an object with a count for each process, but the field is missing',
    ],
    ['{"event":"x","clock":{}}', 'line 2, "process": expected a name or a number, but the field is missing'],
  ])('reports the line and the problem for the invalid event %s', (line, message) => {
    expect(() => readTrace(`{"process":"a","event":"x","clock":{}}\n${line}`)).toThrow(message);
  });
});

describe('Logs for ShiViz and DisViz', () => {
  const whatHappened = ['alice: asks', 'bob: hears the question', 'alice: has an answer'];

  test.each([
    [
      'ShiVector',
      'asks\nalice {"alice":1}\nhears the question\nbob {"bob":1, "alice":1}\nhas an answer\nalice {"alice":2,"bob":1}',
    ],
    [
      'GoVector',
      '\n=== Execution #3 ===\nalice {"alice":1}\nasks\n\nalice {"alice":2,"bob":1}\nhas an answer\r\nbob {"bob":1,"alice":1}\nhears the question\n',
    ],
    [
      'GoVector with times',
      '1700000000000000000 alice {"alice":1}\nasks\n1700000000050000000 alice {"alice":2,"bob":1}\nhas an answer\n1600000000000000000 bob {"bob":1,"alice":1}\nhears the question',
    ],
    [
      'DisViz',
      linesOf(
        { level: 'INFO', message: 'asks', processId: 'alice', VCString: { alice: 1 }, log: 'of no interest' },
        { level: 'INFO', message: 'hears the question', processId: 'bob', VCString: '{"alice":1,"bob":1}' },
        { level: 'INFO', message: 'has an answer', processId: 'alice', VCString: { alice: 2, bob: 1 } },
      ),
    ],
  ])('parses the format: %s', (_, text) => {
    const trace = readTrace(text);
    expect(notesIn(trace)).toEqual(whatHappened);
    expect(messagesIn(trace)).toEqual(['alice bob', 'bob alice']);
  });

  const pairs = 'alice {"alice":1}\nasks\nbob {"bob":1,"alice":1}\nhears the question\n';

  test.each([
    ['the parser regex that GoVector writes', `(?<host>\\S*) (?<clock>{.*})\\n(?<event>.*)\n\n${pairs}`],
    [
      'the GoVector regex and CRLF line endings',
      `(?<host>\\S*) (?<clock>{.*})\\n(?<event>.*)\n\n${pairs}`.replaceAll('\n', '\r\n'),
    ],
    [
      'a custom parser regex',
      '<(?<host>\\w+)> (?<event>.*) @ (?<clock>.*)\n\n<alice> asks @ {"alice":1}\n<bob> hears the question @ {"bob":1,"alice":1}',
    ],
  ])('parses a log that starts with %s', (_, text) => {
    expect(notesIn(readTrace(text))).toEqual(whatHappened.slice(0, 2));
  });

  test('does not mistake an event text that ends in JSON for a clock line, and allows spaces in process names', () => {
    const text = 'server 1 {"server 1":1}\ngot {"op":1}\nclock {"clock":1}\nticks';
    expect(notesIn(readTrace(text))).toEqual(['server 1: got {"op":1}', 'clock: ticks']);
  });

  test('accepts an event text that starts with a bracket', () => {
    expect(notesIn(readTrace('[INFO] starts\na {"a":1}'))).toEqual(['a: [INFO] starts']);
  });

  test('reports the line of an invalid vector clock', () => {
    expect(() => readTrace('starts\na {"a":1}\ngoes on\na {"a":x}')).toThrow('line 4, "clock"');
    expect(() => readTrace('starts\na {"a":1}\ngoes on\na {"a":-1}')).toThrow('line 4, "clock.a"');
  });
});

describe('etcd-io/raft traces', () => {
  const event = (nid: string, name: string, term: number, rest: object = {}): object => ({
    level: 'debug',
    tag: 'trace',
    event: {
      name,
      nid,
      state: { term, vote: '0', commit: 0 },
      role: 'StateFollower',
      log: 0,
      conf: [['1', '2'], []],
      ...rest,
    },
  });
  const append = { type: 'MsgApp', term: 2, from: '1', to: '2', entries: 1, logTerm: 0, index: 0, commit: 0 };
  const answer = { type: 'MsgAppResp', term: 2, from: '2', to: '1', entries: 0, index: 1, reject: false };

  test("yield messages, and a follower's log is inferred from the entries that it acknowledges", () => {
    const trace = readTrace(
      linesOf(
        { level: 'info', msg: 'another line of the log' },
        event('1', 'InitState', 1),
        event('1', 'BecomeLeader', 2, { role: 'StateLeader', state: { term: 2, vote: '1', commit: 0 } }),
        event('1', 'SendAppendEntriesRequest', 2, { role: 'StateLeader', log: 1, msg: append }),
        event('2', 'ReceiveAppendEntriesRequest', 3, { msg: append }),
        event('2', 'SendAppendEntriesResponse', 3, { log: 1, msg: answer }),
      ),
    );
    expect(trace.broken).toBeNull();
    expect(trace.records.filter(({ name }) => name === 'Flight')).toMatchObject([
      { msg: { kind: 'AppendEntries', from: '1', to: '2', count: 1, prevIndex: 0, prevTerm: 0 } },
    ]);
    expect(membersAtEnd(trace)).toMatchObject([
      { id: '1', role: 'leader', voters: ['1', '2'], log: { entries: [{ term: 2 }] } },
      { id: '2', role: 'follower', term: 3, log: { entries: [{ term: 2 }] } },
    ]);
  });

  const voted = (vote: string): object => ({ state: { term: 2, vote, commit: 0 } });
  const restart = [event('2', 'InitState', 0), event('2', 'ApplyConfChange', 0), event('2', 'BecomeFollower', 1)];
  const granted = { type: 'MsgVoteResp', term: 2, from: '2', to: '1', reject: false };
  const votes = event('2', 'SendRequestVoteResponse', 2, { ...voted('1'), msg: granted });

  test('report no violation when a restarted node logs events before it has loaded its term', () => {
    expect(readTrace(linesOf(event('2', 'BecomeFollower', 1), ...restart)).broken).toBeNull();
  });

  test('may lose a vote in a crash only if the candidate has not received it', () => {
    const again = [...restart, event('2', 'Ready', 2, voted('3'))];
    expect(readTrace(linesOf(votes, ...again)).broken).toBeNull();
    const arrives = event('1', 'ReceiveRequestVoteResponse', 2, { msg: granted });
    expect(readTrace(linesOf(votes, arrives, ...again)).broken?.message).toContain('goes back from term 2 to 1');
  });

  test('match a received heartbeat to the latest of several identical sends', () => {
    const msg = { type: 'MsgHeartbeat', term: 2, from: '1', to: '2' };
    const sends = [0, 1000, 2000].map((ts) => ({ ts, ...event('1', 'SendAppendEntriesRequest', 2, { msg }) }));
    const { records } = readTrace(
      linesOf({ ts: 2010, ...event('2', 'ReceiveAppendEntriesRequest', 2, { msg }) }, ...sends),
    );
    expect(records.filter(({ name }) => name === 'Flight')).toMatchObject([{ sent: 2000, due: 2010 }]);
  });

  test('infer only the last 100 entries of a very long log', () => {
    const [member] = membersAtEnd(readTrace(linesOf(event('1', 'Ready', 1, { log: 5_000_000_000 }))));
    expect(member?.log.entries.length).toBe(100);
    expect(member?.log.entries.at(-1)?.index).toBe(5_000_000_000);
  });

  test('with an invalid field are rejected with its line and name', () => {
    expect(() => readTrace(linesOf(event('1', 'Ready', 1, { log: 'x' })))).toThrow('line 1, "event.log"');
  });
});

describe('inferring messages from vector clocks', () => {
  const at = (process: string, clock: object): object => ({ process, event: 'event', clock });

  test.each([
    [
      'attributes a relayed clock to the process that relayed it',
      [at('c', { c: 1 }), at('b', { b: 1, c: 1 }), at('a', { a: 1, b: 1, c: 1 })],
      ['b a', 'c b'],
    ],
    [
      'finds the sender even if its send event is missing',
      [at('c', { c: 1 }), at('b', { b: 1 }), at('a', { a: 1, b: 3, c: 1 })],
      ['b a'],
    ],
    [
      'infers no message if the log of the relaying process is missing',
      [at('c', { c: 1 }), at('a', { a: 1, b: 3, c: 1 })],
      [],
    ],
    [
      'infers two messages if one event merges two independent clocks',
      [at('b', { b: 1 }), at('c', { c: 1 }), at('a', { a: 1, b: 1, c: 1 })],
      ['b a', 'c a'],
    ],
  ])('%s', (_, events, messages) => {
    expect(messagesIn(readTrace(linesOf(...events))).sort()).toEqual(messages);
  });
});

test.each([3_600_000, -3_600_000])(
  'events keep their order and duration when a receive-only process has a clock offset of %s ms',
  (ahead) => {
    const asks = { process: 'a', event: 'asks', clock: { a: 1 }, time: 1000 };
    const hears = { process: 'b', event: 'hears', clock: { a: 1, b: 1 }, time: 1010 + ahead };
    const goesOn = { process: 'a', event: 'goes on', clock: { a: 2 }, time: 2000 };
    const trace = readTrace(linesOf(asks, hears, goesOn));
    expect(notesIn(trace)).toEqual(['a: asks', 'b: hears', 'a: goes on']);
    expect(trace.records.at(-1)?.at).toBe(1000);
  },
);

test('a process whose timestamps reset does not inflate the duration of the trace', () => {
  const times = [3_600_000, 3_600_010, 3_600_020, 3_601_000, 10, 3_601_020];
  const lines = times.map((time, i) => {
    const clock = { a: Math.floor(i / 2) + 1, b: Math.ceil(i / 2) };
    return { process: i % 2 === 0 ? 'a' : 'b', event: 'answers', clock, time };
  });
  expect(readTrace(linesOf(...lines)).records.at(-1)?.at).toBeLessThan(1100);
});

describe('safety checks on a trace', () => {
  const says = (event: string, rest: object): object => ({ process: 'a', event, clock: {}, ...rest });

  test.each([
    [
      'a restart',
      [says('commits', { commit: 2, log: [1, 1] }), says('starts', { commit: 0 }), says('commits', { commit: 1 })],
    ],
    [
      'a restart that restores a lower commit index',
      [says('commits', { commit: 2, log: [1, 1] }), says('recovers', {}), says('goes on', { commit: 1 })],
    ],
    [
      'a leader that restarts',
      [
        says('leads', { term: 1, role: 'leader', commit: 1 }),
        says('starts', { commit: 0 }),
        { process: 'b', event: 'leads', clock: {}, term: 2, role: 'leader' },
        says('hears', { term: 2 }),
      ],
    ],
    [
      'a restart that resets the vector clock',
      [
        says('commits', { clock: { a: 8 }, commit: 2, log: [1, 1] }),
        says('is here', { clock: { a: 1 }, log: [1, 1] }),
        says('commits', { clock: { a: 2 }, commit: 1 }),
        { process: 'b', event: 'leads', clock: { b: 1, a: 8 }, term: 1, role: 'leader', commit: 2, log: [1, 1] },
      ],
    ],
    [
      'another leader in a trace without terms',
      [says('leads', { role: 'leader' }), { process: 'b', event: 'leads', clock: {}, role: 'leader', votedFor: 'b' }],
    ],
    [
      'a new term without a vote',
      [says('votes', { term: 1, votedFor: 'b' }), says('hears', { term: 2 }), says('votes', { votedFor: 'c' })],
    ],
    [
      'a new term without a role',
      [
        says('leads', { term: 1, role: 'leader' }),
        says('hears', { term: 2 }),
        { process: 'b', event: 'leads', clock: {}, term: 2, role: 'leader' },
      ],
    ],
    [
      'a compaction that reports its first index',
      [
        says('commits', { commit: 2, log: [1, 2] }),
        says('compacts', { log: [2], first: 2 }),
        says('commits', { log: [2, 3], commit: 3 }),
      ],
    ],
    [
      'a compaction that is only implied by a shorter log',
      [
        says('commits', { commit: 2, log: [1, 2, 2] }),
        says('compacts', { log: [2, 2] }),
        says('commits', { log: [2, 2, 3], commit: 4 }),
      ],
    ],
    [
      'a snapshot and a new entry',
      [
        says('commits', { commit: 2, log: [1, 2, 2] }),
        says('compacts', { log: [2, 3] }),
        says('commits', { commit: 4 }),
      ],
    ],
    [
      'a snapshot from the leader',
      [
        says('has it', { commit: 9, log: [] }),
        says('commits', { log: [3], commit: 10 }),
        { process: 'b', event: 'commits', clock: {}, log: [1], commit: 1 },
      ],
    ],
  ])('report no violation for %s', (_, events) => {
    expect(readTrace(linesOf(...events)).broken).toBeNull();
  });

  const committed = (process: string, term: number): object => ({
    process,
    event: 'x',
    clock: {},
    commit: 1,
    log: [term],
  });

  test.each([
    ['Election Safety', 'No two servers win', [{ process: 'b', event: 'leads too', clock: { b: 2 }, role: 'leader' }]],
    [
      'only one vote per term',
      'one vote per term',
      [{ process: 'b', event: 'votes again', clock: { b: 2 }, votedFor: 'b' }],
    ],
    [
      'only one vote per term',
      'one vote per term',
      [
        { process: 'b', event: 'restarts', clock: { b: 2 }, votedFor: null },
        { process: 'b', event: 'votes', clock: { b: 3 }, votedFor: 'b' },
      ],
    ],
    ['a term must never decrease', 'only ever grows', [{ process: 'a', event: 'forgets', clock: { a: 3 }, term: 0 }]],
    ['State Machine Safety', 'apply the same command', [committed('b', 1), committed('c', 2)]],
    ['State Machine Safety', 'apply the same command', [committed('b', 1), committed('b', 2)]],
    [
      'lowers its commit index',
      'only ever grows',
      [says('commits', { commit: 2, clock: { a: 3 } }), says('says', { commit: 1, clock: { a: 4 } })],
    ],
    [
      'lowers its commit index',
      'only ever grows',
      [says('commits', { commit: 2, clock: { a: 3 } }), says('says', { commit: 0, role: 'leader', clock: { a: 4 } })],
    ],
  ])('report a violation ("%s") once, and state the rule', (name, rule, events) => {
    const trace = readTrace(linesOf(...election, ...events));
    expect(trace.broken?.message).toContain(name);
    expect(trace.broken?.rule).toContain(rule);
    expect(notesIn(trace).filter((text) => text.startsWith('BROKEN'))).toEqual([`BROKEN: ${trace.broken?.message}`]);
  });
});

describe('the logs of a simulated run with crashes and snapshots', () => {
  const id = (name: string): NodeId => name as NodeId;
  const cluster = new SimulatedCluster({ members: 3, seed: 5, snapshotEntries: 4 });
  const records = [...cluster.take()];
  const pass = (ms: number): void => {
    cluster.passTo(cluster.now + ms);
    records.push(...cluster.take());
  };
  pass(8000);
  for (const crashed of ['n1', 'n2', 'n3', 'n1'].map(id)) {
    for (let value = 0; value < 3; value++) {
      cluster.act({ kind: 'write', member: cluster.leader ?? id('n1'), key: 'x', value: String(value) });
      pass(1500);
    }
    cluster.act({ kind: 'crash', member: crashed });
    pass(9000);
    cluster.act({ kind: 'start', member: crashed });
    pass(9000);
  }
  const run = loggedRun(records);
  const lanes = ['n2', 'n3', 'n1'].map((process) => run.lines.filter((line) => line.process === process));
  const without =
    (...fields: readonly string[]) =>
    (line: Line): object =>
      Object.fromEntries(Object.entries(line).filter(([field]) => !fields.includes(field)));
  const ahead: Readonly<Record<string, number>> = { n1: 3_600_000, n2: 0, n3: -90_000 };

  test('contain enough messages, snapshots and terms for these tests', () => {
    expect(run.messages.length).toBeGreaterThan(100);
    expect(Math.max(...run.lines.map(({ first }) => Number(first ?? 0)))).toBeGreaterThan(4);
    expect(Math.max(...run.lines.map(({ term }) => Number(term ?? 0)))).toBeGreaterThan(2);
  });

  test.each([
    ['as written', run.lines],
    ['as concatenated files without timestamps', lanes.flat().map(without('time'))],
    [
      'with lines in any order',
      run.lines.map(without('time')).toSorted((one, other) => (JSON.stringify(one) < JSON.stringify(other) ? -1 : 1)),
    ],
    ['with clock offsets', lanes.flat().map((line) => ({ ...line, time: line.time + (ahead[line.process] ?? 0) }))],
    ['without first indexes', run.lines.map(without('first')), /^This check is incomplete: the logs are not fully/],
    ['without votes', run.lines.map(without('votedFor')), /^This check is incomplete: no event has "votedFor"/],
  ])('yield every message and no violation when read %s', (_, lines, summary = /^No rule is broken/) => {
    const trace = readTrace(linesOf(...lines));
    expect(trace.broken).toBeNull();
    expect(remarksIn(trace)[0]).toMatch(summary);
    expect(
      messagesIn(trace)
        .map((pair) => pair.replaceAll(/[\u2068\u2069]/g, ''))
        .sort(),
    ).toEqual(run.messages);
    const late = trace.records.filter((record) => record.name === 'Flight' && record.due <= record.sent);
    expect(late).toEqual([]);
  });

  test('do not inflate the duration of the trace when clocks differ by an hour', () => {
    const lines = run.lines.map((line) => ({ ...line, time: line.time + (ahead[line.process] ?? 0) }));
    expect(readTrace(linesOf(...lines)).records.at(-1)?.at).toBeLessThan(1.1 * cluster.now);
  });
});

describe('Flotilla trace records', () => {
  const note = (node: string): object => ({ at: 0, name: 'Condition', node, condition: 'running', troubles: [] });

  test('keep display names, and shorten member ids to n1, n2 and so on', () => {
    const ids = ['AAAAAAAAAAAAAAAAAAAAAA.BBBBBBBBBBB', 'CCCCCCCCCCCCCCCCCCCCC-.BBBBBBBBBBB'] as const;
    const state = { role: 'leader', state: { term: 1, vote: ids[1], commit: 0 } };
    const text = linesOf(note('leader'), note('Grace'), { ...note(ids[1]), ...state }, note(ids[0]));
    const { records, broken } = readTrace(text);
    expect(broken).toBeNull();
    expect(records).toMatchObject([
      { node: 'leader' },
      { node: 'Grace' },
      { node: 'n1', role: 'leader', state: { vote: 'n1' } },
      { node: 'n2' },
    ]);
  });

  test.each(['OLD is now called NEW.', 'OLD is called NEW now.'])('follow a member through "%s"', (sentence) => {
    const state = (node: string, role: string, vote: string): object => ({
      at: 0,
      name: 'InitState',
      node,
      role,
      state: { term: 1, vote, commit: 0 },
      conf: [[node], []],
      learners: [],
      leader: vote,
      timer: null,
      start: { index: 0, term: 0 },
      entries: [],
    });
    const renames = (from: string, to: string): object => ({
      at: 0,
      name: 'Note',
      text: sentence.replace('OLD', from).replace('NEW', to),
      nodes: [to],
    });
    const text = linesOf(
      state('Ann', 'leader', 'Ann'),
      state('Bo', 'follower', 'Ann'),
      renames('Ann', 'Cy'),
      renames('Bo', 'Ann'),
      renames('Cy', 'leader'),
      state('leader', 'leader', 'leader'),
    );
    expect(membersAtEnd(readTrace(text))).toMatchObject([
      { id: 'leader', role: 'leader' },
      { id: 'Ann', role: 'follower', vote: 'leader' },
    ]);
  });

  test('with a missing field are rejected with the line and the field name', () => {
    expect(() => readTrace(linesOf(note('a'), { at: 1, name: 'Ready', node: 'a' }))).toThrow('line 2, "role"');
  });

  test('are required: an empty file is rejected', () => {
    expect(() => readTrace(' \n')).toThrow('it is empty');
  });
});
