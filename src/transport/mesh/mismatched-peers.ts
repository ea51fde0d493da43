/**
 * The hosts that are online in a group, but do not share it because of their release or ours (N9). `Mesh` has one
 * instance for each group.
 *
 * A refusal closes the link, or leaves it to other groups, so no link shows how long the mismatch lasts. It lasts
 * while the same instance of the host stays in a signaling topic of the group.
 */
import type { GroupId } from '../../ids.ts';
import type { GroupListener, VersionMismatch } from '../transport.ts';
import type { MeshPeer } from './mesh-peer.ts';

export class MismatchedPeers {
  readonly #group: GroupId;
  readonly #listener: GroupListener;
  readonly #peers = new Map<MeshPeer, { readonly run: string | null; readonly mismatch: VersionMismatch }>();

  constructor(group: GroupId, listener: GroupListener) {
    this.#group = group;
    this.#listener = listener;
  }

  has(peer: MeshPeer): boolean {
    return this.#peers.has(peer);
  }

  add(peer: MeshPeer, mismatch: VersionMismatch): void {
    this.#peers.set(peer, { run: peer.run, mismatch });
    this.#report();
  }

  delete(peer: MeshPeer): void {
    if (this.#peers.delete(peer)) this.#report();
  }

  /** Forgets the hosts that have left the group, or have restarted and may run other code. Call it periodically. */
  prune(): void {
    for (const [peer, { run }] of this.#peers) {
      if (peer.run !== run || !peer.isPresentIn(this.#group)) this.delete(peer);
    }
  }

  #report(): void {
    this.#listener.mismatchesChanged?.([...this.#peers.values()].map(({ mismatch }) => mismatch));
  }
}
