/**
 * Runs a command that has no log entry yet, with a guess of its context, and records which guesses it has used.
 * `optimistic-preview.ts` calls it within `runRules`.
 */
import type { Random } from '../../core/random.ts';
import type { Index, NodeId, Term } from '../../core/types.ts';
import type { Author } from '../author.ts';
import { ByteWrite } from '../environment/byte-guard.ts';
import { isExhaustion, isPinFailure } from '../environment/local-failures.ts';
import { currentSeal, drawCount } from '../environment/rules-scope.ts';
import { rejectionOf } from '../log/committed-command.ts';
import {
  type ApplyContext,
  type CommandOutcome,
  type LogPosition,
  type MachineInstance,
  randomAt,
} from '../machine.ts';

export interface GuessedCommand {
  readonly body: Uint8Array;
  /** The machine version that `body` is encoded for, and that runs it. */
  readonly version: number;
  readonly position: LogPosition;
}

const guesses = ['index', 'term', 'time', 'wallTime'] as const;
type Guess = (typeof guesses)[number];

export interface GuessedRun {
  /** Null if the machine could not run the command. */
  readonly outcome: CommandOutcome<unknown> | null;
  /** The fields of the context that were read. `random` counts only if a number was drawn, also from `Math.random`. */
  readonly reads: Readonly<Record<Guess | 'random', boolean>>;
}

/** Not a private field, because a reducer may read its context through a proxy. */
const readGuess = Symbol('readGuess');

/** All contexts share these getters, and so have one shape in the engine. */
const guessGetters: PropertyDescriptorMap = Object.fromEntries(
  guesses.map((name) => {
    function get(this: { [readGuess](name: Guess): number }): number {
      return this[readGuess](name);
    }
    return [name, { get, enumerable: true }];
  }),
);

/** Has the enumerable fields of a `CommandContext`, in their order, because a reducer may copy them into the state. */
class GuessedContext implements ApplyContext {
  declare readonly index: Index;
  declare readonly term: Term;
  declare readonly time: number;
  declare readonly wallTime: number;
  declare readonly proposer: NodeId;
  declare readonly version: number;
  declare readonly author: Author | undefined;
  readonly #position: LogPosition;
  #random: Random | null = null;

  constructor({ position, version }: GuessedCommand, read: (name: Guess) => number) {
    this.#position = position;
    Object.defineProperty(this, readGuess, { value: read });
    Object.defineProperties(this, guessGetters);
    this.proposer = position.proposer;
    this.version = version;
    this.author = position.author;
  }

  get random(): Random {
    return (this.#random ??= randomAt(this.#position.index, this.#position.term));
  }
}

export function runGuessed(instance: MachineInstance<unknown, unknown>, command: GuessedCommand): GuessedRun {
  const reads = { index: false, term: false, time: false, wallTime: false, random: false };
  const context = new GuessedContext(command, (name) => {
    reads[name] = true;
    return command.position[name];
  });
  const drawsBefore = drawCount();
  const outcome = outcomeOf(instance, command.body, context);
  reads.random = drawCount() !== drawsBefore;
  return { outcome, reads };
}

function outcomeOf(
  instance: MachineInstance<unknown, unknown>,
  body: Uint8Array,
  context: ApplyContext,
): GuessedRun['outcome'] {
  try {
    return { kind: 'applied', result: instance.apply(body, context).result };
  } catch (cause) {
    // These failures would halt this member, and do not predict the command's outcome.
    if (instance.failure || isExhaustion(cause) || isPinFailure(cause)) return null;
    // An unsealed group will accept the write, which cannot be shown without changing the committed state.
    if (!currentSeal() && cause instanceof ByteWrite) return null;
    return rejectionOf(cause);
  }
}
