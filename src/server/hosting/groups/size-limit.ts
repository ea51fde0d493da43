/**
 * Enforces `maxGroupBytes` for one loaded group (K13). Near the limit, it compacts the store to one fresh snapshot, and
 * the size of that snapshot decides whether the server hosts the group. It counts the bytes of entries and snapshots,
 * because the size on disk includes deleted records and differs between stores. All sizes here are without the bytes
 * that `SessionExemption` exempts.
 */
import type { Clock } from '../../../clock.ts';
import { entryBytes, type Index, type NodeId, type Snapshot } from '../../../core/types.ts';
import type { FeatureContext } from '../../../host/feature-context.ts';
import type { GroupFeature } from '../../../host/feature.ts';
import type { GroupReplica } from '../../../host/group-replica.ts';
import { defaultSnapshotOptions } from '../../../member/snapshots/snapshot-options.ts';
import type { MemberMessage } from '../../../transport/messages.ts';
import type { ServerSettings } from '../catalog/server-settings.ts';
import { describeBytes, logGroupSize, nearShare } from './limit-warnings.ts';
import { SessionExemption } from './session-exemption.ts';

export interface Usage {
  /** The bytes of the log and of all snapshots. */
  readonly stored: number;
  /** The part of them that decides whether a group fits: its newest snapshot, or all of an unloaded group. */
  readonly state: number;
  /** The bytes of the commands after that snapshot, if any, which estimate how much the state has grown since. */
  readonly growth?: number;
}

interface OwnUsage extends Required<Usage> {
  /** The bytes of sessions that `stored` omits. */
  readonly exempt: number;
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
  /** The size of such a snapshot, which the chunk with the start of its sessions reveals. */
  offeredBytes: number | null;
}

/** The sizes of the log's entries, in bytes. */
interface LogSizes {
  all: number;
  /** The entries that the snapshot covers, which compaction has retained for lagging members (K8). */
  tail: number;
  /** The commands after the snapshot. The other entries, such as those of each load, add nothing to the state. */
  growth: number;
}

/** A compaction that only frees space must free this share of the limit. */
const worthwhileShare = 1 / 8;
/** The multiple of the limit that a store may reach while a slow compaction is in progress. */
const ceilingFactor = 3;
const pauseMs = 10_000;
const patienceMs = 30_000;
/** More than the log that a leader retains after a snapshot. */
const leadersTailBytes = 2 * defaultSnapshotOptions.bytes;

/**
 * `assess` sets the verdict to `fits` or `suspended`. It then changes only when a compaction concludes, to `fits` or
 * `too-large`. A compaction concludes when the store has a measured snapshot that includes its target, when an offered
 * one is too large, or when it runs out of patience.
 *
 * Invariants:
 *
 * - At most one compaction runs, and a pause follows it. Compactions repeat for as long as the group does not fit.
 * - A compaction makes a page upload the whole state, so it starts only if it can change the verdict or free space.
 * - Messages are dropped only while `#allowance` is set: from the load of a group that was handed over above the limit,
 *   until it fits.
 */
export class SizeLimit implements GroupFeature {
  readonly #init: SizeLimitInit;
  readonly #limit: number;
  readonly #sessions: SessionExemption;
  #verdict: Verdict = { kind: 'fits' };
  #compaction: Compaction | null = null;
  #compactAt = Number.NEGATIVE_INFINITY;
  /** The stored bytes from which a group that was handed over replicates no further. */
  #allowance: number | null;
  /** The sizes up to index `last`, which are valid while the log has this start, last term and snapshot index. */
  #counted = { start: 0, term: 0, covered: 0, last: 0, all: 0, tail: 0, growth: 0 };

  constructor(init: SizeLimitInit) {
    const { handedOverBytes = 0, settings } = init;
    const limit = settings.maxGroupBytes;
    this.#init = init;
    this.#limit = limit;
    this.#sessions = new SessionExemption(limit);
    // The server may hold a vote that the group needs. After so much growth, the group evidently runs without it.
    this.#allowance = handedOverBytes > limit ? handedOverBytes + limit : null;
  }

