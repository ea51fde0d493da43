/**
 * The machine that `defineMachine` builds from a reducer, one member's instance of it, and its options' validators.
 *
 * The internal state has the shape of the machine version that the group runs, even if this code is newer, so that
 * every member writes the same snapshot. The state is migrated when an upgrade entry is applied.
 */
import {
  validateFunction,
  anything,
  callOptions,
  flag,
  invalid,
  orInvalid,
  validator,
  type Validator,
} from '../../arguments.ts';
import { recognizeAcrossCopies } from '../../copies.ts';
import { encode } from '../../encoding/msgpack.ts';
import type { RaftError } from '../../errors.ts';
import { repaired, transferCount } from '../environment/byte-guard.ts';
import { chain, type Conversion, toConversion } from './command-conversion.ts';
import { isExhaustion } from '../environment/local-failures.ts';
import { migrationFailed, previousRequired, releaseRequired } from '../apply/group-version.ts';
import { checkExpandedSize, checkSchemaInput, maxCommandBytes } from '../data/expanded-size.ts';
import { runCommand, runMigration } from '../environment/guarded-rules.ts';
import {
  validateMay,
  type ApplyContext,
  type CommandResult,
  copyContext,
  type Due,
  type MachineDefinition,
  type MachineInstance,
  type May,
  nameAndVersion,
  type Pinning,
  type Restorer,
} from '../machine.ts';
import type { AnyOptions, Applied, MergedBranch, ReducerMachine } from './machine-options.ts';
import { type MigratedView, viewOf } from './migrated-view.ts';
import { MissingVersion } from './missing-version.ts';
import {
  canonical,
  canonicalInitial,
  canonicalMixed,
  decodeBounded,
  decodePlain,
  encodeBounded,
  sizeOf,
} from '../data/plain-data.ts';
import { assertRegionAvailable, utcRegion } from '../environment/region.ts';
import { isEmptyTag, isFingerprint, type ReleaseClaim, taggedRelease } from '../releases/fingerprint.ts';
import { areRulesStrict, currentSeal, optionsOf, type ScopedRules } from '../environment/rules-scope.ts';
import { encodeDue } from '../apply/schedule.ts';
import { type GroupRegion, regionOf, type RunOptions, sealedOptions } from '../environment/seal.ts';
import { sectionsOf, StateReader } from '../snapshot/state-chunks.ts';
import { type DigestWork, StateHasher } from '../snapshot/state-digest.ts';
import { checkAtSender, validateSchema, parse, parseUnchanged } from './schema.ts';
import { runRules } from '../environment/run-rules.ts';

const noData = new Uint8Array(0);

export class Reducer<State, Command, Result> implements ReducerMachine<State, Command, Result> {
  readonly name: string;
  readonly version: number;
  readonly initial: State;
  readonly hasPeople: MachineDefinition<State, Command, Result>['hasPeople'];
  readonly hasDue: MachineDefinition<State, Command, Result>['hasDue'];
  readonly #options: AnyOptions<State, Command, Result>;
  readonly #previous: Reducer<unknown, unknown, unknown> | null;
  readonly scope: ScopedRules;
  readonly canBeStrict: boolean = true;
  /**
   * Makes the output of this version's code canonical. It accepts the tables of another copy of Flotilla only if the
   * definition itself mixes copies. Releases before 0.5 refuse such a definition, and in any other machine reject a
   * command that creates such a table, so accepting that command would make old and new tabs diverge.
   */
  readonly canonical: typeof canonical;

  static {
    recognizeAcrossCopies(this, 'Reducer');
  }

