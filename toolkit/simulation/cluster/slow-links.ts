/**
 * Limits the bandwidth of the connections of a `SimNetwork`. Each station has an uplink rate and a downlink rate, and a
 * path gets the lower of its sender's uplink and its receiver's downlink. Paths do not share their bandwidth.
 */
import type { NodeId } from '../../../src/core/types.ts';
import type { MemberMessage } from '../../../src/transport/messages.ts';
import type { Lane, LinkProgress } from '../../../src/transport/transport.ts';
import { Bandwidth } from '../../world/bandwidth.ts';
import type { EventQueue } from '../../world/event-queue.ts';
import { messageBytes, type SimPath } from './delivery.ts';

export interface BandwidthOptions {
  /** The uplink and downlink rates in bytes per second, by station number. Further stations reuse the list. */
  readonly rates: readonly (readonly [up: number, down: number])[];
  /** The bulk bytes that a control message may have to wait for. */
  readonly fragmentBytes: number;
}

/** One direction of one connection. A reconnection creates a new object. */
export interface SlowLink {
  readonly bandwidth: Bandwidth;
  /** True until a fault may have lost, repeated or reordered a message of the connection, in either direction. */
  isReliable: boolean;
}

export interface TransmissionWatcher {
  /** Observes a message that a link accepts. Returns a function to call once the message has been transmitted. */
  queued(link: SlowLink, message: MemberMessage): () => void;
  /** Observes a message just before a member handles it. */
  received(message: MemberMessage): void;
  /** Observes that the member `from` is told to consider its messages to `to` lost. */
  abandoned(from: NodeId, to: NodeId): void;
}

interface Paths {
  readonly queue: EventQueue;
  readonly latencyMs: number;
  back(path: SimPath): SimPath;
}

export class SlowLinks {
  readonly #paths: Paths;
  readonly #options: BandwidthOptions;
  readonly #links = new Map<SimPath, SlowLink>();
  /** Whether the rates apply. While false, messages take no time to transmit. */
  isLimited = true;
  watcher: TransmissionWatcher | null = null;

  constructor(paths: Paths, options: BandwidthOptions) {
    this.#paths = paths;
    this.#options = options;
  }

  /** Returns the rate from one station to another, in bytes per second. */
  rate(from: string, to: string): number {
    const { rates } = this.#options;
    const ratesOf = (name: string): readonly [number, number] =>
      rates[Number(/\d+/.exec(name)?.[0] ?? 0) % rates.length] ?? [Infinity, Infinity];
    return Math.min(ratesOf(from)[0], ratesOf(to)[1]);
  }

  /** Starts a new connection on the given paths. Messages that the previous connection had queued are lost. */
  opened(paths: readonly SimPath[]): void {
    for (const path of paths) {
      const back = this.#paths.back(path);
      const rate = this.rate(path.from.name, path.to.name);
      const bandwidth = new Bandwidth({
        queue: this.#paths.queue,
        bytesPerSecond: () => (this.isLimited ? rate : Infinity),
        roundTripMs: () => 2 * this.#paths.latencyMs + path.maxDelay + back.maxDelay,
        isReceived: () => path.isOpen && !path.isCut && !back.isCut,
        fragmentBytes: this.#options.fragmentBytes,
      });
      this.#links.set(path, { bandwidth, isReliable: true });
    }
  }

  /** Marks the connection of `path` as unreliable if the path currently has a fault that a real link cannot have. */
  noteFaults(path: SimPath): void {
    if (!path.isCut && !path.reorders && path.loss + path.duplication + path.replay === 0) return;
    for (const one of [path, this.#paths.back(path)]) {
      const link = this.#links.get(one);
      if (link !== undefined) link.isReliable = false;
    }
  }

  queuedBytes(path: SimPath, lane: Lane): number {
    return (path.isOpen ? this.#links.get(path)?.bandwidth.queuedBytes[lane] : 0) ?? 0;
  }

  /** Queues a message on an open path, and calls `transmitted` when it leaves the queue of the same connection. */
  send(path: SimPath, lane: Lane, message: MemberMessage, transmitted: () => void): void {
    const link = this.#links.get(path);
    if (link === undefined) throw new Error(`the path from ${path.from.name} to ${path.to.name} was never opened`);
    const ended = this.watcher?.queued(link, message);
    link.bandwidth.send(messageBytes(message), lane, () => {
      ended?.();
      if (this.#links.get(path) !== link) return;
      this.noteFaults(path);
      transmitted();
    });
  }

  progress(path: SimPath): LinkProgress | null {
    const [out, back] = [path, this.#paths.back(path)].map((one) => this.#links.get(one)?.bandwidth);
    return out === undefined || back === undefined ? null : out.progress(back);
  }
}
