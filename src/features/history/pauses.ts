/** How long a state waits before it is stored (K18). */

export const minPauseMs = 2000;
/** The longest time without a stored state in a group that never pauses. */
export const maxWaitMs = 60_000;
const bytesPerPauseMs = 50;

/** A large state waits for a longer pause: 20 s for 1 MB. */
export const pauseMsFor = (bytes: number): number => Math.max(minPauseMs, bytes / bytesPerPauseMs);
