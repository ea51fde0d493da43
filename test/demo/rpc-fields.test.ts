/** Tests that messages are described by the arguments and results of the Raft paper. */
import type { NodeId } from 'flotilla';
import { expect, test } from 'vitest';
import { snapshots } from '../../demo/lessons/first-lessons.ts';
import type { Lesson } from '../../demo/lessons/lesson.ts';
import { figure7 } from '../../demo/lessons/paper-figures.ts';
import { styleOf } from '../../demo/view/names.ts';
import { describeRpc } from '../../demo/view/rpc-fields.ts';
import { readTrace } from '../../toolkit/trace/formats/read-trace.ts';
import type { MessageRecord } from '../../toolkit/trace/records.ts';
import { play } from './played-lesson.ts';

function valuesOf(message: MessageRecord): Record<string, string | null> {
  return Object.fromEntries(describeRpc(message).fields.map(({ name, value }) => [name, value]));
}

/** Returns the fields of all messages of one kind in a lesson. */
function sentIn(lesson: Lesson, kind: string): readonly Record<string, string | null>[] {
  const flights = play(lesson).at(-1)?.recording.flights(0, Number.POSITIVE_INFINITY) ?? [];
  return flights.flatMap(({ msg }) => (msg.kind === kind ? [valuesOf(msg)] : []));
}

const ends = { from: 'n1' as NodeId, to: 'n2' as NodeId };

test.each([
  ['RequestVote', { candidateId: 'S1', lastLogIndex: '10', lastLogTerm: '6' }],
  ['RequestVoteResponse', { voteGranted: 'true' }],
  ['RequestVoteResponse', { voteGranted: 'false' }],
  ['AppendEntries', { leaderId: 'S1', prevLogIndex: '10', prevLogTerm: '6', 'entries[]': 'empty', leaderCommit: '3' }],
  ['AppendEntries', { leaderId: 'S1', prevLogIndex: '3', prevLogTerm: '1', 'entries[]': 'entry 4', leaderCommit: '3' }],
  ['AppendEntriesResponse', { success: 'true' }],
  ['AppendEntriesResponse', { success: 'false' }],
  ['Heartbeat', { leaderId: 'S1', 'entries[]': 'empty', leaderCommit: '3' }],
])('in figure 7, %s has the fields %o', (kind, fields) => {
  expect(sentIn(figure7, kind)).toContainEqual({ term: '8', ...fields });
});

test('InstallSnapshot has the arguments of figure 13', () => {
  expect(sentIn(snapshots, 'InstallSnapshot').at(-1)).toMatchObject({
    lastIncludedIndex: '9',
    lastIncludedTerm: '1',
    offset: '0',
    done: 'true',
  });
});

test.each(['AppendEntries', 'AppendEntriesResponse', 'RequestVote', 'RequestVoteResponse', 'InstallSnapshot'])(
  'the missing and malformed fields of an imported %s have no value',
  (kind) => {
    const message = { ...ends, kind, prevIndex: {}, snapshot: null, reject: 'no' };
    const known = Object.values(valuesOf(message)).filter((value) => value !== null && value !== 'A');
    expect(known).toEqual([]);
    expect(styleOf(message)?.text).not.toMatch(/undefined|NaN|object/);
  },
);

test('a message from a trace with vector clocks has only the term of its sender', () => {
  const sent = { process: 'a', event: 'AppendEntries', clock: { a: 1 }, term: 4 };
  const lines = [sent, { ...sent, process: 'b', clock: { a: 1, b: 1 } }].map((line) => JSON.stringify(line));
  const { records } = readTrace(lines.join('\n'));
  expect(records.flatMap((record) => (record.name === 'Flight' ? [valuesOf(record.msg)] : []))).toEqual([
    { term: '4' },
  ]);
});
