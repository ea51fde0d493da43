/** What `watchGroups` lists and sends, and what its visits must not do. */
import assert from 'node:assert/strict';
import { tableLimits } from '../../../../src/features/access-control/table/operations.ts';
import type { GroupId } from '../../../../src/ids.ts';
import type { PlainSignaling } from '../../../server-simulation/plain-signaling.ts';
import { type ListGroup, listOf, textsOf } from '../list.ts';
import { Neighbour, type Page, type PageSettings, type Street } from './street.ts';

const votersOf = ({ shed }: Page): string[] =>
  shed.members.list.flatMap(({ id, kind }) => (kind === 'voter' ? id : [])).sort();

/** Records every set of voters that a page sees from now on. */
function recordVoters(page: Page): Set<string> {
  const seen = new Set([votersOf(page).join()]);
  page.shed.on('status', () => seen.add(votersOf(page).join()));
  return seen;
}

async function untilSent(street: Street, who: Neighbour, home: Page, withinMs?: number): Promise<void> {
  await street.until(() => home.waiting === 0 && who.visits.running === 0, 'the end of the visit', withinMs);
}

async function expectWrites(street: Street, page: Page, tool: string): Promise<void> {
  await page.submit(tool);
  await street.until(() => page.shed.state.includes(tool), `the saved ${tool}`);
}

/** Leaves a change of Ben's in a group whose only voter is away. */
async function strand(street: Street): Promise<GroupId> {
  const ann = await street.benHasWaiting();
  await ann.close();
  return ann.shed.id;
}

/** Returns the group of three voters, which have all crashed. */
async function crashThree(street: Street): Promise<GroupId> {
  const pages = await street.meet(street.ben, street.eve);
  assert.equal(votersOf(pages[0]).length, 3);
  for (const page of pages) page.crash();
  return pages[0].shed.id;
}

async function expectLeftToPage(
  street: Street,
  settings: PageSettings,
  change: (page: Page) => unknown,
): Promise<void> {
  street.settings = settings;
  const [ann, ben] = await street.meet(street.ben);
  await ann.run(() => ann.shed.members.demote(ben?.shed.memberId ?? assert.fail()));
  await ben?.close();
  await ann.close();
  const alone = await street.ben.page().open();
  await alone.run(() => void change(alone));
  await street.sleep(1000);
  await alone.close();
  await street.ann.page().open();
  const home = await street.ben.page().watch();
  await street.sleep(30_000);
  assert.deepEqual([home.waiting, street.ben.visits.startedAt], [1, []]);
}

export type Story =
  | 'sends'
  | 'afterLeavingPage'
  | 'severalOutboxes'
  | 'live'
  | 'savedAndLeft'
  | 'nothingToSend'
  | 'refusedAndLeft'
  | 'refusal'
  | 'untracked'
  | 'withOnResult'
  | 'oneTabWithBackoff'
  | 'backOnline'
  | 'fewAtOnce'
  | 'noVote'
  | 'keepsLastingVote'
  | 'regainsNoLastingVote'
  | 'visitsElectNobody'
  | 'completesQuorum'
  | 'noUpgrade'
  | 'noRecovery'
  | 'unnoticed'
  | 'opensMeanwhile'
  | 'deletedMeanwhile'
  | 'cached'
  | 'removedUser'
  | 'removedAndInvited'
  | 'removedAndInvitedAtOnce'
  | 'evictedDevice'
  | 'otherAccount';

const signedIn = ({ site = assert.fail() }: Street, { profile }: Neighbour) => ({
  server: site.address,
  token: () => profile.user,
});

async function openAccount(street: Street, who: Neighbour): Promise<[Page, ListGroup]> {
  const tab = who.page();
  const list = await tab.run(({ openRoom, defineMachine }) =>
    openRoom({ ...signedIn(street, who), machine: listOf(defineMachine) }),
  );
  return [tab, list];
}

async function watchAccount(street: Street, who: Neighbour): Promise<void> {
  await who
    .page()
    .run(({ watchGroups, defineMachine }) => watchGroups({ ...signedIn(street, who), machine: listOf(defineMachine) }));
}

/** Leaves a change of Ben's account in a closed browser. Returns his user id. */
async function strandAccount(street: Street): Promise<string | undefined> {
  const { site = assert.fail(), ben } = street;
  await site.server.untilServing();
  await site.read();
  const [tab, list] = await openAccount(street, ben);
  const sync = await tab.run(({ trackSync }) => trackSync(list));
  ben.profile.computer.offlineUntil = street.scheduler.now + 15_000;
  await street.sleep(10_000);
  await tab.run(() => void sync.submit({ op: 'add', text: 'drill' }));
  await street.sleep(500);
  tab.crash();
  ben.profile.computer.network++;
  await street.sleep(10_000);
  return list.me?.id;
}

