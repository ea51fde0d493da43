/** Calls a group as an application does, and returns how the call ended: done, certainly not done, or unknown. */
import { RaftError } from '../../src/errors.ts';
import type { Group } from '../../src/group/group.ts';
import type { RegisterCommand, Registers } from '../../toolkit/simulation/clients/register-machine.ts';
import type { KeyValueOutput } from '../../toolkit/linearizability/key-value-model.ts';
import type { ClientAnswer, Failure, CallLimits } from '../../toolkit/testing/history-clients.ts';

export type RegisterGroup = Group<Registers, RegisterCommand, KeyValueOutput>;

type After = (milliseconds: number, action: () => void) => void;

/**
 * Creates the write and read calls of a test client.
 * @param after schedules an action on the clients' clock, virtual or real
 */
export function groupCalls(after: After) {
  const abortedAfter = (milliseconds: number | null): AbortSignal | undefined => {
    if (milliseconds === null) return undefined;
    const controller = new AbortController();
    after(milliseconds, () => {
      controller.abort();
    });
    return controller.signal;
  };
  return {
    async write(group: RegisterGroup, command: RegisterCommand, limits: CallLimits): Promise<ClientAnswer> {
      const { timeoutMs, abortMs, expiresInMs, waitsOn } = limits;
      const call = group.propose(command, { timeoutMs, expiresInMs, signal: abortedAfter(abortMs) });
      return outcome(call.catch((error: unknown) => laterOutcome(error, waitsOn)));
    },

    /** Converts the promise of a command that other code proposed into a client answer. */
    outcome: (output: Promise<KeyValueOutput>): Promise<ClientAnswer> => outcome(output),

    async read(group: RegisterGroup, key: string, { timeoutMs, abortMs }: CallLimits): Promise<ClientAnswer> {
      try {
        const signal = abortedAfter(abortMs);
        const { value } = await group.read(({ values }) => values[key] ?? null, { timeoutMs, signal });
        return { kind: 'done', output: value };
      } catch (error) {
        // The state was only read: a failed read has no effect.
        return { kind: 'not-done', code: answerOf(error).code };
      }
    },
  };
}

async function outcome(output: Promise<KeyValueOutput>): Promise<ClientAnswer> {
  try {
    return { kind: 'done', output: await output };
  } catch (error) {
    return answerOf(error);
  }
}

/** Returns the `settled` promise of a failed call if the client keeps waiting. Otherwise rethrows `error`. */
function laterOutcome(error: unknown, waitsOn: boolean): Promise<KeyValueOutput> {
  const settled = error instanceof RaftError && waitsOn ? error.settled : null;
  if (settled === null) throw error;
  return settled as Promise<KeyValueOutput>;
}

function answerOf(error: unknown): Failure {
  if (!(error instanceof RaftError)) throw error;
  return { kind: error.outcome, code: error.code };
}
