/**
 * Converts commands to the machine version that the group runs. The proposer converts a command before it sends it.
 * Members apply the log unconverted, as every release has done.
 */
import { RaftError } from '../../errors.ts';
import { isMissingMath } from '../environment/math-code.ts';
import { reasonOf } from '../log/committed-command.ts';
import { decodePayload, encodePayload } from '../log/log-command.ts';
import type { MachineDefinition } from '../machine.ts';

/** Converts a command to another machine version. Throws if the command has no equivalent in that version. */
export type Conversion<Command = unknown> = (command: Command) => Command;

/**
 * Wraps `migrateCommand` or `revertCommand` as a `Conversion`, which throws if the wrapped function returns undefined.
 */
export function toConversion<Command>(
  convert: (command: Command, version: number) => Command | undefined,
  version: number,
): Conversion<Command> {
  return (command) => {
    const converted = convert(command, version);
    if (converted === undefined) throw new Error('`migrateCommand` or `revertCommand` returned undefined');
    return converted;
  };
}

/** Composes two conversions: `first` runs, then `second`. Returns null if either is missing. */
export function chain(first: Conversion | null, second: Conversion | null): Conversion | null {
  return first && second && ((command) => second(first(command)));
}

/**
 * Converts an encoded command to `running`, the machine version that the group runs. Other kinds of payload are
 * returned unchanged.
 * @returns the payload, or a COMMAND_OUTDATED or VERSION_NOT_IN_FORCE error if the command cannot be converted;
 *   MACHINE_EXHAUSTED if only this page cannot
 */
export function convertPayload(
  machine: Pick<MachineDefinition<unknown, unknown, unknown>, 'conversion' | 'fingerprint'>,
  bytes: Uint8Array,
  running: number,
): Uint8Array | RaftError {
  const payload = decodePayload(bytes);
  // With releases, a command of the same number can be from another branch.
  if (payload.kind !== 'command' || (payload.version === running && machine.fingerprint === undefined)) return bytes;
  try {
    const convert = machine.conversion?.(payload.version, running) ?? null;
    if (convert === null) return notConvertible(payload.version, running);
    const body = convert(payload.body);
    const isSame = body === payload.body && payload.version === running;
    return isSame ? bytes : encodePayload({ kind: 'command', version: running, body });
  } catch (cause) {
    if (isMissingMath(cause) || (cause instanceof RaftError && cause.code === 'TOO_LARGE')) return cause;
    return notConvertible(payload.version, running, cause);
  }
}

function notConvertible(version: number, running: number, cause?: unknown): RaftError {
  const why = cause === undefined ? '' : ` and could not be converted (${reasonOf(cause)})`;
  const problem = `the group runs version ${running} of the machine; the command was written for ${version}${why}`;
  if (version < running) {
    return new RaftError('COMMAND_OUTDATED', `${problem}: define \`migrateCommand\` for it`, { cause });
  }
  const message = `${problem}: upgrade the group first, or define \`revertCommand\` for it`;
  return new RaftError('VERSION_NOT_IN_FORCE', message, { userMessage: awaitingUpgrade, cause });
}

/** The end-user message for a page that cannot write because its code is newer than the group's machine version. */
export const awaitingUpgrade =
  'Changes cannot be saved until the update is complete. Reload the app wherever an older version is still open.';
