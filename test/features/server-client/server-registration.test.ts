/** A page requests hosting for its group, and retries until the server accepts. */
import { createServer, type Server, type ServerResponse } from 'node:http';
import type { AddressInfo } from 'node:net';
import { buffer } from 'node:stream/consumers';
import { afterEach, expect, test } from 'vitest';
import type { HostingStatus } from '../../../src/group/status.ts';
import { registerWithServer } from '../../../src/features/server-client/server-registration.ts';
import { serverKeyOf, signalingOf } from '../../../src/identity/invite.ts';
import { makeServerKey, openFromPage, type ServerKey } from '../../../src/features/server-client/server-public-key.ts';
import { VirtualClock } from '../../../toolkit/world/virtual-clock.ts';

let http: Server | null = null;
afterEach(() => void http?.close());

/** Starts a server that returns `answers` in order, and records each request with its decrypted invite. */
async function startServer(key: ServerKey, answers: (readonly [status: number, body: string])[]) {
  const kept: string[] = [];
  const server = createServer((request, response) => {
    void buffer(request).then(async (encrypted) => {
      const invite = new TextDecoder().decode(await openFromPage(key, encrypted));
      kept.push(`${request.method} ${request.url} ${request.headers['content-type']} ${invite}`);
      const [status, body] = answers.shift() ?? [204, ''];
      response.writeHead(status).end(body === '' ? undefined : body);
    });
  });
  http = server;
  await new Promise<void>((resolve) => server.listen(0, '127.0.0.1', resolve));
  return { kept, port: (server.address() as AddressInfo).port };
}

test('a page retries its hosting request until the server accepts, and reports the reason for each failure', async () => {
  const key = await makeServerKey();
  const full = JSON.stringify({ code: 'full', message: 'this server has no room left: ask who runs it' });
  const { kept, port } = await startServer(key, [
    [413, full],
    [502, '<html>'],
  ]);
  const clock = new VirtualClock();
  const told: HostingStatus[] = [];
  const signaling = signalingOf(`ws://127.0.0.1:${port}/sync#${key.publicKey}`);
  const stop = registerWithServer(signaling, serverKeyOf(signaling) ?? '', '#flotilla=2.an.invite', clock, (status) =>
    told.push(status),
  );
  for (let tries = 1; tries <= 3; tries++) {
    await expect.poll(() => told.length, { timeout: 10_000 }).toBe(tries);
    // Longer than the retry delays, and shorter than the request timeout.
    clock.pass(2000);
  }
  stop();
  expect(told).toEqual([
    {
      isHosted: false,
      problem: 'the server is not saving this group: this server has no room left: ask who runs it',
      userProblem: 'the server is not saving this group: it cannot store the group at the moment',
    },
    { isHosted: false, problem: 'the server is not saving this group: it responded with HTTP status 502' },
    { isHosted: true, problem: null },
  ]);
  const asked = `POST /sync/keep?server=${key.publicKey} application/octet-stream #flotilla=2.an.invite`;
  expect(kept).toEqual([asked, asked, asked]);
});

test('a hosting request reports an unreachable server, and is not retried after the group closes', async () => {
  const key = await makeServerKey();
  const { port } = await startServer(key, []);
  await new Promise((resolve) => http?.close(resolve));
  const clock = new VirtualClock();
  const told: HostingStatus[] = [];
  const signaling = signalingOf(`ws://127.0.0.1:${port}#${key.publicKey}`);
  const stop = registerWithServer(signaling, serverKeyOf(signaling) ?? '', 'invite', clock, (status) =>
    told.push(status),
  );
  await expect.poll(() => told.length, { timeout: 10_000 }).toBe(1);
  expect(told[0]?.problem).toBe('the server is not saving this group: it cannot be reached');
  stop();
  clock.pass(3_600_000);
  expect(told).toHaveLength(1);
});

test('a hosting request that gets no response times out and is retried', async () => {
  const key = await makeServerKey();
  let asked = 0;
  const server = createServer((_, response) => {
    if (++asked > 1) response.writeHead(204).end();
  });
  http = server;
  await new Promise<void>((resolve) => server.listen(0, '127.0.0.1', resolve));
  const clock = new VirtualClock();
  const told: HostingStatus[] = [];
  const signaling = signalingOf(`ws://127.0.0.1:${(server.address() as AddressInfo).port}#${key.publicKey}`);
  const stop = registerWithServer(signaling, serverKeyOf(signaling) ?? '', 'invite', clock, (status) =>
    told.push(status),
  );
  await expect.poll(() => asked, { timeout: 10_000 }).toBe(1);
  clock.pass(10_000);
  await expect.poll(() => told.length, { timeout: 10_000 }).toBe(1);
  clock.pass(1000);
  await expect.poll(() => told.at(-1)?.isHosted, { timeout: 10_000 }).toBe(true);
  stop();
  server.closeAllConnections();
});

test('a hosting request gets more time after a timeout, so that it succeeds on a slow network', async () => {
  const key = await makeServerKey();
  const responses: ServerResponse[] = [];
  const server = createServer((_, response) => void responses.push(response));
  http = server;
  await new Promise<void>((resolve) => server.listen(0, '127.0.0.1', resolve));
  const clock = new VirtualClock();
  const told: HostingStatus[] = [];
  const signaling = signalingOf(`ws://127.0.0.1:${(server.address() as AddressInfo).port}#${key.publicKey}`);
  const stop = registerWithServer(signaling, key.publicKey, 'invite', clock, (status) => told.push(status));
  for (const tries of [1, 2]) {
    await expect.poll(() => responses.length, { timeout: 10_000 }).toBe(tries);
    clock.pass(15_000);
    responses.at(-1)?.writeHead(204).end();
    await expect.poll(() => told.length, { timeout: 10_000 }).toBe(tries);
    clock.pass(1000);
  }
  stop();
  server.closeAllConnections();
  expect(told.map(({ isHosted }) => isHosted)).toEqual([false, true]);
});
