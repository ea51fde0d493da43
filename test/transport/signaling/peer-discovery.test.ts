/** Peer discovery stays within its limits under a flood of messages. */
import { expect, test } from 'vitest';
import { messageCounter } from '../../../src/identity/signaling-cipher.ts';
import { PeerDiscovery, type SignalPath } from '../../../src/transport/signaling/peer-discovery.ts';
import type { SignalingChannel } from '../../../src/transport/signaling/signaling-channel.ts';
import type { SignalingMessage } from '../../../src/transport/signaling/signals.ts';
import { credentialsOf, newSigner, until } from '../mesh/peers.ts';

async function discoveryOn(channel: SignalingChannel): Promise<PeerDiscovery> {
  return new PeerDiscovery(
    {
      signalingTopic: await credentialsOf(7),
      signer: await newSigner(),
      now: () => 0,
      run: 'ours',
      nextMessage: messageCounter(),
      withoutServer: 'none',
      founding: null,
      channels: { server: channel },
    },
    {
      messageReceived: () => undefined,
      lost: () => undefined,
      relay: () => undefined,
      signalingChanged: () => undefined,
      tokenChanged: () => undefined,
    },
  );
}

const silentChannel: SignalingChannel = {
  join: () => undefined,
  leave: () => undefined,
  founded: () => undefined,
  relay: () => undefined,
};

test('the encryption queue drops messages beyond 512, and accepts new ones once it has drained', async () => {
  const relayed: string[] = [];
  const discovery = await discoveryOn({ ...silentChannel, relay: (_topic, to) => relayed.push(to) });
  const hello: SignalingMessage = { kind: 'hello', answerMe: true };
  const pathTo = (name: string): SignalPath => ({ kind: 'server', discovery, name });
  for (let i = 0; i < 2000; i++) discovery.send(pathTo(`host ${i}`), null, hello);
  await until(() => relayed.length === 512, 'the accepted messages to be sent');
  discovery.send(pathTo('the last host'), null, hello);
  await until(() => relayed.at(-1) === 'the last host', 'the next one');
  expect(relayed).toHaveLength(513);
  expect(relayed[511]).toBe('host 511');
});

test('limits decryption attempts per sender, so that a flood does not starve other senders', async () => {
  const discovery = await discoveryOn(silentChannel);
  const from = (name: string): SignalPath => ({ kind: 'server', discovery, name });
  for (let i = 0; i < 2000; i++) discovery.receive(from('a stranger'), 'x'.repeat(100));
  discovery.receive(from('another'), 'x'.repeat(100));
  discovery.receive(from('another'), 'x'.repeat(100_000));
  await until(() => discovery.dropped['not-sealed'] >= 129, 'the messages within the limits');
  for (let i = 0; i < 10; i++) await new Promise(setImmediate);
  expect(discovery.dropped).toEqual({ 'not-sealed': 129, replayed: 0, 'for-another': 0 });
});
