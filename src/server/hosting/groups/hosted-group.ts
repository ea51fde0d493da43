/**
 * Maintains one loaded group: requests leadership for the server's member, hands the group over when it grows too
 * large, reports why it cannot commit, and detects that the server has lost its own copy.
 */
import type { Clock } from '../../../clock.ts';
import type { GroupStatus } from '../../../group/status.ts';
import { haveSameHost, hostOf } from '../../../ids.ts';
import { type LogOnlyGroup, demotedRetryMs, handOver, isRefusedAsDemoted, shouldLead } from './leadership.ts';
import type { GroupReplica } from '../../../host/group-replica.ts';
import { isPartialLog } from '../recovery/partial-log.ts';
import type { RecoveryPeers } from '../recovery/recovery-peers.ts';
import type { RightsCheckpoint } from '../catalog/checkpoint.ts';
import type { FeedRetention } from './feed-retention.ts';
import type { GroupIndex, IndexEntry } from '../catalog/group-index.ts';
import { type ServerSettings, suggestCommand } from '../catalog/server-settings.ts';
import { listDevices } from './mismatch-log.ts';
import type { SizeLimit } from './size-limit.ts';
import type { SnapshotIntake } from './snapshot-intake.ts';
import { tableOf } from '../../../features/access-control/member/access-policy.ts';
import type { ProblemCause } from './readiness.ts';

export interface GroupProblem {
  readonly cause: ProblemCause;
  /** A description and remedy for the operator's log. */
  readonly advice: string;
  /** Replaces `advice` in the log, if that has a figure whose every change would be logged. */
  readonly logLine?: string;
  /** What the group's users can do about it. */
  readonly userMessage?: string;
}

const leadershipRetryMs = 10_000;
/** How long a group must lack a quorum before that is reported. Short gaps are normal as pages open and close. */
export const stuckMs = 30_000;

const rightsKeyOf = (member: GroupReplica['member']): string => `${member.machineVersion} ${tableOf(member)?.changes}`;

interface HostedGroupInit {
  readonly group: LogOnlyGroup;
  readonly replica: () => GroupReplica | null;
  readonly clock: Clock;
  readonly feeds: FeedRetention;
  readonly recovery: RecoveryPeers;
  readonly intake: SnapshotIntake;
  readonly size: SizeLimit;
  readonly deps: { readonly settings: ServerSettings; readonly index: GroupIndex };
}

/**
 * It lasts for one load of the group, and persists nothing. The group counts as having no quorum from the load until a
 * `tick` finds one.
 *
 * Invariants:
 *
 * - Leadership is not requested while the server `isLeaving`, or while the size verdict is not `fits`.
 * - At most one handover runs at a time.
 * - `newCheckpoint` returns nothing from a clone, and nothing that is ahead of the durable log.
 */
export class HostedGroup {
  readonly group: LogOnlyGroup;
  readonly feeds: FeedRetention;
  readonly recovery: RecoveryPeers;
  readonly intake: SnapshotIntake;
  readonly size: SizeLimit;
  readonly #replica: () => GroupReplica | null;
  readonly #clock: Clock;
  readonly #deps: HostedGroupInit['deps'];
  #nextRequestAt = Number.NEGATIVE_INFINITY;
  #noQuorumSince: number | null;
  /** Identifies the last checkpoint that `newCheckpoint` has returned. */
  #checkpointed = '';
  #reportedDamage: Error | null = null;
  #handingOver: Promise<boolean> | null = null;
  /** Whether the server is shutting down. The member then does not request leadership. */
  isLeaving = false;

  constructor({ group, replica, clock, feeds, recovery, intake, size, deps }: HostedGroupInit) {
    this.#deps = deps;
    this.size = size;
    this.intake = intake;
    this.recovery = recovery;
    this.group = group;
    this.feeds = feeds;
    this.#replica = replica;
    this.#clock = clock;
    this.#noQuorumSince = clock.now();
  }

  /**
   * Checks on every status change whether to request leadership, until this member is the leader. This is faster than
   * waiting for `tick`, and until then the group depends on the page that leads.
   */
  leadSoon(): void {
    const stop = this.group.on('status', (status) => {
      if (status.member.role === 'leader') stop();
      else this.#leadIfDue(status);
    });
  }

  /**
   * Requests leadership from a page, at most once per `leadershipRetryMs`. The server should lead because all pages
   * reach it.
   */
  #leadIfDue(status: GroupStatus): void {
    const now = this.#clock.now();
    if (this.isLeaving || this.size.verdict.kind !== 'fits') return;
    if (now < this.#nextRequestAt || !shouldLead(status, true)) return;
    this.#nextRequestAt = now + leadershipRetryMs;
    this.group.members
      .transferLeadership(this.group.memberId, { timeoutMs: leadershipRetryMs })
      .catch((error: unknown) => {
        if (isRefusedAsDemoted(error)) this.#nextRequestAt = now + demotedRetryMs;
      });
  }

