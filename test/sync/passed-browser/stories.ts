/** Cy's browser passes to somebody else, or back to her. In each story, her pages run the given build. */
import assert from 'node:assert/strict';
import type { Build, Site, Tab } from './site.ts';

export const note = 'a private note';

export const idOf = ({ group }: Tab): string => group.me?.id ?? assert.fail('no user');
export const typedIn = ({ form }: Tab): string => form.getSnapshot().text;
const type = (tab: Tab, text: string): Promise<void> => tab.run(() => tab.form.set({ text }));

async function linkOf(tab: Tab): Promise<string> {
  return (await tab.run(({ personalLinks }) => personalLinks(tab.group).create())).link;
}

async function meet(site: Site, build: Build) {
  const ann = await site.visit(site.browser('ann'));
  const { invite } = ann.group;
  const ben = await site.visit(site.browser('ben'), invite);
  const cy = await site.visit(site.browser('cy'), invite, build);
  const cysId = idOf(cy);
  await type(cy, note);
  const remove = (): Promise<unknown> => ann.run(() => ann.group.users.remove(cysId));
  const stopped = (tab: Tab): Promise<void> => site.until('the stop', () => tab.group.status().stopped !== null);
  return { ann, ben, cy, cysId, invite, remove, stopped };
}

/** Removes a browser of Cy that has typed the note, and opens her own personal link there. */
async function returnByOwnLink(site: Site, build: Build, isFirstDevice: boolean): Promise<Tab> {
  const { ann, cy, stopped } = await meet(site, build);
  const link = await linkOf(cy);
  const tab = isFirstDevice ? cy : await site.visit(site.browser('phone'), link, build);
  await type(tab, note);
  const device = tab.group.me?.device ?? assert.fail('no user');
  await ann.run(() => ann.group.users.removeDevice(device));
  await stopped(tab);
  await tab.close();
  return site.visit(tab.browser, link);
}

/** Cy queues a change offline. She is removed meanwhile, and today's code then opens Ben's device link there. */
async function queueAndPass(site: Site, build: Build) {
  const { ann, ben, cy, remove } = await meet(site, build);
  cy.browser.computer.offlineUntil = site.scheduler.now + 5000;
  await cy.run(() => cy.sync.submit({ op: 'add', text: 'queued' }));
  await site.scheduler.sleep(1000);
  await cy.close();
  await remove();
  await site.scheduler.sleep(5000);
  const tab = await site.visit(cy.browser, await ben.run(() => ben.group.users.linkDevice()));
  await site.until('Ben', () => tab.group.me?.id === idOf(ben) && tab.group.pending.length === 0);
  await site.scheduler.sleep(3000);
  return { tab, authors: ann.group.state.items.map(({ by }) => by) };
}

