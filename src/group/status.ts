/**
 * Implements `group.status()`: the health of a group as plain data. It reports three things separately: which members
 * this tab is connected to, whether the group can commit, and how durable committed data is.
 */
import type { BrowserApi } from '../browser-requests.ts';
import type { SeparateSide } from '../transport/messages.ts';
import { separateSideSentences } from './split.ts';
import { version } from '../../signaling-server/version.ts';
import { neededToCommit } from '../core/two-voters.ts';
import type { NodeId } from '../core/types.ts';
import type { GroupId } from '../ids.ts';
import { isLogOnly } from '../machine/log/log-command.ts';
import type { RaftError } from '../errors.ts';
import type { MemberStatus } from '../member/member-status.ts';
import type { PeerStatus } from '../member/peer-reports.ts';
import type { SignalingStatus } from '../transport/transport.ts';
import { describeCause, haltedVoters } from './cause-sentences.ts';
import type { Cause, Connectivity } from './cause.ts';
import { browserCause, type CauseReplica, clockCause, connectionCause, groupCause } from './find-cause.ts';
import type { GroupFacts } from './group-facts.ts';
import type { SomeReplica } from './replica.ts';
import type { UnusedInvite } from './users.ts';

/** Progress information, passed to the `waiting` callback while a group is being opened. */
export interface Waiting extends SignalingStatus {
  /** The number of connected members, including this one. */
  readonly present: number;
  /** Why the call is waiting, worded for end users. */
  readonly reason: string;
}

/** Receives the progress of a call that opens a group. `cause` is the machine-readable form of `why.reason`. */
export type WaitingListener = (why: Waiting, cause: Cause) => void;

/** This tab's connections to the other members. A frozen tab still appears connected for a few seconds. */
export interface LinkStatus {
  /** The other members that this tab is connected to. */
  readonly connected: readonly NodeId[];
  /** The other members that this tab is not connected to, except those that have signed out. */
  readonly missing: readonly NodeId[];
}

/** Whether the group has a quorum: a leader that is in contact with a majority of the voters. */
export interface QuorumStatus {
  /** Whether the group can commit commands, as far as this tab knows. */
  readonly reached: boolean;
  /** When `reached` last changed, in milliseconds since the Unix epoch. */
  readonly since: number;
  /** The voters in `link.missing`. The group may still have a quorum without them. */
  readonly missing: readonly NodeId[];
}

/** The status of the server (`flotilla serve`) that hosts the group, so that it stays available without browsers. */
export interface ServerStatus {
  /** Whether the server hosts the group, is its leader, and would retain a quorum if every browser closed now. */
  readonly isHosted: boolean;
  /**
   * Why the last request to host the group failed: the server refused it or could not be reached. Null if the server
   * accepted the group, or the first request is still pending. It can name the server's options, so show end users
   * `status().problem` instead.
   */
  readonly problem: string | null;
  /**
   * Present while the server hibernates or is waking up. The group counts as available, because a command or a read
   * wakes the server. `status().member` has no leader meanwhile.
   */
  readonly isHibernating?: true;
}

/** The health of a group as seen from this tab. Returned by `group.status()`. */
export interface GroupStatus extends GroupFacts {
  /**
   * The Flotilla version running in this tab; include it in bug reports. Always set at runtime. It is optional in the
   * type only so that tests can construct a status without it.
   */
  readonly version?: string;
  /** Which members this tab is connected to. */
  readonly link: LinkStatus;
  /** Whether the group can currently commit commands. */
  readonly quorum: QuorumStatus;
  /**
   * Why this tab's commands wait; absent if they do not. Set while the group has no quorum, while this tab is loading
   * the state, and when the group has made no progress for three seconds, as when the server's disk is full.
   * It also tells why scheduled commands are late.
   */
  readonly cause?: Cause;
  /** `cause` as an English sentence for end users; null if there is no cause. */
  readonly noLeader: string | null;
  /**
   * The one English sentence that an end user should see now; absent if nothing is wrong. Unlike `noLeader`, it also
   * covers problems during which commands still commit, such as an unreachable signaling server.
   */
  readonly problem?: string;
  /** The ids of the groups reported by `conflict` events. Includes this group's own id after RECOVERED_TWICE. */
  readonly conflicts: readonly GroupId[];
  /**
   * The status of the hosting server. Undefined if no server is configured, or if this browser has only the group's
   * read-only secret, as after joining a group without access control through `readOnlyInvite`.
   */
  readonly server?: ServerStatus;
  /**
   * With access control: present if this tab has opened a link for a role that the user lacks, or another user's device
   * link, in a browser that had already joined. It appears up to three seconds after the group opens.
   */
  readonly unusedInvite?: UnusedInvite;
}

export interface HibernationStatus {
  /** While the group's server hibernates: the last status with a link to it. The group then counts as available. */
  readonly beforeHibernation?: GroupStatus | undefined;
}

/**
 * Why a server that responds does not have its group. After `lost`, its operator may restore the group, or a user may
 * call `group.recover`. After `deleted`, the server refuses the group permanently.
 */
