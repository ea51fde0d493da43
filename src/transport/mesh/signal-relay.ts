/**
 * Relays signaling messages through existing links, so that the mesh can repair itself while the signaling server is
 * down. Each host announces to a few peers which hosts it is connected to, and forwards signals between them. For each
 * group, a host sends at most one announcement per tick and processes at most one per peer, because a malicious peer
 * could otherwise cause unlimited work.
 */
import type { GroupId, HostId } from '../../ids.ts';
import type { PeerDiscovery, SignalPath } from '../signaling/peer-discovery.ts';
import type { SharedMessage } from '../wire/link-messages.ts';
import { ringAfter } from './link-limit.ts';
import type { MeshPeer } from './mesh-peer.ts';
import type { SecureLink } from './secure-link.ts';

export interface SignalRelayDeps {
  /** The id of the local host. */
  readonly self: HostId;
  readonly peers: ReadonlyMap<HostId, Pick<MeshPeer, 'link' | 'path'>>;
  readonly discoveryOf: (group: GroupId) => PeerDiscovery | undefined;
  readonly greet: (path: SignalPath) => void;
  /** See `MeshDeps.isHidden`. */
  readonly isHidden?: ((link: SecureLink, group: GroupId) => boolean) | undefined;
  readonly removePaths: (isLost: (path: SignalPath) => boolean) => void;
}

type MeshPath = Extract<SignalPath, { kind: 'mesh' }>;

/** The maximum number of signals relayed on behalf of one peer per tick. */
const maxRelayedPerTick = 64;
/**
 * The number of peers that are always told of a host's links: those that follow it on the ring of ids, so that every
 * host hears from as many (N7). A list for every peer would make the bytes of an arrival cubic in the group's size.
 */
const informedPeers = 4;
/** The maximum number of hellos sent through one peer per tick. */
const maxGreetings = 16;
/**
 * Signals are dropped while the target's control lane has this many bytes buffered, so that they do not delay
 * heartbeats.
 */
const maxBytesBeforeSignals = 16 * 1024;

/** The relay state of one connected peer: its announcements, and its usage of the per-tick limits. */
class LinkedPeer {
  /** For each group, the hosts that the peer last announced it is connected to. */
  readonly hostsByGroup = new Map<GroupId, readonly HostId[]>();
  /**
   * The groups whose announcement was processed in this tick. `deferred` holds those with a newer announcement, which
   * is deferred to the next tick.
   */
  readonly processed = new Set<GroupId>();
  readonly deferred = new Set<GroupId>();
  /** The groups in which the peer is sent every announcement. */
  readonly informedIn = new Set<GroupId>();
  /** For each group, the hosts to which the peer may have a path through us. Only our announcement removes it. */
  readonly #relayedHosts = new Map<GroupId, Set<HostId>>();
  toGreet: readonly MeshPath[] = [];
  greetings = 0;
  relayed = 0;

  /** Whether the peer has so few links that it may be nobody's successor. */
  hasFewLinks(group: GroupId): boolean {
    return (this.hostsByGroup.get(group)?.length ?? Infinity) < informedPeers;
  }

  addPath(group: GroupId, host: HostId): void {
    this.#relayedHosts.set(group, (this.#relayedHosts.get(group) ?? new Set<HostId>()).add(host));
  }

  /** Forgets the peer's paths to hosts that are not `linked`, and returns whether there were any. */
  takeLostPaths(group: GroupId, linked: ReadonlySet<HostId>): boolean {
    const hosts = this.#relayedHosts.get(group);
    const lost = [...(hosts ?? [])].filter((host) => !linked.has(host));
    for (const host of lost) hosts?.delete(host);
    return lost.length > 0;
  }
}

export class SignalRelay {
  readonly #deps: SignalRelayDeps;
  readonly #linkedPeers = new Map<SecureLink, LinkedPeer>();
  /**
   * The groups in which we announced our links in this tick. `#toAnnounce` holds those to announce again in the next.
   */
  readonly #announced = new Set<GroupId>();
  readonly #toAnnounce = new Set<GroupId>();

  constructor(deps: SignalRelayDeps) {
    this.#deps = deps;
  }

  tick(): void {
    this.#announced.clear();
    const toAnnounce = [...this.#toAnnounce];
    this.#toAnnounce.clear();
    for (const group of toAnnounce) this.announceLinks(group);
    for (const [link, linkedPeer] of this.#linkedPeers) {
      linkedPeer.relayed = 0;
      linkedPeer.greetings = 0;
      // Most links of a server are idle, and clearing a set allocates. A deferred group is always a processed one.
      if (linkedPeer.processed.size === 0 && linkedPeer.toGreet.length === 0) continue;
      linkedPeer.processed.clear();
      const unread = [...linkedPeer.deferred];
      linkedPeer.deferred.clear();
      for (const group of unread) this.#processAnnouncement(link, linkedPeer, group);
      this.#greet(linkedPeer);
    }
  }

  closed(link: SecureLink): void {
    this.#linkedPeers.delete(link);
  }

  #linkedPeerOf(link: SecureLink): LinkedPeer {
    const linkedPeer = this.#linkedPeers.get(link) ?? new LinkedPeer();
    this.#linkedPeers.set(link, linkedPeer);
    return linkedPeer;
  }

