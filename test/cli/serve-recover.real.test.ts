/** `flotilla serve --recover` while a connected browser does not send its log. */
import { cpSync, statSync } from 'node:fs';
import { expect, test, vi } from 'vitest';
import { makeIdentity } from '../../src/identity/host-keys.ts';
import { MemoryDatabase } from '../../src/storage/memory.ts';
import { list } from '../host/tabs.ts';
import { freshDirectory, runToEnd, ServerProcess, until, visitor } from './server-process.ts';

test('--recover names a silent browser, and continues without it only when repeated', async () => {
  const data = freshDirectory();
  const older = freshDirectory();
  const first = await ServerProcess.start(data);
  const { port } = new URL(first.address);
  const database = new MemoryDatabase(await makeIdentity());
  const host = await visitor(database);
  const group = await host.create(list, first.signaling);
  await first.requestHosting(group.invite);
  await until(group, ({ member }) => member.leader !== null && member.role === 'follower');
  await group.propose('before');
  await first.end('SIGKILL');
  cpSync(data, older, { recursive: true, filter: (path) => !statSync(path).isSocket() });
  const second = await ServerProcess.start(data, '--port', port);
  await group.propose('in the page', { timeoutMs: 30_000 });
  await second.end('SIGKILL');
  const brokenDisk = vi.spyOn(database, 'wholeLog').mockRejectedValue(new Error('the disk cannot be read'));
  await ServerProcess.start(older, '--port', port);

  const recover = () => runToEnd('--data', older, '--recover', group.id);
  // The server can lead alone until the page has revealed the rollback.
  let refused = await recover();
  while (refused.output.includes('still has a quorum')) refused = await recover();
  expect(refused.output).toContain(`have not sent their logs: ${host.id}`);
  expect(refused.status).toBe(2);
  expect(group.status().stopped).toBeNull();

  expect(await recover()).toMatchObject({ status: 0 });
  brokenDisk.mockRestore();
  await until(group, ({ stopped }) => stopped?.code === 'RECOVERED');
  const reopened = await host.join(list, group.invite);
  const reported = new Promise((resolve) => reopened.on('conflict', resolve));
  await reopened.propose('afterwards');
  expect(reopened.state).toEqual(['before', 'afterwards']);
  expect(await reported).toMatchObject({ code: 'COPIED', cause: [{ command: 'in the page' }] });
}, 150_000);
