/**
 * What a replica of a group has to do with the hosts of the others. It keeps the links to them, decides which of them
 * may enter and what they may send, and joins the group with their help. A page that is alone does without this, and
 * loads it with its links: so where there is a link, there is this.
 */
import type { Clock } from '../clock.ts';
import type { FrameSize } from '../group/metrics.ts';
import { copyRules, type Openings, type Point } from '../identity/cloned-store.ts';
import type { GroupSecret } from '../identity/group-secret.ts';
import type { GroupRoom } from '../identity/room-name.ts';
import { areOfOneHost } from '../ids.ts';
import type { MemberPresence } from '../presence/deferred-presence.ts';
import type { Database } from '../storage/database.ts';
import type { GroupMessage, MemberMessage, PresenceMessage } from '../transport/messages.ts';
import type { Admission, PeerLink, RefusalNotice } from '../transport/transport.ts';
import {
  AccessControl,
  type LinkedReplica,
  isJoiningMessage,
  isSenderProven,
  mayReaderSend,
  raisesTerm,
} from './access.ts';
import { PeerLinks } from './group-links.ts';
import { Joining } from './joining.ts';

/** What a replica tells of others. */
export interface PeersUse {
  readonly presence: MemberPresence;
  /** The state or the status has changed. */
  readonly changed: () => void;
  /** Another host says that this browser is not in the group: the group is to be entered again. */
  readonly knock?: () => void;
  /** Another member tells the rooms of the group. */
  readonly roomsTold?: (rooms: readonly GroupRoom[]) => void;
  /** Another member hands on secrets of a group with people. */
  readonly secretsTold?: (secrets: readonly GroupSecret[]) => void;
}

interface Stores {
  readonly clock: Clock;
  readonly database: Pick<Database, 'updateGroup'>;
}

export class ReplicaNetworking {
  readonly links: PeerLinks;
  readonly access: AccessControl;
  readonly #replica: LinkedReplica;
  readonly #openings: Openings;
  readonly #use: PeersUse;
  readonly #joining: Joining;

  /** @param openings see `StoredReplica` */
  constructor(
    replica: LinkedReplica,
    { isFollower, openings }: { readonly isFollower: boolean; readonly openings: Openings },
    use: PeersUse,
    stores: Stores,
  ) {
    const { clock } = stores;
    this.#replica = replica;
    this.#openings = openings;
    this.#use = use;
    this.links = new PeerLinks(replica.record.group, clock, replica.traffic, (message, to) =>
      this.access.filterOutgoing(message, to),
    );
    this.access = new AccessControl(replica, this.links, clock, () => use.knock?.());
    this.#joining = new Joining({ replica, isFollower, links: this.links, access: this.access, ...stores });
  }

  /**
   * @param to null for all members with full access; others are not told
   * @returns whether one was told
   */
  sendRooms(rooms: readonly GroupRoom[], to: PeerLink | null = null): boolean {
    const told = [...this.links].filter(
      ({ link, admission }) => this.access.kindOf(admission) === 'full' && (to ?? link) === link,
    );
    for (const { link } of told) this.links.sendOver(link, { kind: 'Rooms', rooms }, 'control');
    return told.length > 0;
  }

