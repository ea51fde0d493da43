/**
 * Computes the optimistic state: applies pending commands to a copy of the state. The replicated state does not change.
 */
import { RaftError } from '../../errors.ts';
import { TooMuchMemory } from '../data/plain-data.ts';
import { convertPayload } from '../define/command-conversion.ts';
import { bodyAt, decodePayload } from '../log/log-command.ts';
import type { CommandOutcome, LogPosition, MachineDefinition, MachineInstance } from '../machine.ts';
import type { Seal } from '../environment/seal.ts';
import { inBatch, inBatchOf } from '../environment/rules-batch.ts';
import { runRules } from '../environment/run-rules.ts';
import { type GuessedCommand, type GuessedRun, runGuessed } from './guessed-run.ts';
import { differenceOfSecondRun } from './second-run.ts';

export interface PreviewedCommand {
  /** Null if the machine could not run the command, or has rejected it because of a guess, such as a roll (C51). */
  readonly outcome: CommandOutcome<unknown> | null;
  /**
   * Whether committing the command at the previewed position will have exactly the same effect: it was applied without
   * a version change, and used no `term`, `time`, `wallTime` or random number, which the leader determines.
   */
  readonly isCertain: boolean;
}

export const notPreviewed: PreviewedCommand = { outcome: null, isCertain: false };

/** A previewed command that has run twice. */
export interface TriedCommand extends PreviewedCommand {
  /** What differs between the two runs, such as `state.deck[0]`; null if nothing does. */
  readonly difference: string | null;
}

/** @internal */
type PreviewedMachine<State> = Pick<
  MachineDefinition<State, unknown, unknown>,
  'version' | 'fingerprint' | 'create' | 'conversion' | 'pinningOf'
>;

/** A pending command in the version that the copy runs. */
interface Prepared extends GuessedCommand {
  /** The payload as it was proposed. */
  readonly bytes: Uint8Array;
  /** Whether it runs without a conversion, an upgrade or the start of a release. */
  readonly isAsWritten: boolean;
}

/** The number of later log positions at which a rejection must be the same. */
const probedPositions = 16;

/** The reason for which a payload was rejected at all of them. A backlog is previewed again after each commit. */
const steadyRejections = new WeakMap<Uint8Array, string>();

export class OptimisticPreview<State> {
  readonly #definition: PreviewedMachine<State>;
  #instance: MachineInstance<State, unknown>;
  #version: number | null;
  #time: number | null;
  /** True if this preview has upgraded its copy of the machine to a version that the group does not run yet. */
  #isAhead = false;
  readonly seal: Seal | null;

  /**
   * Creates a preview that starts from the committed state.
   * @param instance a copy of the machine, for the exclusive use of this preview
   * @param version the machine version that the group runs; null before the first proposal
   * @param time the group time of the last committed command; null before the first command
   * @internal
   */
  constructor(
    definition: PreviewedMachine<State>,
    instance: MachineInstance<State, unknown>,
    version: number | null,
    time: number | null,
    seal: Seal | null,
  ) {
    this.seal = seal;
    this.#definition = definition;
    this.#instance = instance;
    this.#version = version;
    this.#time = time;
  }

