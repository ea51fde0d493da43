/**
 * The base class of all simulated networks in virtual time, with one path per direction between two endpoints. A
 * subclass defines how endpoints connect and what happens to a payload in flight: the simulator draws faults from a
 * seed, a unit test scripts them, and host links lose nothing.
 */
import type { Lane } from '../../src/transport/transport.ts';
import type { EventQueue } from './event-queue.ts';

/** An endpoint of the network. */
export interface End {
  readonly name: string;
}

/** One direction between two ends. */
export interface Path<Whom extends End = End> {
  readonly from: Whom;
  readonly to: Whom;
  /** Whether the path drops everything, without notifying either endpoint. */
  isCut: boolean;
  /** Whether the sender's queue is full, so that `send` returns false. */
  isFull: boolean;
  /** The arrival time of the last payload on each lane, used to preserve order. */
  readonly lastArrival: Record<Lane, number>;
}

export abstract class Network<Payload, Whom extends End = End, Own extends object = object> {
  readonly queue: EventQueue;
  readonly #own: () => Own;
  readonly #ends = new Map<string, Whom>();
  /** The paths, keyed by sender name and then by receiver name. */
  readonly #paths = new Map<string, Map<string, Path<Whom> & Own>>();

  /** @param own creates the subclass's additional state for each path */
  constructor(queue: EventQueue, own: () => Own) {
    this.queue = queue;
    this.#own = own;
  }

  /** Connects the ends of a path, if they can be connected. */
  protected abstract connect(path: Path<Whom> & Own): void;

  /** Sends a payload along a path. Returns false if it is refused. */
  protected abstract transmit(path: Path<Whom> & Own, payload: Payload, lane: Lane): boolean;

  /** Adds an endpoint, or replaces the one with the same name, and connects it to all others. */
  add(end: Whom): void {
    for (const other of this.#ends.has(end.name) ? [] : this.#ends.values()) {
      this.#addPath(end, other);
      this.#addPath(other, end);
    }
    this.#ends.set(end.name, end);
    this.reconnect(end);
  }

  #addPath(from: Whom, to: Whom): void {
    const lastArrival = { control: 0, bulk: 0 };
    const paths = this.#paths.get(from.name) ?? new Map<string, Path<Whom> & Own>();
    paths.set(to.name, { ...this.#own(), from, to, isCut: false, isFull: false, lastArrival });
    this.#paths.set(from.name, paths);
  }

  /** Connects an end to all others after it has started, or can be reached again. */
  reconnect({ name }: End): void {
    for (const path of this.pathsFrom(name)) this.connect(path);
  }

  /** Reconnects all endpoints. Call it after faults have ended. */
  healed(): void {
    for (const end of this.#ends.values()) this.reconnect(end);
  }

  path(from: string, to: string): Path<Whom> & Own {
    const path = this.#paths.get(from)?.get(to);
    if (path === undefined) throw new Error(`there is no path from ${from} to ${to}`);
    return path;
  }

  /** The path in the other direction. */
  back({ from, to }: Path): Path<Whom> & Own {
    return this.path(to.name, from.name);
  }

  pathsFrom(name: string): readonly (Path<Whom> & Own)[] {
    return [...(this.#paths.get(name)?.values() ?? [])];
  }

  /** The paths from and to an end. */
  around(name: string): readonly (Path<Whom> & Own)[] {
    return this.pathsFrom(name).flatMap((path) => [path, this.back(path)]);
  }

  get paths(): readonly (Path<Whom> & Own)[] {
    return [...this.#paths.keys()].flatMap((name) => this.pathsFrom(name));
  }

  /** Sends a payload. Returns false if it was certainly not sent. */
  send(from: string, to: string, payload: Payload, lane: Lane): boolean {
    const path = this.#paths.get(from)?.get(to);
    return path !== undefined && !path.isFull && this.transmit(path, payload, lane);
  }
}

/**
 * Returns and records a payload's arrival time: at least `at`, and not before the previous payload on the same lane.
 */
export function inOrder({ lastArrival }: Path, lane: Lane, at: number): number {
  return (lastArrival[lane] = Math.max(lastArrival[lane], at));
}
