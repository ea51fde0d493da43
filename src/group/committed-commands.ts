/**
 * `group.commands()`: iterates over committed commands. There is no queue for each iterator: each step asks the member
 * for the next command. So no command is lost or repeated, and an iterator that is too slow gets an error.
 */
import { aSignal, callOptions, whole } from '../arguments.ts';
import type { Index } from '../core/types.ts';
import type { RaftError } from '../errors.ts';
import type { CommittedCommand } from '../machine/committed-command.ts';
import type { Member } from '../member/member.ts';
import { type Calls, throwIfAborted } from './calls.ts';

/** Options of `group.commands`. */
export interface CommandsOptions {
  /** The log index to start from, at least 1. Default: the next index to be applied, which yields only new commands. */
  readonly from?: Index;
  /** Aborts the iteration, which then throws ABORTED. */
  readonly signal?: AbortSignal | undefined;
}

const readOptions = callOptions<CommandsOptions>({ from: whole(1), signal: aSignal });

/** @throws RaftError INVALID_ARGUMENT */
export function followCommands<Command, Result>(
  member: () => Pick<Member<unknown, Command, Result>, 'committed' | 'appliedIndex'>,
  calls: Pick<Calls, 'when'>,
  options: CommandsOptions,
): AsyncIterableIterator<CommittedCommand<Command, Result>> {
  const { from = member().appliedIndex + 1, signal } = readOptions(options);
  let isEnded = false;
  let endWaiting = (): void => undefined;
  const commands = follow();
  return {
    next: () => commands.next(),
    /** Also ends a step that waits for the next command. */
    return() {
      isEnded = true;
      endWaiting();
      return commands.return();
    },
    [Symbol.asyncIterator]() {
      return this;
    },
  };

  async function* follow(): AsyncGenerator<CommittedCommand<Command, Result>, void> {
    let next = from;
    while (!isEnded) {
      throwIfAborted(signal);
      const command = member().committed(next);
      if (command !== null) {
        next = command.index + 1;
        yield command;
        continue;
      }
      // Entries up to the applied index hold no further commands.
      next = Math.max(next, member().appliedIndex + 1);
      const refusal = await untilApplied(next);
      if (refusal?.code === 'CLOSED') return;
      if (refusal !== null) throw refusal;
    }
  }

  /** Null once the index is applied or the iteration has ended; else the reason why it never will be. */
  function untilApplied(index: Index): Promise<RaftError | null> {
    return new Promise((resolve) => {
      const end = (refusal: RaftError | null): void => {
        signal?.removeEventListener('abort', endWaiting);
        resolve(refusal);
      };
      const forget = calls.when(() => member().appliedIndex >= index, end);
      endWaiting = () => {
        forget();
        end(null);
      };
      signal?.addEventListener('abort', endWaiting);
    });
  }
}
