/**
 * A work queue with acknowledgements. A worker takes the oldest item for a limited time; if it does not acknowledge the
 * item in time, the item returns to its place. Time advances only with commands.
 */
import type { Index } from '../core/types.ts';
import type { Table } from '../encoding/immutable-sorted-map.ts';
import type { ApplyContext } from '../machine/machine.ts';
import { type Applied, defineMachine, type ReducerMachine } from '../machine/define/reducer.ts';
import { checkedBy } from '../machine/define/schema.ts';
import { checkWhole, fieldsOf, maxTtlMs } from './checks.ts';
import { emptyTable } from './empty-table.ts';
import { expiryOf, type ExpiryOptions } from './expiry.ts';

/** A command of the `queue` machine. */
export type QueueCommand<Body> =
  | { readonly op: 'push'; readonly body: Body }
  /** Leases the oldest waiting item for `leaseMs` (1 ms to one day). Unless acknowledged in time, it is requeued. */
  | { readonly op: 'take'; readonly leaseMs: number }
  /** Deletes a finished item. `receipt` comes from `take`, and proves that the lease is still held. */
  | { readonly op: 'acknowledge'; readonly id: Index; readonly receipt: Index }
  /** Requeues a taken item immediately, at its original position. */
  | { readonly op: 'return'; readonly id: Index; readonly receipt: Index }
  /** Does nothing except advance the machine's time, so that items with expired leases are requeued. */
  | { readonly op: 'tick' };

/** The result of a `queue` command. */
export type QueueResult<Body> =
  | { readonly kind: 'pushed'; readonly id: Index }
  | {
      readonly kind: 'taken';
      readonly id: Index;
      readonly body: Body;
      /** The delivery attempt, starting at 1. A high number suggests an item that workers cannot process. */
      readonly attempt: number;
      readonly receipt: Index;
      readonly until: number;
    }
  | { readonly kind: 'empty' }
  | { readonly kind: 'done' }
  /** The receipt is no longer valid, for example because the lease expired. The command had no effect. */
  | { readonly kind: 'too-late' };

/** An item in the queue. */
export interface QueueItem<Body> {
  /** The payload that was pushed. */
  readonly body: Body;
  /** How many times the item has been taken. */
  readonly attempts: number;
}

/** An item that is currently leased to a worker. */
export interface TakenItem<Body> extends QueueItem<Body> {
  /** Identifies this lease. Required to acknowledge or return the item. */
  readonly receipt: Index;
  /** When the lease expires, in group time (see `group.time()`). */
  readonly until: number;
}

/** The state of the `queue` machine. */
export interface QueueState<Body> {
  /** The waiting items, oldest first, keyed by id (the log index of their `push`). */
  readonly waiting: Table<Index, QueueItem<Body>>;
  /** The items leased to workers, keyed by id. An item whose lease has expired stays until the next command. */
  readonly taken: Table<Index, TakenItem<Body>>;
  /** A group time before which no lease expires, so that earlier commands skip the check. If null, no item is taken. */
  readonly nextEnd: number | null;
}

/**
 * Creates a work queue with at-least-once delivery. A worker leases the oldest item, and the item is requeued unless it
 * is acknowledged in time. Time advances only with commands, and `autoExpire` schedules one for each expiry.
 * @param options a number is ignored, so that `names.map(queue)` works
 */
export function queue<Body>(
  name = 'queue',
  options: ExpiryOptions | number = {},
): ReducerMachine<QueueState<Body>, QueueCommand<Body>, QueueResult<Body>> {
  const initial: QueueState<Body> = { waiting: emptyTable(), taken: emptyTable(), nextEnd: null };
  return defineMachine({ name, initial, command: checkedBy<QueueCommand<Body>>(check), apply, ...expiryOf(options) });
}

function check<Body>(command: unknown): asserts command is QueueCommand<Body> {
  const fields = fieldsOf(command);
  const { op } = fields;
  if (op === 'push' && fields.body === undefined) throw new Error('body is required');
  else if (op === 'take') checkWhole(fields, 'leaseMs', 1, maxTtlMs);
  else if (op === 'acknowledge' || op === 'return') {
    checkWhole(fields, 'id', 1, Number.MAX_SAFE_INTEGER);
    checkWhole(fields, 'receipt', 1, Number.MAX_SAFE_INTEGER);
  } else if (op !== 'push' && op !== 'tick') throw new Error('op must be push, take, acknowledge, return or tick');
}

function apply<Body>(
  before: QueueState<Body>,
  command: QueueCommand<Body>,
  { index, time }: ApplyContext,
): Applied<QueueState<Body>, QueueResult<Body>> {
  const state = endLeases(before, time);
  switch (command.op) {
    case 'push': {
      const waiting = state.waiting.set(index, { body: command.body, attempts: 0 });
      return { state: { ...state, waiting }, result: { kind: 'pushed', id: index } };
    }
    case 'take': {
      for (const [id, item] of state.waiting) return take(state, id, item, index, time + command.leaseMs);
      return { state, result: { kind: 'empty' } };
    }
    case 'acknowledge':
    case 'return': {
      const { id, receipt } = command;
      const item = state.taken.get(id);
      if (item?.receipt !== receipt) return { state, result: { kind: 'too-late' } };
      const rest = { ...state, taken: state.taken.delete(id) };
      return { state: command.op === 'return' ? putBack(rest, id, item) : rest, result: { kind: 'done' } };
    }
    case 'tick':
      return { state, result: { kind: 'done' } };
  }
}

function take<Body>(
  state: QueueState<Body>,
  id: Index,
  { body, attempts }: QueueItem<Body>,
  receipt: Index,
  until: number,
): Applied<QueueState<Body>, QueueResult<Body>> {
  const attempt = attempts + 1;
  return {
    state: {
      waiting: state.waiting.delete(id),
      taken: state.taken.set(id, { body, attempts: attempt, receipt, until }),
      nextEnd: Math.min(state.nextEnd ?? until, until),
    },
    result: { kind: 'taken', id, body, attempt, receipt, until },
  };
}

function putBack<Body>(state: QueueState<Body>, id: Index, { body, attempts }: QueueItem<Body>): QueueState<Body> {
  return { ...state, waiting: state.waiting.set(id, { body, attempts }) };
}

function endLeases<Body>(state: QueueState<Body>, time: number): QueueState<Body> {
  if (state.nextEnd === null || state.nextEnd > time) return state;
  let left = state;
  let nextEnd = null as number | null;
  for (const [id, item] of state.taken) {
    if (item.until <= time) left = putBack({ ...left, taken: left.taken.delete(id) }, id, item);
    else nextEnd = Math.min(nextEnd ?? item.until, item.until);
  }
  return { ...left, nextEnd };
}
