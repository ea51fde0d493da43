/** What pages say and do when their releases cannot share a group. */
import assert from 'node:assert/strict';
import type { SimServer } from '../../../server-simulation/server.ts';
import { backupEveryMs, type Site } from './site.ts';
import type { Build, Tab } from './tab.ts';

const mustReload = /another tab or device must reload/i;
const needsUpdate = /this page needs an update/;
const recovery = /\[Continue /;
const anyMismatch = /must reload|needs an update|must be updated/;

const voters = ({ group }: Tab): number => group.members.list.filter(({ kind }) => kind === 'voter').length;
const logOf = (server: SimServer): string => [...server.advice.values()].join('\n');

/** Two voters of one build, with the text `a`. The first leads. */
async function pair(site: Site, build: Build): Promise<readonly [Tab, Tab]> {
  const ann = await site.open(build);
  const ben = await site.open(build, { invite: ann.group.invite });
  await ann.add('a');
  await site.until(ben, () => voters(ben) === 2 && ben.texts === 'a');
  // With roles, only an owner is offered a recovery.
  if (site.hasRoles) await ann.run(({ users }) => users.setRole(ben.group.me?.id ?? assert.fail(), 'owner'));
  await site.scheduler.sleep(2000);
  return [ann, ben];
}

async function agree(site: Site, texts: string, ...tabs: Tab[]): Promise<void> {
  for (const tab of tabs) await site.until(tab, () => tab.isOpen && tab.texts === texts && tab.state === 'saved');
  for (const tab of tabs) await site.until(tab, () => !tab.shows(anyMismatch));
}

/** Ann's page of rc.2 continues alone, and Ben's has reloaded into today's code. */
async function halfUpdated(site: Site): Promise<readonly [Tab, Tab]> {
  const [ann, before] = await pair(site, 'rc.2');
  const ben = before.restart('today');
  await site.until(ben, () => ben.isOpen && ben.cause === 'peer-outdated', 10_000);
  return [ann, ben];
}

async function meetInRoom(site: Site, first: Build, second: Build): Promise<void> {
  const visit = { room: 'kitchen' };
  const ann = await site.open(first, visit);
  await ann.add('a');
  const ben = site.load(second, visit);
  await site.stays(ben, () => !ben.isOpen && ann.group.status().conflicts.length === 0);
  assert.match((first === 'today' ? ann : ben).words, mustReload);

  const tabs = first === 'today' ? [ann, ben.restart('today')] : [ann.restart('today'), ben];
  await agree(site, 'a', ...tabs);
  assert.equal(tabs[0]?.group.id, tabs[1]?.group.id);
}

/** A hosted group whose only voter is Ann, while she goes back to rc.2. Ben's page cannot reach hers. */
async function hostedWithOldVoter(site: Site) {
  site.isShared = true;
  const server = await site.host(false);
  const before = await site.open('today');
  await before.add('a');
  const visit = { invite: before.group.invite, lacksWebRtc: true };
  const guest = await site.open('today', visit);
  await site.until(guest, () => guest.group.status().server?.isHosted === true && guest.texts === 'a');
  await guest.close();
  await site.scheduler.sleep(10_000);
  // A server that shuts down hands the group over.
  server.run?.terminate();
  await site.until(before, () => before.group.status().member.role === 'leader' && voters(before) === 1);
  const ann = before.restart('rc.2');
  await site.until(ann, () => ann.isOpen);
  await ann.add('b');
  await server.untilServing();
  return { server, ann, ben: site.load('today', visit, guest.browser) };
}

type Stories = Readonly<Record<string, (site: Site) => Promise<void>>>;

export const stories: Stories = {
  async 'a voter that has reloaded asks the other to, offers no recovery, and loses nothing'(site) {
    const [ann, ben] = await halfUpdated(site);
    await ann.add('b');
    await ben.submit('c');
    await site.stays(ben, () => ben.cause === 'peer-outdated' && ben.shows(mustReload));
    assert.deepEqual([ben.texts, ben.hasShown(recovery), ben.updateChecks], ['a', false, 0]);
    await agree(site, 'a,b,c', ann.restart('today'), ben);
  },

  async 'the cause ends when the old page closes, and returns with it'(site) {
    const [ann, ben] = await halfUpdated(site);
    await ann.close();
    await site.until(ben, () => ben.cause === 'no-quorum' && ben.shows(recovery), 5000);
    assert.doesNotMatch(ben.words, anyMismatch);
    ann.restart('rc.2');
    await site.until(ben, () => ben.shows(mustReload) && !ben.shows(recovery), 10_000);
  },

  async 'a refused page still learns of a recovery'(site) {
    const [ann, before] = await pair(site, 'rc.2');
    ann.process.exit();
    const ben = before.restart('today');
    await site.until(ben, () => ben.cause === 'no-quorum');
    await ben.run((group) => group.recover({ acceptDataLoss: true }));
    const recovered = ben.restart('today');
    await site.until(recovered, () => recovered.isOpen);
    const returned = ann.restart('rc.2');
    await site.until(returned, () => returned.isOpen && returned.group.status().stopped?.code === 'RECOVERED');
  },

  async 'a page that works says that another must reload, and its changes count as saved'(site) {
    const ann = await site.open('today');
    const ben = site.load('rc.2', { invite: ann.group.invite });
    await site.until(ann, () => ann.shows(mustReload));
    await ann.add('a');
    await site.until(ann, () => ann.state === 'saved');
    assert.match(ann.words, /^All changes are saved \|/);
    assert.match(ann.group.status().problem ?? '', mustReload);
    assert.deepEqual([ann.cause, ben.isOpen], [undefined, false]);
    await agree(site, 'a', ben.restart('today'), ann);
  },

  async 'a reader of another release makes a page say nothing, and hides no recovery'(site) {
    const [ann, ben] = await pair(site, 'today');
    const invite = ann.group.readOnlyInvite;
    const readers = [await site.open('today', { invite }), await site.open('today', { invite })];
    await site.scheduler.sleep(2000);
    ann.process.exit();
    readers[0]?.restart('rc.2');
    readers[1]?.restart('future');
    await site.scheduler.sleep(60_000);
    const { refusals } = await ben.run((group) => group.diagnose());
    const sides = new Set(refusals.filter(({ reason }) => reason === 'version').map(({ by }) => by));
    assert.deepEqual(sides, new Set(['us', 'them']));
    await site.until(ben, () => ben.shows(recovery));
    assert.deepEqual([ben.hasShown(anyMismatch), ben.updateChecks], [false, 0]);
  },

  async 'a refused page that continues alone says that it needs an update, and looks for one'(site) {
    const [ann, before] = await pair(site, 'today');
    assert.equal(ann.updateChecks, 0);
    const ben = before.restart('future');
    await site.until(ann, () => ann.cause === 'page-outdated' && ann.updateChecks > 0, 10_000);
    await ann.add('b');
    await site.stays(ann, () => ann.state === 'problem' && ann.shows(needsUpdate));
    assert.match(ann.words, /does not offer now/);
    site.otherBuild = 'next';
    await site.until(ann, () => ann.words.includes('[Reload]'), 70_000);
    // A visible page that works leaves the reload to its user.
    await site.stays(ann, () => ann.reloads === 0);

    await ben.close();
    await site.until(ann, () => /^All changes are saved( \| Save a personal link[^|]*)?$/.test(ann.words), 5000);
    const checks = ann.updateChecks;
    await site.stays(ann, () => ann.updateChecks === checks);
  },

  async 'a refused page without a quorum offers no recovery, and reloads itself'(site) {
    const [before, ben] = await pair(site, 'today');
    const ann = before.restart('future');
    await site.until(ben, () => ben.cause === 'page-outdated', 15_000);
    await ben.submit('b');
    await site.stays(ben, () => ben.shows(needsUpdate) && !ben.shows(recovery) && ben.reloads === 0);
    site.otherBuild = 'next';
    await site.until(ben, () => ben.reloads === 1, 70_000);
    await agree(site, 'a,b', ben.restart('future'), ann);
  },

  async 'a refused newcomer says that it needs an update'(site) {
    const ann = await site.open('future');
    const ben = site.load('today', { invite: ann.group.invite });
    await site.until(ben, () => ben.cause === 'page-outdated' && ben.shows(needsUpdate), 10_000);
  },

  'a new page creates no second group in the room of an old one': (site) => meetInRoom(site, 'rc.2', 'today'),
  'an old page creates no second group in the room of a new one': (site) => meetInRoom(site, 'today', 'rc.2'),

  async 'an old page creates no second group in a room that only the server has'(site) {
    const server = await site.host();
    const ann = await site.open('today', { room: 'kitchen' });
    await ann.add('a');
    await site.until(ann, () => ann.group.status().server?.isHosted === true);
    await ann.close();
    await site.scheduler.sleep(30_000);
    const ben = site.load('rc.2', { room: 'kitchen' });
    await site.stays(ben, () => !ben.isOpen);
    assert.equal(server.groups.length, 1);
    assert.match(logOf(server), /too old, and are refused/);
    await agree(site, 'a', ben.restart('today'));
    await site.until(ben, () => logOf(server) === '', 2000);
  },

  async 'a page says that its server must be updated, and the operator is told'(site) {
    const server = await site.host();
    const before = await site.open('today');
    await site.until(before, () => before.group.status().server?.isHosted === true);
    const ann = before.restart('future');
    await site.until(ann, () => ann.cause === 'server-outdated', 15_000);
    await site.stays(ann, () => ann.shows(/the server must be updated/) && !ann.shows(recovery));
    assert.match(logOf(server), /Update the server/);
    assert.doesNotMatch(logOf(server), /--recover/);
  },

  async 'a page that works without its outdated server does not say that its changes are saved'(site) {
    await site.host();
    const ann = await site.open('future');
    await ann.add('a');
    await site.until(ann, () => ann.shows(/the server must be updated/), 15_000);
    assert.deepEqual([ann.state, ann.cause], ['problem', undefined]);
  },

  async 'a page that its server refuses says that it needs an update'(site) {
    await site.host();
    const before = await site.open('today');
    await site.until(before, () => before.group.status().server?.isHosted === true);
    const ann = before.restart('past');
    await site.until(ann, () => ann.cause === 'page-outdated' && ann.updateChecks > 0, 15_000);
    await site.stays(ann, () => ann.shows(needsUpdate) && !ann.shows(recovery));
  },

  async 'a page learns from its server that a voter must reload'(site) {
    const { server, ann, ben } = await hostedWithOldVoter(site);
    await site.until(ben, () => ben.cause === 'peer-outdated');
    await site.stays(ben, () => ben.shows(mustReload) && !ben.shows(recovery));
    assert.match(logOf(server), /must reload an updated page/);
    assert.doesNotMatch(logOf(server), /--recover/);

    await ann.close();
    await site.until(ben, () => ben.cause === 'no-quorum', 5000);
    await agree(site, 'a,b', ann.restart('today'), ben);
  },

  async "an operator's recovery names a refused page, and continues without it only if it is repeated"(site) {
    const { server, ann, ben } = await hostedWithOldVoter(site);
    await site.until(ben, () => ben.cause === 'peer-outdated');
    const recover = () => server.serving?.command((operations) => operations.recover({ id: ann.group.id }));
    const [device = ''] = ann.group.memberId.split('.');
    const first = await recover();
    assert(first instanceof Error && first.message.includes(device), String(first));
    assert.match(String(await recover()), /was recovered/);
  },

  async 'a server that has lost commands waits for the refused page that has them'(site) {
    site.isShared = true;
    const server = await site.host();
    const before = await site.open('today');
    await before.add('a');
    await site.until(before, () => before.group.status().server?.isHosted === true);
    await site.scheduler.sleep(2 * backupEveryMs);
    await before.add('b');
    await site.scheduler.sleep(1000);
    before.process.exit();
    server.replaceDisk();
    await server.restoreOffline();
    await server.untilServing();
    const ann = before.restart('rc.2');
    await site.until(ann, () => logOf(server).includes('too old, and are refused'));
    await site.stays(ann, () => !server.journal.some((line) => line.includes('has recovered')));
    const updated = ann.restart('today');
    await site.until(updated, () => updated.isOpen && updated.group.status().stopped?.code === 'RECOVERED');
    await agree(site, 'a,b', updated.restart('today'));
  },

  async 'a new tab takes the store from an old one, whose queued commands arrive when it closes'(site) {
    const old = await site.open('rc.2');
    await old.add('a');
    const tab = site.load('today', { invite: old.group.invite }, old.browser);
    await site.until(tab, () => tab.isOpen && tab.group.status().quorum.reached, 3000);
    await tab.add('b');
    await old.submit('c');
    await site.stays(tab, () => tab.group.status().quorum.reached && tab.shows(mustReload));
    assert(!tab.hasShown(recovery));
    await old.close();
    await site.until(tab, () => tab.texts === 'a,b,c', 3000);
    await agree(site, 'a,b,c', tab);
  },

  async 'a waiting tab takes the store that passes to an old tab, and leaves it to a new one'(site) {
    const first = await site.open('today');
    const visit = { invite: first.group.invite };
    site.load('rc.2', visit, first.browser);
    await site.scheduler.sleep(2000);
    const second = await site.open('today', visit, first.browser);
    const { memberId } = first.group;
    await site.stays(first, () => first.group.memberId === memberId);
    await first.close();
    await site.until(second, () => second.group.memberId === memberId, 3000);
    await second.add('a');
  },

  async 'an old secondary tab hides no recovery'(site) {
    const [ann, ben] = await pair(site, 'today');
    site.load('rc.2', { invite: ann.group.invite }, ben.browser);
    await site.until(ben, () => ben.shows(mustReload));
    ann.process.exit();
    await site.until(ben, () => ben.cause === 'no-quorum' && ben.shows(recovery));
  },

  async 'a refused tab leaves the store to the newer one'(site) {
    const tab = await site.open('today');
    const newer = await site.open('future', { invite: tab.group.invite }, tab.browser);
    await site.until(newer, () => newer.group.status().quorum.reached, 3000);
    await site.stays(newer, () => newer.group.status().quorum.reached && tab.cause === 'page-outdated');
  },
};

/** With roles, only an admitted member has the invite of a room. */
export const storiesWithoutRoles: Stories = {
  async 'a page that waits in the room of an old one offers its group after that has left'(site) {
    const visit = { room: 'kitchen' };
    const ann = await site.open('rc.2', visit);
    await ann.add('a');
    const ben = site.load('today', visit);
    await site.until(ben, () => ben.cause === 'peer-outdated');
    await ann.close();
    const cy = site.load('today', visit);
    await site.stays(cy, () => !cy.isOpen && !ben.isOpen);
    await agree(site, 'a', ann.restart('today'), ben, cy);
  },
};