export type ServerLoss = 'lost' | 'deleted';

/** What a feature knows about the server's hosting of the group. */
export interface HostingStatus extends Pick<ServerStatus, 'isHosted' | 'problem'> {
  /** Replaces `problem` for end users. */
  readonly userProblem?: string;
  readonly loss?: ServerLoss;
  /** Set if the server at the group's address is not the one whose vote the group needs. */
  readonly isReplaced?: true;
}

/** The inputs to `groupStatus` that do not come from the replica. */
interface StatusInputs
  extends Connectivity, HibernationStatus, Pick<GroupStatus, 'storage' | 'conflicts' | 'unusedInvite'> {
  readonly server?: HostingStatus;
  readonly overdueApi?: BrowserApi | undefined;
  /** Tells end users of a separate history that `Group.split` cannot describe. */
  readonly splitProblem?: string | undefined;
  readonly separateSide?: SeparateSide | undefined;
  readonly hasPendingCommands?: () => boolean;
  readonly quorum: Pick<QuorumStatus, 'reached' | 'since'>;
  /** The current time, in milliseconds since the Unix epoch. */
  readonly now: number;
}

export function groupStatus(
  replica: CauseReplica & SomeReplica<'status' | 'isLeaderHalted'>,
  {
    storage,
    quorum,
    conflicts,
    server,
    now,
    beforeHibernation,
    overdueApi,
    hasPendingCommands,
    unusedInvite,
    splitProblem,
    separateSide,
    ...connectivity
  }: StatusInputs,
): GroupStatus {
  const own = replica.member.status();
  const member = replica.resyncError ? { ...own, ...haltOfResync(replica.resyncError, own.applied) } : own;
  const { stopped, durability, storageProblem, versionProblem } = member;
  const phase = stopped !== null ? 'stopped' : replica.hasJoined ? 'running' : 'joining';
  const seen = replica.reviewPeers(member);
  const stored = { durability, ...(storageProblem !== undefined && { storageProblem }), storage };
  const versions = versionProblem === undefined ? {} : { versionProblem };
  const facts: GroupFacts = {
    phase,
    ...signalingStatus(connectivity),
    member,
    ...stored,
    ...versions,
    stopped,
    ...seen,
  };
  const { mismatch } = connectivity;
  const connection = connectionCause(connectivity);
  const apparent = groupCause(replica, facts, connection, server?.problem, connectivity);
  // In a group that works, a command can still wait for this tab's outbox or for its signature.
  const delaysCommands = (overdueApi === 'storage' || overdueApi === 'crypto') && hasPendingCommands?.() === true;
  const isWaiting = apparent !== undefined || delaysCommands;
  const cause = isWaiting ? (browserCause(overdueApi, apparent) ?? apparent) : undefined;
  const serverProblem = server?.userProblem ?? server?.problem ?? undefined;
  const others = member.members.filter(({ isSelf }) => !isSelf);
  const absent = new Set(seen.absent.map(({ id }) => id));
  const missing = others.filter(({ id }) => absent.has(id));
  const missingVoters = idsOf(missing.filter(({ kind }) => kind === 'voter'));
  const awaitsSuccessor = cause?.kind === 'electing' && replica.member.isLeaderHalted;
  const sentence = awaitsSuccessor ? haltedVoters : cause ? describeCause(cause, now) : null;
  const status: GroupStatus = {
    version,
    ...facts,
    link: { connected: idsOf(others.filter(({ connected }) => connected)), missing: idsOf(missing) },
    quorum: { ...quorum, missing: missingVoters },
    ...(cause && { cause }),
    noLeader: cause?.kind === 'not-hosted' ? (serverProblem ?? null) : sentence,
    conflicts,
    ...(unusedInvite && { unusedInvite }),
    ...(server && { server: { problem: server.problem, isHosted: server.isHosted && canServerContinueAlone(member) } }),
  };
  const shown = beforeHibernation === undefined ? status : asAvailable(status, beforeHibernation, clockCause(replica));
  const problem = mainProblem(shown, connection, serverProblem, { splitProblem, separateSide, mismatch });
  return problem === undefined ? shown : { ...shown, problem };
}

/** The causes that delay only scheduled commands. */
const scheduleCauses: readonly Cause['kind'][] = ['due-waiting', 'due-backlog', 'clock-behind'];

/** The causes that keep a tab from the signaling server even without a failed attempt to connect. */
const isolatingCauses: readonly Cause['kind'][] = ['offline', 'no-webrtc', 'not-loaded'];

/**
 * Chooses `status().problem`: what has ended the group in this tab, else what blocks the user's commands, else a
 * warning.
 * @param connection the result of `connectionCause`
 * @param serverProblem `server.problem`, worded for end users
 */
