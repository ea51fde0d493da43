/** A removal, a change of role and leaving wait in the sync status, or fail there. */
import { beforeEach, expect, test, vi } from 'vitest';
import { deleteDrafts } from '../../src/browser/kept-text.ts';
import { fullTier } from '../cases.ts';
import { collectWarnings } from '../warnings.ts';
import { LinkClub, type Tab } from './link-club.ts';

const saved = 'saved: All changes are saved';
const toReview = 'unsaved: You have 1 unsaved change to review';
const forever = { timeoutMs: Infinity };
const interrupted = 'Removing Ben was not saved. You left the page, or saving took too long. [Try again] [Dismiss]';

beforeEach(() => void collectWarnings());

const ignore = (call: Promise<unknown>): void => void call.catch(() => undefined);
const roles = ({ group }: Tab): string[] => group.users.people.map(({ name, role }) => `${name} ${role}`);
const records = ({ browser }: Tab): string[] => [...browser.stored.keys()].filter((key) => key.includes('.members.'));

/** A hosted club, in which a browser that is offline cannot write. Ann is its only owner. */
async function openClub(options: Parameters<typeof LinkClub.open>[0] = {}) {
  const club = await LinkClub.open({ members: 2, hosted: true, outbox: false, ...options });
  const ann = club.tab(0);
  const ben = club.tab(options.tabs ?? 1);
  ann.group.presence.set({ name: 'Ann' });
  ben.group.presence.set({ name: 'Ben' });
  await club.settle();
  return { club, ann, ben };
}

async function goOffline(club: LinkClub, { member }: Tab): Promise<() => Promise<void>> {
  const fault = await member.offline();
  await club.settle();
  return async () => {
    await fault.undo();
    await club.cluster.advance(20_000);
  };
}

test('each kind of change is unsaved at once, gets a notice if it waits, and leaves nothing behind', async () => {
  const { club, ann, ben } = await openClub();
  const promotion = ann.group.users.setRole(ben.user, 'treasurer');
  expect(ann.line).toBe('unsaved: Saving…');
  await club.cluster.wait(promotion);
  await club.settle();
  expect(ann.line).toBe(saved);
  expect([...ann.said].join()).not.toContain('Ben');

  const returnAnn = await goOffline(club, ann);
  const returnBen = await goOffline(club, ben);
  ignore(ann.group.users.setRole(ben.user, 'reader', forever));
  ignore(ben.group.users.remove(ben.user, forever));
  await club.cluster.advance(20_000);
  expect(ann.line).toContain('(1 unsaved change)');
  expect(ann.words).toContain('Changing the role of Ben is waiting to be saved.');
  expect(ben.words).toContain('Leaving this club is waiting to be saved.');
  await returnAnn();
  expect([ann.line, ...roles(ann)]).toEqual([saved, 'Ann owner', 'Ben reader']);
  await returnBen();
  expect(roles(ann)).toEqual(['Ann owner']);
  expect([...records(ann), ...records(ben)]).toEqual([]);
});

test.each(['close', 'crash'] as const)('a removal is reported after a %s, and is sent only on request', async (end) => {
  const { club, ann, ben } = await openClub();
  const goOnline = await goOffline(club, ann);
  ignore(ann.group.users.remove(ben.user));
  if (end === 'close') ann.group.close();
  else {
    await ann.member.crash();
    ann.browser.pages[0]?.crash();
  }
  await club.cluster.advance(100);
  await ann.load();
  await goOnline();
  expect(ann.words).toContain(interrupted);
  expect([ann.line, ...roles(ann)]).toEqual([toReview, 'Ann owner', 'Ben editor']);

  await ann.press('Try again');
  await club.settle();
  expect([ann.line, ...roles(ann), ...records(ann)]).toEqual([saved, 'Ann owner']);
  expect(ann.words).toContain('Share this new link');
});

test('a timeout and a refusal stay across reloads until they are dismissed, or their browser signs out', async () => {
  const { club, ann, ben } = await openClub();
  const goOnline = await goOffline(club, ann);
  ignore(ann.group.users.remove(ben.user));
  await club.cluster.advance(20_000);
  await goOnline();
  ignore(ann.group.users.remove(ann.user));
  ignore(ben.group.users.setRole(ben.user, 'owner'));
  await club.settle();
  await ann.load();
  await club.settle();
  expect(ann.words).toContain(interrupted);
  expect(ann.words).toContain('Leaving this club was not saved. You are the only owner.');
  expect(ben.words).toContain('Changing your role was not saved. Your role does not allow this. [Try again]');
  expect([...ben.browser.stored.values()].join()).not.toContain('Ann');

  await ann.press('Dismiss');
  await ann.load();
  await club.settle();
  expect(ann.line).toBe(toReview);
  const page = ann.browser.pages.at(-1) ?? expect.fail('there is no page');
  deleteDrafts(page, ann.group.id, 'signOut');
  expect(records(ann)).toEqual([]);
});

