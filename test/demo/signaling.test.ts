/** Tests how the demo rewrites invite links for other devices. */
import { expect, test, vi } from 'vitest';
import { decodeInvite, encodeInvite, type DecodedInvite } from '../../src/identity/invite.ts';

vi.stubGlobal('location', { href: 'http://localhost:5173/live/', hostname: 'localhost', search: '' });
const { signalingOf, whyNotForOthers, withSignaling } = await import('../../demo/shared/signaling.ts');
vi.unstubAllGlobals();

const invite = (signaling: string | null): DecodedInvite =>
  ({ group: 'A'.repeat(22), access: `f${'A'.repeat(43)}`, signaling }) as DecodedInvite;

test.each([
  ['ws://127.0.0.1:8787', 'wss://192.168.1.5:5173/signaling'],
  ['ws://localhost:5173/signaling', 'wss://192.168.1.5:5173/signaling'],
  ['wss://10.0.0.7:5173/signaling', 'wss://192.168.1.5:5173/signaling'],
  ['wss://signaling.example', 'wss://signaling.example'],
  [null, null],
])('an invite with the signaling URL %s gets %s for another device', (known, expected) => {
  const moved = withSignaling(encodeInvite(invite(known)), '/signaling', 'https://192.168.1.5:5173');
  expect(decodeInvite(moved)).toEqual(invite(expected));
  expect(withSignaling(moved, '/signaling', 'https://192.168.1.5:5173')).toBe(moved);
});

test.each(['wss://signaling.example/?a=~~~', null])('reads the signaling address %s from an invite', (signaling) => {
  expect(signalingOf(encodeInvite(invite(signaling)))).toBe(signaling);
});

test('a published page with a signaling server on this computer is not for other devices', () => {
  const link = `https://pages.example/live/${encodeInvite(invite('ws://localhost:8787'))}`;
  expect(whyNotForOthers(link)).toMatch(/signaling server has the local address localhost/);
});

test('a single-use link stays marked when it is rewritten for another device', () => {
  const once = { ...invite('ws://127.0.0.1:8787'), key: 'B'.repeat(22), hasLimitedUses: true } as DecodedInvite;
  const moved = withSignaling(encodeInvite(once), '/signaling', 'https://192.168.1.5:5173');
  expect(decodeInvite(moved)).toEqual({ ...once, signaling: 'wss://192.168.1.5:5173/signaling' });
});

test.each([
  ['http://localhost:5173/live/', /^The link only works on this computer/],
  ['http://127.0.0.1:5173/', /^The link only works on this computer/],
  ['http://192.168.1.5:5173/live/', /^Phones and other computers cannot join/],
  ['https://192.168.1.5:5173/live/', null],
])('whyNotForOthers(%s) reports %s', (link, expected) => {
  const problem = whyNotForOthers(link);
  if (expected === null) expect(problem).toBeNull();
  else expect(problem).toMatch(expected);
});
