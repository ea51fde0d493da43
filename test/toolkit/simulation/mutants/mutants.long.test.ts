/**
 * Tests that the checkers catch known bugs that are deliberately reintroduced (mutants). Each row has a seed that
 * catches its bug. The following seeds are tried too, in case a change to the simulator alters that seed's run. `npm
 * run simulate -- --mutants` searches for each bug from other seeds.
 */
import { expect, test } from 'vitest';
import { defaultSessionLimits } from '../../../../src/machine/sessions.ts';
import { mutants, playedFor } from '../../../../toolkit/simulation/mutants/all.ts';
import type { Mutant } from '../../../../toolkit/simulation/mutants/mutant.ts';
import { drawPlan, type Plan } from '../../../../toolkit/simulation/plan.ts';
import { runPlan } from '../../../../toolkit/simulation/run.ts';

const maxSeeds = 150;

test.each([
  [
    'A1 M2 raft-dev 2015: a change of membership before an entry of the term is committed',
    'change-before-commit-in-term',
    5,
  ],
  ['A3 S5 matrixone#23281: a snapshot without the last change of membership', 'snapshot-without-last-change', 1],
  ['A4 Q1 etcd#7331: a read before an entry of the term is committed', 'read-before-commit-in-term', 20],
  ['A5 Q2 etcd#20418: a read that is confirmed by stale heartbeat responses', 'read-by-earlier-answers', 6],
  ['P1 a removed device that rejoins as its former user', 'thief-is-the-person', 2],
  ['P2 a command that impersonates another user', 'anyone-writes-as-others', 2],
  ['P3 accepting a signature that browser engines verify differently', 'odd-signatures-count', 6],
  ['P4 a write by a user with the reader role', 'rights-without-roles', 3],
  ['P5 a session that stays valid after its user was removed and readmitted', 'sessions-outlive-removal', 9],
  ['P6 removal of the last owner', 'last-owner-goes', 1],
  ['P7 inactive owners that cannot be replaced', 'owners-for-ever', 1],
  ['P7 replacement of an active owner', 'owners-for-a-moment', 2],
  ['P8 an invite that stays valid after a user is removed', 'links-outlive-removal', 4],
  ['P9 an invite that exceeds its use limit', 'links-without-end', 2],
  ['P10 a group secret that is not rotated after a user is removed', 'secret-outlives-removal', 1],
  ['P15 access control that is initialized a second time', 'people-begin-again', 5],
  ['Q5 a read that is served before its index is applied', 'read-before-applied', 1],
  ['A7 R9 openraft#1802: a commit without a quorum', 'commit-without-quorum', 1],
  ['A9 R4 CCF#8172: a follower commits beyond what it has verified', 'commit-beyond-verified', 3],
  ['A11 R6 logcabin#44: entries of earlier terms committed by counting', 'commit-older-terms', 3],
  ['A12 R2 openraft 9540c904: a short append truncates the log', 'truncate-on-short-append', 2],
  ['A14 D3 D4 etcd#14370: entries acknowledged before they are durable', 'acknowledge-before-disk', 1],
  ['A15 D1 D2 openraft#1960: a vote before it is durable', 'vote-before-disk', 1],
  ['A16 D9 openraft#1385: a vote that was not stored', 'vote-not-stored', 1],
  ['A17 D9 cockroach#25173: a member with a lost store comes back under its id', 'amnesia', 7],
  ['A18 E4 NuRaft#293: two votes in a term', 'two-votes', 2],
  ['A19 D8 openraft#1795: entries that could not be read are sent as empty ones', 'unread-entries-sent-empty', 1],
  ['A20 M1 etcd#7625: several changes of membership at once', 'several-changes-at-once', 5],
  ['M3 members that switch by themselves to a list with several other voters', 'switches-directly', 4],
  ['M10 a member that was removed is added again', 'removed-is-added-again', 16],
  ['C3 a retried command that is applied twice', 'commands-lose-their-session', 1],
  ['C3 commands that leave the outbox without their sequence numbers', 'places-not-kept', 7],
  ['C6 group time that advances faster than real time', 'time-counted-twice', 1],
  ['D15 a command that is acknowledged on too few disks', 'commit-counts-as-copies', 2],
  ['E3 a vote for a candidate whose log is not up to date', 'vote-for-stale-log', 10],
  ['F1 entries fetched from the end of the log instead of from the commit index', 'fetches-behind-its-log', 3],
  ['F3 fetched entries that are acknowledged to the leader', 'fetched-entries-acknowledged', 3],
  ['F6 log compaction that waits for pull subscribers', 'log-kept-for-subscribers', 3],
  ['R1 entries accepted after an entry that does not match', 'append-without-match', 1],
  ['R5 a heartbeat that commits entries which the follower does not have', 'heartbeat-commits-anything', 1],
  ['R24 entries that are resent on a link that is still delivering them', 'slow-entries-resent', 1],
  ['W2 a leader of two that commits alone beyond a membership change', 'alone-behind-change', 3],
  ['W4 an advance vote that is used by a member that lacks committed entries', 'last-vote-for-any-log', 123],
  ['W5 a leader that grants its vote in advance and uses it again after a restart', 'last-vote-and-own', 3],
  ['W6 a leader of two that leads alone again after a third voter was added', 'leads-alone-behind-change', 62],
])('%s: the simulator detects this injected bug', (_, name, seed) => expect(hunt(name, seed)).not.toBeNull(), 120_000);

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

test.each([
  ['C3 an expired session that is restarted', 'forgotten-session-begins-again', 33, shortMemory],
  ['C3 an expired session whose member is not notified', 'forgotten-session-kept-secret', 108, shortMemory],
  ['C3 a snapshot that omits the record of expired sessions', 'forgotten-sessions-not-in-snapshot', 33, shortMemory],
  ['D8 a write that failed on a full disk but counts as durable', 'full-disk-not-noticed', 18, fullDisks],
  ['D8 a write that failed on a full disk and is never retried', 'not-written-when-there-is-room', 18, fullDisks],
])(
  '%s: the simulator detects this injected bug only when the resource is limited',
  { timeout: 120_000 },
  (_, name, seed, { isIn, without }) => {
    const plan = hunt(name, seed, isIn);
    expect(plan).not.toBeNull();
    if (plan !== null) expect(runPlan(without(plan), { mutant: mutantOf(name) }).violation).toBeNull();
  },
);

function mutantOf(name: string): Mutant {
  const mutant = mutants.find((one) => one.name === name);
  if (mutant === undefined) throw new Error(`there is no mutant ${name}`);
  return mutant;
}

/**
 * Returns the first plan from seed `first` onwards that satisfies `isOfUse` and catches the mutant, or null if none
 * does.
 */
function hunt(name: string, first: number, isOfUse: (plan: Plan) => boolean = () => true): Plan | null {
  const mutant = mutantOf(name);
  for (let seed = first; seed < first + maxSeeds; seed++) {
    const plan = drawPlan(seed, playedFor(mutant));
    if (isOfUse(plan) && runPlan(plan, { mutant }).violation !== null) return plan;
  }
  return null;
}
