/**
 * Delivers envelopes between the hosts that a custom transport's channels connect, directly or through other routers.
 * It uses path-vector routing: each router announces the hosts that it reaches and the path to each, takes the shortest
 * path, and ignores paths through itself. Nothing here is trusted: signals and links are encrypted end to end, so a
 * router can only delay or drop them.
 */
import { toBase64Url } from '../../encoding/base64url.ts';
import { randomBytes } from '../../identity/crypto.ts';
import { type Channel, type ChannelOptions, PacketChannel, routerIdBytes } from './channel.ts';
import {
  decodePacket,
  encodePacket,
  type Envelope,
  maxHosts,
  type Packet,
  type Payload,
  type PacketRoute,
  type Topics,
} from './packets.ts';

/** The state of a custom transport. */
export interface TransportStatus {
  /** The number of channels that are open and whose last `send` has succeeded. */
  readonly channels: number;
  /** The number of other hosts that are reachable over the channels, whether or not they share a group. */
  readonly peers: number;
  /** The number of received messages that were ignored, because they were not Flotilla's or were damaged. */
  readonly dropped: number;
  /** Why no channel works, for developers; null if one does. */
  readonly problem: string | null;
}

/** A local host. */
export interface Endpoint {
  topics(): Topics;
  /** Called when `Router.hosts` or `Router.status` may have changed. */
  changed(): void;
  received(from: string, payload: Payload): void;
}

const tickMs = 1000;
const beaconTicks = 2;
/** A neighbor is lost after this many ticks without a message. Ticks are counted, so a pause here loses nobody. */
const silentTicks = 10;
/** A beacon is answered if our last one is older than this, because a hidden tab's timers fire only once a minute. */
const overdueMs = 3000;
/** The maximum number of channels between two hosts. */
const maxHops = 6;

/** Another router on one of our channels. */
interface Neighbor {
  /** The version of `routes`; null until they have arrived. */
  version: number | null;
  routes: readonly PacketRoute[];
  lastReceivedAt: number;
}

/** What the router knows about one channel. */
interface Port {
  readonly channel: PacketChannel;
  readonly neighbors: Map<string, Neighbor>;
  /** The routes last announced, as text; null if the neighbors need them again. */
  announced: string | null;
  version: number;
  /** Whether the neighbors' routes must be requested, as on a new channel and after a failure. */
  mustAsk: boolean;
  beaconAt: number;
  /** The tick at which binary data last failed to decode. */
  damagedAt: number;
}

interface Hop extends PacketRoute {
  readonly port: Port;
  readonly via: string;
}

export class Router {
  readonly #id = toBase64Url(randomBytes(routerIdBytes));
  readonly #ports = new Set<Port>();
  readonly #endpoints = new Map<string, Endpoint>();
  #routes = new Map<string, Hop>();
  #ticks = 0;
  #timer: ReturnType<typeof setInterval> | null = null;
  #versions = 0;
  #dropped = 0;
  #isScheduled = false;

  addChannel(options: ChannelOptions): Channel {
    const channel = new PacketChannel(this.#id, options, {
      received: (sender, packet) => this.#received(port, sender, packet && decodePacket(packet)),
      changed: () => {
        if (channel.failure !== null) {
          // Messages have been lost, and the neighbors may change before the channel works again.
          Object.assign(port, { mustAsk: true, announced: null });
          port.neighbors.clear();
        }
        this.update();
      },
      dropped: (isBinary) => {
        this.#dropped++;
        if (isBinary) port.damagedAt = this.#ticks;
      },
    });
    const port: Port = {
      channel,
      neighbors: new Map(),
      announced: null,
      version: 0,
      mustAsk: true,
      beaconAt: performance.now(),
      damagedAt: -Infinity,
    };
    this.#ports.add(port);
    this.update();
    return { receive: (message) => channel.receive(message), close: () => this.#close(port) };
  }

  closeChannels(): void {
    for (const port of this.#ports) this.#close(port);
  }

  #close(port: Port): void {
    this.#send(port, { kind: 'bye' });
    port.channel.close();
  }

  /** Adds a local host, and returns the function that removes it. */
  attach(host: string, endpoint: Endpoint): () => void {
    this.#endpoints.set(host, endpoint);
    this.update();
    return () => {
      this.#endpoints.delete(host);
      this.update();
    };
  }

