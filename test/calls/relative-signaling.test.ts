/** A `signaling` address that is relative to the page. */
import { afterEach, expect, test, vi } from 'vitest';
import { groupValidators } from '../../src/host/public-api.ts';
import { decodeInvite } from '../../src/identity/invite.ts';
import { createGroup, openGroup } from '../../src/index.ts';
import * as node from '../../src/node/index.ts';
import { list } from '../host/tabs.ts';
import { openPage } from './page.ts';

afterEach(() => void vi.unstubAllGlobals());

const resolve = (given: string): string => groupValidators.signaling(given, 'signaling');

test.each([
  ['http://localhost:8787/?a=1#flotilla=secret', '/signaling', 'ws://localhost:8787/signaling'],
  ['https://example.org/app/list', '/signaling?v=1', 'wss://example.org/signaling?v=1'],
  ['https://example.org/app/list', './signaling', 'wss://example.org/app/signaling'],
  ['https://example.org/app/list', '../signaling', 'wss://example.org/signaling'],
  ['https://example.org/', 'ws://localhost:8787', 'ws://localhost:8787'],
])('at %s, %s means %s', (href, given, expected) => {
  vi.stubGlobal('location', { href });
  expect(resolve(given)).toBe(expected);
  expect(groupValidators.movedSignaling({ from: given, to: given })).toEqual({ from: expected, to: expected });
});

test.each(['', 'a.test', 'localhost:8787', 'wss//a.test', 'https://a.test', '//a.test', '/\\a', '/\t/a', '/a#b'])(
  'refuses the mistyped address %j',
  (given) => {
    vi.stubGlobal('location', { href: 'https://example.org/' });
    expect(() => resolve(given)).toThrow('signaling must be an address like');
  },
);

test('the invite and the stored group have the absolute address', async () => {
  openPage();
  vi.stubGlobal('location', new URL('http://127.0.0.1:9/app'));
  const options = { machine: list, iceServers: [], webrtc: 'bare', tabLinks: false } as const;
  const created = await createGroup({ ...options, signaling: '/signaling' });
  const { invite } = created;
  created.close();
  expect(decodeInvite(invite).signaling).toBe('ws://127.0.0.1:9/signaling');
  const reopened = await openGroup(options);
  expect(reopened.invite).toBe(invite);
  reopened.close();
});

test('Node refuses a relative address, and says why', async () => {
  const created = node.createGroup({ machine: list, storage: 'memory', signaling: '/signaling' });
  await expect(created).rejects.toThrow('signaling can be relative only in an http: or https: page');
});
