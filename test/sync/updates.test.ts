/** When a blocked page asks its site for another build, and when it reloads itself. */
import { beforeEach, expect, test, vi } from 'vitest';
import { RaftError } from '../../src/errors.ts';
import type { Updates } from '../../src/sync/context.ts';
import { createPageContext } from '../../src/sync/create-context.ts';
import { textsOf } from '../../src/sync/english-texts.ts';
import type { SyncPageOptions } from '../../src/sync/types.ts';
import { createUpdates } from '../../src/sync/updates.ts';
import { NoteBrowser, type NoteTab } from './note-browser.ts';
import type { VirtualPage } from './virtual-page.ts';

const error = new RaftError('UPGRADE_REQUIRED', 'the group has newer rules');
const texts = textsOf({});

let browser: NoteBrowser;
let page: VirtualPage;
beforeEach(() => {
  browser = new NoteBrowser();
  page = browser.newPage();
});

function showFailure(checkForUpdate: NonNullable<SyncPageOptions['checkForUpdate']> = '/'): Updates {
  const options = { checkForUpdate };
  const updates = createUpdates(
    createPageContext(
      () => options,
      page,
      () => undefined,
    ),
    null,
  );
  updates.watch(true, { error });
  return updates;
}

test('a rolled-back page waits for the next deployment, and then reloads once', async () => {
  const updates = showFailure();
  await browser.tabs.pass(60_000);
  expect(updates.blockedBy(error).notices).toMatchObject([{ text: texts.haltedNone, actions: [] }]);
  page.siteBuild = new Error('offline');
  await browser.tabs.pass(70_000);
  expect(updates.blockedBy(error).notices).toMatchObject([{ text: texts.haltedOffline }]);
  expect(page.reloaded).toEqual([]);
  page.siteBuild = 'next';
  await browser.tabs.pass(200_000);
  expect(page.reloaded).toEqual(['next']);
});

test('a visible page shows its notice first, and each reload that ends in the same build delays the next', async () => {
  for (const delayMs of [8000, 30_000, 60_000, 120_000]) {
    page.siteBuild = 'next';
    showFailure();
    await browser.tabs.pass(delayMs);
    expect(page.reloaded).toEqual([]);
    await browser.tabs.pass(delayMs);
    expect(page.reloaded).toEqual(['next']);
    page.crash();
    page = browser.newPage(page.session);
  }
});

test('asks again after a check that hangs, until nobody is subscribed', async () => {
  const check = vi.fn<() => Promise<false>>(() => new Promise(() => undefined));
  const updates = showFailure(check);
  await browser.tabs.pass(20_000);
  updates.watch(false, { error });
  page.emit({ kind: 'online' });
  await browser.tabs.pass(100_000);
  expect(check).toHaveBeenCalledTimes(2);
});

/** Each gives the page input that a reload would lose, and returns the step that ends that. */
const inputs: Record<string, (tab: NoteTab, strokes: string[]) => () => unknown> = {
  'an edited field'() {
    page.setEditedFields(1);
    return () => page.setEditedFields(0);
  },
  "another group's unstored draft"({ sync }) {
    browser.pages.isStorageFull = true;
    sync.draft('title').type('Half');
    return sync.draft('title').save;
  },
  "another group's canReload"({ group }, strokes) {
    strokes.push('line');
    return () => group.close();
  },
};

test.each(Object.entries(inputs))('%s holds a reload back', async (_, give) => {
  const strokes: string[] = [];
  const end = give(await browser.open(page, { canReload: () => strokes.length === 0 }), strokes);
  page.siteBuild = 'next';
  page.confirms = false;
  page.setHidden(true);
  showFailure().reopen();
  await browser.tabs.pass(10_000);
  expect(page.questions).toEqual([texts.confirmReload]);
  expect(page.reloaded).toEqual([]);
  end();
  await browser.tabs.pass(10_000);
  expect(page.reloaded).toEqual(['next']);
});

test.each(['a group in memory', 'a command that is not stored yet'])('asks before a reload loses %s', async (what) => {
  if (what === 'a group in memory') browser.database.durability = 'memory';
  const { sync } = await browser.open(page);
  if (what !== 'a group in memory') sync.submit(['title', 'Trip']);
  showFailure().reopen();
  expect(page.questions).toEqual([texts.confirmReload]);
  expect(page.reloaded).toHaveLength(1);
});
