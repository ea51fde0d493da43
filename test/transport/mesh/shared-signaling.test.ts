/** The groups of a host share one connection to a real signaling server. */
import * as webrtc from 'node-datachannel';
import { expect, onTestFinished, test, vi } from 'vitest';
import { WebSocket as NodeWebSocket } from 'ws';
import { createSignalingServer } from '../../../signaling-server/index.ts';
import type { GroupId } from '../../../src/ids.ts';
import { nodeConnection } from '../../../src/node/node-connection.ts';
import { systemClock } from '../../../src/system-clock.ts';
import { Mesh } from '../../../src/transport/mesh/mesh.ts';
import type { GroupEntry, SignalingState } from '../../../src/transport/transport.ts';
import { credentialsOf, entryOf, group, newSigner, until } from './peers.ts';

async function start() {
  const signaling = await createSignalingServer({ port: 0 });
  onTestFinished(() => signaling.close());
  const signer = await newSigner();
  const sockets: NodeWebSocket[] = [];
  const mesh = new Mesh(() => undefined, {
    identity: signer,
    run: 'run',
    clock: systemClock,
    openWebSocket: (address) => (sockets[sockets.length] = new NodeWebSocket(address)) as unknown as WebSocket,
    connect: nodeConnection(webrtc),
    configuration: { iceServers: [] },
  });
  onTestFinished(() => mesh.close());
  const states = new Map<GroupId, SignalingState>();
  const join = async (id: GroupId, more: Partial<GroupEntry> = {}): Promise<() => void> => {
    const leave = mesh.join(entryOf(await credentialsOf(7, id), signer, { signalingUrl: signaling.url, ...more }), {
      peerConnected: () => undefined,
      peerDisconnected: () => undefined,
      refused: () => undefined,
      signalingChanged: (state) => states.set(id, state),
    });
    await until(() => states.get(id) === 'connected', 'the join');
    return leave;
  };
  return { mesh, sockets, states, join, signalingUrl: signaling.url };
}

test('I1 a preconnection sends nothing, and the group that joins takes it over', async () => {
  const { mesh, sockets, join, signalingUrl } = await start();
  mesh.preconnect({ group, signalingUrl });
  const [socket = expect.fail()] = sockets;
  const send = vi.spyOn(socket, 'send');
  await new Promise((welcomed) => socket.once('message', welcomed));
  expect(send).not.toHaveBeenCalled();
  const leave = await join(group);
  expect(sockets).toHaveLength(1);
  leave();
  await until(() => socket.readyState === NodeWebSocket.CLOSED, 'the end of the connection');
});

test('a preconnection asks for the token, and closes if the group does not open', async () => {
  const { mesh, sockets, signalingUrl } = await start();
  const token = vi.fn(() => 'secret');
  const end = mesh.preconnect({ group, signalingUrl, options: { token, signaling: signalingUrl } });
  await until(() => sockets[0]?.readyState === NodeWebSocket.OPEN, 'the connection');
  expect(token).toHaveBeenCalledOnce();
  end();
  await until(() => sockets[0]?.readyState === NodeWebSocket.CLOSED, 'the end of the connection');
});

test('the connection stays open for a group that is between two topics, and closes with the last group', async () => {
  const { mesh, sockets, states, join } = await start();
  let isOnPublicTopic = true;
  const leaveFirst = await join(group, { rendezvous: () => ({ privateTopic: null, isOnPublicTopic }) });
  const leaveSecond = await join('H'.repeat(22) as GroupId);

  isOnPublicTopic = false;
  mesh.rendezvousChanged(group);
  leaveSecond();
  states.clear();
  isOnPublicTopic = true;
  mesh.rendezvousChanged(group);
  await until(() => states.get(group) === 'connected', 'the return to the topic');
  expect(sockets.map(({ readyState }) => readyState)).toEqual([NodeWebSocket.OPEN]);

  leaveFirst();
  await until(() => sockets[0]?.readyState === NodeWebSocket.CLOSED, 'the end of the connection');
});
