/** Tests that freezing the application's own server takes effect or fails. */
import { createServer } from 'node:http';
import { expect, onTestFinished, test } from 'vitest';
import { freePort } from '../../../scripts/shared/free-port.ts';
import { ServerProcess } from '../../../toolkit/playwright/server-process.ts';

const timeoutMs = 60_000;

function serverRunning(script: string, port: number): ServerProcess {
  const server = new ServerProcess({ command: ['sh', '-c', '"$0" --eval "$1"; exit', process.execPath, script], port });
  onTestFinished(() => server.remove());
  return server;
}

test('freezes and resumes a server behind a launcher, without sending it a request', async () => {
  const port = await freePort();
  const script = `let requests = 0;
    http.createServer((_, response) => response.end(String(++requests))).listen(${port}, '127.0.0.1');`;
  const server = serverRunning(script, port);
  await server.start(timeoutMs);
  const resume = await server.freeze();
  resume();
  expect(await (await fetch(`http://127.0.0.1:${port}`)).text()).toBe('1');
});

test("`freeze` fails if the server runs outside the command's process group", async () => {
  const port = await freePort();
  const server = serverRunning('setInterval(() => {}, 1000)', port);
  const started = server.start(timeoutMs);
  await expect.poll(() => server.isRunning, { timeout: timeoutMs }).toBe(true);
  const daemon = createServer().listen(port, '127.0.0.1');
  onTestFinished(() => void daemon.close());
  await started;
  await expect(server.freeze()).rejects.toThrow('did not freeze');
});
