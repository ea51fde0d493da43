/**
 * The signaling topics of `flotilla serve`. Besides connecting pages, they load a group when a page enters one of its
 * topics, and keep a page from creating a second group in a room that the server knows. The server's own member calls
 * them directly, because a signaling connection is limited to 256 topics, and a server may have more groups.
 */
import {
  type ClientMessage,
  type FoundingWish,
  type PeerName,
  ProtocolError,
  protocolVersion,
  type ServerMessage,
} from '../../../../signaling-server/protocol.ts';
import {
  type LocalMember,
  LocalTopics,
  noSuchPeer,
  type Peer,
  type Topics,
} from '../../../../signaling-server/topics.ts';
import { toBase64Url } from '../../../encoding/base64url.ts';
import { randomBytes } from '../../../identity/crypto.ts';
import type { HostRun } from '../../../identity/signaling-cipher.ts';
import type { GroupId } from '../../../ids.ts';

/** Resolves topics to groups, and loads them. */
export interface TopicResolver {
  /** Rejects if another process has taken over the database, and may know a group that `groupIn` does not. */
  readonly checkClaim?: (() => Promise<void>) | undefined;
  /** Returns the hosted group that a topic belongs to, or null. Rejects if the database cannot be read. */
  groupIn(topic: string): Promise<GroupId | null>;
  /** Loads a group. Resolves to false if it cannot be loaded now. */
  load(group: GroupId): Promise<boolean>;
  /** Returns whether no page may create a group in a room, because a backend has created the only one. */
  isClosedToNewGroups?(): boolean;
  /** Returns the topics of the rooms of a deleted group, given its own topic. Empty for any other topic. */
  deletedRoomsOf?(topic: string): readonly string[];
}

interface Visit {
  readonly peer: Peer;
  readonly wish: FoundingWish | undefined;
  /** Completes the join of a page that is looking for a room's group; null once it has joined. */
  admit: (() => void) | null;
  /** The page's messages to the server's member that wait for the group to load; null once loading has ended. */
  held: string[] | null;
}

/** A page sends the server's member a hello and an offer together with its join. */
const maxHeldMessages = 2;

const unavailable = (topic: string): ProtocolError =>
  new ProtocolError('unavailable', 'the group of this room cannot be opened at the moment', topic);

const deleted = (topic: string): ProtocolError =>
  new ProtocolError('unavailable', 'the group that this page has for the room was deleted', topic);

const inviteRequired = (topic: string): ProtocolError =>
  new ProtocolError(
    'invite-required',
    "the application's backend has created this namespace's group: join by invite",
    topic,
  );

/**
 * A page or a backend has one `Visit` for each topic that it joins. The visit of a page is in one of two states:
 *
 * - Waiting (`admit` is set): the page has asked for a room's group, and its join is not answered yet. It is admitted
 *   if the topic has no group, or once a member is there to offer it. It is refused if the group cannot be loaded, the
 *   server's member leaves, or the namespace is closed to new groups.
 * - Joined: the page is a member of the topic. Any other join starts in this state.
 *
 * Invariants:
 *
 * - A waiting page counts in `clients`, but other pages do not see it. Neither do they see a backend, which can
 *   exchange messages only with the server's member and itself.
 * - A visit holds at most `maxHeldMessages` for the server's member while the group loads.
 * - A topic is in `#hosted` only while it has a visit or the server's member.
 * - An admission or a refusal has no effect once its visit has ended or been replaced.
 */
export class ServerTopics extends LocalTopics {
  readonly #resolver: TopicResolver;
  readonly #visits = new Map<string, Map<PeerName, Visit>>();
  /** The topics that the server's own member is in. */
  readonly #own = new Map<string, Peer>();
  /** The occupied topics that are known to belong to a group. */
  readonly #hosted = new Set<string>();
  /** The topics of deleted groups that each page is in. */
  readonly #deletedTopics = new WeakMap<Peer, Set<string>>();
  /** The name of the server's own member in all topics. */
  readonly #ownName: PeerName = toBase64Url(randomBytes(16));
  /** The connections of backends. They are clients, but not members of a topic, so pages do not see them. */
  readonly #backends = new WeakSet<Peer>();
  member: LocalMember | undefined;

  constructor(resolver: TopicResolver) {
    super();
    this.#resolver = resolver;
  }

