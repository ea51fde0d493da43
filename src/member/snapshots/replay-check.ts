/**
 * Detects a replay of the stored log that reaches another state than this member had (C19). `StateComparison` cannot:
 * a member may be alone, or all members may have loaded the same new code.
 *
 * The store holds one digest: that of `initial` at first, and later that of the state after a recent command. It is
 * persisted with a write that happens anyway, usually that of the commit index. After a restart, it is not replaced
 * until the replay has passed its index, so a member that halts before or at that index retains it for other code.
 *
 * A sole voter writes nothing after it has applied a command, so its digest waits for the next command. To cover its
 * last commands too, it gives the digest a write of its own at pauses, and when it leaves.
 *
 * A replay is **sealed** if all of its commands have run under the seal, so that it must reproduce the state. If it
 * differs, it is **refused** (C36): the member counts as diverged, and keeps its digest and its snapshot, until another
 * member's state replaces its own, or the application accepts the replay. Any other difference is only reported.
 */
import type { Entry, Index, NodeId, PersistentState } from '../../core/types.ts';
import { RaftError } from '../../errors.ts';
import { previousRequired } from '../../machine/apply/group-version.ts';
import { editHint, isReducer, type MachineDefinition } from '../../machine/machine.ts';
import { canonical } from '../../machine/data/plain-data.ts';
import type { ReplicatedMachine } from '../../machine/replicated-machine.ts';
import { type DigestWork, StateHasher } from '../../machine/snapshot/state-digest.ts';
import type { DigestSlot, StoredDigest } from '../../storage/storage.ts';
import { decodeEntry } from '../../machine/log/entries.ts';
import { loggedReceiptIn, voids } from '../receipts/receipt-log.ts';
import type { Receipt } from '../../machine/log/receipt.ts';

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
/** The pause for every further write in a sealed group, whose rules are checked up to the last digest only. */
const sealedPauseTicks = 80;

const refusalRemedy =
  'so the tab has halted, and keeps its data. If the reducer or `initial` was edited, deploy the earlier code again, ' +
  'and put the edit into a new release, or a new `version` with `previous`. Otherwise `initial` varies between loads, ' +
  'or the reducer depends on a variable of its module, which `checkMachine` finds. To continue with this code and ' +
  'keep a copy, call `group.acceptReplay()`';
const refusalSentence =
  'This version of the app reads your saved data differently, so it has stopped. Nothing is lost. Tell the people who run this site.';

type AnyDefinition = MachineDefinition<unknown, unknown, unknown>;

export interface ReplayCheckInit {
  /** The member whose receipts the log may have. Omitted for a copy. */
  readonly id?: NodeId;
  readonly definition: AnyDefinition;
  readonly machine: Pick<
    ReplicatedMachine<unknown, unknown, unknown>,
    'definition' | 'localInstance' | 'time' | 'version' | 'sealing' | 'running'
  >;
  readonly persistent: Pick<PersistentState, 'entries'> & { readonly snapshot?: object | null };
  readonly slot: DigestSlot;
  /** Whether the digest is that of the primary tab, which also reports the differences that halt nobody. */
  readonly isSecondary?: boolean;
  /** Returns whether the stored state has differed from the group's, so that other rules may be right. */
  readonly wasDivergent?: () => boolean;
  /** Returns whether receipts check the next replay, because the log has one for each result of this member. */
  readonly isInLog?: () => boolean;
}

/** A replay that has reached another state than the stored digest. */
interface Mismatch {
  readonly expected: StoredDigest;
  readonly digest: number;
}

interface StateSource {
  readonly definition: AnyDefinition;
  readonly machine: Pick<ReplayCheckInit['machine'], 'localInstance' | 'time'>;
}

