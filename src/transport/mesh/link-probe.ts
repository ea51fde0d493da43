/** One probe of a link that may have died with the network. `MeshPeer` replaces a link whose probe is overdue. */
import type { SecureLink } from './secure-link.ts';

export class LinkProbe {
  readonly #link: SecureLink;
  readonly #lastReceivedAt: number;
  #hasExpired = false;

  /** @param overdue called if no byte has arrived after `graceMs`, or after a few round trips if that is longer */
  constructor(link: SecureLink, graceMs: number, overdue: () => void) {
    this.#link = link;
    this.#lastReceivedAt = link.lastReceivedAt;
    link.probe(() => {
      this.#hasExpired = true;
      overdue();
    }, graceMs);
  }

  /** Whether the link is open, and has received nothing since the probe. */
  get isPending(): boolean {
    return this.#link.isOpen && this.#link.lastReceivedAt === this.#lastReceivedAt;
  }

  get isOverdue(): boolean {
    return this.#hasExpired && this.isPending;
  }
}
