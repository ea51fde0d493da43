/** What a tracker has stored for one account never reaches the next (P25), also from a tab that stays open. */
import { beforeEach, expect, test } from 'vitest';
import { deleteDrafts } from '../../src/browser/kept-text.ts';
import type { LocalGroup } from '../../src/host/local-group.ts';
import { otherUserError } from '../../src/host/other-user.ts';
import type { GroupId, PersonId } from '../../src/ids.ts';
import { keptTableOf } from '../../src/storage/kept-table-of.ts';
import type { Draft } from '../../src/sync/types.ts';
import { NoteBrowser, type NoteTab } from './note-browser.ts';
import type { VirtualPage } from './virtual-page.ts';

let browser: NoteBrowser;
let id: GroupId;

beforeEach(async () => {
  browser = new NoteBrowser();
  const first = await browser.open();
  id = first.group.id;
  first.crash();
});

const title = ({ sync }: NoteTab): Draft => sync.draft('title');

async function openAs(user: string, page?: VirtualPage): Promise<NoteTab> {
  await browser.database.updateGroup(id, { account: user as PersonId });
  return browser.open(page);
}

/** Ann types, and the server then stops her tab. */
async function stoppedTabOfAnn(): Promise<NoteTab> {
  const ann = await openAs('ann');
  title(ann).type('Of Ann');
  ann.group.control.replica().stop(otherUserError());
  await browser.tabs.pass(100);
  return ann;
}

test('a user whose session has expired gets her draft back', async () => {
  const ann = await stoppedTabOfAnn();
  title(ann).type('Of Ann, continued');
  expect(title(await openAs('ann')).getSnapshot()).toBe('Of Ann, continued');
});

test.each(['the same page', 'another page'])("the previous user's tab cannot pass a draft to %s", async (where) => {
  const ann = await stoppedTabOfAnn();
  deleteDrafts(ann.page, id, 'accountChange');
  expect(title(ann).getSnapshot()).toBeUndefined();
  title(ann).type('Before Bo has opened it');
  const bo = await openAs('bo', where === 'the same page' ? ann.page : undefined);
  title(ann).type('Afterwards');
  bo.page.emit({ kind: 'focus' });
  await browser.tabs.pass(3000);
  expect([title(bo).getSnapshot(), browser.storedDrafts()]).toEqual([undefined, []]);
  title(bo).type('Of Bo');
  bo.crash();
  expect(title(await openAs('bo')).getSnapshot()).toBe('Of Bo');
  // With this key, a stopped tracker of 0.9.0 would store drafts.
  expect(browser.pages.stored.has(`flotilla.kept.${id}`)).toBe(false);
});

test('a blocked page does not quote what the previous user has typed into it', async () => {
  const ann = await stoppedTabOfAnn();
  deleteDrafts(ann.page, id, 'accountChange');
  title(ann).type('Of Ann, before Bo has opened it');
  expect(JSON.stringify(ann.sync.getSnapshot())).toContain('Of Ann');
  const bo = await openAs('bo', ann.page);
  title(ann).type('Of Ann, afterwards');
  bo.group.control.replica().stop(otherUserError());
  await browser.tabs.pass(100);
  expect(bo.sync.getSnapshot().state).toBe('blocked');
  expect(JSON.stringify(bo.sync.getSnapshot())).not.toContain('Of Ann');
});

test('a tracker deletes the drafts that have outlasted the group of the previous user', async () => {
  await stoppedTabOfAnn();
  browser.pages.stored.set(`draft ${id} old`, JSON.stringify({ field: 'title', text: 'Of 0.9.0', was: '' }));
  expect([title(await openAs('bo')).getSnapshot(), browser.storedDrafts()]).toEqual([undefined, []]);
});

test('a draft of 0.9.0, which names no user, stays with its account', async () => {
  browser.pages.stored.set(`draft ${id} old`, JSON.stringify({ field: 'title', text: 'Of 0.9.0', was: '' }));
  expect(title(await openAs('ann')).getSnapshot()).toBe('Of 0.9.0');
});

test('a draft and a kept change that arrive after the deletion are deleted unseen', async () => {
  const table = keptTableOf(browser.database);
  const ann = await openAs('ann');
  title(ann).type('Of Ann');
  await browser.tabs.outcome(ann.group.propose(['title', null]));
  await browser.tabs.pass(3000);
  const { rows = [] } = (await table?.read(id)) ?? {};
  expect(rows).toMatchObject([{ review: { text: 'Of Ann' } }]);
  ann.sync.draft('other').type('Late');
  const late = [...browser.pages.stored].filter(([key]) => key.startsWith('draft '));
  ann.crash();
  deleteDrafts(browser.newPage(), id, 'accountChange');
  for (const [key, value] of late) browser.pages.stored.set(key, value);
  expect(browser.storedDrafts()).toEqual(['Late']);
  const bo = await openAs('bo');
  expect(JSON.stringify(bo.sync.getSnapshot())).not.toMatch(/Of Ann|Late/);
  expect([browser.storedDrafts(), (await table?.read(id))?.rows]).toEqual([[], []]);
});

test("a waiting tab of the previous user does not take over the next user's store", async () => {
  const primary = await openAs('ann');
  const waiting = await openAs('ann');
  await browser.database.updateGroup(id, { account: 'bo' as PersonId });
  primary.group.close();
  await browser.tabs.pass(3000);
  expect(waiting.group.status().stopped?.code).toBe('NOT_ALLOWED');
});

test('a page of the previous user stops when it returns from the back-forward cache', async () => {
  await openAs('ann');
  const { group } = await openAs('ann');
  // oxlint-disable-next-line typescript/no-unsafe-class-instance-assignment -- only `LocalGroup` creates groups
  const local = group.control.owner as LocalGroup;
  local.pause();
  await browser.database.updateGroup(id, { account: 'bo' as PersonId });
  local.resume();
  await browser.tabs.pass(100);
  expect(group.status().stopped?.code).toBe('NOT_ALLOWED');
});
