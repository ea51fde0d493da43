/** WebSocket messages are encrypted and bound to one link, one direction and one sequence number. */
import { expect, test } from 'vitest';
import { nativeCipher } from '../../../src/server/hosting/connections/native-cipher.ts';
import { LinkKey, type MessageCipher } from '../../../src/transport/socket/message-cipher.ts';

async function pair(): Promise<readonly [MessageCipher, MessageCipher]> {
  const page = await LinkKey.make();
  const server = await LinkKey.make();
  return Promise.all([page.cipherWith('page', server.publicKey), server.cipherWith('server', page.publicKey)]);
}

const message = Uint8Array.of(1, 2, 3);

test('each end decrypts the messages of the other end, in order', async () => {
  const [page, server] = await pair();
  for (const [from, to] of [
    [page, server],
    [server, page],
  ] as const) {
    const encrypted = [from.encrypt(message), from.encrypt(message)];
    expect(encrypted[0]).not.toEqual(encrypted[1]);
    for (const one of encrypted) expect([...to.open(one)]).toEqual([1, 2, 3]);
  }
  expect(page.binding).toEqual({ local: server.binding.remote, remote: server.binding.local });
});

test('decryption fails for a modified, replayed, out-of-sequence or reflected message, or one from another link', async () => {
  const broken: Readonly<Record<string, (from: MessageCipher, to: MessageCipher) => Uint8Array | Promise<Uint8Array>>> =
    {
      changed: (from) => from.encrypt(message).map((byte, i) => (i === 0 ? byte ^ 1 : byte)),
      repeated: (from, to) => {
        const encrypted = from.encrypt(message);
        to.open(encrypted);
        return encrypted;
      },
      'after one that is missing': (from) => {
        from.encrypt(message);
        return from.encrypt(message);
      },
      'sent back': (_from, to) => to.encrypt(message),
      'of another link': async () => (await pair())[0].encrypt(message),
    };
  for (const [how, make] of Object.entries(broken)) {
    const [page, server] = await pair();
    const encrypted = await make(page, server);
    expect(() => server.open(encrypted), how).toThrow();
  }
});

test('a malformed public key is rejected', async () => {
  const key = await LinkKey.make();
  for (const text of ['', 'no key', key.publicKey.slice(4)])
    await expect(key.cipherWith('page', text)).rejects.toThrow();
});

test("a server with Node's cipher exchanges messages with a page, and rejects modified or truncated ones", async () => {
  const pageKey = await LinkKey.make();
  const serverKey = await LinkKey.make();
  const page = await pageKey.cipherWith('page', serverKey.publicKey);
  const server = await serverKey.cipherWith('server', pageKey.publicKey, nativeCipher ?? expect.fail('no cipher'));
  for (const length of [0, 200, 1020, 1024, 16_384]) {
    const message = Uint8Array.from({ length }, (_, i) => i);
    expect([...server.open(page.encrypt(message))]).toEqual([...message]);
    expect([...page.open(server.encrypt(message))]).toEqual([...message]);
  }
  const modified = page.encrypt(new Uint8Array(2000)).map((byte, i) => (i === 0 ? byte ^ 1 : byte));
  expect(() => server.open(modified)).toThrow(/authenticate/);
  expect(() => server.open(page.encrypt(new Uint8Array(2000)).subarray(0, -4))).toThrow(/authenticate/);
});
