/** Controls the open lesson or task from a clicker, a phone, or the parent page of an iframe. */

export interface Steering {
  /** @returns false when nothing comes after what is shown */
  readonly next: () => boolean;
  /** @returns false when nothing comes before what is shown */
  readonly back: () => boolean;
}

let open: Steering | null = null;

/** For a lesson or a task, as long as it is shown. @returns what ends it */
export function steerBy(steering: Steering): () => void {
  open = steering;
  return () => {
    if (open === steering) open = null;
  };
}

/** @returns as `Steering` says; null when neither a lesson nor a task is open */
export function steer(direction: 'next' | 'back'): boolean | null {
  return open === null ? null : open[direction]();
}
