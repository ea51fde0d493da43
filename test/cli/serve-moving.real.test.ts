/** Follows docs/server/moving.md between two processes of `flotilla serve`. */
import { test } from 'vitest';
import { expectHostedAfter, leaveServer } from '../features/server-client/moved-group.ts';
import { freshDirectory, ServerProcess } from './server-process.ts';

test('a group moves to a server with another key', { timeout: 60_000 }, async () => {
  const [old, next] = await Promise.all([ServerProcess.start(freshDirectory()), ServerProcess.start(freshDirectory())]);
  const left = await leaveServer(old.address);
  await old.end('SIGKILL');
  await expectHostedAfter(left, { from: old.address, to: next.address });
});
