/** Where a captured link is stored, and when its secret is deleted. `e2e` covers real tabs. */
import { afterEach, beforeEach, expect, test, vi } from 'vitest';
import {
  captureInvite,
  capturePasted,
  capturePersonalLink,
  discardIfRefused,
  discardInvite,
  discardInvites,
  discardInvitesOf,
  followedLink,
  pendingInvites,
} from '../../src/browser/pending-invites.ts';
import { openByUrl } from '../../src/browser/url-invite.ts';
import { RaftError } from '../../src/errors.ts';
import { type DecodedInvite, decodeInvite, encodeInvite } from '../../src/identity/invite.ts';
import type { InviteKey } from '../../src/identity/stored-keys.ts';

const secret = `${'S'.repeat(21)}A`;
const inviteTo = (letter: string): DecodedInvite =>
  decodeInvite(`#flotilla=2.${letter.repeat(22)}.-.f${'A'.repeat(43)}`);
const invite = inviteTo('G');
const otherInvite = inviteTo('H');
const personal = decodeInvite(encodeInvite({ ...invite, personalKey: secret as InviteKey }));
const hourMs = 60 * 60 * 1000;

/** Web Storage, whose items are its own properties. */
class Items {
  getItem(key: string): unknown {
    return Reflect.get(this, key) ?? null;
  }

  setItem(key: string, value: string): void {
    Reflect.set(this, key, value);
  }

  removeItem(key: string): void {
    Reflect.deleteProperty(this, key);
  }
}

function goTo(address: string | URL): void {
  vi.stubGlobal('location', Object.assign(new URL(address, 'https://example.com/app'), { reload: vi.fn() }));
}

/** Loads a page in a new tab, or in an earlier one, and returns the tab's `sessionStorage`. */
function enterTab(session: Items = new Items()): Items {
  vi.stubGlobal('sessionStorage', session);
  goTo('');
  return session;
}

function follow(link: DecodedInvite): void {
  goTo(encodeInvite(link));
  captureInvite();
}

/** The places that have the personal link's secret. */
function secretPlaces(): string[] {
  const places = Object.entries({ address: location.href, localStorage, sessionStorage });
  return places.filter(([, place]) => JSON.stringify(place).includes(secret)).map(([name]) => name);
}

beforeEach(() => {
  vi.useFakeTimers();
  vi.stubGlobal('localStorage', new Items());
  vi.stubGlobal('history', { replaceState: (_state: unknown, _title: string, url: URL) => goTo(url) });
  vi.stubGlobal('addEventListener', () => undefined);
  vi.stubGlobal('window', globalThis);
  vi.stubGlobal('parent', globalThis);
  enterTab();
});

afterEach(() => {
  vi.useRealTimers();
  vi.unstubAllGlobals();
});

test.each([captureInvite, capturePersonalLink])('a personal link is pending only in its own tab (%#)', (capture) => {
  goTo(encodeInvite(personal));
  capture();
  expect([secretPlaces(), pendingInvites()]).toMatchObject([['sessionStorage'], [personal]]);
  enterTab();
  expect(pendingInvites()).toEqual([]);
});

test('a personal link that follows an invite in the address is the one that is held', () => {
  goTo(`${encodeInvite(otherInvite)}&${encodeInvite(personal).slice(1)}`);
  captureInvite();
  expect([secretPlaces(), pendingInvites()]).toMatchObject([['sessionStorage'], [personal]]);
});

test('a pasted personal link leaves the address, and no other listener sees it', () => {
  goTo(encodeInvite(personal));
  const event = Object.assign(new Event('hashchange'), { newURL: location.href, oldURL: '' });
  capturePasted(event);
  expect([secretPlaces(), Reflect.get(event, 'cancelBubble')]).toEqual([['sessionStorage'], true]);
});

test.each([captureInvite, capturePersonalLink])('a damaged personal link is kept nowhere (%#)', (capture) => {
  goTo(encodeInvite(personal).replace('G'.repeat(22), 'G'));
  expect(secretPlaces()).toEqual(['address']);
  capture();
  expect([secretPlaces(), followedLink()]).toEqual([[], 'damaged']);
});

test('a personal link that was used is deleted in a duplicate of its tab too', () => {
  follow(personal);
  const duplicate = Object.assign(new Items(), sessionStorage);
  discardInvite(personal);
  enterTab(duplicate);
  expect([pendingInvites(), secretPlaces()]).toEqual([[], []]);
});

test('a personal link is deleted after an hour, unread', () => {
  follow(personal);
  vi.advanceTimersByTime(hourMs - 1);
  expect(secretPlaces()).toEqual(['sessionStorage']);
  vi.advanceTimersByTime(1);
  expect(secretPlaces()).toEqual([]);
});

