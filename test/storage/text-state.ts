import { bootstrapConfiguration } from '../../src/core/configuration.ts';
import type { PersistentState } from '../../src/core/types.ts';
import { crc32c } from '../../src/encoding/crc32c.ts';
import type { GroupId } from '../../src/ids.ts';
import type { Database } from '../../src/storage/database.ts';
import { type SnapshotReader, writeMember } from '../../src/storage/new-member.ts';
import { group, record } from './fixtures.ts';

const bytesOf = (text: string): Uint8Array => new TextEncoder().encode(text);

/** Returns a member's state that has `text` in its snapshot and in its log. */
export function stateWith(text: string): { readonly state: PersistentState; readonly read: SnapshotReader } {
  const data = bytesOf(text);
  const start = { index: 1, term: 1, configuration: bootstrapConfiguration([record(group).member]) };
  return {
    state: {
      hardState: { term: 1, vote: null, commit: 2 },
      start,
      snapshot: { ...start, id: 'first', bytes: data.length, checksum: crc32c(data) },
      entries: [{ index: 2, term: 1, kind: 'command', data }],
    },
    read: (offset, length) => Promise.resolve(data.slice(offset, offset + length)),
  };
}

/** Writes a store that has `text` in its snapshot and its log, and `queued` in its outbox. */
export function writeText(database: Database, store: GroupId, text: string, queued: string = text): Promise<void> {
  const { state, read } = stateWith(text);
  const commands = [{ number: 1, time: 0, expires: null, payload: bytesOf(queued) }];
  return writeMember(database, store, state, read, { placement: null, commands });
}
