/**
 * Searches for a linearization of one partition of a history.
 *
 * The algorithm is that of Wing and Gong (1993): pick an operation that may come next, check that the model gives the
 * recorded output, and continue or backtrack. As in Lowe (2017) no configuration is searched twice, and as in Horn and
 * Kroening (2015) each independent partition, for example each key, is searched separately. Five more observations keep
 * the search small, each explained where it is used:
 *
 * - the *pending* operations determine which ones have been ordered, so the size of a configuration depends on the
 *   concurrency, not on the length of the history;
 * - read-only operations are ordered first (`#settle`);
 * - of two configurations that differ only in operations with an unknown outcome, the one that has used fewer subsumes
 *   the other (`#isNew`);
 * - of two such operations with equal inputs the earlier is used first, and none is used unless it affects the next
 *   operation (`#useUnknown`).
 */
import { canonicalText } from './canonical-text.ts';
import type { CompletedOperation, Operation, UnknownOperation } from './history.ts';
import type { CompleteModel, Narrowed } from './sequential-model.ts';

interface CompletedCall<Input, Output> {
  /** The operation's position among the completed operations, in invocation order. */
  readonly index: number;
  readonly operation: CompletedOperation<Input, Output>;
  readonly isRead: boolean;
  /** Whether all earlier completed operations had returned when this one was invoked. */
  readonly endsQuiet: boolean;
}

interface Unknown<Input> {
  readonly operation: UnknownOperation<Input>;
  /** The operation's bit in the `used` bit sets. */
  readonly bit: bigint;
  /** The bit of the closest earlier unknown-outcome operation with an equal input; 0 if there is none. */
  readonly twin: bigint;
}

/** An interned model state: equal states share one object and one number. */
interface Numbered<State> {
  readonly state: State;
  readonly number: number;
  readonly isWorthReaching: boolean;
}

interface Move<State, Input, Output> {
  readonly call: CompletedCall<Input, Output>;
  readonly after: Numbered<State>;
}

/** A node of the search: the model state and the set of operations that a partial linearization has ordered. */
interface Configuration<State, Input, Output> {
  readonly at: Numbered<State>;
  /**
   * The operations that may come next: not ordered yet, and invoked before any such operation returned. All other
   * operations that were invoked before the earliest return among them are ordered, and those invoked later are not: so
   * the pending operations alone determine which ones are ordered. Empty when all are ordered.
   */
  readonly pending: readonly CompletedCall<Input, Output>[];
  /** The index in `#calls` of the first operation that has not become pending yet. */
  readonly next: number;
  /** The operation in `pending` that returned first; null when `pending` is empty. */
  readonly deadline: CompletedOperation<Input, Output> | null;
  /** The bit set of the unknown-outcome operations that have taken effect. */
  readonly used: bigint;
  /** If the last ordered operation had an unknown outcome, the state before it; otherwise null. */
  readonly before: Numbered<State> | null;
}

interface Frame<State, Input, Output> {
  readonly configuration: Configuration<State, Input, Output>;
  readonly moves: readonly Move<State, Input, Output>[];
  movesTried: number;
  unknownTried: number;
}

/** A quiescent point in the history: no completed operation is in progress. */
interface QuietMoment<State> {
  /** The number of completed operations that were invoked before this point. */
  readonly index: number;
  readonly seen: Numbered<State>[];
  /** The bit set of the unknown-outcome operations that took effect in every order that reached this point. */
  usedAlways: bigint;
}

/** The point in the history that no linearization gets past. `LinearizabilityVerdict` documents the fields. */
export interface DeadEnd<State, Input, Output> {
  readonly operation: CompletedOperation<Input, Output>;
  readonly window: readonly Operation<Input, Output>[];
  readonly states: readonly State[];
  readonly latest: readonly State[];
}

export class Search<State, Input, Output> {
  readonly #model: CompleteModel<State, Input, Output>;
  readonly #isWorthReaching: (state: State) => boolean;
  readonly #key: (state: State) => string;
  readonly #calls: readonly CompletedCall<Input, Output>[];
  readonly #unknown: readonly Unknown<Input>[];
  readonly #states = new Map<string, Numbered<State>>();
  /** The visited configurations, keyed by a hash of the state and the pending operations. */
  readonly #visited = new Map<number, Configuration<State, Input, Output>[]>();
  readonly #path: Frame<State, Input, Output>[] = [];
  /** The latest `deadline` that any order has reached. If the search fails, this operation is the violation. */
  #blocked: CompletedOperation<Input, Output> | null = null;
  /** The states in which orders reached `#blocked`. */
  #latest: Numbered<State>[] = [];
  /** The latest quiescent point that any order has reached. */
  #quiet: QuietMoment<State> = { index: -1, seen: [], usedAlways: 0n };
  steps = 0;

