/** What a user reads after she has returned by her personal link, or has opened it in the browser of a namesake. */
import { beforeEach, describe, expect, test } from 'vitest';
import { personalLinks } from '../../src/group/personal-links.ts';
import { collectWarnings } from '../warnings.ts';
import { LinkClub } from './link-club.ts';

const access = 'still has access';
const removeOne = 'Remove the other browser';

beforeEach(() => void collectWarnings());

/** The user of the tab at `place` has a phone and a laptop, loses the phone, and returns in a new browser. */
async function returned(place: number, hosted = false) {
  const club = await LinkClub.open({ members: 5, hosted });
  const [phone, laptop] = [club.tab(place), club.tab(4)];
  await laptop.member.close();
  await club.settle();
  await laptop.returnBy(await club.cluster.wait(phone.group.users.linkDevice()));
  const link = await phone.saveLink();
  const lost = phone.group.me?.device;
  await phone.returnBy(link);
  await club.cluster.advance(15_000);
  return { club, phone, laptop, lost, link };
}

describe('a returning user', () => {
  test.each([false, true])('removes the browser that is not connected, and no other (hosted: %s)', async (hosted) => {
    const { club, phone, laptop, lost } = await returned(0, hosted);
    const before = phone.devices;
    expect([...phone.said].join()).not.toMatch(/\blost\b|cannot get you back|2 other/);
    expect(laptop.words).not.toContain(access);
    expect(phone.action(removeOne)?.confirm?.paragraphs.join()).toContain('invite links of this club stop working');
    expect(await phone.press(removeOne)).toBeUndefined();
    expect(phone.devices).toEqual(before.filter((device) => device !== lost));
    expect(phone.words).toContain('Share this new link');

    await laptop.member.close();
    await phone.load();
    await club.settle();
    expect(phone.words).not.toContain(access);
    expect(phone.panel).toContain('is ready');
  });

  test.each([false, true])('is not told of a browser that has given up its key (hosted: %s)', async (hosted) => {
    const club = await LinkClub.open({ members: 5, hosted });
    const phone = club.tab(1);
    const link = await phone.saveLink();
    phone.local.replicas.networked.signOuts.complete(true);
    await club.cluster.advance(100);
    await phone.returnBy(link);
    await club.cluster.advance(15_000);
    expect(phone.devices).toHaveLength(3);
    expect([...phone.said].join()).not.toContain(access);
  });

  test('is told until she answers, and hears of the ended invites if she is no owner', async () => {
    const { club, phone, laptop } = await returned(1);
    await laptop.member.close();
    await phone.load();
    await club.settle();
    await phone.press('Remove 2 other browsers');
    expect(phone.devices).toEqual([personalLinks(phone.group).list[0]?.device, phone.group.me?.device]);
    expect(phone.words).toBe(
      'The invite links of this club have stopped working. Ask an owner to share new ones. [OK]',
    );
  });

  test('can keep her browsers, and is not told again when she opens the link once more', async () => {
    const { club, phone, link } = await returned(0);
    const before = phone.devices;
    await phone.press('Keep access');
    await phone.load(link);
    await club.settle();
    expect(phone.words).not.toContain(access);
    expect(phone.devices).toEqual(before);
  });

  test('keeps a browser that has connected while she read the question', async () => {
    const { club, phone, laptop } = await returned(0);
    await laptop.member.close();
    await club.settle();
    const confirmed = phone.action('Remove 2 other browsers') ?? expect.fail(phone.words);
    await laptop.load();
    await club.cluster.advance(1000);
    await club.cluster.wait(confirmed.run());
    expect(phone.devices).toHaveLength(3);
    expect(phone.devices).toContain(laptop.group.me?.device);
    expect(phone.words).toContain('has just connected');
  });

  test('keeps a browser that has disconnected after she read the question', async () => {
    const { club, phone, laptop } = await returned(0);
    const { device } = laptop.group.me ?? expect.fail();
    const confirmed = phone.action(removeOne) ?? expect.fail(phone.words);
    await laptop.member.close();
    await club.settle();
    await club.cluster.wait(confirmed.run());
    expect(phone.devices).toContain(device);
  });

  test('is not asked about a browser that she has added since', async () => {
    const { club, phone, link } = await returned(0);
    const later = club.tab(3);
    await later.returnBy(link);
    await later.member.close();
    await club.settle();
    expect(phone.words).toContain(`[${removeOne}]`);
  });

  test('looks for her browsers again if she confirms while she is reconnecting', async () => {
    const { club, phone, laptop } = await returned(1);
    const { device } = laptop.group.me ?? expect.fail();
    await laptop.member.close();
    await club.settle();
    const confirmed = phone.action('Remove 2 other browsers') ?? expect.fail(phone.words);
    const fault = await phone.member.offline();
    await club.settle();
    expect(phone.words).not.toContain(access);
    await fault.undo();
    await club.cluster.wait(phone.group.barrier());
    const removing = confirmed.run();
    await club.cluster.advance(500);
    await laptop.load();
    await club.cluster.wait(removing);
    expect(phone.devices).toHaveLength(3);
    expect(phone.devices).toContain(device);
  });

  test('removes nothing later if she confirms while she is offline', async () => {
    const { club, phone } = await returned(0);
    const before = phone.devices;
    const confirmed = phone.action(removeOne) ?? expect.fail(phone.words);
    const fault = await phone.member.offline();
    expect(await club.cluster.wait(confirmed.run())).toContain('did not go through');
    await fault.undo();
    await club.cluster.advance(15_000);
    expect(phone.devices).toEqual(before);
    expect(phone.words).toContain(access);
  });

  test.each(['its greeting', 'its presence'])('keeps a browser that only the server links to, by %s', async (sign) => {
    const { club, phone, laptop } = await returned(0, true);
    await club.cluster.partition([phone.member], [laptop.member]);
    if (sign === 'its presence') {
      laptop.group.presence.set({ name: 'Ann' });
      // A page tracks only so many hosts of a crowded topic.
      phone.local.attachment.hasUnlinkedPeer = () => false;
    }
    await club.cluster.advance(20_000);
    expect(phone.group.status().link.missing).toContain(laptop.group.memberId);
    expect(phone.words).toContain(`[${removeOne}]`);
  });

  test('reads that her link has worked after it has recovered the group', async () => {
    const club = await LinkClub.open({ members: 2 });
    const [ann, ben] = [club.tab(0), club.tab(1)];
    await ann.returnBy(await ann.saveLink());
    await club.settle();
    expect(ann.words).toContain('Your personal link has worked');
    await ben.load();
    await club.settle();
    expect([...ann.said].join()).not.toContain('cannot get you back');
    expect(ann.panel).toContain('is ready');
  });
});

test('a switch tells two users with one name apart, and then mentions his other browser', async () => {
  const club = await LinkClub.open({ members: 4, sync: { reopen: () => undefined } });
  const [phone, tablet] = [club.tab(1), club.tab(2)];
  phone.group.presence.set({ name: 'Ben' });
  tablet.group.presence.set({ name: 'ben' });
  const link = await phone.saveLink();
  await phone.member.close();
  await tablet.load(link);
  await club.settle();
  const question = tablet.action('Use this browser as Ben')?.confirm?.paragraphs.join(' ');
  expect(tablet.words).toContain('a second member with the same name');
  expect(question).toMatch(/The member of your link stays.*the duplicate is removed/);
  expect(question).not.toMatch(/ben leaves/i);
  await tablet.press('Use this browser as Ben');
  await tablet.load();
  await club.settle();
  expect(tablet.words).toContain(access);
});
