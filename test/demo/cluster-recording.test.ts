import type { NodeId } from 'flotilla';
import { afterEach, beforeEach, expect, test, vi } from 'vitest';
import { ClusterRecording } from '../../demo/cluster/cluster-recording.ts';
import type { ClassPresence, MemberSummary } from '../../demo/live/class-presence.ts';
import { SummaryRecords } from '../../demo/live/summary-records.ts';
import { standing } from '../../demo/view/names.ts';
import type { EntryRecord } from '../../toolkit/trace/records.ts';

const idOf = (letter: string): NodeId => `${letter.repeat(22)}.${letter.repeat(11)}` as NodeId;
const one = idOf('x');
const other = idOf('y');
const names = (...given: string[]): Map<NodeId, NodeId> =>
  new Map(given.map((name, i) => [i === 0 ? one : other, name as NodeId]));

beforeEach(() => void vi.useFakeTimers({ toFake: ['performance'] }));
afterEach(() => void vi.useRealTimers());

function start() {
  const restart = vi.fn();
  const cluster = new ClusterRecording(restart);
  const records = new SummaryRecords(one, cluster);
  const known = new Map<number, EntryRecord>([
    [1, { index: 1, term: 1, kind: 'configuration', text: `${one} ${other}` }],
  ]);
  const summarize = (terms: readonly number[]): void => {
    const indexes = { commit: 1, applied: 1, durable: terms.length, start: [0, 0], terms } as const;
    const unused = { vote: null, leader: null, voters: [], learners: [], timer: null, isHidden: false };
    const member: MemberSummary = { role: 'leader', term: 2, ...indexes, ...unused };
    const value: ClassPresence = {
      name: '',
      namedAt: 0,
      member,
      sent: { first: 0, messages: [] },
      cuts: [],
      isCutFrom: [],
    };
    const entryAt = (index: number, term: number) => (known.get(index)?.term === term ? known.get(index) : undefined);
    records.add(value, { voters: [one, other], learners: [], entryAt, lastIndex: known.size, idOf });
  };
  const shown = () => [...cluster.pictureAt(cluster.now).members.values()];
  return { cluster, restart, records, known, summarize, shown };
}

test('a new name replaces the old one throughout the recording, and stays text', () => {
  const { cluster, summarize, shown } = start();
  cluster.setNames(names('Zoe'));
  summarize([1]);
  cluster.setNames(names('"$&\\', 'Ann'));
  cluster.advance();
  expect(shown()).toMatchObject([{ id: '"$&\\', voters: expect.arrayContaining(['"$&\\', 'Ann']) as unknown }]);
  expect(JSON.stringify(cluster.recording.records)).not.toMatch(/Zoe|yyyy/);
});

test('a command that contains a member id keeps its text', () => {
  const { cluster, known, summarize, shown } = start();
  cluster.setNames(names('B', 'A'));
  known.set(2, { index: 2, term: 1, kind: 'command', text: `set x ${one}` });
  summarize([1, 1]);
  expect(shown()[0]?.log.entries.map(({ text }) => text)).toEqual(['A B', `set x ${one}`]);
});

test('members are renamed in membership changes, votes, messages and cuts', () => {
  const { cluster } = start();
  cluster.setNames(names('B', '$&'));
  const state = { term: 1, commit: 1, vote: one };
  const members = { node: one, leader: one, conf: [[one], [other]], learners: [other] } as const;
  const context = { ...members, state, role: 'leader', last: 1, timer: null } as const;
  const change = { kind: 'simple', steps: [{ kind: 'add-voter', id: other }] } as const;
  cluster.add({ ...context, name: 'ChangeConf', change, reason: `${other} is stable` });
  cluster.add({ ...context, name: 'Persisted', durable: 1, hardState: state });
  cluster.add({ ...context, name: 'TransferStart', target: other });
  cluster.addMessage({ kind: 'CommittedEntries', from: one, to: other, contact: { leader: one } });
  cluster.setCuts(one, [other]);
  expect(cluster.recording.records[0]).toMatchObject({ node: 'B', reason: '$& is stable' });
  expect(JSON.stringify(cluster.recording.records)).not.toMatch(/xxxx|yyyy/);
});

test('a summarized log follows truncations, and gets its texts when a local member has them', () => {
  const { cluster, known, summarize, shown } = start();
  cluster.setNames(names('B', 'A'));
  const log = (): string[] => shown().flatMap(({ log }) => log.entries.map(({ term, text }) => `${term} ${text}`));
  summarize([1, 1, 1]);
  summarize([1, 2]);
  expect(log()).toEqual(['1 A B', '2 ?']);
  known.set(2, { index: 2, term: 2, kind: 'command', text: 'set x 1' });
  summarize([1, 2]);
  expect(log()).toEqual(['1 A B', '2 set x 1']);
});

test('a silent member is unreachable until its next summary', () => {
  const { records, summarize, shown } = start();
  summarize([1]);
  records.addSilence();
  expect(shown().map(standing)).toEqual(['Unreachable']);
  summarize([1]);
  expect(shown().map(standing)).toEqual(['Leader']);
});

test('a full recording drops its old messages, and starts again only if that is not enough', () => {
  const { cluster, restart, summarize, shown } = start();
  summarize([1]);
  const fill = (add: () => void): void => {
    for (let i = 0; i <= 20_000; i++) add();
    vi.advanceTimersByTime(60_000);
    cluster.advance();
  };
  fill(() => cluster.addMessage({ kind: 'Heartbeat', from: one, to: other }));
  expect([cluster.recording.records.length, shown().length, restart.mock.calls.length]).toEqual([2, 1, 0]);
  fill(() => cluster.add({ name: 'Note', text: '', nodes: [] }));
  expect([cluster.recording.records.length, restart.mock.calls.length]).toEqual([0, 1]);
});
