/** Drafts across crashes, tabs, refusals, erasures and storage that fails. */
import { beforeEach, expect, test, vi } from 'vitest';
import { RaftError } from '../../src/errors.ts';
import { MemoryDatabase } from '../../src/storage/memory.ts';
import { textsOf } from '../../src/sync/english-texts.ts';
import type { Draft } from '../../src/sync/types.ts';
import { hostId, keys } from '../host/tabs.ts';
import { NoteBrowser, type NoteTab } from './note-browser.ts';

let browser: NoteBrowser;
beforeEach(() => {
  browser = new NoteBrowser();
});

const title = ({ sync }: NoteTab): Draft => sync.draft('title');
const noticesOf = ({ sync }: NoteTab): unknown => sync.getSnapshot().notices.slice(1);
const settle = (): Promise<void> => browser.tabs.pass(3000);

test('a draft survives a crash, and stays stored until its command is', async () => {
  const first = await browser.open();
  title(first).type('Trip');
  expect(first.sync.getSnapshot().state).toBe('unsaved');
  first.crash();
  const second = await browser.open();
  title(second).save();
  expect(title(second).getSnapshot()).toBeUndefined();
  expect(browser.storedDrafts()).toEqual(['Trip']);
  await settle();
  expect(second.group.state).toEqual({ title: 'Trip' });
  expect(browser.storedDrafts()).toEqual([]);
  expect(second.sync.getSnapshot().state).toBe('saved');
});

test('one tab shows a draft, and another takes it over once its own field is vacant', async () => {
  const first = await browser.open();
  title(first).type('First');
  const second = await browser.open();
  expect(title(second).getSnapshot()).toBeUndefined();
  title(second).type('Second');
  first.page.emit({ kind: 'suspend' });
  second.page.emit({ kind: 'focus' });
  await settle();
  expect(title(second).getSnapshot()).toBe('Second');
  title(second).discard();
  await settle();
  first.page.emit({ kind: 'resume' });
  await settle();
  expect([first, second].map((tab) => title(tab).getSnapshot())).toEqual([undefined, 'First']);
});

test('restores a draft of the 0.8.0 starter, but no saved or damaged one', async () => {
  const tab = await browser.open();
  await browser.tabs.outcome(tab.group.propose(['title', 'Saved']));
  const board = tab.group.id;
  browser.pages.stored.set(`draft ${board} damaged`, 'null');
  for (const id of ['Saved', 'Unsaved']) {
    browser.pages.stored.set(`draft ${board} ${id}`, JSON.stringify({ id, board, field: 'title', text: id, was: '' }));
  }
  tab.page.emit({ kind: 'focus' });
  await settle();
  expect(title(tab).getSnapshot()).toBe('Unsaved');
  expect(browser.pages.stored.has(`draft ${board} Saved`)).toBe(false);
});

test('`submit` returns a refusal to the form, and keeps the text stored until its command is', async () => {
  const tab = await browser.open();
  title(tab).type('Too long');
  expect(() => title(tab).submit({ expiresInMs: -1 })).toThrow('expiresInMs');
  expect(title(tab).submit({ quiet: true }).error?.userMessage).toBe('Shorten it.');
  expect(title(tab).getSnapshot()).toBe('Too long');
  expect(noticesOf(tab)).toEqual([]);
  title(tab).type('Trip');
  expect(Object.keys(title(tab).submit())).toEqual(['proposed']);
  expect(title(tab).getSnapshot()).toBeUndefined();
  expect(browser.storedDrafts()).toEqual(['Trip']);
  await settle();
  expect(tab.group.state).toEqual({ title: 'Trip' });
  expect(browser.storedDrafts()).toEqual([]);
});

test('`submit` checks the command of an untouched field', async () => {
  const tab = await browser.open(undefined, { drafts: { command: () => ['title', 'Too long'] } });
  expect(title(tab).submit().error?.code).toBe('REJECTED');
  expect(noticesOf(tab)).toMatchObject([{ kind: 'error' }]);
});

test('`submit` sends nothing for saved text, and fails for a removed field or a stopped group', async () => {
  const tab = await browser.open();
  expect(title(tab).submit()).toEqual({});
  expect(tab.sync.draft('gone').submit().error?.userMessage).toContain('removed');
  tab.group.close();
  await settle();
  expect(title(tab).submit().error?.code).toBe('CLOSED');
});

/** The rules of the notes compare no texts, so an outdated draft gets the command that they refuse. */
const refusingConflicts: Parameters<NoteBrowser['open']>[1] = {
  drafts: {
    command: ({ field, text, was }, state) => [field, was === state[field] ? text : 'Too long'],
    value: (field, state) => state[field],
  },
};

