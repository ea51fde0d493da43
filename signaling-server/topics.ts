/**
 * The registry of which peers are in which topic. Connections use the `Topics` interface. `LocalTopics` implements it
 * in memory for a standalone server, and `redis/` implements it for several servers.
 */
import {
  type ConnectionErrorCode,
  type Founding,
  type FoundingWish,
  type LinkReceiver,
  type PeerName,
  ProtocolError,
  type ServerMember,
  type ServerMessage,
} from './protocol.ts';

/** A client connection, as seen by a `Topics` implementation. */
export interface Peer {
  /** The connection's id. */
  readonly name: PeerName;
  /** The client's IPv4 address or IPv6 /64 network. */
  readonly address: string;
  /**
   * Scores how idle the peer is in a topic. 0 means that it joined recently or that another peer has replied to it. A
   * full topic evicts the peer with the highest score, and never one with 0.
   */
  idlenessIn?(topic: string): number;
  /** Sends a topic's message to the peer, unless the peer has left that topic. */
  deliver(topic: string, message: ServerMessage): void;
  /** Rejects an earlier message asynchronously. If the error has a `topic`, the peer is removed from that topic. */
  refuse(error: ProtocolError): void;
}

/** A client connection that its registry can close. */
export interface ClientConnection {
  readonly name: PeerName;
  /** The IP address or IPv6 network by which the limits count the client. */
  readonly address?: string;
  end(code: ConnectionErrorCode, message: string): void;
}

/** A client connection that can outlive its registry, as on a server that hibernates. */
export interface SuspendableConnection extends ClientConnection {
  sendText(text: string): void;
  /** Leaves the registry without sending anything more to the client. The socket stays open, with all its limits. */
  suspend(): void;
  /** Enters another registry under a new name, and sends a new `welcome`. */
  resume(topics: Topics): void;
}

/** Handles the messages that a server adds to the protocol. */
export interface ConnectionExtension {
  /** Returns whether it has handled the message. */
  received(text: string): boolean;
  closed(): void;
}

/** The host that runs in the same process as the topics. */
export interface LocalMember {
  readonly identity: ServerMember;
  /** Creates the receiver for a new client connection. `send` sends a binary message to that client. */
  accept(send: (message: Uint8Array) => void): LinkReceiver;
}

/** The registry of topics and their peers. Implement it to share topics between servers, as `openRedisTopics` does. */
export interface Topics {
  /** The number of topics that have at least one peer on this server. */
  readonly size: number;
  /** Whether the registry currently accepts joins. */
  readonly isAvailable: boolean;
  /** The server's own host. Only `flotilla serve` has one. @internal */
  readonly member?: LocalMember | undefined;
  /**
   * Called for a new connection, which waits until `welcome` is called. Returns the function to call when it has
   * closed.
   * @internal
   */
  connected?(connection: ClientConnection, welcome: () => void): () => void;
  /** Called with a connection's first `welcome`. @internal */
  extend?(connection: SuspendableConnection): ConnectionExtension;
  /**
   * Adds a peer to a topic and sends it `joined`, synchronously or later. May evict an idle peer from a full topic. A
   * repeated join gets a new response.
   * @param maxPeers the topic's capacity
   * @throws ProtocolError `topic-full` or `unavailable`; an error that is detected later goes to `peer.refuse` instead
   */
  join(peer: Peer, topic: string, wish: FoundingWish | undefined, maxPeers: number): void;
  /** Removes a peer from a topic and notifies the remaining peers. */
  leave(peer: Peer, topic: string): void;
  /** Records that the topic's group has been created, so that no bootstrap token is issued. */
  found(topic: string): void;
  /**
   * Relays `data` from one peer of a topic to another.
   * @throws ProtocolError `no-such-peer` or `unavailable`; an error that is detected later goes to `from.refuse`
   *   instead
   */
  relay(from: Peer, topic: string, to: PeerName, data: string): void;
  /** Releases the registry's resources. Called at shutdown, after all peers have left. */
  close(): Promise<void>;
}

