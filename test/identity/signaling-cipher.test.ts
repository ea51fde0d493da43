/** Encrypted signaling: only holders of an invite can read or write it, and no message is accepted twice. */
import { describe, expect, test } from 'vitest';
import { deriveCredentials, fullAccess } from '../../src/identity/derived-keys.ts';
import { type HostSigner, hostSigner, makeIdentity } from '../../src/identity/host-keys.ts';
import { messageCounter, ReplayWindow, SignalingCipher } from '../../src/identity/signaling-cipher.ts';
import type { GroupId } from '../../src/ids.ts';

const group = 'GGGGGGGGGGGGGGGGGGGGGG' as GroupId;
const ours = await deriveCredentials(group, fullAccess(new Uint8Array(32).fill(7)));
const theirs = await deriveCredentials(group, fullAccess(new Uint8Array(32).fill(8)));

const ourSigner = await hostSigner(await makeIdentity());
const { id: host } = ourSigner;
const cipherOf = (run: string, by: HostSigner = ourSigner): SignalingCipher =>
  new SignalingCipher(ours, by, run, messageCounter());

const text = 'offer, with an address in it';

test('a holder of the secret decrypts an encrypted message and gets its sender and receiver', async () => {
  const alice = cipherOf('alice');
  const bob = cipherOf('bob');
  expect(await bob.decrypt(await alice.encrypt(null, text))).toEqual({ from: { host, run: 'alice' }, to: null, text });
  expect(await bob.decrypt(await alice.encrypt('bob', text))).toEqual({
    from: { host, run: 'alice' },
    to: 'bob',
    text,
  });
  const long = 'x'.repeat(60_000);
  expect(await bob.decrypt(await alice.encrypt('bob', long))).toEqual({
    from: { host, run: 'alice' },
    to: 'bob',
    text: long,
  });
});

test('an encrypted message hides its text and sender, and encrypting the same text twice gives different bytes', async () => {
  const alice = cipherOf('alice');
  const one = await alice.encrypt(null, text);
  const other = await alice.encrypt(null, text);
  expect(one).not.toBe(other);
  const bytes = Buffer.from(one, 'base64url').toString('latin1');
  expect(bytes).not.toContain('offer');
  expect(bytes).not.toContain('alice');
});

test('messages that were encrypted with another secret, changed, or not encrypted are dropped', async () => {
  const alice = cipherOf('alice');
  const bob = cipherOf('bob');
  expect(
    await bob.decrypt(await new SignalingCipher(theirs, ourSigner, 'alice', messageCounter()).encrypt(null, text)),
  ).toBe('not-sealed');
  const encrypted = Buffer.from(await alice.encrypt('bob', text), 'base64url');
  for (let at = 0; at < encrypted.length; at++) {
    const changed = Buffer.from(encrypted);
    changed[at] = (changed[at] ?? 0) ^ 1;
    expect(await bob.decrypt(changed.toString('base64url'))).toBe('not-sealed');
  }
  for (const nonsense of ['', 'x', '{"kind":"hello"}', 'AAAA', encrypted.subarray(0, 20).toString('base64url')]) {
    expect(await bob.decrypt(nonsense)).toBe('not-sealed');
  }
});

test('a host cannot impersonate another host, although all share the encryption key', async () => {
  const reader = await hostSigner(await makeIdentity());
  const liar = cipherOf('alice', { ...reader, publicKey: ourSigner.publicKey });
  expect(await cipherOf('bob').decrypt(await liar.encrypt('bob', text))).toBe('not-sealed');
  const bob = cipherOf('bob');
  // Another host uses the same instance id. That must not consume a sequence number of the real instance.
  expect(await bob.decrypt(await cipherOf('alice', reader).encrypt('bob', text))).toMatchObject({
    from: { host: reader.id },
  });
  expect(await bob.decrypt(await cipherOf('alice').encrypt('bob', text))).toMatchObject({ from: { host } });
});

describe('a recorded message', () => {
  test('is not accepted twice', async () => {
    const alice = cipherOf('alice');
    const bob = cipherOf('bob');
    for (const to of ['bob', null]) {
      const encrypted = await alice.encrypt(to, text);
      expect(await bob.decrypt(encrypted)).toMatchObject({ text });
      expect(await bob.decrypt(encrypted)).toBe('replayed');
    }
  });

  test('is useless against a restarted host, another host, or its own sender', async () => {
    const alice = cipherOf('alice');
    const encrypted = await alice.encrypt('bob', text);
    expect(await cipherOf('bob, restarted').decrypt(encrypted)).toBe('for-another');
    expect(await alice.decrypt(await alice.encrypt(null, text))).toBe('for-another');
  });

  test('is dropped if it is 256 or more sequence numbers old', () => {
    const window = new ReplayWindow();
    expect([3, 1, 2, 2, 3, 1].map((number) => window.admit(number))).toEqual([true, true, true, false, false, false]);
    expect(window.admit(1000)).toBe(true);
    expect(window.admit(1000 - 255)).toBe(true);
    expect(window.admit(1000 - 256)).toBe(false);
    expect(window.admit(4)).toBe(false);
  });
});
