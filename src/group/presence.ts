/**
 * The types of `group.presence`, which tracks who is online and ephemeral values such as a name, a cursor or a typing
 * indicator. `definePresence` sets their schema and timing. Presence is not stored in the log, and disappears when its
 * member goes offline.
 */
import { callOptions, object, orNull, type Validator, integerInRange } from '../arguments.ts';
import type { NodeId } from '../core/types.ts';
import type { PersonId } from '../ids.ts';
import { validateSchema } from '../machine/define/schema.ts';
import type { ReadableStore } from '../observable.ts';
import { presenceTtlMs } from '../transport/messages.ts';
import type { StandardSchemaV1 } from '@standard-schema/spec';

/** An online member and its presence value. Referentially stable until the value changes. */
export interface Present<Value> {
  /**
   * The id of the tab or process that published the value. If the tabs of a browser share one member (the default),
   * each has its own id, which differs from `group.memberId` and is not in `members.list`.
   */
  readonly member: NodeId;
  /**
   * The verified id of the tab's user, as in `group.me.id`; for an account, the `user` from `authorize`. Absent without
   * access control.
   */
  readonly user?: PersonId;
  /** Whether this is the entry of this tab. */
  readonly isSelf: boolean;
  /** The member's presence value: frozen plain data, or the output of the schema. */
  readonly value: Value;
  /** When the member's first value was seen, in milliseconds since the Unix epoch by the local clock. */
  readonly since: number;
  /** When the member's latest value was seen, in milliseconds since the Unix epoch by the local clock. */
  readonly updated: number;
}

/** A member whose presence value failed schema validation, because it runs another app version or is malicious. */
export interface InvalidPresence {
  /** The id of the tab or process that published the value. See `Present.member`. */
  readonly member: NodeId;
  /** The validation error, at most 300 characters. Treat it as untrusted: it may contain text from that member. */
  readonly reason: string;
}

/** The events of `presence.on`. They are emitted for other members only. */
export interface PresenceEvents<Value> {
  /** A member appeared in `others`: its value arrived for the first time, or again after a `leave`. */
  join: Present<Value>;
  /** A member changed its value. */
  update: Present<Value>;
  /**
   * A member cleared its value or has been disconnected for about two seconds, or its value expired or became invalid.
   * Carries the last valid value.
   */
  leave: Present<Value>;
}

/** The presence of all members at one moment. Each entry is referentially stable until it changes. */
export interface PresenceSnapshot<Value> {
  /** This member's value; null if none is set. */
  readonly self: Value | null;
  /** The other members that have a value, sorted by id. */
  readonly others: readonly Present<Value>[];
  /** All members that have a value, including this one, sorted by id. */
  readonly all: readonly Present<Value>[];
  /** The members whose value is invalid according to the schema, sorted by id. They are excluded from `others`. */
  readonly invalid: readonly InvalidPresence[];
}

/**
 * Ephemeral per-member data such as names and cursors (`group.presence`). As a store, its value is `others`; use
 * `select` to derive other stores.
 */