  constructor(
    model: CompleteModel<State, Input, Output>,
    { operations, isWorthReaching, key = model.key }: Narrowed<State, Input, Output>,
  ) {
    this.#model = model;
    this.#isWorthReaching = isWorthReaching;
    this.#key = key;
    const calls: CompletedCall<Input, Output>[] = [];
    const unknown: UnknownOperation<Input>[] = [];
    let lastReturn = -Infinity;
    for (const operation of [...operations].sort((one, other) => one.invoked - other.invoked)) {
      if (operation.returned === null) unknown.push(operation);
      else {
        const isRead = model.isRead(operation.input, operation.output);
        calls.push({ index: calls.length, operation, isRead, endsQuiet: operation.invoked > lastReturn });
        lastReturn = Math.max(lastReturn, operation.returned);
      }
    }
    this.#calls = calls;
    this.#unknown = numberUnknown(unknown);
    this.#enter(this.#settle(this.#number(model.initial), [], null, 0, 0n, null));
  }

  /**
   * Searches until there is a result or `steps` exceeds `maxSteps`. After `gave-up`, a call with a higher limit
   * resumes.
   */
  run(maxSteps: number): 'found' | 'none' | 'gave-up' {
    const path = this.#path;
    for (let frame = path.at(-1); frame !== undefined; frame = path.at(-1)) {
      if (frame.configuration.deadline === null) return 'found';
      if (this.steps > maxSteps) return 'gave-up';
      const configuration = this.#advance(frame);
      if (configuration === null) path.pop();
      else if (this.#isNew(configuration)) this.#enter(configuration);
    }
    return 'none';
  }

  /**
   * Describes the violation after `run` has returned `none`. The window starts at the last quiescent point before the
   * violation: the search has tried every state possible there, and none explains the operations that follow.
   */
  deadEnd(): DeadEnd<State, Input, Output> {
    const operation = this.#blocked;
    if (operation === null) throw new Error('deadEnd() was called, but the search has not found a violation');
    const { index, seen, usedAlways } = this.#quiet;
    const window = [...this.#calls.slice(index), ...this.#unknown.filter(({ bit }) => (usedAlways & bit) === 0n)]
      .map((one) => one.operation)
      .filter(({ invoked }) => invoked <= operation.returned)
      .sort((one, other) => one.invoked - other.invoked);
    return { operation, window, states: distinctStates(seen), latest: distinctStates(this.#latest) };
  }

  #enter(configuration: Configuration<State, Input, Output>): void {
    const { at, deadline } = configuration;
    if (deadline === this.#blocked) this.#latest.push(at);
    else if (deadline !== null && deadline.returned > (this.#blocked?.returned ?? -Infinity)) {
      this.#blocked = deadline;
      this.#latest = [at];
    }
    this.#path.push({ configuration, moves: this.#movesFrom(configuration), movesTried: 0, unknownTried: 0 });
  }

  /**
   * Returns the pending operations for which the model gives the recorded output, those that reach promising states
   * first.
   */
  #movesFrom({ at, before, pending }: Configuration<State, Input, Output>): Move<State, Input, Output>[] {
    const moves: Move<State, Input, Output>[] = [];
    let promising = 0;
    for (const call of pending) {
      // A read is pending only if its output does not match this state (see `#settle`).
      const after = call.isRead ? null : this.#answer(at, call.operation);
      if (after === null || (before !== null && this.#answer(before, call.operation) === after)) continue;
      if (after.isWorthReaching && promising++ < moves.length) moves.splice(promising - 1, 0, { call, after });
      else moves.push({ call, after });
    }
    return moves;
  }

  /**
   * Returns the next untried successor of a frame, or null if none is left. Unknown-outcome operations are tried last,
   * so that orders without them are visited first (see `#isNew`).
   */
  #advance(frame: Frame<State, Input, Output>): Configuration<State, Input, Output> | null {
    const { pending, next, used } = frame.configuration;
    const move = frame.moves[frame.movesTried++];
    if (move === undefined) return this.#useUnknown(frame);
    return this.#settle(move.after, pending, move.call, next, used, null);
  }

  /**
   * Returns the next successor in which an unknown-outcome operation takes effect, or null if none is left. Among
   * operations with equal inputs the earliest is used first, because swapping two of them keeps an order valid. An
   * operation is skipped if it changes nothing, or if it makes the previous one redundant (`before`).
   */
  #useUnknown(frame: Frame<State, Input, Output>): Configuration<State, Input, Output> | null {
    const { at, before, pending, next, used, deadline } = frame.configuration;
    for (;;) {
      const unknown = this.#unknown[frame.unknownTried++];
      if (unknown === undefined || deadline === null || unknown.operation.invoked > deadline.returned) return null;
      if ((used & unknown.bit) !== 0n || (used & unknown.twin) !== unknown.twin) continue;
      const after = this.#effect(at, unknown.operation);
      if (after === at || !after.isWorthReaching) continue;
      if (before !== null && this.#effect(before, unknown.operation) === after) continue;
      return this.#settle(after, pending, null, next, used | unknown.bit, at);
    }
  }

  /**
   * Builds the next configuration: orders at once all reads whose recorded output matches the state, and adds the
   * operations that may then come next. This loses no linearization, because no other operation depends on a read, so
   * the read can be moved to this point. (A write of the current value cannot be moved: elsewhere it might change the
   * state.)
   * @param ordered the candidate that was just ordered to reach the state `at`
   */
  #settle(
    at: Numbered<State>,
    candidates: readonly CompletedCall<Input, Output>[],
    ordered: CompletedCall<Input, Output> | null,
    firstNext: number,
    used: bigint,
    stateBefore: Numbered<State> | null,
  ): Configuration<State, Input, Output> {
    let before = stateBefore;
    const pending: CompletedCall<Input, Output>[] = [];
    let deadline: CompletedOperation<Input, Output> | null = null;
    let next = firstNext;
    for (let place = 0; ; place++) {
      let call = candidates[place];
      if (call === undefined) {
        call = this.#calls[next];
        if (call === undefined || (deadline !== null && call.operation.invoked > deadline.returned)) break;
        if (call.endsQuiet) this.#noteQuiet(next, at, used);
        next++;
      }
      if (call === ordered) continue;
      if (call.isRead && this.#answer(at, call.operation) !== null) before = null;
      else {
        pending.push(call);
        if (deadline === null || call.operation.returned < deadline.returned) deadline = call.operation;
      }
    }
    return { at, before, pending, next, deadline, used };
  }

  #noteQuiet(index: number, at: Numbered<State>, used: bigint): void {
    if (index > this.#quiet.index) this.#quiet = { index, seen: [at], usedAlways: used };
    else if (index === this.#quiet.index) {
      this.#quiet.seen.push(at);
      this.#quiet.usedAlways &= used;
    }
  }

  #effect(at: Numbered<State>, { input }: UnknownOperation<Input>): Numbered<State> {
    this.steps++;
    return this.#reach(at, this.#model.step(at.state, input).state);
  }

  /** Returns the state after the operation if the model gives the recorded output; otherwise null. */
  #answer(at: Numbered<State>, { input, output }: CompletedOperation<Input, Output>): Numbered<State> | null {
    this.steps++;
    const answer = this.#model.step(at.state, input);
    return this.#model.isSameOutput(answer.output, output) ? this.#reach(at, answer.state) : null;
  }

  /**
   * Records a configuration, and returns false if a visited one subsumes it: one with the same ordered operations, the
   * same state, and a subset of its used unknown-outcome operations. Everything reachable from this configuration is
   * reachable from that one, because such an operation never has to be used. If `before` excluded a step in the earlier
   * configuration, that step was also possible, and was tried, without the last used unknown-outcome operation. Each
   * such substitution reduces the number of unknown-outcome operations in a complete order, so the argument terminates.
   */
  #isNew(configuration: Configuration<State, Input, Output>): boolean {
    const { at, pending, used } = configuration;
    const hash = pending.reduce((sum, { index }) => (Math.imul(sum, 1_000_003) + index) & 0x3fff_ffff, at.number);
    const earlier = this.#visited.get(hash);
    if (earlier?.some((other) => isSamePlace(other, configuration) && isSubset(other.used, used)) === true)
      return false;
    const kept = earlier?.filter((other) => !isSamePlace(other, configuration) || !isSubset(used, other.used));
    this.#visited.set(hash, kept === undefined ? [configuration] : [...kept, configuration]);
    return true;
  }

  #reach(from: Numbered<State>, state: State): Numbered<State> {
    return Object.is(state, from.state) ? from : this.#number(state);
  }

  #number(state: State): Numbered<State> {
    const key = this.#key(state);
    let known = this.#states.get(key);
    if (known === undefined) {
      known = { state, number: this.#states.size, isWorthReaching: this.#isWorthReaching(state) };
      this.#states.set(key, known);
    }
    return known;
  }
}

function numberUnknown<Input>(operations: readonly UnknownOperation<Input>[]): Unknown<Input>[] {
  const lastWith = new Map<string, bigint>();
  return operations.map((operation, place) => {
    const bit = 1n << BigInt(place);
    const input = canonicalText(operation.input);
    const twin = lastWith.get(input) ?? 0n;
    lastWith.set(input, bit);
    return { operation, bit, twin };
  });
}

function isSamePlace<State, Input, Output>(
  one: Configuration<State, Input, Output>,
  other: Configuration<State, Input, Output>,
): boolean {
  return (
    one.at === other.at &&
    one.pending.length === other.pending.length &&
    one.pending.every((call, place) => call === other.pending[place])
  );
}

function isSubset(bits: bigint, of: bigint): boolean {
  return bits === of || (bits & of) === bits;
}

function distinctStates<State>(all: readonly Numbered<State>[]): State[] {
  return [...new Set(all)].map(({ state }) => state);
}
