/** WebSocket messages are encrypted and bound to one link, one direction and one sequence number. */
import { expect, test } from 'vitest';
import { nativeCipher } from '../../../src/server/hosting/connections/native-cipher.ts';
import { LinkKey, type MessageSeal } from '../../../src/transport/socket/message-seal.ts';

async function pair(): Promise<readonly [MessageSeal, MessageSeal]> {
  const page = await LinkKey.make();
  const server = await LinkKey.make();
  return Promise.all([page.sealWith('page', server.publicKey), server.sealWith('server', page.publicKey)]);
}

const message = Uint8Array.of(1, 2, 3);

test('each end decrypts the messages of the other end, in order', async () => {
  const [page, server] = await pair();
  for (const [from, to] of [
    [page, server],
    [server, page],
  ] as const) {
    const sealed = [from.seal(message), from.seal(message)];
    expect(sealed[0]).not.toEqual(sealed[1]);
    for (const one of sealed) expect([...to.open(one)]).toEqual([1, 2, 3]);
  }
  expect(page.binding).toEqual({ local: server.binding.remote, remote: server.binding.local });
});

test('decryption fails for a modified, replayed, out-of-sequence or reflected message, or one from another link', async () => {
  const broken: Readonly<Record<string, (from: MessageSeal, to: MessageSeal) => Uint8Array | Promise<Uint8Array>>> = {
    changed: (from) => from.seal(message).map((byte, i) => (i === 0 ? byte ^ 1 : byte)),
    repeated: (from, to) => {
      const sealed = from.seal(message);
      to.open(sealed);
      return sealed;
    },
    'after one that is missing': (from) => {
      from.seal(message);
      return from.seal(message);
    },
    'sent back': (_from, to) => to.seal(message),
    'of another link': async () => (await pair())[0].seal(message),
  };
  for (const [how, make] of Object.entries(broken)) {
    const [page, server] = await pair();
    const sealed = await make(page, server);
    expect(() => server.open(sealed), how).toThrow();
  }
});

test('a malformed public key is rejected', async () => {
  const key = await LinkKey.make();
  for (const text of ['', 'no key', key.publicKey.slice(4)]) await expect(key.sealWith('page', text)).rejects.toThrow();
});

test("a server with Node's cipher exchanges messages with a page, and rejects modified or truncated ones", async () => {
  const pageKey = await LinkKey.make();
  const serverKey = await LinkKey.make();
  const page = await pageKey.sealWith('page', serverKey.publicKey);
  const server = await serverKey.sealWith('server', pageKey.publicKey, nativeCipher ?? expect.fail('no cipher'));
  for (const length of [0, 200, 1020, 1024, 16_384]) {
    const message = Uint8Array.from({ length }, (_, i) => i);
    expect([...server.open(page.seal(message))]).toEqual([...message]);
    expect([...page.open(server.seal(message))]).toEqual([...message]);
  }
  const modified = page.seal(new Uint8Array(2000)).map((byte, i) => (i === 0 ? byte ^ 1 : byte));
  expect(() => server.open(modified)).toThrow(/authenticate/);
  expect(() => server.open(page.seal(new Uint8Array(2000)).subarray(0, -4))).toThrow(/authenticate/);
});
