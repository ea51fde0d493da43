/**
 * Decides what a member withholds because it does not know the group's current permissions (C29).
 *
 * A halted member's permissions end at its halt, and code without `may` has none. Its configuration stays current,
 * though, and a leader adds only admitted browsers to that, and takes removed ones out. In a group with access control,
 * it therefore sends data only to the browsers in its configuration. The others wait for a working member.
 */
import { membersOf } from '../core/configuration.ts';
import type { Raft } from '../core/raft.ts';
import type { Entry, Index, NodeId } from '../core/types.ts';
import { haveSameHost } from '../ids.ts';
import { isAccessControlEntry } from '../machine/log/entries.ts';
import type { GroupMessage } from '../transport/messages.ts';

export interface SendingMember {
  readonly id: NodeId;
  readonly raft: Pick<Raft, 'isCaretaker' | 'configuration' | 'appliedIndex' | 'commit' | 'entryAt'>;
  readonly machine: { readonly mayHaveAccessControl: boolean };
}

/** The messages with the group's data that can go to a replica outside the configuration. */
const dataKinds: ReadonlySet<GroupMessage['kind']> = new Set([
  'CommittedEntries',
  'CommittedSnapshot',
  'SnapshotCopy',
  'LogPart',
  'Propose',
  'Presence',
  'Rooms',
]);

/** Returns whether `message` must not be sent to the replica `to` now. The core retries at its next tick. */
export function isWithheld({ id, raft, machine }: SendingMember, message: GroupMessage, to: NodeId): boolean {
  if (!dataKinds.has(message.kind) || haveSameHost(id, to)) return false;
  const isListed = (): boolean => membersOf(raft.configuration).some((member) => haveSameHost(member, to));
  // A member that is catching up passes entries on before it applies them, so it looks ahead.
  const end = lastIndexIn(message, raft);
  const isStale = machine.mayHaveAccessControl ? raft.isCaretaker : hasUnapplied(raft, end, isAccessControlEntry);
  if (isStale) return !isListed() || hasUnapplied(raft, end, ({ kind }) => kind === 'configuration');
  // A snapshot that is not restored yet can contain any change of the permissions.
  const isRestoring = end > raft.appliedIndex && raft.entryAt(raft.appliedIndex + 1) === undefined;
  return isRestoring && !isListed();
}

/** Returns the last committed index whose content a message reveals; 0 if it has nothing from the log. */
function lastIndexIn(message: GroupMessage, { commit }: SendingMember['raft']): Index {
  if (message.kind === 'CommittedEntries') return message.entries.at(-1)?.index ?? 0;
  if (message.kind === 'CommittedSnapshot') return message.snapshot.index;
  return message.kind === 'LogPart' || message.kind === 'SnapshotCopy' ? commit : 0;
}

function hasUnapplied(raft: SendingMember['raft'], end: Index, matches: (entry: Entry) => boolean): boolean {
  for (let index = end; index > raft.appliedIndex; index--) {
    const entry = raft.entryAt(index);
    if (entry === undefined) return false;
    if (matches(entry)) return true;
  }
  return false;
}
