/**
 * Determines which version of its state machine a group runs.
 *
 * Members with older code halt at an upgrade, so the leader limits the version: it stamps each command with the newest
 * version that a majority of the voters supports (`versionLimit`). The first command sets the group's version to that
 * limit. After that, only an upgrade entry changes the version, and only up to the limit in that entry. An upgrade
 * therefore never halts a voter that the group needs, and every member reaches the same decision, even across leader
 * changes. A server that may lead alone does not count an offline voter: see `VersionLimit.majorityVersion`. A server
 * whose backend owns the group also allows that backend's version (U4).
 *
 * Every member rejects a command that was encoded for a newer version than the group runs, so no member has to guess
 * the meaning of a command or a snapshot.
 */
import { RaftError } from '../../errors.ts';
import { reasonOf } from '../log/committed-command.ts';
import type { EntryContent } from '../log/entries.ts';
import { firstReleaseVersion } from '../releases/fingerprint.ts';

/** Creates the error for a member whose machine version (`own`) is older than the `version` that the group runs. */
export function upgradeRequired(version: number, own: number): RaftError {
  const message = `the group runs version ${version} of the machine, and this code is version ${own}: reload with newer code`;
  return new RaftError('UPGRADE_REQUIRED', message);
}

/** Creates the error for a member whose machine lacks `due`, although the group's machine of that version has it. */
export function dueRequired(version: number): RaftError {
  const problem = `version ${version} of the group's machine defines \`due\`, and this code does not`;
  return new RaftError('UPGRADE_REQUIRED', `${problem}: reload with code that defines it`);
}

/** Reloading helps only after the developer has deployed other code. */
const awaitingDeployment = { userMessage: 'This version of the app cannot open this data. Please try again later.' };

/**
 * Creates the error for a member whose machine cannot follow a strict lockout, because an older copy has defined it.
 */
export function strictRulesRequired(): RaftError {
  const problem = 'the group has strict rules, and this machine was defined with an earlier release of Flotilla';
  return new RaftError('UPGRADE_REQUIRED', `${problem}: update the package that defines it`, awaitingDeployment);
}

/** Creates the error for a member whose machine lacks `may`, although the group's machine of that version has it. */
export function mayRequired(version: number): RaftError {
  const problem = `version ${version} of the group's machine defines \`may\`, and this code does not for that version`;
  const remedy = 'deploy code that does; for a byte machine, also check `mayFrom`';
  return new RaftError('UPGRADE_REQUIRED', `${problem}: ${remedy}`, awaitingDeployment);
}

/** Creates the error for a member that cannot apply an entry without the machine's earlier `version`. */
export function previousRequired(version: number, why: string): RaftError {
  const problem = `the log has entries of machine version ${version}, which this code lacks, and ${why}`;
  const remedy = `deploy the machine with version ${version} in \`previous\``;
  return new RaftError('UPGRADE_REQUIRED', `${problem}: ${remedy}`, awaitingDeployment);
}

/**
 * Creates the error for a member whose code lacks the release that the group runs as `version` (C21).
 * @param fingerprint null for code without fingerprints, and undefined if the log has not named the code yet
 */
export function releaseRequired(version: number, fingerprint: string | null | undefined): RaftError {
  const isAdoptable = fingerprint === null || version < firstReleaseVersion;
  const release = fingerprint ? `the release ${fingerprint}` : 'a release';
  const message = isAdoptable
    ? `version ${version} of the group's machine has no fingerprint, and this code lacks it: adopt the deployed source ` +
      'with `flotilla release --adopt`, and deploy again'
    : `version ${version} of the group's machine needs ${release}, which this code lacks: put its folder into ` +
      'releases/, run `flotilla release`, and deploy again';
  return new RaftError('UPGRADE_REQUIRED', message, awaitingDeployment);
}

/** Creates the error for an upgrade to a version that a majority of the voters does not support yet. */
export function upgradeTooEarly(version: number, why: string): RaftError {
  const message = `cannot upgrade to machine version ${version} until a majority of the voters runs it: ${why}`;
  return new RaftError('UPGRADE_TOO_EARLY', message);
}

/**
 * Returns whether a rejection's message is that of `upgradeTooEarly`. A member that learns of the rejection from a
 * snapshot has only this text, which sessions have stored since release 0.3.0, so it must not change.
 */
export const isUpgradeTooEarly = (message: string): boolean =>
  /^cannot upgrade to machine version \d+ until a majority of the voters runs it: /.test(message);

/** Returns the version limit in the stored rejection of an upgrade that was too early; null for any other reason. */
export function supportedVersionIn(reason: string): number | null {
  const limit = /until a majority of the voters runs it: a majority supports only version (\d+)$/.exec(reason)?.[1];
  return limit === undefined ? null : Number(limit);
}

/** Creates the error for a state that the machine's `migrate` function failed to convert. */
export function migrationFailed(from: number, to: number, cause: unknown): RaftError {
  const problem = `the state cannot be migrated from version ${from} of the machine to ${to} (${reasonOf(cause)})`;
  return new RaftError('MIGRATION_FAILED', `${problem}: fix \`migrate\``, { cause });
}

/**
 * Returns the machine version that the group runs after an entry, assuming that the machine does not throw.
 * @param running the current version; null before the first proposal
 * @param limit the entry's `versionLimit`
 */
export function versionAfter(running: number | null, limit: number, content: EntryContent): number {
  const version = running ?? limit;
  switch (content.kind) {
    // A lockout or a halt that does not take effect is the upgrade that it looks like.
    case 'upgrade':
    case 'seal':
    case 'lockout':
    case 'halt':
      return content.version <= limit ? Math.max(version, content.version) : version;
    default:
      return version;
  }
}

/** Starts the rejection reason that sessions and snapshots store, so it must not change. */
const notInForceName = 'NotInForce';

/** Rejects a command that was encoded for a newer machine version than the group runs. */
export class VersionNotInForce extends Error {
  override readonly name: string = notInForceName;
}

/** Returns whether a rejection reason is that of `VersionNotInForce`. */
export const isVersionNotInForce = (reason: string): boolean => reason.startsWith(`${notInForceName}:`);