test('a personal link is deleted if the clock is set back', () => {
  follow(personal);
  vi.setSystemTime(Date.now() - hourMs);
  expect([pendingInvites(), secretPlaces()]).toEqual([[], []]);
});

test('an invite is deleted after a week', () => {
  follow(invite);
  vi.advanceTimersByTime(7 * 24 * hourMs - 1);
  expect(pendingInvites()).toMatchObject([invite]);
  vi.advanceTimersByTime(1);
  expect([pendingInvites(), Object.keys(localStorage)]).toEqual([[], []]);
});

test.each([
  ['a sign-out', () => discardInvitesOf({ group: invite.group, serverKey: null })],
  ['`discardInvites`', discardInvites],
])('%s in another tab deletes a personal link and an invite', (_, discard) => {
  const holder = enterTab();
  follow(invite);
  follow(personal);
  enterTab();
  discard();
  enterTab(holder);
  expect([pendingInvites(), secretPlaces(), Object.keys(localStorage)]).toEqual([[], [], []]);
});

test('a sign-out from another group, and the end of another invite, leave a personal link', () => {
  follow(personal);
  discardInvitesOf({ group: otherInvite.group, serverKey: null });
  discardInvite(invite);
  expect(pendingInvites()).toMatchObject([personal]);
});

test('a link to another group deletes the personal link', () => {
  follow(personal);
  follow(otherInvite);
  expect(secretPlaces()).toEqual([]);
});

test.each([
  { code: 'INVITE_ENDED', byCaller: false, places: [] },
  { code: 'ABORTED', byCaller: false, places: [] },
  { code: 'ABORTED', byCaller: true, places: ['sessionStorage'] },
  { code: 'TIMEOUT', byCaller: false, places: ['sessionStorage'] },
] as const)('a personal link stays only if its join can be tried again: %o', ({ code, byCaller, places }) => {
  follow(personal);
  discardIfRefused(personal, new RaftError(code, 'the join has failed'), byCaller ? AbortSignal.abort() : undefined);
  expect(secretPlaces()).toEqual(places);
});

const request = { machine: 'list', preload: () => undefined };

/** Opens the page's group, and resolves with the link that has joined it. */
async function openPageGroup(whileOpen?: () => void): Promise<string | undefined> {
  const stops: ((reason: RaftError) => void)[] = [];
  const group = {
    id: invite.group,
    invite: encodeInvite(invite),
    barrier: () => new Promise(() => undefined),
    control: { whenLoaded: () => new Promise(() => undefined) },
    status: () => ({ member: { durability: 'strict' } }),
    on: (_: string, stop: (reason: RaftError) => void) => stops.push(stop),
  };
  const open = (link?: string) => Promise.resolve({ ...group, link });
  const { link } = await openByUrl({ ...request, create: open, open: () => open(), join: open });
  whileOpen?.();
  for (const stop of stops) stop(new RaftError('CLOSED', 'closed'));
  return link;
}

test('`openFromUrl` joins by the personal link, deletes it, and shows the invite', async () => {
  follow(personal);
  expect(await openPageGroup()).toBe(encodeInvite(personal));
  expect([secretPlaces(), location.hash]).toEqual([[], encodeInvite(invite)]);
});

test('`openFromUrl` prefers the personal link to an invite to the same group', async () => {
  follow(personal);
  goTo(encodeInvite(invite));
  expect(await openPageGroup()).toBe(encodeInvite(personal));
});

test('`openFromUrl` takes a personal link out of the address', async () => {
  goTo(encodeInvite(personal));
  await openPageGroup();
  expect(secretPlaces()).toEqual([]);
});

test('`openFromUrl` does not use the personal link on another page', async () => {
  follow(personal);
  goTo('/other');
  expect(await openPageGroup()).toBeUndefined();
});

test('`openFromUrl` deletes the personal link if the address names another group', async () => {
  follow(personal);
  goTo(encodeInvite(otherInvite));
  expect([await openPageGroup(), secretPlaces()]).toEqual([encodeInvite(otherInvite), []]);
});

test('`openFromUrl` holds a pasted personal link, and leaves no invite in the address', async () => {
  const events = new EventTarget();
  vi.stubGlobal('addEventListener', events.addEventListener.bind(events));
  goTo(encodeInvite(otherInvite));
  await openPageGroup(() => {
    goTo(`#/route?${encodeInvite(personal).slice(1)}`);
    events.dispatchEvent(new Event('popstate'));
  });
  expect([secretPlaces(), location.hash]).toEqual([['sessionStorage'], '#/route']);
});

test('`openFromUrl` deletes a personal link that the user has declined', async () => {
  follow(personal);
  const decline = () => Promise.reject(new RaftError('ABORTED', 'declined'));
  await expect(openByUrl({ ...request, create: decline, open: decline, join: decline })).rejects.toThrow('declined');
  expect(secretPlaces()).toEqual([]);
});
