/** Tests custom transports with the acceptance suite, under faults, and with rooms, access control and servers. */
import { once } from 'node:events';
import type { AddressInfo } from 'node:net';
import { defineMachine } from 'flotilla';
import { createGroup, joinGroup, openRoom } from 'flotilla/node';
import { channelHarness, linkAcceptance } from 'flotilla/testing';
import { createSignalingServer } from 'flotilla-signaling';
import { describe, expect, onTestFinished, test } from 'vitest';
import { WebSocket as NodeWebSocket, WebSocketServer } from 'ws';
import { addSocket } from '../../../examples/custom-transport/socket-channel.ts';
import { list, type List } from '../../host/tabs.ts';
import { Bus, closing, connect, create, join, linkKinds, newTransport, until } from './wires.ts';

describe('a link over the MessagePort of the example', () => {
  for (const accepted of linkAcceptance(() => channelHarness(connect))) test(accepted.name, () => accepted.run());
});

const areAllVoters = (groups: readonly List[]): boolean =>
  groups.every(
    (group) => group.status().member.members.filter(({ kind }) => kind === 'voter').length === groups.length,
  );

test.each(['broadcasts', 'runs a transport'])(
  'members on WebSockets to a server that %s fail over, and reconnect',
  async (kind) => {
    const server = new WebSocketServer({ host: '127.0.0.1', port: 0 });
    onTestFinished(() => server.close());
    await once(server, 'listening');
    const hub = newTransport();
    server.on('connection', (socket) => {
      socket.send('a message of the application');
      if (kind !== 'broadcasts') addSocket(hub, socket as unknown as WebSocket);
      else socket.on('message', (data) => server.clients.forEach((client) => client.send(data as Buffer)));
    });
    const transports = [newTransport(), newTransport(), newTransport()] as const;
    const dial = (i: 0 | 1 | 2): NodeWebSocket => {
      const socket = new NodeWebSocket(`ws://127.0.0.1:${(server.address() as AddressInfo).port}`);
      onTestFinished(() => socket.terminate());
      addSocket(transports[i], socket as unknown as WebSocket);
      return socket;
    };
    const [socket] = [dial(0), dial(1), dial(2)];
    const first = await create(transports[0]);
    const second = await join(transports[1], first);
    const third = await join(transports[2], first);
    await until(() => areAllVoters([first, second, third]));
    socket.terminate();
    await until(() => first.status().cause?.kind === 'transport-unavailable');
    expect(await second.propose('without the first', { timeoutMs: Infinity })).toBe(1);
    dial(0);
    expect(await first.propose('back', { timeoutMs: Infinity })).toBe(2);
  },
);

test('a ring of channels survives the loss of one', async () => {
  const a = newTransport();
  const b = newTransport();
  const c = newTransport();
  const [cut] = [connect(a, b), connect(b, c), connect(c, a)];
  const first = await create(a);
  const second = await join(b, first);
  cut();
  await until(() => b.status().channels === 1);
  expect(await second.propose('the long way', { timeoutMs: Infinity })).toBe(1);
  first.close();
  await until(() => b.status().peers === 0 && c.status().peers === 1);
});

test.each(['throws', 'rejects'])('a channel that %s is reported and retried', async (kind) => {
  const bus = new Bus();
  const one = newTransport();
  const other = newTransport();
  let isBroken = false;
  const send = (message: Uint8Array): void => {
    if (isBroken) throw new Error('the cable is cut');
    bus.send(message);
  };
  bus.add(one);
  bus.add(other, { send: kind === 'throws' ? send : (message) => Promise.resolve(message).then(send) });
  const second = await join(other, await create(one));
  isBroken = true;
  const proposed = second.propose('one', { timeoutMs: Infinity });
  await until(() => second.status().cause?.kind === 'transport-unavailable');
  expect(other.status().problem).toBe('sending failed: the cable is cut');
  isBroken = false;
  expect(await proposed).toBe(1);
});

test('lost hellos are repeated, and lost or duplicated data restarts the link without losing a command', async () => {
  const bus = new Bus();
  const one = newTransport();
  const other = newTransport();
  let signals = 0;
  let data = 0;
  bus.alter = (message) => {
    const text = Buffer.from(message).toString('latin1', 0, 80);
    if (text.includes('signal')) return ++signals <= 2 ? [] : [message];
    if (text.includes('data')) data++;
    return !text.includes('data') || (data !== 40 && data !== 90) ? [message] : data === 40 ? [] : [message, message];
  };
  for (const transport of [one, other]) bus.add(transport);
  const first = await create(one);
  const second = await join(other, first);
  for (let i = 1; i <= 40; i++) expect(await second.propose(`${i}`, { timeoutMs: Infinity })).toBe(i);
  expect(data).toBeGreaterThan(90);
});

test('hosts that enter a room at once end up in one group', async () => {
  const bus = new Bus();
  const transports = [newTransport(), newTransport(), newTransport()];
  const entering = transports.map((transport) =>
    openRoom({ machine: list, name: 'a', create: true, storage: 'memory', transport }),
  );
  for (const transport of transports) bus.add(transport);
  const groups = (await Promise.all(entering)).map(closing);
  expect(new Set(groups.map(({ id }) => id)).size).toBe(1);
});

test('access control applies over a custom transport', async () => {
  const machine = defineMachine({
    name: 'guarded',
    initial: 0,
    may: () => true,
    apply: (count: number, add: number) => ({ state: count + add, result: count + add }),
  });
  const one = newTransport();
  const other = newTransport();
  const third = newTransport();
  connect(one, other);
  connect(one, third);
  const options = { machine, storage: 'memory', waiting: () => undefined } as const;
  const owner = closing(await createGroup({ ...options, transport: one }));
  const invite = await owner.invites.create({ role: 'reader', uses: 1 });
  const reader = closing(await joinGroup({ ...options, transport: other, invite }));
  await owner.propose(1);
  await until(() => reader.state === 1);
  await expect(reader.propose(1)).rejects.toMatchObject({ code: 'READ_ONLY' });
  await expect(joinGroup({ ...options, transport: third, invite })).rejects.toMatchObject({ code: 'INVITE_ENDED' });
});

test('beside a signaling server, the transport is preferred, and WebRTC takes over when it closes', async () => {
  const server = await createSignalingServer({ host: '127.0.0.1', port: 0 });
  onTestFinished(() => server.close());
  const one = newTransport();
  const other = newTransport();
  const cut = connect(one, other);
  const first = closing(await createGroup({ machine: list, storage: 'memory', transport: one, signaling: server.url }));
  const second = await join(other, first);
  await until(async () => (await linkKinds(second)).join() === 'custom');
  cut();
  await until(async () => (await linkKinds(second)).join() === 'webrtc');
  expect(await second.propose('one', { timeoutMs: Infinity })).toBe(1);
  connect(one, other);
  await until(async () => (await linkKinds(second)).join() === 'custom');
});
