/** P14: a browser forces a recovery, and the server's side enables access control before the two meet. */
import { expect, test } from 'vitest';
import { forceNewGeneration } from '../../../../src/features/recovery/new-generation.ts';
import { randomBytes } from '../../../../src/identity/crypto.ts';
import { makeIdentity } from '../../../../src/identity/host-keys.ts';
import { defineMachine } from '../../../../src/machine/define/reducer.ts';
import { MemoryDatabase } from '../../../../src/storage/memory.ts';
import { visitor } from '../../../cli/server-process.ts';
import { mount, polling } from '../../mounted.ts';

const rules = {
  name: 'notes',
  initial: [] as readonly string[],
  apply: (state: readonly string[], text: string) => ({ state: [...state, text], result: null }),
};
const before = defineMachine(rules);
const after = defineMachine({ ...rules, version: 2, may: 'editor', previous: before });

test('P14 the server and the browser report a recovery that the server cannot verify, and keep their data', async () => {
  const { flotilla, log } = await mount();
  const created = await flotilla.open({ name: 'board', machine: before });
  const { id, invite } = created;
  const database = new MemoryDatabase(await makeIdentity());
  const host = await visitor(database);
  await (await host.join(before, invite)).propose('shared');
  host.close();
  created.close();
  const backend = await flotilla.open({ name: 'board', machine: after });
  await backend.upgrade();
  await backend.propose('on the server');
  await forceNewGeneration(database, (await database.group(id)) ?? expect.fail(), randomBytes);

  const recovered = await (await visitor(database)).join(before, invite);
  const conflict = new Promise((resolve) => recovered.on('conflict', resolve));
  await recovered.propose('in the browser');
  const advice = () => log.find(({ subject }) => subject === `conflict of group ${id}`)?.problem;
  await expect.poll(advice, polling).toContain('forgetGroup');
  expect(await conflict).toMatchObject({ code: 'RECOVERED_TWICE' });
  await backend.propose('afterwards');
  expect(backend.state).toEqual(['shared', 'on the server', 'afterwards']);
  expect(recovered.state).toEqual(['shared', 'in the browser']);
}, 60_000);
