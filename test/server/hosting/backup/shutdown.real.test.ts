/** What the backup folder has after a graceful shutdown. */
import { expect, test, vi } from 'vitest';
import { BackupFolder } from '../../../../src/server/hosting/backup/backup-folder.ts';
import { backupFolderOf } from '../../../../src/server/namespaces/backup-layout.ts';
import { diskFiles } from '../../../../src/server/node/disk-files.ts';
import { NodeServer } from '../../../../src/server/node/node-server.ts';
import { mount, polling } from '../../mounted.ts';
import { board } from '../../namespaces/account-fixture.ts';
import { temporaryFolder } from '../fixture.ts';

test.each([
  ['is still reading', () => new Promise<never>(() => undefined)],
  ['has failed to read', () => Promise.reject(new Error('IO error'))],
])("saves the latest permissions although the periodic save %s the group's record", async (_, faultyRead) => {
  const directory = temporaryFolder();
  const { flotilla } = await mount({ backup: { directory } });
  const group = await flotilla.open(board);
  const folder = new BackupFolder(diskFiles, backupFolderOf(directory, board.name));
  await expect.poll(async () => (await folder.manifest(group.id))?.stores, polling).toHaveLength(1);
  if (!(flotilla instanceof NodeServer)) throw new Error('not a server in Node');
  const { database } = flotilla.namespaces.find(board.name)?.core.deps ?? expect.fail();
  const read = database.group.bind(database);
  let hasFaulted = false;
  vi.spyOn(database, 'group').mockImplementation((id) => {
    // The updates of the manifest read the record too.
    if (hasFaulted || !String(new Error().stack).includes('saveCheckpoint')) return read(id);
    hasFaulted = true;
    return faultyRead();
  });
  const before = group.status().member.commit;
  await group.invites.create();
  await expect.poll(() => hasFaulted, polling).toBe(true);
  await flotilla.close();
  expect((await folder.manifest(group.id))?.checkpoint?.index).toBeGreaterThan(before);
});
