/** The keys derived from a group's secret, and what a read-only secret does not reveal. */
import { createPrivateKey, createPublicKey, hkdfSync } from 'node:crypto';
import { expect, test } from 'vitest';
import { checkAdmission, claimAdmission } from '../../src/identity/admission.ts';
import {
  accessKindOf,
  type AccessSecret,
  deriveCredentials,
  deriveTopic,
  fullAccess,
  isAccessSecret,
} from '../../src/identity/derived-keys.ts';
import { hostSigner, makeIdentity } from '../../src/identity/host-keys.ts';
import type { GroupId, HostId, NodeId } from '../../src/ids.ts';

const group = 'GGGGGGGGGGGGGGGGGGGGGG' as GroupId;
const access = fullAccess(new Uint8Array(32).fill(7));
const host = 'HHHHHHHHHHHHHHHHHHHHHH' as HostId;
/** The signer of the browser that the member belongs to. A tab of that browser holds the link. */
const owner = await hostSigner(await makeIdentity());
const member = `${owner.id}.IIIIIIIIIII` as NodeId;
const as = { member, tab: `${owner.id}.TTTTTTTTTTT` as NodeId };
const place = { session: new Uint8Array(32).fill(1), host };

const full = await deriveCredentials(group, access);
const reader = await deriveCredentials(group, full.readOnlyAccess);
const stranger = await deriveCredentials(group, fullAccess(new Uint8Array(32).fill(8)));

test('full and read-only invites derive the same topic, and other groups or secrets derive different topics', async () => {
  expect(reader.topic).toBe(full.topic);
  for (const { access: secret } of [full, reader]) expect(await deriveTopic(group, secret)).toBe(full.topic);
  expect(reader.readOnlyAccess).toBe(full.readOnlyAccess);
  expect(stranger.topic).not.toBe(full.topic);
  const elsewhere = await deriveCredentials('OOOOOOOOOOOOOOOOOOOOOO' as GroupId, access);
  expect(elsewhere.topic).not.toBe(full.topic);
  expect(elsewhere.readOnlyAccess).not.toBe(full.readOnlyAccess);
});

test("a read-only secret contains neither the full secret nor the writer's key", () => {
  expect(accessKindOf(reader.access)).toBe('read-only');
  expect(reader.writerKey).toBeNull();
  expect(reader.access).not.toContain(access.slice(1));
  expect(reader.writerPublicKey).toEqual(full.writerPublicKey);
});

test('no key can be extracted', () => {
  const keys = [full.sealingKey, full.admissionKey, full.writerKey, reader.sealingKey, reader.admissionKey];
  expect(keys.map((key) => key?.extractable)).toEqual([false, false, false, false, false]);
});

test('the derived keys match the documentation of the wire format, computed independently', () => {
  const salt = `flotilla group ${group}`;
  const hkdf = (secret: Uint8Array, info: string, length: number) =>
    Buffer.from(hkdfSync('sha256', secret, salt, info, length));
  const secret = new Uint8Array(32).fill(7);
  const readOnly = hkdf(secret, 'flotilla 2 read-only', 32);
  const seed = hkdf(secret, 'flotilla 2 writer', 32);
  const der = Buffer.concat([Buffer.from('302e020100300506032b657004220420', 'hex'), seed]);
  const writer = createPublicKey(createPrivateKey({ key: der, format: 'der', type: 'pkcs8' }));
  const publicKey = Buffer.from(writer.export({ format: 'jwk' }).x ?? '', 'base64url');
  expect(full.readOnlyAccess).toBe(`r${readOnly.toString('base64url')}${publicKey.toString('base64url')}`);
  expect(full.topic).toBe(hkdf(readOnly, 'flotilla 2 topic', 16).toString('base64url'));
  expect(full.topic).toBe('F0z6H7qvrqAhBFBd_QgCcQ');
});

test.each([
  ['full access', full, full],
  ['full access, checked by a reader', full, reader],
  ['reading', reader, full],
  ['read-only access, checked by a reader', reader, reader],
])('a claim to %s is admitted', async (_name, claimant, verifier) => {
  const claim = await claimAdmission(claimant, place, owner, as);
  expect(claim.right).toBe(claimant.kind);
  await expect(checkAdmission(verifier, place, claim)).resolves.toBeUndefined();
});

test('a claim is invalid without the secret, on another link, for another host, or for more access', async () => {
  const claim = await claimAdmission(full, place, owner, as);
  const read = await claimAdmission(reader, place, owner, as);
  const other = 'OOOOOOOOOOOOOOOOOOOOOO' as HostId;
  const wrong = [
    ['without the secret', place, await claimAdmission(stranger, place, owner, as)],
    ['on another link', { ...place, session: new Uint8Array(32).fill(2) }, claim],
    ['by another host', { ...place, host: other }, claim],
    ['as another member', place, { ...claim, member: `${owner.id}.JJJJJJJJJJJ` as NodeId }],
    ['for another group', place, { ...claim, group: 'OOOOOOOOOOOOOOOOOOOOOO' as GroupId }],
    ['to write, by a reader', place, { ...read, right: 'full' as const }],
    [
      'to write, by a reader, with a forged signature',
      place,
      { ...read, right: 'full' as const, signature: new Uint8Array(64) },
    ],
    ['to read, made from a claim to write', place, { ...claim, right: 'read-only' as const }],
  ] as const;
  for (const verifier of [full, reader]) {
    for (const [what, where, forged] of wrong) {
      await expect(checkAdmission(verifier, where, forged), what).rejects.toMatchObject({ reason: 'no-secret' });
    }
  }
});

test('a claim to write that a reader has made with its own keys is refused', async () => {
  const claim = await claimAdmission({ ...reader, kind: 'full' }, place, owner, as);
  await expect(checkAdmission(full, place, claim)).rejects.toMatchObject({ reason: 'no-secret' });
  await expect(checkAdmission(reader, place, claim)).rejects.toMatchObject({ reason: 'no-secret' });
});

test('a claim for a member of another browser is refused, and so is one without the key of its browser', async () => {
  const thief = await hostSigner(await makeIdentity());
  const stolen = [
    await claimAdmission(full, place, thief, as),
    await claimAdmission(full, place, { ...owner, sign: (text) => thief.sign(text) }, as),
    await claimAdmission(full, place, thief, { ...as, member: `${thief.id}.IIIIIIIIIII` as NodeId }),
  ];
  for (const claim of stolen) {
    await expect(checkAdmission(full, place, claim)).rejects.toMatchObject({ reason: 'wrong-key' });
  }
});

test('a malformed secret fails with INVALID_INVITE', async () => {
  const damaged = `f${'w'.repeat(42)}x` as AccessSecret;
  expect(isAccessSecret(damaged)).toBe(true);
  await expect(deriveCredentials(group, damaged)).rejects.toMatchObject({ code: 'INVALID_INVITE' });
});
