/**
 * Chooses the side of a split to which a user would yield, and follows that side as it recovers again or joins ours
 * (M25). `Yielding` asks at each of its steps, because the answer can change while a decision waits.
 */
import { membersOf } from '../../core/configuration.ts';
import { RaftError } from '../../errors.ts';
import type { FeatureContext } from '../../host/feature-context.ts';
import { type Generation, relationOf } from '../../identity/group-generation.ts';
import type { PendingYield } from '../../identity/pending-yield.ts';
import type { Rival } from '../../identity/rival.ts';
import { type HostId, hostOf } from '../../ids.ts';
import type { KnownSides } from './known-sides.ts';
import type { SideWatch } from './recovery-steps.ts';
import type { SplitWatch } from './split-watch.ts';
import { rejects } from './survivor.ts';

/** How long a host counts as online after it has tried to connect. */
const onlineMs = 15_000;

export type Peer = Pick<Rival, 'host' | 'generation'>;
export type Target = Pick<PendingYield, 'to' | 'hosts'>;

export interface Sides {
  readonly current: Generation;
  readonly splits: SplitWatch;
  readonly knownSides: KnownSides;
}

export class SideChoice {
  readonly #context: FeatureContext;
  readonly #sides: Sides;
  readonly #watch: SideWatch | null;
  /** When each host of another generation last tried to connect, from `Clock.now`. */
  readonly #metAt = new Map<HostId, number>();

  constructor(context: FeatureContext, sides: Sides, watch: SideWatch | null) {
    this.#context = context;
    this.#sides = sides;
    this.#watch = watch;
  }

  /** Notes that a host of another generation has tried to connect. */
  meet(host: HostId): void {
    this.#metAt.set(host, this.#context.platform.clock.now());
  }

  /** The hosts that are known to stay apart from this side. */
  get #peers(): readonly Peer[] {
    return [...this.#sides.splits.apart, ...this.#sides.knownSides.list];
  }

  /** Returns what is still known of a side, which may have recovered again or have joined us; else null. */
  remaining({ to, hosts }: Target): Target | null {
    const peer = this.#peers.find(({ host, generation }) => hosts.includes(host) || isSame(generation, to));
    return peer === undefined ? null : this.#sideIn(peer.generation);
  }

  #sideIn(to: Generation): Target {
    const hosts = this.#peers.filter(({ generation }) => isSame(generation, to)).map(({ host }) => host);
    return { to, hosts: [...new Set(hosts)] };
  }

  /** Returns the side to which a user would yield now: the survivor, or else preferably one that is online. */
  target(): Target | null {
    const { survivor } = this.#sides.splits;
    if (survivor !== null) return this.#sideIn(survivor);
    const peers = this.#peers;
    const peer = peers.find(({ host }) => this.isOnline(host)) ?? peers[0];
    return peer === undefined || this.#isHosted(peers) ? null : this.#sideIn(peer.generation);
  }

  /** A server cannot yield, so its side would go on. Our configuration may still list one that has left. */
  #isHosted(apart: readonly Peer[]): boolean {
    if (this.#sides.splits.hasServer) return true;
    const { member, lastSeen } = this.#context.replicas.visible;
    return membersOf(member.configuration).some(
      (id) => lastSeen.wasServer(id) && !apart.some(({ host }) => host === hostOf(id)),
    );
  }

  isOnline(host: HostId): boolean {
    const hasJustMet = this.#context.platform.clock.now() < (this.#metAt.get(host) ?? -Infinity) + onlineMs;
    return this.#watch?.otherSides.browsers.includes(host) ?? hasJustMet;
  }

  /**
   * Forgets a survivor that was recovered by a user or link whom our side has restricted since they met, as if they had
   * met afterwards (P14). If we joined it, we would refuse its owner, and nobody else may be able to admit us.
   * @throws RaftError NOT_RECOVERABLE
   */
  async checkStillAccepted(to: Generation): Promise<void> {
    if (!this.keepsRestrictions(this.#sideIn(to)) || !(await this.#watch?.recovery.hasRestrictedSignerOf(to))) return;
    this.#sides.splits.forget(to);
    const message =
      'this side has restricted the user or personal link that recovered the other, which does not survive';
    const userMessage =
      'The other version is no longer the shared one, because whoever continued it has lost that right here.';
    throw new RaftError('NOT_RECOVERABLE', message, { userMessage });
  }

  /**
   * The restrictions of a side that is rejected, or whose owners restrict the others, are part of the dispute (P56).
   */
  keepsRestrictions({ hosts }: Target): boolean {
    const { current, splits } = this.#sides;
    if (splits.survivor === null || splits.rivals.some((rival) => rejects(rival, current))) return false;
    return !hosts.every((host) => this.#watch?.recovery.distrusts(host));
  }
}

export const isSame = (one: Generation, other: Generation): boolean => relationOf(one, other) === 'same';
