/**
 * Determines why a tab cannot commit commands, or does not have the group's state yet. `status().cause` and the
 * `waiting` callback report the result, and `cause-sentences.ts` derives the end-user sentences from it.
 */
import type { ErrorCode } from '../../signaling-server/protocol.ts';
import type { RaftErrorCode } from '../errors.ts';
import { anyVersion } from '../machine/log-command.ts';
import type { StallCause } from '../transport/messages.ts';
import type { ConnectionProblem, SignalingState } from '../transport/transport.ts';
import { isRefusal } from './cause-sentences.ts';
import type { AbsentMember, SomeReplica } from './replica.ts';
import type { GroupFacts } from './status.ts';

/** Why the signaling server refuses a page: its error code, or `incompatible` for another protocol version. */
export type ServerRefusal = ErrorCode | 'incompatible';

/**
 * Why this tab is waiting, as plain data that an application can translate or act on. Later releases may add kinds, so
 * fall back to the English sentence in `status().noLeader` or `Waiting.reason`.
 */
export type Cause =
  /** Nothing has failed so far. The tab is connecting to the server or to other members, or is searching a room. */
  | { readonly kind: 'connecting'; readonly to: 'server' | 'peers' | 'room' }
  /** The browser reports that it has no network connection. */
  | { readonly kind: 'offline' }
  /** The signaling server, or the server that hosts the group, does not respond. */
  | { readonly kind: 'server-unreachable' }
  /** The signaling server responds, but refuses this page. The page retries. */
  | { readonly kind: 'server-refused'; readonly reason: ServerRefusal }
  /** The server is reachable, but does not host the group. `message` is `status().server.problem`. */
  | { readonly kind: 'not-hosted'; readonly message: string }
  /**
   * Another browser is online, but there is no network path to it: the application needs a TURN server or
   * `flotilla serve`. If `mayNeedPermission` is true, the browser may instead be prompting for local network access.
   */
  | { readonly kind: 'peers-unreachable'; readonly mayNeedPermission: boolean }
  /**
   * This tab is joining, and no member is online to supply the state. If `isLocalOnly` is true, the group has no
   * signaling server, so only another tab of this browser can supply it.
   */
  | { readonly kind: 'no-members-online'; readonly isLocalOnly: boolean }
  /** This tab is receiving a snapshot or a long log. `progress` rises from 0 to 1 in steps of 0.01; null if unknown. */
  | { readonly kind: 'loading'; readonly progress: number | null }
  /** Too few voters are online: `needed` of those in `missing` must return. */
  | { readonly kind: 'no-quorum'; readonly missing: readonly AbsentMember[]; readonly needed: number }
  /** A majority of the voters is connected, and is electing a leader. */
  | { readonly kind: 'electing' }
  /** The group has a quorum, but has made no progress for three seconds. */
  | { readonly kind: 'stalled'; readonly reason: StallCause }
  /** This browser's store was cloned or rolled back, or its member was removed, and it is rejoining the group. */
  | { readonly kind: 'stale-data' }
  /** The browser has no WebRTC, and the group has no server. */
  | { readonly kind: 'no-webrtc' }
  /** The networking code failed to load, and is being retried. */
  | { readonly kind: 'not-loaded' }
  /** The browser blocks the server's `ws:` address on an `https:` page. */
  | { readonly kind: 'insecure-address' }
  /** The group has stopped in this tab. `code` and `message` are the `code` and `forPeople` of `status().stopped`. */
  | { readonly kind: 'stopped'; readonly code: RaftErrorCode; readonly message: string };

/** What the host knows about its connections for one group or room. */
export interface Connectivity {
  readonly signaling: SignalingState;
  readonly problem?: ConnectionProblem | undefined;
  /** Whether the browser reports that it is offline. */
  readonly isOffline?: boolean | undefined;
}

