/**
 * The WebRTC offers that `Mesh` sends right behind its reply to a greeting, which saves two round trips.
 *
 * A greeting can be a replay, so its sender stays here, outside the mesh's peers, until a message addressed to this
 * instance proves that it is alive. Until then it appears in no status, counts toward no limit of the mesh, and gets no
 * second attempt. Each offer takes one of a few slots. That proof frees it; otherwise it stays taken for a minute.
 * A host that finds no slot loses only the head start: it gets its offer when it responds.
 */
import type { Clock } from '../../clock.ts';
import type { HostRun } from '../../identity/signaling-cipher.ts';
import type { HostId } from '../../ids.ts';
import type { SignalPath } from '../signaling/peer-discovery.ts';
import type { MeshPeer } from './mesh-peer.ts';
import { isSameConnection } from './signal-paths.ts';

const maxSlots = 4;
/** How long an offer without a response takes its slot, in milliseconds. The attempt times out much sooner. */
const slotMs = 60_000;
/** The number of tabs of this browser that are remembered. A tab soon becomes a peer, and then needs no entry. */
const maxTabs = 16;

interface Slot {
  readonly peer: MeshPeer;
  readonly path: SignalPath;
  readonly run: string;
  readonly freeAt: number;
}

export class EarlyOffers {
  readonly #clock: Clock;
  readonly #createPeer: (host: HostId) => MeshPeer;
  readonly #slots = new Map<HostId, Slot>();
  /** The latest hosts that have greeted us between tabs. They greet through the server too, but need no WebRTC. */
  #tabs: readonly HostId[] = [];

  constructor(clock: Clock, createPeer: (host: HostId) => MeshPeer) {
    this.#clock = clock;
    this.#createPeer = createPeer;
  }

  /** Sends an offer to the sender of a greeting, if a slot is free. One signaling connection gets only one slot. */
  greeted(path: SignalPath, { host, run }: HostRun): void {
    if (path.kind === 'tab') this.#tabs = [...this.#tabs, host].slice(-maxTabs);
    if (path.kind !== 'server' || path.discovery.hasLeft(path) || this.#tabs.includes(host)) return;
    const now = this.#clock.now();
    for (const [holder, { freeAt }] of this.#slots) if (freeAt <= now) this.#free(holder);
    const hasSlot =
      this.#slots.has(host) || [...this.#slots.values()].some((slot) => isSameConnection(slot.path, path));
    if (hasSlot || this.#slots.size >= maxSlots) return;
    const peer = this.#createPeer(host);
    this.#slots.set(host, { peer, path, run, freeAt: now + slotMs });
    peer.offerBehindReply(path, run);
  }

  /**
   * Handles a message that is addressed to this instance. Returns the sender's peer if its attempt can continue.
   * Otherwise ends that attempt, so that the mesh sends a new offer at once instead of waiting for a timeout.
   * @param isReply whether the message shows that the sender has accepted our reply, and therefore accepts the offer
   */
  confirm(path: SignalPath, { host, run }: HostRun, isReply: boolean): MeshPeer | undefined {
    const slot = this.#slots.get(host);
    if (slot === undefined) return undefined;
    const isGenuine = slot.run === run && isSameConnection(slot.path, path);
    if (slot.run === run) this.#slots.delete(host);
    if (isGenuine && isReply && slot.peer.hasEarlyOffer) return slot.peer;
    slot.peer.close();
    return undefined;
  }

  /** Ends the attempts on lost paths. Their slots stay taken, or reconnecting would buy a replay another attempt. */
  removePaths(isLost: (path: SignalPath) => boolean): void {
    for (const { peer, path } of this.#slots.values()) if (isLost(path)) peer.close();
  }

  close(): void {
    for (const host of this.#slots.keys()) this.#free(host);
  }

  #free(host: HostId): void {
    this.#slots.get(host)?.peer.close();
    this.#slots.delete(host);
  }
}
