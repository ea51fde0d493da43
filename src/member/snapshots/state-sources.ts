/**
 * Obtains an image of the group's current state: from the local machine, or on a log-only member from a peer that has
 * the rules. It works on one wish at a time.
 */
import type { Index, NodeId } from '../../core/types.ts';
import { haveSameHost } from '../../ids.ts';
import type { SnapshotCopy, StateRefused } from '../../transport/messages.ts';
import { type DownloadedState, StateDownload, type StateDownloadInit } from './state-download.ts';
import type { ImageCallback, LocalImages } from './state-image.ts';

export interface StateDownloadsInit extends StateDownloadInit {
  /** Returns the members from which snapshots are copied, after `timeouts` failed attempts. */
  readonly sources: (timeouts: number) => readonly NodeId[];
}

export interface StateSource {
  /** Whether a call of `obtain` is in progress. No other may start meanwhile. */
  readonly isBusy: boolean;
  /** Calls `done` with an image that includes the entry at `index`, or with null, from a later call of `advance`. */
  obtain(index: Index, maxBytes: number, done: ImageCallback): void;
  advance(): void;
}

export class OwnState implements StateSource {
  readonly #local: LocalImages;
  #job: { readonly index: Index; readonly maxBytes: number; readonly done: ImageCallback } | 'serializing' | null =
    null;

  constructor(local: LocalImages) {
    this.#local = local;
  }

  get isBusy(): boolean {
    return this.#job !== null;
  }

  obtain(index: Index, maxBytes: number, done: ImageCallback): void {
    this.#job = { index, maxBytes, done };
  }

  advance(): void {
    const job = this.#job;
    if (job === null || job === 'serializing') return;
    if (!this.#local.hasReached(Math.min(job.index, this.#local.reachableIndex))) return;
    this.#job = 'serializing';
    this.#local.serialize(job.maxBytes, (image) => {
      this.#job = null;
      job.done(image);
    });
  }
}

export class PeerState implements StateSource {
  readonly #init: StateDownloadsInit;
  #job: { readonly download: StateDownload; readonly done: (state: DownloadedState | null) => void } | null = null;

  constructor(init: StateDownloadsInit) {
    this.#init = init;
  }

  get isBusy(): boolean {
    return this.#job !== null;
  }

  /**
   * The members that can be asked. Voters come first, because they decide the group's state (C7), and among them the
   * visible pages, because a hidden one may be frozen. A replica that has not reported yet may be a newcomer itself.
   */
  get sources(): readonly NodeId[] {
    const { peers, sources } = this.#init;
    const preferred = sources(0);
    const rank = (id: NodeId): number => (preferred.includes(id) ? 0 : 2) + (peers.reportOf(id)?.isHidden ? 1 : 0);
    const hasState = (id: NodeId): boolean => haveSameHost(id, this.#init.id) || (peers.reportOf(id)?.applied ?? 0) > 0;
    return sources(Infinity)
      .filter((id) => hasState(id) && !peers.isAlwaysOn(id) && !peers.isOutdated(id))
      .sort((one, other) => rank(one) - rank(other));
  }

  obtain(index: Index, maxBytes: number, done: (state: DownloadedState | null) => void): void {
    this.#job = { download: new StateDownload(this.#init, { sources: this.sources, index, maxBytes }), done };
  }

  receive(message: SnapshotCopy | StateRefused): void {
    this.#job?.download.receive(message);
  }

  advance(): void {
    const job = this.#job;
    if (job === null) return;
    const state = job.download.advance();
    if (state === 'pending') return;
    this.#job = null;
    job.done(state);
  }
}
