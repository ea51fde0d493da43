/** Receives the snapshots that backends supply for one loaded group (K14). */
import { type Clock, pause } from '../../../clock.ts';
import type { NodeId, Snapshot } from '../../../core/types.ts';
import type { FeatureContext } from '../../../host/feature-context.ts';
import type { GroupId } from '../../../ids.ts';

export interface SuppliedSnapshot {
  readonly group: GroupId;
  /** The backend's replica, which must be linked to the server's member. */
  readonly from: NodeId;
  readonly snapshot: Snapshot;
  readonly chunks: readonly Uint8Array[];
}

/** How long other backends send no snapshot after one has announced its own. */
const reservedMs = 5000;
/** How long the sender waits for the store, because its process may be the server's, and exit afterwards. */
const waitMs = 1000;
const pollMs = 20;

export class SnapshotIntake {
  readonly #replicas: FeatureContext['replicas'];
  readonly #clock: Clock;
  #reservedUntil = Number.NEGATIVE_INFINITY;

  constructor(replicas: FeatureContext['replicas'], clock: Clock) {
    this.#replicas = replicas;
    this.#clock = clock;
  }

  /** Whether a supplied snapshot is being stored. The group must stay loaded meanwhile. */
  get isStoring(): boolean {
    return this.#replicas.networked.member.components.snapshots.copies.isStoringSupplied;
  }

  get isWanted(): boolean {
    const { isDue, copies } = this.#replicas.networked.member.components.snapshots;
    const isUnderWay = this.isStoring || copies.isHeldBack || this.#clock.now() < this.#reservedUntil;
    return (isDue || copies.isRequired) && !isUnderWay;
  }

  /** Returns whether the caller should send a snapshot. Of concurrent callers, only one does. */
  reserve(): boolean {
    if (!this.isWanted) return false;
    this.#reservedUntil = this.#clock.now() + reservedMs;
    return true;
  }

  /** Starts to store a snapshot, unless it is unusable. On slow storage, that continues after this has resolved. */
  async store({ from, snapshot, chunks }: SuppliedSnapshot): Promise<void> {
    const { driver, snapshots } = this.#replicas.networked.member.components;
    const deadline = this.#clock.now() + waitMs;
    driver.react(() => snapshots.copies.supply(from, snapshot, chunks));
    if (this.isStoring) this.#reservedUntil = Number.NEGATIVE_INFINITY;
    while (this.isStoring && this.#clock.now() < deadline) await pause(this.#clock, pollMs);
  }
}
