/** What users do with personal links. Each story throws if the outcome is wrong. */
import assert from 'node:assert/strict';
import { inspect } from 'node:util';
import { type LinkQuestion, peopleOf, personalLinks } from '../../../../src/group/personal-links.ts';
import { decodeInvite } from '../../../../src/identity/invite.ts';
import { exportCustom } from '../../../../src/storage/custom-inspection.ts';
import { loadFrom } from '../../../../src/storage/storage.ts';
import { KeptDatabase } from '../../../sync/kept-database.ts';
import { Browser } from '../../browser.ts';
import { type Club, type JoinOptions, Page } from './club.ts';

type Stories = Readonly<Record<string, (club: Club) => Promise<void>>>;

const unasked: JoinOptions = { confirmLink: () => assert.fail('the user was asked') };
const unanswered = (questions: LinkQuestion[]): JoinOptions => ({
  confirmLink: (question) => new Promise(() => void questions.push(question)),
});
const linksOf = ({ group }: Page) => personalLinks(group).list.map(({ device }) => device);
const databaseOf = ({ browser }: Page) => new KeptDatabase(browser.identity, browser.stores);

/** Crashes a page `delayMs` into a call. Returns whether the call had succeeded by then. */
async function crashDuring({ scheduler }: Club, page: Page, call: Promise<unknown>, delayMs: number): Promise<boolean> {
  const isDone = await Promise.race([call.then(() => true), scheduler.sleep(delayMs).then(() => false)]);
  page.crash();
  return isDone;
}

/** Ann, the only owner, has left last. Ben has returned, and waits for her browser. */
async function withoutQuorum(club: Club) {
  const ann = await club.found();
  const { invite } = ann.group;
  const earlier = await club.join(invite);
  const { link } = await ann.createLink();
  await earlier.write('before');
  await club.leave(earlier);
  await club.leave(ann);
  return { ann, link, invite, ben: await new Page(earlier.browser).join(invite) };
}

