/** A visit by personal link changes a browser's store only while that is wanted, and takes no work for its user. */
import { describe, expect, onTestFinished, test, vi } from 'vitest';
import { draftPrefix } from '../../../src/browser/kept-text.ts';
import { storedDraftsIn } from '../../../src/browser/stored-drafts.ts';
import { VisitingBrowser } from '../../../src/features/access-control/personal/visiting-browser.ts';
import type { VisitRequest } from '../../../src/host/feature-context.ts';
import { decodeInvite } from '../../../src/identity/invite.ts';
import { noKeys } from '../../../src/identity/stored-keys.ts';
import type { PersonId } from '../../../src/ids.ts';
import { outboxStore } from '../../../src/storage/cross-tab-database.ts';
import { keptTableOf } from '../../../src/storage/kept-table-of.ts';
import { MemoryDatabase } from '../../../src/storage/memory.ts';
import { Club } from '../../sync/changed-user.ts';
import { openClub } from './link-recovery-club.ts';

describe('a visit', () => {
  test('adds no device if its page closes at once', async () => {
    const { club, ann, phone, link } = await openClub();
    const failure = phone.start(link).catch((error: unknown) => error);
    phone.close();
    await club.pass(10_000);
    expect(ann.group.users.list[0]?.devices).toHaveLength(2);
    expect(await failure).toMatchObject({ code: 'CLOSED' });
  });

  test('P54 says that it deletes a draft which has outlasted the stored group', async () => {
    const { ann, phone, link } = await openClub();
    const items = new Map([
      [`flotilla.kept.${ann.group.id}`, ''],
      [`${draftPrefix(ann.group.id)}note`, JSON.stringify({ text: 'typed', was: '' })],
    ]);
    const storage = { keys: () => [...items.keys()], get: (key: string) => items.get(key) ?? null };
    phone.storedDrafts = storedDraftsIn({ ...storage, set: () => false, delete: () => undefined });
    await phone.open(link);
    expect(phone.enrolQuestions[0]?.paragraphs.join()).toContain('that text is deleted');
  });

  test('recovers nothing if its page closes before she confirms', async () => {
    const { club, ann, di, phone, link } = await openClub();
    await club.leave(di, ann);
    const { promise: confirmed, resolve: confirm } = Promise.withResolvers<boolean>();
    phone.answer = () => confirmed;
    const failure = phone.start(link).catch((error: unknown) => error);
    await club.until(() => phone.questions.length > 0, 'the question', 20);
    phone.close();
    confirm(true);
    await club.pass(10_000);
    expect([await phone.database.groups(), await failure]).toMatchObject([[], { code: 'CLOSED' }]);
  });

  test('enrols instead of recovering if the quorum returns while the recovery is being signed', async () => {
    const { club, ann, di, phone, link } = await openClub();
    await club.leave(di, ann);
    const additions = vi.spyOn(MemoryDatabase.prototype, 'addGroup');
    onTestFinished(() => additions.mockRestore());
    let isHeld = false;
    let proceed = (): void => undefined;
    phone.answer = () => {
      // The visit reads the group's address from its own database, after it has signed the entries.
      const own = additions.mock.contexts.at(-1);
      if (!(own instanceof MemoryDatabase)) expect.unreachable();
      vi.spyOn(own, 'group').mockImplementationOnce(async (id) => {
        isHeld = true;
        await new Promise<void>((resolve) => (proceed = resolve));
        return own.group(id);
      });
      return true;
    };
    const opening = phone.start(link);
    await club.until(() => isHeld, 'the signature', 20);
    await ann.open();
    await ann.say('back');
    await club.pass(3000);
    proceed();
    await club.outcome(opening, 20);
    await phone.sees('back');
    const { generation = [] } = (await phone.database.group(phone.group.id)) ?? expect.fail('no record');
    expect([phone.user, generation]).toEqual([ann.user, []]);
  });

  test.each([
    ["offers no recovery as another user's device", false],
    ["recovers as its owner's device", true],
  ])('in a removed browser that the only source still lists %s', async (_, isHers) => {
    const { club, ann, ben, di, phone, link } = await openClub();
    const removed = isHers ? phone : di;
    if (isHers) await phone.open(link);
    await club.leave(ben, ...(isHers ? [di] : []));
    await club.outcome(ann.group.users.removeDevice(removed.database.host));
    await club.leave(removed, ann);
    await ben.open();
    removed.start(link).catch(() => undefined);
    await club.pass(30_000);
    expect(removed.questions).toHaveLength(isHers ? 1 : 0);
    expect(removed.group.status().phase === 'running' && removed.user === ann.user).toBe(isHers);
  });
});