export class ReplayCheck {
  readonly #init: ReplayCheckInit;
  /** See `MemberStatus.replayDifference`. */
  difference: { readonly index: Index; readonly message: string; readonly isRefused: boolean } | undefined;
  /** Identifies a `difference` with which the member continues, by its index and both digests. */
  differenceKey: string | undefined;
  /** DIVERGED while the replay is refused; otherwise null. */
  refusal: RaftError | null = null;
  /** The last index of the stored log when the member started. */
  readonly lastStored: Index;
  /** A difference before the first command. It is not yet known whether that command is sealed. */
  #undecided: Mismatch | null = null;
  /** Whether the state derives from a command or a snapshot from before the seal. */
  #hasUnsealedPast = false;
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
    this.lastStored = persistent.entries.at(-1)?.index ?? 0;
    // Until the first command, nothing depends on `initial`.
    const hasHistory = !this.#isFromInitial || persistent.entries.some(runsRules);
    // A later receipt overrules the digest, whose state may have lost. A copy is checked against its digest alone.
    const { id } = init;
    const isOverruled =
      id !== undefined &&
      persistent.entries.some((entry) => voids(loggedReceiptIn(entry), slot.digest?.index ?? 0, id));
    this.#expected = hasHistory && !isOverruled ? slot.digest : null;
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

  get isSecondary(): boolean {
    return this.#init.isSecondary === true;
  }