export const stories: Stories = {
  async 'a user returns with her current role, without an invite or an owner'(club) {
    const ann = await club.found();
    const ben = await club.join(ann.group.invite);
    await club.join(ann.group.invite);
    await club.join(ann.group.invite);
    const { link, device } = await ben.createLink();
    await club.leave(ben);
    await ann.call(({ users }) => users.setRole(ben.me.id, 'treasurer'));
    for (const { id } of ann.group.invites.list) await ann.call(({ invites }) => invites.revoke(id));
    await club.leave(ann);
    const phone = await club.join(link);
    assert.equal(await phone.write('back'), ben.me.id);
    assert.equal(phone.me.role, 'treasurer');
    const again = await new Page(phone.browser).join(link, unasked);
    assert.deepEqual(again.devices, [ben.me.device, device, phone.me.device]);
    assert.deepEqual(linksOf(again), [device]);
  },

  async 'a reader returns, and a returned owner passes on no access'(club) {
    const ann = await club.found();
    const reader = await club.join(ann.group.readOnlyInvite);
    assert.equal((await club.join((await reader.createLink()).link)).me.id, reader.me.id);
    const phone = await club.join((await ann.createLink()).link);
    await assert.rejects(club.join(phone.group.invite), { code: 'INVITE_ENDED' });
    assert.equal(await (await new Page(phone.browser).join(phone.group.invite)).write('a'), ann.me.id);
  },

  async 'nothing is enrolled or stored without a confirmation'(club) {
    const ann = await club.found();
    const { link } = await ann.createLink();
    const scanner = await club.page();
    const questions: LinkQuestion[] = [];
    const cancel = new AbortController();
    const opening = scanner.join(link, { ...unanswered(questions), immediate: true, signal: cancel.signal });
    await club.scheduler.sleep(60_000);
    assert.deepEqual(
      questions.map(({ user }) => user.id),
      [ann.me.id],
    );
    void scanner.run(() => Promise.resolve().then(() => cancel.abort()));
    await assert.rejects(opening, { code: 'ABORTED' });
    await club.until(() => questions.every(({ signal }) => signal.aborted));
    await assert.rejects(scanner.join(link, { confirmLink: () => false }), { code: 'ABORTED' });
    await assert.rejects(scanner.join(link, unasked), /was asked/);
    assert.equal(ann.devices.length, 2);
    assert.equal(scanner.browser.stores.groups.size, 0);
  },

  async 'a replacement ends the old link, and gives an owner the new shared one'(club) {
    const ann = await club.found();
    const first = await ann.createLink();
    assert.deepEqual(first.endedInvites, []);
    const questions: LinkQuestion[] = [];
    const finder = assert.rejects(club.join(first.link, unanswered(questions)), { code: 'INVITE_ENDED' });
    await club.until(() => questions.length > 0);
    const { link, device, endedInvites } = await ann.createLink();
    await finder;
    assert.deepEqual(linksOf(ann), [device]);
    await assert.rejects(club.join(first.link, unasked), { code: 'INVITE_ENDED', userMessage: /link was replaced/ });
    assert.equal((await club.join(endedInvites[0]?.newLink ?? '')).me.role, 'editor');
    assert.equal((await club.join(link)).me.id, ann.me.id);
  },

  async 'a link ends with its user, whose browser can then become another one'(club) {
    const ann = await club.found();
    const ben = await club.join(ann.group.invite);
    const { link } = await ben.createLink();
    const ofAnn = await ann.createLink();
    const second = await new Page(ben.browser).join(ofAnn.link, unasked);
    assert.equal(second.me.id, ben.me.id);
    await ann.call(({ users }) => users.remove(ben.me.id));
    await club.until(() => ben.group.status().phase === 'stopped');
    await assert.rejects(club.join(link, unasked), { code: 'INVITE_ENDED', userMessage: /were removed/ });
    assert.equal(await (await ben.join(ofAnn.link)).write('a'), ann.me.id);
  },

  async 'a browser that was removed while closed returns at the first opening'(club) {
    const ann = await club.found();
    const { link } = await ann.createLink();
    const phone = await club.join(link);
    let pages = [phone];
    for (const tabs of [[{}], [{ immediate: true }, {}]]) {
      for (const page of pages) await club.leave(page);
      await ann.call(({ users }) => users.removeDevice(phone.me.device));
      pages = await Promise.all(tabs.map((options) => new Page(phone.browser).join(link, options)));
      for (const page of pages) assert.equal(await page.write('a'), ann.me.id);
      assert.equal(ann.devices.length, 3);
    }
  },

  async 'concurrent replacements leave one link'(club) {
    const ann = await club.found();
    const phone = await club.join((await ann.createLink()).link);
    const made = await Promise.all([ann, ann, phone, phone, phone].map((page) => page.createLink()));
    await ann.write('after');
    assert.equal(linksOf(ann).length, 1);
    await club.join(made.find(({ device }) => linksOf(ann).includes(device))?.link ?? '');
  },

  async 'tabs that open a link at once add one device, and need one answer'(club) {
    const ann = await club.found();
    const { link } = await ann.createLink();
    const { browser } = await club.page();
    const tabs = await Promise.all([{}, {}, unanswered([])].map((options) => new Page(browser).join(link, options)));
    for (const [i, tab] of tabs.entries()) assert.equal(await tab.write(`tab ${i}`), ann.me.id);
    assert.equal(ann.devices.length, 3);
  },

  async 'a crash at any time of an enrolment adds one device'(club) {
    for (let delayMs = 0, isDone = false; !isDone; delayMs += 25) {
      const ann = await club.found();
      const { link } = await ann.createLink();
      const page = await club.page();
      isDone = await crashDuring(club, page, page.join(link), delayMs);
      const next = await new Page(page.browser).join(link);
      assert.equal(await next.write('a'), ann.me.id);
      assert.equal(next.devices.length, 3);
      for (const each of [next, ann]) await each.close();
    }
  },

  async 'the next replacement repairs one that has crashed'(club) {
    let ann = await club.found();
    const { invite } = ann.group;
    for (let i = 0; i < 2; i++) await club.join(invite);
    await ann.createLink();
    await club.scheduler.sleep(20_000);
    for (let delayMs = 0, isDone = false; !isDone; delayMs += 25) {
      isDone = await crashDuring(club, ann, ann.createLink(), delayMs);
      ann = await new Page(ann.browser).join(invite);
      await ann.write('back');
      assert.notEqual(linksOf(ann).length, 0);
      const { device } = await ann.createLink();
      assert.deepEqual(ann.devices, [ann.me.device, device]);
    }
  },

  async 'the limit on devices drops the oldest lost browser'(club) {
    const ann = await club.found();
    const { link, device } = await ann.createLink();
    const lost = [];
    for (let i = 0; i < 32; i++) {
      const page = await club.join(link);
      lost.push(page.me.device);
      await page.close();
    }
    assert.deepEqual(ann.devices, [ann.me.device, device, ...lost.slice(2)]);
    await ann.call(({ invites }) => invites.create());
    const { endedInvites } = await ann.createLink();
    assert.deepEqual(
      endedInvites.map(({ newLink }) => newLink),
      [ann.group.invite],
    );
  },

  async 'the key is in no store, export, log, trace or diagnosis'(club) {
    const seen: unknown[] = [];
    const note = (...values: unknown[]): void => void seen.push(values);
    const ann = await club.found();
    ann.group.control.trace(note);
    const { link } = await ann.createLink();
    const phone = await club.join(link, {
      logger: { debug: note, info: note, warn: note, error: note },
      waiting: note,
    });
    await phone.write('a visible text');
    await ann.write('last');
    const bytes = [];
    for (const page of [ann, phone]) {
      const { group } = page;
      note(group.invite, group.invites.list, group.status(), await page.call(() => group.control.owner.diagnose()));
      await page.close();
      note(await databaseOf(page).groups());
      const stored = await loadFrom(databaseOf(page).storage(group.id));
      const file = [];
      for await (const chunk of exportCustom(databaseOf(page), group.id)) file.push(chunk);
      assert.ok(Buffer.concat(file).includes('a visible text'));
      bytes.push(...file, ...(stored?.entries ?? []).map(({ data }) => data));
    }
    const all = Buffer.concat([...bytes, Buffer.from(inspect(seen, { depth: null, maxArrayLength: null }))]);
    const { personalKey = '', access } = decodeInvite(link);
    assert.ok(all.includes('a visible text') && all.includes(access));
    assert.ok(!all.includes(personalKey) && !all.includes(Buffer.from(personalKey, 'base64url')));
  },
};

