/**
 * Throttles recurring work such as drawing, so that most CPU time is left for the page's Raft member. On a slow device,
 * drawing on every frame would starve it.
 */

/** Calls back once, later. The returned function cancels it. */
type Later = (callback: () => void) => () => void;

export interface PageTimers {
  /** Milliseconds since some moment. */
  readonly now: () => number;
  readonly after: (milliseconds: number, callback: () => void) => () => void;
}

/** How many times as long as the work takes is the pause after it. */
const restPerWork = 3;

const thisPage: PageTimers = {
  now: () => performance.now(),
  after(milliseconds, callback) {
    const timer = setTimeout(callback, milliseconds);
    return () => {
      clearTimeout(timer);
    };
  },
};

/** Before the next frame of the screen. A hidden page has none. */
export const beforeFrame: Later = (callback) => {
  const frame = requestAnimationFrame(callback);
  return () => {
    cancelAnimationFrame(frame);
  };
};

export const inMs =
  (milliseconds: number): Later =>
  (callback) =>
    thisPage.after(milliseconds, callback);

/**
 * Works until the returned function is called.
 * @param work is done when it returns
 * @param next when it is due again, after the pause
 */
export function keepDoing(work: () => void, next: Later, { now, after }: PageTimers = thisPage): () => void {
  const perform = (): void => {
    const begun = now();
    work();
    // The browser lays out and paints first. Where other work waits, that counts as well, and the pause is longer.
    stop = after(0, () => {
      stop = after(restPerWork * (now() - begun), () => {
        stop = next(perform);
      });
    });
  };
  let stop = next(perform);
  return () => {
    stop();
  };
}