  /** @param isAdopted whether another copy of Flotilla has defined the machine */
  constructor(options: AnyOptions<State, Command, Result>, isAdopted = false) {
    const { name, version = 1, initial, previous, may, merges } = validateOptions(options);
    if (merges !== undefined || previous?.fingerprint !== undefined) {
      throw invalid(
        `version ${version} of the machine ${name} follows a release: generate it with \`flotilla release\``,
      );
    }
    if (previous !== undefined && (previous.name !== name || previous.version >= version)) {
      const was = `${previous.name}, version ${previous.version}`;
      throw invalid(`\`previous\` (${was}) is not an earlier version of the machine ${name}, version ${version}`);
    }
    if (previous === undefined && options.revertCommand !== undefined) {
      throw invalid(`\`revertCommand\` of the machine ${name} needs \`previous\`, which applies the reverted commands`);
    }
    if (may !== undefined) {
      this.hasPeople = (running) => running >= version || previous?.hasPeople?.(running) === true;
    } else if (previous?.hasPeople !== undefined) {
      throw invalid(
        `version ${version} of the machine ${name} must define \`may\`, because version ${previous.version} does`,
      );
    }
    if (options.due !== undefined || previous?.hasDue !== undefined) {
      this.hasDue = (running) => {
        const machine = this.forProposals(running);
        return machine.version <= running && machine.definesDue;
      };
    }
    this.name = name;
    this.version = version;
    this.#options = options;
    this.scope = scopedRules(version, options);
    this.#previous = previous === undefined ? null : Reducer.adopt(previous);
    const mixesCopies = isAdopted || this.#previous?.canonical === canonicalMixed;
    const accepted = mixesCopies ? null : tryCanonical(initial);
    this.canonical = accepted === null ? canonicalMixed : canonical;
    const problem = `invalid initial state of the machine ${name}: `;
    this.initial = accepted === null ? orInvalid(() => canonicalInitial(initial, 'mixed'), problem) : accepted.state;
  }

  /** Returns `machine`, defined again if it belongs to another copy, whose private fields are unreadable. */
  static adopt(machine: MachineDefinition<unknown, unknown, unknown>): Reducer<unknown, unknown, unknown> {
    if (#options in machine) return machine;
    return new Reducer(machine.definedBy as AnyOptions<unknown, unknown, unknown>, true);
  }

  get definedBy(): object {
    return this.#options;
  }

  get may(): May<State, Command> | undefined {
    const { may } = this.#options;
    return typeof may === 'function' ? (...given) => this.#run(() => may(...given)) : may;
  }

  apply(state: State, command: Command, context: ApplyContext): Applied<State, Result> {
    // A test can call the reducer outside any group, and without a context or with a part of one.
    const { pinned } = currentSeal() === undefined ? this.scope.sealed : optionsOf(this.scope);
    const pins = { entry: context, pinning: pinned && 'wallTime' in Object(context) ? 'own' : 'none' } as const;
    return runRules({ pins, rules: this.scope }, () => this.#options.apply(state, command, context));
  }

  get isUtc(): boolean {
    return this.#options.utc === true;
  }

  /** Runs code of this version. The action must not run the code of another version. */
  #run<Value>(action: () => Value): Value {
    return runRules({ rules: this.scope }, action);
  }

  get pinsEarlier(): boolean {
    return this.#options.pinned === true;
  }

  get #isPinned(): boolean {
    return optionsOf(this.scope).pinned;
  }

  regionOf(version: number): GroupRegion | null {
    const { region } = optionsOf(this.forProposals(version).scope);
    const seal = currentSeal();
    const source = { group: seal && regionOf(seal), utc: utcRegion, own: null }[region];
    return source ? { timeZone: source.timeZone, locale: source.locale } : null;
  }

  sealedOptionsOf(version: number): RunOptions | null {
    const machine = this.forProposals(version);
    return machine.version === version ? machine.scope.sealed : null;
  }

  pinningOf(version: number): Pinning {
    const previous = this.#previous;
    if (previous === null || previous.version < version) return this.#isPinned ? 'own' : 'none';
    const earlier = previous.pinningOf(version);
    return earlier === 'none' && this.pinsEarlier ? 'inherited' : earlier;
  }

