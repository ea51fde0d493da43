/** The clients of a `SimulatedCluster`: they write and read registers through its members, and record the history. */
import { RaftError } from '../../../src/errors.ts';
import type { Operation } from '../../linearizability/history.ts';
import {
  type KeyValueInput,
  keyValueModel,
  type KeyValueOutput,
  type RegisterValue,
} from '../../linearizability/key-value-model.ts';
import { checkLinearizable, type LinearizabilityVerdict } from '../../linearizability/linearizability.ts';
import type { OperationRecord } from '../../trace/records.ts';
import type { SimProcess } from '../cluster/process.ts';
import { commandText, type RunRecorder } from '../report/run-recorder.ts';
import type { PaperRequests } from './paper-requests.ts';
import type { RegisterCommand, Registers } from './register-machine.ts';

type Process = SimProcess<Registers, RegisterCommand, KeyValueOutput>;

export class RegisterClients {
  readonly #recorder: Pick<RunRecorder, 'add'>;
  readonly #now: () => number;
  readonly #requests: PaperRequests | null;
  readonly #operations: Operation<KeyValueInput, KeyValueOutput>[] = [];
  /** Operations that certainly had no effect: they are not part of the history. */
  readonly #refused = new Set<number>();

  /**
   * @param now returns the virtual time, in milliseconds
   * @param requests handles requests as in the Raft paper; null to use the members' own forwarding and retries
   */
  constructor(recorder: Pick<RunRecorder, 'add'>, now: () => number, requests: PaperRequests | null = null) {
    this.#recorder = recorder;
    this.#now = now;
    this.#requests = requests;
  }

  /** Records the writes in the initial logs as operations with an unknown outcome, because they may never commit. */
  begin(writes: readonly { readonly key: string; readonly value: string }[]): void {
    for (const { key, value } of writes) {
      const id = this.#operations.length + 1;
      const input = { operation: 'put', value } as const;
      this.#operations.push({ client: 'before', id, key, input, invoked: 0, output: null, returned: null });
    }
  }

  /**
   * Starts a client read or write through a member.
   * @returns the reason why the operation cannot start, or null if it started
   */
  ask(asked: Process, input: KeyValueInput, key: string): string | null {
    const process = this.#requests?.leaderFor(asked) ?? asked;
    const { member } = process;
    if (member === null) return 'the member is not running';
    if (this.#requests !== null && member.role !== 'leader') return 'it knows no leader to send the client to';
    const server = this.#requests?.to(process, member) ?? member;
    const id = this.#operations.length + 1;
    const invoked = this.#now();
    const operation = { client: process.id, id, key, input, invoked };
    this.#operations.push({ ...operation, output: null, returned: null });
    const record = (answer: Pick<OperationRecord, 'returned' | 'outcome' | 'answer' | 'index'>): void => {
      const text = commandText({ key, input });
      this.#recorder.add({ at: this.#now(), name: 'Operation', id, node: process.id, text, invoked, ...answer });
    };
    record({ returned: null, outcome: null, answer: null, index: null });
    const done = (output: KeyValueOutput, index: number): void => {
      this.#operations[id - 1] = { ...operation, output, returned: this.#now() };
      record({ returned: this.#now(), outcome: 'done', answer: JSON.stringify(output), index });
    };
    const failed = ({ outcome, message }: RaftError): void => {
      record({ returned: this.#now(), outcome, answer: message, index: null });
      if (outcome === 'not-done') this.#refused.add(id);
    };
    process.run(() => {
      try {
        if (input.operation === 'get') {
          server.read((outcome) => {
            if (outcome.kind === 'failed') failed(outcome.error);
            else done(member.state.values[key] ?? null, outcome.index);
          });
        } else {
          server.propose({ id, key, input }, (outcome) => {
            if (outcome.kind === 'failed') failed(outcome.error);
            else done(outcome.result, outcome.index);
          });
        }
      } catch (error) {
        if (!(error instanceof RaftError)) throw error;
        failed(error);
      }
    });
    return null;
  }

  judge(): LinearizabilityVerdict<RegisterValue, KeyValueInput, KeyValueOutput> {
    return checkLinearizable(
      keyValueModel,
      this.#operations.filter(({ id = 0 }) => !this.#refused.has(id)),
    );
  }
}
