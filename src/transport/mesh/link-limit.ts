/**
 * Bounds the WebRTC links of a page in one topic (N8). A host says in its hellos whether it limits its links, which it
 * does while a server relays for it. Those hosts form a ring, ordered by id, and each links only to its nearest
 * neighbours. Both ends of a link compute the same ring, so they need not negotiate, and the ring keeps the pages
 * connected if the server fails. Any other host, such as a voter or a page of an earlier release, links to all.
 */
import type { HostId } from '../../ids.ts';

/** The neighbours on each side. A ring of up to 21 hosts is a full mesh. */
const neighboursPerSide = 10;
/** Hellos are not acknowledged, and paths change when a server returns, so the limit is then announced twice. */
const repeatAfterUpdates = 10;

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
  /** Whether `isEnabled` has changed since all hosts were last told. */
  #isUnannounced = false;
  /** The updates until the limit is announced a second time; 0 if that is not due. */
  #updatesToRepeat = 0;
  #hasBeenLifted = false;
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
   * Forgets the hosts that have left, and returns whether all others must now be sent a hello. In a small topic, that
   * waits until it matters.
   * @param present returns the hosts of the topic
   */
  update(isEnabled: boolean, present: () => ReadonlySet<HostId>): boolean {
    this.#isUnannounced ||= isEnabled !== this.isEnabled;
    this.#hasBeenLifted ||= this.isEnabled && !isEnabled;
    this.isEnabled = isEnabled;
    if (this.#limiting.size === 0 && !this.#isUnannounced) return false;
    const hosts = present();
    for (const host of this.#limiting) if (!hosts.has(host)) this.#limiting.delete(host);
    this.#computeOmitted();
    if (hosts.size <= 2 * neighboursPerSide) return false;
    if (!this.#isUnannounced) return this.#updatesToRepeat > 0 && --this.#updatesToRepeat === 0;
    this.#isUnannounced = false;
    this.#updatesToRepeat = isEnabled && this.#hasBeenLifted ? repeatAfterUpdates : 0;
    return true;
  }

  #computeOmitted(): void {
    const ring = this.isEnabled ? ringAfter(this.#self, [...this.#limiting], (host) => host) : [];
    this.#omitted = new Set(ring.slice(neighboursPerSide, -neighboursPerSide));
  }
}