test('a refused draft stays in its field, unless only a conflict has refused it', async () => {
  const tab = await browser.open(undefined, refusingConflicts);
  title(tab).type('Too long');
  title(tab).save();
  expect(title(tab).getSnapshot()).toBe('Too long');
  expect(noticesOf(tab)).toMatchObject([{ kind: 'error' }]);
  tab.sync.submit(['title', 'Other']);
  title(tab).save();
  await settle();
  expect(title(tab).getSnapshot()).toBe('Too long');
  title(tab).type('Short');
  title(tab).save();
  await settle();
  expect(noticesOf(tab)).toMatchObject([{ kind: 'refused', quote: 'Short' }]);
  expect(browser.storedDrafts()).toEqual([]);
});

test('the status line counts a refused text once', async () => {
  const tab = await browser.open();
  const line = (): string | undefined => tab.sync.getSnapshot().notices[0]?.text;
  tab.sync.submit(['title', 'Too long']);
  expect(line()).toBe('Your change was not saved');
  tab.page.setEditedFields(1);
  expect(line()).toBe('You have unsaved text in a field');
  tab.page.setEditedFields(0);
  title(tab).type('Too long');
  title(tab).save();
  expect(line()).toBe('You have unsaved text in a field');
});

test('keeps the correction of a refused draft that a crash has brought back', async () => {
  const { group } = await browser.open();
  const first = await browser.open(undefined, refusingConflicts);
  title(first).type('At');
  await browser.tabs.outcome(group.propose(['title', 'Other']));
  await settle();
  title(first).type('At 5');
  const flushed = [...browser.pages.stored];
  title(first).save();
  await settle();
  first.crash();
  // Browsers write `localStorage` lazily, so the draft's deletion can be lost.
  for (const [key, value] of flushed) browser.pages.stored.set(key, value);

  const second = await browser.open(undefined, refusingConflicts);
  title(second).type('At 6');
  title(second).save();
  await settle();
  expect(noticesOf(second)).toMatchObject([{ quote: 'At 5' }, { quote: 'At 6' }]);
});

test.each([[['title', 'Half'] as const], [null]])(
  'lists the draft of a removed item unsent, with the command %j',
  async (command) => {
    const tab = await browser.open(undefined, {
      drafts: { command: () => command, value: (field, state) => state[field] },
    });
    title(tab).type('Half');
    tab.sync.submit(['title', null]);
    await settle();
    expect(tab.group.state).toEqual({});
    expect(noticesOf(tab)).toMatchObject([{ kind: 'refused', quote: 'Half' }]);
    expect(browser.storedDrafts()).toEqual([]);
  },
);

test.each(['full', 'custom'])('with %s storage, a draft stays in memory while the group is reopened', async (kind) => {
  if (kind === 'full') browser.pages.isStorageFull = true;
  else browser.database = new MemoryDatabase({ host: hostId(0), keys });
  const tab = await browser.open();
  title(tab).type('Half');
  tab.group.close();
  await settle();
  title(tab).type('Half a thought');
  title(tab).save();
  expect(noticesOf(tab)).toMatchObject([{ kind: 'unstored', quote: 'Half a thought' }]);
  expect(title(await browser.open(tab.page)).getSnapshot()).toBe('Half a thought');
  expect([...browser.pages.stored, ...tab.page.session]).toEqual([]);
});

test('an erasure deletes the earlier drafts from the disk, but leaves typed text in its field', async () => {
  const closed = await browser.open();
  title(closed).type('Restored');
  closed.crash();
  const restoring = await browser.open();
  const typing = await browser.open();
  title(typing).type('Typed');
  await browser.tabs.outcome(restoring.group.propose(['other', 'Note']));
  await settle();
  restoring.sync.draft('other').type('Later');
  // Only a backend can erase, so the last entry stands in for its command.
  const { index } = await browser.tabs.outcome(restoring.group.read());
  vi.spyOn(restoring.group.control.replica().member.components.machine, 'erasedAt', 'get').mockReturnValue(index);
  restoring.page.emit({ kind: 'fields' });
  await settle();
  expect(browser.storedDrafts()).toEqual(['Later']);
  expect([restoring, typing].map((tab) => title(tab).getSnapshot())).toEqual([undefined, 'Typed']);
  expect(noticesOf(restoring)).toMatchObject([{ text: textsOf({}).erased }]);
});

test('a draft stays stored if its command never reaches the disk', async () => {
  const tab = await browser.open();
  title(tab).type('Trip');
  title(tab).save();
  tab.group.control.replica().stop(new RaftError('STORAGE_LOST', 'the store is gone'));
  await settle();
  expect(browser.storedDrafts()).toEqual(['Trip']);
});

test.each(['save', 'submit'] as const)(
  '`%s` does not let the stale state of a stopped group discard a draft',
  async (call) => {
    const tab = await browser.open();
    title(tab).type('Trip');
    await browser.tabs.outcome(tab.group.propose(['title', 'Trip']));
    tab.group.close();
    await settle();
    title(tab)[call]();
    expect(browser.storedDrafts()).toEqual(['Trip']);
  },
);

