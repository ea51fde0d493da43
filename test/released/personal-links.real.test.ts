/**
 * Node members use personal links in a group whose owner and server run release 0.9.0.
 *
 * @module-tag full
 */
import { join } from 'node:path';
import { expect, test } from 'vitest';
import { personalLinks } from '../../src/node/index.ts';
import { freshDirectory, ServerProcess } from '../cli/server-process.ts';
import { closedAfterTest, today } from './proxied-server.ts';
import { importPackage, type Package, unpackModules } from './released-package.ts';
import { signedNotesBy } from './server-groups.ts';

const released = await importPackage('0f70c17e');

const optionsOf = (build: Package) => ({ machine: signedNotesBy(build.defineMachine), storage: 'memory' as const });

async function joinWith(build: Package, invite: string) {
  const machine = signedNotesBy(build.defineMachine);
  return closedAfterTest(build.joinGroup({ machine, invite, directory: freshDirectory() }));
}

test('a user returns by her link and replaces it, and 0.9.0 sees ordinary devices', { timeout: 90_000 }, async () => {
  const server = await ServerProcess.startWith(join(unpackModules('0f70c17e'), 'node/cli.js'), freshDirectory());
  const owner = await closedAfterTest(released.createGroup({ ...optionsOf(released), server: server.address }));
  const first = await joinWith(today, owner.invite);
  const { link } = await personalLinks(first).create();
  await expect(joinWith(released, link)).rejects.toMatchObject({ code: 'INVALID_INVITE' });

  const second = await joinWith(today, link);
  await second.propose('back');
  const { device } = await personalLinks(second).create();
  await owner.barrier();
  expect(owner.state).toEqual([{ by: first.me?.id, text: 'back' }]);
  expect(owner.users.list.find(({ id }) => id === first.me?.id)?.devices).toEqual([
    first.me?.device,
    second.me?.device,
    device,
  ]);

  owner.close();
  first.close();
  second.close();
  await expect(joinWith(today, link)).rejects.toThrow('This personal link no longer works');
});
