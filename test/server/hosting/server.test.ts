/** The port of a server: tokens and origins for signaling and `POST /keep`, and what `/keep` accepts. */
import { statSync } from 'node:fs';
import { createServer } from 'node:http';
import { join } from 'node:path';
import { expect, onTestFinished, test } from 'vitest';
import type { SignalingServerOptions } from '../../../signaling-server/index.ts';
import { acceptTokens } from '../../../signaling-server/operations/tokens.ts';
import { protocolVersion } from '../../../signaling-server/protocol.ts';
import { deriveCredentials, fullAccess } from '../../../src/identity/derived-keys.ts';
import { encodeInvite, signalingOf } from '../../../src/identity/invite.ts';
import { makeServerKey, encryptForServer } from '../../../src/features/server-client/server-public-key.ts';
import { startServer } from '../../../src/cli/standalone-server.ts';
import { DirectoryStore } from '../../../src/server/stores/directory-store.ts';
import { LevelDatabase } from '../../../src/storage/key-value/leveldb.ts';
import { list, type List } from '../../host/tabs.ts';
import { Client } from '../../signaling-server/client.ts';
import { until, visitor } from '../../cli/server-process.ts';
import { defaultSettings, groupId, openIndex, temporaryFolder } from './fixture.ts';
import { isWindows } from '../../platform.ts';

const access = fullAccess();
const inviteTo = (letter: string): string => encodeInvite({ group: groupId(letter), access, signaling: null });
const authorize = acceptTokens(['first-token', 'second-token']);
const bearer = (token: string) => ({ authorization: `Bearer ${token}` });

async function start(options: Partial<SignalingServerOptions> = {}) {
  const data = temporaryFolder();
  const database = await LevelDatabase.open(data, { durability: 'relaxed' });
  const signaling = { host: '127.0.0.1', port: 0, ...options };
  const settings = { ...defaultSettings, data, maxGroups: 1 };
  const server = await startServer(await DirectoryStore.open(database), {
    log: () => undefined,
    ...settings,
    url: undefined,
    files: undefined,
    signaling,
  });
  onTestFinished(() => server.close());
  const [url = '', key = ''] = server.address.split('#');
  const keepUrl = new URL('/keep', url.replace(/^ws/, 'http'));
  const keep = async (invite: string, headers: Record<string, string> = {}, encryptedFor = key): Promise<number> => {
    const body = await encryptForServer(encryptedFor, new TextEncoder().encode(invite));
    const response = await fetch(keepUrl, { method: 'POST', headers, body });
    await response.arrayBuffer();
    return response.status;
  };
  const connect = (query: string): Client => {
    const client = new Client(`${url}?protocol=${protocolVersion}${query}`);
    onTestFinished(() => client.socket.terminate());
    return client;
  };
  return { data, database, server, keepUrl, keep, connect };
}

test.skipIf(isWindows)('only the owner can use the admin socket, whatever the umask', async () => {
  const before = process.umask(0);
  onTestFinished(() => void process.umask(before));
  const { data } = await start();
  expect(statSync(join(data, 'server.sock')).mode & 0o077).toBe(0);
  expect(process.umask(before)).toBe(0);
});

test('signaling requires a token', async () => {
  const { connect } = await start({ authorize });
  expect(await connect('&access_token=first-token').next('welcome')).toMatchObject({ protocol: protocolVersion });
  for (const query of ['', '&access_token=wrong']) {
    expect(await connect(query).next('error')).toMatchObject({ code: 'unauthorized' });
  }
});

test('/keep requires a token, counts groups per token, and does not store the token', async () => {
  const { database, server, keep } = await start({ authorize });
  expect([await keep(inviteTo('A')), await keep(inviteTo('A'), bearer('wrong'))]).toEqual([401, 401]);
  expect(server.members.groups).toEqual([]);
  expect(await keep(inviteTo('A'), bearer('first-token'))).toBe(204);
  expect(await keep(inviteTo('B'), bearer('first-token'))).toBe(403);
  expect(await keep(inviteTo('B'), bearer('second-token'))).toBe(204);
  expect(JSON.stringify(await (await openIndex(database)).all())).not.toContain('first-token');
});

test('/keep refuses a request when the authorization check throws', async () => {
  const { keep } = await start({ authorize: () => Promise.reject(new Error('unavailable')) });
  expect(await keep(inviteTo('A'))).toBe(401);
});

test('/keep accepts only the allowed origins', async () => {
  const { keep } = await start({ allowedOrigins: ['https://app.example'] });
  expect(await keep(inviteTo('A'), { origin: 'https://other.example' })).toBe(403);
  expect(await keep(inviteTo('A'), { origin: 'https://app.example' })).toBe(204);
});

test('/keep refuses other methods, long bodies, read-only invites and invites for another server', async () => {
  const { server, keepUrl, keep } = await start();
  const group = groupId('A');
  const { readOnlyAccess } = await deriveCredentials(group, access);
  expect((await fetch(keepUrl, { method: 'HEAD' })).status).toBe(405);
  expect(await keep(inviteTo('A') + ' '.repeat(8192))).toBe(400);
  expect(await keep(encodeInvite({ group, access: readOnlyAccess, signaling: null }))).toBe(400);
  expect(await keep(inviteTo('A'), {}, (await makeServerKey()).publicKey)).toBe(400);
  expect(await keep('no invite')).toBe(400);
  expect(server.members.groups).toEqual([]);
});

const untilKept = (group: List): Promise<void> => until(group, ({ server }) => server?.isHosted === true);

test('a page sends no /keep request for a group that the server leads', async () => {
  const http = createServer();
  let requests = 0;
  http.on('request', () => requests++);
  const { server } = await start({ http });
  const created = await (await visitor()).create(list, signalingOf(server.address));
  await untilKept(created);
  expect(requests).toBeGreaterThan(0);
  // A page that is stalled for seconds registers anyway, so one join without a request suffices.
  for (let attempt = 0; attempt < 5 && requests > 0; attempt++) {
    requests = 0;
    await untilKept(await (await visitor()).join(list, created.invite));
  }
  expect(requests).toBe(0);
});
