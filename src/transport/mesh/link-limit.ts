/**
 * Bounds the WebRTC links of a page in one topic (N8). A host says in its hellos whether it limits its links, which it
 * does while a server relays for it. Those hosts form a ring, ordered by id, and each links only to its nearest
 * neighbours. Both ends of a link compute the same ring, so they need not negotiate, and the ring keeps the pages
 * connected if the server fails. Any other host, such as a voter, links to all.
 */
import type { HostId } from '../../ids.ts';

/** The neighbours on each side. A ring of up to 21 hosts is a full mesh. */
const neighboursPerSide = 10;

/** Returns `hosts` in the order in which they follow `self` on the ring of ids. */
export function ringAfter<Host>(self: HostId, hosts: readonly Host[], idOf: (host: Host) => HostId): Host[] {
  const sorted = hosts.toSorted((one, other) => (idOf(one) < idOf(other) ? -1 : 1));
  return [...sorted.filter((host) => idOf(host) > self), ...sorted.filter((host) => idOf(host) < self)];
}

export class LinkLimit {
  readonly #self: HostId;
  /** The hosts whose last hello announced that they limit their links. */
  readonly #limiting = new Set<HostId>();
  #omitted: ReadonlySet<HostId> = new Set();
  /** Whether `isEnabled` has changed since its last announcement began. */
  #isUnannounced = false;
  /**
   * The hosts that the announcement has not been sent to yet. When a server returns, a host can have no signaling path
   * for a moment, although a hello with the old value is already in transit to it.
   */
  readonly uninformed: Set<HostId> = new Set();
  isEnabled: boolean;

  constructor(self: HostId, isEnabled: boolean) {
    this.#self = self;
    this.isEnabled = isEnabled;
  }

  /** Whether this host needs no link to `host` in this topic. */
  omits(host: HostId): boolean {
    return this.#omitted.has(host);
  }

  helloReceived(host: HostId, limitsLinks: boolean): void {
    if (limitsLinks === this.#limiting.has(host)) return;
    if (limitsLinks) this.#limiting.add(host);
    else this.#limiting.delete(host);
    this.#computeOmitted();
  }

  /**
   * Forgets the hosts that have left, and returns whether any of the others must be sent a hello. The caller removes
   * those from `uninformed` to which it sends one. In a small topic, the announcement waits until it matters.
   * @param present returns the hosts of the topic
   */
  update(isEnabled: boolean, present: () => ReadonlySet<HostId>): boolean {
    this.#isUnannounced ||= isEnabled !== this.isEnabled;
    this.isEnabled = isEnabled;
    if (this.#limiting.size === 0 && !this.#isUnannounced && this.uninformed.size === 0) return false;
    const hosts = present();
    for (const host of this.#limiting) if (!hosts.has(host)) this.#limiting.delete(host);
    this.#computeOmitted();
    for (const host of this.uninformed) if (!hosts.has(host)) this.uninformed.delete(host);
    if (this.#isUnannounced && hosts.size > 2 * neighboursPerSide) {
      this.#isUnannounced = false;
      for (const host of hosts) this.uninformed.add(host);
    }
    return this.uninformed.size > 0;
  }

  #computeOmitted(): void {
    const ring = this.isEnabled ? ringAfter(this.#self, [...this.#limiting], (host) => host) : [];
    this.#omitted = new Set(ring.slice(neighboursPerSide, -neighboursPerSide));
  }
}
