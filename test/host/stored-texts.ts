/** Searches what a host has stored of all its groups and copies. */
import type { Group } from '../../src/group/group.ts';
import { contextOf } from '../../src/host/feature-context.ts';
import type { SharedDatabase } from '../../src/storage/cross-tab-database.ts';
import { storeOf } from '../../src/storage/database.ts';
import { findTexts, type RawRow } from '../storage/raw-search.ts';

/** Resolves with those of `texts` that a log or a newest snapshot of the group's host has. */
export async function storedTexts<State, Command, Result>(
  group: Group<State, Command, Result>,
  texts: readonly string[],
): Promise<string[]> {
  const { database } = contextOf(group).platform;
  const rows: RawRow[] = [];
  for (const record of await database.groups()) {
    const log = await (database as Partial<SharedDatabase>).committed?.(storeOf(record));
    if (log)
      rows.push([record.group, [log.state, log.state.snapshot && (await log.read(0, log.state.snapshot.bytes))]]);
  }
  return [...new Set(findTexts(rows, texts).map(({ text }) => text))];
}
