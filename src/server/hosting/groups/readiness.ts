/** The types of `/readyz`. They are published, so this file imports nothing of the server. */

/** Why a group cannot commit on this server. `/readyz` counts the groups by cause. */
export type ProblemCause =
  | 'no-majority'
  | 'needs-restore'
  | 'group-failed'
  /** The browser that registered the group has not supplied its log up to a configuration. */
  | 'no-data'
  /** The group is in a backend's namespace, which leads to another group. */
  | 'surplus-group'
  | 'too-large';

/** What `/readyz` counts: groups with a problem, feeds that lag, and namespaces whose `onOpen` throws. */
export type ReadinessCause = ProblemCause | 'feed-behind' | 'on-open-failed';

/** The status of `/readyz` for one namespace, with its causes. */
export interface Readiness {
  readonly status: 'ok' | 'not-storing' | 'needs-restore' | 'group-failed' | 'no-majority' | 'feed-behind';
  /** The number of hosted groups. `open` is the number that are currently loaded. */
  readonly groups: number;
  readonly open: number;
  readonly withoutMajority: number;
  /** How often each problem occurs; omitted if there are none. */
  readonly problems?: Partial<Record<ReadinessCause, number>>;
}

/** The status of `/readyz`, with its causes. */
export interface ServerReadiness extends Omit<Readiness, 'status'> {
  readonly status: Readiness['status'] | 'closing';
}
