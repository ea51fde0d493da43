/**
 * A key-value store sorted by key, with compare-and-set on versions, leases, and range reads. Time advances only with
 * commands: the keys of an expired lease disappear with the next command.
 */
import { orInvalid } from '../arguments.ts';
import type { Index } from '../core/types.ts';
import type { Table } from '../encoding/immutable-sorted-map.ts';
import type { ApplyContext } from '../machine/machine.ts';
import { type Applied, defineMachine, type ReducerMachine } from '../machine/define/reducer.ts';
import { checkedBy } from '../machine/define/schema.ts';
import { checkText, checkWhole, fieldsOf, maxTtlMs } from './checks.ts';
import { emptyTable } from './empty-table.ts';
import { expiryOf, type ExpiryOptions } from './expiry.ts';

/** A command of the `keyValue` machine. */
export type KeyValueCommand<Value> =
  | {
      readonly op: 'put';
      /** The key, 1 to 1,000 characters. */
      readonly key: string;
      readonly value: Value;
      /** Compare-and-set: writes only if the key has this version. 0 means that the key must not exist. */
      readonly ifVersion?: number;
      /**
       * Attaches the key to a lease, so that it is deleted when the lease expires or is revoked. A `put` without
       * `lease` detaches the key from its lease.
       */
      readonly lease?: Index;
    }
  | { readonly op: 'delete'; readonly key: string; readonly ifVersion?: number }
  /** Creates a lease that expires after `ttlMs` (1 ms to one day) unless renewed. The result's `version` is its id. */
  | { readonly op: 'grant'; readonly ttlMs: number }
  /** Renews a lease for its full `ttlMs`, counted from now. */
  | { readonly op: 'keep'; readonly lease: Index }
  /** Revokes a lease and deletes its keys. */
  | { readonly op: 'revoke'; readonly lease: Index }
  /** Does nothing except advance the machine's time, so that expired leases are removed. */
  | { readonly op: 'tick' };

/** The result of a `keyValue` command. */
export interface KeyValueResult {
  /**
   * False if the command had no effect: `ifVersion` did not match, or the lease or the key to delete does not exist.
   */
  readonly done: boolean;
  /**
   * The key's version after the command; 0 if the key does not exist. For `grant`, `keep` and `revoke`, the lease's id,
   * or 0 if there is no such lease. 0 for `tick`.
   */
  readonly version: Index;
}

/** A stored value with its metadata. */
export interface KeyValueEntry<Value> {
  /** The stored value. */
  readonly value: Value;
  /** The log index of the command that wrote the value. Use it as `ifVersion`. */
  readonly version: Index;
  /** The id of the lease that the key is attached to; null if there is none. */
  readonly lease: Index | null;
}

/** A lease in the state of the `keyValue` machine. */
interface Lease {
  /** The lease's duration in milliseconds. */
  readonly ttlMs: number;
  /** When the lease expires, in group time (see `group.time()`). */
  readonly until: number;
  /** The keys attached to the lease. */
  readonly keys: Table<string, true>;
}

/** The state of the `keyValue` machine. Read it with `valueOf` and `valuesIn`. */
export interface KeyValueState<Value> {
  /** The entries, sorted by key. */
  readonly entries: Table<string, KeyValueEntry<Value>>;
  /** The leases, by id. An expired lease stays until the next command. */
  readonly leases: Table<Index, Lease>;
  /**
   * A group time before which no lease expires, so that earlier commands skip the check. If null, there is no lease.
   */
  readonly nextEnd: number | null;
}

/**
 * Creates a sorted key-value store with compare-and-set, leases and range reads. Time advances only with commands, so
 * the keys of an expired lease are deleted by the next command, which `autoExpire` schedules.
 * @param options a number is ignored, so that `names.map(keyValue)` works
 */
export function keyValue<Value>(
  name = 'key-value',
  options: ExpiryOptions | number = {},
): ReducerMachine<KeyValueState<Value>, KeyValueCommand<Value>, KeyValueResult> {
  const initial: KeyValueState<Value> = { entries: emptyTable(), leases: emptyTable(), nextEnd: null };
  return defineMachine({
    name,
    initial,
    command: checkedBy<KeyValueCommand<Value>>(check),
    apply,
    ...expiryOf(options),
  });
}

/**
 * Returns the entry for `key`, or undefined if there is none. A key whose lease has expired is still returned until the
 * next command.
 * @throws RaftError INVALID_ARGUMENT
 */
export function valueOf<Value>(state: KeyValueState<Value>, key: string): KeyValueEntry<Value> | undefined {
  return orInvalid(() => state.entries.get(key), 'valueOf expects a key-value state and a key: ');
}

/** A key range for `valuesIn`. All fields are optional and can be combined. */
export interface Range {
  /** The start of the range, inclusive. */
  readonly from?: string;
  /** The end of the range, exclusive. */
  readonly to?: string;
  /** Includes only keys that start with this prefix. */
  readonly prefix?: string;
  /** The maximum number of entries to return. Default: no limit. */
  readonly limit?: number;
}

/**
 * Returns the entries in a key range, sorted by key.
 * @throws RaftError INVALID_ARGUMENT
 */
