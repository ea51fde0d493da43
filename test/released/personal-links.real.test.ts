/**
 * Node members use personal links in a group whose owner and server run the previous release.
 *
 * @module-tag full
 */
import { expect, test } from 'vitest';
import { personalLinks } from '../../src/node/index.ts';
import { freshDirectory, ServerProcess } from '../cli/server-process.ts';
import { closedAfterTest, today } from './proxied-server.ts';
import { released, releasedCli } from './released-code.ts';
import type { Package } from './released-package.ts';
import { signedNotesBy } from './server-groups.ts';

const optionsOf = (build: Package) => ({ machine: signedNotesBy(build.defineMachine), storage: 'memory' as const });

async function joinWith(build: Package, invite: string) {
  const machine = signedNotesBy(build.defineMachine);
  return closedAfterTest(build.joinGroup({ machine, invite, directory: freshDirectory() }));
}

test('a user returns by her link in a released page, and replaces it there', { timeout: 90_000 }, async () => {
  const server = await ServerProcess.startWith(releasedCli, freshDirectory());
  const owner = await closedAfterTest(released.createGroup({ ...optionsOf(released), server: server.address }));
  const first = await joinWith(today, owner.invite);
  const { link } = await personalLinks(first).create();

  const second = await joinWith(released, link);
  await second.propose('back');
  const { device } = await released.personalLinks(second).create();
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
  await expect(joinWith(today, link)).rejects.toThrow('This personal link was replaced');
});
