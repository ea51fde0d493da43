/** Effects of the native WebRTC library on the process. `test/transport/links.real.test.ts` tests its links. */
import { execFile } from 'node:child_process';
import { promisify } from 'node:util';
import { expect, test } from 'vitest';

test('a process survives links that close while sending, garbage collection and a throwing callback, and then exits', async () => {
  const script = ['--expose-gc', 'test/node/closing-links.ts', '60'];
  const { stdout } = await promisify(execFile)(process.execPath, script, { timeout: 60_000 });
  expect(stdout).toBe('60 links closed; thrown in a callback');
}, 70_000);
