/**
 * Delivers messages along a simulated path: delayed, duplicated, replayed, reordered or fragmented, depending on the
 * path's faults. A message's faults are drawn when it is sent; whether the receiver is reachable is checked on arrival.
 */
import type { Random } from '../../../src/core/random.ts';
import { entryBytes } from '../../../src/core/types.ts';
import type { GroupId } from '../../../src/ids.ts';
import type { MemberMessage } from '../../../src/transport/messages.ts';
import type { Lane } from '../../../src/transport/transport.ts';
import { decodeFrame, encodeFrame } from '../../../src/transport/wire/frame-codec.ts';
import { fragments, maxMessageBytes, Reassembler } from '../../../src/transport/wire/fragments.ts';
import type { EventQueue } from '../../world/event-queue.ts';
import { type End, inOrder, type Path } from '../../world/network.ts';

/** A process on the simulated network. */
export interface Station extends End {
  /** Whether the process is running. A stopped process has no connections. */
  readonly isRunning: boolean;
  connected(to: Station): void;
  /**
   * Notifies the station that its connection to `from` has ended.
   * @param hasLeft whether the other end closed the connection gracefully
   */
  disconnected(from: Station, hasLeft: boolean): void;
  received(message: MemberMessage): void;
}

/** The faults of one network path. Probabilities are in thousandths, and times in milliseconds. */
export interface PathFaults {
  loss: number;
  duplication: number;
  /** Probability that a message is delivered again much later. */
  replay: number;
  minDelay: number;
  maxDelay: number;
  /** Probability that a message takes many times as long. */
  heavyTail: number;
  /** Whether messages can overtake each other. */
  reorders: boolean;
}

/** One direction of a connection. */
export interface Channel {
  /** Whether the connection is open. Both directions have the same value. */
  isOpen: boolean;
  /**
   * Whether the sender has just closed the connection gracefully, so that its messages in flight are still delivered.
   */
  hasLastWords: boolean;
  /** The bytes in flight on each lane. */
  load: Record<Lane, number>;
  reassembler: Reassembler;
}

export type SimPath = Path<Station> & PathFaults & Channel;

/** A message in flight. A `FlightWatcher` can delay, drop or duplicate it. */
export interface Flight {
  readonly id: number;
  readonly message: MemberMessage;
  /** When the message was sent, in milliseconds of virtual time. */
  readonly sent: number;
  /** When the message arrives unless it is lost first, in milliseconds of virtual time. */
  due: number;
  lost: number | null;
  /** Delivers the message a second time. */
  repeat(): void;
}

/** Receives every message that the network accepts, including those that it will lose. */
export type FlightWatcher = (flight: Flight) => void;

export interface MessageDeliveryInit {
  readonly queue: EventQueue;
  readonly random: Random;
  /** The base latency added to every message, in milliseconds. */
  readonly latencyMs: number;
  /** Whether messages are encoded and fragmented, as on a real data channel. */
  readonly asBytes: boolean;
  /** Called when invalid bytes have broken the connection of a path. */
  readonly broken: (path: SimPath) => void;
  /** Receives each message in flight, except fragmented ones; null for none. */
  readonly watcher: FlightWatcher | null;
}

const group = 'simulated-group-000000' as GroupId;

const replayMs = 120_000;
/** The delay, in milliseconds beyond the base latency, above which a message counts as late. */
export const lateMs = 1_000;

export class MessageDelivery {
  readonly #init: MessageDeliveryInit;
  /** The number of messages that arrived more than `lateMs` late, including replayed ones. */
  late = 0;
  #flights = 0;

  constructor(init: MessageDeliveryInit) {
    this.#init = init;
  }