export interface Presence<Value> extends PresenceSnapshot<Value>, ReadableStore<readonly Present<Value>[]> {
  /** The presence definition that the group was opened with. */
  readonly definition: PresenceDefinition<Value>;
  /**
   * Publishes this member's value; null clears it. Updates are throttled to `updatesPerSecond`: the first is sent
   * immediately, and the latest is always sent.
   * @param value plain data, at most 4 KiB when encoded as MessagePack
   * @throws RaftError INVALID_ARGUMENT, TOO_LARGE, or the error that closed the group
   */
  set(value: Value | null): void;
  /**
   * Shallow-merges `change` into this member's value. A field set to undefined is removed.
   * @throws RaftError INVALID_ARGUMENT (also if no value is set yet), TOO_LARGE, or the error that closed the group
   */
  update(change: Partial<Value>): void;
  /** Returns `others`. Already bound, so it can be passed with `subscribe` to React's `useSyncExternalStore`. */
  readonly getSnapshot: () => readonly Present<Value>[];
  /** Calls `listener` with `others` now and after every change. Returns a function that unsubscribes. */
  readonly subscribe: (listener: (others: readonly Present<Value>[]) => void) => () => void;
  /**
   * Creates a derived store that notifies only when the selected value changes. Every call creates a new store, so
   * create it once and reuse it.
   * @param selector a pure function of the presence snapshot
   */
  select<Part>(selector: (presence: PresenceSnapshot<Value>) => Part): ReadableStore<Part>;
  /**
   * Adds a listener for `join`, `update` or `leave`, and returns a function that removes it. Members that are already
   * online do not trigger `join`; read them from `others`.
   */
  on<Event extends keyof PresenceEvents<Value>>(
    event: Event,
    listener: (value: PresenceEvents<Value>[Event]) => void,
  ): () => void;
}

/** The update rate and time to live of presence values. */
export interface PresenceTiming {
  /** The maximum number of updates sent per second, from 1 to 60. */
  readonly updatesPerSecond: number;
  /** Time to live: a value expires after this many milliseconds without a message from its member, 1,000 to 300,000. */
  readonly ttlMs: number;
}

export const defaultPresenceTiming: PresenceTiming = { updatesPerSecond: 20, ttlMs: 30_000 };

/** Options of `definePresence`. */
export interface PresenceOptions<Value> {
  /**
   * A synchronous Standard Schema (Zod, Valibot, ArkType, ...) that validates presence values. The application receives
   * the schema's output; the other members are listed in `invalid`. Without a schema, values are not validated
   * and have the type `unknown`.
   */
  readonly schema?: StandardSchemaV1<unknown, Value>;
  /** The maximum number of updates sent per second, from 1 to 60. Default: 20. */
  readonly updatesPerSecond?: number;
  /**
   * Time to live: other members drop the value after this many milliseconds without a message from this member. From
   * 1,000 to 300,000. Default: 30,000.
   */
  readonly ttlMs?: number;
}

/** The result of `definePresence`. Pass it as the `presence` option when opening a group. */
export interface PresenceDefinition<Value> extends PresenceTiming {
  /** The schema that validates presence values; null if they are not validated. */
  readonly schema: StandardSchemaV1<unknown, Value> | null;
}

const validators = {
  updatesPerSecond: integerInRange(1, 60),
  ttlMs: integerInRange(presenceTtlMs.min, presenceTtlMs.max),
};
const readOptions = callOptions<PresenceOptions<unknown>>({ ...validators, schema: validateSchema });

/** Validates that an argument is a result of `definePresence`. */
export const validatePresenceDefinition: Validator = object<PresenceDefinition<unknown>>(
  { ...validators, schema: orNull(validateSchema) },
  'schema',
  'updatesPerSecond',
  'ttlMs',
);

/**
 * Defines the schema and timing of presence values. Pass the result as the `presence` option when opening a group. The
 * value type is inferred from the schema.
 * @throws RaftError INVALID_ARGUMENT
 */
export function definePresence<Value>(
  options: PresenceOptions<Value> & Required<Pick<PresenceOptions<Value>, 'schema'>>,
): PresenceDefinition<Value>;
export function definePresence(options?: Omit<PresenceOptions<unknown>, 'schema'>): PresenceDefinition<unknown>;
export function definePresence(given: PresenceOptions<unknown> = {}): PresenceDefinition<unknown> {
  return { schema: null, ...defaultPresenceTiming, ...readOptions(given) };
}

const maxNameLength = 60;

/** Returns the `name` field of a presence value, trimmed and truncated, or null if it has none. */
export function nameIn(value: unknown): string | null {
  const name = typeof value === 'object' && value !== null && 'name' in value ? value.name : null;
  return typeof name === 'string' && name.trim() !== '' ? name.trim().slice(0, maxNameLength) : null;
}