/** Returns why this tab is not connected to everyone who is online; undefined if it is, as far as it knows. */
export function connectionCause({ signaling, problem, isOffline }: Connectivity): Cause | undefined {
  // A server on this computer stays reachable while the browser is offline.
  const needsNetwork = signaling === 'connected' ? problem === 'server-unreachable' : signaling !== 'none';
  if (isOffline === true && needsNetwork) return { kind: 'offline' };
  if (signaling === 'no-webrtc' || signaling === 'not-loaded') return { kind: signaling };
  switch (problem) {
    case undefined:
      return signaling === 'connecting' ? { kind: 'connecting', to: 'server' } : undefined;
    case 'peers-connecting':
      return { kind: 'connecting', to: 'peers' };
    case 'peers-unreachable':
    case 'permission-prompt':
      return { kind: 'peers-unreachable', mayNeedPermission: problem === 'permission-prompt' };
    case 'insecure-address':
      return { kind: problem };
    default: {
      const [, reason = ''] = problem.split(':');
      return isRefusal(reason) ? { kind: 'server-refused', reason } : { kind: 'server-unreachable' };
    }
  }
}

export type CauseReplica = SomeReplica<'hasQuorum' | 'isMajorityLinked' | 'stallProblem'>;

/**
 * Returns the cause for `status()`; undefined if commands can be committed. If several causes hold, the result is the
 * one that has to end first. A connection problem counts only if the tab needs the missing connections.
 * @param connection the result of `connectionCause`
 * @param serverProblem `ServerStatus.problem`
 */
export function groupCause(
  replica: CauseReplica,
  facts: GroupFacts,
  connection: Cause | undefined,
  serverProblem: string | null | undefined,
): Cause | undefined {
  const { stopped, member } = facts;
  if (stopped !== null) return { kind: 'stopped', code: stopped.code, message: stopped.forPeople };
  if (replica.isCopy) return connection ?? { kind: 'stale-data' };
  const { hasQuorum, isMajorityLinked, stallProblem: stall } = replica.member;
  const { progress } = replica.catchUp;
  // The slow replication that the leader reports may be this tab's own download.
  const isStalled = stall !== null && (stall !== 'replication' || progress === null);
  if (isStalled && (hasQuorum || !replica.hasJoined)) return { kind: 'stalled', reason: stall };
  if (progress !== null && connection?.kind !== 'offline') return { kind: 'loading', progress };
  if (hasQuorum) return replica.hasJoined ? undefined : { kind: 'connecting', to: 'peers' };
  if (isMajorityLinked && member.members.length > 0) {
    // A link looks open for a few seconds after the network or the server has gone.
    const hasServer = member.members.some(({ machineVersion }) => machineVersion === anyVersion);
    const isCutOff = connection?.kind === 'offline' || (hasServer && connection?.kind === 'server-unreachable');
    return isCutOff ? connection : { kind: 'electing' };
  }
  if (connection !== undefined && connection.kind !== 'peers-unreachable') return connection;
  return missingVoterCause(replica, facts, connection, serverProblem);
}

/**
 * Returns the cause for a tab that has working signaling, but no connection to a majority of the voters.
 * @param unreachable the `peers-unreachable` cause, if it holds
 */
function missingVoterCause(
  { lastSeen }: CauseReplica,
  { member, absent, signaling }: GroupFacts,
  unreachable: Cause | undefined,
  serverProblem: string | null | undefined,
): Cause {
  const voters = member.members.filter(({ kind }) => kind === 'voter').map(({ id }) => id);
  const missing = absent.filter(({ id }) => voters.includes(id));
  const isServerMissing = missing.some(({ id }) => lastSeen.wasServer(id));
  // A voter that this browser has never seen may be the server.
  const mayNeedServer = isServerMissing || voters.length === 0 || missing.some(({ since }) => since === null);
  if (serverProblem && (mayNeedServer || unreachable)) return { kind: 'not-hosted', message: serverProblem };
  if (isServerMissing) return { kind: 'server-unreachable' };
  if (unreachable !== undefined) return unreachable;
  if (voters.length === 0) return { kind: 'no-members-online', isLocalOnly: signaling === 'none' };
  return { kind: 'no-quorum', missing, needed: missing.length - Math.ceil(voters.length / 2) + 1 };
}
