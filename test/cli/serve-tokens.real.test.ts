/**
 * `flotilla serve --token-file`: a token in the server's address reaches signaling and `/keep`, also through invites.
 */
import { writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { expect, test } from 'vitest';
import { signalingOf } from '../../src/identity/invite.ts';
import { list } from '../host/tabs.ts';
import { Client } from '../signaling-server/client.ts';
import { freshDirectory, runToEnd, ServerProcess, visitor } from './server-process.ts';

const token = 'q3J+7mXo0aLw9Zt1Vb/Kc2RrYh5uN8dEeP4sGf6iTjA=';

function tokenFile(text: string): string {
  const file = join(freshDirectory(), 'tokens.txt');
  writeFileSync(file, `\ufeff${text}`, 'utf16le');
  return file;
}

test.each([
  ['raw', token],
  ['percent-encoded', encodeURIComponent(token)],
])('a %s base64 token admits the creator of a group, and a visitor with its invite', async (_, written) => {
  const server = await ServerProcess.start(freshDirectory(), '--token-file', tokenFile(`# tokens\r\n${token}\r\n`));
  const signaling = signalingOf(server.address.replace('#', `?access_token=${written}#`));
  const created = await (await visitor()).create(list, signaling);
  await created.propose('one');
  await expect.poll(() => created.status().server, { timeout: 30_000 }).toMatchObject({ isHosted: true });
  const joined = await (await visitor()).join(list, created.invite);
  await joined.propose('two');
  expect(joined.state).toEqual(['one', 'two']);
});

test('signaling and /keep both refuse a comment as a token', async () => {
  const server = await ServerProcess.start(freshDirectory(), '--token-file', tokenFile(`#revoked\r\n${token}\r\n`));
  for (const query of ['', '&access_token=%23revoked']) {
    expect(await new Client(server.signaling + query).next('error')).toMatchObject({ code: 'unauthorized' });
  }
  const { invite } = await (await visitor()).create(list, null);
  expect((await server.requestHosting(invite, { authorization: 'Bearer #revoked' })).status).toBe(401);
});

test.each(['', '# none yet\r\n'])('does not start with the token file %j', async (text) => {
  const { status, output } = await runToEnd('--port', '0', '--data', freshDirectory(), '--token-file', tokenFile(text));
  expect([status, output]).toEqual([2, expect.stringContaining('has no token')]);
});
