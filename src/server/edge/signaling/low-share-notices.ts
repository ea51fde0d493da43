/** Decides when an address's daily share is low (U5), and tells its pages. Both Workers use it. */
import { encodeLowShare } from '../../../transport/signaling/low-share.ts';
import type { LowShare } from '../../../transport/transport.ts';

const dayMs = 86_400_000;
/**
 * The part of a share that is reserved for connections, heartbeats and commands: `fixed` all day, and `daily` in
 * proportion to the rest of the day. The heartbeats of ten tabs take about half a share in eight hours.
 */
const reserved = { fixed: 0.55, daily: 0.3 };
/** The share is critical when this part of the reserve is left. */
const criticalPart = 1 / 6;
/** A page may send at the rate at which it alone would spend the unreserved messages in this time. */
const horizonMs = 30 * 60_000;
/** The pause doubles from `shortest` to `longest`, so that notices are rare. */
const pausesMs = { shortest: 125, longest: 16_000 };

const restOfDayMs = (unixMs: number): number => dayMs - (unixMs % dayMs);

/**
 * Returns how far an address must slow down; null if it need not. The pause grows as the unreserved messages shrink, so
 * any number of pages approach the reserve ever more slowly. It depends only on the stored count and on the time, and
 * is therefore the same after a restart.
 * @param limit the share, in messages
 */
export function lowShareOf(spent: number, limit: number, unixMs: number): LowShare | null {
  const left = limit - spent;
  const reserve = limit * (reserved.fixed + (reserved.daily * restOfDayMs(unixMs)) / dayMs);
  const exactMs = horizonMs / Math.max(1, left - reserve);
  if (exactMs < pausesMs.shortest) return null;
  const doublings = Math.floor(Math.log2(exactMs / pausesMs.shortest));
  const pauseMs = Math.min(pausesMs.longest, pausesMs.shortest * 2 ** doublings);
  return { pauseMs, isCritical: left < criticalPart * reserve };
}

/** Remembers what each socket was told. A new instance knows nothing, and repeats the notices that hold. */
export class LowShareNotices {
  readonly #told = new WeakMap<WebSocket, string>();

  /** Returns the message that brings a page up to date; null if it is. Call it for each message from the page. */
  update(socket: WebSocket, share: LowShare | null, unixMs: number): string | null {
    const forMs = restOfDayMs(unixMs);
    const summary = share === null ? '' : `${share.pauseMs} ${share.isCritical} ${unixMs + forMs}`;
    if (summary === (this.#told.get(socket) ?? '')) return null;
    this.#told.set(socket, summary);
    return encodeLowShare(share === null ? { pauseMs: 0, isCritical: false, forMs: 0 } : { ...share, forMs });
  }
}
