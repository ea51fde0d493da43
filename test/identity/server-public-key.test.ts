/** Only the intended server can decrypt what a page seals for it, and a damaged server key is refused. */
import { expect, test } from 'vitest';
import { makeServerKey, openFromPage, sealForServer } from '../../src/features/server-client/server-public-key.ts';

const text = (bytes: Uint8Array): string => new TextDecoder().decode(bytes);
const bytes = new TextEncoder().encode('#flotilla=2.an.invite');

test('only the server with the matching key can decrypt a sealed message, and tampering is detected', async () => {
  const server = await makeServerKey();
  const other = await makeServerKey();
  const sealed = await sealForServer(server.publicKey, bytes);
  expect(text(sealed)).not.toContain('flotilla');
  expect(text(await openFromPage(server, sealed))).toBe('#flotilla=2.an.invite');
  const stored = JSON.parse(JSON.stringify(server)) as typeof server;
  expect(text(await openFromPage(stored, sealed))).toBe('#flotilla=2.an.invite');
  await expect(openFromPage(other, sealed)).rejects.toThrow("not encrypted for this server's key");
  for (const at of [0, 40, 70, sealed.length - 1]) {
    const damaged = sealed.map((byte, i) => (i === at ? byte ^ 1 : byte));
    await expect(openFromPage(server, damaged)).rejects.toThrow(RangeError);
  }
  await expect(openFromPage(server, sealed.subarray(0, 30))).rejects.toThrow(RangeError);
  expect(await sealForServer(server.publicKey, bytes)).not.toEqual(sealed);
});

test('a key is letters and digits, so that a double click selects it, and a damaged one is refused', async () => {
  const { publicKey } = await makeServerKey();
  expect(publicKey).toMatch(/^[A-Za-z0-9]{43}$/);
  for (const damaged of [publicKey.slice(1), publicKey.slice(0, -1), `${publicKey}a`, `${publicKey.slice(1)}-`, '']) {
    await expect(sealForServer(damaged, bytes)).rejects.toThrow('invalid server public key');
  }
});
