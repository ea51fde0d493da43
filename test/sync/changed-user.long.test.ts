/** Work that waits in a browser stays its maker's when the browser becomes another user. */
import { beforeEach, describe, expect, test, vi } from 'vitest';
import { personalLinks } from '../../src/group/personal-links.ts';
import { collectWarnings } from '../warnings.ts';
import { Club, type ClubView, idOf, secondRules } from './changed-user.ts';

const forever = { timeoutMs: Infinity };
const notSent = { code: 'NOT_ALLOWED', outcome: 'not-done' };

const failureOf = (call: Promise<unknown>): Promise<unknown> => call.then(String, (error: unknown) => error);
const actionsOf = ({ sync }: ClubView) => sync.getSnapshot().notices.flatMap(({ actions }) => actions);
const namesIn = ({ ann }: Club): string[] => ann.group.users.list.map(({ name }) => name);

/** Cy's tablet is opening Ben's device link, and has not learned of her removal yet. */
const passToBen = (club: Club): Promise<void> => club.openAfterRemoval(() => club.ben.group.users.linkDevice());
const invite = (club: Club): Promise<string> => club.ann.group.invites.create({ role: 'editor' });

beforeEach(() => void collectWarnings());

describe('a command', () => {
  test.each(['browser', 'process'] as const)('P54 in the outbox of a %s fails after a recovery', async (platform) => {
    const club = await Club.meet({ platform });
    const { tabs, ann, tablet, ids } = club;
    await club.switchUnseen();
    void failureOf(tablet.group.propose('queued', forever));
    void failureOf(tablet.group.users.remove(ids.ben, forever));
    tablet.group.presence.set({ name: 'Benjamin' });
    await tabs.pass(3000);
    await club.recover();
    const [restored = expect.fail()] = tablet.group.restored;
    await club.untilChanged(ids.ben);
    expect(await failureOf(restored.settled)).toMatchObject(notSent);
    await tablet.write('next');
    expect([await club.world.converge([ann, tablet]), namesIn(club)]).toEqual([
      [`next by ${ids.cy}`],
      ['Ann', 'Ben', 'Cy'],
    ]);
  });

  test('P54 of each closed tab is kept for review', async () => {
    const club = await Club.meet();
    const { tabs, ann, tablet, ids } = club;
    await club.switchUnseen();
    const others = [await tablet.openTab(1), await tablet.openTab(2)];
    for (const [i, group] of [tablet.group, ...others].entries()) club.view({}, group).sync.submit(`tab ${i}`);
    await tabs.pass(1000);
    for (const group of others) group.close();
    await club.recover();
    const view = club.view();
    await club.untilChanged(ids.ben);
    const kept = view.sync.getSnapshot().notices.filter(({ text }) => text.includes('by another member (Ben)'));
    expect(kept.map(({ quote = '' }) => quote).sort()).toEqual(['tab 0', 'tab 1', 'tab 2']);
    expect(ann.group.state).toEqual([]);
  });

  test('P54 that was signed and sent is not signed again for the next user', async () => {
    const club = await Club.meet();
    const { tabs, ann, tablet, ids } = club;
    await club.switchUnseen(async (group) => {
      await tabs.outcome(group.barrier());
      tabs.delayMs = 500;
      void failureOf(group.propose('sent', forever));
      await tabs.until(() => group.pending.some(({ phase, isPersisted }) => phase === 'sent' && isPersisted), 'sent');
      await tabs.pass(100);
      tablet.leave();
      tabs.delayMs = 1;
    });
    await club.recover();
    const [restored = expect.fail()] = tablet.group.restored;
    expect(restored.phase).toBe('sent');
    await club.untilChanged(ids.ben);
    expect([await failureOf(restored.settled), ann.group.state]).toMatchObject([notSent, []]);
  });

  test('P54 fails after its side of a split has yielded to one without the switch', async () => {
    const club = await Club.meet();
    const { tabs, world, ann, ben, tablet, ids } = club;
    const link = await club.bensLink();
    await tabs.outcome(ann.group.users.setRole(ids.ben, 'owner'));
    await club.leave(ben, tablet);
    // Ben does not learn of his demotion, so Ann rejects his recovery.
    await tabs.outcome(ann.group.users.setRole(ids.ben, 'editor'));
    await club.leave(ann);
    await tabs.outcome((await ben.open()).recover({ acceptDataLoss: true }));
    await ben.open();
    const stale = await tablet.open();
    await tabs.until(() => stale.status().stopped !== null, 'the stop');
    await tabs.outcome((await tablet.open()).barrier(forever));
    // The session then starts beyond the end of the other side's log.
    for (let i = 0; i < 20; i++) await ben.write('drop nothing');
    await club.switchUnseen(async (group) => {
      await tabs.outcome(group.barrier());
      tabs.delayMs = 500;
      void failureOf(group.propose('sent', forever));
      await tabs.until(() => group.pending.some(({ phase, isPersisted }) => phase === 'sent' && isPersisted), 'sent');
      tablet.leave();
      tabs.delayMs = 1;
    }, link);
    await ann.open();
    await tabs.until(() => tablet.group.split?.isSurvivor === false, 'the split');
    await tablet.yield();
    const [restored = expect.fail()] = tablet.group.restored;
    await club.untilChanged(ids.ben);
    expect(await failureOf(restored.settled)).toMatchObject(notSent);
    await tablet.write('next');
    expect(await world.converge([ann, tablet])).toEqual([`next by ${ids.cy}`]);
  });

  test('P54 in memory fails, and so does a name, when a device link follows a removal', async () => {
    const club = await Club.meet({ options: { outbox: false } });
    const { ann, tablet, ids } = club;
    await passToBen(club);
    const call = failureOf(tablet.group.propose('in memory', forever));
    tablet.group.presence.set({ name: 'Cy' });
    await club.untilChanged(ids.cy);
    expect([idOf(tablet), await call]).toMatchObject([ids.ben, notSent]);
    expect([ann.group.state, namesIn(club)]).toEqual([[], ['Ann', 'Ben']]);
    tablet.group.presence.set({ name: 'Benjamin' });
    await club.tabs.pass(3000);
    expect(namesIn(club)).toEqual(['Ann', 'Benjamin']);
  });

  test('P44 is sent under the new identity of a removed user who returns by invite, with her drafts', async () => {
    const club = await Club.meet();
    const { ann, tablet, ids } = club;
    club.view().type('draft');
    await club.openAfterRemoval(() => invite(club));
    const view = club.view();
    view.sync.submit('queued');
    tablet.group.presence.set({ name: 'Cy' });
    await club.untilChanged(ids.cy);
    expect([ann.group.state, namesIn(club)]).toEqual([[`queued by ${idOf(tablet)}`], ['Ann', 'Ben', 'Cy']]);
    expect(view.typed).toEqual(['draft', 'draft']);
    expect(view.buttons).toEqual(['Create my link', 'Dismiss']);
    await tablet.open();
    const reloaded = club.view();
    await club.tabs.pass(1000);
    expect(reloaded.typed).toEqual(['draft', 'draft']);
  });

  test('P54 of a user who is still a member is not sent by the newcomer on her removed device', async () => {
    const club = await Club.meet();
    const { tabs, ann, tablet, ids } = club;
    await passToBen(club);
    await club.untilChanged(ids.cy);
    const { host: device } = tablet.database;
    await club.leave(tablet);
    await tabs.outcome(ann.group.users.removeDevice(device));
    tablet.link = await tabs.outcome(invite(club));
    const call = failureOf((await tablet.open()).propose('queued', forever));
    await club.untilChanged(ids.ben);
    expect([await call, ann.group.state]).toMatchObject([notSent, []]);
  });

  test('P54 is sent if it was made while a rejoining member replayed its former user', async () => {
    const club = await Club.meet();
    const { tabs, ann, tablet, ids } = club;
    // The log then arrives in several messages.
    for (let i = 0; i < 8; i++) await ann.write(`drop ${'x'.repeat(100_000)}`);
    await tabs.outcome(ann.group.users.remove(ids.cy));
    await tabs.until(() => tablet.group.status().stopped !== null, 'the stop');
    tablet.link = await tabs.outcome(club.ben.group.users.linkDevice());
    const group = await tablet.open();
    const seen = new Set<string>();
    group.on('status', () => {
      const shown = group.me?.id ?? 'nobody';
      if (seen.has(shown)) return;
      seen.add(shown);
      void failureOf(group.propose(shown, forever));
    });
    await club.untilChanged(ids.cy);
    expect(ann.group.state).toEqual(['nobody', ids.cy, ids.ben].map((shown) => `${shown} by ${ids.ben}`));
  });
});

