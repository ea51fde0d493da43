/**
 * A link over one connection, with a channel for each lane, so that control frames pass waiting bulk frames. Frames are
 * split into messages of a size that every browser carries. Each end confirms the bytes that have arrived, and a
 * `SendQueue` for each lane bounds those on their way.
 */
import { LinkEndpoint } from '../link-endpoint.ts';
import {
  type ChannelBinding,
  highWaterBytes,
  type Lane,
  lanes,
  type LinkEnd,
  type LinkListener,
  type LinkPath,
} from '../link.ts';
import type { Timers } from '../timers.ts';
import { confirmation, confirmedBytes, fragments, goodbye, isGoodbye, laneOf, Reassembler } from '../wire/fragments.ts';
import { type LaneChannel, SendQueue } from './send-queue.ts';
import type { CarriedLink, ConnectionEnd, Connection } from './connection.ts';

export interface NetworkLinkInit {
  readonly connection: Connection;
  readonly channels: Readonly<Record<Lane, LaneChannel>>;
  readonly timers: Timers;
}

/**
 * Bytes of messages after which an end confirms them. Few on the control lane, since others look whether it is busy;
 * but not each heartbeat, which would double the packets of a group at rest.
 */
const confirmAfterBytes: Readonly<Record<Lane, number>> = { control: 1024, bulk: 32 * 1024 };

/** How long the other end has to answer a goodbye. */
const closeAnswerMs = 2000;

export class NetworkLink extends LinkEndpoint implements CarriedLink {
  override readonly binding: ChannelBinding;
  readonly #init: NetworkLinkInit;
  readonly #reassembler = new Reassembler();
  readonly #queues: Readonly<Record<Lane, SendQueue>>;
  /** Bytes that have arrived and are not confirmed. */
  readonly #unconfirmedBytes: Record<Lane, number> = { control: 0, bulk: 0 };
  #stopWaiting: () => void = () => undefined;

  /** @param init a connection whose channels are open */
  constructor(init: NetworkLinkInit, listener?: LinkListener) {
    super(listener);
    this.#init = init;
    this.binding = init.connection.facts.binding;
    const queue = (lane: Lane): SendQueue =>
      new SendQueue(
        init.channels[lane],
        () => init.timers.now(),
        (error) => this.#refused(lane, error),
      );
    this.#queues = { control: queue('control'), bulk: queue('bulk') };
  }

  override bufferedBytes(lane: Lane): number {
    return this.#queues[lane].bufferedBytes;
  }

  protected override hasRoom(lane: Lane): boolean {
    return this.bufferedBytes(lane) < highWaterBytes[lane];
  }

  protected override pass(frame: Uint8Array, lane: Lane): void {
    this.#queues[lane].push(fragments(frame, lane));
  }

  /** A channel refused a message, possibly in the middle of a frame: the link cannot send any more. */
  #refused(lane: Lane, error: unknown): void {
    this.close({ reason: 'failed', detail: `sending on the ${lane} channel failed: ${String(error)}` });
  }

  /** Takes a message of either channel. */
  take(message: unknown): void {
    let bytes: Uint8Array;
    let frame: Uint8Array | null;
    try {
      bytes = plainBytes(message);
      if (isGoodbye(bytes)) this.ended({ reason: 'closed-by-peer', detail: 'the peer closed the link' });
      if (this.state === 'closed') return;
      const confirmed = confirmedBytes(bytes);
      if (confirmed !== null) {
        this.#queues[laneOf(bytes)].confirm(confirmed);
        return;
      }
      frame = this.#reassembler.take(bytes);
    } catch (error) {
      // After a broken frame, the rest of it cannot be told from the next one.
      this.close({ reason: 'broken', detail: error instanceof Error ? error.message : String(error) });
      return;
    }
    this.#confirm(bytes.byteLength, laneOf(bytes));
    if (frame !== null) this.receive(frame, laneOf(bytes));
  }

  #confirm(bytes: number, lane: Lane): void {
    const arrived = this.#unconfirmedBytes[lane] + bytes;
    const isDue = arrived >= confirmAfterBytes[lane];
    this.#unconfirmedBytes[lane] = isDue ? 0 : arrived;
    if (!isDue) return;
    try {
      // Not through the queue, where it might wait for a confirmation itself.
      this.#init.channels.control.send(confirmation(arrived, lane));
    } catch {
      // The other end has closed the connection, which is reported after its last messages.
    }
  }

  protected override release({ reason }: LinkEnd): void {
    const { connection, timers } = this.#init;
    // After a silence or a sleep all unsent frames are stale: none may arrive later.
    const isStale = reason === 'silent' || reason === 'asleep';
    const isTold = !isStale && this.#sayGoodbye();
    for (const lane of lanes) this.#queues[lane].close();
    if (!isTold) {
      connection.destroy();
      return;
    }
    // The other end answers by closing the connection.
    this.#stopWaiting = timers.after(closeAnswerMs, () => connection.destroy());
  }

  /**
   * Tells the other end reliably. If a connection is only destroyed, its last packets may be lost, and the other end
   * waits for 15 s.
   */
  #sayGoodbye(): boolean {
    try {
      this.#queues.control.flush();
      this.#init.channels.control.send(goodbye());
      return true;
    } catch {
      return false;
    }
  }

  ended(end: ConnectionEnd): void {
    this.#init.connection.destroy();
    this.close(end);
    this.#stopWaiting();
  }

  override path(): Promise<LinkPath> {
    return this.#init.connection.facts.path();
  }
}

/** @throws RangeError for a message that is not binary */
function plainBytes(message: unknown): Uint8Array {
  if (message instanceof ArrayBuffer) return new Uint8Array(message);
  // simple-peer gives a Buffer, whose methods differ from those of a Uint8Array.
  if (ArrayBuffer.isView(message)) return new Uint8Array(message.buffer, message.byteOffset, message.byteLength);
  throw new RangeError('received a non-binary message');
}
