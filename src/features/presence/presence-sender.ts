/** Sends presence frames without queueing them, for pages and for the server's relay. */
import type { NodeId } from '../../core/types.ts';
import type { FeatureContext } from '../../host/feature-context.ts';
import type { Clock } from '../../clock.ts';
import type { GroupMessage } from '../../transport/messages.ts';
import type { PeerLink } from '../../transport/transport.ts';

/** Presence waits while a link has this many bytes buffered, so that heartbeats never queue behind it. */
const maxBufferedBytes = 4096;
const retryMs = 50;

/** Sends a message unless the link is congested. Returns false if it was definitely not sent. */
export function sendIfIdle({ attachment }: FeatureContext, link: PeerLink, message: GroupMessage): boolean {
  const { links } = attachment.connections;
  if (!links.get(link) || link.bufferedBytes('control') >= maxBufferedBytes) return false;
  return links.sendOver(link, message, 'control');
}

/** The tabs about which one link is owed a frame. Each frame is built when it is sent, so it is never outdated. */
export class PresenceSender {
  readonly #clock: Pick<Clock, 'after'>;
  readonly #send: (tab: NodeId) => boolean;
  readonly #due = new Set<NodeId>();
  /** Cancels the delayed `schedule` of each tab that has one. */
  readonly #delayed = new Map<NodeId, () => void>();
  #stopRetry: (() => void) | null = null;

  /** @param send sends what is owed about a tab, if anything; returns false if that must be retried */
  constructor(clock: Pick<Clock, 'after'>, send: (tab: NodeId) => boolean) {
    this.#clock = clock;
    this.#send = send;
  }

  schedule(tab: NodeId): void {
    this.#due.add(tab);
    this.#flush();
  }

  /** Calls `schedule` after a delay, unless such a call is pending already. */
  scheduleAfter(milliseconds: number, tab: NodeId): void {
    if (this.#delayed.has(tab)) return;
    const stop = this.#clock.after(milliseconds, () => {
      this.#delayed.delete(tab);
      this.schedule(tab);
    });
    this.#delayed.set(tab, stop);
  }

  #flush(): void {
    for (const tab of this.#due) {
      if (!this.#send(tab)) break;
      this.#due.delete(tab);
    }
    if (this.#due.size === 0) return;
    this.#stopRetry ??= this.#clock.after(retryMs, () => {
      this.#stopRetry = null;
      this.#flush();
    });
  }

  close(): void {
    this.#due.clear();
    for (const stop of this.#delayed.values()) stop();
    this.#stopRetry?.();
  }
}
