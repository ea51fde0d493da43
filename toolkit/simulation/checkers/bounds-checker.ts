/**
 * Checks L6 after every step: everything that can grow stays within its configured limit. Uncommitted entries, message
 * sizes and log length are counted independently from the trace. In-flight windows and pending reads are known only to
 * the member, so its own counts are used.
 */
import type { RaftOptions } from '../../../src/core/options.ts';
import type { TraceEvent } from '../../../src/core/trace.ts';
import { type AppendEntries, entryBytes, type Index, type NodeId } from '../../../src/core/types.ts';
import { defaultSessionLimits, type SessionLimits } from '../../../src/machine/apply/sessions.ts';
import type { ProposalLimits } from '../../../src/member/member-options.ts';
import { overdueMs } from '../../../src/member/receipts/receipt-check.ts';
import { hasUnappliedReceipt, receiptAt } from '../../../src/member/receipts/receipt-log.ts';
import { loggedReceiptIn } from '../../../src/member/receipts/receipt-log.ts';
import type { SnapshotOptions } from '../../../src/member/snapshots/snapshot-options.ts';
import type { MemberRun } from '../cluster/member-run.ts';
import type { Fail } from './violation.ts';

/** The limits that the options of the members set. */
export interface SimulationLimits {
  readonly raft: RaftOptions;
  readonly proposals: ProposalLimits;
  readonly snapshots: SnapshotOptions;
  readonly sessions: SessionLimits;
}

/**
 * The number of snapshot intervals that may pass without a snapshot: one attempt may be abandoned, and the next takes
 * time.
 */
const snapshotsDue = 2;

export class BoundsChecker {
  readonly #fail: Fail;
  readonly #limits: SimulationLimits;
  /** For each member, the index of the last snapshot that it was seen sending to each replica. */
  readonly #sentSnapshots = new WeakMap<MemberRun, Map<NodeId, Index>>();
  /** The total number of entries that leaders have appended. */
  replicated = 0;
  /** How many of them are receipts. */
  receipts = 0;

  constructor(fail: Fail, limits: SimulationLimits) {
    this.#fail = fail;
    this.#limits = limits;
  }

  traced(run: MemberRun, event: TraceEvent): void {
    if ('message' in event && 'snapshot' in event.message && event.message.from === run.id) {
      const sent = this.#sentSnapshots.get(run) ?? new Map<NodeId, Index>();
      this.#sentSnapshots.set(run, sent.set(event.message.to, event.message.snapshot.index));
    }
    switch (event.name) {
      case 'BecomeLeader':
        run.uncommitted.clear();
        break;
      case 'Replicate':
        this.replicated++;
        if (loggedReceiptIn(event.entry) !== null) this.receipts++;
        if (event.entry.kind === 'command') run.uncommitted.add(event.entry.index, entryBytes(event.entry));
        break;
      case 'SendSelfAppend':
        this.#checkUncommitted(run);
        break;
      case 'Commit':
        run.uncommitted.dropTo(event.state.commit);
        break;
      case 'SendAppendEntries':
        if (event.message.kind === 'AppendEntries' && event.message.entries.length > 0) {
          this.#checkAppend(run, event.message);
        }
        break;
      case 'SendInstallSnapshot':
        if (event.message.kind === 'InstallSnapshot') this.#checkPart(run, event.message.data.byteLength);
        break;
      case 'ReadStart':
        this.#checkReads(run);
        break;
      default:
        break;
    }
  }

