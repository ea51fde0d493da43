/**
 * What a member still sends to a browser that was removed from the group (P16). The link stays open for a moment: the
 * browser has to learn of its removal, and the group may need its vote to commit the configuration without it.
 */
import type { Index } from '../../../core/types.ts';
import type { GroupMessage } from '../../../transport/messages.ts';

export interface RemovedPeer {
  /** The index of the log entry that removed the browser. */
  readonly removedAt: Index;
  readonly isVoter: boolean;
}

/**
 * Returns the part of a message that a removed browser may receive, or null if it must not be sent. A voter receives
 * the leader's log unchanged, because it must be able to acknowledge it. The leader appends no commands until that
 * voter is demoted.
 */
export function forRemovedPeer(message: GroupMessage, { removedAt, isVoter }: RemovedPeer): GroupMessage | null {
  if (message.kind === 'InstallSnapshot') return isVoter ? message : null;
  if (message.kind === 'AppendEntries' && isVoter) return message;
  if (message.kind === 'AppendEntries' || message.kind === 'CommittedEntries') {
    const end = message.entries.findIndex(({ kind, index }) => kind === 'command' && index > removedAt);
    if (end === -1) return message;
    return end === 0 ? null : { ...message, entries: message.entries.slice(0, end) };
  }
  return withheld.has(message.kind) ? null : message;
}

const withheld: ReadonlySet<GroupMessage['kind']> = new Set([
  'CommittedSnapshot',
  'SnapshotCopy',
  'LogPart',
  'Propose',
  'Presence',
  'PresenceRoute',
  'RelayedPresence',
  'PageVersions',
  'Rooms',
]);
