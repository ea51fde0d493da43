/** One kind of action in the workload. */
import type { Site } from '../site.ts';
import type { Stage } from '../stage.ts';

export interface Step {
  readonly name: string;
  readonly weight: number;
  /** A run may leave out the other kinds. */
  readonly isInEveryRun?: true;
  /** Starts the action, mostly without waiting for its end. Returns false if it is not possible now. */
  readonly take: (stage: Stage, site: Site) => boolean | Promise<boolean>;
}
