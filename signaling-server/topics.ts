/**
 * Which peers are in which topic. `Topics` is what connections call; `LocalTopics` keeps them in memory, for a server
 * that shares its topics with no other. redis/ has the other implementation.
 */
import { type Founding, type FoundingWish, type PeerName, ProtocolError, type ServerMessage } from './protocol.ts';

/** A client connection, as seen by a `Topics` implementation. */
export interface Peer {
  /** The connection's id. */
  readonly name: PeerName;
  /** The client's IPv4 address or IPv6 /64 network. */
  readonly address: string;
  /**
   * Scores how idle the peer is in a topic. A full topic evicts the highest score first; 0 means it may be a real
   * member.
   */
  idlenessIn?(topic: string): number;
  /** Sends a topic's message to the peer, unless the peer has left that topic. */
  deliver(topic: string, message: ServerMessage): void;
  /** Rejects an earlier message asynchronously. If the error has a `topic`, the peer is removed from that topic. */
  refuse(error: ProtocolError): void;
}

/** The registry of topics and their peers. Implement it to share topics between servers, as `openRedisTopics` does. */
export interface Topics {
  /** The number of topics that have at least one peer on this server. */
  readonly size: number;
  /** Whether the registry currently accepts joins. */
  readonly isAvailable: boolean;
  /**
   * Adds a peer to a topic and sends it `joined`, synchronously or later. A repeated join gets a new response.
   * @param maxPeers the topic's capacity
   * @throws ProtocolError `topic-full` or `unavailable`; an asynchronous implementation calls `peer.refuse` instead
   */
  join(peer: Peer, topic: string, wish: FoundingWish | undefined, maxPeers: number): void;
  /** Removes a peer from a topic and notifies the remaining peers. */
  leave(peer: Peer, topic: string): void;
  /** Records that the topic's group has been created, so that no bootstrap token is issued. */
  found(topic: string): void;
  /**
   * Relays `data` from one peer of a topic to another.
   * @throws ProtocolError `no-such-peer` or `unavailable`; an asynchronous implementation calls `from.refuse` instead
   */
  relay(from: Peer, topic: string, to: PeerName, data: string): void;
  /** Releases the registry's resources. Called at shutdown, after all peers have left. */
  close(): Promise<void>;
}

export interface Topic {
  /** In the order in which they joined. Null: the member is connected to another server. */
  readonly members: ReadonlyMap<PeerName, Peer | null>;
  /** The members that asked for the founder's token, in this order. The first holds it. */
  readonly askers: readonly PeerName[];
  readonly isFounded: boolean;
  /** The server itself stores the topic's group. Only `flotilla serve` sets this. */
  readonly isHosted?: boolean;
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
      const idle = placeFor(this.#get(name).members, peer, name, maxPeers);
      if (idle !== null) {
        this.leave(idle, name);
        idle.refuse(placeGiven(name));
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

  close(): Promise<void> {
    return Promise.resolve();
  }

  #get(name: string): Topic {
    return this.#topics.get(name) ?? emptyTopic;
  }

  /** Whether this server stores the group of a topic. A subclass calls `refresh` when the answer changes. */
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

/** An address may hold this many places of a topic for each place that is free. */
const placesPerFreePlace = 3;

/**
 * Finds a place for one more peer. Members of a group answer each other, and never a socket that does not know the
 * group's secret. So a peer without an answer in time holds a place only until a newcomer needs it. Of the others, one
 * address gets about three quarters of the places, the next three quarters of the rest, and so on: an attacker whose
 * connections answer each other cannot take them all. Each server counts its own connections.
 * @returns the peer that has to go first; null for none
 * @throws ProtocolError topic-full
 */
export function placeFor(members: Topic['members'], { address }: Peer, topic: string, maxPeers: number): Peer | null {
  let [idlest, most]: [Peer | null, number] = [null, 0];
  let [busy, ofAddress] = [0, 0];
  for (const peer of members.values()) {
    const idleness = peer?.idlenessIn?.(topic) ?? 0;
    if (idleness === 0) busy++;
    if (idleness === 0 && peer?.address === address) ofAddress++;
    // Of two, the one that came later: the first member of a group was there before any other could answer it.
    if (idleness > 0 && idleness >= most) [idlest, most] = [peer, idleness];
  }
  const free = maxPeers - busy;
  if (free <= 0 || ofAddress > placesPerFreePlace * free) throw topicFull(topic, maxPeers);
  return members.size < maxPeers ? null : idlest;
}

export function placeGiven(topic: string): ProtocolError {
  return new ProtocolError(
    'topic-full',
    'the topic is full; evicted this idle connection, which no peer replied to',
    topic,
  );
}

/** Tells the members that were there before what has changed, except the one that joins: it gets an answer. */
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
