/**
 * Determines why a tab cannot commit commands, or does not have the group's state yet. `status().cause` and the
 * `waiting` callback report the result, and `cause-sentences.ts` derives the end-user sentences from it.
 */
import type { BrowserApi } from '../browser-requests.ts';
import { isQuorum, quorumShortfall } from '../core/quorum.ts';
import { isPair } from '../core/two-voters.ts';
import type { NodeId } from '../core/types.ts';
import { isLogOnly } from '../machine/log/log-command.ts';
import { isDailyLimit, isRefusal } from './cause-sentences.ts';
import type { Cause, Connectivity } from './cause.ts';
import type { GroupFacts } from './group-facts.ts';
import type { AbsentMember, SomeReplica } from './replica.ts';

/** Returns whether a problem concerns only the direct links between pages. */
export const isDirectLinkProblem = (problem: Connectivity['problem']): boolean =>
  problem === 'peers-unreachable' || problem === 'permission-prompt' || problem === 'transport-unavailable';

/** Returns why this tab does not reach all online members; undefined if it does, as far as it knows. */
export function connectionCause({ signaling, problem, isOffline, webRtc, isRelayed }: Connectivity): Cause | undefined {
  // A server on this computer stays reachable while the browser is offline.
  const needsNetwork = signaling === 'connected' ? problem === 'server-unreachable' : signaling !== 'none';
  if (isOffline === true && needsNetwork) return { kind: 'offline' };
  if (isRelayed === true && signaling === 'connected' && isDirectLinkProblem(problem)) return undefined;
  const { turnErrors, lacksIceServers, webRtcError } = webRtc ?? {};
  const needsWebRtc = signaling === 'no-webrtc' || (signaling === 'connected' && problem === 'peers-unreachable');
  if (needsWebRtc && webRtcError !== undefined) return { kind: 'no-webrtc', error: webRtcError };
  if (signaling === 'no-webrtc' || signaling === 'not-loaded') return { kind: signaling };
  switch (problem) {
    case undefined:
      return signaling === 'connecting' ? { kind: 'connecting', to: 'server' } : undefined;
    case 'peers-connecting':
      return { kind: 'connecting', to: 'peers' };
    case 'peers-unreachable':
    case 'permission-prompt':
      return {
        kind: 'peers-unreachable',
        mayNeedPermission: problem === 'permission-prompt',
        ...(turnErrors && { turnErrors }),
        ...(lacksIceServers && { lacksIceServers }),
      };
    case 'queued':
    case 'insecure-address':
    case 'transport-unavailable':
      return { kind: problem };
    default: {
      const [, reason = ''] = problem.split(':');
      if (!isRefusal(reason)) return { kind: 'server-unreachable' };
      return { kind: 'server-refused', reason, ...(isDailyLimit(problem) && { isDailyLimit: true }) };
    }
  }
}

/** The causes that an overdue request can produce. Without Web Crypto or locks, online peers or tabs look absent. */
const symptoms: Readonly<Record<BrowserApi, readonly Cause['kind'][]>> = {
  crypto: ['connecting', 'electing', 'no-members-online', 'no-quorum', 'peers-unreachable', 'not-admitted'],
  storage: ['connecting', 'electing', 'loading'],
  download: ['connecting'],
  locks: ['connecting', 'no-members-online', 'no-quorum'],
};

/**
 * Returns the cause for a tab that waits while a request to the browser is overdue; undefined if none is, or if it
 * cannot explain the `apparent` cause.
 */
export function browserCause(api: BrowserApi | undefined, apparent: Cause | undefined): Cause | undefined {
  if (api === undefined || (apparent !== undefined && !symptoms[api].includes(apparent.kind))) return undefined;
  return { kind: 'browser-slow', api };
}

export type CauseReplica = SomeReplica<
  | 'hasQuorum'
  | 'isMajorityLinked'
  | 'isElectionBlocked'
  | 'stallProblem'
  | 'disks'
  | 'due'
  | 'seal'
  | 'timePausedAt'
  | 'configuration'
>;

