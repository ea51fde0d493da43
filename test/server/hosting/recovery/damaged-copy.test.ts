/** `--restore` repairs a copy whose snapshot is too damaged to load. */
import { join } from 'node:path';
import { expect, test, vi } from 'vitest';
import { writeStore } from '../../../../src/cli/store-export.ts';
import { lastIndexOf, readStore } from '../../../../src/server/hosting/recovery/store-replay.ts';
import { list } from '../../../host/tabs.ts';
import { openCore, openDatabase, temporaryFolder, withHost } from '../fixture.ts';

test.each([
  ['keeps a log that the backup reaches', 1, false],
  ['reports a log that the backup does not reach', 0, true],
])('a restore over a damaged snapshot %s', async (_name, trailingEntries, isLost) => {
  const database = await openDatabase();
  const file = join(temporaryFolder(), 'backup.flotilla');
  const { id, last } = await withHost(database, async (host) => {
    const group = await host.create(list, null, { snapshots: { trailingEntries } });
    await group.propose('in the backup');
    await group.snapshot();
    await writeStore(database, group.id, file);
    await group.propose('in the snapshot');
    await group.snapshot();
    await group.propose('in the log');
    return { id: group.id, last: group.status().member.lastIndex };
  });
  const chunks = await database.connection.read((level) => level.keys({ gte: 'chunks!', lt: 'chunks!~' }).all());
  await database.connection.write(chunks.map((key) => ({ type: 'del', key })));
  const logProblem = vi.fn<(subject: string, advice: string | null) => void>();
  const core = await openCore(database, { logProblem });
  expect((await core.restore(file)).report).toContain('was restored');
  expect(await database.inspect()).toMatchObject([{ problems: [] }]);
  const stored = await readStore(database, (await database.group(id)) ?? expect.unreachable());
  expect(stored && lastIndexOf(stored)).toBe(isLost ? last - 2 : last);
  expect(logProblem.mock.calls.some(([subject]) => subject.startsWith('damaged copy'))).toBe(isLost);
});
