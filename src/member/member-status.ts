/** A member's status as plain data, and the listener through which a member reports changes to its host. */
import type { Raft } from '../core/raft.ts';
import type { RaftStatus } from '../core/status.ts';
import type { Entry, Index, NodeId, Term } from '../core/types.ts';
import type { RaftError } from '../errors.ts';
import type { ReplicatedMachine } from '../machine/replicated-machine.ts';
import type { Durability, Storage } from '../storage/storage.ts';
import type { Applier } from './applier.ts';
import type { Autopilot, AutopilotStatus } from './membership/autopilot.ts';
import type { CommandVersions } from './commands/command-versions.ts';
import type { DueStatus } from './commands/due-requests.ts';
import type { PeerReports, PeerStatus } from './peer-reports.ts';
import type { Proposals } from './commands/proposals.ts';
import type { ReplayCheck } from './snapshots/replay-check.ts';
import type { Snapshots } from './snapshots/snapshots.ts';
import type { Receipts } from './receipts/receipts.ts';

type ReplicaStatus = Pick<
  RaftStatus,
  'id' | 'role' | 'term' | 'leader' | 'commit' | 'applied' | 'durable' | 'lastIndex'
>;

/** The status of the local member, as plain data. */
export interface MemberStatus extends ReplicaStatus {
  /** Which failures the entries acknowledged by this member survive. */
  readonly durability: Durability;
  /** Why this member cannot persist data now, worded for end users; absent if storage works. */
  readonly storageProblem?: string;
  /**
   * Why commands fail with VERSION_NOT_IN_FORCE, worded for end users: the group still runs an earlier machine version,
   * to which they cannot be converted. Absent otherwise.
   */
  readonly versionProblem?: string;
  /** All members, sorted by id. */
  readonly members: readonly PeerStatus[];
  /**
   * The clock skew in milliseconds: how far this computer's wall clock is ahead of most connected members, or negative
   * if it is behind. Null unless the skew exceeds one minute. Expiry times in machines are unaffected, but dates from
   * this computer are wrong.
   */
  readonly clockOffsetMs: number | null;
  /** How many more voters can fail before the group loses its quorum, as reported by the leader; null if unknown. */
  readonly votersToSpare: number | null;
  /**
   * The status of the autopilot, which chooses the voters. Null unless this member is the leader and has it enabled.
   */
  readonly autopilot: AutopilotStatus | null;
  /** The number of commands proposed on this member whose outcome is not yet known. */
  readonly pending: number;
  /**
   * Why this member has stopped applying commands; null normally. UPGRADE_REQUIRED: the group runs a machine version
   * that this code does not know. MACHINE_EXHAUSTED: the machine ran out of stack or memory. DIVERGED: the local state
   * differs from the group's. The member then no longer updates its state, proposes or reads, but still stores the log
   * and votes.
   *
   * MIGRATION_FAILED: `migrate` throws for the group's state. `state` is stale and reads reject until it succeeds.
   */
  readonly halted: RaftError | null;
  /** The progress of loading a snapshot, from 0 to 1; null if none is being loaded. */
  readonly loading: number | null;
  /**
   * How many bytes of a snapshot have been received from another member, and its size; null if none is being received.
   * It stays set while the transfer is interrupted.
   */
  readonly download?: { readonly receivedBytes: number; readonly totalBytes: number } | null | undefined;
  /**
   * SNAPSHOT_FAILED while the machine cannot serialize its state, which prevents log compaction. STORAGE_CORRUPT or
   * STORAGE_FAILED while the stored snapshot is unreadable and has not been replaced yet. Otherwise null.
   */
  readonly snapshotError: RaftError | null;
  /**
   * DUE_FAILED while no scheduled command runs, because one was rejected or is due again, or the machine's `due`
   * throws. Absent otherwise.
   */
  readonly dueError?: RaftError;
  /**
   * Present if this member's state at `index` differs from the one that an author's receipt names, or from the one that
   * it had before it restarted. The index is 0 for the initial state. `message` names the likely causes.
   *
   * `isRefused` means that the commands were sealed, so the member has halted with DIVERGED, and keeps its data.
   * Another member's state, the right rules or `group.acceptReplay()` end that. Otherwise the member keeps running.
   */
  readonly replayDifference?: { readonly index: Index; readonly message: string; readonly isRefused: boolean };
  /** The error that stopped this member; null while it is running. */
  readonly stopped: RaftError | null;
}

/** The components from which the status is read. @internal */
export interface StatusSources {
  readonly id: NodeId;
  readonly raft: Raft;
  readonly storage: Pick<Storage, 'durability' | 'problem'>;
  readonly machine: Pick<ReplicatedMachine<unknown, unknown, unknown>, 'hasState' | 'stateError'>;
  readonly applier: Pick<Applier<unknown, unknown, unknown>, 'refusal'>;
  readonly versions: Pick<CommandVersions, 'problem'>;
  readonly due: Pick<DueStatus, 'error'>;
  readonly replayCheck: Pick<ReplayCheck, 'difference'> | null;
  readonly receipts: Pick<Receipts, 'difference'>;
  readonly peers: PeerReports;
  readonly peerServices: {
    readonly autopilot: Pick<Autopilot, 'status'>;
    readonly haltNotices: { readonly isLeaderHalted: boolean };
  };
  readonly proposals: Pick<Proposals<unknown>, 'pending'>;
  readonly snapshots: Pick<Snapshots, 'loading' | 'download' | 'error' | 'damage'>;
}