  deliver(path: SimPath, lane: Lane, message: MemberMessage): void {
    if (this.#init.asBytes) this.#carryBytes(path, lane, message);
    else this.#carry(path, lane, message, messageBytes(message), () => arrive(path, () => message));
  }

  /** Reports a lost message to the flight watcher, as if it were dropped halfway along the path. */
  lose({ minDelay, maxDelay }: SimPath, message: MemberMessage): void {
    if (this.#init.watcher === null) return;
    const delay = this.#init.latencyMs + (minDelay + maxDelay) / 2;
    const flight = this.#flight(message, delay, () => undefined);
    flight.lost = flight.sent + delay / 2;
    this.#init.watcher(flight);
  }

  #flight(message: MemberMessage, delay: number, repeat: () => void): Flight {
    const sent = this.#init.queue.now;
    return { id: ++this.#flights, message, sent, due: sent + delay, lost: null, repeat };
  }

  #carry(path: SimPath, lane: Lane, message: MemberMessage, bytes: number, deliver: () => void): void {
    const { load } = path;
    const { queue, random, watcher } = this.#init;
    const delay = this.#arrival(path, lane) - queue.now;
    load[lane] += bytes;
    const land = (): void => {
      load[lane] -= bytes;
      deliver();
    };
    if (watcher === null) {
      this.#later(delay, land);
    } else {
      const flight = this.#flight(message, delay, () => this.#carry(path, lane, message, bytes, deliver));
      this.#land(flight, land);
      watcher(flight);
    }
    if (happens(random, path.duplication)) this.#later(delay + this.#delay(path), deliver);
    if (happens(random, path.replay)) this.#later(random.below(replayMs), deliver);
  }

  /**
   * Schedules a message's arrival. On arrival it checks whether the flight watcher has delayed or dropped the message.
   */
  #land(flight: Flight, land: () => void): void {
    const { queue } = this.#init;
    this.#later(flight.due - queue.now, () => {
      if (flight.lost !== null) return;
      if (flight.due > queue.now) this.#land(flight, land);
      else land();
    });
  }

  #later(delay: number, deliver: () => void): void {
    const isLate = delay > lateMs + this.#init.latencyMs;
    this.#init.queue.after(delay, () => {
      if (isLate) this.late++;
      deliver();
    });
  }

  /**
   * Sends a message as encoded bytes. Fragments are delayed but never lost, because a reliable channel would close
   * instead.
   */
  #carryBytes(path: SimPath, lane: Lane, message: MemberMessage): void {
    const frame = encodeFrame(group, message);
    if (frame.byteLength < maxMessageBytes) {
      this.#carry(path, lane, message, frame.byteLength, () => arrive(path, () => messageOf(frame)));
      return;
    }
    const { load } = path;
    for (const piece of fragments(frame, lane)) {
      const arrival = this.#arrival(path, 'bulk', true);
      load.bulk += piece.byteLength;
      this.#later(arrival - this.#init.queue.now, () => {
        load.bulk -= piece.byteLength;
        if (!arrives(path)) {
          path.reassembler = new Reassembler();
          return;
        }
        const whole = take(path.reassembler, piece);
        if (whole === 'broken') this.#init.broken(path);
        else if (whole !== null) arrive(path, () => messageOf(whole));
      });
    }
  }

  #arrival(path: SimPath, lane: Lane, keepsOrder = !path.reorders): number {
    const at = this.#init.queue.now + this.#init.latencyMs + this.#delay(path);
    return keepsOrder ? inOrder(path, lane, at) : at;
  }

  /**
   * Draws a delay: uniform, then doubled repeatedly with probability `heavyTail`. It is an integer number of
   * milliseconds, so that every JavaScript engine computes the same run.
   */
  #delay({ minDelay, maxDelay, heavyTail }: PathFaults): number {
    let delay = between(this.#init.random, { min: minDelay, max: maxDelay });
    while (delay < 10_000 && happens(this.#init.random, heavyTail)) delay = 2 * delay + 1;
    return delay;
  }
}

/** Whether a message that reaches the end of the path now is delivered. */
function arrives({ isOpen, hasLastWords, isCut, to }: SimPath): boolean {
  return (isOpen || hasLastWords) && !isCut && to.isRunning;
}

function arrive(path: SimPath, message: () => MemberMessage): void {
  if (arrives(path)) path.to.received(message());
}
function messageOf(frame: Uint8Array): MemberMessage {
  return decodeFrame(frame).message as MemberMessage;
}

function take(reassembler: Reassembler, piece: Uint8Array): Uint8Array | null | 'broken' {
  try {
    return reassembler.take(piece);
  } catch {
    return 'broken';
  }
}

const headBytes = 64;

/** Estimates the encoded size of a message in bytes, for simulated links that do not encode messages. */
export function messageBytes(message: MemberMessage): number {
  let bytes = headBytes;
  switch (message.kind) {
    case 'AppendEntries':
    case 'CommittedEntries':
      for (const entry of message.entries) bytes += entryBytes(entry);
      break;
    case 'InstallSnapshot':
    case 'CommittedSnapshot':
    case 'SnapshotCopy':
      bytes += message.data.byteLength;
      break;
    case 'Propose':
      for (const command of message.payloads) bytes += command.byteLength;
      break;
    default:
      break;
  }
  return bytes;
}

/** Returns a random integer in [min, max]. Integers keep runs identical across JavaScript engines. */
export function between(random: Random, { min, max }: { readonly min: number; readonly max: number }): number {
  return min + random.below(max - min + 1);
}

/** Returns true with a probability given in thousandths. A probability of 0 consumes no random number. */
export function happens(random: Random, thousandths: number): boolean {
  return thousandths > 0 && random.below(1000) < thousandths;
}
