/**
 * Runs a command that has no log entry yet, with a guess of its context, and records which guesses it has used.
 * `optimistic-preview.ts` calls it within `runRules`.
 */
import type { Random } from '../../core/random.ts';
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

type Guess = 'index' | 'term' | 'time' | 'wallTime';

export interface GuessedRun {
  /** Null if the machine could not run the command. */
  readonly outcome: CommandOutcome<unknown> | null;
  /** The fields of the context that were read. `random` counts only if a number was drawn, also from `Math.random`. */
  readonly reads: Readonly<Record<Guess | 'random', boolean>>;
}

export function runGuessed(
  instance: MachineInstance<unknown, unknown>,
  { body, version, position }: GuessedCommand,
): GuessedRun {
  const reads = { index: false, term: false, time: false, wallTime: false, random: false };
  const read = (name: Guess): number => {
    reads[name] = true;
    return position[name];
  };
  let random: Random | null = null;
  const context: ApplyContext = {
    get index() {
      return read('index');
    },
    proposer: position.proposer,
    author: position.author,
    version,
    get term() {
      return read('term');
    },
    get time() {
      return read('time');
    },
    get wallTime() {
      return read('wallTime');
    },
    get random() {
      return (random ??= randomAt(position.index, position.term));
    },
  };
  const drawsBefore = drawCount();
  const outcome = outcomeOf(instance, body, context);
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
