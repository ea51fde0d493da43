/**
 * Which version of its machine a group runs.
 *
 * The leader decides which version a group may run, because members with older code stop at an upgrade. It adds to each
 * command the newest version that a majority of the voters has. The first command sets the group's version to that
 * limit. Later only an upgrade entry changes it, up to the limit in the same entry. So an upgrade never locks out a
 * majority, and every member decides alike, even under a new leader. A command for a newer version than the group runs
 * is rejected on every member. So no member ever has to guess the meaning of a command or a snapshot.
 */
import { RaftError } from '../errors.ts';
import { reasonOf } from './committed-command.ts';
import type { DecodedPayload } from './log-command.ts';

/** The error on a member whose code is older than the version that the group runs. */
export function upgradeRequired(version: number, own: number): RaftError {
  const message = `the group runs version ${version} of the machine, and this code is version ${own}: reload with newer code`;
  return new RaftError('UPGRADE_REQUIRED', message);
}

/** The error for an upgrade that a majority of the voters could not follow. */
export function tooEarly(version: number, why: string): RaftError {
  const message = `a majority of the voters has to have version ${version} of the machine before the group moves to it: ${why}`;
  return new RaftError('UPGRADE_TOO_EARLY', message);
}

/** The error for a state that `migrate` cannot convert. */
export function migrationFailed(from: number, to: number, cause: unknown): RaftError {
  const problem = `the state cannot be migrated from version ${from} of the machine to ${to} (${reasonOf(cause)})`;
  return new RaftError('MIGRATION_FAILED', `${problem}: fix \`migrate\``, { cause });
}

/** The version that the group runs after this proposal, unless the machine throws. */
export function versionAfter(running: number | null, limit: number, payload: DecodedPayload): number {
  const version = running ?? limit;
  return payload.kind === 'upgrade' && payload.version <= limit ? Math.max(version, payload.version) : version;
}

export class VersionNotInForce extends Error {
  override readonly name = 'NotInForce';
}