  /**
   * Checks the leader's limit on uncommitted bytes. A batch is accepted or refused as a whole, and the first batch is
   * accepted regardless of size (R18).
   */
  #checkUncommitted({ id, uncommitted }: MemberRun): void {
    const { maxUncommittedBytes } = this.#limits.raft;
    const { bytes, fresh } = uncommitted;
    uncommitted.fresh = 0;
    if (fresh === 0 || bytes === fresh || bytes <= maxUncommittedBytes) return;
    this.#fail('L6', `${id} has ${bytes} uncommitted bytes, but ${maxUncommittedBytes} are allowed`);
  }

  /**
   * Checks that the in-flight window had capacity for this append, and that the append is within the message size limit
   * (R14, R17).
   */
  #checkAppend({ id, raft }: MemberRun, { to, entries }: AppendEntries): void {
    const { maxMessageBytes, maxInflightMessages, maxInflightBytes } = this.#limits.raft;
    let bytes = 0;
    for (const entry of entries) bytes += entryBytes(entry);
    if (entries.length > 1 && bytes > maxMessageBytes) {
      this.#fail('L6', `${id} sends ${bytes} bytes of entries at once, but ${maxMessageBytes} are allowed`);
    }
    const progress = raft.progressOf(to);
    if (progress?.state !== 'replicate') return;
    const { inflight, inflightBytes } = progress;
    if (inflight >= maxInflightMessages || (inflight > 0 && inflightBytes >= maxInflightBytes)) {
      this.#fail('L6', `${id} sends to ${to}, with ${inflight} appends of ${inflightBytes} bytes in flight`);
    }
  }

  #checkPart({ id }: MemberRun, bytes: number): void {
    const { snapshotPartBytes } = this.#limits.raft;
    if (bytes > snapshotPartBytes) {
      this.#fail('L6', `${id} sends a snapshot chunk of ${bytes} bytes, but ${snapshotPartBytes} are allowed`);
    }
  }

  #checkReads({ id, raft }: MemberRun): void {
    const { maxPendingReads } = this.#limits.raft;
    const { pendingReads } = raft;
    if (pendingReads >= maxPendingReads) this.#fail('L6', `${id} starts a read with ${pendingReads} already pending`);
  }

  /**
   * Handles the expiry of a member's session. With the default limits this is a violation, because no run is that long.
   */
  forgotten(id: NodeId): void {
    if (this.#limits.sessions !== defaultSessionLimits) return;
    this.#fail('L6', `the session of ${id} expired, although the run is too short for the default limits`);
  }

  /** Restarts the count toward the next snapshot, after a member abandoned a snapshot because its disk was full. */
  gaveUpSnapshot(run: MemberRun): void {
    run.sinceSnapshot.clear();
    run.isSnapshotDue = false;
  }

  /** Checks a member's pending commands, sessions, log and snapshot reads. Called after each of its events. */
  settled(run: MemberRun): void {
    const { id, raft, home } = run;
    const { maxPending, maxPendingBytes } = this.#limits.proposals;
    const { pendingCommands: commands, pendingCommandBytes: bytes } = home;
    if (commands > maxPending || (commands > 1 && bytes > maxPendingBytes)) {
      this.#fail('L6', `${commands} commands of ${bytes} bytes wait at ${id}`);
    }
    this.#checkSessions(run);
    if (raft.snapshot !== run.snapshot) this.#checkCompacted(run);
    if (home.isKeepingSnapshot) {
      run.snapshotWrittenAt = home.clock.now();
      run.snapshotWrittenThrough = raft.appliedIndex;
    }
    if (home.isAwaitingReceipt && mayAwaitReceipt(run)) run.snapshotHeldAt = raft.ticks;
    if (raft.appliedIndex !== run.counted) this.#checkSnapshotDue(run);
    if (home.bytesBeingRead > this.#limits.raft.snapshotWindowBytes) this.#checkReading(run);
  }

  /** Checks the limits of the session table. The most recently used session is retained regardless of its size. */
  #checkSessions({ id, home }: MemberRun): void {
    const { sessions, outcomeBytes } = this.#limits.sessions;
    const { size, outcomeBytes: bytes } = home.sessions;
    if (size <= 1 || (size <= sessions && bytes <= outcomeBytes)) return;
    this.#fail('L6', `${id} remembers ${size} sessions, and ${bytes} bytes of outcomes`);
  }

  /**
   * Checks log compaction: once a snapshot is durable, the log retains only a limited tail of the entries that it
   * covers, except while a snapshot is being sent, or its receiver is catching up from it (rule K8).
   */
  #checkCompacted(run: MemberRun): void {
    const { id, raft } = run;
    const { snapshot, startIndex } = raft;
    run.snapshot = snapshot;
    if (snapshot === null) return;
    run.sinceSnapshot.dropTo(snapshot.index);
    const { trailingEntries, trailingBytes } = this.#limits.raft;
    let bytes = 0;
    for (let index = startIndex + 1; index <= snapshot.index; index++) {
      const entry = raft.entryAt(index);
      bytes += entry === undefined ? 0 : entryBytes(entry);
    }
    if (snapshot.index - startIndex <= trailingEntries && bytes <= trailingBytes) return;
    if (startIndex >= Math.min(firstBeingSent(run), this.#firstCatchingUp(run))) return;
    if (bytes <= snapshot.bytes && isDownloadingEntries(run, snapshot.index)) return;
    this.#fail('L6', `${id} keeps ${snapshot.index - startIndex} entries, ${bytes} bytes, that its snapshot covers`);
  }

  /** Returns the lowest index that a replica has reached from a snapshot of this member; infinity if there is none. */
  #firstCatchingUp(run: MemberRun): Index {
    const { progress, subscribers } = run.raft.status();
    let first = Number.POSITIVE_INFINITY;
    for (const [id, snapshotIndex] of this.#sentSnapshots.get(run) ?? []) {
      for (const index of [progress.get(id)?.match, subscribers.get(id)?.commit]) {
        if (index !== undefined) first = Math.min(first, Math.max(index, snapshotIndex));
      }
    }
    return first;
  }

  /** Checks that a snapshot is being written once enough entries have been applied since the last one. */
  #checkSnapshotDue(run: MemberRun): void {
    const { id, raft, home } = run;
    const { appliedIndex, snapshot } = raft;
    // Entries that came with a snapshot were not applied.
    for (let index = Math.max(run.counted, snapshot?.index ?? 0) + 1; index <= appliedIndex; index++) {
      const entry = raft.entryAt(index);
      run.sinceSnapshot.add(index, entry === undefined ? 0 : entryBytes(entry));
    }
    run.counted = appliedIndex;
    const { entries, bytes } = this.#limits.snapshots;
    const { count, bytes: size } = run.sinceSnapshot;
    const bytesDue = snapshotsDue * Math.max(bytes, snapshot?.bytes ?? 0);
    const wasDue = run.isSnapshotDue;
    run.isSnapshotDue = count >= snapshotsDue * entries || size >= bytesDue;
    // Fail only on the second check: the last applied entry may be observed before the machine has received it.
    if (!run.isSnapshotDue || !wasDue || home.isOutdated === true) return;
    if (firstBeingSent(run) < Number.POSITIVE_INFINITY) {
      run.snapshotHeldAt = raft.ticks;
      return;
    }
    // After such a wait, the snapshot starts at the member's next tick. An idle member ticks once per election timeout.
    if (home.isKeepingSnapshot || raft.ticks - run.snapshotHeldAt <= this.#limits.raft.electionTicks) return;
    this.#fail(
      'L6',
      `${id} has applied ${count} entries, ${size} bytes, since its last snapshot, and takes no new one`,
    );
  }

  /**
   * Checks the bytes of snapshot reads in flight: one window per member receiving a snapshot, plus one chunk for
   * restoring.
   */
  #checkReading({ id, raft, home }: MemberRun): void {
    const { snapshotWindowBytes, snapshotPartBytes } = this.#limits.raft;
    let windows = 1;
    const { progress, subscribers } = raft.status();
    for (const { pendingSnapshot } of [...progress.values(), ...subscribers.values()]) {
      if (pendingSnapshot !== null) windows++;
    }
    const allowed = windows * Math.max(snapshotWindowBytes, snapshotPartBytes) + ownPartBytes;
    if (home.bytesBeingRead > allowed) {
      this.#fail('L6', `${id} reads ${home.bytesBeingRead} bytes of snapshots at once, but ${allowed} are allowed`);
    }
  }
}