test('the stale state of a halted group discards no draft, neither a restored nor a saved one', async () => {
  const closed = await browser.open();
  title(closed).type('Trip');
  await browser.tabs.outcome(closed.group.propose(['title', 'Trip']));
  const tab = await browser.open();
  const { driver, applier } = tab.group.control.replica().member.components;
  driver.react(() => applier.halt(new RaftError('UPGRADE_REQUIRED', 'newer rules')));
  await settle();
  expect(tab.group.status().member.halted).not.toBeNull();
  closed.page.crash();
  tab.page.emit({ kind: 'focus' });
  await settle();
  title(tab).save();
  expect([title(tab).getSnapshot(), browser.storedDrafts()]).toEqual(['Trip', ['Trip']]);
});

test('a draft whose item was removed while its tab was closed is listed, although it has no command', async () => {
  const closed = await browser.open();
  title(closed).type('Half');
  const tab = await browser.open(undefined, { drafts: { command: () => null, value: (field, state) => state[field] } });
  closed.crash();
  await browser.tabs.outcome(tab.group.propose(['title', null]));
  tab.page.emit({ kind: 'focus' });
  await settle();
  expect(noticesOf(tab)).toMatchObject([{ kind: 'refused', quote: 'Half' }]);
});

test('a field that loses the focus because its item is removed lists its draft unsent', async () => {
  const tab = await browser.open();
  title(tab).type('Half');
  void tab.group.propose(['title', null]);
  title(tab).save();
  await settle();
  expect(tab.group.state).toEqual({});
  expect(noticesOf(tab)).toMatchObject([{ kind: 'refused', quote: 'Half' }]);
});

test("text that was typed back to what it was does not overwrite another user's change", async () => {
  const tab = await browser.open();
  for (const text of ['Half', '']) title(tab).type(text);
  await browser.tabs.outcome(tab.group.propose(['title', 'Other']));
  title(tab).save();
  await settle();
  expect([tab.group.state, browser.storedDrafts(), noticesOf(tab)]).toEqual([{ title: 'Other' }, [], []]);
});

test('a sign-out leaves no draft to the next user, even if the typing continues', async () => {
  const tab = await browser.open();
  title(tab).type('Secret');
  tab.group.control.replica().stop(new RaftError('SIGNED_OUT', 'signed out'));
  await settle();
  expect(title(tab).getSnapshot()).toBeUndefined();
  title(tab).type('More');
  expect(browser.storedDrafts()).toEqual([]);
});

test('quotes a draft while no field shows it, and offers to discard it', async () => {
  const first = await browser.open();
  title(first).type('Trip');
  first.crash();
  const tab = await browser.open();
  expect(noticesOf(tab)).toMatchObject([{ kind: 'draft', quote: 'Trip', actions: [{ label: 'Discard' }] }]);
  const close = title(tab).subscribe(() => undefined);
  expect(noticesOf(tab)).toEqual([]);
  close();
  await tab.sync.getSnapshot().notices[1]?.actions[0]?.run();
  expect(browser.storedDrafts()).toEqual([]);
});

test('a hidden tab without the field gives its draft to a visible tab', async () => {
  const first = await browser.open();
  title(first).type('Trip');
  title(first).subscribe(() => undefined)();
  first.page.setHidden(true);
  expect(title(await browser.open()).getSnapshot()).toBe('Trip');
});

test('says that a draft is not stored, or would overwrite newer text', async () => {
  const tab = await browser.open();
  browser.pages.isStorageFull = true;
  title(tab).type('Tri');
  expect(noticesOf(tab)).toMatchObject([{ text: textsOf({}).draftUnstored }]);
  browser.pages.isStorageFull = false;
  title(tab).type('Trip');
  await browser.tabs.outcome(tab.group.propose(['title', 'Party']));
  expect(noticesOf(tab)).toMatchObject([{ text: textsOf({}).draftStale('Party') }]);
});

test('a blur saves no outdated draft, whose notice saves the latest text', async () => {
  const tab = await browser.open();
  tab.page.isBlurring = true;
  title(tab).type('Hike');
  title(tab).save();
  title(tab).type('Tri');
  await browser.tabs.outcome(tab.group.propose(['title', 'Party']));
  const [save, discard] = tab.sync.getSnapshot().notices[1]?.actions ?? [];
  expect([save?.label, discard?.label]).toEqual(['Save mine', 'Discard']);
  title(tab).type('Trip');
  title(tab).save();
  await settle();
  expect([title(tab).getSnapshot(), tab.group.state]).toEqual(['Trip', { title: 'Party' }]);
  tab.page.isBlurring = false;
  await browser.tabs.outcome(save?.run() ?? expect.fail());
  await settle();
  expect(tab.group.state).toEqual({ title: 'Trip' });
});
