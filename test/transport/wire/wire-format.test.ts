/** Checks every example of docs/internals/wire-format.md: the code encodes and decodes it exactly as shown. */
import { readFileSync } from 'node:fs';
import { describe, expect, test } from 'vitest';
import { type Credentials, deriveCredentials, fullAccess } from '../../../src/identity/derived-keys.ts';
import { decodeInvite, encodeInvite } from '../../../src/identity/invite.ts';
import { personalIdentity } from '../../../src/identity/personal-key.ts';
import { newInviteKey } from '../../../src/features/access-control/keys/invite-key.ts';
import { messageCounter, SignalingCipher } from '../../../src/identity/signaling-cipher.ts';
import { wireMinor } from '../../../src/transport/wire-minors.ts';
import {
  decodeFrame,
  decodeLinkFrame,
  encodeFrame,
  encodeLinkFrame,
  isLinkFrame,
  wireMajor,
} from '../../../src/transport/wire/frame-codec.ts';
import { fragments, Reassembler } from '../../../src/transport/wire/fragments.ts';
import { newSigner } from '../mesh/peers.ts';
import { documentedFields, formats, regenerated } from './wire-page.ts';
import { group, groupSamples, linkSamples } from './wire-samples.ts';

const page = readFileSync(new URL('../../../docs/internals/wire-format.md', import.meta.url), 'utf8');

/** The examples of the page, by name. */
const vectors = new Map(
  [...page.matchAll(/^```vector (.+)\n([\s\S]*?)^```$/gm)].map(([, name = '', text = '']) => [name, text.trim()]),
);

const hex = (text: string | undefined): Uint8Array => Buffer.from((text ?? '').replaceAll(/\s/g, ''), 'hex');
const show = (bytes: Uint8Array): string => Buffer.from(bytes).toString('hex');

function vector(name: string): Uint8Array {
  const bytes = hex(vectors.get(name));
  if (bytes.byteLength === 0) throw new Error(`the page has no vector called ${name}`);
  return new Uint8Array(bytes);
}

test('wire-format.md states the current protocol version', () => {
  expect(page).toContain(`version ${wireMajor}.${wireMinor}`);
});

test('wire-format.md has the current kind numbers and test vectors (if not, run scripts/wire-format.ts)', () => {
  expect(regenerated(page)).toBe(page);
});

test('wire-format.md describes every field of every frame, in wire order', () => {
  const fields = Object.entries(formats).map(([kind, { properties }]) => [kind, Object.keys(properties)]);
  expect(documentedFields(page)).toEqual(Object.fromEntries(fields));
});

describe('a group frame', () => {
  for (const message of Object.values(groupSamples)) {
    test(`${message.kind} is encoded and decoded as wire-format.md shows`, () => {
      const bytes = encodeFrame(group, message);
      expect(show(bytes)).toBe(show(vector(message.kind)));
      expect(isLinkFrame(bytes)).toBe(false);
      const { group: of, message: read } = decodeFrame(vector(message.kind));
      expect(of).toBe(group);
      expect(read).toEqual(message);
    });
  }
});

describe('a link-level frame', () => {
  for (const message of Object.values(linkSamples)) {
    test(`${message.kind} is encoded and decoded as wire-format.md shows`, () => {
      const bytes = encodeLinkFrame(message);
      expect(show(bytes)).toBe(show(vector(message.kind)));
      expect(isLinkFrame(bytes)).toBe(true);
      expect(decodeLinkFrame(vector(message.kind))).toEqual(message);
    });
  }

  test('of another major version is refused with the reason `version`', () => {
    expect(() => decodeLinkFrame(vector('Hello of version 2'))).toThrow(expect.objectContaining({ reason: 'version' }));
  });

  test('with fields of a newer minor version is decoded without them', () => {
    expect(decodeLinkFrame(vector('Ping of a newer minor version'))).toEqual(linkSamples.Ping);
  });
});

test('a frame is split into messages as wire-format.md shows', () => {
  const frame = new Uint8Array(20_000).fill(0xab);
  const [first, second] = [...fragments(frame, 'bulk')];
  expect(show((first ?? frame).subarray(0, 8))).toBe(show(vector('first message of 20,000 bytes, bulk')));
  expect(show((second ?? frame).subarray(0, 4))).toBe(show(vector('last message of 20,000 bytes, bulk')));
  const [whole] = [...fragments(Uint8Array.of(1, 2, 3), 'control')];
  expect(show(whole ?? frame)).toBe(show(vector('one message, control')));
  expect(new Reassembler().take(vector('one message, control'))).toEqual(Uint8Array.of(1, 2, 3));
});

describe('the example secret of wire-format.md', () => {
  const access = fullAccess(new Uint8Array(32).fill(7));
  const credentials = (): Promise<Credentials> => deriveCredentials(group, access);

  test('derives the documented invites and topic', async () => {
    const { topic, readOnlyAccess } = await credentials();
    const signaling = 'wss://signaling.example';
    expect(encodeInvite({ group, access, signaling })).toBe(vectors.get('full invite'));
    expect(encodeInvite({ group, access: readOnlyAccess, signaling })).toBe(vectors.get('read-only invite'));
    expect(decodeInvite(vectors.get('full invite') ?? '')).toEqual({ group, access, signaling });
    const key = newInviteKey((length) => new Uint8Array(length).fill(7));
    expect(encodeInvite({ group, access, signaling, key })).toBe(vectors.get('invite with a key'));
    const personal = { group, access, signaling, personalKey: key };
    expect(encodeInvite(personal)).toBe(vectors.get('personal link'));
    expect(decodeInvite(vectors.get('personal link') ?? '')).toEqual({ ...personal, hasLimitedUses: true });
    expect((await personalIdentity(group, key)).host).toBe(vectors.get('personal device'));
    expect(topic).toBe(vectors.get('topic'));
  });

  test('decrypts the documented encrypted message', async () => {
    const cipher = new SignalingCipher(await credentials(), await newSigner(), 'run of the receiver', messageCounter());
    expect(await cipher.decrypt(vectors.get('encrypted') ?? '')).toEqual({
      from: { host: '28KYJRxRMhtyZueNHBUcKw', run: 'run of the sender' },
      to: 'run of the receiver',
      text: '{"kind":"hello","answerMe":true}',
    });
  });
});
