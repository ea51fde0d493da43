/**
 * Checks the sentences under "Why?" on seeded random runs. Each must match a claim, and the claim must hold for the
 * state that the visualizer draws at the moment of the decision. Every claim must occur.
 */
import type { NodeId } from 'flotilla';
import { expect, test } from 'vitest';
import { whyNotCommitted } from '../../demo/view/timeline.ts';
import type { RuleName } from '../../src/core/safety-rules.ts';
import { SimulatedCluster } from '../../toolkit/simulation/simulated-cluster.ts';
import { newestDecisions } from '../../toolkit/trace/explanations.ts';
import { draw, emptyPicture, lastOf, termIn } from '../../toolkit/trace/picture.ts';
import type { Recording } from '../../toolkit/trace/recording.ts';
import type { MessageRecord, TraceRecord } from '../../toolkit/trace/records.ts';
import { fullTier } from '../cases.ts';
import { claims, type Moment } from './explanation-claims.ts';
import { randomRun, recordingOf } from './random-runs.ts';

/** Logs that differ, replicated one entry at a time, as in figures 7 and 8 of the paper. */
const diverged = { members: 3, sendsSingly: true, logs: ['1 1 1 1', '1 2 2', '1 3 3 3 3'] };

/** The leader of two voters closes, on a network that is fast enough to deliver its last message. */
function handOver(): Recording {
  const cluster = new SimulatedCluster({ members: 2, latencyMs: [0, 0] });
  cluster.passTo(9000);
  cluster.act({ kind: 'leave', member: cluster.leader ?? expect.unreachable() });
  cluster.passTo(10_000);
  return recordingOf(cluster);
}

/** Few runs that together have every kind of explanation. */
const runs = [
  ...[8, 14, 19].map((seed) => randomRun(seed)),
  ...[101, 102, 105].map((seed) => randomRun(seed, diverged)),
  handOver(),
];

/** Returns each decision of a run with its sentence and its moment. */
function* decisionsOf({ records }: Recording): Generator<readonly [RuleName, string, Moment]> {
  let picture = emptyPicture;
  const received = new Map<NodeId, MessageRecord>();
  const snapshots = new Map<NodeId, unknown>();
  const appends = new Map<NodeId, TraceRecord[]>();
  for (const record of records) {
    picture = draw(picture, record);
    if (!('role' in record)) continue;
    const { node, name } = record;
    if (name.startsWith('Receive') && 'msg' in record) received.set(node, record.msg);
    snapshots.set(node, received.get(node)?.snapshot ?? snapshots.get(node));
    if (name === 'ReceiveAppendEntries') appends.set(node, [record]);
    const me = picture.members.get(node);
    if (record.name !== 'Decision' || me === undefined) continue;
    const [explained] = newestDecisions([...(appends.get(node) ?? []), record], 1, () => true);
    if (explained?.at !== record.at || explained.term !== me.term) throw new Error('a decision has the wrong moment');
    const msg = received.get(node) ?? { kind: 'none', from: node, to: node };
    yield [
      record.decision.rule,
      explained.sentence,
      { me, msg, snapshot: snapshots.get(node), members: picture.members, operands: record.decision.operands },
    ];
  }
}

/** Returns an example of each kind of false or unknown sentence in the runs, and the claims that never occur. */
function check(recordings: readonly Recording[]): { readonly wrong: string[]; readonly unseen: RegExp[] } {
  const unseen = new Set(Object.values(claims).flatMap((ofRule) => ofRule.map(([pattern]) => pattern)));
  const wrong = new Map<RegExp | RuleName, string>();
  for (const [run, recording] of recordings.entries()) {
    for (const [rule, sentence, moment] of decisionsOf(recording)) {
      const [pattern, holds] = claims[rule].find(([one]) => one.test(sentence)) ?? [];
      const numbers = pattern?.exec(sentence)?.slice(1).map(Number) ?? [];
      if (pattern !== undefined) unseen.delete(pattern);
      if (holds?.(moment, ...numbers) !== true) wrong.set(pattern ?? rule, `run ${run}, ${moment.me.id}: ${sentence}`);
    }
  }
  return { wrong: [...wrong.values()], unseen: [...unseen] };
}

test('every explanation of a decision is true of the state at that moment, and every kind occurs', () => {
  expect(check(runs)).toEqual({ wrong: [], unseen: [] });
});

test('the explanations are true in many more runs', { ...fullTier, timeout: 240_000 }, () => {
  expect(check(Array.from({ length: 40 }, (_, i) => randomRun(i + 1))).wrong).toEqual([]);
});

test('a broken rule is not explained with a reason that does not hold', () => {
  const run = randomRun(102, { ...diverged, broken: 'vote-for-stale-log' });
  const votes = [...decisionsOf(run)].filter(([rule]) => rule === 'isUpToDate');
  for (const [, sentence, moment] of votes)
    expect(claims.isUpToDate.find(([pattern]) => pattern.test(sentence))?.[1](moment), sentence).toBe(true);
  expect(votes.map(([, sentence]) => sentence)).toContainEqual(
    expect.stringMatching(/^This run changes the rule, .* so I deny the vote\.$/),
  );
});

test('what a leader waits for is true of the present state', () => {
  const seen = new Set<string>();
  for (const recording of runs) {
    for (let time = 0; time < recording.end; time += 300) {
      const picture = recording.pictureAt(time);
      for (const leader of picture.members.values()) {
        if (leader.role !== 'leader') continue;
        const last = lastOf(leader.log);
        const sentence = whyNotCommitted(picture, leader);
        expect(sentence === null).toBe(leader.commit === last);
        if (sentence === null) continue;
        const [, count, needed] = /by (\d+) of \d+ voters \(a majority is (\d+)\)/.exec(sentence) ?? [];
        seen.add(count === undefined ? 'term' : 'copies');
        if (count === undefined) {
          expect(termIn(leader.log, last)).toBeLessThan(leader.term);
          continue;
        }
        expect(Number(count)).toBeLessThan(Number(needed));
        const holders = [...picture.members.values()].filter(
          ({ log }) => termIn(log, last) === leader.term || log.start.index > last,
        );
        expect(holders.length).toBeGreaterThanOrEqual(Number(count));
      }
    }
  }
  expect(seen).toEqual(new Set(['term', 'copies']));
});
