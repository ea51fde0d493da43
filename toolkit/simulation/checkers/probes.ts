/**
 * Coverage probes: situations that many runs must reach, because otherwise the simulation does not test them. They
 * result from limits chosen for a whole run, not from a single injected fault.
 */

/** The coverage probes: situations that simulations should reach, with descriptions, in reporting order. */
export const probes = {
  'snapshot-taken': 'a member has taken a snapshot',
  'snapshot-installed': 'a member was sent a snapshot, and has installed it',
  'entries-fetched': 'a member took entries from another that does not lead',
  'snapshot-fetched': 'a member took a snapshot from another that does not lead',
  'states-compared': 'a member was told the digest of the state of the group',
  'session-forgotten': 'a member learned that the group had forgotten its session, and continued under a new one',
  'outcome-forgotten': 'a client was told that the group has forgotten the outcome of its command',
  'disk-full': 'there was no room for a batch on a disk, and its member paused',
  'disk-relieved': 'the batch without room was written later, and the member continued',
  'disk-stayed-full': 'there was no room at the second attempt either, and the member stopped',
  'snapshot-without-room': 'there was no room for a part of a snapshot, which then started again',
  'outbox-without-room': 'there was no room for an outbox change',
} as const;

/** The name of a coverage probe. See `probes`. */
export type Probe = keyof typeof probes;

export const allProbes: readonly Probe[] = Object.keys(probes) as Probe[];

/** How often each probe was hit in a run. Probes that were never hit are omitted. */
export type ProbeCounts = Map<Probe, number>;

/**
 * The probes of runs with commit offers: a follower commits first with a quorum (R28), or a learner with only a server
 * (W9). They are not in `probes`, which lists what `simulate` can reach.
 */
export const earlyCommitProbes = ['early-commit', 'early-commit-by-learner'] as const;

export type EarlyCommitProbe = (typeof earlyCommitProbes)[number];

export type EarlyCommitCounts = Record<EarlyCommitProbe, number>;