test('another tab sees the wait, and then that the page was closed', fullTier, async () => {
  const { club, ann, ben } = await openClub({ members: 4, tabs: 2 });
  const other = club.tab(1);
  await club.cluster.isolate(club.cluster.server);
  await ben.member.crash();
  await club.tab(3).member.crash();
  await club.settle();
  const [device = expect.fail('Ben has no device')] = ann.group.users.people[1]?.devices ?? [];
  ignore(ann.group.users.removeDevice(device, forever));
  await club.settle();
  expect(other.words).toContain('Removing a device of Ben is waiting');
  await ann.member.close();
  await club.settle();
  expect(other.words).toContain('Removing a device of Ben was not saved. You left the page');
});

test('a removal that was applied after its page had closed is no failure', async () => {
  const { club, ann, ben } = await openClub();
  const { user } = ben;
  ignore(ann.group.users.remove(user));
  // The page cannot record the outcome.
  vi.spyOn(ann.browser.pages[0]?.localStorage ?? expect.fail('there is no page'), 'delete').mockReturnValue();
  await club.settle();
  expect(records(ann)).toHaveLength(1);
  await ann.load();
  await club.settle();
  expect([ann.line, ...records(ann)]).toEqual([saved]);
});

test('a stale state that looks like the wanted one does not delete a failure', fullTier, async () => {
  const { club, ann, ben } = await openClub({ members: 3 });
  const cy = club.tab(2);
  await club.cluster.wait(ann.group.users.setRole(cy.user, 'owner'));
  const goOnline = await goOffline(club, ann);
  await club.cluster.wait(cy.group.users.setRole(ben.user, 'owner'));
  ignore(ann.group.users.setRole(ben.user, 'editor'));
  await club.cluster.advance(20_000);
  await goOnline();
  expect(ann.words).toContain('Changing the role of Ben was not saved.');
});

test('with `outbox: true`, a removal still waits after a reload, and counts once', fullTier, async () => {
  const { club, ann, ben } = await openClub({ outbox: true });
  const goOnline = await goOffline(club, ann);
  ignore(ann.group.users.remove(ben.user));
  await club.cluster.advance(20_000);
  await ann.load();
  await club.settle();
  expect(ann.words).toContain('Removing Ben is waiting');
  expect(ann.line).toContain('(1 unsaved change)');
  await goOnline();
  expect([ann.line, ...roles(ann), ...records(ann)]).toEqual([saved, 'Ann owner']);
});

test('a full storage still shows a failure, and an aborted call or a bad argument shows none', fullTier, async () => {
  const { club, ann, ben } = await openClub();
  ann.browser.isStorageFull = true;
  const goOnline = await goOffline(club, ann);
  const controller = new AbortController();
  ignore(ann.group.users.remove(ben.user, { signal: controller.signal }));
  ignore(ann.group.users.setRole(ben.user, 'reader', { timeoutMs: -1 }));
  await club.cluster.advance(100);
  controller.abort();
  await goOnline();
  expect(ann.line).toBe(saved);
  ignore(ann.group.users.remove(ann.user));
  await club.settle();
  expect(ann.line).toBe(toReview);
});

test('`users.people` lacks the server, whatever its role', async () => {
  const { club, ann } = await openClub();
  const { users } = ann.group;
  const server = users.list.find(({ role }) => role === 'server') ?? expect.fail('the server is no user');
  expect(users.people).toBe(users.people);
  await club.cluster.wait(users.setRole(server.id, 'owner'));
  expect(roles(ann)).toEqual(['Ann owner', 'Ben editor']);
});

test('the end of a replaced personal link is left to the notices about links', fullTier, async () => {
  const ann = (await LinkClub.open({ members: 1 })).tab(0);
  const written = vi.spyOn(ann.browser.stored, 'set');
  await ann.saveLink();
  await ann.saveLink('Replace my link');
  const keys = written.mock.calls.map(([key]) => key.split('.')[1]);
  expect(keys).toContain('reminders');
  expect(keys).not.toContain('members');
});
