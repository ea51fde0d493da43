/**
 * Stores the latest presence value of each connected member. Values are ordered by the sender's instance (`run`) and
 * then by version, so late or duplicate messages never restore an old value. A value is removed when its member clears
 * it, when it expires, or shortly after its link closes.
 */
import type { Clock } from '../../clock.ts';
import type { NodeId } from '../../core/types.ts';
import { decodeBounded } from '../../machine/data/plain-data.ts';
import { differenceOf } from '../../machine/data/plain-difference.ts';
import type { PresenceMessage } from '../../transport/messages.ts';
import { RateLimit } from '../../transport/rate-limit.ts';

/** A member's received presence value. Referentially stable until the value changes. */
export interface ReceivedPresence {
  readonly member: NodeId;
  /** The decoded value, as frozen plain data. */
  readonly value: unknown;
  /** When the member's first value arrived, in Unix milliseconds by the local clock. `updated` is for the latest. */
  readonly since: number;
  readonly updated: number;
}

/** The maximum number of members whose presence is stored. At 4 KiB per value, this bounds memory to 1 MiB. */
export const maxPresent = 256;

/** How long a value outlives its link, so that a member that switches networks does not appear to leave and rejoin. */
export const disconnectGraceMs = 2000;

/**
 * The rate limit for one member's presence frames. A correct member sends at most 60 per second. The burst covers the
 * frames that queue up while this tab is frozen, which is at most 5 s before the link times out.
 */
const framesPerSecond = 100;
const maxBurst = 300;

interface MemberEntry {
  isLinked: boolean;
  /** Whether a message has arrived since the link opened. */
  hasSent: boolean;
  run: number;
  version: number;
  shown: ReceivedPresence | null;
  expiresAt: number;
  readonly rateLimit: RateLimit;
}

export class PresenceReceiver {
  readonly #clock: Pick<Clock, 'now' | 'wallTime'>;
  readonly #entries = new Map<NodeId, MemberEntry>();
  #hasChanged = false;

  constructor(clock: Pick<Clock, 'now' | 'wallTime'>) {
    this.#clock = clock;
  }

  /** Returns whether any value has changed since the previous call, and resets that flag. */
  takeChanged(): boolean {
    const hasChanged = this.#hasChanged;
    this.#hasChanged = false;
    return hasChanged;
  }

  /** Returns all values, sorted by member id. */
  list(): ReceivedPresence[] {
    const shown = [...this.#entries.values()].flatMap((entry) => (entry.shown === null ? [] : [entry.shown]));
    return shown.sort((one, other) => (one.member < other.member ? -1 : 1));
  }

  /** Returns a member's value, or null if it has none. */
  valueOf(member: NodeId): unknown {
    return this.#entries.get(member)?.shown?.value ?? null;
  }

  connected(member: NodeId): void {
    const entry = this.#entries.get(member);
    if (entry !== undefined) {
      entry.isLinked = true;
      entry.hasSent = false;
    } else if (this.#entries.size < maxPresent) {
      const rateLimit = new RateLimit(maxBurst, framesPerSecond, this.#clock.now());
      const nothing = { run: 0, version: 0, shown: null, expiresAt: Infinity };
      this.#entries.set(member, { isLinked: true, hasSent: false, ...nothing, rateLimit });
    }
  }

  disconnected(member: NodeId): void {
    const entry = this.#entries.get(member);
    if (entry === undefined) return;
    entry.isLinked = false;
    if (entry.shown === null) this.#entries.delete(member);
    else entry.expiresAt = Math.min(entry.expiresAt, this.#clock.now() + disconnectGraceMs);
  }

  expireIn(member: NodeId, milliseconds: number): void {
    const entry = this.#entries.get(member);
    if (entry !== undefined) entry.expiresAt = this.#clock.now() + milliseconds;
  }

  /**
   * Stores a received value unless it is stale. Returns false if it is malformed or exceeds the sender's rate limit.
   */
  receive({ from, run, version, ttlMs, value }: PresenceMessage): boolean {
    const entry = this.#entries.get(from);
    // The sender is not tracked because `maxPresent` was reached, which is not its fault.
    if (entry === undefined) return true;
    const now = this.#clock.now();
    if (!entry.rateLimit.take(now)) return false;
    if (!isNewest(entry, run, version)) return true;
    const isRepeated = run === entry.run && version === entry.version && entry.shown !== null;
    if (!isRepeated) {
      const decoded = value === null ? null : decodedOrNull(value);
      if (value !== null && decoded === null) return false;
      this.#show(entry, from, decoded);
    }
    entry.hasSent = true;
    entry.run = run;
    entry.version = version;
    entry.expiresAt = now + ttlMs;
    return true;
  }

  #show(entry: MemberEntry, member: NodeId, value: unknown): void {
    const { shown } = entry;
    if (value === null) {
      this.#hide(entry);
    } else if (shown === null || differenceOf(shown.value, value) !== null) {
      const updated = this.#clock.wallTime();
      entry.shown = { member, value, since: shown?.since ?? updated, updated };
      this.#hasChanged = true;
    }
  }

  #hide(entry: MemberEntry): void {
    if (entry.shown === null) return;
    entry.shown = null;
    this.#hasChanged = true;
  }

  expire(): void {
    const now = this.#clock.now();
    for (const [member, entry] of this.#entries) {
      if (entry.expiresAt > now) continue;
      this.#hide(entry);
      // Retain the version of a connected member, so that an older value is not accepted later.
      if (!entry.isLinked) this.#entries.delete(member);
    }
  }
}

/**
 * Returns whether a message is at least as new as the stored value. The first message on a new link is accepted even if
 * its `run` is lower, because `run` is a timestamp and the sender's clock may have been set back.
 */
function isNewest(entry: MemberEntry, run: number, version: number): boolean {
  if (run === entry.run) return version >= entry.version;
  return run > entry.run || !entry.hasSent;
}

/** Decodes a presence value. Returns null unless the bytes contain exactly one plain-data value. */
function decodedOrNull(bytes: Uint8Array): unknown {
  try {
    return decodeBounded(bytes) ?? null;
  } catch {
    return null;
  }
}
