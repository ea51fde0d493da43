/** Sealed signaling: only holders of an invite can read or write it, and no message is accepted twice. */
import { describe, expect, test } from 'vitest';
import { deriveCredentials, fullAccess } from '../../src/identity/derived-keys.ts';
import { type HostSigner, hostSigner, makeIdentity } from '../../src/identity/host-keys.ts';
import { messageCounter, ReplayWindow, SignalingSeal } from '../../src/identity/signaling-seal.ts';
import type { GroupId } from '../../src/ids.ts';

const group = 'GGGGGGGGGGGGGGGGGGGGGG' as GroupId;
const ours = await deriveCredentials(group, fullAccess(new Uint8Array(32).fill(7)));
const theirs = await deriveCredentials(group, fullAccess(new Uint8Array(32).fill(8)));

const ourSigner = await hostSigner(await makeIdentity());
const { id: host } = ourSigner;
const sealOf = (run: string, by: HostSigner = ourSigner): SignalingSeal =>
  new SignalingSeal(ours, by, run, messageCounter());

const text = 'offer, with an address in it';

test('a holder of the secret decrypts a sealed message and gets its sender and receiver', async () => {
  const alice = sealOf('alice');
  const bob = sealOf('bob');
  expect(await bob.unseal(await alice.seal(null, text))).toEqual({ from: { host, run: 'alice' }, to: null, text });
  expect(await bob.unseal(await alice.seal('bob', text))).toEqual({ from: { host, run: 'alice' }, to: 'bob', text });
  const long = 'x'.repeat(60_000);
  expect(await bob.unseal(await alice.seal('bob', long))).toEqual({
    from: { host, run: 'alice' },
    to: 'bob',
    text: long,
  });
});

test('a sealed message hides its text and sender, and sealing the same text twice gives different bytes', async () => {
  const alice = sealOf('alice');
  const one = await alice.seal(null, text);
  const other = await alice.seal(null, text);
  expect(one).not.toBe(other);
  const bytes = Buffer.from(one, 'base64url').toString('latin1');
  expect(bytes).not.toContain('offer');
  expect(bytes).not.toContain('alice');
});

test('messages that were sealed with another secret, changed, or not sealed are dropped', async () => {
  const alice = sealOf('alice');
  const bob = sealOf('bob');
  expect(await bob.unseal(await new SignalingSeal(theirs, ourSigner, 'alice', messageCounter()).seal(null, text))).toBe(
    'not-sealed',
  );
  const sealed = Buffer.from(await alice.seal('bob', text), 'base64url');
  for (let at = 0; at < sealed.length; at++) {
    const changed = Buffer.from(sealed);
    changed[at] = (changed[at] ?? 0) ^ 1;
    expect(await bob.unseal(changed.toString('base64url'))).toBe('not-sealed');
  }
  for (const nonsense of ['', 'x', '{"kind":"hello"}', 'AAAA', sealed.subarray(0, 20).toString('base64url')]) {
    expect(await bob.unseal(nonsense)).toBe('not-sealed');
  }
});

test('a host cannot impersonate another host, although all share the sealing key', async () => {
  const reader = await hostSigner(await makeIdentity());
  const liar = sealOf('alice', { ...reader, publicKey: ourSigner.publicKey });
  expect(await sealOf('bob').unseal(await liar.seal('bob', text))).toBe('not-sealed');
  const bob = sealOf('bob');
  // Another host uses the same instance id. That must not consume a sequence number of the real instance.
  expect(await bob.unseal(await sealOf('alice', reader).seal('bob', text))).toMatchObject({
    from: { host: reader.id },
  });
  expect(await bob.unseal(await sealOf('alice').seal('bob', text))).toMatchObject({ from: { host } });
});

describe('a recorded message', () => {
  test('is not accepted twice', async () => {
    const alice = sealOf('alice');
    const bob = sealOf('bob');
    for (const to of ['bob', null]) {
      const sealed = await alice.seal(to, text);
      expect(await bob.unseal(sealed)).toMatchObject({ text });
      expect(await bob.unseal(sealed)).toBe('replayed');
    }
  });

  test('is useless against a restarted host, another host, or its own sender', async () => {
    const alice = sealOf('alice');
    const sealed = await alice.seal('bob', text);
    expect(await sealOf('bob, restarted').unseal(sealed)).toBe('for-another');
    expect(await alice.unseal(await alice.seal(null, text))).toBe('for-another');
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
