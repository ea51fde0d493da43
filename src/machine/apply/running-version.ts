/**
 * The application's code as one group runs it: the machine version, its instance, its seal and its schedule. Only log
 * entries and snapshots change them. `entry-phases.ts` decides which entries get here.
 *
 * Before the group's first proposal, `version` is null, and the instance belongs to this code's own version.
 */
import type { Index } from '../../core/types.ts';
import type { RaftError } from '../../errors.ts';
import { runRules } from '../environment/run-rules.ts';
import type { GroupRegion, Seal } from '../environment/seal.ts';
import type { CommandContent, Lockout, Proposed, Setting } from '../log/entries.ts';
import { isLogOnly } from '../log/log-command.ts';
import type {
  ApplyContext,
  CommandResult,
  DueSource,
  MachineDefinition,
  MachineInstance,
  NextDue,
} from '../machine.ts';
import { claimOf } from '../releases/claims.ts';
import { firstReleaseVersion, type ReleaseClaim } from '../releases/fingerprint.ts';
import type { SnapshotHeader } from '../snapshot/snapshot-header.ts';
import { AccessControlStart } from './access-control-start.ts';
import { GroupSeal } from './group-seal.ts';
import {
  dueRequired,
  previousRequired,
  strictRulesRequired,
  upgradeRequired,
  upgradeTooEarly,
  versionAfter,
  VersionNotInForce,
} from './group-version.ts';
import { Schedule } from './schedule.ts';

export class RunningVersion<State, Command, Result> {
  /** The machine as the application has defined it. See `definition`. */
  readonly code: MachineDefinition<State, Command, Result>;
  instance: MachineInstance<State, Result>;
  version: number | null = null;
  /** The machine version from which due entries take effect (C12); null before the switch. */
  dueSince: number | null = null;
  schedule: Schedule;
  readonly sealing: GroupSeal = new GroupSeal();
  readonly accessControlStart: AccessControlStart = new AccessControlStart(this);
  /** Whether, since the last snapshot was restored, a later reducer has run a sealed command of a missing version. */
  hasSubstituted = false;
  /** Whether the state derives from a snapshot, which `migrate` may have converted. */
  #isRestored = false;

  constructor(code: MachineDefinition<State, Command, Result>) {
    this.code = code;
    this.instance = code.create(code.version);
    this.schedule = new Schedule(this.instance);
  }

  /**
   * The definition in which to look up a version of this group. After a fork, one number can mean two releases, and
   * only this one resolves it to the release that the group has run (C22).
   */
  get definition(): MachineDefinition<State, Command, Result> {
    return (this.instance.line as MachineDefinition<State, Command, Result> | undefined) ?? this.code;
  }

  /** Whether the group's version belongs to a release that the log has not named yet, or is unknown to such code. */
  get isUnidentified(): boolean {
    return this.instance.isUnidentified === true;
  }

  /** Returns the fingerprint of the release that runs as `version`; undefined for a version without one. */
  releaseOf(version: number): string | undefined {
    return this.definition.forProposals(version).fingerprint;
  }

  /** Runs code of the application as it runs for the group's next command. */
  run<Value>(action: () => Value): Value {
    return runRules({ seal: this.sealing.seal }, action);
  }

  /** Returns the time zone and locale of the running rules under `seal`; null if each member uses its own. */
  regionUnder(seal: Seal | null): GroupRegion | null {
    return runRules({ seal }, () => this.definition.regionOf?.(this.version ?? this.code.version) ?? null);
  }

  /**
   * The version whose states this one must equal. In a sealed group, a reducer that runs in place of a missing version
   * must reach the states of that version, unless `migrate` has converted a snapshot for it.
   */
  get comparableForm(): number {
    const { version, instance } = this;
    const { form } = instance;
    if (this.sealing.seal === null || version === null || form <= version || instance.inner !== undefined) return form;
    const options = (this.definition.forProposals(form) as Pick<typeof this.definition, 'definedBy'>).definedBy;
    const mayBeMigrated = this.#isRestored && (options === undefined || 'migrate' in options);
    return mayBeMigrated ? form : version;
  }

  get isDueEnabled(): boolean {
    return this.dueSince !== null && this.dueSince <= (this.version ?? 0) && !this.isUnidentified;
  }

  get dueSource(): DueSource {
    return this.instance.schedule ?? this.schedule;
  }

  get nextDue(): NextDue {
    return this.run(() => this.dueSource.next(this.version ?? this.code.version));
  }

