/**
 * Named locks that expire, with a queue of waiters and a fencing token. The token increases with every grant. A
 * resource that remembers the highest token, and refuses lower ones, is safe from a holder that was suspended while its
 * lock expired. Time advances only with commands.
 */
import { orInvalid } from '../arguments.ts';
import type { Table } from '../encoding/immutable-sorted-map.ts';
import type { ApplyContext } from '../machine/machine.ts';
import { type Applied, defineMachine, type ReducerMachine } from '../machine/define/reducer.ts';
import { currentSeal } from '../machine/environment/rules-scope.ts';
import { checkedBy } from '../machine/define/schema.ts';
import { checkText, checkWhole, fieldsOf, maxTtlMs } from './checks.ts';
import { emptyTable } from './empty-table.ts';
import { expiryOf, type ExpiryOptions } from './expiry.ts';

/** A command of the `lock` machine. */
export type LockCommand =
  | {
      readonly op: 'acquire';
      /** The lock's name, 1 to 1,000 characters. */
      readonly name: string;
      /**
       * Identifies the holder, 1 to 200 characters. If this owner already holds the lock, `acquire` renews it and keeps
       * the token, so give each tab its own, such as one `crypto.randomUUID()` for each page load. `group.memberId`
       * does not identify a tab: it passes from one to another.
       */
      readonly owner: string;
      /** How long the lock is held unless renewed, in milliseconds: 1 ms to one day. */
      readonly ttlMs: number;
      /** Whether to queue for the lock if another owner holds it. Default: false. */
      readonly wait?: boolean;
    }
  /** Renews the lock for its full `ttlMs`, counted from now. */
  | { readonly op: 'renew'; readonly name: string; readonly token: number }
  | { readonly op: 'release'; readonly name: string; readonly token: number }
  /** Stops waiting for the lock. */
  | { readonly op: 'leave'; readonly name: string; readonly owner: string }
  /** Does nothing except advance the machine's time, so that expired locks are released. */
  | { readonly op: 'tick' };

/** The result of a `lock` command. */
export type LockResult =
  | { readonly kind: 'held'; readonly token: number; readonly until: number }
  /**
   * The caller is queued; `place` 1 is next. No further result follows: watch the state to see when the lock is
   * granted.
   */
  | { readonly kind: 'waiting'; readonly place: number }
  /** The lock was not granted or renewed. Also the result of every `release`, `leave` and `tick`. */
  | { readonly kind: 'not-held' };

/** An owner that is waiting for a lock. */
export interface Waiter {
  /** The `owner` of the `acquire` command. */
  readonly owner: string;
  /** The requested lock duration, in milliseconds. */
  readonly ttlMs: number;
}

/** A lock that is currently held. */
export interface Lock extends Waiter {
  /** The fencing token, which increases with every grant. Required to renew or release the lock. */
  readonly token: number;
  /** When the lock expires. Compare it with `group.time()`, not with `Date.now()`. */
  readonly until: number;
  /** The owners waiting for the lock, next in line first. */
  readonly queue: readonly Waiter[];
}

/** The state of the `lock` machine. Read it with `lockOf`. */
export interface LockState {
  /** The held locks, by name. An expired lock stays until the next command. */
  readonly locks: Table<string, Lock>;
  /** The most recently granted fencing token of any lock; 0 before the first grant. */
  readonly token: number;
  /** A group time before which no lock expires, so that earlier commands skip the check. If null, no lock is held. */
  readonly nextEnd: number | null;
}

/**
 * Creates a machine for named distributed locks with expiry, a wait queue and fencing tokens. Time advances only with
 * commands, so an expired lock is released by the next command, which `autoExpire` schedules.
 * @param options a number is ignored, so that `names.map(lock)` works
 */
export function lock(
  name = 'lock',
  options: ExpiryOptions | number = {},
): ReducerMachine<LockState, LockCommand, LockResult> {
  const initial: LockState = { locks: emptyTable(), token: 0, nextEnd: null };
  const command = { ...checkedBy(check), checkAtSender: demandOwner };
  return defineMachine({ name, initial, command, apply, ...expiryOf(options) });
}

/**
 * Returns a lock's holder and wait queue, or undefined if the lock is free. An expired lock is still returned until the
 * next command, so compare its `until` with `group.time()`.
 * @throws RaftError INVALID_ARGUMENT
 */
export function lockOf(state: LockState, name: string): Lock | undefined {
  return orInvalid(() => state.locks.get(name), 'lockOf expects a lock state and a name: ');
}

