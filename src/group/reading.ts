/**
 * Implements `group.read`, `barrier` and `waitFor`. The selector runs synchronously when the member reports that a read
 * is ready, so the returned value and index always match.
 */
import { validateFunction, callOptions, flag, oneOf, integerInRange } from '../arguments.ts';
import type { Index } from '../core/types.ts';
import type { RaftError } from '../errors.ts';
import type { Member } from '../member/member.ts';
import type { Proposing } from './proposing.ts';
import { type CallOptions, callValidators, type Calls, validateCallOptions, throwIfAborted } from './calls.ts';

/** Options of `group.read`. */
export interface ReadOptions extends CallOptions {
  /**
   * The consistency level of the read.
   *
   * - `linearizable` (default): reflects every command committed before the call. Costs one round trip from the leader
   *   to a majority, plus one to the leader when called on a follower. Writes nothing to disk.
   * - `local`: returns this tab's state immediately, even offline. It may be arbitrarily stale, but does not move
   *   backwards while the group is open, unless the group's state replaces that of a cloned or rolled-back store.
   */
  readonly consistency?: 'linearizable' | 'local';
}

/** Options of `group.barrier`. */
export interface BarrierOptions extends CallOptions {
  /**
   * Whether to wait first for the outcome of every command that is pending in this tab at the call, including restored
   * commands. A command that fails does not fail the barrier. The timeout covers the whole call. Default: false.
   */
  readonly includePending?: boolean | undefined;
}

/** The result of `group.read`. */
export interface ReadResult<Value> {
  /** The state, or the value that the selector returned. */
  readonly value: Value;
  /** The log index that `value` reflects: all entries up to this index, and no later ones. */
  readonly index: Index;
}

type ReadMember<State> = Pick<Member<State, never, unknown>, 'refusal' | 'state' | 'appliedIndex' | 'read'>;

const readValidators = { ...callValidators, consistency: oneOf('linearizable', 'local') };
const validateOptions = callOptions<ReadOptions>(readValidators);
// Released versions accept `consistency` here, although their types omit it.
const validateBarrierOptions = callOptions<BarrierOptions & ReadOptions>({ ...readValidators, includePending: flag });
const validateIndex = integerInRange(0);

export class Reading<State> {
  readonly #member: () => ReadMember<State>;
  readonly #calls: Calls;

  constructor(member: () => ReadMember<State>, calls: Calls) {
    this.#member = member;
    this.#calls = calls;
  }

  async read<Value>(selector: (state: State) => Value, given: ReadOptions): Promise<ReadResult<Value>> {
    validateFunction(selector, 'selector');
    const { consistency = 'linearizable', ...options } = validateOptions(given);
    const member = this.#member;
    const select = (): ReadResult<Value> => ({ value: selector(member().state), index: member().appliedIndex });
    if (consistency === 'local') {
      throwIfAborted(options.signal);
      const { refusal } = member();
      if (refusal !== null) throw refusal;
      return select();
    }
    return this.#calls.run(options, (done, failed) => this.#readLinearizably(select, done, failed));
  }

  /** Resolves with the applied index after a linearizable read, which `includePending` delays. */
  async barrier(given: BarrierOptions, proposing: Pick<Proposing<never, unknown>, 'whenSettled'>): Promise<Index> {
    const { includePending, ...options } = validateBarrierOptions(given);
    if (includePending !== true) return (await this.read(() => null, options)).index;
    return this.#calls.run(options, (done, failed) => {
      let isWaiting = true;
      let cancelRead: ((error: RaftError) => void) | undefined;
      // The commands of a halted member can stay in its outbox without an outcome.
      const stopWatching = this.#calls.when(
        () => false,
        (error) => {
          isWaiting = false;
          if (error !== null) failed(error);
        },
      );
      void proposing.whenSettled().then(() => {
        stopWatching();
        if (isWaiting) cancelRead = this.#readLinearizably(() => this.#member().appliedIndex, done, failed);
      });
      return (error) => {
        isWaiting = false;
        stopWatching();
        cancelRead?.(error);
      };
    });
  }

  /** Resolves with the applied index, once that is at least `index`. */
  async waitFor(index: Index, given: CallOptions): Promise<Index> {
    validateIndex(index, 'index');
    const options = validateCallOptions(given);
    const member = this.#member;
    return this.#calls.run(options, (done, failed) =>
      this.#calls.when(
        () => member().appliedIndex >= index && member().refusal?.code !== 'MIGRATION_FAILED',
        (error) => {
          if (error === null) done(member().appliedIndex);
          else failed(error);
        },
      ),
    );
  }

  /**
   * Starts a linearizable read, and returns a function that cancels it. Errors thrown by the selector go to `failed`,
   * and never propagate into the member.
   */
  #readLinearizably<Value>(
    select: () => Value,
    done: (value: Value) => void,
    failed: (error: Error) => void,
  ): (error: RaftError) => void {
    let cancel: (error: RaftError) => void = () => undefined;
    const submit = (): void => {
      const member = this.#member();
      cancel = member.read((outcome) => {
        try {
          if (outcome.kind === 'ready') done(select());
          // The replica was replaced while the read was pending: retry on the new one.
          else if (this.#member() !== member) submit();
          else failed(outcome.error);
        } catch (error) {
          failed(error as Error);
        }
      });
    };
    try {
      submit();
    } catch (error) {
      failed(error as Error);
    }
    return (error) => {
      cancel(error);
    };
  }
}
