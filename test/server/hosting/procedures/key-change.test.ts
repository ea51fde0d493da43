/** The change of a database's host key, with a crash at each write. */
import { expect, test, vi } from 'vitest';
import { RaftError } from '../../../../src/errors.ts';
import { identityOf, makeKeyBytes } from '../../../../src/identity/host-keys.ts';
import { hostOf } from '../../../../src/ids.ts';
import { textOfKey } from '../../../../src/server/hosting/catalog/server-keys.ts';
import { beginKeyChange, finishKeyChange, hostKeysOf } from '../../../../src/server/hosting/procedures/key-change.ts';
import { readStore } from '../../../../src/server/hosting/recovery/store-replay.ts';
import { addEmptyGroup, addGroup, groupId, openDatabase, openIndex } from '../fixture.ts';

const noProblem = (subject: string): void => expect.unreachable(subject);

test('P43 a key change that fails at any write is finished by the next opening, and keeps the log', async () => {
  const bytes = await makeKeyBytes();
  const { host } = await identityOf(bytes);
  let hasFailed = true;
  let allowed = 0;
  for (; hasFailed; allowed++) {
    const database = await openDatabase();
    const former = database.host;
    const id = await addGroup(database);
    await addEmptyGroup(database, groupId('e'));
    const stored = async () => {
      const record = (await database.group(id)) ?? expect.unreachable('the group is gone');
      return { host: hostOf(record.member), entries: (await readStore(database, record))?.state.entries };
    };
    const { entries } = await stored();
    const index = await openIndex(database);
    expect(await beginKeyChange(database, index, [textOfKey(bytes)])).toBe(true);

    const { connection } = database;
    const write = connection.write.bind(connection);
    let left = allowed;
    const crash = vi.spyOn(connection, 'write');
    crash.mockImplementation((...given) => (left-- > 0 ? write(...given) : Promise.reject(new Error('crashed'))));
    await finishKeyChange(database, index, noProblem).catch(() => undefined);
    hasFailed = left < 0;
    crash.mockRestore();

    const reopened = await openIndex(database);
    await finishKeyChange(database, reopened, noProblem);
    expect(database.host).toBe(host);
    expect(await stored()).toEqual({ host, entries });
    expect(await reopened.all()).toMatchObject([[id, { restore: 'imported' }]]);
    expect(reopened.formerKeys).toMatchObject({ next: null, identities: [{ host: former }] });
  }
  expect(allowed).toBeGreaterThan(5);
});

test('P43 a backup with a former key, or without any, changes no key', async () => {
  const database = await openDatabase();
  const index = await openIndex(database);
  const first = await hostKeysOf(database, index);
  const second = textOfKey(await makeKeyBytes());
  await beginKeyChange(database, index, [second]);
  await finishKeyChange(database, index, noProblem);
  for (const keys of [first, [second], []]) expect(await beginKeyChange(database, index, keys)).toBe(false);
  expect(await hostKeysOf(database, index)).toEqual([second, ...first]);
});

test('P43 a backup with the current key adds its former keys', async () => {
  const database = await openDatabase();
  const index = await openIndex(database);
  const keys = [...(await hostKeysOf(database, index)), textOfKey(await makeKeyBytes())];
  expect(await beginKeyChange(database, index, keys)).toBe(false);
  expect(await hostKeysOf(database, await openIndex(database))).toEqual(keys);
});

test.each([
  ['skips a damaged group', new RaftError('STORAGE_CORRUPT', 'damaged'), true],
  ['stays unfinished if a group cannot be read', new RaftError('STORAGE_FAILED', 'no disk'), false],
])('P43 a key change %s', async (_, error, isFinished) => {
  const database = await openDatabase();
  await addEmptyGroup(database, groupId('e'));
  const index = await openIndex(database);
  await beginKeyChange(database, index, [textOfKey(await makeKeyBytes())]);
  vi.spyOn(database, 'group').mockRejectedValueOnce(error);
  const [{ status }] = await Promise.allSettled([finishKeyChange(database, index, () => undefined)]);
  expect([status === 'fulfilled', index.formerKeys.next === null]).toEqual([isFinished, isFinished]);
});
