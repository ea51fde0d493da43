/** Mutants of the session table. Only runs in which sessions expire can catch them. */
import { ByteReader } from '../../../src/encoding/byte-fields.ts';
import type { SessionId } from '../../../src/machine/log/log-command.ts';
import { type SequenceCheck, Sessions } from '../../../src/machine/apply/sessions.ts';
import type { Mutant } from './mutant.ts';

/** Bug: the first command of an expired session is applied again when it is retried. */
class BeginsAgain extends Sessions {
  override checkSequence(session: SessionId, sequence: number): SequenceCheck {
    const turn = super.checkSequence(session, sequence);
    return turn.kind === 'forgotten' && sequence === 1 ? { kind: 'next' } : turn;
  }
}

/** Bug: a member that missed part of the log does not learn that its session has expired. */
class KeepsForgettingSecret extends Sessions {
  override isForgotten(): boolean {
    return false;
  }

  override checkSequence(session: SessionId, sequence: number): SequenceCheck {
    return super.isForgotten(session) ? { kind: 'forgotten' } : super.checkSequence(session, sequence);
  }
}

/** Bug: a snapshot loses the first field of the session table, which records which sessions may have expired. */
class ForgetsWhatWasForgotten extends Sessions {
  override encode(): Uint8Array {
    const fields = new ByteReader(super.encode());
    fields.integer();
    return Uint8Array.of(0, ...fields.rest());
  }
}

export const mutantsOfSessions: readonly Mutant[] = [
  {
    name: 'forgotten-session-begins-again',
    breaks: 'C3',
    bug: 'the first command of a forgotten session takes effect again when it is repeated',
    createSessions: (limits) => new BeginsAgain(limits),
  },
  {
    name: 'forgotten-session-kept-secret',
    breaks: 'C3',
    bug: 'a member that missed the outcome of a command proposes it again when its session is forgotten',
    createSessions: (limits) => new KeepsForgettingSecret(limits),
  },
  {
    name: 'forgotten-sessions-not-in-snapshot',
    breaks: 'C3',
    bug: 'a snapshot does not say which sessions may have been forgotten',
    createSessions: (limits) => new ForgetsWhatWasForgotten(limits),
  },
];
