/** The servers among other HTTP software: clients that offer h2c, HTTP/2, IPv6, and proxies that strip a prefix. */
import { once } from 'node:events';
import { createServer as createHttpServer, type IncomingMessage, request, type RequestListener } from 'node:http';
import { connect, createSecureServer } from 'node:http2';
import { createServer as createHttpsServer, request as requestSecurely } from 'node:https';
import type { AddressInfo } from 'node:net';
import { networkInterfaces } from 'node:os';
import { text } from 'node:stream/consumers';
import { fastify } from 'fastify';
import { Server as SocketIo } from 'socket.io';
import { expect, onTestFinished, test } from 'vitest';
import { WebSocket } from 'ws';
import { freePort } from '../../../scripts/shared/free-port.ts';
import { freshDirectory, ServerProcess } from '../../cli/server-process.ts';
import { certificateOfOne } from '../../signaling-server/certificates.ts';
import { Client, startServer } from '../../signaling-server/client.ts';
import { mount, portOf } from '../mounted.ts';

const selfSigned = { rejectUnauthorized: false };
const hasIpv6 = Object.values(networkInterfaces()).some((all) => all?.some(({ address }) => address === '::1'));

/** Sends a request as Java's client does, on a pooled connection. Returns the status and the body. */
async function offerH2c(url: string, body?: string): Promise<string> {
  const headers = {
    connection: 'Upgrade, HTTP2-Settings',
    upgrade: 'h2c',
    'http2-settings': '',
    'content-type': 'text/plain',
  };
  const send = url.startsWith('https') ? requestSecurely : request;
  const outgoing = send(url, { ...selfSigned, headers, method: body === undefined ? 'GET' : 'POST' }).end(body);
  const [response] = (await once(outgoing, 'response')) as [IncomingMessage];
  return `${response.statusCode} ${await text(response)}`;
}

const echo: RequestListener = (incoming, response) =>
  void text(incoming).then((body) => response.end(`${incoming.headers.upgrade} ${body.length}`));

test.for(['http', 'https'])('`attach` leaves offers of h2c alone, on old and new %s connections', async (scheme) => {
  const http = scheme === 'http' ? createHttpServer(echo) : createHttpsServer(certificateOfOne, echo);
  const origin = `${scheme}://127.0.0.1:${await portOf(http.listen(0, '127.0.0.1'))}`;
  const post = (): Promise<string> => offerH2c(`${origin}/orders`, 'x'.repeat(200_000));
  const expected = '200 h2c 200000';
  expect(await post()).toBe(expected);
  for (const url of ['/', '/sync']) (await mount({ url })).flotilla.attach(http);
  expect(await Promise.all([post(), post()])).toEqual([expected, expected]);
  for (const path of ['/g/a', '/sync/g/a']) await Client.open(origin + path, selfSigned);
});

test('Fastify answers an offer of h2c, and so does the health check beside socket.io', async () => {
  const app = fastify();
  app.post('/orders', ({ body }) => body);
  (await mount()).flotilla.attach(app.server);
  const origin = await app.listen({ host: '127.0.0.1', port: 0 });
  onTestFinished(() => app.close());
  expect(await offerH2c(`${origin}/orders`, 'tea')).toBe('200 tea');
  new SocketIo().attach(app.server);
  expect(await offerH2c(`${origin}/sync/healthz`)).toMatch(/^200/);
});

test('the signaling server answers an offer of h2c', async () => {
  const { url } = await startServer();
  expect(await offerH2c(`${url.replace('ws', 'http')}/healthz`)).toMatch(/^200/);
});

test('`flotilla serve --url` answers an offer of h2c at --mount-path, over IPv4 and IPv6', async () => {
  const port = String(await freePort());
  await ServerProcess.start(
    freshDirectory(),
    '--port',
    port,
    '--url',
    'ws://app.test/api/sync',
    '--mount-path',
    '/sync',
  );
  for (const host of hasIpv6 ? ['127.0.0.1', '[::1]'] : ['127.0.0.1']) {
    expect(await offerH2c(`http://${host}:${port}/sync/healthz`)).toMatch(/^200/);
  }
});

test('pages connect at `mountPath`, and the log suggests that option if it is missing', async () => {
  const url = 'wss://app.test/api/sync';
  const { flotilla, at } = await mount({ url, mountPath: '/sync' });
  expect(flotilla.address('a')).toContain(`${url}/g/a#`);
  await Client.open(at('/sync/g/a'));
  const wrong = await mount({ url, iceServers: [] });
  for (const path of ['/', '/chat', '/sync/g/a', '/g/a']) await once(new WebSocket(wrong.at(path)), 'error');
  expect(wrong.log.map(({ problem }) => problem)).toEqual([expect.stringContaining("mountPath: '/sync'")]);
});

test('over HTTP/2, `authorize` gets the cookies of the origin in `:authority` only', async () => {
  const cookies: unknown[] = [];
  const { flotilla } = await mount({ authorize: ({ headers }) => cookies.push(headers.get('cookie')) > 0 });
  const http = createSecureServer({ ...certificateOfOne, allowHTTP1: true }, (_, response) => response.end());
  flotilla.attach(http);
  await once(http.listen(0, '127.0.0.1'), 'listening');
  const url = `https://127.0.0.1:${(http.address() as AddressInfo).port}`;
  const session = connect(url, selfSigned);
  const headers = { ':method': 'POST', ':path': '/sync/keep', ':authority': 'app.test', cookie: 'sid=ann' };
  for (const origin of ['https://app.test', 'https://other.test'])
    await text(session.request({ ...headers, origin }).end());
  session.close();
  expect(cookies).toEqual(['sid=ann', null]);
  await Client.open(`${url}/sync`, selfSigned);
  await new Promise((resolve) => http.close(resolve));
});
