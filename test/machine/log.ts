/** Helpers that build command entries as a leader would append them. */
import type { Entry, NodeId } from '../../src/core/types.ts';
import { decodePayload, encodeCommand, encodeLogCommand, type SessionId } from '../../src/machine/log/log-command.ts';
import type { MachineDefinition } from '../../src/machine/machine.ts';

export const alice = 'alice' as NodeId;

export interface EntryOptions {
  readonly index: number;
  /** The sequence number in the session. Defaults to `index`, which suits a log with a single session. */
  readonly sequence?: number;
  readonly session?: SessionId;
  readonly proposer?: NodeId;
  /** The time since the previous command, in milliseconds. Defaults to 1000. */
  readonly elapsedMs?: number;
  /** The leader's wall-clock time, in milliseconds. Defaults to `index * 1000`. */
  readonly wallTime?: number;
  readonly known?: number;
  /** The highest machine version that a majority of the voters supports. Defaults to the version of the payload. */
  readonly versionLimit?: number;
}

export function callEntry(payload: Uint8Array, place: EntryOptions): Entry {
  const { index, sequence = index, session = 'one' as SessionId, proposer = alice, known = 0 } = place;
  const { elapsedMs = 1000, wallTime = index * 1000, versionLimit = versionOf(payload) } = place;
  const data = encodeLogCommand({ elapsedMs, wallTime, versionLimit, proposer, session, sequence, known, payload });
  return { index, term: 1, kind: 'command', data };
}

/** Returns the machine version of a payload, or 1 if the bytes are not a valid payload. */
function versionOf(call: Uint8Array): number {
  try {
    return decodePayload(call).version;
  } catch {
    return 1;
  }
}

export function commandEntry(
  machine: MachineDefinition<unknown, unknown, unknown>,
  command: unknown,
  place: EntryOptions,
): Entry {
  return callEntry(encodeCommand(machine, command), place);
}
