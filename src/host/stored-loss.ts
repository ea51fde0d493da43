/** Decides from a store alone whether deleting it could lose commands, or a needed vote. Used by `signOut`. */
import { configurationIn, isVoter, membersOf } from '../core/configuration.ts';
import type { Entry, NodeId, PersistentState } from '../core/types.ts';
import { serverKeyOf } from '../identity/invite.ts';
import { decodeHeader } from '../machine/log-command.ts';
import { outboxStore, type SharedDatabase } from '../storage/cross-tab-database.ts';
import { type Database, type GroupRecord, storeOf } from '../storage/database.ts';
import { RecordDatabase } from '../storage/record-storage.ts';
import type { Placement } from '../storage/storage.ts';
import { StoredState } from '../storage/stored-state.ts';
import type { Loss } from './signing-out.ts';

/** Returns whether an entry is the last command that an outbox has sent. */
function isLastSent(entry: Entry, { session, next }: Placement): boolean {
  if (entry.kind !== 'command') return false;
  try {
    const header = decodeHeader(entry.data);
    return header.session === session && header.sequence === next - 1;
  } catch {
    // The apply loop ignores a malformed entry too.
    return false;
  }
}

/** A tab that closes right after an outcome leaves that command in its outbox, so this also looks at the log. */
async function hasUnsent(database: Database, record: GroupRecord): Promise<boolean> {
  const { group } = record;
  if ((await database.waiting(group, storeOf(record))) === 0) return false;
  if (!(database instanceof RecordDatabase)) return true;
  const entries = (await database.committed(storeOf(record)))?.state.entries ?? [];
  const numbers = (await (database as Partial<SharedDatabase>).outboxes?.(group)) ?? [];
  for (const store of [storeOf(record), ...numbers.map((number) => outboxStore(group, number))]) {
    const stored = new StoredState();
    stored.load(await database.records(store).read(), Number.MAX_SAFE_INTEGER);
    const { placement, commands } = stored.outbox.loaded;
    if (commands.length === 0) continue;
    if (placement === null || commands.some(({ number }) => number > placement.last)) return true;
    if (!entries.some((entry) => isLastSent(entry, placement))) return true;
  }
  return false;
}

/** @param log null if the store is empty, and undefined if the database cannot read it */
function isOnlyCopy(record: GroupRecord, log: { readonly state: PersistentState } | null | undefined): boolean {
  const seen = Object.values(record.seen ?? {});
  const otherDisks = seen.filter(({ isSameBrowser, kept }) => !isSameBrowser && kept !== -1);
  if (log === null) return false;
  if (log === undefined) return otherDisks.length === 0;
  const { hardState, start, entries } = log.state;
  if (hardState.vote !== record.member) {
    // Another member has led last, and a leader has every committed command.
    if (seen.length > 0) return otherDisks.length === 0;
    // The member has yet to join, unless it was imported as a group of its own.
    return start.configuration.voters.includes(record.member);
  }
  // A leader can commit alone, as the only voter or as one of two (W1).
  const lastCommand = entries.filter(({ kind }) => kind === 'command').at(-1) ?? start;
  return otherDisks.every(({ kept = -1 }) => kept < lastCommand.index);
}

/** Returns whether the members in other browsers cannot elect a leader without this one. */
function hasNeededVote({ member, seen = {}, signaling, isCopy, keys }: GroupRecord, state: PersistentState): boolean {
  if (serverKeyOf(signaling) !== null || isCopy === true || keys?.isOut === true) return false;
  const configuration = configurationIn(state);
  const isLocal = (id: NodeId): boolean => id === member || seen[id]?.isSameBrowser === true;
  if (!isVoter(configuration, member) || membersOf(configuration).every(isLocal)) return false;
  return configuration.voters.every(isLocal) || state.hardState.mayLeadAlone === true;
}

/** @throws RaftError STORAGE_FAILED, STORAGE_CORRUPT */
export async function storedLoss(database: Database, record: GroupRecord): Promise<Loss | null> {
  const { group, origin, retainedLogs = [] } = record;
  if (await hasUnsent(database, record)) return { code: 'UNSENT_COMMANDS', group };
  // A retained log may have commands that a recovery has dropped.
  const isRetained = origin !== undefined || retainedLogs.length > 0;
  const log = await database.wholeLog?.(storeOf(record));
  if (isRetained || isOnlyCopy(record, log)) return { code: 'ONLY_COPY', group };
  return log && hasNeededVote(record, log.state) ? { code: 'ONLY_COPY', group, vote: 'needed' } : null;
}