  /**
   * Sends the list of our other peers in `group` to the peers that need it. A peer that ceases to need it gets a last
   * one, so that it does not take us for a host with few links. Further calls within one tick are deferred to the next.
   */
  announceLinks(group: GroupId): void {
    if (this.#announced.has(group)) {
      this.#toAnnounce.add(group);
      return;
    }
    this.#announced.add(group);
    const { self, peers, isHidden } = this.#deps;
    const links: SecureLink[] = [];
    for (const { link } of peers.values()) if (link?.shares(group) && !isHidden?.(link, group)) links.push(link);
    const linked = new Set(links.map(({ peer }) => peer));
    const successors = ringAfter(self, links, ({ peer }) => peer).slice(0, informedPeers);
    for (const link of links) {
      const linkedPeer = this.#linkedPeerOf(link);
      const hasLostPaths = linkedPeer.takeLostPaths(group, linked);
      if (successors.includes(link) || linkedPeer.hasFewLinks(group)) linkedPeer.informedIn.add(group);
      else if (!linkedPeer.informedIn.delete(group) && !hasLostPaths) continue;
      const hosts = links.filter((other) => other !== link).map(({ peer }) => peer);
      link.sendLinkMessage({ kind: 'Peers', group, hosts });
    }
  }

  receive(link: SecureLink, message: Exclude<SharedMessage, { kind: 'Offer' }>): void {
    const discovery = this.#deps.discoveryOf(message.group);
    if (discovery === undefined) return;
    switch (message.kind) {
      case 'Peers': {
        const { group, hosts } = message;
        const linkedPeer = this.#linkedPeerOf(link);
        linkedPeer.hostsByGroup.set(group, hosts);
        if (linkedPeer.processed.has(group)) linkedPeer.deferred.add(group);
        else this.#processAnnouncement(link, linkedPeer, group);
        if (linkedPeer.hasFewLinks(group) && !linkedPeer.informedIn.has(group)) this.#toAnnounce.add(group);
        break;
      }
      case 'Relay':
        this.#relay(link, message);
        break;
      case 'Relayed':
        discovery.receive({ kind: 'mesh', discovery, via: link.peer, host: message.from }, message.data);
        break;
    }
  }

  #relay(link: SecureLink, { group, to, data }: Extract<SharedMessage, { kind: 'Relay' }>): void {
    const linkedPeer = this.#linkedPeerOf(link);
    if (++linkedPeer.relayed > maxRelayedPerTick) return;
    const target = this.#deps.peers.get(to)?.link;
    if (target === undefined || target === null || target.bufferedBytes('control') >= maxBytesBeforeSignals) return;
    this.#linkedPeerOf(target).addPath(group, link.peer);
    target.sendLinkMessage({ kind: 'Relayed', group, from: link.peer, data });
  }

  /** Sends an encrypted signaling message to `host` through the common peer `via`. */
  send({ discovery, via, host }: MeshPath, data: string): void {
    this.#deps.peers.get(via)?.link?.sendLinkMessage({ kind: 'Relay', group: discovery.group, to: host, data });
  }

  /**
   * Processes a peer's latest announcement: drops paths to hosts that it no longer lists, and queues hellos to the
   * rest.
   */
  #processAnnouncement(link: SecureLink, linkedPeer: LinkedPeer, group: GroupId): void {
    const discovery = this.#deps.discoveryOf(group);
    if (discovery === undefined) return;
    linkedPeer.processed.add(group);
    const { peer: via } = link;
    const hosts = new Set(linkedPeer.hostsByGroup.get(group));
    this.#deps.removePaths(
      (path) => path.kind === 'mesh' && path.discovery === discovery && path.via === via && !hosts.has(path.host),
    );
    const others = linkedPeer.toGreet.filter((path) => path.discovery !== discovery);
    linkedPeer.toGreet = [...others, ...[...hosts].map((host) => ({ kind: 'mesh', discovery, via, host }) as const)];
    this.#greet(linkedPeer);
  }

  /** Greets the announced hosts again, because this host has begun to want links that it had omitted. */
  greetAgain(group: GroupId): void {
    for (const [link, linkedPeer] of this.#linkedPeers) {
      if (linkedPeer.hostsByGroup.has(group)) this.#processAnnouncement(link, linkedPeer, group);
    }
  }

  /** Queues another hello on `path`. Called when a host has responded but the mesh has no capacity to track it yet. */
  greetLater(path: MeshPath): void {
    for (const [link, linkedPeer] of this.#linkedPeers) {
      const isListed = linkedPeer.hostsByGroup.get(path.discovery.group)?.includes(path.host) === true;
      if (link.peer !== path.via || !isListed || linkedPeer.toGreet.some(({ host }) => host === path.host)) continue;
      linkedPeer.toGreet = [...linkedPeer.toGreet, path];
    }
  }

  /**
   * Sends the queued hellos, up to `maxGreetings` per tick. Skips hosts that are connected or have a direct signaling
   * path.
   */
  #greet(linkedPeer: LinkedPeer): void {
    const { self, peers, greet } = this.#deps;
    let next = 0;
    for (const path of linkedPeer.toGreet) {
      if (linkedPeer.greetings >= maxGreetings) break;
      next++;
      const known = peers.get(path.host);
      if (path.host === self || known?.link?.shares(path.discovery.group) === true) continue;
      if (known?.path !== undefined && known.path.kind !== 'mesh') continue;
      linkedPeer.greetings++;
      greet(path);
    }
    linkedPeer.toGreet = linkedPeer.toGreet.slice(next);
  }

  /**
   * Sends a hello to `host` through every peer that is connected to it. Does nothing if a signaling path already
   * exists, and skips groups whose signaling server is connected.
   */
  seek(host: HostId): void {
    const { peers, discoveryOf, greet } = this.#deps;
    if (peers.get(host)?.path !== undefined) return;
    for (const [link, { hostsByGroup }] of this.#linkedPeers) {
      for (const [group, hosts] of hostsByGroup) {
        const discovery = discoveryOf(group);
        if (discovery === undefined || discovery.state === 'connected' || !hosts.includes(host)) continue;
        if (link.shares(group)) greet({ kind: 'mesh', discovery, via: link.peer, host });
      }
    }
  }
}