describe('a kept change', () => {
  /** Returns Cy's page with refused changes, which the group would accept by now. */
  async function refused(club: Club, texts: readonly string[]): Promise<ClubView> {
    const { ann, tablet } = club;
    await club.leave(tablet);
    for (const text of texts) await ann.write(text);
    await tablet.open();
    const view = club.view();
    for (const text of texts) view.sync.submit(text);
    await view.shows(`${texts.length} unsaved change${texts.length > 1 ? 's' : ''} to review`);
    for (const text of texts) await ann.write(`drop ${text}`);
    return view;
  }

  test('P54 names its maker, and is sent only after a confirmation', async () => {
    const club = await Club.meet();
    const { tabs, ann, ids } = club;
    await refused(club, ['one']);
    await passToBen(club);
    const view = club.view();
    await tabs.until(() => view.buttons.includes('Edit'), 'the row', 0.1);
    const earlier = actionsOf(view).filter(({ label }) => label !== 'Discard');
    await club.untilChanged(ids.cy);
    expect(view.text).toContain('Not saved: This change is by another member (Cy)');
    expect(view.buttons).toEqual(['OK', 'Save as mine', 'Discard']);
    // A view of the application may still show these.
    expect(earlier.map(({ label }) => label)).toEqual(['Edit', 'Try again']);
    for (const action of earlier) await tabs.outcome(action.run());
    await tabs.pass(1000);
    expect([ann.group.state, view.typed, view.buttons.length]).toEqual([[], ['', ''], 3]);

    expect(actionsOf(view)[1]?.confirm?.paragraphs.join()).toMatch(/\(Cy\).*made by you \(Ben\)/);
    await ann.write('one');
    await tabs.pass(1000);
    expect(await view.press('Save as mine')).toContain('taken');
    await ann.write('drop one');
    await tabs.pass(1000);
    await view.press('Save as mine');
    await view.shows('All changes are saved');
    expect(ann.group.state).toEqual([`one by ${ids.ben}`]);
  });

  test('P54 returns when the browser is switched back to its maker', async () => {
    const club = await Club.meet();
    const { tabs, ann, ben, tablet, ids } = club;
    const link = await club.bensLink();
    await club.switchUnseen(undefined, link);
    club.view().sync.submit('of Ben');
    await tabs.pass(1000);
    await club.recover();
    club.view();
    await club.untilChanged(ids.ben);
    await ben.open();
    tablet.link = link;
    await tablet.open();
    const asCy = club.view();
    await asCy.shows('This change is by another member (Ben)');
    await asCy.shows('Use this browser as Ben');
    const question = actionsOf(asCy).find(({ label }) => label === 'Use this browser as Ben')?.confirm;
    expect(await asCy.press('Use this browser as Ben')).toBeUndefined();
    await tablet.open();
    const view = club.view();
    await view.shows('1 unsaved change to review');
    expect(question?.paragraphs.join()).not.toContain('switching deletes');
    await view.press('Try again');
    await view.shows('All changes are saved');
    expect(ann.group.state).toEqual([`of Ben by ${ids.ben}`]);
  });

  test('P54 cannot be redone by the next user', async () => {
    const club = await Club.meet();
    await refused(club, ['a']);
    await passToBen(club);
    const { sync } = club.view({ invert: String });
    sync.submit('of Ben');
    sync.undo();
    expect(sync.getSnapshot().canRedo).toBe(true);
    await club.untilChanged(club.ids.cy);
    await club.tabs.pass(1000);
    expect(sync.getSnapshot().state).not.toBe('blocked');
    expect(sync.getSnapshot().canRedo).toBe(false);
  });

  test('P54 is left out of "Try all again"', async () => {
    const club = await Club.meet();
    const { tabs, ann, ids } = club;
    await refused(club, ['a', 'b', 'c', 'd', 'e', 'f']);
    await passToBen(club);
    const view = club.view();
    await tabs.until(() => view.buttons.includes('Try all again'), 'the rows', 0.1);
    const retryAll = actionsOf(view).find(({ label }) => label === 'Try all again') ?? expect.fail();
    await club.untilChanged(ids.cy);
    expect(view.buttons.filter((label) => label.startsWith('Try'))).toEqual([]);
    await tabs.outcome(retryAll.run());
    await tabs.pass(1000);
    expect(ann.group.state).toEqual([]);
  });

  test.each(['new', 'dog'])('P54 that waits for an upgrade is listed instead of being sent: %s', async (text) => {
    const club = await Club.meet();
    const { tabs, ann, ben, tablet, ids } = club;
    await tablet.open(secondRules);
    await tabs.outcome(tablet.group.barrier());
    const before = club.view();
    before.sync.submit(text);
    await before.shows('waiting for an update');
    await tabs.pass(1000);
    await club.openAfterRemoval(() => ben.group.users.linkDevice(), secondRules);
    const view = club.view();
    await club.untilChanged(ids.cy);
    expect(view.text).toContain('1 unsaved change to review');
    await club.leave(ben);
    await tabs.outcome((await ann.open(secondRules)).upgrade({ timeoutMs: Infinity }));
    await tabs.pass(5000);
    expect([ann.group.state, view.buttons]).toEqual([[], ['OK', 'Save as mine', 'Discard']]);
  });

  test('P54 is not offered to `onError`, which could drop it or put it into a form', async () => {
    const club = await Club.meet({ options: { outbox: false } });
    await passToBen(club);
    const onError = vi.fn(() => false);
    const view = club.view({ onError });
    view.sync.submit('in memory');
    await club.untilChanged(club.ids.cy);
    expect([onError.mock.calls, view.buttons]).toEqual([[], ['OK', 'Save as mine', 'Discard']]);
  });

  test('P54 that a stop has failed before any outbox had it names its maker too', async () => {
    const club = await Club.meet({ options: { outbox: false } });
    await club.switchUnseen();
    const before = club.view();
    before.sync.submit('in memory');
    await club.tabs.outcome((await club.ann.open()).recover({ acceptDataLoss: true }));
    await club.ann.open();
    await before.shows('Open again');
    await club.tabs.pass(1000);
    await club.tablet.open();
    const view = club.view();
    await club.untilChanged(club.ids.ben);
    expect(view.buttons).toEqual(['OK', 'Save as mine', 'Discard']);
  });

  test('P52 names its maker after a personal link has taken it out of the outbox', async () => {
    const club = await Club.meet();
    const { tabs, ann, ben, tablet } = club;
    await club.leave(ann);
    const phone = await club.world.user('phone');
    phone.link = await tabs.outcome(ben.group.users.linkDevice());
    await tabs.outcome((await phone.open()).barrier());
    await club.leave(phone, tablet, ben);
    await tabs.outcome((await ann.open()).recover({ acceptDataLoss: true }));
    const group = await phone.open();
    void failureOf(group.propose('queued', forever));
    await tabs.pass(1000);
    const { link } = await tabs.outcome(personalLinks(await ann.open()).create());
    await tabs.until(() => group.status().stopped !== null, 'the stop');
    phone.link = link;
    await club.view({}, await phone.open()).shows('This change is by another member (Ben)');
    expect([idOf(phone), ann.group.state]).toEqual([idOf(ann), []]);
  });

  test('P47 that a recovery has lost is offered as the change of its author', async () => {
    const club = await Club.meet();
    await club.switchUnseen((group) => club.tabs.outcome(group.propose('lost', forever)).then(() => undefined));
    await club.recover();
    const view = club.view();
    await view.shows('This browser has changes by Ben');
    expect(view.buttons).toContain('Add to the list as mine');
  });
});