export const stories: Readonly<Record<string, (site: Site, build: Build) => Promise<void>>> = {
  async "another user's personal link deletes her draft, also in her stopped tab"(site, build) {
    const { ben, cy, remove, stopped } = await meet(site, build);
    const link = await linkOf(ben);
    await remove();
    await stopped(cy);
    assert.equal(typedIn(cy), note);
    const next = await site.visit(cy.browser, link);
    assert.deepEqual([idOf(next), typedIn(next), await site.stores(cy.browser, note)], [idOf(ben), '', false]);
    assert.equal(typedIn(cy), '');

    await type(cy, `${note}, continued`);
    await next.close();
    const reloaded = await site.visit(cy.browser, link);
    assert.deepEqual([typedIn(reloaded), await site.stores(cy.browser, note)], ['', false]);
    await type(reloaded, 'of Ben');
    await reloaded.close();
    assert.equal(typedIn(await site.visit(cy.browser, link)), 'of Ben');
  },

  async 'her draft is gone before the group lists the browser for the next user'(site, build) {
    const { ann, ben, cy, remove, stopped } = await meet(site, build);
    const link = await linkOf(ben);
    const device = cy.group.me?.device ?? assert.fail('no user');
    await remove();
    await stopped(cy);
    await cy.close();
    const atEnrolment = new Promise((resolve) => {
      ann.group.on('status', () => {
        if (ann.group.users.list.some(({ devices }) => devices.includes(device)))
          resolve({ ...cy.browser.localStorage });
      });
    });
    void site.open(cy.browser, link);
    assert.doesNotMatch(JSON.stringify(await atEnrolment), new RegExp(note));
  },

  async 'her return by invite keeps her draft'(site, build) {
    const { ann, cy, cysId, remove, stopped } = await meet(site, build);
    await remove();
    await stopped(cy);
    await cy.close();
    const next = await site.visit(cy.browser, await ann.run(() => ann.group.invites.create({ role: 'editor' })));
    assert.deepEqual([idOf(next) === cysId, typedIn(next)], [false, note]);
  },

  async 'her own personal link keeps her draft on her first device'(site, build) {
    assert.equal(typedIn(await returnByOwnLink(site, build, true)), note);
  },

  async 'her own personal link keeps her draft on another device'(site, build) {
    assert.equal(typedIn(await returnByOwnLink(site, build, false)), note);
  },

  async "her own personal link deletes the draft of the browser's later user"(site, build) {
    const { ann, ben, cy, cysId, stopped } = await meet(site, build);
    await ben.run(() => ben.group.presence.set({ name: 'Ben' }));
    const [bensLink, cysLink] = [await linkOf(ben), await linkOf(cy)];
    const device = cy.group.me?.device ?? assert.fail('no user');
    const removeDevice = (): Promise<unknown> => ann.run(() => ann.group.users.removeDevice(device));
    await removeDevice();
    await stopped(cy);
    await cy.close();
    const asBen = await site.visit(cy.browser, bensLink, build);
    await type(asBen, 'of Ben');
    await removeDevice();
    await stopped(asBen);
    await asBen.close();
    const next = await site.visit(cy.browser, cysLink);
    assert.deepEqual([idOf(next), typedIn(next), await site.stores(cy.browser, 'of Ben')], [cysId, '', false]);
  },

  async 'her queued change is kept from the next user'(site, build) {
    const { tab, authors } = await queueAndPass(site, build);
    assert.deepEqual(authors, []);
    assert.equal(typedIn(tab), '');
    await tab.close();
    assert.equal(typedIn(await site.visit(tab.browser, tab.group.invite)), '');
  },

  async 'a released page restores her outbox and her draft'(site, build) {
    const { ann, cy, cysId, invite } = await meet(site, build);
    cy.browser.computer.offlineUntil = site.scheduler.now + 5000;
    await cy.run(() => cy.sync.submit({ op: 'add', text: 'queued' }));
    await site.scheduler.sleep(1000);
    await cy.close();
    await site.scheduler.sleep(5000);
    const tab = await site.visit(cy.browser, invite, 'released');
    assert.equal(JSON.stringify(ann.group.state.items), JSON.stringify([{ text: 'queued', by: cysId }]));
    assert.equal(typedIn(tab), note);
  },

  async 'a switch by personal link tells its user of her lost browser'(site, build) {
    const { ben, cy } = await meet(site, build);
    const link = await linkOf(ben);
    const bensId = idOf(ben);
    await cy.close();
    await ben.close();
    const tab = await site.visit(cy.browser, link);
    const actions = tab.sync.getSnapshot().notices.flatMap((notice) => notice.actions);
    const accept = actions.find(({ label }) => label.startsWith('Use this browser')) ?? assert.fail('no offer');
    await tab.run(({ trackSync }) => trackSync(tab.group, { reopen: () => undefined }));
    assert.equal(await tab.run(() => accept.run()), undefined);
    await tab.close();
    const next = await site.visit(cy.browser, tab.group.invite);
    assert.equal(idOf(next), bensId);
    assert.match(JSON.stringify(next.sync.getSnapshot().notices), /Another browser of yours still has access/);
  },

  async 'a released page lists her kept change, and does not delete it'(site, build) {
    const { ann, cy, invite } = await meet(site, build);
    cy.browser.computer.offlineUntil = site.scheduler.now + 5000;
    await cy.run(() => cy.sync.submit({ op: 'add', text: 'late' }));
    await ann.run(() => ann.group.propose({ op: 'close' }));
    await site.until('the refusal', () => cy.group.pending.length === 0);
    await site.scheduler.sleep(3000);
    await cy.close();
    for (const next of ['released', 'today'] as const) {
      const tab = await site.visit(cy.browser, invite, next);
      const notice = tab.sync.getSnapshot().notices.find(({ quote }) => quote === 'late');
      assert.equal(notice?.actions.map(({ label }) => label).join(), 'Try again,Discard');
      await tab.close();
    }
  },
};
