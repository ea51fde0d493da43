/**
 * Reserves the databases of frames (`member: 'tab'`) for their tab, so that a removed frame finds its store when it
 * returns. Used by `tab-database.ts`.
 *
 * A reservation is a shared Web Lock of a window that outlives the frame, and the browser releases it with that window.
 * The window also lists its reservations in a property, which a duplicated tab does not inherit. A reservation only
 * guides the choice of a database: the database's own lock is what excludes a second writer.
 */
import { browserRequests } from '../browser-requests.ts';
import { withLock } from '../with-lock.ts';
import { reservationLock } from '../storage/indexeddb/database-names.ts';

const reservations = /* @__PURE__ */ Symbol.for('flotilla.reservations');

/** A window of this origin. Its set has the names of the databases that it reserves. */
type Holder = Window & Pick<typeof globalThis, 'Promise'> & { [reservations]?: Set<string> };

function isSameOrigin(other: Window | null): other is Holder {
  try {
    return other?.origin === origin && 'locks' in other.navigator;
  } catch {
    return false;
  }
}

/**
 * Returns the windows that hold this tab's reservations. The first is the outermost one of this origin. If another
 * origin embeds that, it can be removed too, so its siblings follow.
 */
function holders(): readonly Holder[] {
  if (typeof window === 'undefined') return [];
  let outermost: Holder = window;
  while (outermost.parent !== outermost && isSameOrigin(outermost.parent)) outermost = outermost.parent;
  // A removed frame has no parent.
  const embedder = outermost.parent as Window | null;
  if (embedder === null || embedder === outermost) return [outermost];
  const siblings = Array.from({ length: embedder.length }, (_, i) => embedder[i] ?? null);
  return [...new Set([outermost, ...siblings.filter(isSameOrigin)])];
}

/** Returns the databases that this tab has reserved. */
export function ownReservations(): ReadonlySet<string> {
  return new Set(holders().flatMap((holder) => [...(holder[reservations] ?? [])]));
}

/** Returns the names of the frames that exist now, including those that are blank or still loading. */
export function frameNames(): readonly string[] {
  return holders().flatMap(({ document }) => Array.from(document.querySelectorAll('iframe'), ({ name }) => name));
}

/** Reserves a database for a frame of this tab, and extends the earlier reservations to new holders. */
export async function reserve(database: string): Promise<void> {
  const all = [...new Set(ownReservations()).add(database)];
  const [outermost] = holders().map((holder) => Promise.all(all.map((name) => hold(holder, name))));
  // A sibling that is being removed may never answer.
  if (outermost !== undefined) await browserRequests.track('locks', outermost);
}

async function hold(holder: Holder, database: string): Promise<void> {
  const held = (holder[reservations] ??= new Set<string>());
  if (held.has(database)) return;
  held.add(database);
  await new Promise<void>((resolve) => {
    const keep = (): Promise<void> => {
      resolve();
      // The promise belongs to the holder, because it must outlive this frame.
      return new holder.Promise(() => undefined);
    };
    withLock(holder.navigator.locks, reservationLock(database), { mode: 'shared' }, keep).catch(() => resolve());
  });
}

/** Returns whether any page of this origin holds one of these locks. */
export async function isAnyHeld(...locks: readonly string[]): Promise<boolean> {
  const { held = [] } = await browserRequests.retry('locks', () => navigator.locks.query());
  return held.some(({ name = '' }) => locks.includes(name));
}

export async function isReservedElsewhere(database: string): Promise<boolean> {
  return (await isAnyHeld(reservationLock(database))) && !ownReservations().has(database);
}

/** Waits until no other page reserves a database, or `signal` aborts. */
export async function awaitRelease(database: string, signal: AbortSignal): Promise<void> {
  if (!(await isReservedElsewhere(database))) return;
  const probe = navigator.locks.request(reservationLock(database), { signal }, () => undefined);
  await probe.catch(() => undefined);
}
