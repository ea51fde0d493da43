/**
 * The network side of a replica. It tracks the links to other hosts, checks which peers may connect and what they may
 * send, and runs the join protocol. It is part of the lazily loaded network chunk, so it is available whenever a link
 * exists.
 */
import type { Clock } from '../clock.ts';
import type { FrameSize } from '../group/metrics.ts';
import { cloneRules, type Openings, type Point } from '../identity/cloned-store.ts';
import type { GroupSecret } from '../features/access-control/group-secret.ts';
import type { GroupRoom } from '../identity/room-name.ts';
import { haveSameHost } from '../ids.ts';
import type { DeferredPresence } from '../features/presence/member-presence.ts';
import type { Database } from '../storage/database.ts';
import type { GroupMessage, MemberMessage, PresenceMessage } from '../transport/messages.ts';
import type { Admission, PeerLink, RefusalNotice } from '../transport/transport.ts';
import {
  AccessControl,
  type NetworkedReplica,
  isJoiningMessage,
  isSenderAuthenticated,
  mayReaderSend,
  raisesTerm,
} from './access.ts';
import { GroupLinks } from './group-links.ts';
import { Joining } from './joining.ts';

/** The presence and callbacks to which `ReplicaNetworking` reports events from peers. */
export interface NetworkingListener {
  readonly presence: DeferredPresence;
  /** Called when the state or the status has changed. */
  readonly changed: () => void;
  /** Requests readmission by reconnecting to the group. Called after a peer has reported this browser as removed. */
  readonly requestReadmission?: () => void;
  /** Called when another member sends the group's rooms. */
  readonly roomsReceived?: (rooms: readonly GroupRoom[]) => void;
  /** Called when another member sends the secrets of an access-controlled group. */
  readonly secretsReceived?: (secrets: readonly GroupSecret[]) => void;
}

interface Stores {
  readonly clock: Clock;
  readonly database: Pick<Database, 'updateGroup'>;
}

export class ReplicaNetworking {
  readonly links: GroupLinks;
  readonly access: AccessControl;
  readonly #replica: NetworkedReplica;
  readonly #incarnations: Openings;
  readonly #listener: NetworkingListener;
  readonly #joining: Joining;

  /** @param openings the incarnations of the member's store; see `StoredReplica` */
  constructor(
    replica: NetworkedReplica,
    { isSecondary, openings }: { readonly isSecondary: boolean; readonly openings: Openings },
    listener: NetworkingListener,
    stores: Stores,
  ) {
    const { clock } = stores;
    this.#replica = replica;
    this.#incarnations = openings;
    this.#listener = listener;
    this.links = new GroupLinks(replica.record.group, clock, replica.traffic, (message, to) =>
      this.access.filterOutgoing(message, to),
    );
    this.access = new AccessControl(replica, this.links, clock, () => listener.requestReadmission?.());
    this.#joining = new Joining({ replica, isSecondary, links: this.links, access: this.access, ...stores });
  }

  /**
   * Sends the group's rooms to peers with full access. Read-only peers never receive them.
   * @param to the only link to send to, or null for all links
   * @returns whether there was at least one recipient
   */
  sendRooms(rooms: readonly GroupRoom[], to: PeerLink | null = null): boolean {
    const recipients = [...this.links].filter(
      ({ link, admission }) => this.access.kindOf(admission) === 'full' && (to ?? link) === link,
    );
    for (const { link } of recipients) this.links.sendOver(link, { kind: 'Rooms', rooms }, 'control');
    return recipients.length > 0;
  }