describe('the store of a visiting browser', () => {
  /** Closes Cy's group with two sent commands in its outbox, and returns her browser as a visit sees it. */
  async function withCommands(platform: 'browser' | 'process' = 'browser') {
    const { tabs, world, tablet, ids } = await Club.meet({ platform });
    const { group, database } = tablet;
    tabs.delayMs = 500;
    for (const text of ['one', 'two']) group.propose(text, { timeoutMs: Infinity }).catch(() => undefined);
    await tabs.pass(200);
    group.close();
    await tabs.pass(100);
    const host = tablet.host.internals();
    const browser = new VisitingBrowser(
      { host, invite: decodeInvite(world.invite) } as unknown as VisitRequest,
      host.groups.platform,
    );
    const record = (await browser.record()) ?? expect.fail('no record');
    const rows = async () => (await keptTableOf(database)?.read(group.id))?.rows;
    return { tabs, tablet, ids, host, browser, record, rows };
  }

  const unlisted = { ...noKeys, isOut: true, isUnlisted: true };

  test.each(['browser', 'process'] as const)(
    "P52 keeps each command of a %s as its maker's, and sends none",
    async (platform) => {
      const { tabs, tablet, ids, browser, record, rows } = await withCommands(platform);
      expect(await tabs.outcome(browser.withdrawCommands({ ...record, keys: unlisted }))).toBe(true);
      const row = { madeBy: { id: ids.cy }, error: { code: 'NOT_ALLOWED', outcome: 'unknown' } };
      expect(await rows()).toMatchObject([row, row]);
      expect((await tablet.open()).restored).toEqual([]);
    },
  );

  test("P54 passes drafts without a name only to the browser's first user, if she was its last", async () => {
    const { host, browser, ids } = await withCommands();
    const passDrafts = vi.fn<(group: string, user: string, seemsLast: boolean) => void>();
    Object.assign(host.groups.platform, { pagePlaces: { passDrafts } });
    browser.passDrafts({ id: ids.cy as PersonId, name: 'Cy' }, 'Cy');
    browser.passDrafts({ id: ids.cy as PersonId, name: 'Cy' }, 'Ben');
    browser.passDrafts({ id: ids.ben as PersonId, name: 'Cy' }, 'Cy');
    expect(passDrafts.mock.calls.map(([, , seemsLast]) => seemsLast)).toEqual([true, false, false]);
  });

  test('P44 keeps no command of a removed user', async () => {
    const { tabs, tablet, browser, record, rows } = await withCommands();
    await tabs.outcome(browser.withdrawCommands({ ...record, keys: { ...noKeys, isOut: true } }));
    expect([await rows(), (await tablet.open()).restored]).toEqual([[], []]);
  });

  test('P52 is neither enrolled nor replaced while another tab has an outbox', async () => {
    const { tabs, tablet, host, browser, record } = await withCommands();
    const { locks, database } = host.groups.platform.shared ?? expect.fail('no tabs');
    const [number = expect.fail('no outbox')] = await database.outboxes(record.group);
    const log = (await tablet.database.wholeLog(record.group)) ?? expect.fail('no log');
    await tabs.outcome(locks.take(outboxStore(record.group, number)));
    await tablet.database.updateGroup(record.group, { keys: unlisted });
    expect(await tabs.outcome(browser.withdrawCommands({ ...record, keys: unlisted }))).toBe(false);
    await expect(tabs.outcome(browser.storeRecovered(record, log))).rejects.toMatchObject({ code: 'NOT_RECOVERABLE' });
  });

  test('P48 is not replaced by a recovery once it has a listed member', async () => {
    const { tabs, tablet, browser, record } = await withCommands();
    const log = (await tablet.database.wholeLog(record.group)) ?? expect.fail('no log');
    await expect(tabs.outcome(browser.storeRecovered(record, log))).rejects.toMatchObject({ code: 'NOT_RECOVERABLE' });
    expect((await tablet.open()).restored).toHaveLength(2);
  });
});