  pinsUpgrade(from: number, to: number): boolean {
    const target = this.forProposals(to);
    return target.version > from && (target.#isPinned || target.#previous?.pinsUpgrade(from, to) === true);
  }

  get hasSchema(): boolean {
    return this.#options.command !== undefined;
  }

  get definesDue(): boolean {
    return this.#options.due !== undefined;
  }

  dueIn(state: State, version: number): Due<Uint8Array> | null {
    const due = runRules({ rules: this.scope, state }, (intact) => this.#options.due?.(intact, version));
    if (due === null || due === undefined) return null;
    // Every member runs the schema on this command before it has an entry, so the clock shows its due time.
    const pins = { entry: { index: 0, term: 0, wallTime: due.at }, pinning: this.#isPinned ? 'own' : 'none' } as const;
    return runRules({ pins }, () => encodeDue<unknown>(due, (command) => this.#encodeValid(this.#parse(command))));
  }

  validate(command: unknown): Command {
    if (this.#options.command !== undefined) checkSchemaInput(command, 'the command');
    return this.#parse(command);
  }

  #parse(command: unknown): Command {
    const { command: schema } = this.#options;
    if (schema === undefined) return command as Command;
    return this.#run(() => {
      const parsed = parse(schema, command);
      // Every member validates the schema's output again when it applies the command. Fail now, at the proposer, if
      // that would change it.
      if (parsed !== command) parseUnchanged(schema, parsed);
      return parsed;
    });
  }

  encode(command: unknown): Uint8Array {
    const valid = this.validate(command);
    checkExpandedSize(valid, maxCommandBytes, 'the command');
    return this.#encodeValid(valid);
  }

  /** Has no limit of bytes, because a scheduled command is not sent. */
  #encodeValid(valid: Command): Uint8Array {
    checkAtSender(this.#options.command, valid);
    return encodeBounded(valid);
  }

  decode(body: Uint8Array, version: number = this.version): Command {
    const machine = this.forProposals(version);
    if (machine !== this) return machine.decode(body) as Command;
    const { command: schema } = this.#options;
    const command = decodeBounded(body);
    return schema === undefined ? (command as Command) : this.#run(() => parseUnchanged(schema, command));
  }

  decodeResult(value: Uint8Array): Result {
    return (value.byteLength === 0 ? undefined : decodePlain(value)) as Result;
  }

  /**
   * Returns the oldest machine in the `previous` chain whose version is at least `version`, or this machine if there is
   * none.
   */
  forProposals(version: number): Reducer<unknown, unknown, unknown> {
    const previous = this.#previous;
    return previous === null || previous.version < version ? this : previous.forProposals(version);
  }

  conversion(from: number, to: number): Conversion<Uint8Array> | null {
    const source = this.forProposals(from);
    const target = this.forProposals(to);
    if (target.version !== to || from > this.version) return null;
    const convert = from < to ? target.#migrationFrom(from) : source.version === from ? source.#reversionTo(to) : null;
    const decode = (body: Uint8Array): unknown => (source.version === from ? source.decode(body) : decodeBounded(body));
    return convert && ((body) => target.encode(convert(decode(body))));
  }

  /**
   * Returns the conversion of commands from the earlier version `from` to this one, through each version in between;
   * null if a step is missing.
   */
  #migrationFrom(from: number): Conversion | null {
    const previous = this.#previous;
    if (previous !== null && previous.version > from) {
      return chain(previous.#migrationFrom(from), this.#migrationFrom(previous.version));
    }
    const { migrateCommand, migrate } = this.#options;
    if (migrateCommand !== undefined) return this.#conversionWith(migrateCommand, from);
    // Without `previous` and `migrate`, `apply` is documented to handle the commands of earlier versions.
    if (previous === null) return migrate === undefined ? (command) => command : null;
    return previous.version === from ? this.#identityConversion(previous, this) : null;
  }

  /**
   * Returns the conversion of commands from this version back to version `to` in the `previous` chain; null if a step
   * is missing.
   */
  #reversionTo(to: number): Conversion | null {
    const previous = this.#previous;
    if (previous === null) return null;
    const { revertCommand } = this.#options as AnyOptions<unknown, unknown, unknown>;
    const step = revertCommand
      ? this.#conversionWith(revertCommand, previous.version)
      : this.#identityConversion(previous, previous);
    return previous.version === to ? step : chain(step, previous.#reversionTo(to));
  }

  #conversionWith(convert: (command: unknown, version: number) => unknown, version: number): Conversion {
    return toConversion<unknown>((...given) => this.#run(() => convert(...given)), version);
  }

  /**
   * Returns an identity conversion between `previous` and this version if both understand the same commands: they share
   * `apply`, or both have a schema. The schema of `target`, if any, must accept each command unchanged. Returns null
   * otherwise, and also if this version defines `migrateCommand` or `revertCommand`, which declares that the commands
   * differ.
   */
  #identityConversion(
    previous: Reducer<unknown, unknown, unknown>,
    target: Reducer<unknown, unknown, unknown>,
  ): Conversion | null {
    const own = this.#options;
    const earlier = previous.#options;
    const { command: schema } = target.#options;
    if (own.migrateCommand !== undefined || own.revertCommand !== undefined) return null;
    if (own.apply !== earlier.apply && (own.command === undefined || earlier.command === undefined)) return null;
    return (command) => (schema === undefined ? command : target.#run(() => parseUnchanged(schema, command)));
  }

  /** Migrates a state from version `from` to this version, through each version in between. */
  migrate(state: unknown, from: number): State {
    if (from === this.version) return state as State;
    const previous = this.#previous;
    if (previous !== null && previous.version > from)
      return this.migrate(previous.migrate(state, from), previous.version);
    if (this.#options.migrate === undefined) return state as State;
    const migrate = (intact: unknown): State => this.#options.migrate?.(intact, from) as State;
    return this.#run(() => runMigration(this, state, migrate) as State);
  }

  create(version: number): ReducerInstance<State, Command, Result> {
    const running = this.forProposals(version);
    return new ReducerInstance(this, running, running.initial);
  }

  instanceWith(state: State): ReducerInstance<State, Command, Result> {
    return new ReducerInstance(this, this, state);
  }

  restorer(version: number, form: number): Restorer<ReducerInstance<State, Command, Result>> {
    const reader = new StateReader();
    return {
      add: (section) => {
        const fingerprint = taggedRelease(section);
        if (fingerprint !== null || isEmptyTag(section)) throw releaseRequired(version, fingerprint ?? undefined);
        reader.add(section);
      },
      end: () => {
        const running = this.forProposals(Math.max(version, form));
        const state = reader.end();
        try {
          return new ReducerInstance(this, running, running.migrate(state, form));
        } catch (cause) {
          throw isExhaustion(cause) ? cause : migrationFailed(form, running.version, cause);
        }
      },
    };
  }
}

function scopedRules(version: number, options: Pick<AnyOptions<never, never, never>, 'pinned' | 'utc'>): ScopedRules {
  const { pinned, utc = false } = options;
  return { version, sealed: sealedOptions(options), unsealed: { pinned: pinned ?? utc, region: utc ? 'utc' : 'own' } };
}

/** Returns the canonical form of a state, or null if `canonical` refuses it. */
function tryCanonical<State>(state: State): { readonly state: State } | null {
  try {
    return { state: canonicalInitial(state, 'computed') };
  } catch {
    return null;
  }
}

class ReducerInstance<State, Command, Result> implements MachineInstance<State, Result> {
  readonly #newest: Reducer<State, Command, Result>;
  #running: Reducer<unknown, unknown, unknown>;
  #state: unknown;
  #view: MigratedView<State>;
  #missing: MissingVersion | null = null;
  /** The `transferCount` for which the state has been repaired. */
  #transfers = transferCount();
  failure: RaftError | null = null;

  constructor(newest: Reducer<State, Command, Result>, running: Reducer<unknown, unknown, unknown>, state: unknown) {
    this.#newest = newest;
    this.#running = running;
    this.#state = state;
    this.#view = { of: newest.initial, state: newest.initial, error: null };
  }

  get form(): number {
    return this.#running.version;
  }

  /** The state in the shape of this code's version, migrated on demand if the group runs an older version. */
  get state(): State {
    if (this.#running.version === this.#newest.version) return this.#state as State;
    this.#updateView();
    return this.#view.state;
  }

  plainState(): unknown {
    return this.#state;
  }

  get stateBytes(): number {
    return sizeOf(this.#state);
  }

  get stateError(): RaftError | null {
    if (this.#running.version === this.#newest.version) return null;
    this.#updateView();
    return this.#view.error;
  }

  #updateView(): void {
    this.#view = viewOf(this.#view, this.#state, this.form, this.#newest);
  }

  apply(body: Uint8Array, context: ApplyContext): CommandResult<Result> {
    const trial = (): unknown => this.fork().#apply(body, copyContext(context));
    const pins = { entry: context, pinning: this.#newest.pinningOf(this.form), trial };
    return runRules({ pins, rules: this.#running.scope }, () => this.#applyChecked(body, context));
  }

  #applyChecked(body: Uint8Array, context: ApplyContext): CommandResult<Result> {
    if (context.version >= this.form) return this.#apply(body, context);
    if (areRulesStrict())
      throw (this.failure = previousRequired(context.version, `no other version may run command ${context.index}`));
    // A scheduled command comes from this code, whichever version the group runs.
    if (context.isDue) return this.#apply(body, context);
    this.#missing ??= new MissingVersion(this.#running);
    this.failure = this.#missing.checkCommand(this.#state, body, context);
    if (this.failure !== null) throw this.failure;
    try {
      return this.#apply(body, context);
    } catch (cause) {
      this.failure = this.#missing.checkRejection(this.#state, body, context, cause);
      throw cause;
    }
  }

  #apply(body: Uint8Array, context: ApplyContext): CommandResult<Result> {
    if (this.#transfers !== transferCount()) this.#state = repaired(this.#state);
    this.#transfers = transferCount();
    const { state, result } = runCommand(this.#running, this.#state, body, context);
    const value = result === undefined ? noData : encode(result);
    assertRegionAvailable();
    this.#state = state;
    return { result: result as Result, value };
  }

  get due(): MachineInstance<State, Result>['due'] {
    return this.#running.definesDue ? (version) => this.#running.dueIn(this.#state, version) : undefined;
  }

  /** Halts code without fingerprints, whose version may be that of a release, where such a release starts (C21). */
  findMissingRelease(claim: ReleaseClaim | null): RaftError | null {
    if (!claim?.fingerprint || !(claim.isUpgrade || this.#state === this.#running.initial)) return null;
    return releaseRequired(claim.version, claim.fingerprint);
  }

  upgrade(version: number): void {
    const next = this.#newest.forProposals(version);
    if (next.version <= this.form) return;
    this.#state = next.migrate(this.#state, this.form);
    this.#running = next;
    this.#missing = null;
  }

  snapshot(): Iterable<Uint8Array> {
    return sectionsOf(this.#state);
  }

  digest(): DigestWork {
    return new StateHasher(this.#state, Boolean(currentSeal()));
  }

  /** Returns an independent instance. States are immutable, so it shares the current state instead of copying it. */
  fork(): ReducerInstance<State, Command, Result> {
    const copy = new ReducerInstance(this.#newest, this.#running, this.#state);
    copy.#view = this.#view;
    return copy;
  }
}

const validatePrevious = validator(
  'the result of defineMachine',
  (given) => given instanceof Reducer || isFingerprint((given as { fingerprint?: unknown } | null)?.fingerprint),
);
const conversionValidators = {
  migrate: validateFunction,
  migrateCommand: validateFunction,
  revertCommand: validateFunction,
};
const validateBranch = callOptions<MergedBranch>({ previous: validatePrevious, ...conversionValidators }, 'previous');

export const validateOptions: Validator = callOptions<AnyOptions<unknown, unknown, unknown>>(
  {
    ...nameAndVersion,
    initial: anything,
    command: validateSchema,
    apply: validateFunction,
    due: validateFunction,
    ...conversionValidators,
    may: validateMay,
    pinned: flag,
    utc: flag,
    previous: validatePrevious,
    fingerprint: validator('ten hexadecimal digits', isFingerprint),
    merges: (given, name) => {
      validator('an array', Array.isArray)(given, name);
      for (const [i, branch] of (given as unknown[]).entries()) validateBranch(branch, `${name}[${i}]`);
      return given;
    },
  },
  'name',
  'apply',
);
