/** A server hosts many groups. The peers of one group must not use up the capacity for the other groups. */
import { expect, test, vi } from 'vitest';
import type { Peer } from '../../../signaling-server/topics.ts';
import type { Credentials } from '../../../src/identity/derived-keys.ts';
import { messageCounter, SignalingCipher } from '../../../src/identity/signaling-cipher.ts';
import type { GroupId } from '../../../src/ids.ts';
import { ServerTopics } from '../../../src/server/hosting/connections/server-topics.ts';
import { systemClock } from '../../../src/system-clock.ts';
import { Mesh } from '../../../src/transport/mesh/mesh.ts';
import type { Connect } from '../../../src/transport/network/connection.ts';
import { encodeSignalingMessage } from '../../../src/transport/signaling/signals.ts';
import { credentialsOf, entryOf, newSigner } from './peers.ts';

const run = 'the server';

test('a group at its limit of 512 peers does not block the peers of another group', async () => {
  const topics = new ServerTopics({ groupIn: () => Promise.resolve(null), load: () => Promise.resolve(false) });
  const nothing = { facts: { isReachable: false }, signal: () => undefined, destroy: () => undefined };
  const connect = Object.assign((() => nothing) as unknown as Connect, { way: 'door' } as const);
  const identity = await newSigner();
  const mesh = new Mesh(() => undefined, {
    identity,
    run,
    clock: systemClock,
    openWebSocket: () => topics.connect(),
    connect,
    configuration: { iceServers: [] },
  });
  const crowded = await credentialsOf(1);
  const quiet = await credentialsOf(2, 'HHHHHHHHHHHHHHHHHHHHHH' as GroupId);
  for (const credentials of [crowded, quiet]) {
    const listener = { peerConnected: vi.fn(), peerDisconnected: vi.fn(), refused: vi.fn(), signalingChanged: vi.fn() };
    mesh.join(entryOf(credentials, identity), listener);
  }
  const seen = ({ group }: Credentials) => mesh.diagnose(group);
  const untilThereAre = (count: number, credentials: Credentials): Promise<void> =>
    vi.waitFor(async () => expect((await seen(credentials)).peers).toHaveLength(count), {
      timeout: 20_000,
      interval: 5,
    });

  let visitors = 0;
  const visit = async (credentials: Credentials): Promise<void> => {
    const cipher = new SignalingCipher(credentials, await newSigner(), 'visit', messageCounter());
    const hello = await cipher.encrypt(run, encodeSignalingMessage({ kind: 'hello', answerMe: false }));
    const visitor: Peer = {
      name: `visitor ${++visitors}`,
      address: 'a browser',
      deliver: (topic, message) => {
        if (message.type === 'joined') for (const to of message.peers) topics.relay(visitor, topic, to, hello);
      },
      refuse: () => undefined,
    };
    topics.join(visitor, credentials.topic, undefined, Number.POSITIVE_INFINITY);
  };
  await vi.waitFor(async () => expect((await seen(quiet)).signaling).toBe('connected'), { timeout: 20_000 });
  for (let i = 1; i <= 512; i++) {
    await visit(crowded);
    if (i % 64 === 0) await untilThereAre(i, crowded);
  }
  await visit(crowded);
  await visit(quiet);
  await untilThereAre(1, quiet);
  await untilThereAre(512, crowded);
  mesh.close();
});
