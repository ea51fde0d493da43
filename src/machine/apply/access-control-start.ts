/**
 * Decides for the apply loop at which entry access control starts (P42). A machine says so only for the versions that
 * its code includes. For a missing version, the log tells: a version with `may` starts with the system command that
 * enables access control, and a version without `may` starts with an unsigned command. It also tells for a version
 * whose release is not identified yet, because two branches with that number can differ in `may` (C22).
 */
import type { RaftError } from '../../errors.ts';
import { mayRequired, previousRequired, releaseRequired, upgradeRequired } from './group-version.ts';
import { type DecodedHeader, isLogOnly, type SessionId } from '../log/log-command.ts';
import type { MachineDefinition } from '../machine.ts';
import type { EntryContent } from '../log/entries.ts';

type Definition = Pick<MachineDefinition<unknown, unknown, unknown>, 'version' | 'hasPeople' | 'forProposals'>;

/** The fixed session id of the `begin` operation, which needs no deduplication because it takes effect only once. */
export const founding = 'people@0' as SessionId;

/** Returns whether a machine version defines `may`; null if it is missing and only its successor is known to. */
export function definesMay(definition: Definition, version: number): boolean | null {
  if (definition.hasPeople === undefined) return false;
  if (definition.hasPeople(version)) return true;
  return definition.hasPeople(definition.forProposals(version).version) ? null : false;
}

/** The parts of `RunningVersion` that describe the group's code. */
interface GroupCode {
  readonly definition: Definition;
  readonly isUnidentified: boolean;
  releaseOf(version: number): string | undefined;
}

export class AccessControlStart {
  readonly #machine: GroupCode;
  /** Whether this replica has seen the group's version start, and no command has run under it. */
  #isVersionNew = true;
  /** The version under which a system command was ignored that members with other code may have applied. */
  #ignoredUnder: number | null = null;
  /** Whether a log-only member has accepted a system command that the members with the machine may have ignored. */
  isUncertain = false;

  constructor(machine: GroupCode) {
    this.#machine = machine;
  }

  get #definition(): Definition {
    return this.#machine.definition;
  }

  /**
   * Returns `isRequired` for `CommandPolicy.classify`, or the error with which the replica must halt. Call it for each
   * command until the policy is enabled.
   * @param version the machine version that the group runs, or would start with
   */
  isRequiredFor(version: number, head: DecodedHeader, content: EntryContent): boolean | null | RaftError {
    const system = content.kind === 'access-control' && !head.isSigned ? content : null;
    // A proposer that has applied nothing yet can send the command too early, for the version that the leader allows.
    const isAtStart = system !== null && this.#isVersionNew && Math.max(system.version, head.versionLimit) <= version;
    if (isLogOnly(this.#definition.version)) {
      this.isUncertain = !isAtStart;
      return null;
    }
    if (this.#machine.isUnidentified && this.#machine.releaseOf(version) !== undefined)
      return this.#startsUnidentified(version, system);
    const isDefined = definesMay(this.#definition, version);
    if (head.isSigned && this.#ignoredUnder !== null) return this.#errorFor(this.#ignoredUnder);
    if (isDefined === true || system === null) return isDefined === true;
    if (isDefined === null && this.#isVersionNew) return isAtStart || unclear(version);
    const mayHaveApplied = isDefined === null ? system.version <= version : isAtStart && head.session === founding;
    if (mayHaveApplied) this.#ignoredUnder = version;
    return false;
  }

  /**
   * Decides without a look at any release, so that all branches agree. Code that has no release with `may` for this
   * version then halts, before it accepts an unsigned command that the others would ignore.
   * @param system names the version that its proposer has assumed for a new group, or else 1
   */
  #startsUnidentified(version: number, system: { readonly version: number } | null): boolean | RaftError {
    if (system === null || system.version > version) return false;
    const { version: own, hasPeople } = this.#definition;
    if (version > own) return upgradeRequired(version, own);
    return hasPeople?.(version) === true || releaseRequired(version, undefined);
  }

  #errorFor(version: number): RaftError {
    const { version: own } = this.#definition;
    if (version > own) return upgradeRequired(version, own);
    return definesMay(this.#definition, version) === null ? unclear(version) : mayRequired(version);
  }

  commandApplied(): void {
    this.#isVersionNew = false;
  }

  upgraded(): void {
    this.#isVersionNew = true;
    this.#ignoredUnder = null;
  }

  /** @param version the group's machine version in the restored snapshot */
  restored(version: number | null): void {
    this.#isVersionNew = version === null;
    this.isUncertain = false;
  }
}

const unclear = (version: number): RaftError => previousRequired(version, 'the log does not show whether it had `may`');
