/** Drafts of whole forms, and the correction of refused changes, across crashes, tabs and deployments. */
import { afterEach, beforeEach, describe, expect, test, vi } from 'vitest';
import { deleteDrafts } from '../../src/browser/kept-text.ts';
import { storedDraftsIn } from '../../src/browser/stored-drafts.ts';
import { RaftError } from '../../src/errors.ts';
import { otherUserError } from '../../src/host/other-user.ts';
import type { SomeGroup } from '../../src/sync/context.ts';
import type { FormDraft, FormDraftOptions } from '../../src/sync/drafts/form-types.ts';
import { decodeRow, encodeRow, rowIdOf } from '../../src/sync/drafts/form-rows.ts';
import type { FormValues } from '../../src/sync/drafts/form-values.ts';
import { formsOf } from '../../src/sync/tracker.ts';
import {
  listed,
  noticesOf,
  press,
  secondRules,
  type TabOptions,
  type TrackedTab,
  TrackedTabs,
} from './tracked-tabs.ts';

let tabs: TrackedTabs;
beforeEach(async () => {
  tabs = await TrackedTabs.start();
});
afterEach(() => expect(tabs.errors).toEqual([]));

const initial = { name: '', seats: 1 };
const formOf = (tab: TrackedTab, options: Partial<FormDraftOptions<FormValues>> = {}): FormDraft<FormValues> =>
  formsOf(tab.group as SomeGroup, tab.page).of('guest', { initial, edit: (name) => ({ name }), ...options });
const nameIn = (tab: TrackedTab): unknown => formOf(tab).getSnapshot().name;
const settle = (): Promise<void> => tabs.time.pass(3000);
const draftKeys = (): string[] => [...tabs.pages.stored.keys()].filter((key) => key.startsWith('draft '));
const buttonsOf = (tab: TrackedTab): string[] =>
  listed(tab).map(({ actions }) => actions.map(({ label }) => label).join());
const edit = (tab: TrackedTab): Promise<unknown> => tabs.time.outcome(press(listed(tab)[0], 'Edit'));
const remarkOf = (tab: TrackedTab): string | undefined => noticesOf(tab, 'draft')[0]?.text;

async function withRefused(names: string[], options?: TabOptions): Promise<TrackedTab> {
  const tab = await tabs.open(options);
  formOf(tab).getSnapshot();
  await tabs.organize('open');
  tabs.submitTooLate(tab, ...names);
  await tabs.untilListed(tab, ...names);
  await tabs.organize('open');
  return tab;
}

async function reload(tab: TrackedTab, options?: TabOptions): Promise<TrackedTab> {
  const next = await tabs.reload(tab, options);
  await settle();
  return next;
}

test.each([
  { outbox: true, hasTable: true, expiresInMs: Infinity },
  { outbox: true, hasTable: true, expiresInMs: 60_000 },
  { outbox: false, hasTable: true, expiresInMs: Infinity },
  { outbox: true, hasTable: false, expiresInMs: Infinity },
])('a correction replaces its refused change, also after an immediate refusal: %o', async (given) => {
  tabs.hasTable = given.hasTable;
  const tab = await withRefused(['Ann'], { outbox: given.outbox });
  await edit(tab);
  expect(formOf(tab).submit('dog').error?.code).toBe('REJECTED');
  await settle();
  expect(await tabs.storedRows()).toHaveLength(given.hasTable ? 1 : 0);
  expect(listed(tab)).toEqual([]);
  expect(remarkOf(tab)).toContain('the list is closed');
  expect(nameIn(tab)).toBe('Ann');
  expect(formOf(tab).submit('Anna', { expiresInMs: given.expiresInMs }).error).toBeUndefined();
  expect(nameIn(tab)).toBe('');
  await settle();
  await tabs.untilSaved(tab);
  expect(tabs.organizer.state.names).toEqual(['Anna']);
  expect([...draftKeys(), ...(await tabs.storedRows())]).toEqual([]);
});

const crashes = [0, 4, 7, 10, 13, 40].flatMap((afterMs) =>
  [false, true].map((losesWrites) => ({ afterMs, losesWrites })),
);

test.each(crashes)('crashes during Edit and during `submit` neither lose nor repeat a change: %o', async (given) => {
  let tab = await withRefused(['Ann']);
  async function crashDuring(step: () => unknown): Promise<void> {
    const before = new Map(tabs.pages.stored);
    step();
    if (given.afterMs > 0) await tabs.time.pass(given.afterMs);
    tabs.crash(tab);
    if (given.losesWrites) {
      tabs.pages.stored.clear();
      for (const [key, value] of before) tabs.pages.stored.set(key, value);
    }
    tab = await tabs.open();
    await settle();
  }
  await crashDuring(() => press(listed(tab)[0], 'Edit'));
  expect([nameIn(tab), ...listed(tab).map(({ quote }) => quote)].filter(Boolean)).toEqual(['Ann']);
  if (nameIn(tab) === '') await edit(tab);
  await crashDuring(() => formOf(tab).submit('Anna'));
  if (nameIn(tab) !== '') formOf(tab).submit('Anna');
  await tabs.untilSaved(tab);
  expect(tabs.organizer.state.names).toEqual(['Anna']);
});