function mainProblem(
  status: GroupStatus,
  connection: Cause | undefined,
  serverProblem: string | undefined,
  { splitProblem, separateSide, mismatch }: Pick<StatusInputs, 'splitProblem' | 'separateSide' | 'mismatch'>,
): string | undefined {
  const { stopped, member, cause, noLeader, durability, storageProblem, versionProblem, signaling } = status;
  const ending = stopped ?? member.halted;
  if (ending) return ending.userMessage;
  // A failing disk explains the stall that it causes. A fallback to memory is permanent, so it must not hide a wait.
  if (storageProblem !== undefined && durability !== 'memory') return storageProblem;
  const split = splitProblem ?? (separateSide && separateSideSentences[separateSide]);
  if (cause && noLeader !== null && !scheduleCauses.includes(cause.kind)) {
    // The voters that this tab awaits may have continued without it.
    return split === undefined ? noLeader : `${noLeader}; ${split}`;
  }
  const isIsolated = signaling !== 'connected' && connection && isolatingCauses.includes(connection.kind);
  const signalingProblem = isIsolated ? describeCause(connection, 0) : status.signalingProblem;
  // A refused page of an earlier release cannot tell its own user.
  const outdated = mismatch && describeCause(mismatch.cause, 0);
  const warning = versionProblem ?? storageProblem ?? signalingProblem ?? serverProblem ?? noLeader ?? outdated;
  // A rejected side harms nothing here, so it must hide no warning.
  return split === separateSideSentences.rejected ? (warning ?? split) : (split ?? warning);
}

/**
 * Returns the status as if the server were still connected. `member` stays the Raft status, without a leader.
 * @param remaining the cause that would hold even then
 */
function asAvailable(status: GroupStatus, before: GroupStatus, remaining: Cause | undefined): GroupStatus {
  const { cause, server, link, quorum, absent, stopped, signalingProblem } = status;
  if (stopped !== null || signalingProblem !== undefined || cause?.kind === 'offline') return status;
  // A group that was waiting for something else still is.
  if (before.cause !== undefined && before.cause.kind !== 'clock-behind')
    return { ...status, cause: before.cause, noLeader: before.noLeader };
  const { leader } = before.member;
  const isPage = (id: NodeId): boolean => id !== leader;
  const available = {
    ...status,
    link: {
      connected: [...link.connected, ...link.missing.filter((id) => !isPage(id))],
      missing: link.missing.filter(isPage),
    },
    absent: absent.filter(({ id }) => isPage(id)),
    copies: Math.max(status.copies, before.copies),
    quorum: { ...before.quorum, missing: quorum.missing.filter(isPage) },
    noLeader: null,
    ...(server && {
      server: { problem: server.problem, isHosted: before.server?.isHosted !== false, isHibernating: true as const },
    }),
  };
  delete available.cause;
  return remaining ? { ...available, cause: remaining, noLeader: describeCause(remaining, 0) } : available;
}

function canServerContinueAlone({ members, leader, votersToSpare }: MemberStatus): boolean {
  const isServer = ({ machineVersion }: PeerStatus): boolean => isLogOnly(machineVersion);
  if (!members.some((member) => member.id === leader && isServer(member))) return false;
  const voters = members.filter(({ kind }) => kind === 'voter');
  if (voters.filter(isServer).length < neededToCommit(voters.length)) return false;
  // The leader reports `votersToSpare` only to members, and not to a secondary tab or an observer.
  if (!members.some(({ isSelf }) => isSelf)) return true;
  const pages = voters.filter((member) => member.connected && !isServer(member));
  return pages.length <= (votersToSpare ?? 0);
}

function idsOf(members: readonly PeerStatus[]): NodeId[] {
  return members.map(({ id }) => id);
}

/**
 * Returns the public signaling fields. An unreachable peer is no `signalingProblem` unless the user can act on it,
 * because the group usually works without that link.
 */
export function signalingStatus(connectivity: Connectivity): SignalingStatus {
  const { signaling, problem } = connectivity;
  const isProblem = problem !== undefined && problem !== 'peers-connecting' && problem !== 'peers-unreachable';
  const cause = isProblem ? connectionCause(connectivity) : undefined;
  return { signaling, ...(cause && { signalingProblem: describeCause(cause, 0) }) };
}

/**
 * Returns the arguments of the `waiting` callback for a member that does not have the group's state yet.
 * @param previous the cause that was reported last
 */
export function whyWaiting(status: GroupStatus, previous?: Cause): Parameters<WaitingListener> {
  const { link, signaling, signalingProblem, noLeader } = status;
  // Without a cause, only the last entries are missing.
  const cause = status.cause ?? (previous?.kind === 'loading' ? previous : { kind: 'loading', progress: null });
  const problem = signalingProblem === undefined ? {} : { signalingProblem };
  const reason = noLeader ?? describeCause(cause, 0);
  return [{ present: link.connected.length + 1, signaling, ...problem, reason }, cause];
}

/** Only a receipt stops an empty replica with DIVERGED, and `acceptReplay` ends that stop. */
function haltOfResync(halted: RaftError, index: number): Pick<MemberStatus, 'halted' | 'replayDifference'> {
  if (halted.code !== 'DIVERGED') return { halted };
  return { halted, replayDifference: { index, message: halted.message, isRefused: true } };
}
