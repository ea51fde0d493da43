/** The causes that come from the network, with a real signaling server and real WebRTC. */
import { expect, onTestFinished, test } from 'vitest';
import { createSignalingServer } from '../../signaling-server/index.ts';
import { type Cause, joinGroup, openNodeHost, openRoom } from '../../src/node/index.ts';
import { list, type List } from '../host/tabs.ts';
import { closing, connect, newTransport } from '../transport/custom/wires.ts';

const patiently = { timeout: 25_000 };

async function startServer(port = 0): ReturnType<typeof createSignalingServer> {
  const server = await createSignalingServer({ port });
  onTestFinished(() => server.close());
  return server;
}

async function create(signaling: string): Promise<List> {
  const group = await (await openNodeHost({ storage: 'memory' })).create(list, signaling);
  onTestFinished(() => group.close());
  return group;
}

/** Returns the options for a call that is aborted when the test ends, and the causes that it reports. */
function recording() {
  const causes: Cause[] = [];
  const ending = new AbortController();
  onTestFinished(() => ending.abort());
  const waiting = (_why: unknown, cause: Cause): void => void causes.push(cause);
  return { causes, options: { machine: list, storage: 'memory', waiting, signal: ending.signal } as const };
}

test('a join and a room report a signaling server that is down, and continue when it is back', patiently, async () => {
  const server = await startServer();
  const { url } = server;
  const first = await create(url);
  await server.close();
  const join = recording();
  const room = recording();
  const opening = [
    joinGroup({ ...join.options, invite: first.invite }),
    openRoom({ ...room.options, name: 'kitchen', signaling: url, create: true }),
  ];
  for (const { causes } of [join, room])
    await expect.poll(() => causes.at(-1), patiently).toEqual({ kind: 'server-unreachable' });
  // The only voter commits without the server, so it has a problem but no cause.
  expect(first.status()).toMatchObject({
    noLeader: null,
    signalingProblem: expect.stringContaining('server') as string,
    problem: 'the server cannot be reached: this page keeps trying',
  });

  await startServer(Number(new URL(url).port));
  for (const group of await Promise.all(opening)) {
    expect(group.status()).not.toHaveProperty('cause');
    group.close();
  }
});

test('a guest without a network path reports peers-unreachable until the other member leaves', patiently, async () => {
  const first = await create((await startServer()).url);
  const { causes, options } = recording();
  joinGroup({ ...options, invite: first.invite, iceTransportPolicy: 'relay' }).catch(() => undefined);
  await expect
    .poll(() => causes.at(-1), patiently)
    .toEqual({ kind: 'peers-unreachable', mayNeedPermission: false, lacksIceServers: true });
  expect(new Set(causes.map(({ kind }) => kind))).toEqual(new Set(['connecting', 'peers-unreachable']));
  first.close();
  await expect.poll(() => causes.at(-1), patiently).toEqual({ kind: 'no-members-online', isLocalOnly: false });
});

test('a voter that only a common peer has announced is unreachable, and not absent', patiently, async () => {
  const { url } = await startServer();
  const { invite } = await create(url);
  const near = newTransport();
  const far = newTransport();
  connect(near, far);
  closing(await joinGroup({ machine: list, storage: 'memory', invite, transport: near }));
  const { causes, options } = recording();
  const movedSignaling = { from: url, to: (await startServer()).url };
  const guest = { ...options, invite, movedSignaling, transport: far, iceTransportPolicy: 'relay' } as const;
  joinGroup(guest).catch(() => undefined);
  await expect.poll(() => causes.at(-1), patiently).toMatchObject({ kind: 'peers-unreachable', lacksIceServers: true });
});
