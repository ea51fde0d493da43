/**
 * The network between simulated processes. A connection carries messages while it is open. When it ends, messages in
 * flight are lost and both ends are eventually notified. Each direction can lose, delay, duplicate, reorder or replay
 * messages, be cut silently, or apply backpressure at the same limits as a real link. With `NetworkOptions.bandwidth`,
 * a message first waits for its turn on a link with a limited rate (`slow-links.ts`).
 */
import type { Random } from '../../../src/core/random.ts';
import type { NodeId } from '../../../src/core/types.ts';
import { highWaterBytes } from '../../../src/transport/link.ts';
import type { MemberMessage } from '../../../src/transport/messages.ts';
import type { Lane, LinkProgress } from '../../../src/transport/transport.ts';
import { Reassembler } from '../../../src/transport/wire/fragments.ts';
import type { EventQueue } from '../../world/event-queue.ts';
import { Network } from '../../world/network.ts';
import {
  between,
  type Channel,
  type FlightWatcher,
  happens,
  MessageDelivery,
  type PathFaults,
  type SimPath,
  type Station,
} from './delivery.ts';
import { type BandwidthOptions, SlowLinks } from './slow-links.ts';

export interface NetworkOptions {
  /** Whether messages are encoded and fragmented, as on a real data channel. */
  readonly asBytes: boolean;
  /** The number of bytes in flight on a path's bulk lane at which `send` starts to return false. */
  readonly highWaterBytes: number;
  readonly faults: PathFaults;
  /**
   * A base latency added to every message, in milliseconds, as on a satellite link. It remains after the faults end.
   */
  readonly latencyMs?: number;
  /** The rates of the stations. Default: unlimited bandwidth. */
  readonly bandwidth?: BandwidthOptions;
}

export interface ImpairedPath extends Pick<SimPath, 'isCut' | 'loss'> {
  readonly from: string;
  readonly to: string;
  /** The mean latency in milliseconds; null if it is the default. */
  readonly delayMs: number | null;
}

/** The range of the time needed to connect two stations, in milliseconds. */
const connectMs = { min: 20, max: 400 };
/** The range of the silence, in milliseconds, after which a link is closed. It models WebRTC's own timeout. */
const silenceMs = { min: 5_000, max: 15_000 };
/** The range of the delay, in milliseconds, until peers notice a graceful close. It may overtake the last messages. */
const goodbyeMs = { min: 5, max: 150 };

const channel = (isOpen: boolean): Channel => ({
  isOpen,
  hasLastWords: false,
  load: { control: 0, bulk: 0 },
  reassembler: new Reassembler(),
});

export class SimNetwork extends Network<MemberMessage, Station, PathFaults & Channel & { cuts: number }> {
  readonly #random: Random;
  readonly #options: NetworkOptions;
  readonly #highWater: Readonly<Record<Lane, number>>;
  readonly #asleep: Set<Station> = new Set();
  readonly #delivery: MessageDelivery;
  /** The faults with which the paths of a new station start. */
  readonly #initialFaults: PathFaults;
  /** Null if bandwidth is unlimited. */
  readonly slowLinks: SlowLinks | null;
  /** The total number of messages sent. */
  sent = 0;

  constructor(queue: EventQueue, random: Random, options: NetworkOptions, watcher: FlightWatcher | null = null) {
    const initialFaults = { ...options.faults };
    super(queue, () => ({ ...initialFaults, ...channel(false), cuts: 0 }));
    this.#initialFaults = initialFaults;
    this.#random = random;
    this.#options = options;
    this.#highWater = { ...highWaterBytes, bulk: options.highWaterBytes };
    const { asBytes, bandwidth } = options;
    this.slowLinks = bandwidth === undefined ? null : new SlowLinks(this, bandwidth);
    const broken = ({ from, to }: SimPath): void => this.reopen(from.name, to.name);
    this.#delivery = new MessageDelivery({ queue, random, latencyMs: this.latencyMs, asBytes, broken, watcher });
  }

  get latencyMs(): number {
    return this.#options.latencyMs ?? 0;
  }

  /** The number of messages that arrived more than `lateMs` late, including replayed ones. */
  get late(): number {
    return this.#delivery.late;
  }

  /** The paths that are cut, or whose loss rate or latency differs from the default. */
  get impaired(): readonly ImpairedPath[] {
    const { faults: usual } = this.#options;
    return this.paths.flatMap(({ from, to, isCut, loss, minDelay, maxDelay }) => {
      const isUsual = minDelay === usual.minDelay && maxDelay === usual.maxDelay;
      if (!isCut && loss === usual.loss && isUsual) return [];
      return { from: from.name, to: to.name, isCut, loss, delayMs: isUsual ? null : (minDelay + maxDelay) / 2 };
    });
  }

  protected override connect(path: SimPath): void {
    if (path.to.isRunning) this.#connectLater(path);
  }

