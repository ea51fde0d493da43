/** Finds the writes in a store or a log, whether or not its member knows that they are committed. */
import { configurationIn } from '../../src/core/configuration.ts';
import type { Entry } from '../../src/core/types.ts';
import { GroupGenerations } from '../../src/features/recovery/group-generations.ts';
import type { Group } from '../../src/group/group.ts';
import { LocalGroup } from '../../src/host/local-group.ts';
import type { Generation } from '../../src/identity/group-generation.ts';
import { isMerge } from '../../src/identity/rights-recovery.ts';
import type { GroupId } from '../../src/ids.ts';
import { bodyAt, decodeHeader, decodeLogCommand, isCommand } from '../../src/machine/log/log-command.ts';
import { SectionReader, sharedSections } from '../../src/machine/snapshot/snapshot-stream.ts';
import { StateReader } from '../../src/machine/snapshot/state-chunks.ts';
import type { LogOnlyGroup } from '../../src/server/hosting/groups/leadership.ts';
import { storedIn } from '../../src/storage/cross-tab-database.ts';
import { storeOf } from '../../src/storage/database.ts';
import { MemoryRecords, MemoryTables } from '../../src/storage/memory-records.ts';
import { idOf, idsIn, type Proposal, type State } from './application.ts';
import type { Browser } from './browser.ts';
import type { RerunWrite } from './model/reruns.ts';
import type { Receipt } from './model/losses.ts';

type AnyGroup = Group<State, Proposal, unknown> | LogOnlyGroup;

function writeIn({ kind, data }: Entry): number | null {
  if (kind !== 'command') return null;
  const { payload } = decodeLogCommand(data);
  // The library's own placeholders are commands without a body.
  const body = isCommand(payload) ? bodyAt(payload, 0) : null;
  return body === null || body.length === 0 ? null : idOf(body);
}

/** Returns a copy of a browser's store as it is now; an empty one if the browser does not have the group. */
export function diskOf({ stores }: Browser, group: GroupId): MemoryTables {
  const copy = new MemoryTables();
  const disk = stores.disks.get(storeOf(stores.groups.get(group) ?? { group }));
  for (const [key, record] of disk?.records ?? []) copy.records.set(key, record);
  return copy;
}

/** Returns the writes in the log of a store, and those that only its snapshot has. */
export async function writesOn(disk: MemoryTables): Promise<Record<'logged' | 'compacted', readonly number[]>> {
  const stored = await storedIn(new MemoryRecords(disk, 'strict'));
  const logged = stored?.state.entries.flatMap((entry) => writeIn(entry) ?? []) ?? [];
  const snapshot = stored?.state.snapshot ?? null;
  if (stored === null || snapshot === null) return { logged, compacted: [] };
  const stream = new SectionReader();
  stream.add(await stored.read(0, snapshot.bytes));
  const reader = new StateReader();
  for (const section of stream.sections.slice(sharedSections)) reader.add(section);
  return { logged, compacted: idsIn(reader.end() as State).filter((id) => !logged.includes(id)) };
}

/** Returns whether a store names any voter. That of a browser which has only begun to join does not. */
export async function hasConfiguration(disk: MemoryTables): Promise<boolean> {
  const stored = await storedIn(new MemoryRecords(disk, 'strict'));
  return stored !== null && configurationIn(stored.state).voters.length > 0;
}

function logOf(group: AnyGroup): readonly Entry[] {
  const { raft } = group.control.replica().member.components;
  return Array.from({ length: raft.lastIndex }, (_, i) => raft.entryAt(i + 1) ?? []).flat();
}

export const writesInLogOf = (group: AnyGroup): readonly number[] =>
  logOf(group).flatMap((entry) => writeIn(entry) ?? []);

/** Returns the writes that a member has. A server's snapshot shows them only through their sessions. */
export function writesOf(group: AnyGroup, receipts: readonly Receipt[]): ReadonlySet<number> {
  const { machine } = group.control.replica().member.components;
  const applied = receipts.filter(({ entry }) => entry !== null && machine.lastOf(entry.session) >= entry.sequence);
  return new Set([...applied.map(({ id }) => id), ...writesInLogOf(group)]);
}

/** Returns the ids of the recoveries that have led to a member's generation. */
export const recoveriesOf = (group: AnyGroup): readonly string[] => generationOf(group).map(({ id }) => id);

function generationOf(group: AnyGroup): Generation {
  const { owner } = group.control;
  if (!(owner instanceof LocalGroup)) throw new Error('the group has no host');
  const generations = owner.features.find((feature) => feature instanceof GroupGenerations);
  return generations?.current ?? [];
}

/** Returns the writes that the server's latest recovery has appended from another history. */
export function mergedWritesOf(group: LogOnlyGroup): readonly Omit<RerunWrite, 'author'>[] {
  const [merge, end] = generationOf(group).slice(-2);
  if (merge === undefined || end === undefined || !isMerge(merge.id)) return [];
  const appended = logOf(group).filter(({ index }) => index > merge.index && index <= end.index);
  return appended.flatMap((entry) => {
    const id = writeIn(entry);
    return id === null ? [] : { id, entry: decodeHeader(entry.data) };
  });
}

/** Describes a write that a member has just acknowledged. */
export function receiptOf(group: AnyGroup, id: number, author: string): Receipt {
  const entry = logOf(group).findLast((each) => writeIn(each) === id);
  const receipt = { id, author, recoveries: recoveriesOf(group) };
  if (entry === undefined) return { ...receipt, entry: null };
  const { session, sequence } = decodeHeader(entry.data);
  return { ...receipt, entry: { session, sequence } };
}
