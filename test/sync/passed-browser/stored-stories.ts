/** Today's pages continue the scenes that released pages have left. `test/released/README.md` describes those. */
import assert from 'node:assert/strict';
import type { Browsers, Scene, Site } from './site.ts';
import { idOf, note, typedIn } from './stories.ts';

/** Drafts and queued changes name their users since 1.0.0-rc.2. */
type Facts = Scene & { readonly namesUsers: boolean };
type StoredStory = readonly [scene: string, play: (site: Site, browsers: Browsers, facts: Facts) => Promise<void>];

const ownLinkLeaves =
  (ifNamed: string, otherwise = ifNamed): StoredStory[1] =>
  async (site, { cy }, { link, ids, namesUsers }) => {
    const tab = await site.visit(cy, link);
    const draft = namesUsers ? ifNamed : otherwise;
    assert.deepEqual([idOf(tab), typedIn(tab), await site.stores(cy, 'of Ben')], [ids.cy, draft, false]);
  };

export const storedStories: Readonly<Record<string, StoredStory>> = {
  "another user's personal link deletes her draft before the group lists the browser": [
    'removed',
    async (site, { ann, cy }, { invite, link, ids }) => {
      const { group } = await site.visit(ann, invite);
      const countDevices = (): number => group.users.list.flatMap(({ devices }) => devices).length;
      const before = countDevices();
      assert(await site.stores(cy, note));
      const atEnrolment = new Promise((resolve) => {
        group.on('status', () => countDevices() > before && resolve({ ...cy.localStorage }));
      });
      const next = await site.visit(cy, link);
      assert.doesNotMatch(JSON.stringify(await atEnrolment), new RegExp(note));
      assert.deepEqual([idOf(next), typedIn(next), await site.stores(cy, note)], [ids.ben, '', false]);
    },
  ],

  'her return by invite keeps her draft': [
    'removed',
    async (site, { ann, cy }, { invite, ids }) => {
      const owner = await site.visit(ann, invite);
      const next = await site.visit(cy, await owner.run(() => owner.group.invites.create({ role: 'editor' })));
      assert.deepEqual([idOf(next) === ids.cy, typedIn(next)], [false, note]);
    },
  ],

  'her own personal link keeps her draft on her first device': ['first device', ownLinkLeaves(note)],
  'her own personal link keeps her draft on another device, if that names her': [
    'other device',
    ownLinkLeaves(note, ''),
  ],
  "her own personal link deletes the draft of the browser's later user": ['later user', ownLinkLeaves('')],

  'her page restores her outbox and her draft': [
    'queued',
    async (site, { ann, cy }, { invite, ids }) => {
      const { group } = await site.visit(ann, invite);
      assert.equal(group.state.items.length, 0);
      const tab = await site.visit(cy, invite);
      assert.equal(JSON.stringify(group.state.items), JSON.stringify([{ text: 'queued', by: ids.cy }]));
      assert.equal(typedIn(tab), note);
    },
  ],

  'her queued change is kept from the next user, if it names her': [
    'queued',
    async (site, browsers, { invite, ids, namesUsers }) => {
      const ann = await site.visit(browsers.ann, invite);
      const ben = await site.visit(browsers.ben, invite);
      await ann.run(() => ann.group.users.remove(ids.cy));
      const tab = await site.visit(browsers.cy, await ben.run(() => ben.group.users.linkDevice()));
      await site.until('Ben', () => tab.group.me?.id === ids.ben && tab.group.pending.length === 0);
      await site.scheduler.sleep(3000);
      assert.equal(
        JSON.stringify(ann.group.state.items),
        JSON.stringify(namesUsers ? [] : [{ text: 'queued', by: ids.ben }]),
      );
      // A tracker has seen the browser as hers, so even a draft without a name is hers.
      assert.equal(typedIn(tab), '');
      await tab.close();
      assert.equal(typedIn(await site.visit(tab.browser, tab.group.invite)), '');
    },
  ],
};
