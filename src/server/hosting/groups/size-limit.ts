/**
 * Enforces `maxGroupBytes` for one loaded group (K13). Near the limit, it compacts the store to one fresh snapshot, and
 * the size of that snapshot decides whether the server hosts the group. It counts the bytes of entries and snapshots,
 * because the size on disk includes deleted records and differs between stores.
 */
import type { Clock } from '../../../clock.ts';
import { entryBytes, type Index, type NodeId } from '../../../core/types.ts';
import type { FeatureContext } from '../../../host/feature-context.ts';
import type { GroupFeature } from '../../../host/feature.ts';
import type { GroupReplica } from '../../../host/group-replica.ts';
import { defaultSnapshotOptions } from '../../../member/snapshots/snapshot-options.ts';
import type { MemberMessage } from '../../../transport/messages.ts';
import type { ServerSettings } from '../catalog/server-settings.ts';

export interface Usage {
  /** The bytes of the log and of all snapshots. */
  readonly stored: number;
  /** The part of them that compaction leaves. */
  readonly state: number;
}

export const noUsage: Usage = { stored: 0, state: 0 };

interface SizeLimitInit {
  readonly context: FeatureContext;
  readonly clock: Clock;
  readonly settings: ServerSettings;
  /** See `IndexEntry.handedOverBytes`. */
  readonly handedOverBytes: number | undefined;
}

type Verdict =
  | { readonly kind: 'fits' }
  /** A `suspended` group was too large when it was loaded, and has not been measured since. */
  | { readonly kind: 'suspended' | 'too-large'; readonly bytes: number };

interface Compaction {
  readonly startedAt: number;
  /** When it last advanced, or had no peer that could advance it. */
  activeAt: number;
  /** The index that the snapshot must include; null until a leader is known. */
  target: Index | null;
  /** The size of such a snapshot, which its first chunk reveals. */
  offeredBytes: number | null;
}

/** The share of the limit from which a store is compacted, and from which a state causes a warning. */
const nearShare = 3 / 4;
/** Below the limit, a compaction must be able to free this share of it. */
const worthwhileShare = 1 / 8;
/** The multiple of the limit that a store may reach while a slow compaction is in progress. */
const ceilingFactor = 3;
const pauseMs = 10_000;
const patienceMs = 30_000;
/** More than the log that a leader retains after a snapshot. */
const tailBytes = 2 * defaultSnapshotOptions.bytes;

const megabytes = (bytes: number): string => `${Math.ceil(bytes / 1e6)} MB`;

/**
 * The verdict starts as `fits` or `suspended`, and changes only when a compaction concludes, to `fits` or `too-large`.
 * A compaction concludes when the store has a snapshot that includes its target, when an offered one is too large, or
 * when it runs out of patience.
 *
 * Invariants:
 *
 * - At most one compaction runs, and a pause follows it. Compactions repeat for as long as the group does not fit.
 * - Messages are dropped only while `#allowance` is set: from the load of a group that was handed over above the limit,
 *   until it fits.
 */
export class SizeLimit implements GroupFeature {
  readonly #init: SizeLimitInit;
  readonly #limit: number;
  #verdict: Verdict;
  #compaction: Compaction | null = null;
  #compactAt = Number.NEGATIVE_INFINITY;
  /** The stored bytes from which a group that was handed over replicates no further. */
  #allowance: number | null;
  #log = { start: 0, term: 0, last: 0, bytes: 0 };

  constructor(init: SizeLimitInit) {
    const { handedOverBytes = 0, settings } = init;
    const limit = settings.maxGroupBytes;
    this.#init = init;
    this.#limit = limit;
    const { stored, state } = this.usage;
    const bytes = Math.max(handedOverBytes, stored > ceilingFactor * limit ? stored : state);
    this.#verdict = bytes > limit ? { kind: 'suspended', bytes } : { kind: 'fits' };
    // The server may hold a vote that the group needs. After so much growth, the group evidently runs without it.
    this.#allowance = handedOverBytes > limit ? handedOverBytes + limit : null;
  }

