/** Two hosts authenticate each other, and attackers try to impersonate one of them. */
import { beforeAll, expect, test } from 'vitest';
import { Handshake, type HandshakeInit, type Hello, type HandshakeProof } from '../../src/identity/handshake.ts';
import { type HostSigner, hostSigner, makeIdentity } from '../../src/identity/host-keys.ts';
let [alice, bob, mallory]: HostSigner[] = [];

beforeAll(async () => {
  [alice, bob, mallory] = await Promise.all([1, 2, 3].map(async () => hostSigner(await makeIdentity())));
});

function signer(of: HostSigner | undefined): HostSigner {
  if (of === undefined) throw new Error('no keys yet');
  return of;
}

const binding = { local: 'sha-256 AA', remote: 'sha-256 BB' };
const mirrored = { local: binding.remote, remote: binding.local };

function begin(of: HostSigner | undefined, init: Partial<HandshakeInit> = {}): Handshake {
  return new Handshake({ identity: signer(of), role: 'offerer', major: 2, minor: 0, binding, expected: null, ...init });
}

const answer = (of: HostSigner | undefined, init: Partial<HandshakeInit> = {}): Handshake =>
  begin(of, { role: 'answerer', binding: mirrored, ...init });

async function meet(one: Handshake, other: Handshake) {
  const helloOne = one.hello();
  const helloOther = other.hello();
  const proofOne = await one.receiveHello(helloOther);
  const proofOther = await other.receiveHello(helloOne);
  return { helloOne, helloOther, proofOne, proofOther };
}

test("both ends learn the other's id, and agree on the session", async () => {
  const one = begin(alice);
  const other = answer(bob);
  const { proofOne, proofOther } = await meet(one, other);
  const there = await one.receiveProof(proofOther);
  const here = await other.receiveProof(proofOne);
  expect(there.host).toBe(bob?.id);
  expect(here.host).toBe(alice?.id);
  expect(there.session).toEqual(here.session);
  const again = await meet(begin(alice), answer(bob));
  expect(again.proofOne.signature).not.toEqual(proofOne.signature);
});

test("an attacker with another host's public key cannot sign", async () => {
  const one = begin(alice);
  const victim = signer(bob);
  const thief: HostSigner = { ...victim, sign: (message) => signer(mallory).sign(message) };
  const { proofOther } = await meet(one, answer(thief));
  await expect(one.receiveProof(proofOther)).rejects.toMatchObject({ reason: 'wrong-key' });
});

test('a host with a valid key is refused if another host was expected', async () => {
  const one = begin(alice, { expected: signer(bob).id });
  await expect(one.receiveHello(answer(mallory).hello())).rejects.toMatchObject({ reason: 'wrong-key' });
});

test('a key that is not a point on the curve is refused', async () => {
  const one = begin(alice);
  const broken: HostSigner = { ...signer(bob), publicKey: new Uint8Array(32).fill(0xff) };
  const { proofOther } = await meet(one, answer(broken));
  await expect(one.receiveProof(proofOther)).rejects.toMatchObject({ reason: 'wrong-key' });
});

test('a recorded handshake is refused', async () => {
  const recorded = await meet(begin(alice), answer(bob));
  const one = begin(alice);
  await one.receiveHello(recorded.helloOther);
  await expect(one.receiveProof(recorded.proofOther)).rejects.toMatchObject({ reason: 'replayed-handshake' });
});

test('a hello that is reflected to its sender, or uses the receiver’s own key, is refused', async () => {
  const one = begin(alice);
  await expect(one.receiveHello(one.hello())).rejects.toMatchObject({ reason: 'replayed-handshake' });
  const two = begin(alice);
  await expect(two.receiveHello(begin(alice).hello())).rejects.toMatchObject({ reason: 'wrong-key' });
});

test('both ends detect an interceptor with its own certificates', async () => {
  const one = begin(alice, { binding: { local: 'sha-256 AA', remote: 'sha-256 MM' } });
  const other = answer(bob, { binding: { local: 'sha-256 BB', remote: 'sha-256 MM' } });
  const { proofOne, proofOther } = await meet(one, other);
  await expect(one.receiveProof(proofOther)).rejects.toMatchObject({ reason: 'swapped-fingerprint' });
  await expect(other.receiveProof(proofOne)).rejects.toMatchObject({ reason: 'swapped-fingerprint' });
});

test('an interceptor that changes the proofs breaks their signatures', async () => {
  const one = begin(alice, { binding: { local: 'sha-256 AA', remote: 'sha-256 MM' } });
  const other = answer(bob, { binding: { local: 'sha-256 BB', remote: 'sha-256 MM' } });
  const { proofOther } = await meet(one, other);
  const changed: HandshakeProof = { ...proofOther, fingerprint: 'sha-256 MM', peerFingerprint: 'sha-256 AA' };
  await expect(one.receiveProof(changed)).rejects.toMatchObject({ reason: 'wrong-key' });
});

test('the proof of one role is invalid for the other', async () => {
  const one = begin(alice);
  const other = begin(bob, { binding: mirrored });
  const { proofOther } = await meet(one, other);
  await expect(one.receiveProof(proofOther)).rejects.toMatchObject({ reason: 'wrong-key' });
});

test('a minor version that was changed in transit breaks the signature', async () => {
  const one = begin(alice);
  const other = answer(bob, { minor: 5 });
  const downgraded: Hello = { ...other.hello(), minor: 0 };
  await one.receiveHello(downgraded);
  const proof = await other.receiveHello(one.hello());
  await expect(one.receiveProof(proof)).rejects.toMatchObject({ reason: 'wrong-key' });
});

test('steps out of order are refused', async () => {
  const one = begin(alice);
  const other = answer(bob);
  const { proofOther, helloOther } = await meet(one, other);
  await expect(one.receiveHello(helloOther)).rejects.toMatchObject({ reason: 'malformed' });
  await expect(begin(alice).receiveProof(proofOther)).rejects.toMatchObject({ reason: 'malformed' });
});

test.each([
  ['its own', { local: 'sha-256 MM', remote: binding.local }],
  ['our', { local: binding.remote, remote: 'sha-256 MM' }],
])('a peer is refused if it disagrees only on %s certificate', async (_, seen) => {
  const one = begin(alice);
  const { proofOther } = await meet(one, answer(bob, { binding: seen }));
  await expect(one.receiveProof(proofOther)).rejects.toMatchObject({ reason: 'swapped-fingerprint' });
});
