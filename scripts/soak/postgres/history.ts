/**
 * Records the operations on one name, and checks them against the rows that its change feed has written.
 *
 * The linearizability check runs in windows, so that its cost is linear. Each result contains a position in the log,
 * which assigns its operation to a window. The history is linearizable if each window is, starting from the state that
 * the previous one ends with, and no operation returned before an operation of an earlier window was invoked.
 */
import {
  checkLinearizable,
  explainVerdict,
  type Model,
  type Operation,
} from '../../../toolkit/linearizability/index.ts';
import { type Chain, emptyChain, extend } from './chain.ts';

/** A command, or null for a read. */
export type Input = string | null;
/** How an operation ended: with a result, certainly without effect, or with an unknown outcome. */
export type Ending = Chain | 'not-done' | 'unknown';

export interface Row extends Chain {
  readonly command: string;
}

interface Call {
  readonly client: string;
  readonly input: Input;
  readonly invoked: number;
  end: { readonly ending: Ending; readonly at: number } | null;
}

const windowCommands = 200;

const modelFrom = (initial: Chain): Model<Chain, Input, Chain> => ({
  initial,
  step: (before, input) => {
    const state = input === null ? before : extend(before, input);
    return { state, output: state };
  },
  isRead: (input) => input === null,
});

export class History {
  readonly name: string;
  readonly totals = { acknowledged: 0, reads: 0, unknown: 0, notDone: 0 };
  readonly #calls: Call[] = [];
  readonly #commands = new Map<string, Call>();
  /** The state after each mirrored row, starting with the initial state. */
  readonly #states: Chain[] = [emptyChain];
  /** The one-based position of each mirrored command. */
  readonly #positions = new Map<string, number>();
  #events = 0;
  /** The highest position that any result has shown. */
  latest = 0;

  constructor(name: string) {
    this.name = name;
  }

  /** The number of rows that the change feed has written. */
  get mirrored(): number {
    return this.#positions.size;
  }

  /** Records the start of an operation. The returned function records its end, and throws if the result is stale. */
  invoke(client: string, input: Input): (ending: Ending) => void {
    const call: Call = { client, input, invoked: this.#events++, end: null };
    const least = this.latest + (input === null ? 0 : 1);
    this.#calls.push(call);
    if (input !== null) this.#commands.set(input, call);
    return (ending) => {
      call.end = { ending, at: this.#events++ };
      if (typeof ending === 'string') {
        if (input !== null) this.totals[ending === 'unknown' ? 'unknown' : 'notDone']++;
        return;
      }
      this.totals[input === null ? 'reads' : 'acknowledged']++;
      this.latest = Math.max(this.latest, ending.count);
      if (ending.count < least) this.#fail(`${client} got position ${ending.count}, but at least ${least} was due`);
    };
  }

  /** Records the next row of the table. Throws if it is not the next command. */
  mirror({ command, count, checksum }: Row): void {
    if (!this.#commands.has(command)) this.#fail(`the table has ${command}, which nobody has proposed`);
    if (this.#positions.has(command)) this.#fail(`the table has ${command} twice`);
    const state = extend(this.#states.at(-1) ?? emptyChain, command);
    if (state.count !== count || state.checksum !== checksum) {
      this.#fail(`row ${state.count} of the table does not continue the rows before it: ${command} at ${count}`);
    }
    this.#states.push(state);
    this.#positions.set(command, count);
  }

  /**
   * Checks the whole history. Call it when the table has caught up with `latest`.
   * @returns the number of windows
   */
  check(): number {
    const windows = new Map<number, Operation<Input, Chain>[]>();
    for (const call of this.#calls) {
      const position = this.#positionOf(call);
      if (position === null) continue;
      const { client, input, invoked, end } = call;
      const outcome =
        end === null || typeof end.ending === 'string'
          ? { output: null, returned: null }
          : { output: end.ending, returned: end.at };
      const number = Math.floor(Math.max(0, position - 1) / windowCommands);
      const window = windows.get(number) ?? [];
      windows.set(number, window);
      window.push({ client, key: this.name, input, invoked, ...outcome });
    }
    let lastInvoked = -1;
    for (const [number, window] of [...windows].toSorted(([one], [other]) => one - other)) {
      const early = window.find(({ returned }) => returned !== null && returned < lastInvoked);
      if (early !== undefined) this.#fail(`an operation of an earlier window started after ${JSON.stringify(early)}`);
      lastInvoked = window.reduce((last, { invoked }) => Math.max(last, invoked), lastInvoked);
      const verdict = checkLinearizable(modelFrom(this.#states[number * windowCommands] ?? emptyChain), window);
      if (verdict.verdict !== 'linearizable') this.#fail(explainVerdict(verdict));
    }
    return windows.size;
  }

  /** Returns the position at which an operation took effect, or null if it had no effect that the table shows. */
  #positionOf({ client, input, end }: Call): number | null {
    const ending = end?.ending ?? 'unknown';
    const position = input === null ? null : (this.#positions.get(input) ?? null);
    if (ending === 'not-done' && position !== null) this.#fail(`${input} was reported as not done, but is applied`);
    if (typeof ending === 'string') return position;
    if (input !== null && position !== ending.count) {
      this.#fail(`${input} was acknowledged at position ${ending.count}, but the table has it at ${position}`);
    }
    if (this.#states[ending.count]?.checksum !== ending.checksum) {
      this.#fail(`${client} saw a state at position ${ending.count} that differs from the table`);
    }
    return ending.count;
  }

  #fail(problem: string): never {
    throw new Error(`${this.name}: ${problem}`);
  }
}
