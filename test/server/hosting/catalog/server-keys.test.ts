/** Key files in a backup folder may be empty, damaged or those of another server. */
import { readdirSync, readFileSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { expect, test } from 'vitest';
import { hostIdOf, makeKeyBytes } from '../../../../src/identity/host-keys.ts';
import { makeServerKey } from '../../../../src/features/server-client/server-public-key.ts';
import { diskFiles } from '../../../../src/server/node/disk-files.ts';
import { adoptHostKey, backedUpServerKey, backUpKeys } from '../../../../src/server/hosting/catalog/server-keys.ts';
import { addEmptyGroup, groupId, openCore, openDatabase, temporaryFolder } from '../fixture.ts';

const serverKey = await makeServerKey();
const otherServerKey = await makeServerKey();
const hostKey = await makeKeyBytes();
const otherHostKey = await makeKeyBytes();

const contentOf = (folder: string): Record<string, string> =>
  Object.fromEntries(readdirSync(folder).map((name) => [name, readFileSync(join(folder, name), 'utf8')]));

async function folderWithKeys(): Promise<string> {
  const folder = temporaryFolder();
  expect(await backUpKeys(diskFiles, folder, serverKey, hostKey)).toEqual({ isForeign: false, replaced: [] });
  return folder;
}

test.each([
  ['both keys', otherServerKey, otherHostKey],
  ['the server key', otherServerKey, hostKey],
  ['the host key', serverKey, otherHostKey],
])('a server that differs in %s stores its keys beside those in the folder', async (_, server, host) => {
  const folder = await folderWithKeys();
  const before = contentOf(folder);
  expect(await backUpKeys(diskFiles, folder, server, host)).toEqual({ isForeign: true, replaced: [] });
  expect(contentOf(folder)).toMatchObject(before);
  const added = Object.entries(contentOf(folder)).filter(([name]) => !(name in before));
  expect(added.map(([, text]) => text).join()).toContain(server.privateKey);
  expect(added.map(([, text]) => text).join()).toContain(Buffer.from(host.privateKey).toString('base64url'));
});

const damages = [
  ['empty', ''],
  ['truncated', JSON.stringify(serverKey).slice(0, 60)],
  ['null', 'null'],
  ['mismatched', JSON.stringify({ ...serverKey, privateKey: otherServerKey.privateKey })],
] as const;

for (const name of ['server-key.json', 'host-key.json']) {
  test.each(damages)(`replaces a ${name} that is %s, and keeps its content`, async (_, text) => {
    const folder = await folderWithKeys();
    const intact = contentOf(folder);
    const path = join(folder, name);
    writeFileSync(path, text);
    expect(await backUpKeys(diskFiles, folder, serverKey, hostKey)).toEqual({ isForeign: false, replaced: [path] });
    expect(contentOf(folder)).toEqual({ ...intact, ...(text !== '' && { [`${name}.damaged`]: text }) });
  });

  test(`a new server does not start with a damaged ${name}, and takes the key once it is repaired`, async () => {
    const directory = await folderWithKeys();
    const database = await openDatabase();
    const backups = { directory, everyMs: 1000, kept: 1 };
    const intact = readFileSync(join(directory, name));
    writeFileSync(join(directory, name), '');
    await expect(openCore(database, { backups })).rejects.toMatchObject({ code: 'INVALID_ARGUMENT' });
    writeFileSync(join(directory, name), intact);
    expect((await openCore(database, { backups })).key).toEqual(serverKey);
    expect(database.host).toBe(await hostIdOf(hostKey.publicKey));
  });
}

test('a folder without keys has no server key', async () => {
  expect(await backedUpServerKey(diskFiles, temporaryFolder())).toBeNull();
});

test('a database that has members keeps its host key', async () => {
  const database = await openDatabase();
  await addEmptyGroup(database, groupId('A'));
  const own = await database.hostKey();
  await adoptHostKey(database, diskFiles, await folderWithKeys());
  expect(await database.hostKey()).toEqual(own);
});