/** @param listMs how long Ben's list of groups is open before he gets the new invite */
async function removeAndInvite(street: Street, listMs: number | null): Promise<void> {
  const [ann, ben = assert.fail()] = await street.meet(street.ben);
  const user = ben.shed.me?.id ?? assert.fail();
  await ben.close();
  await street.ben.submitOffline(ann.shed.id, ['drill']);
  await ann.run(() => ann.shed.users.remove(user));
  if (listMs !== null) {
    const home = await street.ben.page().watch();
    await street.sleep(listMs);
    await home.close();
  }
  assert.deepEqual(ann.shed.state, ['ladder']);
  await street.ben.page().join(await ann.run(() => ann.shed.invites.create()));
  await street.until(() => ann.shed.state.includes('drill'), 'the change', 30_000);
}

export const stories: Record<Story, (street: Street) => Promise<void>> = {
  async sends(street) {
    const ann = await street.benHasWaiting(['drill', 'saw']);
    const home = await street.ben.page().watch();
    assert.equal(home.waiting, 2);
    await untilSent(street, street.ben, home);
    assert.deepEqual(ann.shed.state, ['ladder', 'drill', 'saw']);
    await street.sleep(120_000);
    assert.equal(street.ben.visits.startedAt.length, 1);
    // The store has the saved changes too.
    street.ben.profile.computer.offlineUntil = street.scheduler.now + 60_000;
    assert.deepEqual((await home.open()).shed.state, ['ladder', 'drill', 'saw']);
  },

  async afterLeavingPage(street) {
    const [ann, ben = assert.fail()] = await street.meet(street.ben);
    await ben.watch();
    street.ben.profile.computer.offlineUntil = street.scheduler.now + 8000;
    await ann.run(() => ann.shed.propose('rake'));
    await ben.submit('drill');
    await street.until(() => ben.waiting === 1, 'the unsaved change');
    await ben.run(() => ben.shed.close());
    await untilSent(street, street.ben, ben, 60_000);
    assert.ok(ann.shed.state.includes('drill'));
  },

  async severalOutboxes(street) {
    const id = await strand(street);
    const tabs = [await street.ben.page().open(id), await street.ben.page().open(id)];
    for (const [i, tab] of tabs.entries()) await tab.submit(`saw ${i}`);
    for (const tab of tabs) tab.crash();
    const ann = await street.ann.page().open();
    await untilSent(street, street.ben, await street.ben.page().watch());
    assert.deepEqual(ann.shed.state, ['ladder', 'drill', 'saw 0', 'saw 1']);
  },

  async live(street) {
    const home = await street.ann.page().watch();
    const [tab] = await street.meet();
    const shown = (): string => home.list.map(({ name }) => name).join();
    await tab.run(() => tab.shed.rename('Shed'));
    await street.until(() => shown() === 'Shed', 'the name', 1000);
    await tab.run(({ createGroup, defineMachine }) =>
      createGroup({ machine: defineMachine({ name: 'other', initial: 0, apply: () => ({ state: 0, result: 0 }) }) }),
    );
    const before = home.list;
    await street.sleep(2000);
    assert.equal(home.list, before);
    await tab.run(({ forgetGroup }) => (tab.shed.close(), forgetGroup(tab.shed.id)));
    await street.until(() => home.list.length === 0, 'the deletion', 1000);
    await home.stopWatching();
    await tab.create();
    await street.sleep(2000);
    assert.deepEqual(home.list, []);
  },

  async savedAndLeft(street) {
    const [ann, ben = assert.fail()] = await street.meet(street.ben);
    for (const page of [ben, ann]) {
      await page.run(async ({ trackSync }) => {
        await trackSync(page.shed).submit(`tool of ${page.shed.memberId}`).proposed;
        page.shed.close();
      });
      await street.sleep(2000);
      const [listed] = await page.run(({ listGroups }) => listGroups({ countKept: true }));
      assert.equal(listed?.waiting, 0);
      assert.equal((await page.watch()).waiting, 0);
    }
  },

  async nothingToSend(street) {
    const [ann, ben = assert.fail()] = await street.meet(street.ben);
    await ben.run(async ({ trackSync }) => {
      await trackSync(ben.shed).submit('drill').proposed;
      ben.shed.close();
    });
    await ann.close();
    const other = await street.ben.page().create();
    await (await other.submit('saw')).close();
    await street.sleep(5000);
    const server = street.server as PlainSignaling;
    await ben.watch();
    for (let i = 0; i < 500; i++) {
      assert.ok(!server.hasClients);
      await street.sleep(20);
    }
    // A saved command that was left in the outbox is removed without a connection.
    assert.deepEqual([ben.waiting, street.ben.visits.startedAt.length, street.ben.visits.running], [0, 1, 0]);
  },

  async refusedAndLeft(street) {
    const [ann, ben = assert.fail()] = await street.meet(street.ben);
    // Ann's command arrives first, and Ben's page has not seen it.
    street.ben.profile.computer.latencyMs = 100;
    const refuseAndLeave = async (tool: string, leave: (proposed?: Promise<unknown>) => Promise<void>) => {
      await ann.run(({ trackSync }) => void trackSync(ann.shed).submit(tool));
      await ben.run(({ trackSync }) =>
        leave(
          trackSync(ben.shed)
            .submit(tool)
            .proposed?.catch(() => undefined),
        ),
      );
      await street.sleep(2000);
    };
    await refuseAndLeave('drill', () => ben.shed.closeWhenSettled());
    assert.equal((await ben.run(({ listGroups }) => listGroups({ countKept: true })))[0]?.waiting, 1);
    await ben.open();
    await street.sleep(3000);
    await refuseAndLeave('saw', async (proposed) => {
      await proposed;
      ben.shed.close();
    });
    await ben.watch();
    await street.until(() => ben.list[0]?.refused === 2, 'both refusals');
  },

  async refusal(street) {
    const ann = await street.benHasWaiting(['drill', 'saw']);
    await expectWrites(street, ann, 'drill');
    const home = await street.ben.page().watch();
    await street.until(() => home.waiting === 1 && home.list[0]?.refused === 1, 'the refusal');
    await street.sleep(120_000);
    assert.equal(street.ben.visits.startedAt.length, 1);
    await home.open();
    await street.until(async () => (await home.notices()).includes('refused: drill'), 'the notice');
  },

  untracked: (street) =>
    expectLeftToPage(street, { sync: null, outbox: true, autopilot: false }, ({ shed }) =>
      shed.propose('drill').catch(() => undefined),
    ),

  withOnResult: (street) =>
    expectLeftToPage(street, { sync: { onResult: () => 'Done.' }, autopilot: false }, (page) => page.submit('drill')),

  async oneTabWithBackoff(street) {
    await strand(street);
    const homes = [await street.ben.page().watch(), await street.ben.page().watch(), await street.ben.page().watch()];
    await street.sleep(400_000);
    const { startedAt } = street.ben.visits;
    const gaps = startedAt.slice(1).map((at, i) => at - (startedAt[i] ?? 0));
    assert.ok(gaps.length >= 4 && gaps.every((gap) => gap > 22_000 && gap < 81_000), gaps.join());
    assert.ok((gaps.at(-1) ?? 0) >= 50_000, gaps.join());
    // Another tab takes over.
    await homes[0]?.close();
    const ann = await street.ann.page().open();
    await street.until(() => ann.shed.state.includes('drill'), 'the change', 81_000);
  },

  async backOnline(street) {
    const ann = await street.benHasWaiting();
    const { visits, profile } = street.ben;
    profile.computer.offlineUntil = street.scheduler.now + 600_000;
    const home = await street.ben.page().watch();
    await street.until(() => visits.startedAt.length === 5 && visits.running === 0, 'five attempts', 400_000);
    profile.computer.offlineUntil = 0;
    await home.run(() => home.window.emit('online'));
    await street.until(() => ann.shed.state.includes('drill'), 'the change', 5000);
  },

  async fewAtOnce(street) {
    const ids: GroupId[] = [];
    for (let i = 0; i < 5; i++) ids.push(await strand(street));
    const home = await street.ben.page().watch();
    const ann = await street.ann.page().open(ids[0]);
    await street.until(() => ann.shed.state.includes('drill'), 'the change in the last group', 40_000);
    assert.equal(street.ben.visits.most, 3);
    await street.until(() => home.waiting === 4, 'the count');
  },

  async noVote(street) {
    const ann = await street.benHasWaiting();
    const voters = recordVoters(ann);
    await untilSent(street, street.ben, await street.ben.page().watch());
    assert.deepEqual([...voters], [ann.shed.memberId]);
    await expectWrites(street, ann, 'saw');
  },

  async keepsLastingVote(street) {
    street.settings = { autopilot: { minVoters: 3 } };
    const [ann, ben] = await street.meet(street.ben, street.eve);
    await ben?.close();
    await street.ben.submitOffline(ann.shed.id, ['drill']);
    const voters = recordVoters(ann);
    await untilSent(street, street.ben, await street.ben.page().watch());
    await street.sleep(10_000);
    assert.deepEqual([voters.size, votersOf(ann).length], [1, 3]);
  },

  async regainsNoLastingVote(street) {
    street.settings = { autopilot: { minVoters: 3 } };
    const [ann, ben = assert.fail()] = await street.meet(street.ben);
    await ben.close();
    await ann.run(() => ann.shed.members.demote(ben.shed.memberId));
    await street.ben.submitOffline(ann.shed.id, ['drill']);
    const voters = recordVoters(ann);
    await untilSent(street, street.ben, await street.ben.page().watch());
    assert.deepEqual([...voters], [ann.shed.memberId]);
  },

  async visitsElectNobody(street) {
    const id = await crashThree(street);
    await street.ann.submitOffline(id, ['drill']);
    await street.ben.submitOffline(id, ['saw']);
    const homes = [await street.ann.page().watch(), await street.ben.page().watch()];
    await street.sleep(60_000);
    for (const home of homes) await home.close();
    // Any two can still write.
    for (const other of [street.ann, street.ben]) {
      const eve = await street.eve.page().open();
      const second = await other.page().open();
      assert.equal(votersOf(second).length, 3);
      eve.crash();
      second.crash();
    }
    await street.ben.page().open();
    await expectWrites(street, await street.eve.page().open(), 'rake');
  },

  async completesQuorum(street) {
    const id = await crashThree(street);
    await street.ben.submitOffline(id, ['drill']);
    const eve = await street.eve.page().open();
    await untilSent(street, street.ben, await street.ben.page().watch(), 20_000);
    await expectWrites(street, eve, 'saw');
    assert.deepEqual(votersOf(eve), [eve.shed.memberId]);
  },

  async noUpgrade(street) {
    const [ann, ben] = await street.meet(street.ben);
    await ann.close();
    await street.sleep(5000);
    await ben?.close();
    await street.ann.submitOffline(ann.shed.id, ['drill']);
    const updated = await street.ann.page({ version: 2, outbox: true }).open();
    await updated.run(() => void Promise.allSettled([updated.shed.upgrade(), updated.shed.propose('saw')]));
    await street.sleep(500);
    updated.crash();
    const other = await street.ben.page({ version: 2, sync: { upgrade: false } }).open();
    const home = await street.ann.page({ version: 2 }).watch();
    await street.sleep(60_000);
    assert.deepEqual([other.shed.state, other.shed.versions.pendingUpgrade?.from], [['ladder', 'drill'], 1]);
    assert.equal(home.list[0]?.refused, 0);
    await home.open();
    await street.until(() => other.shed.state.includes('saw'), 'the change of the new version');
  },

  async noRecovery(street) {
    await strand(street);
    const home = await street.ben.page().watch();
    await street.sleep(300_000);
    assert.deepEqual([home.list.length, home.waiting], [1, 1]);
    await home.close();
    const ann = await street.ann.page().open();
    await street.ben.page().open();
    await street.until(() => ann.shed.state.includes('drill'), 'the change');
    assert.equal(ann.shed.split, null);
  },

  async unnoticed(street) {
    const ann = await street.benHasWaiting();
    const last = await street.ben.page().create();
    await last.open(last.shed.id);
    await last.close();
    const usedAt = (page: Page) =>
      page.run(({ listGroups }) => listGroups()).then((all) => all.map((one) => one.usedAt));
    const home = street.ben.page();
    const before = await usedAt(home);
    let mostPresent = 0;
    await ann.run(() =>
      ann.shed.presence.subscribe(
        (all) => (mostPresent = Math.max(mostPresent, all.filter(({ isSelf }) => !isSelf).length)),
      ),
    );
    await home.watch();
    await street.until(() => street.ben.visits.running === 1, 'the visit');
    await street.sleep(100);
    assert.deepEqual(await home.run(({ listOpenGroups }) => listOpenGroups()), []);
    await untilSent(street, street.ben, home);
    assert.deepEqual([mostPresent, await usedAt(home)], [0, before]);
    assert.equal((await home.open()).shed.id, last.shed.id);
  },

  async opensMeanwhile(street) {
    const id = await strand(street);
    const home = await street.ben.page().watch();
    for (const page of [home, street.ben.page()]) {
      await street.until(() => street.ben.visits.running === 1, 'the visit', 90_000);
      await street.sleep(1000);
      const startedAt = street.scheduler.now;
      await page.open(id);
      assert.ok(street.scheduler.now - startedAt < 300, `it took ${street.scheduler.now - startedAt} ms`);
      const { guest } = page.shed.describe().options;
      assert.deepEqual([street.ben.visits.running, guest, page.shed.pending.length], [0, false, 1]);
      if (page === home) await page.run(() => page.shed.close());
    }
    const ann = await street.ann.page().open();
    await street.until(() => votersOf(ann).length === 2 && home.waiting === 0, 'the vote of the page');
  },

  async deletedMeanwhile(street) {
    const home = await street.ben.page().watch();
    const deletions: ((id: GroupId) => Promise<void>)[] = [
      (id) => home.run(({ forgetGroup }) => forgetGroup(id)),
      (id) => home.run(({ signOut }) => signOut({ id, discard: true })),
    ];
    for (const remove of deletions) {
      const id = await strand(street);
      await street.until(() => street.ben.visits.running === 1, 'the visit', 90_000);
      await remove(id);
      await street.sleep(90_000);
      assert.deepEqual([home.list, await home.run(({ listGroups }) => listGroups())], [[], []]);
    }
  },

  async cached(street) {
    await strand(street);
    const home = await street.ben.page().watch();
    await street.until(() => street.ben.visits.running === 1, 'the visit');
    await street.sleep(1000);
    await home.run(() => home.window.emit('pagehide', { persisted: true }));
    await street.sleep(60_000);
    assert.equal(street.ben.profile.locks.held, 0);
    const ann = await street.ann.page().open();
    await home.run(() => home.window.emit('pageshow', { persisted: true }));
    await street.until(() => ann.shed.state.includes('drill'), 'the change');
  },

  async otherAccount(street) {
    const { site = assert.fail(), ben } = street;
    const user = await strandAccount(street);
    ben.profile.user = 'eve';
    await watchAccount(street, ben);
    await street.sleep(60_000);
    assert.ok(ben.visits.startedAt.length > 0);
    assert.deepEqual(textsOf(await site.read()), []);
    ben.profile.user = 'ben';
    await street.sleep(90_000);
    assert.deepEqual((await site.read()).items, [{ text: 'drill', by: user }]);
  },

  async evictedDevice(street) {
    const { site = assert.fail(), ben } = street;
    await strandAccount(street);
    for (let i = 0; i < tableLimits.devicesOfUser; i++) {
      const device = new Neighbour(street, `device ${i}`);
      device.profile.user = 'ben';
      const [tab] = await openAccount(street, device);
      await tab.close();
    }
    await watchAccount(street, ben);
    await street.sleep(60_000);
    assert.ok(ben.visits.startedAt.length > 0);
    assert.deepEqual(textsOf(await site.read()), []);
    await openAccount(street, ben);
    await street.until(async () => textsOf(await site.read()).includes('drill'), 'the change');
  },

  removedAndInvited: (street) => removeAndInvite(street, 60_000),
  removedAndInvitedAtOnce: (street) => removeAndInvite(street, null),

  async removedUser(street) {
    const [ann, ben = assert.fail()] = await street.meet(street.ben);
    const user = ben.shed.me?.id ?? assert.fail();
    await ben.close();
    await street.ben.submitOffline(ann.shed.id, ['drill']);
    await ann.run(() => ann.shed.users.remove(user));
    const home = await street.ben.page().watch();
    await street.sleep(120_000);
    assert.deepEqual([ann.shed.state, ann.shed.users.list.length, home.waiting], [['ladder'], 1, 1]);
    // The attempts back off, as for a group that cannot be reached.
    assert.ok(street.ben.visits.startedAt.length <= 7);
    const tab = await home.open(ann.shed.id);
    await street.until(() => tab.shed.status().stopped?.code === 'REMOVED', 'the removal');
    await tab.close();
    const { length } = street.ben.visits.startedAt;
    await street.ben.page().watch();
    await street.sleep(120_000);
    assert.equal(street.ben.visits.startedAt.length, length);
  },
};
