/**
 * Makes the library's Web Crypto calls reproducible in virtual time, without replacing a global. They settle in the
 * order in which they were made, whichever thread finishes first, and callers pause virtual time while one is pending.
 *
 * A run consists of turns: one task of the event loop each, with its promise callbacks. Code that real timers or I/O
 * wake up, such as a host that an earlier test has left open, is outside the run. Its calls only delay the next turn,
 * so it cannot change the run.
 */
import { setSubtle } from '../../../src/identity/subtle.ts';
import { afterMicrotasks, nextTask } from '../real-timers.ts';

type Method = (...given: readonly unknown[]) => Promise<unknown>;

let lastTurn: Promise<unknown> = Promise.resolve();
let pending = 0;
let isTurnRunning = false;
/** The pending calls that were made outside a turn. */
const outside = new Set<Promise<unknown>>();

/** Returns whether the running code is part of a run. */
export const isInTurn = (): boolean => isTurnRunning;

/** Returns whether a Web Crypto call has not settled yet. */
export const isCryptoPending = (): boolean => pending + outside.size > 0;

/** Marks the running code, and all promise callbacks that it causes, as a turn. */
function beginTurn(): void {
  isTurnRunning = true;
  afterMicrotasks(() => (isTurnRunning = false));
}

/** Waits for a turn that comes after `work`, after all earlier turns, and while no outside call is pending. */
export function nextTurn(work?: Promise<unknown>): Promise<unknown> {
  lastTurn = Promise.allSettled([lastTurn, work]).then(async () => {
    do {
      if (outside.size > 0) await Promise.allSettled(outside);
      await nextTask();
    } while (outside.size > 0);
    beginTurn();
  });
  return lastTurn;
}

function outOfOrder(work: Promise<unknown>): Promise<unknown> {
  outside.add(work);
  return work.finally(() => outside.delete(work));
}

async function inOrder(work: Promise<unknown>): Promise<unknown> {
  pending++;
  await nextTurn(work);
  pending--;
  return work;
}

/** Counts as a pending call until the next turn, by which the promise callbacks of this one have made their calls. */
export function pauseForPromises(): void {
  if (pending === 0) void inOrder(Promise.resolve());
}

const unordered = crypto.subtle;
const ordered = new Proxy(unordered, {
  get:
    (real, name): Method =>
    (...given) => {
      const work = (Reflect.get(real, name) as Method).call(real, ...given);
      return isTurnRunning ? inOrder(work) : outOfOrder(work);
    },
});

/** Starts a run, whose first turn is the running code. */
export function orderCrypto(): void {
  setSubtle(ordered);
  beginTurn();
}

/** Lets the pending calls settle, so that they cannot disturb the next run, and stops ordering later ones. */
export async function stopOrderingCrypto(): Promise<void> {
  while (isCryptoPending()) await nextTurn();
  setSubtle(unordered);
}