  /** Whether the replay is sealed, or will be if the group's first command is. */
  get #mayBeRefused(): boolean {
    return !this.#hasUnsealedPast && !this.#isDevelopment && isReducer(this.#init.definition);
  }

  /** Whether the state may be wrong, so that a snapshot of it must not replace the stored commands. */
  get forbidsSnapshot(): boolean {
    const isUnchecked = this.#expected !== null && this.#expected.index <= this.lastStored;
    return this.refusal !== null || (isUnchecked && this.#init.machine.sealing.seal !== null);
  }

  /** Whether the group is sealed, but only a snapshot makes the next replay a sealed one. */
  get needsSnapshot(): boolean {
    const isChecked = !this.#isDevelopment && !this.isSecondary;
    return isChecked && this.#hasUnsealedPast && this.#init.machine.sealing.seal !== null;
  }

  /**
   * Records that the command entry at `index` was applied, which may set `refusal`. Returns UPGRADE_REQUIRED if the
   * member must halt until its code has an earlier version, or null.
   */
  applied(index: Index): RaftError | null {
    const { version, localInstance, running } = this.#init.machine;
    if (version === null) return null;
    this.#hasUnsealedPast ||= this.#isUnsealed;
    if (this.#undecided !== null) this.#differs(this.#undecided);
    this.#unhashed = index;
    this.#ticksSinceCommand = 0;
    this.#isUnsaved = false;
    const isUnmigrated = this.#isFromInitial || (this.#mayBeRefused && running.comparableForm === version);
    if (isUnmigrated && localInstance.form > version) this.#missing ??= { version, substitute: localInstance.form };
    const expected = this.#expected;
    if (expected === null || index < expected.index) return null;
    this.#expected = null;
    const work = this.#counterpartOf(expected, index);
    return work && this.#compare(expected, work);
  }

  /** Whether the group has had a command, but no seal. */
  get #isUnsealed(): boolean {
    const { seal, unused } = this.#init.machine.sealing;
    return seal === null && unused !== 'new';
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
    if (this.isSecondary && !this.#mayBeRefused) return null;
    if (missing !== null && missing.substitute !== expected.substitute && !this.#isDevelopment && !this.isSecondary) {
      // The next entry must not be applied before the result is known.
      if (work.advance(Infinity) === expected.digest) {
        this.#confirmed = index;
        return null;
      }
      const why = `its replay reaches another state than this tab had ${placeOf(index)}`;
      return previousRequired(missing.version, why);
    }
    const done = (digest: number): void => {
      if (digest === expected.digest) this.#confirmed = index;
      else this.#differs({ expected, digest });
      if (this.#confirmed === this.#unhashed) this.#unhashed = null;
    };
    this.#hashing = { work, done };
    // The application must not see a state that is about to be refused, or write on top of it.
    this.#advance(this.#mayBeRefused ? Infinity : stepsAtOnce);
    return null;
  }

  #differs(mismatch: Mismatch): void {
    const { expected, digest } = mismatch;
    const { index } = expected;
    const isRefused = this.#mayBeRefused && this.#init.wasDivergent?.() !== true;
    this.#undecided = isRefused && this.#init.machine.sealing.seal === null ? mismatch : null;
    if (this.#undecided !== null || (this.isSecondary && !isRefused)) return;
    const { name } = this.#init.definition;
    const problem = `the replay of the machine ${name} reached another state than this tab had ${placeOf(index)}`;
    const message = isRefused ? `${problem}, ${refusalRemedy}${editHint}` : this.#describe(problem);
    this.difference = { index, message, isRefused };
    if (isRefused) this.refusal = new RaftError('DIVERGED', message, { userMessage: refusalSentence });
    else this.differenceKey = `${index}:${expected.digest}:${digest}`;
  }

  #describe(problem: string): string {
    const impurity =
      'depends on a random comparator or a variable of its module. Before a seal, or with `utc: false` or ' +
      '`pinned: false`, it can also depend on the locale or the time zone, `Date.now()` or `Math.random()`. ' +
      '`checkMachine` finds these';
    return this.#isDevelopment
      ? `${problem}. That is expected if you have edited the reducer or \`initial\`, which needs a new \`version\` in ` +
          `production. If nothing was edited, \`initial\` varies between loads, or the reducer ${impurity}`
      : `${problem}, so earlier results may have changed. Likely causes: \`initial\` varies between loads or was ` +
          `edited, the reducer was edited without a new \`version\`, or it ${impurity}${editHint}`;
  }

  /**
   * Records that a snapshot has replaced the state, or that the member continues with its own. Both end a refusal.
   * @param lastCommand the index of the last command that the snapshot may include
   * @param isStored whether it is the snapshot from which this member starts
   */
  restored(lastCommand: Index, isStored: boolean): void {
    this.#isFromInitial = false;
    this.#hasUnsealedPast = this.#isUnsealed;
    this.#undecided = null;
    if (this.refusal !== null) this.difference = undefined;
    this.refusal = null;
    this.#missing = null;
    this.#hashing = null;
    this.#unhashed = null;
    if (!isStored || (this.#expected?.index ?? 0) < lastCommand) this.#expected = null;
    // In development mode, a snapshot holds commands, so restoring it is a replay too.
    if (this.#isDevelopment) this.applied(lastCommand);
    else if (lastCommand > 0 && this.#expected?.index === lastCommand) this.#expected = null;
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

  /** Replaces the stored digest with a receipt that the log lacks, so that the next instance sends it (C41). */
  keep({ index, time, form, digest }: Receipt): void {
    this.#init.slot.digest = { index, time, form, digest, substitute: 0 };
  }

  /** Completes the comparison without a pause. Returns the index up to which the replay is confirmed, if any. */
  finish(): Index | null {
    this.#advance(Infinity);
    return this.#confirmed;
  }

  /** Returns whether a sole voter should write the digest now, and if so, counts that write. */
  takeWrite(isLeaving: boolean): boolean {
    const laterPause = this.#init.machine.sealing.seal === null ? Infinity : sealedPauseTicks;
    const isDue = isLeaving || this.#ticksSinceCommand >= (pausesBeforeWrites[this.#ownWrites] ?? laterPause);
    if (!this.#isUnsaved || !isDue) return false;
    this.#isUnsaved = false;
    this.#ownWrites++;
    return true;
  }

  #record(): void {
    const { machine, slot } = this.#init;
    const index = this.#unhashed;
    const isComparing = this.#expected !== null || this.#undecided !== null;
    if (index === null || isComparing || this.#hashing !== null || this.isSecondary) return;
    this.#unhashed = null;
    if (this.#init.isInLog?.() === true) return;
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

/** Returns whether an entry may run the reducer, unlike an upgrade, a seal or a change of the permissions. */
function runsRules(entry: Entry): boolean {
  const kind = decodeEntry(entry)?.content.kind;
  return kind === 'command' || kind === 'due';
}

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
