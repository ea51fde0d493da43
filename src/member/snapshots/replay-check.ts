/**
 * Detects a replay of the stored log that reaches another state than this member had (C19). `StateComparison` cannot:
 * a member may be alone, or all members may have loaded the same new code.
 *
 * The store holds one digest: that of `initial` at first, and later that of the state after a recent command. It is
 * persisted with a write that happens anyway, usually that of the commit index. After a restart, it is not replaced
 * until the replay has passed its index, so a member that halts before or at that index retains it for other code.
 *
 * A sole voter writes nothing after it has applied a command, so its digest waits for the next command. To cover its
 * last commands too, it gives the digest a write of its own at a few pauses, and when it leaves.
 */
import type { Index, PersistentState } from '../../core/types.ts';
import type { RaftError } from '../../errors.ts';
import { previousRequired } from '../../machine/group-version.ts';
import { editHint, type MachineDefinition } from '../../machine/machine.ts';
import { canonical } from '../../machine/plain-data.ts';
import type { ReplicatedMachine } from '../../machine/replicated-machine.ts';
import { type DigestWork, StateHasher } from '../../machine/state-digest.ts';
import type { DigestSlot, StoredDigest } from '../../storage/storage.ts';

/** The hashing steps per tick. */
const stepsInTick = 4096;
/** The hashing steps that may run without a pause when the member starts or leaves. */
const stepsAtOnce = 65_536;
/** The ticks after a command at which a digest starts. It is less than the delay of the commit index's write. */
const pauseTicks = 2;
/** Digests are rate-limited by a token bucket: one per `ticksPerDigest`, in bursts of up to `maxBurst`. */
const ticksPerDigest = 100;
const maxBurst = 5;
/** The pauses, in ticks, that a sole voter's own writes need. They grow, so that steady commands do not use them up. */
const pausesBeforeWrites = [10, 20, 40, 80];

type AnyDefinition = MachineDefinition<unknown, unknown, unknown>;

export interface ReplayCheckInit {
  readonly definition: AnyDefinition;
  readonly machine: Pick<
    ReplicatedMachine<unknown, unknown, unknown>,
    'definition' | 'localInstance' | 'time' | 'version'
  >;
  readonly persistent: Pick<PersistentState, 'entries'> & { readonly snapshot?: object | null };
  readonly slot: DigestSlot;
}

type StateSource = Pick<ReplayCheckInit, 'definition' | 'machine'>;

export class ReplayCheck {
  readonly #init: ReplayCheckInit;
  /** See `MemberStatus.replayDifference`. */
  difference: { readonly index: Index; readonly message: string } | undefined;
  /** Identifies `difference` by its index and both digests. */
  differenceKey: string | undefined;
  /** The stored digest, until the replay has reached or skipped its index. */
  #expected: StoredDigest | null;
  /** The index at which the replay has reached the stored digest. */
  #confirmed: Index | null = null;
  #hashing: { readonly work: DigestWork; readonly done: (digest: number) => void } | null = null;
  /** The index of the last command, unless a digest of its state has been started. */
  #unhashed: Index | null = null;
  #ticksSinceCommand = 0;
  #tokens = maxBurst;
  /** Whether the slot's digest is newer than the write of the last command. */
  #isUnsaved = false;
  #ownWrites = 0;
  /** Whether the state derives from this code's `initial`, and not from a snapshot. */
  #isFromInitial: boolean;
  /** The first version since `initial` that this code lacks, and the version whose reducer has run in its place. */
  #missing: { readonly version: number; readonly substitute: number } | null = null;

  /** Returns whether a machine's states can be hashed. Those that are not plain data may be circular. */
  static supports(definition: AnyDefinition): boolean {
    if (!isReducer(definition)) return true;
    return unlessThrown(() => [canonical(definition.initial), canonical(initialOf(definition, 1))]) !== null;
  }

