/**
 * The contracts of transport towards the layers above: how a member sends to another, and how a host finds the others
 * of its groups. Every host that is reported as connected has proven its key, and its right to be in the group.
 */
import type { FoundingWish } from '../../signaling-server/protocol.ts';
import type { NodeId } from '../core/types.ts';
import type { RoomGroup } from '../errors.ts';
import type { AccessKind, AccessSecret, Credentials } from '../identity/derived-keys.ts';
import type { Generation } from '../identity/group-generation.ts';
import type { Point } from '../identity/cloned-store.ts';
import type { InviteKey } from '../identity/invite-key.ts';
import type { RefusalReason } from '../identity/refusals.ts';
import type { GroupId, HostId } from '../ids.ts';
import type { Lane, LinkEnd, LinkPath, LinkStatistics } from './link.ts';
import type { GroupMessage, MemberMessage } from './messages.ts';

export type { Lane } from './link.ts';
export { maxFrameBytes } from './link.ts';

/** How a member reaches the other members of its group. Best effort: messages may be lost. */
export interface Transport {
  /** False when the message was certainly not sent: there is no link, or the lane is full. */
  send(to: NodeId, message: MemberMessage, lane: Lane): boolean;
}

/** The identity and access rights with which a remote host was admitted to a group. */
export interface Admission {
  /** The id of the remote member. */
  readonly member: NodeId;
  /** The id under which the remote tab publishes its presence. */
  readonly tab: NodeId;
  /** The access that the remote host has proven. */
  readonly kind: AccessKind;
  /** The machine version of the remote member's code; 0 for room discovery, which has no machine. */
  readonly machineVersion: number;
  /** The remote member's store watermark at admission, used to detect cloned stores; null if unknown. */
  readonly point?: Point | null;
  /** The latest watermark of the local member's store that the remote host has seen; null if none. */
  readonly knownPoint?: Point | null;
}

/** What a host announces in a room: the group that the room is for, with all that is needed to join it. */
export interface RoomOffer {
  readonly group: GroupId;
  /** The secret for full access. */
  readonly access: AccessSecret;
  readonly signaling: string | null;
  /** The group as it was when the offer was made; left out by version 0.1. */
  readonly about?: RoomGroup;
  /** The key of the room's invite, in a group with people. */
  readonly key?: InviteKey;
}

/** What a frame says, and the group that it belongs to. */
export interface GroupFrame {
  readonly group: GroupId;
  readonly message: GroupMessage;
}

/** A link to a host that has proven who it is. */
export interface PeerLink {
  /** The other end. Each tab of a browser has links, and an id for them, of its own. */
  readonly peer: HostId;
  /** Whether the other end went on purpose, or its page is gone. Asked while `peerDisconnected` is told. */
  readonly hasLeft: boolean;
  /** The minor version of the wire format at the other end; left out where it is ours. */
  readonly minor?: number;
  /** Whether the other end is a tab of this browser, or in this process. */
  readonly isSameBrowser: boolean;
  /**
   * The member as which the other end was admitted to a group here. Null when it was not: its messages for the group do
   * not count.
   */
  admissionTo(group: GroupId): Admission | null;
  /** Writes a message as a frame for this link. */
  encode(group: GroupId, message: GroupMessage): Uint8Array;
  /**
   * Reads a frame that came over this link. Null for a kind of message that only the later version at the other end
   * has.
   * @throws Error for an invalid frame
   */
  decode(frame: Uint8Array): GroupFrame | null;
  /** False when the frame was certainly not sent. */
  send(frame: Uint8Array, lane: Lane): boolean;
  /** Bytes that a lane has accepted and not sent yet. */
  bufferedBytes(lane: Lane): number;
  /** Announces in a room which group it is for; null when we have none to offer. The last announcement counts. */
  offer(room: GroupId, offer: RoomOffer | null): void;
  /** Removes the host from a group, and tells it the reason. */
  refuse(group: GroupId, reason: RefusalReason, detail: string): void;
  /** Closes the link and tells both ends; frames sent before may be lost. */
  close(end?: LinkEnd): void;
}

/** Takes the frames of all links of a host. */
export type FrameListener = (link: PeerLink, frame: Uint8Array, lane: Lane) => void;

/**
 * The state of the connection to the signaling server. Established peer connections do not depend on it. `none`: the
 * group has no signaling server, so it is limited to the tabs of one browser. `no-webrtc`: WebRTC is unavailable, so
 * only this browser's tabs are reachable. `not-loaded`: the networking code failed to load, and is being retried.
 */