export interface Topic {
  /** The topic's peers, in the order in which they joined. The value is null for a peer connected to another server. */
  readonly members: ReadonlyMap<PeerName, Peer | null>;
  /** The peers that requested the bootstrap token, in request order. The first one holds it. */
  readonly askers: readonly PeerName[];
  readonly isFounded: boolean;
  /** The server itself stores the topic's group. Only `flotilla serve` sets this. */
  readonly isHosted?: boolean;
}

/** One peer's part of a topic's state. A server that hibernates rebuilds the topic from the seats of its peers. */
export interface Seat {
  /** The peer's position in `members`. */
  readonly joined: number;
  /** Its position in `askers`; null if it has not requested the token. */
  readonly asked: number | null;
  /** Every seat has this, because the founder may leave. */
  readonly isFounded: boolean;
}

export interface SeatedPeer extends Seat {
  readonly peer: Peer;
}

export const emptyTopic: Topic = { members: new Map(), askers: [], isFounded: false };

export class LocalTopics implements Topics {
  readonly isAvailable = true;
  readonly #topics = new Map<string, Topic>();

  get size(): number {
    return this.#topics.size;
  }

  join(peer: Peer, name: string, wish: FoundingWish | undefined, maxPeers: number): void {
    if (!this.#get(name).members.has(peer.name)) {
      const idle = findPeerToEvict(this.#get(name).members, peer, name, maxPeers);
      if (idle !== null) {
        this.leave(idle, name);
        idle.refuse(evictedError(name));
      }
    }
    const { members, askers, isFounded } = this.#get(name);
    const topic = {
      members: new Map(members).set(peer.name, peer),
      askers: wish === 'ask' && !askers.includes(peer.name) ? [...askers, peer.name] : askers,
      isFounded: isFounded || wish === 'done',
    };
    this.#set(name, topic, peer.name);
    answerJoin(name, this.#get(name), peer);
  }

  leave(peer: Peer, name: string): void {
    const topic = this.#get(name);
    const members = new Map(topic.members);
    members.delete(peer.name);
    this.#set(name, { ...topic, members, askers: topic.askers.filter((asker) => asker !== peer.name) });
  }

  found(name: string): void {
    this.#set(name, { ...this.#get(name), isFounded: true });
  }

  relay(from: Peer, topic: string, to: PeerName, data: string): void {
    const receiver = this.#get(topic).members.get(to);
    if (!receiver) throw noSuchPeer();
    receiver.deliver(topic, { type: 'relay', topic, from: from.name, data });
  }

  /** Returns a peer's seat in a topic. Whenever the seat changes, that peer is sent a message. */
  seatOf(peer: Peer, name: string): Seat {
    const { members, askers, isFounded } = this.#get(name);
    const asked = askers.indexOf(peer.name);
    return { joined: [...members.keys()].indexOf(peer.name), asked: asked === -1 ? null : asked, isFounded };
  }

  /** Returns peers to their seats in a topic, and notifies nobody. */
  restore(name: string, restored: readonly SeatedPeer[]): void {
    const present = [...this.#get(name).members.values()].filter((peer) => peer !== null);
    const seats = [...restored, ...present.map((peer) => ({ peer, ...this.seatOf(peer, name) }))];
    const members = seats.toSorted((one, other) => one.joined - other.joined);
    const askers = seats
      .flatMap(({ peer, asked }) => (asked === null ? [] : { peer, asked }))
      .sort((one, other) => one.asked - other.asked);
    this.#topics.set(name, {
      members: new Map(members.map(({ peer }) => [peer.name, peer])),
      askers: askers.map(({ peer }) => peer.name),
      isFounded: seats.some(({ isFounded }) => isFounded),
    });
  }

  close(): Promise<void> {
    return Promise.resolve();
  }

  #get(name: string): Topic {
    return this.#topics.get(name) ?? emptyTopic;
  }

  /**
   * Returns whether this server hosts the topic's group. A subclass that overrides this must call `refresh` on a
   * change.
   */
  protected isHosted(_name: string): boolean {
    return false;
  }

