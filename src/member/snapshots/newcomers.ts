/**
 * Decides what a replica without a log receives from this member (K16). The log holds everything that was ever deleted,
 * so a newcomer gets a snapshot that includes the last command before its arrival. That snapshot stays in memory, and
 * newcomers share it for as long as it is recent enough for them.
 *
 * If no such snapshot can be obtained in time, the newcomer gets the stored one if that is meant for newcomers, and
 * otherwise the log. Each choice is a committed prefix of the log, so none affects Raft's safety.
 */
import { isVoter } from '../../core/configuration.ts';
import type { SnapshotRead } from '../../core/effects.ts';
import type { NewcomerOffers } from '../../core/newcomer-offers.ts';
import type { Random } from '../../core/random.ts';
import type { Index, NodeId, Snapshot } from '../../core/types.ts';
import { haveSameHost } from '../../ids.ts';
import { withholdOutcomes } from '../../machine/snapshot/withheld-outcomes.ts';
import type { PeerDeps } from '../peer-reports.ts';
import { drawSnapshotId, isForNewcomers } from './snapshot-id.ts';
import { imageOf, type LocalImages, type StateImage } from './state-image.ts';
import type { StateSource } from './state-sources.ts';
import { lastChangeThrough } from '../receipts/receipt-log.ts';

export interface NewcomersInit extends Pick<PeerDeps, 'id' | 'raft' | 'peers'> {
  /** Null if only stored snapshots are available. */
  readonly source: StateSource | null;
  readonly local: Pick<LocalImages, 'load'>;
  readonly random: Random;
  /** Returns whether the stored snapshot may be passed on. */
  readonly isStoredSound: () => boolean;
  /** The size of the largest snapshot to hold in memory. */
  readonly maxBytes: number;
  /** The ticks for which a newcomer waits at most, and for which an unused snapshot is retained. */
  readonly timeoutTicks: number;
  /** Schedules a call of `advance`. */
  readonly wake: () => void;
}

/** A state without outcomes (K24). `snapshot` moves on over later entries that are no commands. */
interface Prepared {
  snapshot: Snapshot;
  /** Null for a stored snapshot that is too large for memory, and is sent as it is. */
  readonly data: Uint8Array | null;
  /** The oldest machine version that can restore it, if that is newer than the group's; otherwise 0. */
  readonly form: number;
}

interface Arrival {
  /** The last command that this member had when the newcomer arrived. */
  readonly needs: Index;
  /** `announced` has only asked to join, and the core is holding back the log for one that is `awaiting`. */
  phase: 'announced' | 'awaiting' | 'served';
  /** What the newcomer gets: `undecided` until it is known, and null for the log. */
  prepared: Prepared | null | 'undecided';
  /** The snapshot of its first transfer, which a later one resumes (K7). */
  offered: Snapshot | null;
  /** The transfers that have begun over the current link. */
  attempts: number;
  link: object | null;
  /** The tick of the arrival, or of the last chunk that was read for it. */
  activeAt: number;
}

/** A newcomer that cannot store or accept the snapshot gets the log after this many transfers over one link. */
const maxAttempts = 3;

export class Newcomers implements NewcomerOffers {
  readonly #init: NewcomersInit;
  readonly #arrivals = new Map<NodeId, Arrival>();
  /** The bytes of the offered snapshots, which live as long as a transfer refers to them. */
  readonly #bytes = new WeakMap<Snapshot, Uint8Array>();
  #isObtaining = false;

  constructor(init: NewcomersInit) {
    this.#init = init;
  }

  get isBusy(): boolean {
    return this.#isObtaining;
  }

  /** Records that a host has asked this leader to join. */
  announce(peer: NodeId): void {
    this.#arrivalOf(peer);
  }

  isPreparing(peer: NodeId): boolean {
    const arrival = this.#arrivalOf(peer);
    if (arrival?.prepared !== 'undecided') return false;
    if (arrival.phase !== 'awaiting') this.#init.wake();
    arrival.phase = 'awaiting';
    return true;
  }

  take(peer: NodeId): Snapshot | null {
    const { raft, peers } = this.#init;
    const arrival = this.#arrivalOf(peer);
    if (arrival === null || arrival.prepared === null || arrival.prepared === 'undecided') return null;
    const { prepared } = arrival;
    const link = peers.linkTo(peer);
    arrival.attempts = link === arrival.link ? arrival.attempts + 1 : 1;
    arrival.link = link;
    arrival.activeAt = raft.ticks;
    if (arrival.attempts > maxAttempts || prepared.form > (peers.machineVersionOf(peer) ?? Infinity)) return null;
    if (prepared.data === null) return raft.snapshot;
    arrival.offered ??= this.#moveForward(prepared);
    this.#bytes.set(arrival.offered, prepared.data);
    // Otherwise the stored snapshot is newer, and is sent in place of the compacted entries (K1).
    return arrival.offered.index >= raft.startIndex ? arrival.offered : null;
  }

  /** Returns a chunk of an offered snapshot; null if the store has that snapshot. */
  read({ to, snapshot, offset, length }: SnapshotRead): Uint8Array | null {
    const arrival = this.#arrivals.get(to);
    if (arrival !== undefined) arrival.activeAt = this.#init.raft.ticks;
    return this.#bytes.get(snapshot)?.slice(offset, offset + length) ?? null;
  }

