/**
 * Sends this tab's presence value to the connected hosts, and stores theirs. Updates are throttled: the first is sent
 * immediately, later ones are coalesced, and the last is always sent. Nothing is queued: a congested link gets the
 * latest value when it has capacity again. The values are never in the log, and no Raft decision depends on them.
 */
import type { Clock } from '../../clock.ts';
import type { NodeId } from '../../core/types.ts';
import { type PresenceMessage, presenceTtlMs } from '../../transport/messages.ts';
import type { PresenceTiming } from '../../group/presence.ts';
import type { RaftError } from '../../errors.ts';
import { PresenceReceiver, type ReceivedPresence } from './receiver.ts';

const expiryCheckMs = 500;

/** How many times a value is resent within its time to live, so that it survives lost messages. */
const refreshesPerTtl = 3;

/** The minimum gap between two sends, as a fraction of the throttle interval. A delayed timer can fire in bursts. */
const shortestPause = 0.75;

export interface PresenceExchangeInit {
  readonly id: NodeId;
  readonly clock: Clock;
  readonly timing: PresenceTiming;
  /** Sends a message to one peer. Returns false if it was definitely not sent. */
  readonly send: (message: PresenceMessage) => boolean;
  /** Returns the shortest interval between two messages to a peer that must be spared (U5), or 0. */
  readonly pauseMs?: (peer: NodeId) => number;
}

export class PresenceExchange {
  readonly #init: PresenceExchangeInit;
  /** The reason why presence was closed, or null while it is open. */
  closed: RaftError | null = null;
  #changed: () => void = () => undefined;
  readonly #received: PresenceReceiver;
  #stopExpiryCheck: (() => void) | null = null;
  readonly #run: number;
  /** The version of our value last sent to each connected peer. 0 means that it must be sent again. */
  readonly #sentVersions = new Map<NodeId, number>();
  /**
   * When the last message to a peer was sent, if a pause applied to it. That message had the longest time to live, so
   * the value outlasts any pause, and needs few refreshes. A server withdraws it anyway when this tab's link ends.
   */
  readonly #pausedAt = new Map<NodeId, number>();
  #value: Uint8Array | null = null;
  #version = 0;
  #isDeferred = false;
  #sentAt = 0;
  #stopPacing: (() => void) | null = null;
  #stopRepeating: (() => void) | null = null;

  constructor(init: PresenceExchangeInit) {
    this.#init = init;
    this.#received = new PresenceReceiver(init.clock);
    this.#run = Math.max(0, Math.floor(init.clock.wallTime()));
  }

  /** Sets the callback for changes in other members' values, replacing any previous callback. */
  whenChanged(changed: () => void): void {
    this.#changed = changed;
  }

  /** Returns the other members' values, sorted by member id. */
  others(): readonly ReceivedPresence[] {
    return this.closed === null ? this.#received.list() : [];
  }

  /** Returns another member's value, or null if it has none. */
  valueOf(member: NodeId): unknown {
    return this.closed === null ? (this.#received.valueOf(member) ?? null) : null;
  }

  /**
   * Publishes a new value, and resends it periodically so that it does not expire. Null clears the value.
   * @throws RaftError the reason in `closed`, after `close`
   */
  set(value: Uint8Array | null): void {
    if (this.closed !== null) throw this.closed;
    this.#value = value;
    this.#version++;
    this.#reconcileRepeating();
    this.#scheduleSend();
  }

  connected(peer: NodeId): void {
    if (this.closed !== null) return;
    this.#received.connected(peer);
    this.#sentVersions.set(peer, 0);
    this.#pausedAt.delete(peer);
    this.#reconcileRepeating();
    this.#scheduleSend();
  }

  /** Accepts the values of a peer without a link, which a server relays, until `disconnected` is called. */
  relayed(peer: NodeId): void {
    this.#received.connected(peer);
  }

  /** @param isRelayed whether a server takes over, so that the peer's value and its version stay valid */
  disconnected(peer: NodeId, isRelayed = false): void {
    this.#sentVersions.delete(peer);
    this.#pausedAt.delete(peer);
    if (!isRelayed) this.#received.disconnected(peer);
    this.#reconcileRepeating();
  }

  /** Replaces the remaining lifetime of a peer's value, until its next message. */
  expireIn(peer: NodeId, milliseconds: number): void {
    this.#received.expireIn(peer, milliseconds);
  }

  /** Runs the timer that resends our value only while there is a value and a peer to send it to. */
  #reconcileRepeating(): void {
    const { clock, timing } = this.#init;
    if (this.#value !== null && this.#sentVersions.size > 0) {
      this.#stopRepeating ??= clock.every(timing.ttlMs / refreshesPerTtl, () => this.#repeat());
    } else {
      this.#stopRepeating?.();
      this.#stopRepeating = null;
    }
  }

