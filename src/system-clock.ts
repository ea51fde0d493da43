/** The clock on the runtime's own timers, for Node and the edge. A hidden tab throttles them: see `WorkerClock`. */
import type { Clock } from './clock.ts';

export const systemClock: Clock = {
  now: () => performance.now(),
  wallTime: () => Date.now(),
  after(milliseconds, callback) {
    const timer = setTimeout(callback, milliseconds);
    return () => clearTimeout(timer);
  },
  every(milliseconds, callback) {
    const timer = setInterval(callback, milliseconds);
    return () => clearInterval(timer);
  },
  defer: (callback) => queueMicrotask(callback),
  later: (callback) => void setImmediate(callback),
  random: () => Math.random(),
};