  /** Tracks the quorum and requests leadership if that is due. Call it about once per second. */
  tick(status: GroupStatus): void {
    this.#noQuorumSince = status.quorum.reached ? null : (this.#noQuorumSince ?? this.#clock.now());
    if (status.quorum.reached) this.recovery.reset();
    this.#leadIfDue(status);
  }

  /**
   * Whether the group follows the server's clock, and so must not be handed to a page (C16). The log says whether
   * it has `due`, so the answer does not depend on the machines that this process has.
   */
  get staysWithServer(): boolean {
    const { settings, index } = this.#deps;
    if (!settings.keepsVote || !index.hasBackendGroup) return false;
    const dueSince = this.#replica()?.member.components.machine.running.dueSince ?? null;
    return settings.serverTime === true || dueSince !== null;
  }

  /** Its author would repeat it only after the restart, when a member that differs may have written (C41). */
  appendHeldReceipt(): void {
    const components = this.#replica()?.member.components;
    components?.driver.react(() => components.receipts.held.release());
  }

  /**
   * Transfers leadership to a connected voter if this member leads, unless the group `staysWithServer`. Resolves to
   * false if that fails or no other voter is connected. Concurrent calls share one attempt. See `leadership.ts`.
   */
  handOver(): Promise<boolean> {
    return (this.#handingOver ??= handOver(this.group, () => !this.staysWithServer)
      .catch(() => false)
      .finally(() => (this.#handingOver = null)));
  }

  /** Like `handOver`, for a member that keeps running. It does not request leadership for `leadershipRetryMs`. */
  yieldLeadership(): Promise<boolean> {
    this.#nextRequestAt = this.#clock.now() + leadershipRetryMs;
    return this.handOver();
  }

  get sizeProblem(): GroupProblem | null {
    const explanation = this.size.explain(this.staysWithServer);
    return explanation && { cause: 'too-large', ...explanation };
  }

  /** A description and remedy while the group time stands still (C16). The group can commit meanwhile. */
  get clockAdvice(): string | undefined {
    const time = this.#replica()?.member.timePausedAt ?? null;
    if (time === null) return undefined;
    // Unlike `toISOString`, this does not throw for a time beyond the range of dates.
    const date = new Date(time).toUTCString();
    const remedy = 'Correct the clock. If it is right, wait, or copy the state to a new group';
    return `its time is ahead of the server's clock, so no deadline passes until ${date}. ${remedy}`;
  }

  /** Whether any page is connected, whether or not it is a member. */
  get hasPeers(): boolean {
    return this.#replica()?.connections.links[Symbol.iterator]().next().done === false;
  }

  get linkCount(): number {
    return [...(this.#replica()?.connections.links ?? [])].length;
  }

  /** Whether the server's member has no log entries yet. */
  get isEmpty(): boolean {
    return this.#replica()?.member.isEmpty ?? true;
  }

  /** The group's machine version if the group has access control, else null. */
  get controlledVersion(): number | null {
    const member = this.#replica()?.member;
    return tableOf(member)?.isEnabled === true ? (member?.machineVersion ?? null) : null;
  }

  /** Whether the store is a clone or was rolled back, for example to a volume snapshot, and must not vote (I3). */
  get isClone(): boolean {
    const replica = this.#replica();
    // After a clone is detected, `group` still shows the retired member while an in-memory replica owns the links.
    return replica !== null && (replica.isCopy || replica.member.id !== this.group.status().member.id);
  }

  /**
   * Whether the members would accept a recovery by this server. With access control, they must know its host key (P14),
   * or a former one (P43).
   */
  get mayRecover(): boolean {
    const table = tableOf(this.#replica()?.member);
    const hosts = [hostOf(this.group.memberId), ...this.#deps.index.formerKeys.identities.map(({ host }) => host)];
    return table?.isEnabled !== true || hosts.some((host) => table.mayRecover(host));
  }

  /**
   * Returns whether the group is waiting for the vote of this server's previous member, whose store is lost, and this
   * server can recover it. With access control, browsers accept a recovery only from a server that they know (P14).
   */
  awaitsLostMember({ quorum, member: { id, members } }: GroupStatus, { restore }: IndexEntry): boolean {
    const replica = this.#replica();
    if (quorum.reached || replica === null) return false;
    // An imported log that conflicts with a browser's is a branch to merge. Any other may be a running server's clone.
    if (this.isClone) return restore === 'imported' && (this.recovery.table?.mayRecover(hostOf(id)) ?? true);
    if (replica.member.isEmpty) return false;
    const { generation } = this.recovery;
    if (isPartialLog(generation, replica.member.components.raft.lastIndex, members.length > 0)) return false;
    if (!this.mayRecover) return false;
    if (restore === 'awaited' || members.some(({ isSelf, kind }) => isSelf && kind === 'voter')) return false;
    return restore === 'imported' || members.some((peer) => peer.kind === 'voter' && haveSameHost(peer.id, id));
  }

  /** Whether `newCheckpoint` would return a checkpoint. */
  get hasNewCheckpoint(): boolean {
    const member = this.#replica()?.member;
    if (typeof member?.machineVersion !== 'number') return false;
    if (rightsKeyOf(member) === this.#checkpointed || this.isClone) return false;
    // After a crash, a checkpoint beyond the stored log would look like a rollback.
    return member.status().durable >= member.appliedIndex;
  }

  /**
   * Returns a checkpoint of the applied state if its permissions or version have changed since the last call, or null.
   */
  newCheckpoint(): Omit<RightsCheckpoint, 'generation'> | null {
    const member = this.#replica()?.member;
    if (typeof member?.machineVersion !== 'number' || !this.hasNewCheckpoint) return null;
    const { machineVersion: version, appliedIndex: index } = member;
    const table = tableOf(member);
    this.#checkpointed = rightsKeyOf(member);
    return { index, version, table: table?.isEnabled === true ? table.encode() : null };
  }

  /** Whether the stored snapshot is unreadable. The group then stays loaded, because it might not load again. */
  get isDamaged(): boolean {
    return Boolean(this.#replica()?.member.components.snapshots.damage.error);
  }

  /** Returns a problem if the stored snapshot is unreadable, or has been since the last call. */
  pollDamage(): GroupProblem | null {
    const error = this.#replica()?.member.components.snapshots.damage.lastError ?? null;
    if (error === null || (error === this.#reportedDamage && !this.isDamaged)) return null;
    this.#reportedDamage = error;
    const remedy = 'The server copies one from the next browser with write access. Keep it running, and check the disk';
    return { cause: 'group-failed', advice: `${error.message} (${error.code}). ${remedy}` };
  }

  /**
   * Returns why the group has no quorum. Returns null if it has one, or has lacked one for less than `stuckMs` and does
   * not await a restore.
   */
  problem(status: GroupStatus, { restore }: IndexEntry, settings: ServerSettings): GroupProblem | null {
    if (this.#noQuorumSince === null) return null;
    if (restore === 'awaited') {
      return { cause: 'needs-restore', advice: 'clients are waiting for it, and it has not been restored yet' };
    }
    if (this.#clock.now() - this.#noQuorumSince < stuckMs) return null;
    const recover = `run: ${suggestCommand(settings, 'recover', this.group.id)}`;
    const { unresponsive } = this.recovery;
    if (unresponsive.length > 0) {
      const waiting = `its recovery waits for the logs of these connected devices: ${unresponsive.join(', ')}`;
      return { cause: 'no-majority', advice: `${waiting}. To continue without them, ${recover}` };
    }
    const { outdatedWriters } = this.recovery.context.attachment;
    if (outdatedWriters.length > 0) {
      const advice = `it has no quorum, and these devices must reload an updated page: ${listDevices(outdatedWriters)}`;
      return { cause: 'no-majority', advice };
    }
    if (status.cause?.kind === 'version-mismatch') {
      return {
        cause: 'no-majority',
        advice: 'it has no quorum, because its pages refuse this release. Update the server',
      };
    }
    if (this.isClone) {
      const advice = `its store was cloned or rolled back. If no other server hosts the group, ${recover}`;
      return { cause: 'no-majority', advice };
    }
    const remedy = `If none will come back, run: ${suggestCommand(settings, 'restore', 'BACKUP_FILE')}`;
    if (this.isEmpty) {
      const advice = `this server has only its invite, and waits for a browser that has its data. ${remedy}`;
      return { cause: 'no-data', advice };
    }
    if (status.member.members.length === 0) {
      const advice = `this server has only the start of its log, and waits for a browser that has the rest. ${remedy}`;
      return { cause: 'no-data', advice };
    }
    const missing = status.quorum.missing.join(', ') || 'none';
    return {
      cause: 'no-majority',
      advice: `it has no quorum (offline voters: ${missing}). If they will not come back, ${recover}`,
    };
  }
}