/** Every field of `MemberStatus` except `members`. An absent optional field is `undefined`. @internal */
export type StatusFields = { readonly [Name in Exclude<keyof MemberStatus, 'members'>]: MemberStatus[Name] };

/**
 * Reads the fields of the status. `ChangeNotifier` calls this after every event and compares the fields with `===`, so
 * each must be cheap to read, and an object must be replaced when, and only when, its content changes.
 * @internal
 */
export function statusFields(sources: StatusSources, stopped: RaftError | null): StatusFields {
  const { id, raft, storage, machine, applier, versions, peers, peerServices, proposals, snapshots } = sources;
  return {
    id,
    role: raft.isCaretaker ? 'follower' : raft.role,
    term: raft.term,
    leader: workingLeader(sources),
    commit: raft.commit,
    applied: raft.appliedIndex,
    durable: raft.durableIndex,
    lastIndex: raft.lastIndex,
    durability: storage.durability,
    storageProblem: storage.problem ?? undefined,
    versionProblem: machine.hasState ? versions.problem : undefined,
    clockOffsetMs: peers.clockSkew.offsetMs,
    votersToSpare: peers.votersToSpare,
    autopilot: peerServices.autopilot.status,
    pending: proposals.pending,
    halted: applier.refusal ?? machine.stateError,
    loading: snapshots.loading,
    download: snapshots.download,
    snapshotError: snapshots.error ?? snapshots.damage.error,
    dueError: sources.due.error ?? undefined,
    replayDifference: sources.replayCheck?.difference ?? sources.receipts.difference,
    stopped,
  };
}

/** Returns the complete status, without the optional fields that are absent. @internal */
export function memberStatus(sources: StatusSources, stopped: RaftError | null): MemberStatus {
  const { storageProblem, versionProblem, dueError, replayDifference, ...fields } = statusFields(sources, stopped);
  return {
    ...fields,
    ...(storageProblem !== undefined && { storageProblem }),
    ...(versionProblem !== undefined && { versionProblem }),
    ...(dueError !== undefined && { dueError }),
    ...(replayDifference !== undefined && { replayDifference }),
    members: withoutHaltedLeader(sources),
  };
}

/** Returns the leader that applications see. A halted one accepts no commands, so it is none (C31). @internal */
export function workingLeader({ raft, peerServices }: Pick<StatusSources, 'raft' | 'peerServices'>): NodeId | null {
  return peerServices.haltNotices.isLeaderHalted ? null : (raft.contact?.leader ?? null);
}

/** Returns the status of every member, with each report as its sender's own status shows it. */
function withoutHaltedLeader({ raft, peers, peerServices }: StatusSources): PeerStatus[] {
  const haltedLeader = peerServices.haltNotices.isLeaderHalted ? raft.contact?.leader : undefined;
  return peers.list().map((member) => {
    const { report } = member;
    if (!report?.leader || (report.leader !== haltedLeader && !peers.hasHalted(report.leader))) return member;
    return { ...member, report: { ...report, role: 'follower', leader: null } };
  });
}

/** A checksum of the state, for comparing members. Returned by `Group.digest`. */
export interface GroupStateDigest {
  /** The index of the last log entry applied to the state. */
  readonly index: Index;
  /** The machine version that determines the shape of the state. */
  readonly version: number;
  /** The checksum, as eight hexadecimal digits. */
  readonly digest: string;
}

/** How far a member has applied its log. */
export interface LogProgress {
  readonly applied: Index;
  readonly commit: Index;
  /** Each session, with the sequence number of its last proposal that took effect. */
  readonly sessions: readonly (readonly [session: string, last: number])[];
}

/** A log entry with its command decoded. */
export interface LogEntry<Command> {
  readonly index: Index;
  readonly term: Term;
  readonly committed: boolean;
  /**
   * The decoded application command; null if it cannot be decoded, and for other entries, such as an upgrade or the
   * no-op that a new leader appends.
   */
  readonly command: Command | null;
}

/**
 * Returns up to `count` entries from the end of the log, oldest first.
 * @param commandOf decodes the command of an entry; returns null for an entry without a command
 */
export function logTail<Command>(
  raft: Raft,
  count: number,
  commandOf: (entry: Entry) => Command | null,
): LogEntry<Command>[] {
  const { lastIndex, commit } = raft;
  const tail: LogEntry<Command>[] = [];
  for (let index = Math.max(1, lastIndex - count + 1); index <= lastIndex; index++) {
    const entry = raft.entryAt(index);
    if (entry === undefined) continue;
    tail.push({ index, term: entry.term, committed: index <= commit, command: commandOf(entry) });
  }
  return tail;
}

/**
 * Receives a member's notifications. State and status changes are batched, and reported after the event that caused
 * them.
 */
export interface MemberListener {
  /** Called when `Member.state` has changed. */
  stateChanged(): void;
  statusChanged(): void;
  /**
   * Called once, when all entries stored as committed have been applied. A sole voter has by then also become the
   * leader and committed its whole log.
   */
  started?(): void;
  /**
   * Called when another instance of this member has taken over its store.
   * @returns true if a replacement replica takes over the pending proposals, so that this member only retires; false to
   *   stop it with an error
   */
  storeTaken?(): boolean;
  /**
   * Called when this member's store turns out to be cloned or rolled back.
   * @returns true if a replacement replica takes over the pending proposals, so that this member only retires; false to
   *   stop it with an error
   */
  storeOutdated?(): boolean;
  /** Called after the machine was restored from a snapshot at `index`, skipping the individual entries up to it. */
  restored?(index: Index): void;
}
