/**
 * Computes the optimistic state: applies pending commands to a copy of the state. The replicated state does not change.
 */
import { RaftError } from '../../errors.ts';
import { ByteWrite } from '../environment/byte-guard.ts';
import { convertPayload } from '../define/command-conversion.ts';
import { isExhaustion, isPinFailure } from '../environment/local-failures.ts';
import { rejectionOf } from '../log/committed-command.ts';
import { bodyAt, decodePayload } from '../log/log-command.ts';
import type { Random } from '../../core/random.ts';
import {
  type ApplyContext,
  type CommandOutcome,
  type LogPosition,
  type MachineDefinition,
  type MachineInstance,
  randomAt,
} from '../machine.ts';
import type { Seal } from '../environment/seal.ts';
import { runRules } from '../environment/run-rules.ts';

export interface PreviewedCommand {
  /** Null if the machine could not run the command. */
  readonly outcome: CommandOutcome<unknown> | null;
  /**
   * Whether committing the command at the previewed position will have exactly the same effect: it was applied without
   * a version change, and did not read `term`, `time`, `wallTime` or `random`, which the leader determines.
   */
  readonly isCertain: boolean;
}

export const notPreviewed: PreviewedCommand = { outcome: null, isCertain: false };

type PreviewedMachine<State> = Pick<
  MachineDefinition<State, unknown, unknown>,
  'version' | 'fingerprint' | 'create' | 'conversion'
>;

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

  /**
   * Applies a pending payload to the copy. Upgrades, and commands that the machine rejects, have no effect.
   * @param position the expected log position and context of the command
   * @param isClockDoubtful whether `wallTime` may be far off, so that a rejection that has read it predicts nothing
   */
  apply(bytes: Uint8Array, position: LogPosition, isClockDoubtful = false): PreviewedCommand {
    return runRules({ seal: this.seal, isPrediction: true }, () => this.#apply(bytes, position, isClockDoubtful));
  }

  #apply(bytes: Uint8Array, position: LogPosition, isClockDoubtful: boolean): PreviewedCommand {
    const payload = decodePayload(bytes);
    if (payload.kind !== 'command') return notPreviewed;
    const converted = this.#convert(bytes, payload.version);
    if (converted === null) return notPreviewed;
    const { body, version } = converted;
    const time = this.#time === null ? position.wallTime : Math.max(this.#time, position.time);
    this.#time = time;
    let isCertain = !this.#isAhead && version === payload.version && this.#instance.isUnidentified !== true;
    let random: Random | null = null;
    const reads = { wallTime: false };
    const { index, term, wallTime, proposer, author } = position;
    const guessed = (value: number): number => {
      isCertain = false;
      return value;
    };
    const context: ApplyContext = {
      index,
      proposer,
      author,
      version,
      get term() {
        return guessed(term);
      },
      get time() {
        return guessed(time);
      },
      get wallTime() {
        reads.wallTime = true;
        return guessed(wallTime);
      },
      get random() {
        return (random ??= randomAt(index, guessed(term)));
      },
    };
    try {
      const { result } = this.#instance.apply(body, context);
      return { outcome: { kind: 'applied', result }, isCertain };
    } catch (cause) {
      // These failures would halt this member, and do not predict the command's outcome.
      if (this.#instance.failure || isExhaustion(cause) || isPinFailure(cause)) return notPreviewed;
      // An unsealed group will accept the write, which cannot be shown without changing the committed state.
      if (this.seal === null && cause instanceof ByteWrite) return notPreviewed;
      if (isClockDoubtful && reads.wallTime) return notPreviewed;
      // The machine rejects the command now. It may accept it when it is committed, so the command stays pending.
      return { outcome: rejectionOf(cause), isCertain: false };
    }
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
