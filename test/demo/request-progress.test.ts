/** Tests that the visualizer shows every request until its answer, and explains step downs and partitions. */
import type { NodeId } from 'flotilla';
import { expect, test } from 'vitest';
import { letterOf } from '../../demo/view/names.ts';
import { adviceAt } from '../../demo/view/partition-advice.ts';
import { progressAt } from '../../demo/view/request-progress.ts';
import { Timeline } from '../../demo/view/timeline.ts';
import { SimulatedCluster } from '../../toolkit/simulation/simulated-cluster.ts';
import { cases } from '../cases.ts';
import { randomRun, recordingOf } from './random-runs.ts';

const runs = Array.from({ length: cases(16) }, (_, i) => randomRun(i + 1));
const [a, b] = ['n1', 'n2'] as [NodeId, NodeId];

/** Cuts off the leader A at 8 s, writes x = 2 there after a pause and x = 3 at the next leader, and heals at 44 s. */
function experiment(pauseMs: number, side: readonly NodeId[] = [a, b]): (time: number) => readonly string[] {
  const cluster = new SimulatedCluster({ seed: 7 });
  cluster.passTo(8000);
  cluster.act({ kind: 'part', side });
  cluster.passTo(8000 + pauseMs);
  cluster.act({ kind: 'write', member: a, key: 'x', value: '2' });
  cluster.passTo(40_000);
  cluster.act({ kind: 'write', member: cluster.leader ?? expect.unreachable(), key: 'x', value: '3' });
  cluster.passTo(44_000);
  cluster.act({ kind: 'heal-all' });
  cluster.passTo(54_000);
  const recording = recordingOf(cluster);
  const timeline = new Timeline(recording);
  return (time) =>
    [
      ...progressAt(recording, timeline, time).map(({ title, response, text }) => `${title}: ${response} ${text}`),
      adviceAt(recording, timeline, time)?.text ?? 'no advice',
    ].map((text) => text.replaceAll('\u00a0', ' '));
}

test('a write to a leader in the minority is followed through its truncation and its retry', () => {
  const shownAt = experiment(1000);
  expect([10_000, 43_000, 54_000].map(shownAt)).toMatchInlineSnapshot(`
    [
      [
        "x = 2 at A: waiting… It is entry 2 of term 1 in the logs of A, B. It waits for a majority: A counts 2 of 5 voters.",
        "no advice",
      ],
      [
        "x = 2 at A: waiting… It is entry 2 of term 1 in the logs of A, B. It waits for a leader: A knows none, and retries it when it does.",
        "x = 3 at C: ✓ success It is committed as entry 3 of term 2, which the leader C appended. Answered at 40.5 s.",
        "no advice",
      ],
      [
        "x = 3 at C: ✓ success It is committed as entry 3 of term 2, which the leader C appended. Answered at 40.5 s.",
        "x = 2 at A: ✓ success As entry 2 of term 1, it did not commit. A retried it with C at 44.3 s. It is committed as entry 4 of term 2, which the leader C appended. Answered at 45.1 s.",
        "At 44.2 s, B truncates its log from entry 2 (x = 2): the leader C has an entry of term 2 there, not of term 1. Nothing that it removes was committed.",
      ],
    ]
  `);
});

test('a write to a leader that has stepped down waits in no log, and the advice says how to see a truncation', () => {
  const shownAt = experiment(30_000);
  expect([39_000, 54_000].map(shownAt)).toMatchInlineSnapshot(`
    [
      [
        "x = 2 at A: waiting… It is in no log. It waits for a leader: A knows none, and forwards it when it does.",
        "No log was truncated: A appended no write while it led the minority. To see a truncation, go back, and write to A while it still leads. Then wait for a new leader, and heal all links.",
      ],
      [
        "x = 3 at C: ✓ success It is committed as entry 3 of term 2, which the leader C appended. Answered at 40.4 s.",
        "x = 2 at A: ✓ success A knew no leader, so the write waited in no log until 44.3 s. A forwarded it to C at 44.3 s. It is committed as entry 4 of term 2, which the leader C appended. Answered at 45.1 s.",
        "No log was truncated: A appended no write while it led the minority. To see a truncation, go back, and write to A while it still leads. Then wait for a new leader, and heal all links.",
      ],
    ]
  `);
});

test('after a partition with the leader in the majority, the advice names another partition', () => {
  const shownAt = experiment(1000, [b]);
  expect(shownAt(43_000).at(-1)).toBe('no advice');
  expect(shownAt(54_000).at(-1)).toContain('“Isolate the leader”');
});

