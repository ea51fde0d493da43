/**
 * Generates random puts, compare-and-sets, appends and reads on a few keys of the `registers` machine, and records each
 * with its result for the linearizability checker.
 */
import type { Random } from '../../../src/core/random.ts';
import type { Operation } from '../../linearizability/history.ts';
import type { KeyValueInput, KeyValueOutput } from '../../linearizability/key-value-model.ts';
import type { RegisterCommand, Registers } from './register-machine.ts';
import type { Request, Script } from './workload.ts';

export class RegisterScript implements Script<Registers, RegisterCommand, KeyValueOutput> {
  readonly history: Operation<KeyValueInput, KeyValueOutput>[] = [];
  readonly #keys: number;
  #clock = 0;

  /** @param keys number of keys of each type */
  constructor(keys: number) {
    this.#keys = keys;
  }

  next(random: Random, id: number, client: number): Request<Registers, RegisterCommand, KeyValueOutput> {
    const { key, input } = this.#draw(random, id);
    const invoked = ++this.#clock;
    const unknown = (): void => {
      this.history.push({ client, id, key, input, invoked, output: null, returned: null });
    };
    const done = (output: KeyValueOutput): void => {
      this.history.push({ client, id, key, input, invoked, output, returned: ++this.#clock });
    };
    if (input.operation !== 'get') return { kind: 'write', command: { id, key, input }, done, unknown };
    return { kind: 'read', seen: ({ values }) => done(values[key] ?? null), unknown };
  }

  /** Draws a random operation. A write uses the operation's `id` as its value, so that every value is unique. */
  #draw(random: Random, id: number): { readonly key: string; readonly input: KeyValueInput } {
    const key = random.below(this.#keys);
    const choice = random.below(10);
    if (choice === 0) return { key: `list${key}`, input: { operation: 'get', value: null } };
    if (choice === 1) return { key: `list${key}`, input: { operation: 'append', value: id } };
    if (choice < 5) return { key: `key${key}`, input: { operation: 'get', value: null } };
    if (choice < 8) return { key: `key${key}`, input: { operation: 'put', value: id } };
    const seen = Math.max(1, id - 1 - random.below(8));
    return { key: `key${key}`, input: { operation: 'cas', value: [seen, id] } };
  }
}
