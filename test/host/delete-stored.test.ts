/** What each deletion leaves in a browser, found by searching all of IndexedDB and Web Storage for unique texts. */
import 'fake-indexeddb/auto';
import { readFileSync } from 'node:fs';
import { openDB } from 'idb';
import { beforeEach, expect, onTestFinished, test, vi } from 'vitest';
import { pagePlaces } from '../../src/browser/page-places.ts';
import { isOnlyHost } from '../../src/browser/sign-out-listener.ts';
import { unloadTimes } from '../../src/browser/unload-times.ts';
import { deleteStored } from '../../src/host/delete-stored.ts';
import { deletions, places } from '../../src/host/stored-places.ts';
import { encodeInvite } from '../../src/identity/invite.ts';
import type { GroupId } from '../../src/ids.ts';
import { forgetGroup, forgetUnusedGroups, signOut } from '../../src/index.ts';
import { outboxStore } from '../../src/storage/cross-tab-database.ts';
import type { GroupChange } from '../../src/storage/database.ts';
import { sharedDatabase } from '../../src/storage/indexeddb/database-names.ts';
import { IndexedDbDatabase } from '../../src/storage/indexeddb/indexeddb.ts';
import { keptTableOf } from '../../src/storage/kept-table-of.ts';
import { writeMember } from '../../src/storage/new-member.ts';
import { openPage } from '../calls/page.ts';
import { group, otherGroup, record } from '../storage/fixtures.ts';
import { indexedDbRows } from '../storage/raw-rows.ts';
import { findTexts } from '../storage/raw-search.ts';
import { resetIndexedDb } from '../storage/reset-indexeddb.ts';
import { stateWith, writeText } from '../storage/text-state.ts';

const idOf = (letter: string): GroupId => letter.repeat(22) as GroupId;
const copy = idOf('C');
const copyOfCopy = idOf('D');
const invite = encodeInvite(record(group));

const ofGroup = [
  '<log>',
  '<replaced>',
  '<spare>',
  '<name>',
  '<history>',
  '<result>',
  '<draft>',
  '<starter>',
  '987654321',
];
const ofCopy = ['<copy>', '<draft of copy>'];
const ofOthers = ['<other group>', '<other draft>', '<other starter>'];
const all = [...ofGroup, '<queued>', invite, ...ofCopy, '<copy of copy>', ...ofOthers];

/** Web Storage whose items are its enumerable properties, as in a browser. */
class PropertyStorage {
  getItem(key: string): string | null {
    return Object.hasOwn(this, key) ? (Reflect.get(this, key) as string) : null;
  }
  setItem(key: string, value: string): void {
    Reflect.set(this, key, value);
  }
  removeItem(key: string): void {
    Reflect.deleteProperty(this, key);
  }
}

let database: IndexedDbDatabase;

async function addGroup(id: GroupId, text: string, fields: GroupChange = {}): Promise<void> {
  const { state, read } = stateWith(text);
  await writeMember(database, fields.store ?? id, state, read);
  await database.addGroup({ ...record(id), ...fields });
}

function addDraft(id: GroupId, text: string): void {
  localStorage.setItem(`flotilla.kept.${id}`, '');
  localStorage.setItem(`draft ${id} 1`, JSON.stringify({ text }));
  sessionStorage.setItem(`draft ${id} 1`, '');
}

beforeEach(async () => {
  openPage();
  resetIndexedDb();
  vi.stubGlobal('localStorage', new PropertyStorage());
  vi.stubGlobal('sessionStorage', new PropertyStorage());
  database = await IndexedDbDatabase.open(sharedDatabase);
  onTestFinished(() => database.close());
  const seen = { other: { name: null, at: 1, isSameBrowser: false } };
  await addGroup(group, '<log>', { name: '<name>', store: idOf('S'), spareStores: [idOf('T')], usedAt: 1, seen });
  await writeText(database, group, '<replaced>');
  await writeText(database, idOf('T'), '<spare>');
  await addGroup(copy, '<copy>', { signaling: null, origin: { group, serverKey: null } });
  await addGroup(copyOfCopy, '<copy of copy>', { signaling: null, origin: { group: copy, serverKey: null } });
  await addGroup(otherGroup, '<other group>');
  const result = { id: '1', time: 1, review: { fate: 'result', text: '<result>' } } as const;
  await keptTableOf(database)?.write([{ group, put: result }]);
  const raw = await openDB(sharedDatabase);
  await raw.put('chunks', '<history>', [group, 'history', 0, 1]);
  raw.close();
  addDraft(group, '<draft>');
  addDraft(copy, '<draft of copy>');
  addDraft(otherGroup, '<other draft>');
  const items = [
    { board: group, text: '<starter>' },
    { board: otherGroup, text: '<other starter>' },
  ];
  localStorage.setItem('refused cards', JSON.stringify(items));
  localStorage.setItem(`flotilla.invite.${group}`, `${Date.now()}${invite}`);
  unloadTimes.set(group, { index: 1, lastTime: 1, elapsedMs: 987_654_321 });
});

