/**
 * Implements `group.status()`: the health of a group as plain data. It reports three things separately: which members
 * this tab is connected to, whether the group can commit, and how durable committed data is.
 */
import { version } from '../../signaling-server/version.ts';
import { neededToCommit } from '../core/two-voters.ts';
import type { NodeId } from '../core/types.ts';
import type { RaftError } from '../errors.ts';
import type { GroupId } from '../ids.ts';
import { anyVersion } from '../machine/log-command.ts';
import type { MemberStatus } from '../member/member-status.ts';
import type { PeerStatus } from '../member/peer-reports.ts';
import type { StorageUse } from '../storage/browser-quota.ts';
import type { Durability } from '../storage/storage.ts';
import { linksNotLoaded, noWebRtc, type SignalingStatus } from '../transport/transport.ts';
import type { AbsentMember, PeersReview, SomeReplica } from './replica.ts';

/** Progress information, passed to the `waiting` callback while a group is being opened. */
export interface Waiting extends SignalingStatus {
  /** The number of connected members, including this one. */
  readonly present: number;
  /** Why the call is waiting, worded for end users. */
  readonly reason: string;
}

/** The lifecycle, storage and connectivity fields of `GroupStatus`. */
export interface GroupFacts extends PeersReview, SignalingStatus {
  /**
   * `joining` until the group has admitted this member, then `running`. It is `joining` again while a browser that was
   * removed, or whose store was cloned or rolled back, rejoins. `stopped` is final.
   */
  readonly phase: 'joining' | 'running' | 'stopped';
  /** The Raft status of this tab's member: role, term, leader, log indexes and its view of the other members. */
  readonly member: MemberStatus;
  /**
   * The durability of the data that this member has acknowledged. `strict`: survives a power failure. `relaxed`:
   * survives a browser crash, but not an operating system crash. `memory`: not persisted. `unknown`: nothing has been
   * written yet, or the platform does not report it.
   */
  readonly durability: Durability;
  /**
   * Why this browser currently cannot persist data, worded for end users. Undefined if storage works or if the
   * application chose `storage: 'memory'`. If `durability` is `memory`, the local data is lost when the page closes;
   * otherwise commands wait until storage works again.
   */
  readonly storageProblem?: string;
  /**
   * Why this tab's commands fail with VERSION_NOT_IN_FORCE, as a sentence for users: the group still runs an earlier
   * machine version, and `revertCommand` does not cover them. Absent otherwise.
   */
  readonly versionProblem?: string;
  /**
   * Storage used by this origin, measured every 30 seconds. Null before the first measurement, in Node, and if the
   * browser does not report it.
   */
  readonly storage: StorageUse | null;
  /** The error that stopped this member; null while it is running. */
  readonly stopped: RaftError | null;
}

/** This tab's connections to the other members. A frozen tab still appears connected for a few seconds. */
export interface LinkStatus {
  /** The other members that this tab is connected to. */
  readonly connected: readonly NodeId[];
  /** The other members that this tab is not connected to. */
  readonly missing: readonly NodeId[];
}

/** Whether the group has a quorum: a leader that is in contact with a majority of the voters. */
export interface QuorumStatus {
  /** Whether the group can commit commands, as far as this tab knows. */
  readonly reached: boolean;
  /** When `reached` last changed, in milliseconds since the Unix epoch. */
  readonly since: number;
  /** The voters that this tab is not connected to. The group may still have a quorum without them. */
  readonly missing: readonly NodeId[];
}

/** The status of the server (`flotilla serve`) that hosts the group, so that it stays available without browsers. */
export interface ServerStatus {
  /** Whether the server hosts the group, is its leader, and would retain a quorum if every browser closed now. */
  readonly isKept: boolean;
  /**
   * Why the last request to host the group failed, worded for end users: the server refused it or could not be reached.
   * Null if the server accepted the group, or the first request is still pending.
   */
  readonly problem: string | null;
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
   * Why commands cannot be committed right now, worded for end users; null if they can. Set while the group has no
   * quorum, and also when it has one but has made no progress for three seconds, as when the server's disk is full.
   */
  readonly noLeader: string | null;
  /** The ids of the groups reported by `conflict` events. Includes this group's own id after RECOVERED_TWICE. */
  readonly conflicts: readonly GroupId[];
  /**
   * The status of the hosting server. Undefined if no server is configured, or if this browser has only the group's
   * read-only secret, as after joining a group without access control through `readOnlyInvite`.
   */
  readonly server?: ServerStatus;
}

/** The inputs to `groupStatus` that do not come from the replica. */
interface StatusInputs extends SignalingStatus, Pick<GroupStatus, 'storage' | 'conflicts' | 'server'> {
  readonly quorum: Pick<QuorumStatus, 'reached' | 'since'>;
  /** The current time, in milliseconds since the Unix epoch. */
  readonly now: number;
}

export function groupStatus(
  replica: SomeReplica<'status' | 'isMajorityLinked' | 'stallProblem'>,
  { signaling, signalingProblem, storage, quorum, conflicts, server, now }: StatusInputs,
): GroupStatus {
  const member = replica.member.status();
  const { stopped, durability, storageProblem, versionProblem } = member;
  const phase = stopped !== null ? 'stopped' : replica.hasJoined ? 'running' : 'joining';
  const seen = replica.reviewPeers(member);
  const problem = signalingProblem === undefined ? {} : { signalingProblem };
  const stored = { durability, ...(storageProblem !== undefined && { storageProblem }), storage };
  const versions = versionProblem === undefined ? {} : { versionProblem };
  const facts: GroupFacts = { phase, signaling, ...problem, member, ...stored, ...versions, stopped, ...seen };
  const others = member.members.filter(({ isSelf }) => !isSelf);
  const missing = others.filter(({ connected }) => !connected);
  const missingVoters = idsOf(missing.filter(({ kind }) => kind === 'voter'));
  return {
    version,
    ...facts,
    link: { connected: idsOf(others.filter(({ connected }) => connected)), missing: idsOf(missing) },
    quorum: { ...quorum, missing: missingVoters },
    noLeader: quorum.reached
      ? replica.member.stallProblem
      : withServerProblem(whyNoLeader(facts, replica, now), facts, server),
    conflicts,
    ...(server && { server: { ...server, isKept: server.isKept && canServerContinueAlone(member) } }),
  };
}

