/** Controls the open lesson or task from a clicker, a phone, or the parent page of an iframe. */

export interface StepControl {
  /** @returns false when nothing comes after what is shown */
  readonly next: () => boolean;
  /** @returns false when nothing comes before what is shown */
  readonly back: () => boolean;
  /** Whether the player shows the run that the address of the lesson or task opens. */
  readonly showsOwnRun: () => boolean;
}

let open: StepControl | null = null;

/** For a lesson or a task, as long as it is shown. @returns what ends it */
export function controlBy(stepControl: StepControl): () => void {
  open = stepControl;
  return () => {
    if (open === stepControl) open = null;
  };
}

/** Returns false if another run has replaced that of the open lesson or task, and null if neither is open. */
export const showsTaughtRun = (): boolean | null => open?.showsOwnRun() ?? null;

/** @returns as `StepControl` says; null when neither a lesson nor a task is open */
export function control(direction: 'next' | 'back'): boolean | null {
  return open === null ? null : open[direction]();
}
