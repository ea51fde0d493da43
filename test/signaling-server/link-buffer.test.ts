/** The limit on the bytes of a link that wait in the send buffer of a signaling connection. */
import { expect, test } from 'vitest';
import { type LocalMember, LocalTopics } from '../../signaling-server/topics.ts';
import { Client, startServer } from './client.ts';

/** Topics whose member lets the test send on the link of each connection. */
class TopicsWithMember extends LocalTopics {
  readonly senders: ((message: Uint8Array) => void)[] = [];
  readonly member: LocalMember = {
    identity: { peer: 'peer', host: 'host', run: 'run' },
    accept: (send) => {
      this.senders.push(send);
      return { receive: () => true, ended: () => undefined };
    },
  };
}

test('a client that does not read its link is disconnected, but not within the send windows', async () => {
  const topics = new TopicsWithMember();
  const server = await startServer({ topics });
  const slow = await Client.open(server.url);
  const other = await Client.open(server.url);
  for (const client of [slow, other]) await client.join('t');
  // The test client parses only JSON.
  slow.socket.removeAllListeners('message').pause();
  const send = (mebibytes: number): void => {
    for (let i = 0; i < 64 * mebibytes; i++) topics.senders[0]?.(new Uint8Array(16_384));
  };
  send(2);
  expect(await other.join('t')).toEqual([slow.name]);
  send(32);
  other.send({ type: 'join', topic: 't' });
  const { peers } = await other.until('joined');
  slow.socket.terminate();
  expect(peers).toEqual([]);
});