/** Returns why the group time stands still; undefined if it advances. */
export function clockCause({ member: { timePausedAt } }: SomeReplica<'timePausedAt'>): Cause | undefined {
  return timePausedAt === null ? undefined : { kind: 'clock-behind', until: timePausedAt };
}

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
  connectivity: Connectivity,
): Cause | undefined {
  const { stopped, member } = facts;
  if (stopped !== null) return { kind: 'stopped', code: stopped.code, message: stopped.userMessage };
  if (replica.awaitsRecovery) return { kind: 'awaits-recovery' };
  const mismatch = connectivity.mismatch?.mayBeNeeded === true ? connectivity.mismatch.cause : undefined;
  if (replica.isCopy) return connection ?? mismatch ?? { kind: 'stale-data' };
  const { hasQuorum, isMajorityLinked, stallProblem: stall, disks, due, seal } = replica.member;
  const { progress } = replica.catchUp;
  // The slow replication that the leader reports may be this tab's own download.
  const isStalled = stall !== null && (stall !== 'replication' || progress === null);
  if (isStalled && (hasQuorum || !replica.hasJoined)) return { kind: 'stalled', reason: stall };
  if (progress !== null && connection?.kind !== 'offline') return { kind: 'loading', progress };
  // A refused page may continue alone, while the server or the other members get none of its commands.
  if (mismatch?.reason === 'page-outdated') return mismatch;
  if (hasQuorum) {
    // A peer can supply the log, but only the leader adds a member.
    if (!replica.hasJoined)
      return connection?.kind === 'peers-unreachable' ? connection : { kind: 'connecting', to: 'peers' };
    if (connectivity.needsServerLink) return connection ?? mismatch ?? { kind: 'not-admitted' };
    if (disks.available < disks.required) return mismatch ?? { kind: 'too-few-copies', ...disks };
    if (seal.needsOwner) return { kind: 'seal-waiting', reason: 'needs-owner' };
    if (connectivity.earlierChange !== undefined) return connectivity.earlierChange;
    if (due.obstacle !== null) return { kind: 'due-waiting', reason: due.obstacle };
    return due.hasLongBacklog ? { kind: 'due-backlog' } : clockCause(replica);
  }
  if (isMajorityLinked && !replica.member.isElectionBlocked && member.members.length > 0) {
    // A link looks open for a few seconds after the network or the server has gone.
    const hasServer = member.members.some(({ machineVersion }) => isLogOnly(machineVersion));
    const isCutOff = connection?.kind === 'offline' || (hasServer && connection?.kind === 'server-unreachable');
    return isCutOff ? connection : { kind: 'electing' };
  }
  if (connection !== undefined && connection.kind !== 'peers-unreachable') return connection;
  return mismatch ?? missingVoterCause(replica, facts, connection, serverProblem, connectivity);
}

/**
 * Returns the cause for a tab that has working signaling, but no connection to a majority that can elect a leader.
 * @param unreachable the `peers-unreachable` cause, if it holds
 */
function missingVoterCause(
  { lastSeen, record, fewestVoters, member: { configuration, isElectionBlocked } }: CauseReplica,
  { member, absent, signaling }: GroupFacts,
  unreachable: Cause | undefined,
  serverProblem: string | null | undefined,
  { awaitsServer, awaitsBrowsers }: Connectivity,
): Cause {
  const voters = member.members.filter(({ kind }) => kind === 'voter').map(({ id }) => id);
  const missing = absent.filter(({ id }) => voters.includes(id));
  const isServerMissing = missing.some(({ id }) => lastSeen.wasServer(id));
  // A voter that this browser has never seen may be the server.
  const hasUnknownVoter = !awaitsBrowsers && missing.some(({ since }) => since === null);
  const mayNeedServer = isServerMissing || voters.length === 0 || hasUnknownVoter;
  if (serverProblem && (mayNeedServer || unreachable)) return { kind: 'not-hosted', message: serverProblem };
  if (awaitsServer && mayNeedServer && voters.length > 0) return { kind: 'not-admitted' };
  if (isServerMissing) return { kind: 'server-unreachable' };
  if (unreachable !== undefined) return unreachable;
  if (voters.length === 0) {
    const isLocalOnly = signaling === 'none';
    const needsQuorum = !isLocalOnly && record?.keys !== undefined;
    return { kind: 'no-members-online', isLocalOnly, ...(needsQuorum && { needsQuorum }) };
  }
  const absentWriters = absent.filter(({ id }) => !configuration.readers.includes(id));
  // The autopilot hands the votes of those who leave to those who stay, and a tab that was away has not seen that.
  const noQuorum = (awaited: readonly AbsentMember[], needed: number): Cause => {
    const mayHaveShrunk = needed < awaited.length && (isElectionBlocked || (fewestVoters ?? Infinity) < voters.length);
    const mayHaveMoved = fewestVoters !== undefined && absentWriters.some((writer) => !awaited.includes(writer));
    const isUncertain = needed <= awaited.length && (mayHaveShrunk || mayHaveMoved);
    return { kind: 'no-quorum', missing: awaited, needed, ...(isUncertain && { isUncertain }) };
  };
  if (isElectionBlocked) {
    // The configuration is probably outdated. If none of its voters is absent, a learner may have become one.
    return noQuorum(missing.length > 0 ? missing : absentWriters, 1);
  }
  const isOnline = (voter: NodeId): boolean => member.members.some(({ id, connected }) => id === voter && connected);
  // A voter that has signed out is neither online nor missing (V11).
  const isPossible = isQuorum(configuration, (voter) => isOnline(voter) || missing.some(({ id }) => id === voter));
  // The other of two voters may have led, and can then continue alone (W6).
  if (!isPossible && isPair(configuration) && missing.length > 0) return noQuorum(missing, 1);
  const needed = Math.max(quorumShortfall(configuration, isOnline), isPossible ? 0 : missing.length + 1);
  return noQuorum(missing, needed);
}