  get #lacksDue(): boolean {
    return !isLogOnly(this.code.version) && !this.instance.due && !this.instance.schedule;
  }

  /**
   * Returns UPGRADE_REQUIRED if the group's machine has gained `due` without a new version, and this code is from
   * before. It would miss the scheduled commands that the other members apply (C12).
   */
  checkDueSupport(): RaftError | null {
    const { dueSince } = this;
    if (dueSince === null || dueSince !== this.version || !this.#lacksDue) return null;
    // A release is the right code, even if a page of another branch has sent the switch.
    return this.releaseOf(dueSince) === undefined ? dueRequired(dueSince) : null;
  }

  /** Returns UPGRADE_REQUIRED if this code would run strict rules as earlier ones (C45). */
  checkStrictSupport(): RaftError | null {
    const { code, sealing } = this;
    const isUnable = code.canBeStrict !== true && code.sealedOptionsOf !== undefined;
    return isUnable && sealing.hasStrictLockout ? strictRulesRequired() : null;
  }

  /** Returns UPGRADE_REQUIRED if a due entry needs the `due` of a version that this code lacks. */
  checkDueEntry({ version, index }: ApplyContext): RaftError | null {
    const isMissing = this.#lacksDue && this.definition.forProposals(version).version > version;
    return isMissing ? previousRequired(version, `entry ${index} applies its \`due\``) : null;
  }

  /**
   * Returns UPGRADE_REQUIRED if the group would run a newer version or another release after an entry.
   * @param mayClaim whether the entry's author may write, and so name a release
   */
  checkVersion(content: Proposed, limit: number, mayClaim: boolean): RaftError | null {
    const version = versionAfter(this.version, limit, content);
    if (version > this.code.version) return upgradeRequired(version, this.code.version);
    if (!this.#mayStartRelease(version, content)) return null;
    const running = this.version ?? limit;
    return this.#findMissingRelease(running, mayClaim ? claimOf(content, running, version) : null);
  }

  /** Like `checkVersion`, for an entry that keeps the version, and names no release. */
  checkRunning(limit: number): RaftError | null {
    const version = this.version ?? limit;
    const own = this.code.version;
    return version > own ? upgradeRequired(version, own) : this.#findMissingRelease(version, null);
  }

  /** Returns false for the entries that need no check of their release: nearly all of them. */
  #mayStartRelease(version: number, { kind }: Proposed): boolean {
    if (this.code.fingerprint === undefined) return version >= firstReleaseVersion;
    return kind !== 'command' || this.version === null || this.isUnidentified;
  }

  /** Returns UPGRADE_REQUIRED if this code lacks the release that the group runs, or that an entry claims (C21). */
  #findMissingRelease(running: number, claim: ReleaseClaim | null): RaftError | null {
    if (this.instance.findMissingRelease === undefined) return null;
    const instance = this.version === null ? this.code.create(running) : this.instance;
    return instance.findMissingRelease?.(claim) ?? null;
  }

  /**
   * Returns the machine version that the group runs. A new group is first initialized to `limit`, the newest version
   * that a majority of its voters supports.
   */
  start(limit: number): number {
    if (this.version === null) {
      this.version = limit;
      if (limit < this.code.version) this.instance = this.code.create(limit);
      this.schedule = new Schedule(this.instance);
    }
    return this.version;
  }

  /** Returns the claim of an entry, and starts that release if the log has named none yet. Throws to reject it. */
  identify(content: Proposed, limit: number, { version, author }: ApplyContext): ReleaseClaim | null {
    // The commands of an identified release need no claim.
    if (content.kind === 'command' && !this.isUnidentified) return null;
    const claim = claimOf(content, version, versionAfter(version, limit, content));
    if (claim !== null && this.isUnidentified) {
      this.instance.identify?.(claim, author !== undefined);
      this.schedule = new Schedule(this.instance);
    }
    return claim;
  }

  /** Throws to reject the command. */
  applyCommand(
    { version, body }: Pick<CommandContent, 'version' | 'body'>,
    context: ApplyContext,
  ): CommandResult<Result> {
    const running = context.version;
    if (version > running)
      throw new VersionNotInForce(`the command is for machine version ${version}, but the group runs ${running}`);
    this.accessControlStart.commandApplied();
    this.sealing.commandApplied();
    this.schedule.beforeCommand(running);
    this.hasSubstituted ||=
      this.sealing.seal !== null && this.instance.form > running && this.comparableForm === running;
    return this.instance.apply(body, context);
  }

  /** Puts a lockout in force, which runs no code of the application. Throws if it carries malformed terms. */
  lockOut({ isStrict, neededFor, terms }: Lockout, index: Index): void {
    this.sealing.lockOut(isStrict);
    // The terms have the options of one version. Their sender asks again if the group has started with another.
    if (terms !== undefined && neededFor === this.version) this.seal(terms, { version: neededFor, index }, true);
  }

  /** Seals the group under the version that it runs, unless it is sealed. Throws if the terms are malformed. */
  seal(terms: Uint8Array, { version, index }: Pick<ApplyContext, 'version' | 'index'>, isStrict = false): void {
    if (this.sealing.seal !== null) return;
    this.sealing.upgraded(this.sealing.after(version, terms, index, isStrict), false);
    // `due` may give another time in the group's zone.
    this.schedule = new Schedule(this.instance, this.schedule.streak);
  }

  /** Starts the version of an entry, unless the group runs it or a later one. Throws to reject the entry. */
  upgrade(content: Setting, limit: number, claim: ReleaseClaim | null, context: ApplyContext): void {
    const { version } = content;
    if (version <= context.version) return;
    if (version > limit) throw upgradeTooEarly(version, `a majority supports only version ${limit}`);
    const { terms, isFromRestore = false } = content.kind === 'upgrade' ? content : {};
    // The seal covers `migrate`, and is not in force if that throws.
    const seal = this.sealing.after(version, terms, context.index, this.sealing.hasStrictLockout);
    runRules({ seal }, () => {
      const isPinned = this.definition.pinsUpgrade?.(context.version, version, claim?.fingerprint) === true;
      runRules({ pins: { entry: context, pinning: isPinned ? 'own' : 'none' } }, () => {
        if (claim !== null && this.instance.upgradeTo) this.instance.upgradeTo(claim);
        else this.instance.upgrade(version);
      });
    });
    this.sealing.upgraded(seal, isFromRestore);
    this.schedule = new Schedule(this.instance);
    this.version = version;
    this.accessControlStart.upgraded();
  }

  restored(instance: MachineInstance<State, Result>, { version, dueSince, sealing, streak }: SnapshotHeader): void {
    this.instance = instance;
    this.#isRestored = true;
    this.hasSubstituted = false;
    this.version = version;
    this.accessControlStart.restored(version);
    this.dueSince = dueSince;
    this.sealing.restored(sealing, version);
    this.schedule = new Schedule(instance, streak);
  }
}