  /** Returns null for a peer that receives the log in any case. */
  #arrivalOf(peer: NodeId): Arrival | null {
    const { id, raft, peers } = this.#init;
    // Servers recover and feed from the log. The other tabs of this host have it anyway, and a commit may need a voter.
    if (peers.isAlwaysOn(peer) || haveSameHost(peer, id) || isVoter(raft.configuration, peer)) return null;
    // After a recovery, a member needs the results of its pending commands, and a later merge may need its log.
    if (peers.isReturning(peer)) return null;
    const known = this.#arrivals.get(peer);
    if (known !== undefined) return known;
    // A new leader does not know yet which of its entries are committed.
    const needs = this.#lastCommandUpTo(raft.role === 'leader' ? raft.lastIndex : raft.commit);
    if (needs === 0) return null;
    const arrival: Arrival = {
      needs,
      phase: 'announced',
      prepared: 'undecided',
      offered: null,
      attempts: 0,
      link: null,
      activeAt: raft.ticks,
    };
    this.#arrivals.set(peer, arrival);
    return arrival;
  }

  /** Returns the index of the last command up to `index`, or else of the last compacted entry. */
  #lastCommandUpTo(index: Index): Index {
    let last = index;
    while ((this.#init.raft.entryAt(last)?.kind ?? 'command') !== 'command') last--;
    return last;
  }

  /**
   * Moves a snapshot to the applied index if no command lies between, because the bytes are then the same. It thus
   * includes the newcomer's admission, which would otherwise take another round trip.
   */
  #moveForward(prepared: Prepared): Snapshot {
    const { raft, random } = this.#init;
    const point = raft.snapshotPoint();
    const { index } = prepared.snapshot;
    if (point !== null && point.index > index && this.#lastCommandUpTo(point.index) <= index) {
      prepared.snapshot = { ...prepared.snapshot, ...point, id: drawSnapshotId(random, true) };
    }
    return prepared.snapshot;
  }

  /** Obtains the snapshots that are needed, and lets the core continue with the newcomers that have one. */
  advance(): void {
    if (this.#arrivals.size === 0) return;
    const { raft, source, timeoutTicks } = this.#init;
    for (const [peer, arrival] of this.#arrivals) {
      if (raft.ticks - arrival.activeAt <= timeoutTicks) continue;
      if (arrival.phase === 'awaiting') this.#decide([arrival], null);
      else this.#arrivals.delete(peer);
    }
    this.#obtainIfNeeded();
    source?.advance();
    this.#obtainIfNeeded();
    for (const [peer, arrival] of this.#arrivals) {
      if (arrival.phase !== 'awaiting' || arrival.prepared === 'undecided') continue;
      arrival.phase = 'served';
      raft.resumeNewcomer(peer);
    }
  }

  #obtainIfNeeded(): void {
    const { id, peers, source, maxBytes, wake } = this.#init;
    const waiting = this.#share();
    // A log-only member asks while the admission commits. A page's snapshot is instant, and includes the admission.
    const isDue = waiting.some(({ phase }) => phase === 'awaiting' || peers.isAlwaysOn(id));
    if (!isDue || this.#isObtaining || source?.isBusy === true) return;
    const needs = Math.max(...waiting.map((arrival) => arrival.needs));
    this.#isObtaining = true;
    wake();
    const useStored = (): void => this.#loadStored((prepared) => this.#obtained(waiting, prepared));
    const isStoredRecent =
      peers.isAlwaysOn(id) && (this.#stored?.index ?? 0) >= lastChangeThrough(this.#init.raft, needs);
    if (source === null || isStoredRecent) {
      useStored();
      return;
    }
    source.obtain(needs, maxBytes, (image) => {
      const prepared = image && this.#prepare(image);
      if (prepared === null) useStored();
      else this.#obtained(waiting, prepared);
    });
  }

  /** Gives the undecided newcomers another one's snapshot if it is recent enough, and returns the rest of them. */
  #share(): readonly Arrival[] {
    const arrivals = [...this.#arrivals.values()];
    const undecided = arrivals.filter(({ prepared }) => prepared === 'undecided');
    if (undecided.length === 0) return undecided;
    for (const { prepared } of arrivals) {
      if (prepared === null || prepared === 'undecided') continue;
      const satisfied = undecided.filter(({ needs }) => needs <= prepared.snapshot.index);
      this.#decide(satisfied, prepared);
    }
    return undecided.filter(({ prepared }) => prepared === 'undecided');
  }

  #obtained(arrivals: readonly Arrival[], prepared: Prepared | null): void {
    this.#isObtaining = false;
    this.#decide(arrivals, prepared);
    this.#init.wake();
  }

  #decide(arrivals: readonly Arrival[], prepared: Prepared | null): void {
    for (const arrival of arrivals) {
      if (arrival.prepared !== 'undecided') continue;
      arrival.prepared = prepared;
      arrival.activeAt = this.#init.raft.ticks;
    }
  }

  get #stored(): Snapshot | null {
    const { snapshot } = this.#init.raft;
    return snapshot !== null && isForNewcomers(snapshot) && this.#init.isStoredSound() ? snapshot : null;
  }

  #loadStored(done: (prepared: Prepared | null) => void): void {
    const { local, maxBytes } = this.#init;
    const snapshot = this.#stored;
    if (snapshot === null) done(null);
    else if (snapshot.bytes > maxBytes) done({ snapshot, data: null, form: 0 });
    else local.load(snapshot, (image) => done(image && this.#prepare(image)));
  }

  /** Returns null if the image is malformed. */
  #prepare(image: StateImage): Prepared | null {
    try {
      const { header, data } = withholdOutcomes(image.data);
      const form = header.form > (header.version ?? 0) ? header.form : 0;
      return { ...imageOf(image.snapshot, data, this.#init.random), form };
    } catch {
      return null;
    }
  }
}