test('a leader that is cut off right after the first election accepts no write, so going back is not advised', () => {
  const cluster = new SimulatedCluster({ seed: 7 });
  for (let time = 10; cluster.leader === null; time += 10) cluster.passTo(time);
  cluster.act({ kind: 'part', side: [a] });
  cluster.act({ kind: 'write', member: a, key: 'x', value: '2' });
  cluster.passTo(cluster.now + 30_000);
  const recording = recordingOf(cluster);
  const timeline = new Timeline(recording);
  const steppedDown = timeline.events.find(({ text }) => text.includes('A steps down')) ?? expect.unreachable();
  expect(progressAt(recording, timeline, steppedDown.at - 100)[0]?.text).toContain('accepts no first write');
  const advice = adviceAt(recording, timeline, steppedDown.at);
  expect(advice?.text).toMatch(/A appended no write.*“Isolate the leader”/);
  expect(advice?.moment).toBeNull();
});

test('wherever the advice is to go back, a write there is truncated', () => {
  const play = (cutAt: number, isWritten: boolean): ReturnType<typeof adviceAt> => {
    const cluster = new SimulatedCluster({ seed: 7 });
    cluster.passTo(cutAt);
    cluster.act({ kind: 'part', side: [a, b] });
    if (isWritten) cluster.act({ kind: 'write', member: a, key: 'x', value: '2' });
    cluster.passTo(12_000);
    cluster.act({ kind: 'heal-all' });
    cluster.passTo(15_000);
    const recording = recordingOf(cluster);
    return adviceAt(recording, new Timeline(recording), 15_000);
  };
  const advised = [2000, 2200, 2300, 2400, 2500].filter((at) => play(at, false)?.text.includes('go back'));
  expect(advised).toContain(2500);
  for (const at of advised) expect(play(at, true)?.text).toMatch(/truncates its log .*x.=.2/);
});

test('a follower that passes a write on is called a relay', () => {
  const cluster = new SimulatedCluster({ seed: 7 });
  cluster.passTo(8000);
  cluster.act({ kind: 'cut', from: a, to: b });
  cluster.act({ kind: 'cut', from: b, to: a });
  cluster.passTo(20_000);
  cluster.act({ kind: 'write', member: b, key: 'x', value: '2' });
  cluster.passTo(30_000);
  const recording = recordingOf(cluster);
  const timeline = new Timeline(recording);
  const relayed = /to [CDE] \(a relay to the leader\)/;
  expect(progressAt(recording, timeline, 20_100)[0]?.text).toMatch(/It waits for an answer through [CDE]/);
  expect(progressAt(recording, timeline, 30_000)[0]?.text).toMatch(relayed);
  expect(timeline.events.find(({ text }) => text.includes('forwards'))?.text).toMatch(relayed);
});

test('no pending request is invisible, and each is where the logs have it', () => {
  let waiting = 0;
  for (const recording of runs) {
    const timeline = new Timeline(recording);
    const moments = new Set(
      recording.records.flatMap(({ at, name }, i) => (name === 'Operation' || i % 40 === 0 ? at : [])),
    );
    const downs = recording.records.flatMap((record) =>
      record.name === 'Condition' && record.condition === 'gone' ? record : [],
    );
    for (const time of moments) {
      const shown = progressAt(recording, timeline, time);
      const members = [...recording.pictureAt(time).members.values()];
      for (const { id, node, text, invoked, returned } of recording.operations) {
        const row = shown.find((request) => request.id === id);
        const isOpen = invoked <= time && (returned === null || returned > time);
        if (!isOpen) {
          if (row !== undefined) expect(row.status).not.toBe('waiting');
          continue;
        }
        if (downs.some((down) => down.node === node && down.at >= invoked && down.at <= time)) {
          if (row !== undefined) expect(row.text).toContain('gets no answer');
          continue;
        }
        waiting++;
        expect(row?.status, `${text} at ${time}`).toBe('waiting');
        expect(row?.text).toContain('It waits for');
        if (text.endsWith('?') || row?.text.includes('is committed') === true) continue;
        const holders = members.filter(({ log }) => log.entries.some((entry) => entry.text === text));
        const named = /in the logs? of ([^.]+)\./.exec(row?.text ?? '')?.[1]?.split(', ') ?? [];
        expect(named.length > 0, row?.text).toBe(holders.length > 0);
        expect(holders.map(({ id: holder }) => letterOf(holder))).toEqual(expect.arrayContaining(named));
      }
    }
  }
  expect(waiting).toBeGreaterThan(0);
}, 60_000);

test('every successful write is shown as committed at the index of its answer', () => {
  for (const recording of runs) {
    const timeline = new Timeline(recording);
    for (const { id, text, outcome, index } of recording.operations) {
      if (outcome !== 'done' || text.endsWith('?')) continue;
      const committed = timeline.trailOf(id)?.appends.find(({ committedAt }) => committedAt !== null);
      expect(committed?.entry.index, text).toBe(index);
    }
  }
});

test('every step down has a reason', () => {
  const texts = runs.flatMap((recording) => new Timeline(recording).events.map(({ text }) => text));
  const stepDowns = texts.filter((text) => text.includes('steps down'));
  expect(stepDowns.filter((text) => !text.includes('steps down: '))).toEqual([]);
  for (const reason of ['no majority has responded', 'in a message from'])
    expect(
      stepDowns.some((text) => text.includes(reason)),
      reason,
    ).toBe(true);
});