describe('a draft', () => {
  test.each(['disk', 'memory'])('P54 on %s leaves the open page of the next user', async (place) => {
    const club = await Club.meet();
    const { tabs, tablet, ids, pages } = club;
    await passToBen(club);
    pages.isStorageFull = place === 'memory';
    const view = club.view();
    view.type('of Cy');
    const notified: unknown[] = [];
    view.form.subscribe(({ text }) => notified.push(text));
    const seenByBen = new Set<unknown>();
    tablet.group.on('status', () => tablet.group.me?.id === ids.ben && seenByBen.add(view.typed.join('')));
    await club.untilChanged(ids.cy);
    expect([notified, [...seenByBen], view.state]).toEqual([['of Cy', ''], [''], 'saved']);
    view.type('of Ben');
    await tabs.pass(1000);
    expect(view.typed).toEqual(['of Ben', 'of Ben']);
  });

  test('P54 of a closed form is not described to the next user', async () => {
    const club = await Club.meet();
    const { tablet, ids } = club;
    await passToBen(club);
    const describedTo = new Set<unknown>();
    const view = club.view({ describeForm: () => void describedTo.add(tablet.group.me?.id) });
    view.form.set({ text: 'of Cy' });
    view.form.subscribe(() => undefined)();
    await view.shows('You typed this');
    tablet.group.on('status', () => view.text);
    await club.untilChanged(ids.cy);
    expect(view.text).not.toContain('You typed this');
    expect([describedTo.has(ids.cy), describedTo.has(ids.ben)]).toEqual([true, false]);
  });

  test('P54 is hidden after a recovery, which the page reports until that is dismissed', async () => {
    const club = await Club.meet();
    const { tabs, tablet, ids } = club;
    await club.switchUnseen();
    club.view().type('of Ben');
    await tabs.pass(1000);
    await club.recover();
    await club.untilChanged(ids.ben);
    const [view, other] = [club.view(), club.view({}, await tablet.openTab(1))];
    for (const each of [view, other]) await each.shows('using this browser as Cy, and not as Ben');
    expect([view.typed, other.typed].flat()).toEqual(['', '', '', '']);
    expect([...club.pages.stored.values()].filter((item) => item.includes('of Ben'))).toHaveLength(2);
    await view.press('OK');
    await tabs.pass(100);
    expect([view.buttons, other.buttons]).toEqual([[], []]);
  });

  test('P54 stays hidden when the next user is removed, and returns by invite', async () => {
    const club = await Club.meet();
    const { tabs, ids } = club;
    await club.switchUnseen();
    club.view().type('of Ben');
    await tabs.pass(1000);
    await club.recover();
    club.view();
    await club.untilChanged(ids.ben);
    await club.openAfterRemoval(() => invite(club));
    const view = club.view();
    await club.untilChanged(ids.cy);
    expect(view.typed).toEqual(['', '']);
  });

  test('P54 stays hidden when a device link returns the browser to its first user', async () => {
    const club = await Club.meet();
    const { tabs, ann, ben, tablet, ids } = club;
    const phone = await club.world.user('phone');
    phone.link = await tabs.outcome(tablet.group.users.linkDevice());
    await tabs.outcome((await phone.open()).barrier());
    async function passTo(user: typeof ben, former: string): Promise<ClubView> {
      const { host: device } = tablet.database;
      await club.leave(tablet);
      await tabs.outcome(ann.group.users.removeDevice(device));
      tablet.link = await tabs.outcome(user.group.users.linkDevice());
      await tablet.open();
      const view = club.view();
      await club.untilChanged(former);
      return view;
    }
    (await passTo(ben, ids.cy)).type('of Ben');
    const view = await passTo(phone, ids.ben);
    expect([idOf(tablet), view.typed]).toEqual([ids.cy, ['', '']]);
  });

  test('P54 returns when the browser is switched back to its user', async () => {
    const club = await Club.meet();
    const { tabs, ben, tablet, ids } = club;
    const link = await club.bensLink();
    await club.switchUnseen(undefined, link);
    club.view().type('of Ben');
    await tabs.pass(1000);
    await club.recover();
    await club.untilChanged(ids.ben);
    await ben.open();
    tablet.link = link;
    await tablet.open();
    const asCy = club.view();
    asCy.type('of Cy');
    await asCy.shows('Use this browser as Ben');
    expect(await asCy.press('Use this browser as Ben')).toBeUndefined();
    await tablet.open();
    const view = club.view();
    await tabs.pass(5000);
    expect(view.typed).toEqual(['of Ben', 'of Ben']);
    expect(view.buttons).toEqual(['Remove the other browser', 'Keep access']);
    expect([...club.pages.stored.values()].join()).not.toContain('of Cy');
  });
});
