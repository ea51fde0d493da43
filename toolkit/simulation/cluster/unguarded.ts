/**
 * Disables the assertions with which a member detects a broken rule and stops, so that a demonstration can show the
 * resulting damage. Until a rule is broken, a run is identical with and without these assertions.
 */
import type { Raft } from '../../../src/core/raft.ts';
import type { Rules } from '../../../src/core/safety-rules.ts';
import type { MemberMessage } from '../../../src/transport/messages.ts';

const yes = (): boolean => true;

export function unguardedRules(rules: Rules): Rules {
  let isOverwriting = false;
  return {
    ...rules,
    isLeaderOfTerm: yes,
    mayOverwrite: ({ conflict, commit }) => {
      isOverwriting = conflict <= commit;
      return true;
    },
    // Called right after `mayOverwrite`, for the same message.
    isKnownToAgree: (of) => {
      const isKnown = !isOverwriting && rules.isKnownToAgree(of);
      isOverwriting = false;
      return isKnown;
    },
  };
}

/** Strips the parts of a message that would let the member detect a violation. Returns null to drop the message. */
export function unguardedMessage(message: MemberMessage, raft: Raft | null): MemberMessage | null {
  switch (message.kind) {
    case 'AppendEntries': {
      // Two leaders share a term: drop the message, so that neither notices.
      if (raft?.role === 'leader' && raft.term === message.term) return null;
      const { isHeld: _, ...append } = message;
      return append;
    }
    case 'Heartbeat':
      if (raft?.role === 'leader' && raft.term === message.term) return null;
      return raft === null ? message : { ...message, commit: Math.min(message.commit, raft.lastIndex) };
    case 'GroupDigest':
      return null;
    default:
      return message;
  }
}
