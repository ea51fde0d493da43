/** Simulated runs in which members ask for commit offers, and the traces of such runs. */
import { describe, expect, test } from 'vitest';
import { drawOffers, type OfferPlan } from '../../../toolkit/simulation/offer-plan.ts';
import type { PlanOptions } from '../../../toolkit/simulation/plan-options.ts';
import { drawPlan } from '../../../toolkit/simulation/plan.ts';
import { Story } from '../../../toolkit/simulation/report/story.ts';
import { runPlan } from '../../../toolkit/simulation/run.ts';
import { newestDecisions } from '../../../toolkit/trace/explanations.ts';
import { Recording } from '../../../toolkit/trace/recording.ts';
import { type EventRecord, eventRecord } from '../../../toolkit/trace/records.ts';
import { TraceSafety } from '../../../toolkit/trace/safety.ts';
import { someOf } from '../../cases.ts';
import { firstSeeds } from '../../pinned-seeds.ts';
import { loggedRun } from '../trace/logged-run.ts';
import { reportOn } from '../trace/read-traces.ts';

const offers: OfferPlan = { askingPercent: 100, hasServer: false };
const short: PlanOptions = { members: 3, faults: [], chaosMs: 3_000, clients: 2 };

test('seeds differ in whether nobody, some or all ask', () => {
  const shares = firstSeeds(40).map((seed) => drawOffers(seed)?.askingPercent ?? 0);
  expect(new Set(shares)).toEqual(new Set([0, 40, 70, 100]));
});

test('R28 a run in which nobody asks has the events of a run without offers', () => {
  const { hash } = runPlan(drawPlan(1, short));
  expect(runPlan(drawPlan(1, { ...short, offers: { ...offers, askingPercent: 0 } })).hash).toBe(hash);
  expect(runPlan(drawPlan(1, { ...short, offers })).hash).not.toBe(hash);
});

test.each(someOf([1, 2, 3]))('D15 R28 an early commit is acknowledged only on enough disks (seed %i)', (seed) => {
  const plan = drawPlan(seed, { members: 3, chaosMs: 15_000, minimumDurability: true, offers });
  const { violation, earlyCommits } = runPlan(plan);
  expect(violation).toBeNull();
  expect(earlyCommits?.['early-commit']).toBeGreaterThan(0);
});

describe('the trace of a run with early commits', () => {
  const records: EventRecord[] = [];
  const story = new Story();
  runPlan(drawPlan(1, { ...short, offers }), {
    listener(event, at) {
      records.push(eventRecord(event, at));
      story.listener(event, at);
    },
  });
  let committed = 0;
  const early = records.filter(({ name, role, state }) => {
    const isFirst = name === 'Commit' && state.commit > committed;
    if (isFirst) committed = state.commit;
    return isFirst && role === 'follower';
  });
  const first = early[0] ?? expect.fail('no follower committed first');
  const untilFirst = records.slice(0, records.indexOf(first) + 1);

  test('passes the checks of a recording, and those of `flotilla check`', () => {
    const safety = new TraceSafety();
    expect(records.flatMap((record) => safety.see(record) ?? [])).toEqual([]);
    expect(reportOn([loggedRun(records).lines], ['n1', 'n2', 'n3'])).toMatchObject({ result: 'ok', violations: [] });
  });

  test("replays with the follower's commit index ahead of the leader's", () => {
    const recording = new Recording();
    recording.add(untilFirst, first.at);
    const members = [...recording.pictureAt(first.at).members.values()];
    expect(members.find(({ id }) => id === first.node)?.commit).toBe(first.state.commit);
    expect(members.find(({ role }) => role === 'leader')?.commit).toBeLessThan(first.state.commit);
  });

  test('explains that commit with the offer', () => {
    const isOfCommit: Parameters<typeof newestDecisions>[2] = ({ node, decision }) =>
      node === first.node && decision.rule === 'followerCommit';
    const [newest, ...earlier] = newestDecisions(untilFirst, 100, isOfCommit);
    expect(newest?.sentence).toContain(`I commit up to ${first.state.commit} as soon as I have stored that`);
    expect(newest?.source).toContain('R28');
    expect(earlier.at(-1)?.source).toBe('Raft paper, figure 2');
  });

  test('has a story that names the last early commit', () => {
    const last = early.at(-1) ?? first;
    expect(story.tell(null).join('\n')).toContain(`most recently ${last.node} up to ${last.state.commit}`);
  });
});
