/** Tests that a request over a WebSocket passes the same checks as `POST /keep`. */
import { once } from 'node:events';
import { expect, test } from 'vitest';
import { WebSocket } from 'ws';
import { requestProtocol } from '../../../../src/features/server-client/socket-request.ts';
import { mount } from '../../mounted.ts';
import { requestOverSocket } from './socket-requests.ts';

const body = new Uint8Array(100);
const origin = 'https://app.example';

test('checks the origin, the token, the size and the body of a request over a WebSocket', async () => {
  const server = await mount({
    allowedOrigins: [origin],
    authorize: (request) => request.headers.get('authorization') === 'Bearer right',
  });
  const url = server.at('/sync/keep');
  const responses = await Promise.all([
    requestOverSocket(url, body, { origin: 'https://other.example', token: 'right' }),
    requestOverSocket(url, body, { origin, token: 'wrong' }),
    requestOverSocket(url, new Uint8Array(9000), { origin, token: 'right' }),
    requestOverSocket(url, body, { origin, token: 'right' }),
  ]);
  expect(responses.map((response) => response?.status)).toEqual([403, 401, 400, 400]);
  expect(await responses[2]?.text()).toContain('too long');
  expect(await responses[3]?.text()).toContain('not sealed for this server');
});

test("withholds another site's cookies from `authorize`", async () => {
  const server = await mount({ authorize: (request) => request.headers.has('cookie') });
  const send = (from: string): Promise<Response | null> =>
    requestOverSocket(server.at('/sync/join'), body, { origin: from, headers: { cookie: 'sid=ann' } });
  expect([(await send(origin))?.status, (await send(server.at('')))?.status]).toEqual([401, 204]);
});

test.each([[[]], [[requestProtocol]], [[requestProtocol, 'body.!']]])('refuses the subprotocols %j', async (offer) => {
  const server = await mount();
  await expect(once(new WebSocket(server.at('/sync/keep'), offer), 'open')).rejects.toThrow('404');
});
