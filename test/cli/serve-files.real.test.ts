/** `flotilla serve --files` with the server's own files inside the site. */
import { readdirSync, writeFileSync } from 'node:fs';
import { get } from 'node:https';
import { join } from 'node:path';
import { expect, test } from 'vitest';
import { certificateOfOne } from '../signaling-server/certificates.ts';
import { freshDirectory, ServerProcess } from './server-process.ts';

test('serves the site, and neither data, backups, tokens nor TLS files', async () => {
  const site = freshDirectory();
  const files = { 'index.html': 'hello', tokens: 'sesame', ...certificateOfOne };
  for (const [name, content] of Object.entries(files)) writeFileSync(join(site, name), content);
  const named = {
    '--files': '.',
    '--backup': 'backups',
    '--token-file': 'tokens',
    '--tls-cert': 'cert',
    '--tls-key': 'key',
  };
  const args = Object.entries(named).flatMap(([flag, name]) => [flag, join(site, name)]);
  const server = await ServerProcess.start(join(site, 'data'), ...args);
  await expect.poll(() => readdirSync(join(site, 'backups')), { timeout: 30_000 }).toContain('server-key.json');
  const statusOf = (name: string): Promise<unknown> =>
    new Promise((resolve, reject) => {
      const options = { rejectUnauthorized: false, agent: false };
      get(`https://127.0.0.1:${new URL(server.address).port}/${name}`, options, (response) =>
        resolve(response.resume().statusCode),
      ).on('error', reject);
    });
  for (const name of readdirSync(site, { recursive: true, encoding: 'utf8' })) {
    expect(await statusOf(name), name).toBe(name === 'index.html' ? 200 : 404);
  }
});
