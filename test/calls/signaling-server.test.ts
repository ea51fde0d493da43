/** Every call of the signaling server, with arbitrary options. */
import { expect, test } from 'vitest';
import * as flotilla from '../../signaling-server/index.ts';
import { callsOf, judgeCall } from './hostile.ts';

const { createSignalingServer, defaultSignalingServerOptions: defaults, SignalingServerError } = flotilla;

test('the package and its server expose exactly the expected functions', async () => {
  const known = callsOf({ ...flotilla }).map(([name]) => name);
  expect(known).toEqual(['SignalingServerError', 'createSignalingServer']);
  const server = await createSignalingServer({ port: 0 });
  const ofServer = callsOf(server).map(([name]) => name);
  expect(ofServer).toEqual(['close', 'listen']);
  await server.close();
});

test('createSignalingServer starts or rejects with a SignalingServerError, for any options', async () => {
  const right = [{ ...defaults, port: 0 }];
  await judgeCall({ ...flotilla }, 'createSignalingServer', { right, isAsync: true }, 400, SignalingServerError);
}, 120_000);

test('an undefined option takes its default, so the server still listens only on loopback', async () => {
  const given = Object.fromEntries(Object.keys(defaults).map((name) => [name, undefined]));
  const server = await createSignalingServer({ ...given, port: 0 });
  expect(server.url).toMatch(/^ws:\/\/127\.0\.0\.1:/);
  await server.close();
});