/**
 * Prefixes `reason` with the server's problem if the server is reachable but refuses the group: it may be the missing
 * voter.
 */
function withServerProblem(reason: string, { phase, signaling }: GroupFacts, server: ServerStatus | undefined): string {
  return server?.problem && phase !== 'stopped' && signaling === 'connected' ? `${server.problem}; ${reason}` : reason;
}

function canServerContinueAlone({ members, leader, votersToSpare }: MemberStatus): boolean {
  const isServer = ({ machineVersion }: PeerStatus): boolean => machineVersion === anyVersion;
  if (!members.some((member) => member.id === leader && isServer(member))) return false;
  const voters = members.filter(({ kind }) => kind === 'voter');
  // The leader reports `votersToSpare` only to members, so a secondary tab or an observer counts the voters itself.
  if (!members.some(({ isSelf }) => isSelf)) return voters.filter(isServer).length >= neededToCommit(voters.length);
  const pages = voters.filter((member) => member.connected && !isServer(member));
  return pages.length <= (votersToSpare ?? 0);
}

function idsOf(members: readonly PeerStatus[]): NodeId[] {
  return members.map(({ id }) => id);
}

/** Returns why this page cannot connect to peers, worded for end users; undefined if no problem is known. */
export function whyDisconnected({ signaling, signalingProblem }: SignalingStatus): string | undefined {
  if (signaling === 'no-webrtc') return noWebRtc;
  return signaling === 'not-loaded' ? linksNotLoaded : signalingProblem;
}

/** Returns why a joining member does not have the group's state yet, for the `waiting` callback. */
export function whyWaiting({ link, signaling, signalingProblem, noLeader }: GroupStatus): Waiting {
  const reason = noLeader ?? 'loading the latest data';
  const problem = signalingProblem === undefined ? {} : { signalingProblem };
  return { present: link.connected.length + 1, signaling, ...problem, reason };
}

const clonedStoreMessage =
  "this browser's data is out of date: open the page on the device you used last, or recover from here if that " +
  'device is lost';

function whyNoLeader(
  { phase, member, stopped, absent, ...signalingStatus }: GroupFacts,
  { isCopy, member: { isMajorityLinked, stallProblem } }: SomeReplica<'isMajorityLinked' | 'stallProblem'>,
  now: number,
): string {
  if (stopped !== null) return stopped.forPeople.replace(/^./, (first) => first.toLowerCase()).replace(/\.$/, '');
  if (isCopy) return clonedStoreMessage;
  if (phase === 'joining' && stallProblem !== null) return stallProblem;
  const reason = !isMajorityLinked || phase === 'joining' ? whyDisconnected(signalingStatus) : undefined;
  if (reason !== undefined) return reason;
  if (!isMajorityLinked) {
    const voters = member.members.filter(({ kind }) => kind === 'voter').map(({ id }) => id);
    const missing = absent.filter(({ id }) => voters.includes(id));
    return describeMissingVoters(missing, missing.length - Math.ceil(voters.length / 2) + 1, now);
  }
  if (phase === 'joining') {
    const { signaling } = signalingStatus;
    if (signaling === 'none')
      return 'joining: this link only works while the page is open in another tab of this browser';
    return signaling === 'connected'
      ? 'joining: waiting for someone who already has access to open this page'
      : 'joining: the server cannot be reached';
  }
  if (member.role === 'candidate' || member.role === 'pre-candidate') return 'reconnecting to the others';
  return 'the connection was interrupted: reconnecting shortly';
}

/**
 * Returns an end-user sentence that names the browsers the group is waiting for, for example "waiting for Ann's
 * browser, offline since 18:04: reopen this page there to continue".
 * @param absent the offline voters; at least one
 * @param needed how many of them must return for a quorum
 * @param now the current time, in milliseconds since the Unix epoch
 */
export function describeMissingVoters(absent: readonly AbsentMember[], needed: number, now: number): string {
  const [only] = absent;
  if (only !== undefined && absent.length === 1) {
    const time = offlineSince(only, now);
    const browser = only.name === null ? 'another browser' : `${only.name}'s browser`;
    return `waiting for ${browser}${time && `, ${time}`}: reopen this page there to continue`;
  }
  const browsers = absent.map((member, i) => {
    const time = offlineSince(member, now);
    return `${member.name ?? `browser ${i + 1}`}${time && ` (${time})`}`;
  });
  return `waiting for ${needed} of ${absent.length} browsers: ${browsers.join(', ')}; reopen this page there to continue`;
}

function offlineSince({ since }: AbsentMember, now: number): string {
  if (since === null) return '';
  const then = new Date(since);
  const time = `${twoDigits(then.getHours())}:${twoDigits(then.getMinutes())}`;
  const isToday = then.toDateString() === new Date(now).toDateString();
  const day = isToday ? '' : `${then.toLocaleDateString('en-GB', { day: 'numeric', month: 'long' })}, `;
  return `offline since ${day}${time}`;
}

const twoDigits = (value: number): string => String(value).padStart(2, '0');