  /**
   * Tries once to clear our value on the connected peers, and stops the timers. Call this before the links are closed.
   */
  close(reason: RaftError): void {
    if (this.closed !== null) return;
    if (this.#value !== null) {
      this.set(null);
      this.#pausedAt.clear();
      this.#send();
    }
    this.#sentVersions.clear();
    this.#stopPacing?.();
    this.#stopExpiryCheck?.();
    this.#stopPacing = this.#stopExpiryCheck = null;
    this.closed = reason;
    this.#changed();
  }

  /** Processes a presence message. Returns false if the message violates the protocol. */
  receive(message: PresenceMessage): boolean {
    if (message.to !== this.#init.id) return false;
    if (this.closed !== null) return true;
    const isAccepted = this.#received.receive(message);
    this.#checkChanges();
    return isAccepted;
  }

  #checkChanges(): void {
    if (!this.#received.takeChanged()) return;
    if (this.#received.list().length === 0) {
      this.#stopExpiryCheck?.();
      this.#stopExpiryCheck = null;
    } else {
      this.#stopExpiryCheck ??= this.#init.clock.every(expiryCheckMs, () => {
        this.#received.expire();
        this.#checkChanges();
      });
    }
    this.#changed();
  }

  #repeat(): void {
    for (const peer of this.#sentVersions.keys()) {
      const isFresh = this.#pauseOf(peer) > 0 && this.#pausedFor(peer) < presenceTtlMs.max / refreshesPerTtl;
      if (!isFresh) this.#sentVersions.set(peer, 0);
    }
    this.#scheduleSend();
  }

  /** Schedules a send in a microtask. While throttled, does nothing: the next throttle tick sends the latest value. */
  #scheduleSend(): void {
    if (this.#isDeferred || this.#stopPacing !== null || !this.#isAnyPeerBehind()) return;
    this.#isDeferred = true;
    this.#init.clock.defer(() => {
      this.#isDeferred = false;
      if (!this.#isAnyPeerBehind()) return;
      this.#send();
      this.#pace();
    });
  }

  #pace(): void {
    const { clock, timing } = this.#init;
    const pauseMs = 1000 / timing.updatesPerSecond;
    this.#stopPacing = clock.every(pauseMs, () => {
      if (clock.now() - this.#sentAt < shortestPause * pauseMs) return;
      if (this.#isAnyPeerBehind()) {
        this.#send();
      } else {
        this.#stopPacing?.();
        this.#stopPacing = null;
      }
    });
  }

  #isAnyPeerBehind(): boolean {
    for (const version of this.#sentVersions.values()) if (version < this.#version) return true;
    return false;
  }

  #pauseOf(peer: NodeId): number {
    return this.#init.pauseMs?.(peer) ?? 0;
  }

  /** Returns the time since `#pausedAt`; Infinity if no pause has begun. */
  #pausedFor(peer: NodeId): number {
    return this.#init.clock.now() - (this.#pausedAt.get(peer) ?? -Infinity);
  }

  #send(): void {
    const { id, clock, timing, send } = this.#init;
    this.#sentAt = clock.now();
    for (const [to, sentVersion] of this.#sentVersions) {
      if (sentVersion === this.#version) continue;
      const pauseMs = this.#pauseOf(to);
      if (this.#pausedFor(to) < pauseMs) continue;
      const isSent = send({
        kind: 'Presence',
        from: id,
        to,
        run: this.#run,
        version: this.#version,
        ttlMs: pauseMs > 0 ? presenceTtlMs.max : timing.ttlMs,
        value: this.#value,
      });
      if (!isSent) continue;
      this.#sentVersions.set(to, this.#version);
      if (pauseMs > 0) this.#pausedAt.set(to, this.#sentAt);
      else this.#pausedAt.delete(to);
    }
  }
}
