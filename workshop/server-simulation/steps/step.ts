/** One kind of action in the workload. */
import type { Site } from '../site.ts';
import type { Stage } from '../stage.ts';

export interface Step {
  readonly name: string;
  readonly weight: number;
  /** Each run leaves out about half of the other kinds, so that the remaining ones meet more often. */
  readonly isInEveryRun?: true;
  /** Starts the action, mostly without waiting for its end. Returns false if it is not possible now. */
  readonly take: (stage: Stage, site: Site) => boolean | Promise<boolean>;
}
