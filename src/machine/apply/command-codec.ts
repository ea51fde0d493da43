/** Encodes, converts and describes the commands of one group. Their schemas and conversions run under its seal. */
import type { Entry } from '../../core/types.ts';
import { RaftError } from '../../errors.ts';
import { awaitingUpgrade, convertPayload } from '../define/command-conversion.ts';
import { runRules } from '../environment/run-rules.ts';
import { sealAt } from '../environment/seal.ts';
import { type AppliedCommand, type CommittedCommand, decodeAt, describeCommand } from '../log/committed-command.ts';
import { decodeCommand, decodeEntry } from '../log/entries.ts';
import { encodeCommand } from '../log/log-command.ts';
import type { RunningVersion } from './running-version.ts';

export class CommandCodec<Command, Result> {
  readonly #running: RunningVersion<unknown, Command, Result>;

  constructor(running: RunningVersion<unknown, Command, Result>) {
    this.#running = running;
  }

  /**
   * Validates a command, and encodes it for this code's machine version.
   * @throws RaftError INVALID_ARGUMENT
   */
  encode(command: unknown): Uint8Array {
    return this.#running.run(() => encodeCommand(this.#running.definition, command));
  }

  /**
   * Like `encode`, for a command that is proposed now. It is converted to the group's version when it is sent.
   * @throws RaftError INVALID_ARGUMENT, or VERSION_NOT_IN_FORCE if the group runs an older version that `previous` does
   *   not provide
   */
  encodeProposal(command: unknown): Uint8Array {
    const { version, definition } = this.#running;
    if (version !== null && definition.forProposals(version).version > version) {
      const remedy = 'upgrade the group first, or give `defineMachine` the earlier machine as `previous`';
      const message = `the group runs version ${version} of the machine, and this code is version ${definition.version}: ${remedy}`;
      throw new RaftError('VERSION_NOT_IN_FORCE', message, { userMessage: awaitingUpgrade });
    }
    return this.encode(command);
  }

  /** Converts a payload to a machine version. See `convertPayload`. */
  convert(payload: Uint8Array, version: number): Uint8Array | RaftError {
    return this.#running.run(() => convertPayload(this.#running.definition, payload, version));
  }

  /** Decodes a payload in the version that it was written for. Returns null if it has no readable command. */
  decode(payload: Uint8Array): { readonly command: Command } | null {
    return this.#running.run(() => decodeCommand(this.#running.definition, payload));
  }

  /**
   * Like `decode`, but returns the command in this code's version, or null if it cannot be converted.
   * @throws RangeError if the payload is malformed
   */
  decodeConverted(payload: Uint8Array): { readonly command: Command } | null {
    const converted = this.convert(payload, this.#running.code.version);
    return converted instanceof RaftError ? null : this.decode(converted);
  }

  /** Decodes the application's command in a log entry. Returns null if the entry has none or it cannot be decoded. */
  commandOf(entry: Entry): Command | null {
    const decoded = decodeEntry(entry);
    if (decoded?.content.kind !== 'command' || decoded.content.isPlaceholder) return null;
    const { definition, sealing } = this.#running;
    const { body, version } = decoded.content;
    const { index, term } = entry;
    const source = { index, term, wallTime: decoded.head.wallTime, version };
    try {
      return runRules({ seal: sealAt(sealing.seal, index) }, () => decodeAt(definition, body, source)) ?? null;
    } catch {
      return null;
    }
  }

  describe(command: AppliedCommand): CommittedCommand<Command, Result> {
    const { definition, sealing } = this.#running;
    return runRules({ seal: sealAt(sealing.seal, command.entry.index) }, () => describeCommand(definition, command));
  }
}
