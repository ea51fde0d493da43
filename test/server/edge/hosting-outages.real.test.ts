/** The hosting Worker in workerd, when a quota runs out, its code changes or its storage is deleted. */
import { once } from 'node:events';
import { expect, onTestFinished, test } from 'vitest';
import { fromPage, fromServer } from '../../../src/features/server-client/hibernation-messages.ts';
import { makeIdentity } from '../../../src/identity/host-keys.ts';
import { joinGroup } from '../../../src/node/index.ts';
import { MemoryDatabase } from '../../../src/storage/memory.ts';
import { startWorker } from './hosting.ts';
import { list } from './machines.ts';
import { browser, createHosted, dial } from './pages.ts';

const troubled = 'test/server/edge/troubled-hosting-worker.ts';

test.each(['rows-written', 'volume-of-requests'])('loses nothing when the quota of %s runs out', async (quota) => {
  const workerd = await startWorker(troubled, { vars: { TURN_KEY_ID: 'id', TURN_KEY_API_TOKEN: 'secret' } });
  const group = await createHosted(await workerd.address('/signaling'));
  const { invite } = group;
  await group.propose('milk');
  expect(await workerd.act('ice-servers')).toEqual([{ urls: ['turn:relay.test'] }]);

  await workerd.act('set', quota);
  const pending = group.propose('eggs', { timeoutMs: 50_000 }).catch((error: unknown) => error);
  await expect.poll(() => group.status().noLeader, { timeout: 40_000 }).toContain('00:00 UTC');
  expect((await (await dial(workerd.at('/signaling'))).closed)[1]).toContain('00:00 UTC');
  expect(await workerd.act('ice-servers')).toEqual([{ urls: 'stun:stun.cloudflare.com:3478' }]);
  group.close();
  expect(await pending).toMatchObject({ code: 'CLOSED' });

  await workerd.act('set', 'hosting');
  const newcomer = await (await browser()).join(list, invite);
  await newcomer.propose('tea');
  expect(newcomer.state).toEqual(['milk', 'tea']);
});

test('makes a socket reconnect that has survived from the signaling Worker', async () => {
  const workerd = await startWorker(troubled);
  await workerd.act('set', 'signaling');
  const { socket, closed } = await dial(workerd.at('/signaling'));
  const join = JSON.stringify({ type: 'join', topic: 'room', founding: 'ask' });
  socket.send(join);
  await once(socket, 'message');
  await workerd.act('set', 'hosting');
  socket.send(join);
  expect((await closed)[1]).toBe('draining: the server has restarted');
});

test('wakes for a write, also if a rollback has left the hibernating socket open', async () => {
  const workerd = await startWorker(troubled);
  const group = await createHosted(await workerd.address('/signaling'));
  const hibernation = () => expect.poll(() => group.status().server).toMatchObject({ isHibernating: true });
  await hibernation();
  await group.propose('milk');
  await hibernation();
  await workerd.act('set', 'signaling');
  const pending = group.propose('eggs', { timeoutMs: 50_000 });
  await expect.poll(() => group.status().cause?.kind, { timeout: 30_000 }).toBe('not-hosted');
  await workerd.act('set', 'hosting');
  expect(await pending).toBe(2);
});

test('hosts a group again from a browser after the storage was deleted', async () => {
  const workerd = await startWorker();
  const creator = await createHosted(await workerd.address('/signaling'));
  const options = {
    machine: list,
    invite: creator.invite,
    iceServers: [],
    database: new MemoryDatabase(await makeIdentity()),
  };
  const before = await joinGroup(options);
  await before.propose('milk');
  creator.close();
  await workerd.restartWithoutStorage();
  await expect.poll(() => before.status().cause?.kind).toBe('not-hosted');
  before.close();

  const server = await workerd.address('/signaling');
  const after = await joinGroup({ ...options, server });
  onTestFinished(() => after.close());
  await expect.poll(() => after.status().noLeader).toContain('it has lost its data');
  await after.recover({ acceptDataLoss: true });
  const recovered = await joinGroup({ ...options, server });
  onTestFinished(() => recovered.close());
  await expect.poll(() => recovered.status().server?.isHosted).toBe(true);
  expect(await recovered.propose('eggs')).toBe(2);
});

test('keeps its key when it closes a namespace without groups', async () => {
  const workerd = await startWorker(troubled);
  const address = await workerd.address('/signaling');
  const { socket } = await dial(workerd.at('/signaling'));
  await new Promise<void>((reopened) => {
    socket.on('message', (data: Buffer) => {
      const text = data.toString();
      if (text === fromServer.idle) socket.send(fromPage.canWake);
      else if (text === fromServer.hibernating) socket.send(fromPage.wake);
      else if (text.includes('welcome')) reopened();
    });
  });
  await workerd.kill();
  await workerd.run();
  expect(await workerd.address('/signaling')).toBe(address);
});
