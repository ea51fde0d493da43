/** A log that a test can seal at any point, and a replica that applies it. Entry n has the time n seconds. */
import type { Entry } from '../../src/core/types.ts';
import { encodeBounded } from '../../src/machine/data/plain-data.ts';
import { encodePayload, maxVersion, type SessionId } from '../../src/machine/log/log-command.ts';
import type { CommandOutcome, MachineDefinition } from '../../src/machine/machine.ts';
import { ReplicatedMachine } from '../../src/machine/replicated-machine.ts';
import {
  encodeFirstVersion,
  haltingPayload,
  sealingUpgrade,
  sealSession,
  strictLockout,
} from '../../src/machine/log/disguises.ts';
import type { SealTerms } from '../../src/machine/environment/seal.ts';
import { alice, callEntry } from './log.ts';

export const sealTerms: SealTerms = { timeZone: 'UTC', locale: 'en-US', seed: [1, 2], options: null };

export class SingleLog<State, Command, Result> {
  readonly replica: ReplicatedMachine<State, Command, Result>;
  readonly entries: Entry[] = [];
  readonly #machine: MachineDefinition<State, Command, Result>;
  #sequence = 0;

  constructor(machine: MachineDefinition<State, Command, Result>) {
    this.#machine = machine;
    this.replica = new ReplicatedMachine(machine);
  }

  get state(): State {
    return this.replica.state;
  }

  /** Seals the group as a new one, or with `strict: false` as 1.0.0-rc.3 does. */
  seal({ strict = true, terms = sealTerms }: { strict?: boolean; terms?: SealTerms } = {}): this {
    const session = sealSession('ann', 1, 0);
    // As a leader does, because a lockout cannot set the group's first version.
    if (strict && this.replica.version === null) this.#add(encodeFirstVersion(1), 'version@0' as SessionId, 1, 1);
    this.#add(haltingPayload, session, 1, maxVersion);
    if (strict) this.#add(strictLockout(terms), session, 2, maxVersion);
    else this.#add(sealingUpgrade(1, terms), session, 2, 1);
    if (this.replica.seal === null) throw new Error('the seal has not taken effect');
    return this;
  }

  /** Appends the lockouts that precede an upgrade to `version`. */
  lockOutFor(version: number): this {
    const session = sealSession('ben', version, 0);
    this.#add(haltingPayload, session, 1, maxVersion);
    this.#add(strictLockout(), session, 2, maxVersion);
    return this;
  }

  /** Appends a command of version 1 without a sender's checks, and returns its outcome. */
  run(command: unknown): CommandOutcome<Result> {
    return this.#add(payloadOf(command), 'user@0' as SessionId, ++this.#sequence, 1);
  }

  upgrade(version: number): CommandOutcome<Result> {
    return this.#add(encodePayload({ kind: 'upgrade', version }), 'user@0' as SessionId, ++this.#sequence, version);
  }

  /** Predicts a command as the optimistic state does. */
  predict(command: unknown): { readonly outcome: CommandOutcome<unknown> | null; readonly state: State } {
    const preview = this.replica.preview();
    const position = { index: this.entries.length + 1, term: 1, time: 0, wallTime: 0, proposer: alice };
    return { outcome: preview.apply(payloadOf(command), position).outcome, state: preview.state };
  }

  /** Returns the state of a member that starts from a snapshot of the replica. */
  restored(): State {
    const other = new ReplicatedMachine(this.#machine);
    other.restore([...this.replica.snapshot()]);
    return other.state;
  }

  #add(payload: Uint8Array, session: SessionId, sequence: number, versionLimit: number): CommandOutcome<Result> {
    const entry = callEntry(payload, { index: this.entries.length + 1, session, sequence, versionLimit });
    this.entries.push(entry);
    const effect = this.replica.apply(entry);
    const verdict = effect?.kind === 'effect' ? effect.verdict : null;
    if (verdict?.kind === 'applied' || verdict?.kind === 'rejected') return verdict;
    throw new Error(`entry ${entry.index} has no outcome`, { cause: effect });
  }
}

const payloadOf = (command: unknown): Uint8Array =>
  encodePayload({ kind: 'command', version: 1, body: encodeBounded(command) });