  /** The current watermark of our member's store. Null for the in-memory replica of a secondary tab. */
  get watermark(): Point | null {
    const incarnation = this.#incarnations.at(-1);
    return incarnation === undefined ? null : { mark: incarnation.mark, commit: this.#replica.member.savedCommit };
  }

  /**
   * Returns whether the watermarks exchanged on a new link reveal a cloned store, ours or the peer's (I2). If it may be
   * ours, our member checks whether another tab has merely taken over the store. In both cases the caller ignores the
   * link, because the clone must rejoin under a new id.
   */
  #revealsClone({ member, kind, point = null, knownPoint = null }: Admission): boolean {
    if (kind !== 'full') return false;
    const { member: ours, lastSeen } = this.#replica;
    const own = this.watermark;
    const isTwin = own !== null && point !== null && member === ours.id;
    const isOurs = isTwin
      ? cloneRules.isFurther(point, own)
      : own !== null && knownPoint !== null && !cloneRules.isPast(this.#incarnations, own.commit, knownPoint);
    if (isOurs) ours.checkStore();
    const known = lastSeen.watermarkOf(member);
    const isTheirs = point !== null && known !== null && point.mark !== known.mark && point.commit < known.commit;
    return isOurs || isTwin || isTheirs;
  }

  /** Registers a newly opened link and notifies the member and presence, unless the link reveals a cloned store. */
  connected(link: PeerLink): void {
    const { record, member: ours, lastSeen } = this.#replica;
    const admission = link.admissionTo(record.group);
    if (admission === null || this.#revealsClone(admission)) return;
    const { member, tab, machineVersion } = admission;
    // The peer's member has moved to another tab, which has only its persisted state. Treat that as a reconnect.
    if (this.links.add({ link, admission })) ours.peerDisconnected(member);
    lastSeen.connected({ link, admission });
    this.#joining.peerConnected(link);
    ours.peerConnected(member, machineVersion, link.minor);
    this.access.reconcile();
    this.#listener.presence.connected(tab);
  }

  disconnected(link: PeerLink): void {
    const { member: ours, lastSeen } = this.#replica;
    const admitted = this.links.remove(link);
    if (admitted === null) return;
    const { member, tab } = admitted.admission;
    this.#listener.presence.disconnected(tab);
    if (admitted.isStillLinked) return;
    lastSeen.disconnected(admitted);
    ours.peerDisconnected(member, link.hasLeft);
    this.#listener.changed();
  }

  /**
   * Drops all links when this tab detaches from the group temporarily. Writes nothing to storage, because a page is
   * evicted from the back-forward cache if its transaction blocks another tab.
   */
  drop(): void {
    const { member } = this.#replica;
    for (const { link, admission } of [...this.links]) {
      this.links.remove(link);
      this.#listener.presence.disconnected(admission.tab);
      member.peerDisconnected(admission.member);
    }
  }

  /** Handles the refusal of a link in this group, by this host or by the peer. */
  refused(notice: RefusalNotice): void {
    if (!this.access.refused(notice)) this.#listener.changed();
  }

  /**
   * Checks an incoming message against its sender's identity and permissions, and dispatches or drops it.
   * @param frame the size and lane of the frame that carried the message
   * @returns false if the frame counts as invalid: an unauthenticated sender, an exceeded rate limit or bad presence
   */
  received(link: PeerLink, message: GroupMessage, frame: FrameSize): boolean {
    this.#replica.traffic.received(frame);
    return this.#dispatch(link, message);
  }

  #dispatch(link: PeerLink, message: GroupMessage): boolean {
    const { record, member, lastSeen } = this.#replica;
    const { group } = record;
    const admission = link.admissionTo(group);
    if (admission === null || !isSenderAuthenticated(message, admission)) return false;
    if (!this.links.has(link)) return true;
    if (message.kind !== 'Presence' && this.links.isOutdated(link, admission)) return true;
    if (message.kind === 'Report') lastSeen.reported({ link, admission }, message.savedCommit);
    // The tabs of a browser share one store, so read-only restrictions do not apply between them.
    if (!haveSameHost(admission.member, member.id)) {
      const isBesideLog = message.kind === 'Presence' || message.kind === 'Rooms' || message.kind === 'Secrets';
      if (isBesideLog && this.access.isRemoved(admission)) return true;
      if (this.access.kindOf(admission) === 'read-only' && !this.access.keepsRaftRole(admission, message)) {
        if (message.kind === 'Propose' && member.people?.isEnabled === true) {
          if (!this.links.mayReaderPropose(link, message)) return true;
        } else if (message.kind === 'Fetch' && message.room > 0 && member.people?.isEnabled === true) {
          // A replica learns its role from the log that it fetches, so it may offer capacity that it cannot have (F4).
          return this.#dispatch(link, { ...message, room: 0 });
        } else if (!mayReaderSend(message)) {
          // A demoted member may not know of its demotion yet. Keep the link, so that it can learn it from the log.
          if (member.people?.isEnabled === true) return this.links.mayReaderSend(link);
          link.refuse(group, 'read-only', `a read-only member may not send ${message.kind}`);
          return true;
        }
        if (!this.links.mayReaderSend(link)) return false;
        if (raisesTerm(message, member.term)) return true;
      }
      if (message.kind === 'Fetch' && this.#replica.isReadOnly) {
        this.#refuseFetch(message);
        return true;
      }
    }
    if (isJoiningMessage(message)) this.#joining.received(link, admission, message);
    else if (message.kind === 'Presence') return this.#receivedPresence(message, admission);
    else if (message.kind === 'Rooms') this.#listener.roomsReceived?.(message.rooms);
    else if (message.kind === 'Secrets') this.#listener.secretsReceived?.(message.secrets);
    else this.#replica.receive(message);
    return true;
  }

  /** Refuses a `Fetch`, because other browsers do not accept committed entries from a read-only member (F4). */
  #refuseFetch({ from: to }: MemberMessage): void {
    const { id: from, term } = this.#replica.member;
    this.links.send(to, { kind: 'FetchRefused', from, to, term, instead: null }, 'control');
  }

  #receivedPresence(message: PresenceMessage, { member, tab }: Admission): boolean {
    const { presence } = this.#listener;
    const isAccepted = presence.receive(message);
    this.#replica.lastSeen.recordPresence(member, presence.valueOf(tab));
    return isAccepted;
  }

  close(): void {
    this.#joining.close();
    this.access.close();
  }
}