export type SignalingState = 'none' | 'no-webrtc' | 'not-loaded' | 'connecting' | 'connected' | 'closed';

/** The signaling fields of a group's or room's status. */
export interface SignalingStatus {
  /** The state of the connection to the signaling server. */
  readonly signaling: SignalingState;
  /**
   * Why this page cannot reach other browsers, worded for end users: for example, the signaling server rejects it, or
   * the browser is waiting for a network permission. Undefined if no such problem is known.
   */
  readonly signalingProblem?: string | undefined;
}

/** Members with an earlier minor version of the wire format know nothing of people. */
export const minorWithPeople = 3;

/** What is missing where there is no WebRTC, and what to do. */
export const noWebRtc =
  'this browser cannot connect to the others: enable WebRTC in its settings, or use another browser';

/** What is wrong with the address of a signaling server that a page cannot connect to, and what to do. */
export const refusedAddress =
  'this secure page (https:) cannot connect to an insecure server (ws:): the site needs to use a wss: address';

/** Why a page without the code for links has no links, and what its user can do. */
export const linksNotLoaded =
  'part of this page failed to load, so it cannot connect to the others: if you are online, reload the page';

/** Why a host is not let in, with a sentence for its user. */
export interface TurnedAway {
  readonly reason: RefusalReason;
  readonly detail: string;
}

/**
 * The door of a group with people. Its invites only lead to the door: before two hosts learn each other's addresses,
 * each shows a pass, which says and proves which browser it is.
 */
export interface Gate {
  /** Our own pass. @param answered the pass of the host that gets it; left out for one whose pass we have not seen */
  pass(answered?: string): Promise<string>;
  /**
   * Checks the pass that another host shows. Null when it may be linked; a newcomer has to wait until the group has let
   * it in.
   */
  check(host: HostId, pass: string | undefined): Promise<TurnedAway | null>;
}

/** Where hosts find each other at the signaling server, and the key that seals what they say there. */
export type MeetingPlace = Pick<Credentials, 'group' | 'topic' | 'sealingKey'>;

/** Where this host meets the others of a group with people. */
export interface Meeting {
  /** The place that only those know who are in the group; null while we do not know it. */
  readonly inside: MeetingPlace | null;
  /** Whether we are at the door as well, where everybody comes who knows nothing else: that of the credentials. */
  readonly isAtDoor: boolean;
}

/** Why a group excludes a host, even one with valid proofs. */
export type ExclusionReason = 'removed-incarnation' | 'banned-key';

/** A group in which this host wants to find others. */
export interface GroupEntry {
  readonly credentials: Credentials;
  /** The address of the signaling server; null for a group of tabs of one browser. */
  readonly signalingUrl: string | null;
  /** Our member, or the replica of a tab that follows it. */
  readonly member: NodeId;
  /** The id under which this tab shows its presence; by default that of the member. */
  readonly tab?: NodeId;
  /** The machine version of its code; left out in a room, which replicates nothing. */
  readonly machineVersion?: number;
  /** Null when the host may enter as that member. Called for each claim, after keys and secrets are verified. */
  findExclusion(host: HostId, member: NodeId): ExclusionReason | null;
  /** Left out where all meet at one place. Asked again after `Connector.placesChanged`. */
  readonly meeting?: () => Meeting;
  /** Null while the secret of the group lets hosts in; left out in a room. Asked for each message. */
  readonly gate?: () => Gate | null;
  /**
   * What a browser may do in a group with people, whatever it claims; null when it is not in the group. Undefined while
   * the secret of the group decides.
   */
  readonly rightOf?: (browser: HostId) => AccessKind | null | undefined;
  /** The present point of our member's life; null for a replica that follows a member. */
  readonly point?: () => Point | null;
  /** The last point of another member's life that we know. */
  readonly pointOf?: (member: NodeId) => Point | null;
  /** Our generation of the group; left out in a room. */
  readonly generation?: Generation;
  /**
   * A host of another generation asked to enter. It is not let in, and has been told our generation.
   * @returns whether ours is the earlier one, and we do not follow theirs: the other end is told
   */
  readonly metGeneration?: (theirs: Generation, kind: AccessKind, host: HostId) => Promise<boolean>;
  /** Whether we want the founder's token of the topic; left out where there is no group to found. */
  readonly founding?: () => FoundingWish;
}

