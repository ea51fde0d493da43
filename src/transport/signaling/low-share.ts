/**
 * The `low-share` message (signaling-protocol.md), with which a Worker asks a page to send less of what can be dropped,
 * because the page's address is using up its daily share (U5).
 */
import type { Clock } from '../../clock.ts';
import type { LowShare, LowShareNotice } from '../transport.ts';

const prefix = '{"type":"low-share",';
/** The limits on what a server can request. It is not trusted. */
const maxPauseMs = 60_000;
const maxForMs = 86_400_000;

export const encodeLowShare = (notice: LowShareNotice): string => JSON.stringify({ type: 'low-share', ...notice });

/** Returns null unless the text is a valid notice. */
function parseLowShare(text: string): LowShareNotice | null {
  if (!text.startsWith(prefix)) return null;
  try {
    const { pauseMs, forMs, isCritical } = JSON.parse(text) as Readonly<Record<string, unknown>>;
    if (typeof pauseMs !== 'number' || typeof forMs !== 'number' || pauseMs < 0) return null;
    return {
      pauseMs: Math.min(pauseMs, maxPauseMs),
      forMs: Math.min(forMs, maxForMs),
      isCritical: isCritical === true,
    };
  } catch {
    return null;
  }
}

/** The notice that holds on one signaling connection. It expires by itself, because a hibernating server is silent. */
export class LatestLowShare {
  readonly #clock: Pick<Clock, 'now'>;
  #latest: { readonly notice: LowShare; readonly endsAt: number } | null = null;

  constructor(clock: Pick<Clock, 'now'>) {
    this.#clock = clock;
  }

  /** The notice with its remaining time; null if none holds. */
  get current(): LowShareNotice | null {
    if (this.#latest === null) return null;
    const forMs = this.#latest.endsAt - this.#clock.now();
    return forMs > 0 ? { ...this.#latest.notice, forMs } : null;
  }

  /** Handles a text message of the server, and ignores any other kind. */
  received(text: string): void {
    const notice = parseLowShare(text);
    if (notice !== null) this.#latest = { notice, endsAt: this.#clock.now() + notice.forMs };
  }

  clear(): void {
    this.#latest = null;
  }
}