export const storiesWithServer: Stories = {
  async 'a returning user knows of a browser that only the server connects to hers'(club) {
    const lost = await club.found();
    const { link } = await lost.createLink();
    const laptop = await (await club.page(undefined, false)).join(link);
    const devices = [lost.me.device, laptop.me.device];
    lost.crash();
    for (const hasWebRtc of [true, false]) {
      const phone = await (await club.page(undefined, hasWebRtc)).join(link);
      const online = () => devices.map((device) => peopleOf(phone.group)?.ownerFacts()?.isOnline(device));
      await club.scheduler.sleep(3000);
      assert.ok(!phone.group.status().link.connected.includes(laptop.group.memberId));
      assert.equal(online()[1], true);
      await club.scheduler.sleep(60_000);
      assert.deepEqual(online(), [false, true]);
      if (hasWebRtc) continue;
      await laptop.close();
      await club.until(() => online()[1] === false);
    }
  },
};

export const storiesWithoutServer: Stories = {
  async 'a link is replicated only once another browser has it'(club) {
    const ann = await club.found();
    const tab = await new Page(ann.browser).join(ann.group.invite);
    const { link } = await ann.createLink();
    void club.join(link, unanswered([]));
    await club.scheduler.sleep(20_000);
    const isReplicated = ({ group }: Page) => personalLinks(group).list[0]?.isReplicated;
    assert.deepEqual([ann, tab].map(isReplicated), [false, false]);
    assert.equal(personalLinks(ann.group).list, personalLinks(ann.group).list);
    const reported: unknown[] = [];
    ann.group.on('status', () => reported.push(isReplicated(ann)));
    await club.join(ann.group.invite);
    await club.until(() => reported.includes(true) && isReplicated(tab) === true);
  },

  async 'the copy of a reader does not make a link replicated'(club) {
    const ann = await club.found();
    const ben = await club.join(ann.group.readOnlyInvite);
    const { device } = await ann.createLink();
    for (const role of ['reader', 'editor', 'reader']) {
      await ann.call(({ users }) => users.setRole(ben.me.id, role));
      await club.scheduler.sleep(20_000);
      assert.deepEqual(linksOf(ben), [device]);
      assert.equal(personalLinks(ann.group).list[0]?.isReplicated, role === 'editor');
    }
    await club.leave(await club.join(ann.group.invite));
    await ann.createLink();
    await club.scheduler.sleep(20_000);
    assert.equal(personalLinks(ann.group).list[0]?.isReplicated, false);
  },

  async 'a stored browser opens alone, and reports the commands that a removal has failed'(club) {
    const ann = await club.found();
    const { link } = await ann.createLink();
    const phone = await club.join(link);
    await club.leave(phone);
    await ann.call(({ users }) => users.removeDevice(phone.me.device));
    await club.leave(ann);
    const alone = await new Page(phone.browser).join(link, unasked);
    alone.write('queued').catch(() => undefined);
    await club.scheduler.sleep(1000);
    await club.leave(alone);
    await new Page(ann.browser).join(link, unasked);
    const found = await new Page(phone.browser).join(link, {
      confirmLink: ({ paragraphs }) => paragraphs.some((text) => text.includes('not saved are discarded')),
    });
    await assert.rejects(Promise.all(found.group.restored.map(({ settled }) => settled)), { code: 'REMOVED' });
    await found.write('after');
    assert.deepEqual(found.group.state, { after: ann.me.id });
  },

  async 'a store that cannot keep its queued commands refuses the link, and loses none'(club) {
    const { ann, link, invite } = await withoutQuorum(club);
    const stranger = await (await club.page(Browser)).join(invite, { immediate: true });
    stranger.write('early').catch(() => undefined);
    await club.scheduler.sleep(1000);
    await club.leave(stranger);
    const back = await new Page(ann.browser).join(invite);
    const page = new Page(stranger.browser);
    await assert.rejects(page.join(link), { code: 'NOT_ALLOWED', message: /queued commands/ });
    assert.equal(back.devices.length, 2);
    await (await page.join(invite)).write('after');
    assert.equal(page.group.state.early, page.me.id);
  },

  async 'a link that the online members do not know says so'(club) {
    const ann = await club.found();
    const { invite } = ann.group;
    const earlier = await club.join(invite);
    await club.leave(earlier);
    const { link } = await ann.createLink();
    await club.leave(ann);
    // The ids decide which side of a pair makes the offer, and the two sides wait differently.
    const reasons = ['', '', '', ''];
    const openings = reasons.map((_, i) => club.join(link, { waiting: ({ reason }) => void (reasons[i] = reason) }));
    const countTold = (): number => reasons.filter((text) => text.includes('do not know this personal link')).length;
    await club.scheduler.sleep(30_000);
    assert.equal(countTold(), 0);
    const ben = await new Page(earlier.browser).join(invite);
    await club.until(() => countTold() === reasons.length);
    await club.leave(ben);
    assert.equal(countTold(), 0);
    await new Page(ann.browser).join(invite);
    await club.until(() => reasons.every((text) => !text.startsWith('joining')));
    assert.equal(await (await Promise.any(openings)).write('a'), ann.me.id);
  },

  async 'a declined recovery waits for the quorum'(club) {
    const { ann, link, invite } = await withoutQuorum(club);
    const kinds: string[] = [];
    const causes: string[] = [];
    const opening = club.join(link, {
      confirmLink: ({ kind }) => kinds.push(kind) === 1,
      waiting: (_, { kind }) => void causes.push(kind),
    });
    await club.scheduler.sleep(90_000);
    assert.deepEqual(kinds, ['enrol', 'recover']);
    assert.equal(causes.at(-1), 'no-quorum');
    await new Page(ann.browser).join(invite);
    const phone = await opening;
    assert.equal(await phone.write('a'), ann.me.id);
    assert.equal(await phone.browser.recoveriesOf(phone.group.id), 0);
  },

  async 'a crash at any time of a recovery adds one device'(club) {
    for (let delayMs = 0, isDone = false; !isDone; delayMs += 15) {
      const { ann, ben, link } = await withoutQuorum(club);
      const page = await club.page();
      isDone = await new Promise<boolean>((resolve) => {
        const opening: Promise<Page> = page.join(link, {
          confirmLink({ kind }) {
            if (kind === 'recover') resolve(crashDuring(club, page, opening, delayMs));
            return true;
          },
        });
      });
      const next = await new Page(page.browser).join(link);
      assert.equal(await next.write('a'), ann.me.id);
      assert.equal(next.devices.length, 3);
      for (const each of [next, ben]) await each.close();
    }
  },

  async 'two tabs recover once'(club) {
    const { ann, link } = await withoutQuorum(club);
    const { browser } = await club.page();
    for (const tab of await Promise.all([new Page(browser).join(link), new Page(browser).join(link)])) {
      assert.equal(await tab.write('a'), ann.me.id);
      assert.equal(tab.devices.length, 3);
    }
    assert.equal(await browser.recoveriesOf(ann.group.id), 1);
  },

  async 'the commands of an unfinished join are kept, and not sent as the user of the link'(club) {
    const { ann, ben, link, invite } = await withoutQuorum(club);
    const stranger = await club.join(invite, { immediate: true });
    stranger.write('early').catch(() => undefined);
    const phone = new Page(stranger.browser);
    await assert.rejects(phone.join(link), { code: 'NOT_ALLOWED', userMessage: /other tabs/ });
    await club.leave(stranger);
    await phone.join(link);
    await phone.write('after');
    assert.deepEqual(phone.group.state, { before: ben.me.id, after: ann.me.id });
    assert.equal((await databaseOf(phone).kept.read(phone.group.id)).rows.length, 1);
  },
};