  /** Announces the server's own host to the pages that connect from now on. */
  announce({ host, run }: HostRun, accept: LocalMember['accept'], maxGroupBytes: number): void {
    this.member = { identity: { peer: this.#ownName, host, run, maxGroupBytes }, accept };
  }

  /** The registry for a backend's connection, in which the server's own member is the only other peer. */
  get forBackends(): Topics {
    return {
      size: this.size,
      isAvailable: true,
      member: this.member,
      join: (peer, topic, _wish, maxPeers) => {
        this.#backends.add(peer);
        this.join(peer, topic, undefined, maxPeers);
      },
      leave: (peer, topic) => this.leave(peer, topic),
      found: () => undefined,
      relay: (from, topic, to, data) => {
        if (to !== from.name && to !== this.#ownName) throw noSuchPeer();
        this.relay(from, topic, to, data);
      },
      close: () => Promise.resolve(),
    };
  }

  /** Returns the connections of the backends in a topic. */
  backendsIn(topic: string): readonly Peer[] {
    return this.#visitsOf(topic).flatMap(({ peer }) => (this.#backends.has(peer) ? peer : []));
  }

  #admitBackend(peer: Peer, topic: string): void {
    const peers = this.#own.has(topic) ? [this.#ownName] : [];
    peer.deliver(topic, { type: 'joined', topic, peers, founding: { state: 'founded' } });
  }

  override join(peer: Peer, topic: string, wish: FoundingWish | undefined, maxPeers: number): void {
    if (peer instanceof OwnPeer) {
      super.join(peer, topic, wish, maxPeers);
      this.#own.set(topic, peer);
      this.#admitWaiting(topic);
      return;
    }
    if (wish === 'done' && this.#hasDeletedGroupOf(peer, topic)) throw deleted(topic);
    const admit = (): void => super.join(peer, topic, wish, maxPeers);
    if (this.#backends.has(peer)) this.#admitBackend(peer, topic);
    else if (wish !== 'ask') admit();
    const visit: Visit = { peer, wish, admit: wish === 'ask' ? admit : null, held: [] };
    this.#visits.set(topic, (this.#visits.get(topic) ?? new Map<PeerName, Visit>()).set(peer.name, visit));
    this.#evictFromDeletedRooms(peer, topic);
    void this.#resolve(topic, visit)
      .catch(() => {
        if (visit.admit !== null) this.#refuse(topic, visit);
      })
      .then(() => this.#releaseHeld(topic, visit));
  }

  #hasDeletedGroupOf(peer: Peer, room: string): boolean {
    return [...(this.#deletedTopics.get(peer) ?? [])].some((own) =>
      this.#resolver.deletedRoomsOf?.(own).includes(room),
    );
  }

  /** Removes a page that has a deleted group open from that group's rooms, where it would offer it to new pages. */
  #evictFromDeletedRooms(peer: Peer, topic: string): void {
    const rooms = this.#resolver.deletedRoomsOf?.(topic) ?? [];
    if (rooms.length === 0) return;
    this.#deletedTopics.set(peer, (this.#deletedTopics.get(peer) ?? new Set<string>()).add(topic));
    for (const room of rooms) {
      const visit = this.#visits.get(room)?.get(peer.name);
      if (visit !== undefined) this.#refuse(room, visit, deleted(room));
    }
  }

  /**
   * Relays a message. One to the server's member waits while the group loads. If the member does not enter the topic,
   * the page receives `peer-left`, so that it does not wait for a response.
   */
  override relay(from: Peer, topic: string, to: PeerName, data: string): void {
    const receiver = this.#visits.get(topic)?.get(to)?.peer;
    if (receiver !== undefined && this.#backends.has(receiver) && [to, this.#ownName].includes(from.name)) {
      receiver.deliver(topic, { type: 'relay', topic, from: from.name, data });
      return;
    }
    const visit = to === this.#ownName ? this.#visits.get(topic)?.get(from.name) : undefined;
    if (visit === undefined || (this.#own.has(topic) && visit.admit === null)) super.relay(from, topic, to, data);
    else if (visit.held !== null && visit.held.length < maxHeldMessages) visit.held.push(data);
    else from.deliver(topic, { type: 'peer-left', topic, peer: to });
  }

  #releaseHeld(topic: string, visit: Visit): void {
    const { peer, held } = visit;
    visit.held = null;
    if (this.#visits.get(topic)?.get(peer.name) !== visit) return;
    for (const data of held ?? []) this.relay(peer, topic, this.#ownName, data);
  }

  /**
   * Loads the topic's group, and decides when to respond to a page's join. A page that requests the bootstrap token
   * creates a group unless it receives an offer soon after the response. In a hosted room, the response therefore waits
   * until a member is in the topic to make that offer. This also protects releases that ignore `isHosted`.
   */
  async #resolve(topic: string, visit: Visit): Promise<void> {
    const group = await this.#resolver.groupIn(topic);
    if (group === null) {
      if (visit.wish === 'ask' && this.#resolver.checkClaim) await this.#resolver.checkClaim();
      const isRefused = visit.wish === 'ask' && this.#resolver.isClosedToNewGroups?.() === true;
      if (isRefused) this.#refuse(topic, visit, inviteRequired(topic));
      else this.#admit(topic, visit);
      return;
    }
    const loading = this.#resolver.load(group);
    const isOffered = this.#own.has(topic) || this.#visitsOf(topic).some(({ wish }) => wish === 'done');
    if (isOffered) this.#admitWaiting(topic);
    if (!(await loading) && visit.admit !== null) this.#refuse(topic, visit);
  }

  #visitsOf(topic: string): readonly Visit[] {
    return [...(this.#visits.get(topic)?.values() ?? [])];
  }

  #admitWaiting(topic: string): void {
    if (!this.#own.has(topic) && !this.#visits.has(topic)) return;
    this.#hosted.add(topic);
    this.refresh(topic);
    for (const visit of this.#visitsOf(topic)) {
      this.#admit(topic, visit);
      if (this.#own.has(topic)) this.#releaseHeld(topic, visit);
    }
  }

  #admit(topic: string, visit: Visit): void {
    const { peer, admit } = visit;
    if (admit === null || this.#visits.get(topic)?.get(peer.name) !== visit) return;
    visit.admit = null;
    try {
      admit();
    } catch (error) {
      if (!(error instanceof ProtocolError)) throw error;
      this.#refuse(topic, visit, error);
    }
  }

  /** Rejects a page's join. The page shows the reason and retries a few seconds later. */
  #refuse(topic: string, visit: Visit, error = unavailable(topic)): void {
    if (this.#visits.get(topic)?.get(visit.peer.name) !== visit) return;
    this.leave(visit.peer, topic);
    visit.peer.refuse(error);
  }

  override leave(peer: Peer, topic: string): void {
    if (peer instanceof OwnPeer) {
      this.#own.delete(topic);
      // Refuse the pages that await an offer: none will come now, and they must not conclude that the room is empty.
      for (const visit of this.#visitsOf(topic)) if (visit.wish === 'ask') this.#refuse(topic, visit);
    }
    const left = { type: 'peer-left', topic, peer: peer.name } as const;
    if (peer instanceof OwnPeer) for (const backend of this.backendsIn(topic)) backend.deliver(topic, left);
    if (this.#backends.has(peer)) this.#own.get(topic)?.deliver(topic, left);
    else super.leave(peer, topic);
    this.#deletedTopics.get(peer)?.delete(topic);
    const visits = this.#visits.get(topic);
    if (visits?.delete(peer.name) === true && visits.size === 0) this.#visits.delete(topic);
    if (!this.#visits.has(topic) && !this.#own.has(topic)) this.#hosted.delete(topic);
  }

  protected override isHosted(topic: string): boolean {
    return this.#hosted.has(topic);
  }

  /** Marks a topic as no longer hosted, and admits the pages that were waiting in it. */
  release(topic: string): void {
    this.#hosted.delete(topic);
    this.refresh(topic);
    for (const { peer } of this.#visitsOf(topic)) this.#evictFromDeletedRooms(peer, topic);
    for (const visit of this.#visitsOf(topic)) this.#admit(topic, visit);
  }

  /** Returns the number of pages and backends in a topic, including pages that wait for the answer to their join. */
  clients(topic: string): number {
    return this.#visits.get(topic)?.size ?? 0;
  }

  /** Returns what the server's own host uses as its connection to the signaling server. */
  connect(): WebSocket {
    return new OwnPeer(this, this.#ownName) as unknown as WebSocket;
  }
}

/** Implements the part of `WebSocket` that `SignalingClient` uses. Messages are always delivered asynchronously. */
class OwnPeer implements Peer {
  readonly name: PeerName;
  readonly address = 'this process';
  onmessage: ((event: { readonly data: string }) => void) | null = null;
  readonly #topics: ServerTopics;
  readonly #joined = new Set<string>();

  constructor(topics: ServerTopics, name: PeerName) {
    this.name = name;
    this.#topics = topics;
    this.#notify({ type: 'welcome', protocol: protocolVersion, peer: this.name });
  }

  #notify(message: ServerMessage): void {
    queueMicrotask(() => this.onmessage?.({ data: JSON.stringify(message) }));
  }

  deliver(topic: string, message: ServerMessage): void {
    if (message.type !== 'joined') this.#notify(message);
    else
      this.#notify({
        ...message,
        peers: [...message.peers, ...this.#topics.backendsIn(topic).map(({ name }) => name)],
      });
  }

  refuse({ code, message, topic }: ProtocolError): void {
    this.#notify({ type: 'error', code, message, topic });
  }

  send(text: string): void {
    queueMicrotask(() => {
      try {
        this.#handle(JSON.parse(text) as ClientMessage);
      } catch (error) {
        if (!(error instanceof ProtocolError)) throw error;
        this.refuse(error);
      }
    });
  }

  #handle(message: ClientMessage): void {
    const { topic } = message;
    if (message.type === 'join') {
      this.#joined.add(topic);
      this.#topics.join(this, topic, message.founding, Number.POSITIVE_INFINITY);
    } else if (message.type === 'relay') this.#topics.relay(this, topic, message.to, message.data);
    else if (message.type === 'founded') this.#topics.found(topic);
    else if (this.#joined.delete(topic)) this.#topics.leave(this, topic);
  }

  close(): void {
    for (const topic of this.#joined) this.#topics.leave(this, topic);
    this.#joined.clear();
  }
}