  /** The present point of our member's life; null for a replica that follows it. */
  get point(): Point | null {
    const opening = this.#openings.at(-1);
    return opening === undefined ? null : { mark: opening.mark, commit: this.#replica.member.savedCommit };
  }

  /**
   * Whether the host at the other end of a link shows that a store is a copy: ours, which then asks whether another tab
   * has taken it over (I2), or its own. Either way the link does not count: the copy enters again as another member.
   */
  #isOfCopy({ member, kind, point = null, knownPoint = null }: Admission): boolean {
    if (kind !== 'full') return false;
    const { member: ours, lastSeen } = this.#replica;
    const own = this.point;
    const isTwin = own !== null && point !== null && member === ours.id;
    const isOurs = isTwin
      ? copyRules.isFurther(point, own)
      : own !== null && knownPoint !== null && !copyRules.isPast(this.#openings, own.commit, knownPoint);
    if (isOurs) ours.checkStore();
    const known = lastSeen.pointOf(member);
    const isTheirs = point !== null && known !== null && point.mark !== known.mark && point.commit < known.commit;
    return isOurs || isTwin || isTheirs;
  }

  /** Called when a link to another host in this group is open. */
  connected(link: PeerLink): void {
    const { record, member: ours, lastSeen } = this.#replica;
    const admission = link.admissionTo(record.group);
    if (admission === null || this.#isOfCopy(admission)) return;
    const { member, tab, machineVersion } = admission;
    // Another tab of that browser runs the member now, and has what the earlier one had on disk.
    if (this.links.add({ link, admission })) ours.peerDisconnected(member);
    lastSeen.connected({ link, admission });
    this.#joining.peerConnected(link);
    ours.peerConnected(member, machineVersion, link.minor);
    this.access.review();
    this.#use.presence.connected(tab);
  }

  disconnected(link: PeerLink): void {
    const { member: ours, lastSeen } = this.#replica;
    const admitted = this.links.remove(link);
    if (admitted === null) return;
    const { member, tab } = admitted.admission;
    this.#use.presence.disconnected(tab);
    if (admitted.isStillLinked) return;
    lastSeen.disconnected(admitted);
    ours.peerDisconnected(member, link.hasLeft);
    this.#use.changed();
  }

  /**
   * This tab has left the group for a while, and has no links any more. Stores nothing: a page does not stay in the
   * back-forward cache if others wait for its transaction.
   */
  drop(): void {
    const { member } = this.#replica;
    for (const { link, admission } of [...this.links]) {
      this.links.remove(link);
      this.#use.presence.disconnected(admission.tab);
      member.peerDisconnected(admission.member);
    }
  }

  /** Called when this host, or another, has refused a link in this group. */
  refused(notice: RefusalNotice): void {
    if (!this.access.refused(notice)) this.#use.changed();
  }

  /**
   * @param frame the size of the frame that carried the message
   * @returns false for a message whose sender the link has not proven
   */
  received(link: PeerLink, message: GroupMessage, frame: FrameSize): boolean {
    const { record, member, traffic, lastSeen } = this.#replica;
    const { group } = record;
    traffic.received(frame);
    const admission = link.admissionTo(group);
    if (admission === null || !isSenderProven(message, admission)) return false;
    if (!this.links.has(link)) return true;
    if (message.kind !== 'Presence' && this.links.isOutdated(link, admission)) return true;
    if (message.kind === 'Report') lastSeen.reported({ link, admission }, message.savedCommit);
    // The tabs of a browser share a disk, so the limits of a read-only invite do not apply among them.
    if (!areOfOneHost(admission.member, member.id)) {
      const isBesideLog = message.kind === 'Presence' || message.kind === 'Rooms' || message.kind === 'Secrets';
      if (isBesideLog && this.access.isRemoved(admission)) return true;
      if (this.access.kindOf(admission) === 'read-only' && !this.access.keepsRaftRole(admission, message)) {
        if (message.kind === 'Propose' && member.people?.hasBegun === true) {
          if (!this.links.mayReaderPropose(link, message)) return true;
        } else if (!mayReaderSend(message)) {
          // A member that was made a reader may not know yet. It needs this link to learn it from the log.
          if (member.people?.hasBegun === true) return this.links.mayReaderSend(link);
          link.refuse(group, 'read-only', `a read-only member may not send ${message.kind}`);
          return true;
        }
        if (!this.links.mayReaderSend(link)) return false;
        if (raisesTerm(message, member.term)) return true;
      }
      if (message.kind === 'Fetch' && this.#replica.isReadOnly) {
        this.#refuseToFeed(message);
        return true;
      }
    }
    if (isJoiningMessage(message)) this.#joining.received(link, admission, message);
    else if (message.kind === 'Presence') return this.#receivedPresence(message, admission);
    else if (message.kind === 'Rooms') this.#use.roomsTold?.(message.rooms);
    else if (message.kind === 'Secrets') this.#use.secretsTold?.(message.secrets);
    else this.#replica.receive(message);
    return true;
  }

  /** F4: others would not believe what a read-only member says is committed. */
  #refuseToFeed({ from: to }: MemberMessage): void {
    const { id: from, term } = this.#replica.member;
    this.links.send(to, { kind: 'FetchRefused', from, to, term, instead: null }, 'control');
  }

  #receivedPresence(message: PresenceMessage, { member, tab }: Admission): boolean {
    const { presence } = this.#use;
    const isTaken = presence.receive(message);
    this.#replica.lastSeen.shown(member, presence.valueOf(tab));
    return isTaken;
  }

  close(): void {
    this.#joining.close();
    this.access.close();
  }
}
