/** Wildcards and functions in `allowedOrigins`, and the values that can never match. */
import { runInNewContext } from 'node:vm';
import { expect, test } from 'vitest';
import type { ServerEvent } from '../../signaling-server/index.ts';
import { type AllowedOrigins, originCheck, originsProblem } from '../../signaling-server/origins.ts';
import { Client, startServer } from './client.ts';

test.for([
  ['https://a.example.org', true],
  ['https://a.b.example.org', true],
  ['https://example.org', false],
  ['https://.example.org', false],
  ['https://anexample.org', false],
  ['https://a.example.org.test', false],
  ['https://other.test/.example.org', false],
  ['https://a.example.org:8443', false],
  ['http://app.example.org', false],
  ['null', false],
] as const)('a wildcard subdomain matches %s: %s', ([origin, isAllowed]) => {
  expect(originCheck(['https://*.Example.org/'], expect.unreachable)(origin)).toBe(isAllowed);
});

test.for<[string, (origin: string) => unknown]>([
  ['throws', (origin) => new URL(origin)],
  ['returns a promise', () => Promise.resolve(true)],
  ['rejects', () => Promise.reject(new Error('down'))],
  ['rejects in another realm', (): unknown => runInNewContext('Promise.reject(new Error())')],
])('a function that %s refuses the page, with a warning', ([, allows]) => {
  const warnings: string[] = [];
  expect(originCheck(allows as AllowedOrigins, (text) => warnings.push(text))('null')).toBe(false);
  expect(warnings).toHaveLength(1);
});

test.for([
  'wss://a.org',
  'https://*',
  'https://pr-*.a.org',
  'https://*.*.a.org',
  'https://.a.org',
  'https://a.org,b.org',
])('%s can never match', (origin) =>
  expect(originsProblem(['https://a.org', origin])).toContain(`never match: ${origin};`),
);

test('ordinary values cause no warning', () => {
  const origins = ['null', 'http://[::1]:3000', 'capacitor://localhost', 'https://*.bücher.example:8443'];
  for (const allowed of [null, origins, () => true]) expect(originsProblem(allowed)).toBeNull();
});

test('the signaling server takes a function, and reports a useless value at the start', async () => {
  const { url } = await startServer({ allowedOrigins: (origin) => origin === 'https://a.org' });
  await Client.open(url, { origin: 'https://a.org' });
  expect(await new Client(url, { origin: 'https://b.org' }).next('error')).toMatchObject({ code: 'origin-refused' });
  const events: ServerEvent[] = [];
  await startServer({ allowedOrigins: ['wss://a.org'], report: (event) => events.push(event) });
  expect(events).toMatchObject([{ type: 'notice' }]);
});