const queue = (): Promise<void> => writeText(database, outboxStore(group, 1), '<queued>');

async function remaining(): Promise<Set<string>> {
  const rows = [...(await indexedDbRows(sharedDatabase)), ...Object.entries(localStorage)];
  return new Set(findTexts(rows, all).map(({ text }) => text));
}

const allBut = (...texts: string[]): string[] => all.filter((text) => !texts.includes(text));
const copies = [...ofCopy, '<copy of copy>'];

test.each<[string, () => Promise<unknown>, string[]]>([
  ['`signOut` deletes everything of the group', () => signOut({ id: group, discard: true }), ofOthers],
  ['`forgetGroup` keeps the copies', () => forgetGroup(group), [...copies, ...ofOthers]],
  [
    'P25 a change of account keeps only a pending invite',
    () => deleteStored({ database, pagePlaces }, 'accountChange', group),
    [invite, ...ofOthers],
  ],
  [
    'discarding a copy deletes only that copy',
    () => deleteStored({ database, pagePlaces }, 'discardCopy', copy),
    allBut(...ofCopy),
  ],
  [
    'a failed join keeps the drafts, the copies and the invite',
    () => deleteStored({ database, pagePlaces }, 'failedJoin', group),
    ['<draft>', '<starter>', invite, ...copies, ...ofOthers],
  ],
  [
    'replacing a store deletes only the earlier stores',
    () => deleteStored({ database, pagePlaces }, 'storeReplacement', group),
    allBut('<replaced>', '<spare>'),
  ],
])('%s', async (_, deletion, kept) => {
  await queue();
  expect(await remaining()).toEqual(new Set(all));
  await deletion();
  expect(await remaining()).toEqual(new Set(kept));
});

test('`forgetUnusedGroups` keeps a group with a draft', async () => {
  expect(await forgetUnusedGroups({ days: 1 })).toEqual([]);
  expect(await remaining()).toEqual(new Set(allBut('<queued>')));
});

test('`forgetUnusedGroups` keeps the copies, and an invite that the page has yet to open', async () => {
  localStorage.removeItem(`draft ${group} 1`);
  expect(await forgetUnusedGroups({ days: 1 })).toMatchObject([{ id: group }]);
  expect(await remaining()).toEqual(new Set([invite, ...copies, ...ofOthers]));
  expect(Object.keys(sessionStorage).filter((key) => key.startsWith(`draft ${group}`))).toEqual([]);
});

test("without a tracker's mark, keys like those of drafts belong to the application", async () => {
  localStorage.removeItem(`flotilla.kept.${group}`);
  await forgetGroup(group);
  expect(await remaining()).toEqual(new Set(['<draft>', '<starter>', ...copies, ...ofOthers]));
});

test('a corrupt record does not hide its store from a deletion', async () => {
  await database.updateGroup(group, { member: 'damaged' as never, spareStores: undefined });
  await database.removeGroup(idOf('T'));
  await forgetGroup(group);
  expect(await remaining()).toEqual(new Set([...copies, ...ofOthers]));
});

test('only `forget` continues if the record cannot be read for another reason', async () => {
  database.group = () => Promise.reject(new Error('unreadable'));
  await expect(deleteStored({ database }, 'signOut', copy)).rejects.toThrow('unreadable');
  await deleteStored({ database }, 'forget', copy);
  expect(await remaining()).not.toContain('<copy>');
});

test.each([
  [true, ['sign-out.1', 'a'], ['store.G', 'a']],
  [false, ['sign-out.1', 'a'], ['sign-out.2', 'a']],
  [false, ['sign-out.1', 'a'], ['store.G', 'b']],
])('`isOnlyHost` is %s with the locks %j and %j', async (expected, ...locks) => {
  const held = locks.map(([name, clientId]) => ({ name: `flotilla.${name}`, clientId }));
  expect(await isOnlyHost({ query: () => Promise.resolve({ held }) } as LockManager)).toBe(expected);
});

test.each([1, 2, 3, 4, 5])('a change of account that fails at deletion %i can be repeated', async (failing) => {
  await queue();
  const removeGroup = database.removeGroup.bind(database);
  let calls = 0;
  database.removeGroup = (id) => (++calls === failing ? Promise.reject(new Error('crash')) : removeGroup(id));
  await expect(deleteStored({ database, pagePlaces }, 'accountChange', group)).rejects.toThrow('crash');
  expect(await database.group(group)).not.toBeNull();
  await deleteStored({ database, pagePlaces }, 'accountChange', group);
  expect(await remaining()).toEqual(new Set([invite, ...ofOthers]));
});

test('the internals have the table that the deletions follow', () => {
  const lines = readFileSync('docs/internals/deletion.md', 'utf8').replaceAll(/[ `]/g, '').split('\n');
  const rows = places.map((place) => [place, ...Object.values(deletions).map((deletion) => deletion[place])]);
  for (const row of [['Place', ...Object.keys(deletions)], ...rows]) expect(lines).toContain(`|${row.join('|')}|`);
});
