/**
 * Chooses the sync source: the replica from which this replica pulls committed entries while it has no leader contact.
 * Sources that are likely to be closer to the leader are preferred (F5): a source suggested by a redirect, then members
 * before other replicas, and among those the tabs of the same browser. A replica with full access leaves a read-only
 * source as soon as it can, because a reader can neither relay its commands nor repair its state.
 */
import { isMember } from '../core/configuration.ts';
import type { Raft } from '../core/raft.ts';
import type { Random } from '../core/random.ts';
import type { NodeId } from '../core/types.ts';
import { haveSameHost } from '../ids.ts';

export interface SyncSourceInit {
  readonly id: NodeId;
  readonly raft: Raft;
  readonly random: Random;
  /** Returns whether this replica has read-only access. */
  readonly isReadOnly: () => boolean;
  /** Returns the ids of all connected replicas. */
  readonly linked: () => readonly NodeId[];
  /** Returns a token for the current link to `peer`, which changes with each reconnection; null if disconnected. */
  readonly linkTo: (peer: NodeId) => object | null;
}

export class SyncSource {
  readonly #init: SyncSourceInit;
  #ticksWithoutLeader = 0;
  /**
   * The links tried in the current round. Cleared when all have been tried or a leader is known. Tracking links rather
   * than ids means that a member is tried again after another tab has taken it over.
   */
  readonly #tried: Set<object> = new Set();

  constructor(init: SyncSourceInit) {
    this.#init = init;
  }

  tick(ticks: number): void {
    const { id, raft } = this.#init;
    // Leader contact through a sync source also resets the round. Otherwise a long-standing source would be tried last
    // after it reconnects.
    if (raft.contact !== null) {
      this.#ticksWithoutLeader = 0;
      this.#tried.clear();
      this.#leaveReader(raft.contact.leader);
    }
    if (raft.leader !== null || raft.isRemoved || (raft.source !== null && !this.#shouldReplace(raft.source))) return;
    this.#ticksWithoutLeader += ticks;
    const isInConfiguration = isMember(raft.configuration, id);
    // Members first wait one election timeout, because a normal election needs no sync source.
    if (isInConfiguration && this.#ticksWithoutLeader < raft.baselineTicks) return;
    this.#choose(isInConfiguration);
  }

  /**
   * Replaces a read-only source with the leader or another connected member, if this replica has full access. That
   * happens when a tab opens a full-access invite while its browser's primary tab has a read-only one.
   */
  #leaveReader(leader: NodeId): void {
    const { raft, linked, isReadOnly } = this.#init;
    const { source, configuration } = raft;
    if (source === null || !configuration.readers.includes(source) || isReadOnly()) return;
    const members = linked().filter((peer) => isMember(configuration, peer) && !configuration.readers.includes(peer));
    const next = members.includes(leader) ? leader : this.#best(members);
    if (next !== null) raft.fetchFrom(next, true);
  }

  /**
   * Returns whether to replace `source`: it is not a member, it knows no leader, and an untried member is connected,
   * for example after a tab takeover.
   */
  #shouldReplace(source: NodeId): boolean {
    const { raft, linked } = this.#init;
    if (raft.contact !== null || isMember(raft.configuration, source)) return false;
    return linked().some((peer) => isMember(raft.configuration, peer) && !this.#wasTried(peer));
  }

  #wasTried(peer: NodeId): boolean {
    return this.#tried.has(this.#init.linkTo(peer) ?? this);
  }

  #choose(isInConfiguration: boolean): void {
    const { raft, linked, linkTo } = this.#init;
    const all = linked();
    const { suggestedSource } = raft;
    const isRedirected = suggestedSource !== null && all.includes(suggestedSource) && !this.#wasTried(suggestedSource);
    let source = isRedirected ? suggestedSource : this.#best(all.filter((peer) => !this.#wasTried(peer)));
    const hasTriedAll = source === null;
    if (hasTriedAll) {
      this.#tried.clear();
      source = this.#best(all);
    }
    if (source === null) return;
    this.#tried.add(linkTo(source) ?? this);
    // Forbid a redirect if this replica is a member (members are few and serve others), or has tried every source.
    raft.fetchFrom(source, isInConfiguration || hasTriedAll);
  }

  /**
   * Picks a source among the peers likely to be closest to the leader, at random to spread the load; null if none fits.
   */
  #best(peers: readonly NodeId[]): NodeId | null {
    const { raft, random } = this.#init;
    const { configuration } = raft;
    // Another source would restart an interrupted snapshot transfer.
    const sender = raft.incomingSnapshot?.from;
    if (sender !== undefined && peers.includes(sender)) return sender;
    const isOwn = (peer: NodeId): boolean => haveSameHost(peer, this.#init.id);
    const mayServe = (peer: NodeId): boolean => isOwn(peer) || !configuration.readers.includes(peer);
    const members = peers.filter((peer) => isMember(configuration, peer) && mayServe(peer));
    const eligible = members.length > 0 ? members : peers.filter(mayServe);
    // Prefer tabs of the same browser, which need no network connection.
    const own = eligible.filter(isOwn);
    const nearest = own.length > 0 ? own : eligible;
    return nearest[random.below(Math.max(1, nearest.length))] ?? null;
  }
}