export function valuesIn<Value>(
  state: KeyValueState<Value>,
  range: Range,
): (KeyValueEntry<Value> & { readonly key: string })[] {
  return orInvalid(() => entriesIn(state, range), 'valuesIn expects a key-value state and a range: ');
}

function entriesIn<Value>(
  { entries }: KeyValueState<Value>,
  { from = '', to, prefix = '', limit = Infinity }: Range,
): (KeyValueEntry<Value> & { readonly key: string })[] {
  const found: (KeyValueEntry<Value> & { readonly key: string })[] = [];
  for (const [key, entry] of entries.from(from > prefix ? from : prefix)) {
    if (found.length >= limit || !key.startsWith(prefix) || (to !== undefined && key >= to)) break;
    found.push({ key, ...entry });
  }
  return found;
}

function check<Value>(command: unknown): asserts command is KeyValueCommand<Value> {
  const fields = fieldsOf(command);
  const { op } = fields;
  if (op === 'put' || op === 'delete') {
    checkText(fields, 'key', 1, 1000);
    if (fields.ifVersion !== undefined) checkWhole(fields, 'ifVersion', 0, Number.MAX_SAFE_INTEGER);
    if (op === 'put' && fields.value === undefined) throw new Error('value is required');
    if (op === 'put' && fields.lease !== undefined) checkWhole(fields, 'lease', 1, Number.MAX_SAFE_INTEGER);
  } else if (op === 'keep' || op === 'revoke') checkWhole(fields, 'lease', 1, Number.MAX_SAFE_INTEGER);
  else if (op === 'grant') checkWhole(fields, 'ttlMs', 1, maxTtlMs);
  else if (op !== 'tick') throw new Error('op must be put, delete, grant, keep, revoke or tick');
}

function apply<Value>(
  before: KeyValueState<Value>,
  command: KeyValueCommand<Value>,
  { index, time }: ApplyContext,
): Applied<KeyValueState<Value>, KeyValueResult> {
  const state = endLeases(before, time);
  switch (command.op) {
    case 'put':
    case 'delete': {
      const { key, ifVersion } = command;
      const version = state.entries.get(key)?.version ?? 0;
      const lease = command.op === 'put' ? (command.lease ?? null) : null;
      const isRefused = ifVersion !== undefined && ifVersion !== version;
      if (isRefused || (lease !== null && state.leases.get(lease) === undefined)) {
        return { state, result: { done: false, version } };
      }
      const rest = changeLease(state, state.entries.get(key)?.lease ?? null, (keys) => keys.delete(key));
      if (command.op === 'delete') {
        return { state: { ...rest, entries: rest.entries.delete(key) }, result: { done: version > 0, version: 0 } };
      }
      const entries = rest.entries.set(key, { value: command.value, version: index, lease });
      return { state: changeLease({ ...rest, entries }, lease, (keys) => keys.set(key, true)), result: done(index) };
    }
    case 'grant': {
      const { ttlMs } = command;
      return {
        state: withLease(state, index, { ttlMs, until: time + ttlMs, keys: emptyTable() }),
        result: done(index),
      };
    }
    case 'keep': {
      const lease = state.leases.get(command.lease);
      if (lease === undefined) return { state, result: { done: false, version: 0 } };
      const kept = { ...lease, until: time + lease.ttlMs };
      return { state: withLease(state, command.lease, kept), result: done(command.lease) };
    }
    case 'revoke': {
      const lease = state.leases.get(command.lease);
      if (lease === undefined) return { state, result: { done: false, version: 0 } };
      return { state: withoutLease(state, command.lease, lease), result: done(command.lease) };
    }
    case 'tick':
      return { state, result: done(0) };
  }
}

function done(version: Index): KeyValueResult {
  return { done: true, version };
}

function endLeases<Value>(state: KeyValueState<Value>, time: number): KeyValueState<Value> {
  if (state.nextEnd === null || state.nextEnd > time) return state;
  let left = state;
  let nextEnd = null as number | null;
  for (const [name, lease] of state.leases) {
    if (lease.until <= time) left = withoutLease(left, name, lease);
    else nextEnd = Math.min(nextEnd ?? lease.until, lease.until);
  }
  return { ...left, nextEnd };
}

function withLease<Value>(state: KeyValueState<Value>, name: Index, lease: Lease): KeyValueState<Value> {
  const nextEnd = Math.min(state.nextEnd ?? lease.until, lease.until);
  return { ...state, leases: state.leases.set(name, lease), nextEnd };
}

function withoutLease<Value>(state: KeyValueState<Value>, name: Index, { keys }: Lease): KeyValueState<Value> {
  let { entries } = state;
  for (const [key] of keys) entries = entries.delete(key);
  return { ...state, entries, leases: state.leases.delete(name) };
}

/** Applies `change` to the key set of the lease `name`. Returns the state unchanged if there is no such lease. */
function changeLease<Value>(
  state: KeyValueState<Value>,
  name: Index | null,
  change: (keys: Lease['keys']) => Lease['keys'],
): KeyValueState<Value> {
  const lease = name === null ? undefined : state.leases.get(name);
  if (name === null || lease === undefined) return state;
  return { ...state, leases: state.leases.set(name, { ...lease, keys: change(lease.keys) }) };
}