function check(command: unknown): asserts command is LockCommand {
  const fields = fieldsOf(command);
  const { op } = fields;
  if (op === 'tick') return;
  checkText(fields, 'name', 1, 1000);
  if ((op === 'acquire' || op === 'leave') && fields.owner !== undefined) checkText(fields, 'owner', 1, 200);
  if (op === 'acquire') {
    checkWhole(fields, 'ttlMs', 1, maxTtlMs);
    if (!['boolean', 'undefined'].includes(typeof fields.wait)) throw new Error('wait must be true or false');
  } else if (op === 'renew' || op === 'release') checkWhole(fields, 'token', 1, Number.MAX_SAFE_INTEGER);
  else if (op !== 'leave') throw new Error('op must be acquire, renew, release, leave or tick');
}

function demandOwner(command: LockCommand): void {
  if ((command.op !== 'acquire' && command.op !== 'leave') || ownerIn(command) !== undefined) return;
  throw new Error(`${command.op} needs an \`owner\` that no other tab uses, such as one crypto.randomUUID() per page`);
}

/** A stored command may have no `owner`. Its proposer is the owner then. */
const ownerIn = (command: { readonly owner?: string }): string | undefined => command.owner;

function apply(
  before: LockState,
  command: LockCommand,
  { time, proposer }: ApplyContext,
): Applied<LockState, LockResult> {
  const state = endHolders(before, time);
  if (command.op === 'tick') return { state, result: { kind: 'not-held' } };
  const { name } = command;
  const held = state.locks.get(name);
  if (command.op === 'acquire') {
    const { ttlMs, wait = false } = command;
    const owner = ownerIn(command) ?? proposer;
    return acquire(state, name, held, { owner, ttlMs }, time, wait);
  }
  if (held === undefined) return { state, result: { kind: 'not-held' } };
  if (command.op === 'leave') {
    const owner = ownerIn(command) ?? proposer;
    const queue = held.queue.filter((waiter) => waiter.owner !== owner);
    return { state: withLock(state, name, { ...held, queue }), result: { kind: 'not-held' } };
  }
  if (held.token !== command.token) return { state, result: { kind: 'not-held' } };
  if (command.op === 'renew') return hold(state, name, { ...held, until: time + held.ttlMs });
  return { state: passOn(state, name, held, time), result: { kind: 'not-held' } };
}

function acquire(
  state: LockState,
  name: string,
  held: Lock | undefined,
  who: Waiter,
  time: number,
  wait: boolean,
): Applied<LockState, LockResult> {
  if (held === undefined) {
    const token = state.token + 1;
    return hold({ ...state, token }, name, { ...who, token, until: time + who.ttlMs, queue: [] });
  }
  if (held.owner === who.owner) return hold(state, name, { ...held, ttlMs: who.ttlMs, until: time + who.ttlMs });
  const place = held.queue.findIndex(({ owner }) => owner === who.owner);
  if (place !== -1) return { state, result: { kind: 'waiting', place: place + 1 } };
  if (!wait) return { state, result: { kind: 'not-held' } };
  const queue = [...held.queue, who];
  return { state: withLock(state, name, { ...held, queue }), result: { kind: 'waiting', place: queue.length } };
}

function hold(state: LockState, name: string, held: Lock): Applied<LockState, LockResult> {
  const { token, until } = held;
  return { state: withLock(state, name, held), result: { kind: 'held', token, until } };
}

function withLock(state: LockState, name: string, held: Lock): LockState {
  const nextEnd = Math.min(state.nextEnd ?? held.until, held.until);
  return { ...state, locks: state.locks.set(name, held), nextEnd };
}

/**
 * Grants the lock to the next waiter, whose TTL starts at the group time `since`. Frees the lock if no owner is
 * waiting.
 */
function passOn(state: LockState, name: string, { queue }: Lock, since: number): LockState {
  const [next, ...others] = queue;
  if (next === undefined) return { ...state, locks: state.locks.delete(name) };
  const token = state.token + 1;
  return withLock({ ...state, token }, name, { ...next, token, until: since + next.ttlMs, queue: others });
}

/**
 * Releases expired locks to their next waiters. A waiter's TTL starts with this command, so that a state shows it as
 * the holder. Before a group's seal it starts at the expiry, and may be over already (C33).
 */
function endHolders(state: LockState, time: number): LockState {
  if (state.nextEnd === null || state.nextEnd > time) return state;
  const isSealed = currentSeal() !== null;
  let left = state;
  for (const [name, lock] of state.locks) {
    let held: Lock | undefined = lock;
    while (held !== undefined && held.until <= time) {
      left = passOn(left, name, held, isSealed ? time : held.until);
      held = left.locks.get(name);
    }
  }
  const ends = [...left.locks.values()].map(({ until }) => until);
  return { ...left, nextEnd: ends.length === 0 ? null : ends.reduce((first, end) => Math.min(first, end)) };
}