  /** Returns the topics of every reachable host, including the local ones. */
  hosts(): ReadonlyMap<string, Topics> {
    return new Map([...this.#routes.values(), ...this.#localRoutes()].map(({ host, topics }) => [host, topics]));
  }

  status(): TransportStatus {
    const ports = [...this.#ports];
    const working = ports.filter(({ channel }) => channel.failure === null);
    const isDamaged = ({ neighbors, damagedAt }: Port): boolean =>
      neighbors.size === 0 && this.#ticks - damagedAt <= silentTicks;
    let problem: string | null = null;
    if (working.length === 0) problem = ports[0]?.channel.failure ?? 'no channel is open';
    else if (working.every(isDamaged)) problem = 'the channel delivers only damaged or foreign messages';
    return { channels: working.length, peers: this.#routes.size, dropped: this.#dropped, problem };
  }

  /** Sends a payload from a local host. It is lost if the recipient is unreachable. */
  send(from: string, to: string, payload: Payload): void {
    const envelope = { from, to, hops: 0, payload };
    if (this.#endpoints.has(to)) queueMicrotask(() => this.#route(envelope));
    else this.#route(envelope);
  }

  #route(envelope: Envelope): void {
    const { from, to, hops, payload } = envelope;
    const endpoint = this.#endpoints.get(to);
    const hop = this.#routes.get(to);
    if (endpoint !== undefined) endpoint.received(from, payload);
    else if (hop !== undefined && hops < maxHops && hop.port.channel.failure === null) {
      this.#send(hop.port, { kind: 'envelope', via: hop.via, envelope });
    }
  }

  #send({ channel }: Port, packet: Packet): void {
    channel.send(encodePacket(packet));
  }

  #received(port: Port, sender: string, packet: Packet | null): void {
    const { neighbors, channel } = port;
    if (channel.failure !== null || (neighbors.size >= maxHosts && !neighbors.has(sender))) return;
    const neighbor = neighbors.get(sender) ?? { version: null, routes: [], lastReceivedAt: 0 };
    neighbor.lastReceivedAt = this.#ticks;
    neighbors.set(sender, neighbor);
    switch (packet?.kind) {
      case 'envelope':
        if (packet.via === this.#id) this.#route({ ...packet.envelope, hops: packet.envelope.hops + 1 });
        break;
      case 'beacon':
        if (packet.version !== neighbor.version) this.#send(port, { kind: 'ask', via: sender });
        if (performance.now() - port.beaconAt > overdueMs) this.#sendBeacon(port);
        break;
      case 'ask':
        if (packet.via !== '' && packet.via !== this.#id) break;
        port.announced = null;
        this.update();
        break;
      case 'routes':
        Object.assign(neighbor, { version: packet.version, routes: packet.routes });
        this.update();
        break;
      case 'bye':
        neighbors.delete(sender);
        this.update();
        break;
      case undefined:
    }
  }

  #sendBeacon(port: Port): void {
    port.beaconAt = performance.now();
    this.#send(port, { kind: 'beacon', version: port.version });
  }

  #tick(): void {
    this.#ticks++;
    for (const port of this.#ports) {
      // On a channel that has failed, the beacon is the retry.
      if (this.#ticks % beaconTicks === 0 || port.channel.failure !== null) this.#sendBeacon(port);
      for (const [id, { lastReceivedAt }] of port.neighbors) {
        if (this.#ticks - lastReceivedAt <= silentTicks) continue;
        port.neighbors.delete(id);
        port.channel.forget(id);
        this.update();
      }
      if (this.#ticks - port.damagedAt <= silentTicks + 1) this.update();
    }
  }

  /** Recomputes and announces the routes in a microtask, so that several changes cause one announcement. */
  update(): void {
    if (this.#isScheduled) return;
    this.#isScheduled = true;
    queueMicrotask(() => {
      this.#isScheduled = false;
      for (const port of this.#ports) if (port.channel.isClosed) this.#ports.delete(port);
      this.#setTimer();
      this.#routes = this.#chooseRoutes();
      for (const port of this.#ports) if (port.channel.failure === null) this.#announce(port);
      for (const endpoint of [...this.#endpoints.values()]) endpoint.changed();
    });
  }

  #setTimer(): void {
    if (this.#ports.size === 0 && this.#timer !== null) {
      clearInterval(this.#timer);
      this.#timer = null;
    } else if (this.#ports.size > 0 && this.#timer === null) {
      this.#timer = setInterval(() => this.#tick(), tickMs);
      // In Node, a transport alone does not keep the process running.
      (this.#timer as { unref?: () => void }).unref?.();
    }
  }

  #localRoutes(): PacketRoute[] {
    return [...this.#endpoints].map(([host, endpoint]) => ({ host, path: [], topics: endpoint.topics() }));
  }

  #chooseRoutes(): Map<string, Hop> {
    const chosen = new Map<string, Hop>();
    for (const port of this.#ports) {
      for (const [via, { routes }] of port.neighbors) {
        for (const route of routes) {
          const { host, path } = route;
          if (path[0] !== via || path.length > maxHops || path.includes(this.#id) || this.#endpoints.has(host))
            continue;
          const best = chosen.get(host);
          const current = this.#routes.get(host);
          // Stay on the current path among equals, because a switch can reorder messages, which restarts the link.
          const length = path.length - (current?.port === port && current.via === via ? 0.5 : 0);
          const isBetter = best === undefined ? chosen.size < maxHosts / 2 : length < best.path.length;
          if (isBetter) chosen.set(host, { port, via, ...route });
        }
      }
    }
    return chosen;
  }

  #announce(port: Port): void {
    // All routers on a channel receive each other's messages, so none needs the routes that came from that channel.
    const remote = [...this.#routes.values()].filter((hop) => hop.port !== port);
    const routes = [...this.#localRoutes(), ...remote].map(({ host, path, topics }) => ({
      host,
      path: [this.#id, ...path],
      topics,
    }));
    const text = JSON.stringify(routes);
    if (text !== port.announced) {
      Object.assign(port, { announced: text, version: ++this.#versions });
      this.#send(port, { kind: 'routes', version: port.version, routes });
    }
    if (!port.mustAsk || port.channel.failure !== null) return;
    port.mustAsk = false;
    this.#send(port, { kind: 'ask', via: '' });
  }
}
