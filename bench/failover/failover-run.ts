import type { Figure } from '../../scripts/shared/figures.ts';
import type { ServerFleet } from '../../scripts/shared/server-fleet.ts';

/** What the cases of the failover benchmark share. */
export interface FailoverRun {
  readonly fleet: ServerFleet;
  readonly databaseUrl: string;
  /** The address for pages, at the load balancer. */
  readonly address: string;
  readonly report: (figure: Figure) => void;
  readonly rounds: number;
  readonly rooms: number;
  readonly isSmallest: boolean;
}