  /** Sets the first verdict. Call it once, before anything reads the verdict. */
  async assess(): Promise<void> {
    await this.measureIfNear(noUsage);
    const { stored, state } = this.usage;
    const bytes = Math.max(this.#init.handedOverBytes ?? 0, stored > ceilingFactor * this.#limit ? stored : state);
    if (bytes > this.#limit) this.#verdict = { kind: 'suspended', bytes };
  }

  /** Calls `measureSessions`, unless the store is far below the limit even with them. */
  async measureIfNear(others: Usage): Promise<void> {
    const { stored, exempt } = this.usage;
    if (stored + exempt + others.stored > nearShare * this.#limit) await this.measureSessions();
  }

  /** Measures the sessions of the snapshots that are new, which makes `usage` exact. */
  measureSessions(): Promise<void> {
    return this.#sessions.measure(this.#member.storage);
  }

  get #member(): GroupReplica['member']['components'] {
    return this.#init.context.replicas.networked.member.components;
  }

  get verdict(): Verdict {
    return this.#verdict;
  }

  /** Returns why the server does not host the group; null if it does. The line for the log omits the changing size. */
  explain(staysWithServer: boolean): Readonly<Record<'advice' | 'logLine' | 'userMessage', string>> | null {
    if (this.#verdict.kind === 'fits') return null;
    const effect = staysWithServer ? 'its commands are delayed' : 'it continues in its browsers only';
    const withSize = (size: string): string =>
      `this server stores up to ${describeBytes(this.#limit)} per group, and this group has ${size}: ${effect}, ` +
      `until its state shrinks or the server is started with a larger --max-group-mb (maxGroupBytes)`;
    const size = describeBytes(this.#verdict.bytes);
    const userMessage = `the group is too large (${size} of ${describeBytes(this.#limit)}), so remove some of its content`;
    return { advice: withSize(size), logLine: withSize('more'), userMessage };
  }

  /** Reads only the entries that were appended since the last call, unless the term or the snapshot has changed. */
  get #log(): Readonly<LogSizes> {
    const { raft } = this.#member;
    const { startIndex: start, lastTerm: term, lastIndex } = raft;
    const covered = raft.snapshot?.index ?? 0;
    if (this.#counted.start !== start || this.#counted.term !== term || this.#counted.covered !== covered) {
      this.#counted = { start, term, covered, last: start, all: 0, tail: 0, growth: 0 };
    }
    const counted = this.#counted;
    while (counted.last < lastIndex) {
      const entry = raft.entryAt(++counted.last);
      if (entry === undefined) continue;
      const bytes = entryBytes(entry);
      counted.all += bytes;
      if (entry.index > covered) counted.growth += entry.kind === 'command' ? bytes : 0;
      else if (entry.index > covered - raft.options.trailingEntries) counted.tail += bytes;
    }
    return counted;
  }

  /** The bytes of the entries in the log. */
  get logBytes(): number {
    return this.#log.all;
  }

  /** The part of `logBytes` that a compaction retains. A snapshot from a quiet spell leaves more (K26). */
  get tailBytes(): number {
    return Math.min(this.#log.tail, this.#member.raft.options.trailingBytes);
  }

  /** The exempt bytes of the newest snapshot, as far as they have been measured. */
  get sessionBytes(): number {
    const { snapshot } = this.#member.raft;
    return snapshot === null ? 0 : this.#sessions.inSnapshot(snapshot);
  }

  get usage(): OwnUsage {
    const { raft, storage } = this.#member;
    const state = (raft.snapshot?.bytes ?? 0) - this.sessionBytes;
    const exempt = this.#sessions.inStore(storage);
    const { all, growth } = this.#log;
    return { stored: all + (storage.retention?.bytes ?? state) - exempt, state, growth, exempt };
  }

  /**
   * Advances the compaction, and updates the verdict and the warning. Call it about once per second, after
   * `measureIfNear`.
   * @param others the usage of the other groups that count toward the same limit
   */
  review(others: Usage): void {
    const { settings, context } = this.#init;
    const { state } = this.usage;
    const isDue = this.#verdict.kind !== 'fits' || this.#mayBeTooLarge(others) || this.#isWorthCompacting(others);
    if (isDue) this.#compactUnlessPaused();
    if (this.#compaction !== null) this.#advance(this.#compaction, others);
    if (this.#verdict.kind !== 'fits') return;
    const { snapshot } = this.#member.raft;
    if (snapshot === null || this.#isKnown(snapshot, others, nearShare)) {
      logGroupSize(settings, context.record.group, state + others.state);
    }
  }

  /**
   * Returns whether a fresh snapshot could exceed the limit. A command that adds more than its own size is noticed only
   * at the next snapshot, but takes no more space in the store until then.
   */
  #mayBeTooLarge(others: Usage): boolean {
    const { state, growth } = this.usage;
    // The snapshot of an unchanged group reveals nothing about the growth of the others.
    const totalGrowth = growth === 0 ? 0 : growth + (others.growth ?? 0);
    return state + others.state + totalGrowth > this.#limit;
  }

  /** Returns whether a compaction would free enough to justify the upload of the whole state. */
  #isWorthCompacting(others: Usage): boolean {
    const limit = this.#limit;
    const { stored, state } = this.usage;
    const total = stored + others.stored;
    if (total <= nearShare * limit) return false;
    // So long a tail was retained for a transfer or a change feed, which may have ended.
    if (stored > ceilingFactor * limit) return true;
    const reclaimable = stored - state - this.tailBytes;
    if (reclaimable >= worthwhileShare * limit) return true;
    // Once this group is unloaded, its whole store counts against the others, so a smaller gain matters to them.
    const excess = total - limit;
    return others.stored > 0 && excess > 0 && reclaimable >= Math.min(excess, worthwhileShare * state);
  }

  /** Starts a compaction to free memory, if the log has grown since the snapshot. Returns whether one is running. */
  requestCompaction(): boolean {
    const { commit, snapshot } = this.#member.raft;
    if (commit > (snapshot?.index ?? 0)) this.#compactUnlessPaused();
    return this.#compaction !== null;
  }

  #compactUnlessPaused(): void {
    const now = this.#init.clock.now();
    if (now >= this.#compactAt)
      this.#compaction ??= { startedAt: now, activeAt: now, target: null, offeredBytes: null };
  }

  /** Returns whether it is certain on which side of a share of the limit a snapshot is. */
  #isKnown(snapshot: Snapshot, others: Usage, share: number): boolean {
    return this.#sessions.isMeasured(snapshot) || snapshot.bytes + others.state <= share * this.#limit;
  }

  #advance(compaction: Compaction, others: Usage): void {
    const { stored, state } = this.usage;
    const target = (compaction.target ??= this.#leadersCommit);
    const { snapshot } = this.#member.raft;
    const isKnown = snapshot === null || this.#isKnown(snapshot, others, 1);
    if (target !== null && (snapshot?.index ?? 0) >= target && isKnown) {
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
      transport.send(to, { kind: 'CopySnapshot', from, to, after: target - 1, held: this.#unmeasuredOffer }, 'control');
    }
  }

  /** The position in an offered snapshot at which its sessions can be measured; null if no offer needs that. */
  get #unmeasuredOffer(): { readonly id: string; readonly offset: number } | null {
    const { offer } = this.#sessions;
    const offset = offer?.wantedAt ?? null;
    return offer === null || offset === null ? null : { id: offer.snapshot.id, offset };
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
    const { kind } = message;
    const isChunk = kind === 'SnapshotCopy' || kind === 'InstallSnapshot' || kind === 'CommittedSnapshot';
    const offeredBytes = isChunk ? this.#sessions.offered(message) : null;
    if (compaction === null && this.#allowance === null) return true;
    const { raft } = this.#member;
    if (kind === 'Heartbeat') {
      // A response would start the transfer of an outdated snapshot, and dropping that spends the send budget (R23).
      const mayFit = (compaction?.offeredBytes ?? Infinity) <= this.#limit;
      return mayFit || this.#allowance === null || raft.role === 'leader';
    }
    const hasEntries = (kind === 'AppendEntries' || kind === 'CommittedEntries') && message.entries.length > 0;
    if (!isChunk && !hasEntries) return true;
    const isOversized = offeredBytes !== null && offeredBytes > this.#limit;
    const isFresh = isChunk && message.snapshot.index >= (compaction?.target ?? Infinity);
    if (isFresh && offeredBytes !== null && compaction?.offeredBytes === null) {
      compaction.offeredBytes = offeredBytes;
      if (this.#allowance !== null && !isOversized)
        this.#allowance = this.usage.stored + 2 * this.#limit + leadersTailBytes;
    }
    const isLedByPeer = kind === 'AppendEntries' || kind === 'InstallSnapshot' || this.#leader !== null;
    if (this.#allowance !== null && isLedByPeer && (isOversized || this.usage.stored > this.#allowance)) return false;
    if (compaction !== null && raft.appliedIndex < (compaction.target ?? 0))
      compaction.activeAt = this.#init.clock.now();
    return true;
  }
}
