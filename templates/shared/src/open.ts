/**
 * Opens the group in the address, or else the last one. `main.ts` makes the first call, and `App` takes that over.
 * A call of its own could ask about a personal link twice, or miss that the link was damaged.
 */
import { openFromUrl } from 'flotilla';
import { type AppGroup, options } from './group.ts';

type Waiting = NonNullable<Parameters<typeof openFromUrl>[0]['waiting']>;

/** The first call, until `App` has it. */
let early: Promise<AppGroup> | undefined;
const cancellation = new AbortController();
let progress: Parameters<Waiting> | undefined;
let report: Waiting = (...latest) => (progress = latest);

export function openEarly() {
  early = openFromUrl({ ...options, signal: cancellation.signal, waiting: (...latest) => report(...latest) });
  early.catch(() => undefined); // `App` explains it
}

/** Ends the first call, or closes its group, unless `App` has taken it over. */
export function cancelEarlyCall() {
  if (!early) return;
  cancellation.abort();
  early.then((group) => group.close()).catch(() => undefined);
}

/** `openFromUrl`, for `useOpenGroup`, which adds `waiting` and `signal`, and closes the group. */
export async function open(given: typeof options & { waiting: Waiting; signal: AbortSignal }): Promise<AppGroup> {
  const call = early;
  if (!call) return openFromUrl(given);
  early = undefined;
  given.signal.addEventListener('abort', () => cancellation.abort());
  report = given.waiting;
  queueMicrotask(() => progress && report(...progress));
  return call;
}
