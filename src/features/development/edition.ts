/** One definition of a machine in development mode, from the moment that its module has run until the next edit. */
import { isExhaustion } from '../../machine/environment/local-failures.ts';
import { reasonOf } from '../../machine/log/committed-command.ts';
import {
  type ApplyContext,
  type CommandResult,
  copyContext,
  type MachineDefinition,
  type MachineInstance,
} from '../../machine/machine.ts';
import { identityHint, nondeterminismHint, withShiftedDate } from '../../nondeterminism.ts';
import { differenceOf } from '../../machine/data/plain-difference.ts';
import { currentSeal } from '../../machine/environment/rules-scope.ts';
import { EnvironmentCheck } from './environment-check.ts';
import type { FirstOutcomes } from './first-outcomes.ts';
import { IdentityCheck, type Outcome } from './identity-check.ts';
import { PackageCheck } from './package-check.ts';

export type AnyDefinition = MachineDefinition<unknown, unknown, unknown>;
export type AnyInstance = MachineInstance<unknown, unknown>;

/** After a determinism check, none runs for this many times its duration. */
const pauseFactor = 20;

/** The identity checks of replayed commands end after this long, so that an edit of a long history stays quick. */
const replayCheckAllowanceMs = 200;

/** Whether a command comes from the log, or is replayed from the journal. */
type Source = 'log' | 'journal';

declare const process: { readonly env: { readonly NODE_ENV?: string } };

/** Returns null in a page without a bundler. In a production build, bundlers see that the checks are unused. */
function newChecks(
  report: (refusal: string) => void,
): { environment: EnvironmentCheck; packages: PackageCheck } | null {
  try {
    return process.env.NODE_ENV === 'production'
      ? null
      : { environment: new EnvironmentCheck(), packages: new PackageCheck(report) };
  } catch {
    return null;
  }
}

export class Edition {
  readonly code: AnyDefinition;
  readonly #loadedAt = Date.now();
  readonly #warned = new Set<string>();
  readonly #outcomes: FirstOutcomes;
  readonly #identity: IdentityCheck | null;
  readonly #checks = newChecks((refusal) => this.warn('package', `is refused. ${refusal}`));
  #replayChecksMs = 0;
  #nextCheck = 0;

  constructor(code: AnyDefinition, outcomes: FirstOutcomes) {
    this.code = code;
    this.#outcomes = outcomes;
    this.#identity = IdentityCheck.of(code);
  }

  /**
   * Applies a committed command. Warns if it depends on identity or on the browser, or fails only since an edit.
   */
  apply(instance: AnyInstance, body: Uint8Array, context: ApplyContext, source: Source): CommandResult<unknown> {
    const isChecked = 'apply' in this.code && instance.form === this.code.version;
    const before = isChecked ? instance.state : null;
    const fork = isChecked ? instance.fork?.() : undefined;
    const check = (outcome: Outcome): void => {
      if (fork !== undefined) this.#checkEnvironment(fork, body, context);
      if (source === 'journal' && this.#replayChecksMs > replayCheckAllowanceMs) return;
      const start = Date.now();
      this.#checkIdentity(instance, before, body, context, outcome);
      if (source === 'journal') this.#replayChecksMs += Date.now() - start;
    };
    try {
      const applied = this.#checkingPackages(instance.form, () => instance.apply(body, context));
      this.#outcomes.record(context, true);
      if (isChecked) check({ rejection: null, state: instance.state, result: applied.result });
      return applied;
    } catch (cause) {
      if (this.#outcomes.record(context, false)) this.skipped(`the earlier command at index ${context.index}`, cause);
      if (isChecked && !isExhaustion(cause) && !this.#warned.has('package'))
        check({ rejection: reasonOf(cause), state: before });
      throw cause;
    }
  }

  #checkingPackages<Value>(version: number, action: () => Value): Value {
    const hasGroupRegion = Boolean(currentSeal()) && this.code.sealedOptionsOf?.(version)?.region === 'group';
    // An earlier version is deployed, and cannot be corrected.
    return this.#checks && hasGroupRegion && version === this.code.version
      ? this.#checks.packages.run(action)
      : action();
  }

  #checkEnvironment(before: AnyInstance, body: Uint8Array, context: ApplyContext): void {
    if (this.#warned.has('determinism')) return;
    for (const [cause, warning] of this.#checks?.environment.find(before, body, context) ?? [])
      this.warn(cause, warning);
  }

  #checkIdentity(
    instance: AnyInstance,
    before: unknown,
    body: Uint8Array,
    context: ApplyContext,
    outcome: Outcome,
  ): void {
    if (this.#identity === null || this.#warned.has('identity')) return;
    const what = this.#identity.find(instance, before, body, context, outcome);
    if (what === null) return;
    const problem = `a snapshot before the command at index ${context.index} would change ${what}`;
    this.warn('identity', `depends on object identity: in production, ${problem}. ${identityHint}`);
  }

  /** Returns whether a command was proposed before this code was loaded. */
  isEarlier({ wallTime }: Pick<ApplyContext, 'wallTime'>): boolean {
    return wallTime < this.#loadedAt;
  }

  /** Logs the first warning about each topic. */
  warn(topic: string, message: string): void {
    // oxlint-disable-next-line no-console -- development mode reports to the developer
    if (!this.#warned.has(topic)) console.warn(`flotilla: the machine ${this.code.name} ${message}`);
    this.#warned.add(topic);
  }

  /** Reports that the replay has skipped an earlier command or upgrade. */
  skipped(what: string, cause: unknown): void {
    this.warn('skipped', `rejects ${what}, so the replay skips it, and any other that is rejected: ${reasonOf(cause)}`);
  }

  /**
   * Applies a sample of the commands to a copy too, and warns if the states differ. This replaces the comparison
   * between members, which cannot distinguish a nondeterministic reducer from an edited one.
   * @param before a fork of the instance from before the command
   */
  checkDeterminism(before: AnyInstance, after: AnyInstance, body: Uint8Array, context: ApplyContext): void {
    const start = Date.now();
    let path: string | null = '';
    try {
      withShiftedDate(() => before.apply(body, copyContext(context)));
      path = differenceOf(before.state, after.state);
    } catch {
      // The first run has accepted the command, so the outcomes differ.
    }
    this.#nextCheck = start + pauseFactor * (Date.now() - start);
    if (path === null) return;
    const problem = `state${path} differs between two runs of the command at index ${context.index}`;
    const consequence = 'In production, its commands would fail with NOT_DETERMINISTIC, or its members report DIVERGED';
    this.warn('determinism', `is not deterministic: ${problem}. ${nondeterminismHint}. ${consequence}`);
  }

  /** Whether the next new command is checked. A byte machine is not, because its fork may copy its whole state. */
  get isCheckDue(): boolean {
    return 'apply' in this.code && Date.now() >= this.#nextCheck;
  }
}