  get state(): State {
    return runRules({ seal: this.seal }, () => this.#instance.state);
  }

  /** The machine version that the copy runs; null before the group's first command. */
  get version(): number | null {
    return this.#version;
  }

  /** Returns an independent preview of the same state. */
  fork(): OptimisticPreview<State> {
    const instance = this.#instance.fork?.() ?? this.#instance;
    const copy = new OptimisticPreview(this.#definition, instance, this.#version, this.#time, this.seal);
    copy.#isAhead = this.#isAhead;
    return copy;
  }

  /**
   * Applies a pending payload to the copy. Upgrades, and commands that the machine rejects, have no effect.
   * @param position the expected log position and context of the command
   * @param isClockDoubtful whether `wallTime` may be far off, so that a rejection that has read it predicts nothing
   */
  apply(bytes: Uint8Array, position: LogPosition, isClockDoubtful = false): PreviewedCommand {
    return runRules({ seal: this.seal, isPrediction: true }, () => {
      const command = this.#prepare(bytes, position);
      if (command === null) return notPreviewed;
      return this.#predict(command, runGuessed(this.#instance, command), isClockDoubtful);
    });
  }

  /** Runs an action that calls `apply` for several commands. See `rules-batch.ts`. */
  inBatch(action: () => void): void {
    inBatchOf(this.#instance, action);
  }

  /**
   * Like `apply`, and compares the outcome with that of a second run on the same state. The conversion and `migrate`
   * run only once, because they are not pinned here, and may read the real clock.
   * @throws RaftError TOO_LARGE if the command would fill the memory of every member that applies it
   */
  applyTwice(bytes: Uint8Array, position: LogPosition, isClockDoubtful = false): TriedCommand {
    const call = { seal: this.seal, isPrediction: true };
    // Replacing the globals costs more than an ordinary reducer, so the two runs share that.
    return inBatch(() => runRules(call, () => this.#applyTwice(bytes, position, isClockDoubtful)));
  }

  #applyTwice(bytes: Uint8Array, position: LogPosition, isClockDoubtful: boolean): TriedCommand {
    const command = this.#prepare(bytes, position);
    if (command === null) return { ...notPreviewed, difference: null };
    // With `pinned: false`, correct rules may read the real clock.
    const twin = this.#definition.pinningOf?.(command.version) === 'own' ? this.#instance.fork?.() : undefined;
    const run = runGuessed(this.#instance, command);
    if (run.outcome?.kind === 'rejected' && run.outcome.cause instanceof TooMuchMemory) {
      const { cause } = run.outcome;
      const message = `the command was not sent, because its state or result is too large: ${cause.message}`;
      throw new RaftError('TOO_LARGE', message, { cause });
    }
    const first = { outcome: run.outcome, state: this.#instance.plainState?.() };
    const difference = twin === undefined ? null : differenceOfSecondRun(first, twin, command);
    return { ...this.#predict(command, run, isClockDoubtful), difference };
  }

  /** Converts a payload for the copy, and advances the group time. Returns null if it is no command that can run. */
  #prepare(bytes: Uint8Array, position: LogPosition): Prepared | null {
    const payload = decodePayload(bytes);
    if (payload.kind !== 'command') return null;
    const converted = this.#convert(bytes, payload.version);
    if (converted === null) return null;
    const time = this.#time === null ? position.wallTime : Math.max(this.#time, position.time);
    this.#time = time;
    const isAsWritten =
      !this.#isAhead && converted.version === payload.version && this.#instance.isUnidentified !== true;
    return { ...converted, bytes, position: { ...position, time }, isAsWritten };
  }

  /** Returns what a run on this preview's instance says about the command's real outcome. */
  #predict(command: Prepared, { outcome, reads }: GuessedRun, isClockDoubtful: boolean): PreviewedCommand {
    if (outcome === null) return notPreviewed;
    if (outcome.kind === 'applied') {
      const hasGuessed = reads.term || reads.time || reads.wallTime || reads.random;
      return { outcome, isCertain: command.isAsWritten && !hasGuessed };
    }
    if (reads.random || (isClockDoubtful && reads.wallTime)) return notPreviewed;
    if ((reads.index || reads.term) && this.#dependsOnPosition(command, outcome.reason)) return notPreviewed;
    // The machine rejects the command now. It may accept it when it is committed, so the command stays pending.
    return { outcome, isCertain: false };
  }

  /**
   * Returns whether a rejection changes with the command's index and term, as if the rules roll their own dice from
   * them. That they were read proves nothing, because a reducer may destructure its context.
   */
  #dependsOnPosition(command: Prepared, reason: string): boolean {
    if (steadyRejections.get(command.bytes) === reason) return false;
    // A rejection changes nothing, so one copy serves until the first other outcome.
    const copy = this.#instance.fork?.();
    const { index, term } = command.position;
    for (let step = 1; copy !== undefined && step <= probedPositions; step++) {
      const position = { ...command.position, index: index + step, term: term + (step >> 1) };
      const { outcome } = runGuessed(copy, { ...command, position });
      if (outcome?.kind !== 'rejected' || outcome.reason !== reason) return true;
    }
    steadyRejections.set(command.bytes, reason);
    return false;
  }

  /**
   * Converts a command from the version it was `written` for to the group's version, as the proposer will. If the
   * command can only take effect after an upgrade, upgrades the copy instead. Returns null if neither is possible.
   */
  #convert(bytes: Uint8Array, written: number): { readonly body: Uint8Array; readonly version: number } | null {
    const version = this.#initializeVersion(written);
    const converted = convertPayload(this.#definition, bytes, version);
    if (!(converted instanceof RaftError)) return { body: bodyAt(converted, 0), version };
    if (written < version || written !== this.#definition.version) return null;
    return this.#upgradeTo(written) ? { body: bodyAt(bytes, 0), version: written } : null;
  }

  /** Upgrades the copy to this code's version, unless it has that. Returns false if `migrate` throws. */
  upgrade(): boolean {
    const { version } = this.#definition;
    return this.#initializeVersion(version) >= version || this.#upgradeTo(version);
  }

  #upgradeTo(version: number): boolean {
    try {
      runRules({ seal: this.seal, isPrediction: true }, () => this.#instance.upgrade(version));
    } catch {
      return false;
    }
    this.#version = version;
    this.#isAhead = true;
    return true;
  }

  /**
   * Returns the version that the copy runs. If the group has no version yet, adopts `version`, as its first command
   * would.
   */
  #initializeVersion(version: number): number {
    if (this.#version === null) {
      this.#version = version;
      if (version < this.#definition.version) this.#instance = this.#definition.create(version);
    }
    return this.#version;
  }
}