test.each(['Edit', 'Try again'])('only one tab gets a change if another presses "%s" too', async (button) => {
  tabs.pages.hasLocks = false;
  const first = await withRefused(['Ann']);
  const second = await tabs.open();
  formOf(second);
  await tabs.untilListed(second, 'Ann');
  await tabs.time.outcome(Promise.all([press(listed(first)[0], 'Edit'), press(listed(second)[0], button)]));
  await settle();
  expect([nameIn(first), nameIn(second), ...tabs.organizer.state.names].filter(Boolean)).toEqual(['Ann']);
  expect([...listed(first), ...listed(second)]).toEqual([]);
});

test('Edit asks before it replaces input, and lists a replaced correction again', async () => {
  const tab = await withRefused(['Ann', 'Ben']);
  const unasked = press(listed(tab)[0], 'Edit');
  formOf(tab).set({ name: 'Cy' });
  await tabs.time.outcome(unasked);
  expect(nameIn(tab)).toBe('Cy');
  expect(listed(tab).map(({ actions }) => actions[0]?.confirm?.label)).toEqual(['Replace', 'Replace']);
  await edit(tab);
  const replaced = nameIn(tab);
  await edit(tab);
  formOf(tab).discard();
  await settle();
  expect(listed(tab).map(({ quote }) => quote)).toEqual([replaced]);
  expect(draftKeys()).toEqual([]);
});

test('offers no Edit for another form, a closed form, or an unknown outcome', async () => {
  const tab = await withRefused(['Ann', 'Ben', 'Cy']);
  const [row = expect.fail('no row')] = await tabs.storedRows();
  const error = { code: 'TIMEOUT', message: '', userMessage: '', outcome: 'unknown' } as const;
  await tabs.database.kept.write([{ group: tab.group.id, put: { ...row, error } }]);
  const next = await reload(tab);
  const close = formOf(next, { edit: (name) => (name === 'Ben' ? undefined : { name }) }).subscribe(() => undefined);
  expect(buttonsOf(next)).toEqual(['Try again,Discard', 'Try again,Discard', 'Edit,Try again,Discard']);
  close();
  expect(buttonsOf(next).join()).not.toContain('Edit');
});

test('a correction returns to its form if the disk is full', async () => {
  const tab = await withRefused(['Ann']);
  await edit(tab);
  tabs.database.beforeCommit = () => Promise.reject(new RaftError('QUOTA_EXCEEDED', 'full'));
  formOf(tab).set({ name: 'Anna' });
  formOf(tab).submit('Anna');
  await settle();
  expect(nameIn(tab)).toBe('Anna');
  expect(noticesOf(tab, 'error')).toHaveLength(1);
  expect(listed(tab)).toEqual([]);
  expect(tabs.organizer.state.names).toEqual([]);
});

test('an unstored correction says so, and warns once another tab has retried its change', async () => {
  const tab = await withRefused(['Ann']);
  const other = await tabs.open();
  tabs.pages.isStorageFull = true;
  await edit(tab);
  await settle();
  expect(remarkOf(tab)).toContain('could not store');
  await tabs.time.outcome(press(listed(other)[0], 'Try again'));
  await settle();
  expect(nameIn(tab)).toBe('Ann');
  expect(remarkOf(tab)).toContain('may have been saved');
});

test('a page that an upgrade has halted leaves a correction to its successor', async () => {
  const tab = await withRefused(['Ann']);
  await edit(tab);
  await tabs.reloadOrganizer(secondRules);
  await tabs.time.outcome(tabs.organizer.upgrade());
  await tabs.time.until(() => tab.sync.getSnapshot().state === 'blocked', 'the halt');
  expect(formOf(tab).submit('Anna')).toEqual({});
  await settle();
  await tabs.untilSaved(await reload(tab, { rules: secondRules }));
  expect(tabs.organizer.state.names).toEqual(['Anna']);
});

