/** How a measured page reports its progress to `download/visit.ts`. */
export type Milestone =
  /** The page shows the group's state. */
  | 'state'
  /** The page has committed a command, and has reached the other browser if there is one. */
  | 'done';

/** Installed by the measurement. */
declare const onMilestone: (milestone: Milestone) => void;

export function reach(milestone: Milestone): void {
  onMilestone(milestone);
}
