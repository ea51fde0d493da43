/** When the name of a namespace may stand in for the name of a room, which is a secret. */
import { expect, onTestFinished, test, vi } from 'vitest';
import { makeIdentity } from '../../../src/identity/host-keys.ts';
import { openRoom } from '../../../src/node/index.ts';
import { MemoryDatabase } from '../../../src/storage/memory.ts';
import { list } from '../../host/tabs.ts';
import { mount } from '../mounted.ts';

const common = { machine: list, storage: 'memory' } as const;
const refusal = { code: 'INVALID_ARGUMENT', message: expect.stringContaining("name: 'board'") as string };

test('without `authorize`, a room needs a name or a password, and nothing is created', async () => {
  const { flotilla } = await mount();
  const options = { ...common, server: flotilla.address('board') };
  await expect(openRoom(options)).rejects.toMatchObject(refusal);
  expect(await flotilla.groups()).toEqual([]);
  await using group = await openRoom({ ...options, password: 'sesame' });
  expect(await group.propose('milk')).toBe(1);
});

test('the room is also refused if the first request to the server fails', async () => {
  const { flotilla } = await mount();
  const fetched = vi.spyOn(globalThis, 'fetch').mockRejectedValueOnce(new TypeError('the network is down'));
  onTestFinished(() => fetched.mockRestore());
  await expect(openRoom({ ...common, server: flotilla.address('board') })).rejects.toMatchObject(refusal);
  expect(await flotilla.groups()).toEqual([]);
});

test('a room under the default name opens where it is stored, and elsewhere with that name', async () => {
  const guarded = await mount({ authorize: () => true });
  const server = guarded.flotilla.address('board');
  const stored = { machine: list, server, database: new MemoryDatabase(await makeIdentity()) };
  const first = await openRoom(stored);
  await first.propose('milk');
  first.close();

  await guarded.restart({});
  await using again = await openRoom(stored);
  await expect(openRoom({ ...common, server })).rejects.toMatchObject(refusal);
  await using named = await openRoom({ ...common, server, name: 'board' });
  await named.barrier();
  expect([again.id, named.id, named.state]).toEqual([first.id, first.id, ['milk']]);
});
