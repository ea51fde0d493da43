import { expect, test } from 'vitest';
import { inviteLink, withInvite, withoutInvite } from '../../src/identity/invite-link.ts';
import { decodeInvite, encodeInvite } from '../../src/identity/invite.ts';

const invite = encodeInvite(decodeInvite(`#flotilla=2.${'G'.repeat(22)}.-.f${'A'.repeat(43)}`));
const field = invite.slice(1);
const page = 'https://example.com/app';

test.each([
  ['', '#*'],
  ['?a=b#map=5/48/11', '?a=b#map=5/48/11&*'],
  ['#tab=notes&color=#fff', '#tab=notes&color=#fff&*'],
  ['#rules', '#rules?*'],
  ['#/a=b', '#/a=b?*'],
  ['#/board?sort=name#top', '#/board?sort=name&*#top'],
])('an invite is added to "%s" as "%s", and removed without a trace', (own, shared) => {
  const link = inviteLink(invite, page + own);
  expect(link).toBe(page + shared.replace('*', field));
  expect(decodeInvite(link)).toEqual(decodeInvite(invite));
  expect(withoutInvite(link).href).toBe(page + own);
});

test.each([
  [`${invite}&tab=notes`, '#tab=notes'],
  [encodeURIComponent(invite), ''],
  [`?next=%2F${encodeURIComponent(invite)}&a=b`, '?next=%2F&a=b'],
  [invite.replace('flot', 'flot%20'), ''],
])('an invite that was moved or encoded is removed (%#)', (given, rest) => {
  expect(withoutInvite(page + given).href).toBe(page + rest);
});

test('a link of release 0.5 gets its last value back', () => {
  expect(withInvite(`#tab=notes?${field}`, invite)).toBe(`#tab=notes&${field}`);
});