test('fits a draft to a changed form, and quotes what has no field', async () => {
  const tab = await tabs.open();
  formOf(tab, { initial: { ...initial, diet: '', home: { town: '' } } }).set({ name: 'Ann', seats: Number.NaN });
  formOf(tab).set({ diet: 'Vegan', home: { town: 'Brno' } });
  const next = await reload(tab);
  expect(noticesOf(next, 'draft')).toMatchObject([{ quote: 'Ann, seats, Vegan, Brno' }]);
  formOf(next, { initial: { ...initial, diet: [], home: { town: '', zip: '' } } }).set({ name: 'Anna' });
  expect(formOf(next).getSnapshot()).toEqual({ name: 'Anna', seats: null, diet: [], home: { town: 'Brno', zip: '' } });
  expect(remarkOf(next)).toContain('“Vegan”');
  await tabs.time.outcome(press(noticesOf(await reload(next), 'draft')[0], 'Discard'));
  expect(draftKeys()).toEqual([]);
});

test('follows the saved values until the user types, and then warns of newer ones', async () => {
  const tab = await tabs.open();
  const draft = formOf(tab, { saved: () => ({ name: tab.group.state.names.at(-1) ?? '' }) });
  const seen = new Set<unknown>();
  draft.subscribe(({ name }) => seen.add(name));
  await tabs.organize('Ann');
  await settle();
  draft.set({ name: 'Anna' });
  expect(remarkOf(tab)).toBeUndefined();
  await tabs.organize('Ben');
  expect(remarkOf(tab)).toContain('“Ben”');
  draft.discard();
  expect([...seen]).toEqual(['', 'Ann', 'Anna', 'Ben']);
});

test('accepts a changed snapshot, stores no unchanged form, and refuses what JSON would lose', async () => {
  const draft = formOf(await tabs.open());
  draft.set(Object.assign(draft.getSnapshot(), { name: 'Ann' }));
  expect(draftKeys()).toHaveLength(1);
  draft.set({ name: '' });
  expect(() => draft.set({ day: new Date() })).toThrow('`day` is a Date');
  expect(draftKeys()).toEqual([]);
});

test.each(['a sign-out', 'a change of account'])('%s empties the form, and deletes its draft', async (cause) => {
  const tab = await withRefused(['Ann']);
  await edit(tab);
  tab.group.control.replica().stop(cause === 'a sign-out' ? new RaftError('SIGNED_OUT', '') : otherUserError());
  await settle();
  if (cause !== 'a sign-out') deleteDrafts(tab.page, tab.group.id, 'accountChange');
  expect(nameIn(tab)).toBe('');
  formOf(tab).set({ name: 'More' });
  expect(draftKeys()).toEqual([]);
});

describe.each(['beforeCommit', 'afterCommit'] as const)('in %s of the write of Edit', (moment) => {
  test.each(['a sign-out', 'a change of account', 'an erasure'])('%s leaves the form empty', async (cause) => {
    const tab = await withRefused(['Ann']);
    const onEdit = vi.fn();
    const form = formOf(tab, { onEdit });
    const { index } = await tabs.time.outcome(tab.group.read());
    const replica = tab.group.control.replica();
    tabs.database[moment] = () => {
      tabs.database[moment] = null;
      if (cause === 'an erasure') vi.spyOn(replica.member.components.machine, 'erasedAt', 'get').mockReturnValue(index);
      else replica.stop(cause === 'a sign-out' ? new RaftError('SIGNED_OUT', '') : otherUserError());
    };
    await edit(tab);
    await settle();
    expect(tabs.database[moment]).toBeNull();
    expect([form.getSnapshot().name, draftKeys(), onEdit.mock.calls]).toEqual(['', [], []]);
    expect(JSON.stringify(tab.sync.getSnapshot())).not.toContain('Ann');
  });
});

test.each([true, false])(
  'an erasure deletes a correction and its change from the disk; restored: %s',
  async (isRestored) => {
    let tab = await withRefused(['Ann']);
    await edit(tab);
    expect(storedDraftsIn(tab.page.localStorage).list(tab.group.id)).toHaveLength(1);
    if (isRestored) tab = await reload(tab);
    await tabs.organize('open');
    // Only a backend can erase, so the last entry stands in for its command.
    const { index } = await tabs.time.outcome(tab.group.read());
    vi.spyOn(tab.group.control.replica().member.components.machine, 'erasedAt', 'get').mockReturnValue(index);
    tab.page.emit({ kind: 'fields' });
    await settle();
    expect([...draftKeys(), ...(await tabs.storedRows())]).toEqual([]);
    expect(nameIn(tab)).toBe(isRestored ? '' : 'Ann');
    expect(remarkOf(tab) ?? '').not.toContain('may have been saved');
  },
);

test('the stored row of a form has no `time`, so that a tab of 0.9.0 cannot send it', () => {
  const row = { id: rowIdOf({ id: 'draft' }), time: 5 };
  expect(encodeRow(row)).not.toHaveProperty('time');
  expect(decodeRow(encodeRow(row))).toMatchObject(row);
});