  #connectLater(path: SimPath): void {
    this.queue.after(between(this.#random, connectMs), () => {
      const both = [path, this.back(path)];
      if (both.some(({ isOpen, isCut, to }) => isOpen || isCut || !this.#isReachable(to))) return;
      for (const each of both) Object.assign(each, channel(true));
      this.slowLinks?.opened(both);
      path.from.connected(path.to);
      path.to.connected(path.from);
    });
  }

  #disconnect(path: SimPath): void {
    path.isOpen = this.back(path).isOpen = false;
    path.from.disconnected(path.to, false);
    path.to.disconnected(path.from, false);
  }

  /** Ends the faults of all paths, including those of stations added later, and limits their random delay. */
  endFaults(maxDelayMs: number): void {
    for (const faults of [this.#initialFaults, ...this.paths]) {
      Object.assign(faults, { loss: 0, duplication: 0, replay: 0, heavyTail: 0, reorders: false });
      faults.maxDelay = Math.min(faults.maxDelay, maxDelayMs);
    }
    for (const path of this.paths) path.isCut = path.isFull = false;
  }

  /** Resets the queues of all paths, so that messages in flight do not delay later ones. */
  clearQueues(): void {
    for (const path of this.paths) {
      Object.assign(path.lastArrival, { control: 0, bulk: 0 });
      path.load = { control: 0, bulk: 0 };
    }
  }

  /**
   * Closes all connections of a station that has stopped. Messages to it are lost.
   * @param isAnnounced true for a graceful close: peers are notified promptly, and the station's last messages arrive.
   *   If false, those messages are lost too, and peers notice only after a timeout.
   */
  left(station: Station, isAnnounced: boolean): void {
    for (const path of this.pathsFrom(station.name)) {
      if (!path.isOpen) continue;
      const back = this.back(path);
      path.isOpen = back.isOpen = false;
      path.hasLastWords = isAnnounced;
      if (isAnnounced) {
        this.queue.after(this.latencyMs + goodbyeMs.max, () => {
          path.hasLastWords = back.hasLastWords = false;
        });
      }
      this.queue.after(between(this.#random, isAnnounced ? goodbyeMs : silenceMs), () => {
        if (!path.isOpen) path.to.disconnected(station, isAnnounced);
      });
    }
  }

  #isReachable(station: Station): boolean {
    return station.isRunning && !this.#asleep.has(station);
  }

  /** Simulates a station's computer going to sleep: its links break, and both ends are notified. */
  suspend(station: Station): void {
    this.#asleep.add(station);
    const linked = this.pathsFrom(station.name).filter(({ isOpen }) => isOpen);
    this.left(station, false);
    for (const { to } of linked) station.disconnected(to, false);
  }

  resume(station: Station): void {
    if (this.#asleep.delete(station)) this.reconnect(station);
  }

  /** Closes a connection, losing its messages in flight, and reconnects after a delay. */
  reopen(one: string, other: string): void {
    const path = this.path(one, other);
    if (!path.isOpen) return;
    this.#disconnect(path);
    this.#connectLater(path);
  }

  /** Cuts all paths from and to a station silently, and returns them. */
  isolate(name: string): readonly SimPath[] {
    const paths = this.around(name);
    for (const { from, to } of paths) this.cut(from.name, to.name);
    return paths;
  }

  /** Cuts one direction silently. If both directions stay cut, the connection times out at both ends. */
  cut(from: string, to: string): void {
    const path = this.path(from, to);
    path.isCut = true;
    this.slowLinks?.noteFaults(path);
    const cut = ++path.cuts;
    this.queue.after(between(this.#random, silenceMs), () => {
      if (path.cuts === cut && path.isCut && this.back(path).isCut && path.isOpen) this.#disconnect(path);
    });
  }

  protected override transmit(path: SimPath, message: MemberMessage, lane: Lane): boolean {
    // If the receiver has crashed and the sender has not noticed yet, the message is accepted and lost.
    if (!path.isOpen && this.#isReachable(path.to)) return false;
    const queuedBytes = this.slowLinks?.queuedBytes(path, lane) ?? 0;
    if (path.load[lane] + queuedBytes >= this.#highWater[lane]) return false;
    this.sent++;
    this.slowLinks?.noteFaults(path);
    const isLost = !path.isOpen || path.isCut || happens(this.#random, path.loss);
    if (isLost) this.#delivery.lose(path, message);
    else if (this.slowLinks === null) this.#delivery.deliver(path, lane, message);
    else this.slowLinks.send(path, lane, message, () => this.#delivery.deliver(path, lane, message));
    return true;
  }

  /** Implements `Transport.progress`. Returns null if bandwidth is unlimited. */
  progress(from: string, to: string): LinkProgress | null {
    return this.slowLinks?.progress(this.path(from, to)) ?? null;
  }
}

/** Converts a readable name into a member id. */
export function nodeId(name: string): NodeId {
  return name as NodeId;
}