  protected refresh(name: string): void {
    this.#set(name, this.#get(name));
  }

  #set(name: string, next: Topic, joining?: PeerName): void {
    const before = this.#get(name);
    const topic = { ...next, isHosted: this.isHosted(name) };
    if (topic.members.size === 0) this.#topics.delete(name);
    else this.#topics.set(name, topic);
    announce(name, before, topic, joining);
  }
}

/** The number of slots in a topic that one address may occupy for each slot that remains free. */
const slotsPerFreeSlot = 3;

/**
 * Checks that a topic can admit one more peer, and selects an idle peer to evict if the topic is full.
 *
 * Members of a group reply to each other, but never to a client that lacks the group's secret. A peer that received no
 * reply in time is therefore idle, and keeps its slot only until a new peer needs it. Among active peers, one address
 * may use about 75% of the slots, the next address 75% of the rest, and so on, so that an attacker whose connections
 * reply to each other cannot take every slot. Each server counts only its own connections per address.
 * @returns the peer to evict first; null if a slot is free
 * @throws ProtocolError `topic-full`
 */
export function findPeerToEvict(
  members: Topic['members'],
  { address }: Peer,
  topic: string,
  maxPeers: number,
): Peer | null {
  let idlest: Peer | null = null;
  let most = 0;
  let busy = 0;
  let ofAddress = 0;
  for (const peer of members.values()) {
    const idleness = peer?.idlenessIn?.(topic) ?? 0;
    if (idleness === 0) busy++;
    if (idleness === 0 && peer?.address === address) ofAddress++;
    // On a tie, evict the newer peer: a group's first member is idle only because no other member has arrived yet.
    if (idleness > 0 && idleness >= most) [idlest, most] = [peer, idleness];
  }
  const free = maxPeers - busy;
  if (free <= 0 || ofAddress > slotsPerFreeSlot * free) throw topicFull(topic, maxPeers);
  return members.size < maxPeers ? null : idlest;
}

export function evictedError(topic: string): ProtocolError {
  return new ProtocolError(
    'topic-full',
    'the topic is full; evicted this idle connection, which no peer replied to',
    topic,
  );
}

/**
 * Notifies a topic's existing local peers of the differences between `before` and `after`. Skips `joining`, which
 * receives a `joined` response instead.
 */
export function announce(name: string, before: Topic, after: Topic, joining?: PeerName): void {
  const left = [...before.members.keys()].filter((peer) => !after.members.has(peer));
  const joined = [...after.members.keys()].filter((peer) => !before.members.has(peer));
  const founding = foundingOf(after);
  const messages: ServerMessage[] = [
    ...left.map((peer) => ({ type: 'peer-left' as const, topic: name, peer })),
    ...joined.map((peer) => ({ type: 'peer-joined' as const, topic: name, peer })),
  ];
  if (JSON.stringify(founding) !== JSON.stringify(foundingOf(before))) {
    messages.push({ type: 'founding', topic: name, founding });
  }
  for (const [member, peer] of after.members) {
    if (member === joining || !before.members.has(member)) continue;
    for (const message of messages) peer?.deliver(name, message);
  }
}

export function answerJoin(name: string, topic: Topic, peer: Peer): void {
  const peers = [...topic.members.keys()].filter((other) => other !== peer.name);
  peer.deliver(name, { type: 'joined', topic: name, peers, founding: foundingOf(topic) });
}

function foundingOf({ askers: [holder], isFounded, isHosted }: Topic): Founding {
  if (isHosted === true) return { state: 'founded', isHosted };
  if (isFounded) return { state: 'founded' };
  return holder === undefined ? { state: 'open' } : { state: 'held', by: holder };
}

export function topicFull(topic: string, maxPeers: number): ProtocolError {
  return new ProtocolError(
    'topic-full',
    `the topic is full: the limit is ${maxPeers} peers, of which one IP address may use about 75%`,
    topic,
  );
}

export function noSuchPeer(): ProtocolError {
  return new ProtocolError('no-such-peer', 'the recipient is not in the topic');
}
