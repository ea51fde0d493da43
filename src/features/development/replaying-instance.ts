/** A machine instance that replicates a journal of commands, and derives its state from it with the newest code. */
import type { RaftError } from '../../errors.ts';
import { isExhaustion } from '../../machine/environment/local-failures.ts';
import { reasonOf } from '../../machine/log/committed-command.ts';
import { type ApplyContext, type CommandResult, copyContext, type DueSource } from '../../machine/machine.ts';
import { currentSeal } from '../../machine/environment/rules-scope.ts';
import { Schedule } from '../../machine/apply/schedule.ts';
import { isStrict, type Seal } from '../../machine/environment/seal.ts';
import type { AnyInstance, Edition } from './edition.ts';
import { append, type Journal, sectionsOf, type Step, stepsOf } from './journal.ts';
import { runRules } from '../../machine/environment/run-rules.ts';

/** The length of a journal from which a replay is slow enough for a warning. */
const longJournal = 100_000;

/** The result of replaying the journal with one edition of the code. */
interface Derived {
  readonly edition: Edition;
  readonly instance: AnyInstance;
  schedule: Schedule;
}

const derivedFrom = (edition: Edition, instance: AnyInstance): Derived => ({
  edition,
  instance,
  schedule: new Schedule(instance),
});

function upgrade(derived: Derived, version: number): void {
  derived.instance.upgrade(version);
  derived.schedule = new Schedule(derived.instance);
}

/** `due` may give another time in the group's zone. */
function reschedule(derived: Derived): void {
  derived.schedule = new Schedule(derived.instance, derived.schedule.streak);
}

/** Applies a journaled command. For a due entry, applies whatever the current code has due at that time. */
function replayCommand(
  { edition, instance, schedule }: Derived,
  body: Uint8Array,
  context: ApplyContext,
  isFork: boolean,
): void {
  if (!context.isDue) schedule.beforeCommand(context.version);
  const command = context.isDue ? schedule.take(context) : body;
  try {
    if (command === null) return;
    if (isFork) instance.apply(command, context);
    else edition.apply(instance, command, context, 'journal');
  } catch (cause) {
    if (context.isDue) schedule.rejected(cause);
    throw cause;
  }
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
    if (this.#derived?.edition !== edition) this.#derived = this.#replay(edition);
    return this.#derived;
  }

  #replay(edition: Edition): Derived {
    const [first, ...steps] = stepsOf(this.#journal);
    const instance = edition.code.create(first?.kind === 'create' ? first.version : edition.code.version);
    const derived = derivedFrom(edition, instance);
    let seal: Seal | null = null;
    for (const step of steps) {
      if (step.kind === 'seal') {
        seal = step.seal;
        reschedule(derived);
      } else {
        runRules({ seal }, () => this.#replayStep(derived, step));
      }
    }
    return derived;
  }

  #replayStep(derived: Derived, step: Exclude<Step, { kind: 'seal' }>): void {
    try {
      if (step.kind === 'command') replayCommand(derived, step.body, copyContext(step.context), this.#isFork);
      else upgrade(derived, step.version);
    } catch (cause) {
      if (step.kind === 'command' || this.#isFork) return;
      derived.edition.skipped(`the upgrade to version ${step.version}`, cause);
    }
  }

  /** Like `#current`, before the rules run. Journals the seal if they are sealed or strict for the first time. */
  #sealed(): Derived {
    const derived = this.#current();
    const seal = currentSeal();
    if (seal && (this.#journal.seal === null || (isStrict(seal) && !isStrict(this.#journal.seal)))) {
      this.#journal = append(this.#journal, { kind: 'seal', seal });
      reschedule(derived);
    }
    return derived;
  }

  readonly schedule: DueSource = {
    next: (version) => {
      const { edition, schedule } = this.#sealed();
      const next = schedule.next(version);
      if (next.kind === 'failed') edition.warn('due', `reports DUE_FAILED: ${next.error.message}`);
      return next;
    },
    take: (context) => {
      const { schedule } = this.#sealed();
      // An entry without effect is journaled too: other code may have something due at its time.
      this.#journal = append(this.#journal, { kind: 'command', body: new Uint8Array(0), context });
      return schedule.next(context.version).kind === 'failed' ? null : schedule.take(context);
    },
    rejected: (cause) => this.#current().schedule.rejected(cause),
  };

  get inner(): AnyInstance {
    return this.#current().instance;
  }

  get state(): unknown {
    return this.#current().instance.state;
  }

  get stateError(): RaftError | null {
    return this.#current().instance.stateError ?? null;
  }

  apply(body: Uint8Array, given: ApplyContext): CommandResult<unknown> {
    const { edition, instance, schedule } = this.#sealed();
    const context = copyContext(given);
    if (!context.isDue) {
      // A rejected command is journaled too: other code may accept it, on another member or after the next edit.
      this.#journal = append(this.#journal, { kind: 'command', body: new Uint8Array(body), context });
      schedule.beforeCommand(context.version);
    }
    if (this.#isFork) return instance.apply(body, context);
    if (this.#journal.length > longJournal) {
      edition.warn('length', `replays over ${longJournal} commands after each edit: create a new group`);
    }
    const before = !edition.isEarlier(context) && edition.isCheckDue ? instance.fork?.() : undefined;
    try {
      const applied = edition.apply(instance, body, context, 'log');
      if (before !== undefined) edition.checkDeterminism(before, instance, body, context);
      return applied;
    } catch (cause) {
      // An endless recursion would halt the member, and the next edit could then not repair it.
      throw isExhaustion(cause) ? new Error(reasonOf(cause), { cause }) : cause;
    }
  }

  upgrade(version: number): void {
    upgrade(this.#current(), version);
    // An upgrade that throws does not seal the group.
    this.#sealed();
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
      copy.#derived = forked === undefined ? null : derivedFrom(edition, forked);
      copy.#isFork = true;
      return copy.withFork();
    };
    return Object.assign(this, { fork });
  }
}
