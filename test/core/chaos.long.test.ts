/** Continues the random schedules of `chaos.test.ts`, and shows that they detect and report broken rules. */
import { expect, test } from 'vitest';
import { standardOfferRules as standard } from '../../src/core/offer-rules.ts';
import { someOf } from '../cases.ts';
import { firstSeeds, mutantTest, PinnedSeeds } from '../pinned-seeds.ts';
import { expectSafeSchedules, usualCount } from './chaos/expect-safe-schedules.ts';
import { explain, playSeed } from './chaos/play-seed.ts';
import type { Broken } from './chaos/run.ts';

const pinned = new PinnedSeeds(import.meta.url);

const canBeLost = /a committed entry can be lost/;
const tooFewCopies = /too few copies/;
const staleRead = /a stale read/;

const offersUnstored: Broken = { offerRules: { offeredIndex: ({ lastSent }) => lastSent } };

// Some safety bugs show only once in about 2,000 schedules.
test.each(someOf([0, 1, 2, 3, 4]).map((batch) => usualCount + 1 + 1000 * batch))(
  'the group stays safe on 1,000 random schedules from seed %i',
  (first) => expectSafeSchedules(first, 1000),
);

test.each<[string, Broken, RegExp?]>([
  ['E3 votes for any log', { rules: { isUpToDate: () => true } }],
  ['E4 votes more than once per term', { rules: { mayVoteInTerm: () => true } }],
  ['R1 appends without the consistency check', { rules: { extendsLog: () => true } }],
  ['R4 commits unverified entries', { rules: { followerCommit: ({ leaderCommit }) => leaderCommit } }],
  ['M1 allows concurrent membership changes', { rules: { isChangeFree: () => true } }],
  ['M19 adds a banned member', { rules: { mayComeIn: () => true } }, /banned/],
  ['Q1 reads with an outdated commit index', { rules: { knowsCommit: () => true } }, staleRead],
  ['Q10 reads without the offered entries', { offerRules: { readIndex: ({ commit }) => commit } }, staleRead],
  ['W1 commits alone too early', { rules: { mayDecideAlone: ({ isOtherSilent }) => isOtherSilent } }, canBeLost],
  ['W2 commits alone past a membership change', { rules: { commitAlone: ({ match }) => match } }],
  ['W5 hands over its vote unconditionally', { rules: { mayLeaveVote: () => true } }, canBeLost],
  ['R28 offers entries that the leader has not stored', offersUnstored, tooFewCopies],
  [
    "W9 counts a learner's copy under any configuration",
    { offerRules: { countsLearner: (of) => standard.countsLearner({ ...of, mayCommitAlone: true }) } },
    tooFewCopies,
  ],
])('the random schedules detect a broken rule: %s', mutantTest, (name, broken, expected = /./) =>
  pinned.expectDetected(name, {
    detects: (seed) => expected.test(playSeed(seed, broken).error?.message ?? ''),
    passes: (seed) => playSeed(seed).error === null,
    candidates: firstSeeds(20_000),
  }),
);

test('a failure is reported with its seed, the command that repeats it, and a shrunk schedule', () => {
  const seed = firstSeeds(200).find((candidate) => playSeed(candidate, offersUnstored).error !== null) ?? expect.fail();
  const outcome = playSeed(seed, offersUnstored);
  const report = explain(seed, outcome, offersUnstored);
  const steps = report.split('\n').filter((line) => /^ {2}[a-e]: /.test(line));
  expect(report).toContain(`CHAOS_SEED=${seed} CHAOS_SCHEDULES=1`);
  expect(steps.length).toBeLessThan(outcome.steps.length / 2);
  expect(steps.join('\n')).toMatch(/deliver AppendEntries from . .*offered:\d/);
  expect(report.split('\n').at(-1)).toMatch(tooFewCopies);
});