  constructor(init: ReplayCheckInit) {
    const { definition, persistent, slot } = init;
    this.#init = init;
    this.#isFromInitial = !persistent.snapshot;
    // Until the first command, nothing depends on `initial`.
    const hasHistory = !this.#isFromInitial || persistent.entries.some(({ kind }) => kind === 'command');
    this.#expected = hasHistory ? slot.digest : null;
    // The group may start with the `initial` of another release that has this number (C22).
    if (hasHistory || !isReducer(definition) || definition.fingerprint !== undefined) return;
    // This digest is durable with the first command, so it also covers a reload right after that command.
    const digest = new StateHasher(definition.initial).advance(Infinity);
    if (digest !== null) slot.digest = { index: 0, time: 0, form: definition.version, substitute: 0, digest };
  }

  get #form(): number {
    return formOf(this.#init);
  }

  get #isDevelopment(): boolean {
    return this.#init.definition.onEdit !== undefined;
  }

  /** Records that the command entry at `index` was applied. Returns the reason to halt, or null. */
  applied(index: Index): RaftError | null {
    const { version, localInstance } = this.#init.machine;
    if (version === null) return null;
    this.#unhashed = index;
    this.#ticksSinceCommand = 0;
    this.#isUnsaved = false;
    if (this.#isFromInitial && localInstance.form > version)
      this.#missing ??= { version, substitute: localInstance.form };
    const expected = this.#expected;
    if (expected === null || index < expected.index) return null;
    this.#expected = null;
    const work = this.#counterpartOf(expected, index);
    return work && this.#compare(expected, work);
  }

  /** Starts the digest that must equal `expected`. Returns null if this replay has no comparable state. */
  #counterpartOf(expected: StoredDigest, index: Index): DigestWork | null {
    const { definition, machine } = this.#init;
    if (expected.index === 0) {
      // A group that has started with another version has never used that `initial`.
      const wasUsed = isReducer(definition) && machine.version === expected.form;
      return wasUsed ? new StateHasher(initialOf(machine.definition, expected.form)) : null;
    }
    if (index !== expected.index || machine.time !== expected.time) return null;
    // Otherwise a snapshot was migrated when it was restored, or an earlier version was put back.
    const isComparable = this.#form === expected.form || (this.#missing !== null && this.#form > expected.form);
    return isComparable ? this.#startDigest() : null;
  }

  #compare(expected: StoredDigest, work: DigestWork): RaftError | null {
    const { index } = expected;
    const missing = this.#missing;
    if (missing !== null && missing.substitute !== expected.substitute && !this.#isDevelopment) {
      // The next entry must not be applied before the result is known.
      if (work.advance(Infinity) === expected.digest) {
        this.#confirmed = index;
        return null;
      }
      const why = `the replay from this code's \`initial\` reaches another state than this tab had ${placeOf(index)}`;
      return previousRequired(missing.version, why);
    }
    const done = (digest: number): void => {
      if (digest === expected.digest) {
        this.#confirmed = index;
      } else {
        this.difference = { index, message: this.#describe(index) };
        this.differenceKey = `${index}:${expected.digest}:${digest}`;
      }
      if (this.#confirmed === this.#unhashed) this.#unhashed = null;
    };
    this.#hashing = { work, done };
    this.#advance(stepsAtOnce);
    return null;
  }

  #describe(index: Index): string {
    const { name } = this.#init.definition;
    const problem = `the replay of the machine ${name} reached another state than this tab had ${placeOf(index)}`;
    const impurity =
      'depends on the locale or the time zone (set `utc: true`), a random comparator, a variable of its module, ' +
      '`Date.now()` or `Math.random()`. `checkMachine` finds these';
    return this.#isDevelopment
      ? `${problem}. That is expected if you have edited the reducer or \`initial\`, which needs a new \`version\` in ` +
          `production. If nothing was edited, \`initial\` varies between loads, or the reducer ${impurity}`
      : `${problem}, so earlier results may have changed. Likely causes: \`initial\` varies between loads or was ` +
          `edited, the reducer was edited without a new \`version\`, or it ${impurity}${editHint}`;
  }

  /**
   * Records that a snapshot has replaced the state.
   * @param lastCommand the index of the last command that the snapshot may include
   * @param isStored whether it is the snapshot from which this member starts
   */
  restored(lastCommand: Index, isStored: boolean): void {
    this.#isFromInitial = false;
    this.#missing = null;
    this.#hashing = null;
    this.#unhashed = null;
    if (!isStored || (this.#expected?.index ?? 0) < lastCommand) this.#expected = null;
    // In development mode, a snapshot holds commands, so restoring it is a replay too.
    if (this.#isDevelopment) this.applied(lastCommand);
  }

  /** Hashes in the background. Must not be called while the member has halted or diverged. */
  tick(ticks: number): void {
    this.#tokens = Math.min(maxBurst, this.#tokens + ticks / ticksPerDigest);
    this.#ticksSinceCommand += ticks;
    // A group without pauses uses only the tokens that would overflow, so that one is left for its last state.
    if (this.#tokens >= (this.#ticksSinceCommand >= pauseTicks ? 1 : maxBurst)) this.#record();
    this.#advance(ticks * stepsInTick);
  }

  /** Supplies the digest for the member's last write, unless the state is large. Has the condition of `tick`. */
  leave(): void {
    this.#record();
    this.#advance(stepsAtOnce);
  }

  /** Completes the comparison without a pause. Returns the index up to which the replay is confirmed, if any. */
  finish(): Index | null {
    this.#advance(Infinity);
    return this.#confirmed;
  }

  /** Returns whether a sole voter should write the digest now, and if so, counts that write. */
  takeWrite(isLeaving: boolean): boolean {
    const isDue = isLeaving || this.#ticksSinceCommand >= (pausesBeforeWrites[this.#ownWrites] ?? Infinity);
    if (!this.#isUnsaved || !isDue) return false;
    this.#isUnsaved = false;
    this.#ownWrites++;
    return true;
  }

  #record(): void {
    const { machine, slot } = this.#init;
    const index = this.#unhashed;
    if (index === null || this.#expected !== null || this.#hashing !== null) return;
    this.#unhashed = null;
    this.#tokens--;
    const subject = { index, time: machine.time ?? 0, form: this.#form, substitute: this.#missing?.substitute ?? 0 };
    const work = this.#startDigest();
    const done = (digest: number): void => {
      slot.digest = { digest, ...subject };
      this.#isUnsaved = true;
    };
    this.#hashing = work && { work, done };
  }

  /** Returns null if a byte machine has no `digest`, or if it throws, which must not stop a member that is alone. */
  #startDigest(): DigestWork | null {
    return unlessThrown(() => this.#init.machine.localInstance.digest?.() ?? null);
  }

  #advance(steps: number): void {
    const digest = this.#hashing?.work.advance(steps) ?? null;
    if (digest === null) return;
    this.#hashing?.done(digest);
    this.#hashing = null;
  }
}

/** Hashes the state after the command at `index`, without a pause. Returns null if the machine has no digest. */
export function digestOfState(source: StateSource, index: Index): StoredDigest | null {
  const { definition, machine } = source;
  if (machine.time === null || !ReplayCheck.supports(definition)) return null;
  const digest = unlessThrown(() => machine.localInstance.digest?.()?.advance(Infinity) ?? null);
  return digest === null ? null : { index, time: machine.time, form: formOf(source), substitute: 0, digest };
}

/** Returns the version that defines the digest. A byte machine's `digest` may change with each version of its code. */
function formOf({ definition, machine }: StateSource): number {
  return isReducer(definition) ? machine.localInstance.form : definition.version;
}

const isReducer = (definition: AnyDefinition): boolean => 'apply' in definition;

/** Returns the state with which a reducer starts a group of `version`. */
const initialOf = (reducer: AnyDefinition, version: number): unknown =>
  (reducer.forProposals(version) as AnyDefinition).initial;

const placeOf = (index: Index): string => (index === 0 ? 'before the first command' : `at entry ${index}`);

function unlessThrown<Value>(run: () => Value): Value | null {
  try {
    return run();
  } catch {
    return null;
  }
}