/** A record of one host refusing to admit another. */
export interface RefusalNotice {
  /** The remote host; null if it had not authenticated yet. */
  readonly peer: HostId | null;
  /** Which side refused: the local host (`us`) or the remote one (`them`). */
  readonly by: 'us' | 'them';
  /** The reason for the refusal. */
  readonly reason: RefusalReason;
  /** A description of the refusal, for developers. */
  readonly detail: string;
  /** The remote host's admission to this group, if it had one. Only refusals by admitted members are trusted. */
  readonly admission: Admission | null;
}

/** Events of one group. */
export interface GroupListener {
  /** There is an open link to a host of this group: each end has admitted the other. */
  peerConnected(link: PeerLink): void;
  /** The link is closed, or the host has left the group. Follows each `peerConnected` once. */
  peerDisconnected(link: PeerLink): void;
  refused(notice: RefusalNotice): void;
  /** A host whose pass is good says that we are not in the group. */
  turnedAway?(why: TurnedAway): void;
  /** @param problem see `SignalingStatus` */
  signalingChanged(state: SignalingState, problem?: string): void;
  /** A host with write access announces which group the room is for. */
  offered?(link: PeerLink, offer: RoomOffer | null): void;
  /**
   * Whether this host holds the founder's token. It starts without.
   * @param isHosted the server stores the topic's group, so no host may create one
   */
  tokenChanged?(isOurs: boolean, isHosted?: boolean): void;
}

/** The state of the connection to one peer, including why it is not connected. Part of `group.diagnose()`. */
export interface PeerDiagnosis {
  /** The peer's host id. */
  readonly host: HostId;
  /** Whether the peer is connected, or else the stage at which connecting is blocked or has failed. */
  readonly state:
    | 'connected'
    /** A connection attempt is in progress; `detail` names its stage. */
    | 'connecting'
    /** The peer is responsible for sending the connection offer, and has not done so yet. */
    | 'waiting-for-offer'
    /** One side has no WebRTC, and neither side is a server. */
    | 'no-webrtc'
    /** No signaling server or other peer can relay signaling messages to this peer. */
    | 'no-signaling'
    | 'no-candidates'
    | 'ice-failed'
    | 'channels-failed'
    | 'handshake-refused'
    | 'version-mismatch';
  /** An explanation of `state`, for developers. */
  readonly detail: string;
  /** The number of failed connection attempts since the peer was last connected. */
  readonly failures: number;
  /**
   * The route for signaling to this peer: between tabs, through the signaling server, or through another peer (`mesh`).
   * Null if there is none.
   */
  readonly signaling: 'tab' | 'server' | 'mesh' | null;
  /** The network path, traffic counters and ping time (in milliseconds) of the link; null while not connected. */
  readonly link: (LinkPath & LinkStatistics & { readonly pingMs: number | null }) | null;
}

/** The connectivity part of the result of `group.diagnose()`. */
export interface TransportDiagnosis extends SignalingStatus {
  /** The number of signaling messages dropped, by reason: not decryptable, replayed, or addressed to another host. */
  readonly dropped: Readonly<Record<'not-sealed' | 'replayed' | 'for-another', number>>;
  /** The connection state of every known peer. */
  readonly peers: readonly PeerDiagnosis[];
  /** The most recent admission refusals, oldest first. */
  readonly refusals: readonly RefusalNotice[];
}

/** The result of `group.diagnose()`. */
export interface GroupDiagnosis extends TransportDiagnosis {
  /** The Flotilla version running in this tab. */
  readonly version: string;
}

/** Which hosts can be linked to this one at all. */
export interface Reach {
  /** Other tabs of this browser, which need no signaling server. */
  readonly tabs: boolean;
  /** Hosts elsewhere, through a signaling server. Without this, only the server that keeps a group can be reached. */
  readonly others: boolean;
  /** Whether the platform refuses all connections to this signaling server. */
  readonly refuses?: (signaling: string) => boolean;
}

export interface Connector {
  /**
   * Finds the other hosts of a group, and keeps one link to each, until the returned function is called. A link serves
   * all groups that the two hosts share.
   */
  join(entry: GroupEntry, listener: GroupListener): () => void;
  /** Our member of a group is another one now: enters the group again as that, over the same links. */
  changeMember(group: GroupId, member: NodeId): void;
  /** The `meeting` of a group has another answer now. Its links stay. */
  placesChanged(group: GroupId): void;
  /** The id of our end of all links. */
  readonly host: HostId;
  /** The group is founded: the founder's token is not given out any more. */
  founded(group: GroupId): void;
  readonly reach: Reach;
  diagnose(group: GroupId): Promise<TransportDiagnosis>;
  /** Leaves all groups, and closes all links. */
  close(): void;
}

/** Makes a connector for a host. */
export type ConnectorFactory = (received: FrameListener) => Connector;