  get #member(): GroupReplica['member']['components'] {
    return this.#init.context.replicas.networked.member.components;
  }

  get verdict(): Verdict {
    return this.#verdict;
  }

  /** Returns why the server does not host the group; null if it does. */
  advice(staysWithServer: boolean): string | null {
    if (this.#verdict.kind === 'fits') return null;
    const effect = staysWithServer ? 'its commands are delayed' : 'it continues in its browsers only';
    return (
      `this server stores up to ${megabytes(this.#limit)} per group, and this group has ` +
      `${megabytes(this.#verdict.bytes)}: ${effect}, until its state shrinks or the server ` +
      'is started with a larger --max-group-mb (maxGroupBytes)'
    );
  }

  get usage(): Usage {
    const { raft, storage } = this.#member;
    const { startIndex: start, lastTerm: term, lastIndex } = raft;
    if (this.#log.start !== start || this.#log.term !== term) this.#log = { start, term, last: start, bytes: 0 };
    while (this.#log.last < lastIndex) {
      const entry = raft.entryAt(++this.#log.last);
      if (entry !== undefined) this.#log.bytes += entryBytes(entry);
    }
    const state = raft.snapshot?.bytes ?? 0;
    return { stored: this.#log.bytes + (storage.retention?.bytes ?? state), state };
  }

  /**
   * Advances the compaction, and updates the verdict and the warning. Call it about once per second.
   * @param others the usage of the other groups that count toward the same limit
   */
  review(others: Usage): void {
    const { clock, settings, context } = this.#init;
    const now = clock.now();
    const { stored, state } = this.usage;
    const total = stored + others.stored;
    const isWorthwhile = total > nearShare * this.#limit && stored - state >= worthwhileShare * this.#limit;
    const isDue = isWorthwhile || total > this.#limit || this.#verdict.kind !== 'fits';
    if (isDue && now >= this.#compactAt) {
      this.#compaction ??= { startedAt: now, activeAt: now, target: null, offeredBytes: null };
    }
    if (this.#compaction !== null) this.#advance(this.#compaction, others);
    if (this.#verdict.kind !== 'fits') return;
    const warning =
      `its state takes over ${100 * nearShare}% of --max-group-mb (maxGroupBytes). Shrink the state or raise that ` +
      `limit: the server does not host a group above ${megabytes(this.#limit)}`;
    const isNear = state + others.state > nearShare * this.#limit;
    settings.logProblem(`size of group ${context.record.group}`, isNear ? warning : null);
  }

  #advance(compaction: Compaction, others: Usage): void {
    const { stored, state } = this.usage;
    const target = (compaction.target ??= this.#leadersCommit);
    if (target !== null && (this.#member.raft.snapshot?.index ?? 0) >= target) {
      this.#conclude(state + others.state);
      return;
    }
    const offered = (compaction.offeredBytes ?? 0) + others.state;
    if (compaction.offeredBytes !== null && offered > this.#limit) this.#conclude(offered);
    else if (this.#hasFailed(compaction, stored + others.state)) {
      const known = this.#verdict.kind === 'fits' ? 0 : this.#verdict.bytes;
      this.#conclude(Math.max(known, stored + others.state));
    } else if (target !== null) this.#requestSnapshot(compaction, target);
  }

  /** The peer that leads. Its report suffices, because the member may not receive its heartbeats. */
  get #leader(): NodeId | null {
    const { raft, peers } = this.#member;
    if (raft.role === 'leader') return null;
    return raft.contact?.leader ?? peers.linked.find((peer) => peers.reportOf(peer)?.role === 'leader') ?? null;
  }

  get #leadersCommit(): Index | null {
    const { raft, peers } = this.#member;
    if (raft.role === 'leader') return raft.commit;
    const leader = this.#leader;
    const report = leader === null ? null : peers.reportOf(leader);
    return report && Math.max(report.commit, raft.commit);
  }

  /** Returns whether the connected writers supply no snapshot, or the log outgrows the one that they supply. */
  #hasFailed(compaction: Compaction, bytes: number): boolean {
    const { snapshots, peerServices } = this.#member;
    const { isArriving, isHeldBack } = snapshots.copies;
    const now = this.#init.clock.now();
    if (isArriving || isHeldBack || peerServices.snapshotSources(0).length === 0) compaction.activeAt = now;
    const isOutgrown = this.#allowance === null && bytes > ceilingFactor * this.#limit;
    return now - (isOutgrown ? compaction.startedAt : compaction.activeAt) >= patienceMs;
  }

  #requestSnapshot({ offeredBytes }: Compaction, target: Index): void {
    const { id: from, raft, storage, snapshots, driver, transport } = this.#member;
    const { retention } = storage;
    const to = this.#leader;
    if (retention !== undefined) retention.notBefore = Math.max(retention.notBefore, target);
    snapshots.copies.requireAfter(target - 1);
    if (raft.appliedIndex >= target) driver.react(() => snapshots.take());
    // This makes the leader replace the snapshot from which the server would catch up, and reveals the new one's size.
    else if (offeredBytes === null && to !== null) {
      transport.send(to, { kind: 'CopySnapshot', from, to, after: target - 1, held: null }, 'control');
    }
  }

  #conclude(bytes: number): void {
    const fits = bytes <= this.#limit;
    this.#verdict = fits ? { kind: 'fits' } : { kind: 'too-large', bytes };
    this.#compaction = null;
    this.#compactAt = this.#init.clock.now() + (fits ? pauseMs : patienceMs);
    if (fits) this.#allowance = null;
  }

  /** Notes the size of an offered snapshot, and drops the data that a group may not add after its handover. */
  acceptMessage(message: MemberMessage): boolean {
    const compaction = this.#compaction;
    if (compaction === null && this.#allowance === null) return true;
    const { kind } = message;
    const { raft } = this.#member;
    if (kind === 'Heartbeat') {
      // A response would start the transfer of an outdated snapshot, and dropping that spends the send budget (R23).
      const mayFit = (compaction?.offeredBytes ?? Infinity) <= this.#limit;
      return mayFit || this.#allowance === null || raft.role === 'leader';
    }
    const isChunk = kind === 'SnapshotCopy' || kind === 'InstallSnapshot' || kind === 'CommittedSnapshot';
    const hasEntries = (kind === 'AppendEntries' || kind === 'CommittedEntries') && message.entries.length > 0;
    if (!isChunk && !hasEntries) return true;
    const isOversized = isChunk && message.snapshot.bytes > this.#limit;
    if (isChunk && compaction?.offeredBytes === null && message.snapshot.index >= (compaction.target ?? Infinity)) {
      compaction.offeredBytes = message.snapshot.bytes;
      if (this.#allowance !== null && !isOversized) this.#allowance = this.usage.stored + 2 * this.#limit + tailBytes;
    }
    const isLedByPeer = kind === 'AppendEntries' || kind === 'InstallSnapshot' || this.#leader !== null;
    if (this.#allowance !== null && isLedByPeer && (isOversized || this.usage.stored > this.#allowance)) return false;
    if (compaction !== null && raft.appliedIndex < (compaction.target ?? 0))
      compaction.activeAt = this.#init.clock.now();
    return true;
  }
}
