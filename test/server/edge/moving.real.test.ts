/** Follows docs/server/moving.md to and from the hosting Worker, in workerd. */
import { resolve } from 'node:path';
import { expect, test } from 'vitest';
import { createGroup, joinGroup } from '../../../src/node/index.ts';
import { expectHostedAfter, leaveServer } from '../../features/server-client/moved-group.ts';
import { temporaryFolder } from '../hosting/fixture.ts';
import { startWorker, workerEntry } from './hosting.ts';
import { list as machine } from './machines.ts';
import { Workerd } from './workerd.ts';

const slow = { timeout: 60_000 };
const signalingEntry = (): string => workerEntry('', 'signalingWorker', resolve('src/server/edge/signaling/index.ts'));
const signalingAt = (workerd: Workerd): string => workerd.at('/signaling').replace('http', 'ws');

test('a group moves from signaling to a hosting Worker at another address', slow, async () => {
  const from = signalingAt(await startWorker(signalingEntry()));
  const directory = temporaryFolder();
  const group = await createGroup({ machine, signaling: from, iceServers: [], directory });
  await group.propose('before');
  group.close();
  const to = await (await startWorker()).address('/signaling');
  await expectHostedAfter({ invite: group.invite, directory }, { from, to });
});

test('a group moves from the hosting Worker to an object of its own', slow, async () => {
  const old = await startWorker();
  const from = await old.address('/signaling');
  const left = await leaveServer(from);
  await old.kill();
  const edge = await Workerd.start({ entry: 'examples/edge/worker.ts' });
  await expectHostedAfter(left, { from, to: await edge.address('/g/board-7') });
});

test('a group goes back to the signaling Worker at the same address', slow, async () => {
  const workerd = await startWorker();
  const from = await workerd.address('/signaling');
  const { invite, directory } = await leaveServer(from);
  await workerd.deploy(signalingEntry());
  const signaling = signalingAt(workerd);
  const options = { machine, invite, signaling, iceServers: [], movedSignaling: { from, to: signaling } };
  await using group = await joinGroup({ ...options, directory });
  await using newcomer = await joinGroup({ ...options, storage: 'memory' });
  await newcomer.propose('after');
  expect(newcomer.state).toEqual(['before', 'after']);
  expect(group.status().server).toBeUndefined();
});
