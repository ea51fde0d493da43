/** Makes some commands of a script large, so that they take a noticeable time on slow links. */
import type { Random } from '../../../src/core/random.ts';
import type { Request, Script } from './workload.ts';

/** One in this many commands is padded. */
const commandsPerPadded = 20;

/** Returns `command` with an extra property of `bytes` bytes, which a reducer ignores. */
export function padded<Command extends object>(command: Command, bytes: number): Command {
  return { ...command, padding: new Uint8Array(bytes) };
}

export class PaddedScript<State, Command extends object, Result> implements Script<State, Command, Result> {
  readonly #script: Script<State, Command, Result>;
  readonly #maxBytes: number;

  constructor(script: Script<State, Command, Result>, maxBytes: number) {
    this.#script = script;
    this.#maxBytes = maxBytes;
  }

  next(random: Random, id: number, client: number): Request<State, Command, Result> {
    const request = this.#script.next(random, id, client);
    if (request.kind !== 'write' || random.below(commandsPerPadded) > 0) return request;
    return { ...request, command: padded(request.command, random.below(this.#maxBytes)) };
  }
}
