/** The groups of a host share one connection to a real signaling server. */
import * as webrtc from 'node-datachannel';
import { expect, onTestFinished, test } from 'vitest';
import { WebSocket as NodeWebSocket } from 'ws';
import { createSignalingServer } from '../../../signaling-server/index.ts';
import type { GroupId } from '../../../src/ids.ts';
import { nodeConnection } from '../../../src/node/node-connection.ts';
import { systemClock } from '../../../src/system-clock.ts';
import { Mesh } from '../../../src/transport/mesh/mesh.ts';
import type { GroupEntry, SignalingState } from '../../../src/transport/transport.ts';
import { credentialsOf, entryOf, group, newSigner, until } from './peers.ts';

test('the connection stays open for a group that is between two topics, and closes with the last group', async () => {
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
