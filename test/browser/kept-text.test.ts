/** Which items of `localStorage` a sign-out, a change of user and an erasure reach. */
import { beforeEach, expect, test } from 'vitest';
import {
  deleteDrafts,
  lastUserKey,
  passDrafts,
  readCutoff,
  remindersKey,
  type TextStorage,
} from '../../src/browser/kept-text.ts';
import { storedDraftsIn } from '../../src/browser/stored-drafts.ts';
import type { GroupId, PersonId } from '../../src/ids.ts';
import { VirtualClock } from '../../toolkit/world/virtual-clock.ts';
import { type VirtualPage, VirtualPages } from '../sync/virtual-page.ts';

const group = 'G'.repeat(22) as GroupId;
const other = 'H'.repeat(22) as GroupId;

let page: VirtualPage;
let storage: TextStorage;
beforeEach(() => {
  page = new VirtualPages().open(new VirtualClock());
  storage = page.localStorage;
  storage.set(`flotilla.kept.${group}`, '');
});

const store = (id: string, fields: object = {}, of: GroupId = group): boolean =>
  storage.set(`draft ${of} ${id}`, JSON.stringify({ text: id, ...fields }));
const draftIds = (): unknown[] => storage.keys().flatMap((key) => /^draft \S+ (.*)/.exec(key)?.[1] ?? []);

test('a sign-out after a change of account deletes the drafts of the next user, in that group only', () => {
  deleteDrafts(page, group, 'accountChange');
  store('own');
  store('elsewhere', {}, other);
  deleteDrafts(page, group, 'signOut');
  expect(storage.keys()).toEqual([`draft ${other} elsewhere`]);
});

test('a sign-out leaves neither the name of the last user, nor her reminders, nor a cutoff', () => {
  storage.set(lastUserKey(group), JSON.stringify({ id: 'ann', name: 'Ann', since: {}, earlierIds: [] }));
  storage.set(remindersKey(group), '{}');
  storedDraftsIn(storage).noteCutoff(group, { recoveries: 1, index: 2 });
  deleteDrafts(page, group, 'signOut');
  expect(storage.keys()).toEqual([]);
});

test('a draft whose text is that of its field again holds up no deletion', () => {
  const hasInput = (text: string): boolean => {
    storage.set(`draft ${group} note`, JSON.stringify({ text, was: 'saved' }));
    return storedDraftsIn(storage).hasInput(group);
  };
  expect(['saved', 'changed', ''].map(hasInput)).toEqual([false, true, true]);
});

test("a sign-out deletes the group's changes from the lists of the 0.8.0 starter", () => {
  storage.set('refused cards', JSON.stringify([{ board: group }, { board: other }]));
  storage.set('waiting changes', JSON.stringify([{ board: group }]));
  deleteDrafts(page, group, 'signOut');
  expect(storage.keys().map((key) => storage.get(key))).toEqual([JSON.stringify([{ board: other }])]);
});

test("neither a sign-out nor an erasure touches the application's own items", () => {
  store('own', {}, other);
  page.sessionStorage.set(`draft ${other} own`, 'text');
  page.sessionStorage.set('flag', '');
  deleteDrafts(page, other, 'signOut');
  storedDraftsIn(storage).noteCutoff(other, { recoveries: 0, index: 5 });
  expect(storedDraftsIn(storage).list(other)).toEqual([]);
  expect([storage.keys(), page.sessionStorage.keys()]).toEqual([
    [`flotilla.kept.${group}`, `draft ${other} own`],
    [`draft ${other} own`, 'flag'],
  ]);
});

test.each([
  { last: 'ann', seemsLast: true, left: ['of bo'] },
  { last: null, seemsLast: false, left: ['of bo'] },
  { last: 'bo', seemsLast: false, left: ['of ann', 'of bo', 'unnamed'] },
  { last: null, seemsLast: true, left: ['of ann', 'of bo', 'unnamed'] },
])("passing the browser to Bo deletes the others' drafts, unless it was his already: %o", (given) => {
  if (given.last !== null)
    storage.set(lastUserKey(group), JSON.stringify({ id: given.last, since: {}, earlierIds: [] }));
  for (const madeBy of ['ann', 'bo']) store(`of ${madeBy}`, { madeBy });
  store('unnamed');
  passDrafts(page, group, 'bo' as PersonId, given.seemsLast);
  expect(draftIds()).toEqual(given.left);
});

test("an erasure finds the group's drafts with their stamps", () => {
  store('stamped', { recoveries: 1, index: 7 });
  store('damaged', { recoveries: null, index: null });
  store('no draft', { text: 5 });
  store('elsewhere', {}, other);
  const drafts = storedDraftsIn(storage).list(group);
  expect(drafts.map(({ stamp }) => stamp)).toEqual([{ recoveries: 1, index: 7 }, {}]);
  for (const draft of drafts) draft.delete();
  expect(draftIds()).toEqual(['no draft', 'elsewhere']);
});

test('a tab that lags does not lower the cutoff of an erasure', () => {
  storedDraftsIn(storage).noteCutoff(group, { recoveries: 1, index: 2 });
  storedDraftsIn(storage).noteCutoff(group, { recoveries: 0, index: 9 });
  expect(readCutoff(storage, group)).toEqual({ recoveries: 1, index: 2 });
});
