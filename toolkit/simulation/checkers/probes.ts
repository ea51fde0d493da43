/**
 * Coverage probes: situations that many runs must reach, because otherwise the simulation does not test them. They
 * result from limits chosen for a whole run, not from a single injected fault.
 */

/** The coverage probes: situations that simulations should reach, with descriptions, in reporting order. */
export const probes = {
  'snapshot-taken': 'a member has taken a snapshot',
  'snapshot-installed': 'a member was sent a snapshot, and has installed it',
  'entries-fetched': 'a member pulled entries from a non-leader',
  'snapshot-fetched': 'a member pulled a snapshot from a non-leader',
  'states-compared': 'a member was sent the digest of the group state',
  'session-forgotten': 'a member learned that its session had expired, and continued under a new one',
  'outcome-forgotten': 'a command failed because its session had expired, so its outcome is unknown',
  'disk-full': 'a batch failed on a full disk, and its member paused',
  'disk-relieved': 'a batch that failed on a full disk was retried, and the member continued',
  'disk-stayed-full': 'the disk was still full at the retry, and the member stopped',
  'snapshot-without-room': 'a snapshot chunk failed on a full disk, and the snapshot restarted',
  'outbox-without-room': 'an outbox change failed on a full disk',
} as const;

/** The name of a coverage probe. See `probes`. */
export type Probe = keyof typeof probes;

export const allProbes: readonly Probe[] = Object.keys(probes) as Probe[];

/** How often each probe was hit in a run. Probes that were never hit are omitted. */
export type ProbeCounts = Map<Probe, number>;
