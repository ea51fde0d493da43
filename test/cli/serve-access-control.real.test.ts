/**
 * `flotilla serve` hosts an access-controlled group: an owner admits the server, and the server admits new members
 * while all pages are closed.
 */
import { expect, test } from 'vitest';
import { sayings } from '../features/access-control/browsers.ts';
import { freshDirectory, ServerProcess, visitor } from './server-process.ts';

test('a hosting server joins with the role server, and admits a new visitor while all pages are closed', async () => {
  const server = await ServerProcess.start(freshDirectory(), '--close-after', '0.5');
  const created = await (await visitor()).create(sayings, server.signaling);
  const { invite } = created;
  expect(await created.propose('monday')).toBe(1);
  await expect.poll(() => created.users.list.map(({ role }) => role), { timeout: 30_000 }).toEqual(['owner', 'server']);
  await expect.poll(() => created.status().server, { timeout: 30_000 }).toMatchObject({ isHosted: true });
  created.close();
  await server.untilOpen(0);

  const late = await (await visitor()).join(sayings, invite);
  expect(await late.propose('tuesday')).toBe(2);
  expect(late.state.map(({ text }) => text)).toEqual(['monday', 'tuesday']);
  expect(late.me?.role).toBe('editor');
  expect(late.users.list.map(({ role }) => role)).toEqual(['owner', 'server', 'editor']);
});
