/**
 * Tests that the checkers catch known bugs that are deliberately reintroduced (mutants), each at its pinned seed. `npm
 * run simulate -- --mutants` measures how many other seeds each bug survives.
 */
import { expect, test } from 'vitest';
import { defaultSessionLimits } from '../../../../src/machine/apply/sessions.ts';
import { mutantNamed, mutants, playedFor } from '../../../../toolkit/simulation/mutants/all.ts';
import { drawPlan, type Plan } from '../../../../toolkit/simulation/plan.ts';
import { runPlan } from '../../../../toolkit/simulation/run.ts';
import { firstSeeds, mutantTest, PinnedSeeds } from '../../../pinned-seeds.ts';

const seeds = new PinnedSeeds(import.meta.url);

/** A resource limit in a simulation plan: how to detect it, and how to remove it from the plan. */
interface Limit {
  readonly isIn: (plan: Plan) => boolean;
  readonly without: (plan: Plan) => Plan;
}

const shortMemory: Limit = {
  isIn: ({ sessions }) => sessions !== undefined,
  without: (plan) => ({ ...plan, sessions: defaultSessionLimits }),
};
const fullDisks: Limit = {
  isIn: ({ kinds }) => kinds.includes('full-disk'),
  without: (plan) => ({ ...plan, faults: plan.faults.filter(({ kind }) => kind !== 'full-disk') }),
};

/** @param limit if given, the plan must have this limit, and the mutant must be harmless without it */
function expectDetected(name: string, limit?: Limit): Promise<void> {
  const mutant = mutantNamed(name);
  const planOf = (seed: number): Plan => drawPlan(seed, playedFor(mutant));
  const fails = (plan: Plan): boolean => runPlan(plan, { mutant }).violation !== null;
  return seeds.expectDetected(name, {
    detects(seed) {
      const plan = planOf(seed);
      return limit === undefined ? fails(plan) : limit.isIn(plan) && fails(plan) && !fails(limit.without(plan));
    },
    passes: (seed) => runPlan(planOf(seed)).violation === null,
    candidates: firstSeeds(200),
  });
}