/** Returns whether a replica needs all of the retained entries up to `end` (rule K8). */
function isDownloadingEntries({ raft }: MemberRun, end: Index): boolean {
  const { progress, subscribers } = raft.status();
  const reached = [
    ...[...progress.values()].map(({ match }) => match),
    ...[...subscribers.values()].map(({ commit }) => commit),
  ];
  return raft.startIndex < end && reached.includes(raft.startIndex);
}

/** The size in bytes of the chunks in which a snapshot is read into the machine. */
const ownPartBytes = 60 * 1024;

/**
 * Returns the lowest index of a snapshot being sent to a replica, from which the log is retained; infinity if none is
 * being sent.
 */
function firstBeingSent({ raft }: MemberRun): Index {
  let first = Number.POSITIVE_INFINITY;
  const { progress, subscribers } = raft.status();
  for (const { pendingSnapshot } of [...progress.values(), ...subscribers.values()]) {
    if (pendingSnapshot !== null) first = Math.min(first, pendingSnapshot);
  }
  return first;
}

/**
 * Returns whether a staged snapshot may still wait (C43): until its receipt is overdue, and then while the log has an
 * unapplied receipt and no applied one names its state or a later one.
 */
function mayAwaitReceipt({ raft, home, snapshotWrittenAt, snapshotWrittenThrough }: MemberRun): boolean {
  if (home.clock.now() - snapshotWrittenAt <= overdueMs) return true;
  for (let position = snapshotWrittenThrough + 1; position <= raft.appliedIndex; position++) {
    if ((receiptAt(raft, position)?.index ?? 0) >= snapshotWrittenThrough) return false;
  }
  return hasUnappliedReceipt(raft);
}
