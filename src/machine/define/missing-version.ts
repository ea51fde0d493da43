/**
 * Checks the commands of a machine version that `previous` does not provide, which a later reducer applies in its place
 * unless the rules are strict (C17, C39). The log holds no outcomes, so nothing can prove that this reducer behaves as
 * the missing one did. These checks find the cases in which its own definition shows that it does not.
 * `reducer-machine.ts` calls them.
 */
import type { RaftError } from '../../errors.ts';
import type { PersonId } from '../../ids.ts';
import { isExhaustion } from '../environment/local-failures.ts';
import { reasonOf } from '../log/committed-command.ts';
import { previousRequired } from '../apply/group-version.ts';
import { type ApplyContext, copyContext, type MachineDefinition } from '../machine.ts';
import { decodeBounded } from '../data/plain-data.ts';
import { differenceOf } from '../data/plain-difference.ts';
import { runRules } from '../environment/run-rules.ts';

/** The reducer that applies the commands of a missing version. */
interface Successor extends Pick<MachineDefinition<unknown, unknown, unknown>, 'version' | 'decode' | 'conversion'> {
  readonly may: unknown;
  apply(state: unknown, command: unknown, context: ApplyContext): unknown;
}

/** The number of converted commands to compare. A comparison can take as long as the state is large. */
const maxComparisons = 64;

const anyOwner = { id: 'owner' as PersonId, role: 'owner' } as const;

export class MissingVersion {
  readonly #successor: Successor;
  #comparisons = 0;

  constructor(successor: Successor) {
    this.#successor = successor;
  }

  /** Returns the reason to halt if the reducer takes an old command for one of its own version; otherwise null. */
  checkCommand(state: unknown, body: Uint8Array, context: ApplyContext): RaftError | null {
    if (this.#comparisons >= maxComparisons) return null;
    const successor = this.#successor;
    const convert = successor.conversion?.(context.version, successor.version);
    if (!convert) return null;
    const commands = attempt(() => ({ old: successor.decode(body), converted: successor.decode(convert(body)) }));
    if (commands === null || differenceOf(commands.old, commands.converted) === null) return null;
    this.#comparisons++;
    let readsVersion = false;
    const observed = Object.defineProperty(copyContext(context), 'version', {
      get() {
        readsVersion = true;
        return context.version;
      },
    });
    const actual = attempt(() => successor.apply(state, commands.old, observed));
    const expected = attempt(() => successor.apply(state, commands.converted, copyContext(context)));
    if ((readsVersion as boolean) || differenceOf(actual, expected) === null) return null;
    const problem = `\`apply\` does not treat command ${context.index} like the result of \`migrateCommand\``;
    return previousRequired(context.version, problem);
  }

  /** Returns the reason to halt if the missing version may have accepted a command that was rejected; else null. */
  checkRejection(state: unknown, body: Uint8Array, context: ApplyContext, cause: unknown): RaftError | null {
    const successor = this.#successor;
    const { version, index, author } = context;
    // Every version rejects bytes that are not plain data.
    if (attempt(() => [decodeBounded(body)]) === null) return null;
    const decoded = attempt(() => ({ command: successor.decode(body) }));
    if (decoded === null) return previousRequired(version, `the schema refuses command ${index} (${reasonOf(cause)})`);
    if (author !== undefined || successor.may === undefined) return null;
    const withAuthor = attempt(() => successor.apply(state, decoded.command, copyContext(context, anyOwner)));
    return withAuthor === null
      ? null
      : previousRequired(version, `command ${index} has no author, which \`apply\` needs`);
  }
}

/** Returns the result of `run`, or null if it throws. */
function attempt<Value>(run: () => Value): Value | null {
  try {
    return runRules({ isTrial: true }, run);
  } catch (cause) {
    if (isExhaustion(cause)) throw cause;
    return null;
  }
}
