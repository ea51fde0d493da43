/** What a member retains of its store when the group is force-recovered from it (`recover`). */
import { expect, test, vi } from 'vitest';
import { bootstrapConfiguration } from '../../../src/core/configuration.ts';
import { encodeConfiguration } from '../../../src/core/configuration.ts';
import type { Configuration, Entry, NodeId, PersistentState } from '../../../src/core/types.ts';
import { crc32c } from '../../../src/encoding/crc32c.ts';
import { RaftError } from '../../../src/errors.ts';
import { makeIdentity } from '../../../src/identity/host-keys.ts';
import { type GroupRecord, storeOf } from '../../../src/storage/database.ts';
import { MemoryDatabase } from '../../../src/storage/memory.ts';
import { forceNewGeneration } from '../../../src/features/recovery/new-generation.ts';
import { writeMember } from '../../../src/storage/new-member.ts';
import { range, Store } from '../../../toolkit/testing/acceptance.ts';
import { group, record } from '../../storage/fixtures.ts';

const banning = (banned: string): Configuration => ({
  ...bootstrapConfiguration(['a', 'b'] as NodeId[]),
  banned: [banned],
});

const change = (index: number, banned: string): Entry => ({
  index,
  term: 2,
  kind: 'configuration',
  data: encodeConfiguration(banning(banned)),
});

const hardState = { term: 5, vote: 'b' as NodeId, commit: 4 };
const start = { index: 0, term: 0, configuration: banning('x') };
const data = Uint8Array.of(1, 2, 3);
const snapshot = {
  index: 4,
  term: 1,
  configuration: banning('y'),
  id: 's',
  bytes: data.byteLength,
  checksum: crc32c(data),
};
const outbox = {
  placement: { session: 's@1', next: 3, last: 2 },
  commands: [{ number: 2, time: 5, expires: null, payload: data }],
};

test.each<[string, string, PersistentState]>([
  ['the founding configuration', 'x', { hardState, start, snapshot: null, entries: range(1, 6, 1) }],
  ['a snapshot', 'y', { hardState, start: { ...start, index: 3, term: 1 }, snapshot, entries: range(4, 6, 1) }],
  [
    'the last change',
    'z',
    { hardState, start, snapshot: null, entries: [...range(1, 4, 1), change(5, 'y'), change(6, 'z')] },
  ],
])(
  'M21 a forced recovery retains the log, snapshot and outbox of the member, and the bans from %s',
  async (_, banned, state) => {
    const database = new MemoryDatabase(await makeIdentity());
    let drawn = 0;
    const random = (length: number): Uint8Array => new Uint8Array(length).fill(++drawn);
    const contentOf = async (of: GroupRecord): Promise<unknown> => {
      const store = await Store.open(() => Promise.resolve(database.storage(storeOf(of))));
      const bytes = store.state?.snapshot && (await store.read(store.state.snapshot, 0, data.byteLength));
      return { ...store.state, outbox: store.storage.outbox, bytes };
    };
    await database.addGroup(record(group));
    await writeMember(database, group, state, () => Promise.resolve(data), outbox);
    for (let time = 0; time < 3; time++) {
      const before = (await database.group(group)) ?? expect.fail();
      const content = await contentOf(before);
      vi.spyOn(database, 'updateGroup').mockRejectedValueOnce(new RaftError('STORAGE_FAILED', 'the disk is gone'));
      await expect(forceNewGeneration(database, before, random)).rejects.toMatchObject({ code: 'STORAGE_FAILED' });
      expect(await contentOf(before)).toEqual(content);

      await forceNewGeneration(database, before, random);
      const { member, generation, ...renewed } = (await database.group(group)) ?? expect.fail();
      const { index, term } = state.entries.at(-1) ?? expect.fail();
      expect(generation).toEqual([...(before.generation ?? []), { id: expect.any(String) as string, index, term }]);
      const configuration = { ...bootstrapConfiguration([member]), banned: [banned] };
      expect(await contentOf({ member, ...renewed })).toEqual({
        hardState: { term: hardState.term, vote: null, commit: index },
        start: { ...state.start, configuration },
        snapshot: state.snapshot && { ...state.snapshot, configuration },
        entries: state.entries.map((entry) =>
          entry.kind === 'configuration' ? { ...entry, kind: 'empty', data: new Uint8Array(0) } : entry,
        ),
        outbox,
        bytes: state.snapshot && data,
      });
    }
  },
);
