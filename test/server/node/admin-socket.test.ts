/** The framing and the address of the admin socket. */
import { once } from 'node:events';
import { existsSync, mkdirSync, readdirSync, statSync, writeFileSync } from 'node:fs';
import { connect } from 'node:net';
import { join } from 'node:path';
import { json } from 'node:stream/consumers';
import { describe, expect, onTestFinished, test, vi } from 'vitest';
import type { Operations } from '../../../src/server/namespaces/operations.ts';
import { openAdminAddress, socketFileIn } from '../../../src/server/node/admin-address.ts';
import { listenForAdmin, sendAdminRequest } from '../../../src/server/node/admin-socket.ts';
import { isWindows } from '../../platform.ts';
import { temporaryFolder } from '../hosting/fixture.ts';

const echo = { recover: ({ id }: { readonly id: string }) => Promise.resolve(id) } as unknown as Operations;
/** Arrives in several chunks, which split its characters. */
const recover = '界\n'.repeat(50_000);

async function listen(directory: string) {
  const admin = await listenForAdmin(directory, echo);
  onTestFinished(() => void admin.close());
  return admin;
}

test('responds to a line while the connection is open in both directions', async () => {
  const directory = temporaryFolder();
  const admin = await listen(directory);
  const socket = connect(openAdminAddress(directory).path);
  socket.write(`${JSON.stringify({ recover })}\n`);
  expect(await json(socket)).toEqual({ done: recover, isComplete: true });
  await once(admin.close(), 'close');
});

describe.skipIf(isWindows)('on a Unix socket', () => {
  test('replaces a stale socket in a deep directory, keeps it private, and leaves nothing behind', async () => {
    const directory = join(temporaryFolder(), 'd'.repeat(120));
    mkdirSync(directory);
    writeFileSync(socketFileIn(directory), '');
    expect(await sendAdminRequest(directory, { recover })).toBeNull();
    const admin = await listen(directory);
    const linkFolder = join(admin.address() as string, '../..');
    expect(statSync(socketFileIn(directory)).mode & 0o077).toBe(0);
    // The command has another temporary folder, which is too deep as well.
    vi.stubEnv('TMPDIR', directory);
    onTestFinished(() => void vi.unstubAllEnvs());
    expect(await sendAdminRequest(directory, { recover })).toEqual({ report: recover, isComplete: true });
    await once(admin.close(), 'close');
    expect(readdirSync(directory)).toEqual([]);
    expect(existsSync(linkFolder)).toBe(false);
  });
});
