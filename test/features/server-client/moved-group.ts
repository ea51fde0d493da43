/** The steps of docs/server/moving.md with a real server, through the public API for Node. */
import { expect } from 'vitest';
import type { SignalingMove } from '../../../src/host/opening-options.ts';
import { createGroup, joinGroup } from '../../../src/node/index.ts';
import { list as machine } from '../../server/edge/machines.ts';
import { temporaryFolder } from '../../server/hosting/fixture.ts';
import { removeServer } from './moving-guide.ts';

interface StoredGroup {
  readonly invite: string;
  readonly directory: string;
}

const slow = { timeout: 30_000 };

/** Creates a hosted group with the item `before`, removes its server, and closes it. */
export async function leaveServer(server: string): Promise<StoredGroup> {
  const directory = temporaryFolder();
  await using group = await createGroup({ machine, server, directory });
  await group.propose('before');
  removeServer(group);
  await expect.poll(() => group.members.list, slow).toEqual([{ id: group.memberId, kind: 'voter' }]);
  await group.barrier();
  return { invite: group.invite, directory };
}

/** Moves a group, and expects that a newcomer with the old link can then write while nobody else is online. */
export async function expectHostedAfter({ invite, directory }: StoredGroup, move: SignalingMove): Promise<void> {
  const options = { machine, invite, server: move.to, movedSignaling: move };
  {
    await using moved = await joinGroup({ ...options, directory });
    await expect.poll(() => moved.status().server?.isHosted, slow).toBe(true);
  }
  await using newcomer = await joinGroup({ ...options, storage: 'memory' });
  await newcomer.propose('after');
  expect(newcomer.state).toEqual(['before', 'after']);
}
