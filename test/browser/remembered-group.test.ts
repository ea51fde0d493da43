/** Which group `openFromUrl` finds at an address, and which one it offers there. */
import { afterEach, beforeEach, expect, test, vi } from 'vitest';
import { earlierThan, forgetAtAddresses, offerEarlier, RememberedAddress } from '../../src/browser/remembered-group.ts';
import { originStorage, tabStorage } from '../../src/browser/web-storage.ts';
import { crc32c } from '../../src/encoding/crc32c.ts';
import type { GroupId } from '../../src/ids.ts';

const [first, second] = ['A', 'Q'].map((letter) => letter.repeat(22)) as [GroupId, GroupId];

function at(address: string): RememberedAddress {
  vi.stubGlobal('location', new URL(address, 'https://example.org'));
  return new RememberedAddress('list');
}

/** Writes the item of 1.0.0-rc.3, whose key has the whole query. */
function rememberAsReleased(search: string, id: GroupId): void {
  const checksum = crc32c(new TextEncoder().encode(JSON.stringify(['/', search, 'list'])));
  originStorage.set(`flotilla.address.${checksum.toString(16)}`, id);
}

beforeEach(() => {
  // Without Web Storage, the items are in memory.
  for (const name of ['window', 'parent', 'localStorage', 'sessionStorage']) vi.stubGlobal(name, null);
});

afterEach(() => {
  for (const storage of [originStorage, tabStorage]) for (const key of storage.keys()) storage.delete(key);
  vi.unstubAllGlobals();
});

test.each([
  ['/', '/?utm_source=news&utm_medium=mail'],
  ['/?fbclid=1', '/?gclid=2&gad_source=1'],
  ['/?list=a%20b&view', '/?_ga=1&list=a%20b&UTM_ID&view&msclkid=3'],
])('%s and %s have the same last group', (one, other) => {
  at(one).rememberInBrowser(first, null);
  expect(at(other).ofBrowser).toMatchObject({ id: first });
  at(other).rememberInBrowser(second, null);
  expect(at(one).ofBrowser).toMatchObject({ id: second });
});

test.each(['/?list=2', '/?list=utm_source', '/?my_fbclid=1', '/?_gallery=1'])('%s only offers that group', (other) => {
  at('/?list=1').rememberInBrowser(first, null);
  at('/').rememberInBrowser(first, null);
  expect(at(other)).toMatchObject({ ofBrowser: { kind: 'none' }, ofPath: { id: first } });
  expect(at('/elsewhere').ofPath).toEqual({ kind: 'none' });
});

test('the addresses of 1.0.0-rc.3 keep their groups', () => {
  rememberAsReleased('', first);
  rememberAsReleased('?fbclid=1', second);
  expect(at('/?list=2').ofPath).toMatchObject({ id: first });
  expect(at('/?fbclid=2').ofBrowser).toMatchObject({ id: first });
  expect(at('/?fbclid=1').ofBrowser).toMatchObject({ id: second });
  at('/?fbclid=1').rememberInBrowser(second, null);
  expect(at('/').ofBrowser).toMatchObject({ id: first });
});

test('a visit to a tracked address of 1.0.0-rc.3 gives the plain one its group', () => {
  rememberAsReleased('?fbclid=1', first);
  at('/?fbclid=1').rememberInBrowser(first, null);
  expect(at('/').ofBrowser).toMatchObject({ id: first });
});

test('the earlier group stays on offer until a sign-out, which leaves no trace of it', () => {
  at('/?list=1').rememberInBrowser(first, 2);
  offerEarlier(second, first, 2);
  at('/?list=2').rememberInBrowser(second, null);
  expect([at('/?list=3').ofPath, earlierThan(second)]).toMatchObject([{ id: first, tabDatabase: 2 }, { id: first }]);
  at('/?list=2').rememberInTab(first, 2);
  forgetAtAddresses(first, 'signOut');
  const items = [originStorage, tabStorage].flatMap((storage) => storage.keys().map((key) => storage.get(key)));
  expect(items).toEqual([second]);
});