/** The mutants that `npm run rules` lists as tests of the rules in their titles. */
const ofRules: readonly (readonly [title: string, name: string])[] = [
  [
    'A1 M2 raft-dev 2015: a change of membership before an entry of the term is committed',
    'change-before-commit-in-term',
  ],
  ['A3 K5 matrixone#23281: a snapshot without the last change of membership', 'snapshot-without-last-change'],
  ['A4 Q1 etcd#7331: a read before an entry of the term is committed', 'read-before-commit-in-term'],
  ['A5 Q2 etcd#20418: a read that is confirmed by stale heartbeat responses', 'read-by-earlier-answers'],
  ['P1 a removed device that rejoins as its former user', 'thief-is-the-user'],
  ['P2 a command that impersonates another user', 'anyone-writes-as-others'],
  ['P3 accepting a signature that browser engines verify differently', 'odd-signatures-count'],
  ['P4 a write by a user with the reader role', 'rights-without-roles'],
  ['P5 a session that stays valid after its user was removed and readmitted', 'sessions-outlive-removal'],
  ['P6 removal of the last owner', 'last-owner-goes'],
  ['P7 inactive owners that cannot be replaced', 'owners-for-ever'],
  ['P7 replacement of an active owner', 'owners-for-a-moment'],
  ['P8 an invite that stays valid after a user is removed', 'links-outlive-removal'],
  ['P9 an invite that exceeds its use limit', 'links-without-end'],
  ['P10 a group secret that is not rotated after a user is removed', 'secret-outlives-removal'],
  ['P15 access control that is initialized a second time', 'enabled-again'],
  ['Q5 a read that is served before its index is applied', 'read-before-applied'],
  ['A7 R9 openraft#1802: a commit without a quorum', 'commit-without-quorum'],
  ['A9 R4 CCF#8172: a follower commits beyond what it has verified', 'commit-beyond-verified'],
  ['A11 R6 logcabin#44: entries of earlier terms committed by counting', 'commit-older-terms'],
  ['A12 R2 openraft 9540c904: a short append truncates the log', 'truncate-on-short-append'],
  ['A14 D3 D4 etcd#14370: entries acknowledged before they are durable', 'acknowledge-before-disk'],
  ['A15 D1 D2 openraft#1960: a vote before it is durable', 'vote-before-disk'],
  ['A16 D9 openraft#1385: a vote that was not stored', 'vote-not-stored'],
  ['A17 D9 cockroach#25173: a member with a lost store comes back under its id', 'amnesia'],
  ['A18 E4 NuRaft#293: two votes in a term', 'two-votes'],
  ['A19 D8 openraft#1795: entries that could not be read are sent as empty ones', 'unread-entries-sent-empty'],
  ['A20 M1 etcd#7625: several changes of membership at once', 'several-changes-at-once'],
  ['M3 members that switch by themselves to a list with several other voters', 'switches-directly'],
  ['M10 a member that was removed is added again', 'removed-is-added-again'],
  ['C3 a retried command that is applied twice', 'commands-lose-their-session'],
  ['C3 commands that leave the outbox without their sequence numbers', 'places-not-kept'],
  ['C6 group time that advances faster than real time', 'time-counted-twice'],
  ['D15 a command that is acknowledged on too few disks', 'commit-counts-as-copies'],
  ['E3 a vote for a candidate whose log is not up to date', 'vote-for-stale-log'],
  ['F1 entries fetched from the end of the log instead of from the commit index', 'fetches-behind-its-log'],
  ['F3 fetched entries that are acknowledged to the leader', 'fetched-entries-acknowledged'],
  ['F6 log compaction that waits for pull subscribers', 'log-kept-for-subscribers'],
  ['R1 entries accepted after an entry that does not match', 'append-without-match'],
  ['R5 a heartbeat that commits entries which the follower does not have', 'heartbeat-commits-anything'],
  ['R24 entries that are resent on a link that is still delivering them', 'slow-entries-resent'],
  ['R28 an offer to a member that is no quorum with the leader', 'offer-without-quorum'],
  ['R28 an offer of entries that the leader has not stored', 'offer-before-disk'],
  ['Q10 a read that misses an early commit', 'read-misses-offer'],
  ['W9 a guest that counts as the second copy', 'guest-counts-as-copy'],
  ['W2 a leader of two that commits alone beyond a membership change', 'alone-behind-change'],
  ['W4 an advance vote that is used by a member that lacks committed entries', 'last-vote-for-any-log'],
  ['W8 an advance vote for a configuration that is not on disk', 'last-vote-before-disk'],
  ['W5 a leader that grants its vote in advance and uses it again after a restart', 'last-vote-and-own'],
  ['W6 a leader of two that leads alone again after a third voter was added', 'leads-alone-behind-change'],
];

test.each(ofRules)('%s: the simulator detects this injected bug', mutantTest, (_, name) => expectDetected(name));

const ofLimits: readonly (readonly [title: string, name: string, limit: Limit])[] = [
  ['C3 an expired session that is restarted', 'forgotten-session-begins-again', shortMemory],
  ['C3 an expired session whose member is not notified', 'forgotten-session-kept-secret', shortMemory],
  ['C3 a snapshot that omits the record of expired sessions', 'forgotten-sessions-not-in-snapshot', shortMemory],
  ['D8 a write that failed on a full disk but counts as durable', 'full-disk-not-noticed', fullDisks],
  ['D8 a write that failed on a full disk and is never retried', 'not-written-when-there-is-room', fullDisks],
];

test.each(ofLimits)(
  '%s: the simulator detects this injected bug only when the resource is limited',
  mutantTest,
  (_, name, limit) => expectDetected(name, limit),
);

const listed = new Set([...ofRules, ...ofLimits].map(([, name]) => name));

test('every mutant has a seed, and every seed has a mutant', () => {
  expect(seeds.names.toSorted()).toEqual(mutants.map(({ name }) => name).toSorted());
});

test.each(mutants.filter(({ name }) => !listed.has(name)))(
  'the simulator detects the injected bug $name',
  mutantTest,
  ({ name }) => expectDetected(name),
);
