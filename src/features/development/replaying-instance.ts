/** A machine instance that replicates a journal of commands, and derives its state from it with the newest code. */
import type { RaftError } from '../../errors.ts';
import { isExhaustion, reasonOf } from '../../machine/committed-command.ts';
import type { ApplyContext, CommandResult } from '../../machine/machine.ts';
import type { AnyInstance, Edition } from './edition.ts';
import { append, freshContext, type Journal, sectionsOf, stepsOf } from './journal.ts';

/** The length of a journal from which a replay is slow enough for a warning. */
const longJournal = 100_000;

/** The result of replaying the journal with one edition of the code. */
interface Derived {
  readonly edition: Edition;
  readonly instance: AnyInstance;
}

/** It has no `digest`: while an edit reaches the members one by one, their states differ by design. */
export class ReplayingInstance implements AnyInstance {
  /** Always 1, because the journal has the same format in all machine versions. */
  readonly form = 1;
  readonly #newest: () => Edition;
  #journal: Journal;
  #derived: Derived | null = null;
  /** Whether this is a fork, whose commands are not committed and therefore cause no warnings. */
  #isFork = false;

  constructor(newest: () => Edition, journal: Journal) {
    this.#newest = newest;
    this.#journal = journal;
  }

  /** Returns the instance of the newest code. Replays the journal if the code has changed since the last call. */
  #current(): Derived {
    const edition = this.#newest();
    if (this.#derived?.edition !== edition) this.#derived = { edition, instance: this.#replay(edition) };
    return this.#derived;
  }

  #replay(edition: Edition): AnyInstance {
    const [first, ...steps] = stepsOf(this.#journal);
    const instance = edition.code.create(first?.kind === 'create' ? first.version : edition.code.version);
    for (const step of steps) {
      try {
        if (step.kind === 'command') instance.apply(step.body, freshContext(step.context));
        else instance.upgrade(step.version);
      } catch (cause) {
        const what = step.kind === 'command' ? commandAt(step.context) : `the upgrade to version ${step.version}`;
        if (!this.#isFork) edition.skipped(what, cause);
      }
    }
    return instance;
  }

  get state(): unknown {
    return this.#current().instance.state;
  }

  get stateError(): RaftError | null {
    return this.#current().instance.stateError ?? null;
  }

  apply(body: Uint8Array, given: ApplyContext): CommandResult<unknown> {
    const { edition, instance } = this.#current();
    const context = freshContext(given);
    // A rejected command is journaled too: other code may accept it, on another member or after the next edit.
    this.#journal = append(this.#journal, { kind: 'command', body: new Uint8Array(body), context });
    if (this.#isFork) return instance.apply(body, context);
    if (this.#journal.length > longJournal) {
      edition.warn('length', `replays over ${longJournal} commands after each edit: create a new group`);
    }
    const isEarlier = edition.isEarlier(context);
    const before = !isEarlier && edition.isCheckDue ? instance.fork?.() : undefined;
    try {
      const applied = instance.apply(body, context);
      if (before !== undefined) edition.checkDeterminism(before, instance, body, context);
      return applied;
    } catch (cause) {
      if (isEarlier) edition.skipped(commandAt(context), cause);
      // An endless recursion would halt the member, and the next edit could then not repair it.
      throw isExhaustion(cause) ? new Error(reasonOf(cause), { cause }) : cause;
    }
  }

  upgrade(version: number): void {
    this.#current().instance.upgrade(version);
    this.#journal = append(this.#journal, { kind: 'upgrade', version });
  }

  snapshot(): Iterable<Uint8Array> {
    return sectionsOf(this.#journal);
  }

  /** Returns this instance with a `fork` method if the application's machine has one. */
  withFork(): AnyInstance {
    if (this.#current().instance.fork === undefined) return this;
    const fork = (): AnyInstance => {
      const { edition, instance } = this.#current();
      const copy = new ReplayingInstance(this.#newest, this.#journal);
      const forked = instance.fork?.();
      copy.#derived = forked === undefined ? null : { edition, instance: forked };
      copy.#isFork = true;
      return copy.withFork();
    };
    return Object.assign(this, { fork });
  }
}

const commandAt = ({ index }: Pick<ApplyContext, 'index'>): string => `the earlier command at index ${index}`;
