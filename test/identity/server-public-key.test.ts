/** Only the intended server can decrypt what a page encrypts for it, and a damaged server key is refused. */
import { expect, test } from 'vitest';
import { makeServerKey, openFromPage, encryptForServer } from '../../src/features/server-client/server-public-key.ts';

const text = (bytes: Uint8Array): string => new TextDecoder().decode(bytes);
const bytes = new TextEncoder().encode('#flotilla=2.an.invite');

test('only the server with the matching key can decrypt an encrypted message, and tampering is detected', async () => {
  const server = await makeServerKey();
  const other = await makeServerKey();
  const encrypted = await encryptForServer(server.publicKey, bytes);
  expect(text(encrypted)).not.toContain('flotilla');
  expect(text(await openFromPage(server, encrypted))).toBe('#flotilla=2.an.invite');
  const stored = JSON.parse(JSON.stringify(server)) as typeof server;
  expect(text(await openFromPage(stored, encrypted))).toBe('#flotilla=2.an.invite');
  await expect(openFromPage(other, encrypted)).rejects.toThrow("not encrypted for this server's key");
  for (const at of [0, 40, 70, encrypted.length - 1]) {
    const damaged = encrypted.map((byte, i) => (i === at ? byte ^ 1 : byte));
    await expect(openFromPage(server, damaged)).rejects.toThrow(RangeError);
  }
  await expect(openFromPage(server, encrypted.subarray(0, 30))).rejects.toThrow(RangeError);
  expect(await encryptForServer(server.publicKey, bytes)).not.toEqual(encrypted);
});

test('a key is letters and digits, so that a double click selects it, and a damaged one is refused', async () => {
  const { publicKey } = await makeServerKey();
  expect(publicKey).toMatch(/^[A-Za-z0-9]{43}$/);
  for (const damaged of [publicKey.slice(1), publicKey.slice(0, -1), `${publicKey}a`, `${publicKey.slice(1)}-`, '']) {
    await expect(encryptForServer(damaged, bytes)).rejects.toThrow('invalid server public key');
  }
});
