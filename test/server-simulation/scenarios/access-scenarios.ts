/** Scripted runs in which a browser has missed a removal, a readmission or a promotion. */
import type { Cause } from '../../../src/group/cause.ts';
import type { Group } from '../../../src/group/group.ts';
import type { Host } from '../../../src/host/host.ts';
import { signalingOf } from '../../../src/identity/invite.ts';
import { defineMachine } from '../../../src/machine/define/reducer.ts';
import type { Browser } from '../browser.ts';
import { inTab, type Route } from './network-scenarios.ts';
import type { Scenario } from './scenarios.ts';
import type { Stage } from '../stage.ts';

const guardedCounter = defineMachine({
  name: 'guarded counter',
  initial: 0,
  may: 'editor',
  apply: (sum, add: number) => ({ state: sum + add, result: 0 }),
});

/** Returns a function that opens an access-controlled group in a new tab. Without an invite, it creates the group. */
const openerOf =
  ({ server }: Stage, route: Route) =>
  async (browser: Browser, invite: string | null) => {
    const process = browser.newTab();
    return inTab(process, async () => {
      const host = await browser.openHost(process);
      const address = route === 'WebRTC' ? server.address.replace(/#.*/, '') : signalingOf(server.address);
      const group = await (invite === null ? host.create(guardedCounter, address) : host.join(guardedCounter, invite));
      const close = (): Promise<void> => {
        group.close();
        return Promise.resolve();
      };
      return { process, group, close: () => inTab(process, close) };
    });
  };

/** The owner removes an editor at each stage of the editor's reconnect. Only the server can report the removal. */
const removeWhileConnecting: Scenario = async (stage) => {
  const { server, scheduler, report } = stage;
  for (const page of [...stage.pages]) stage.close(page, 'leaves');
  const open = openerOf(stage, 'a server');
  for (let delayMs = 0; delayMs <= 400; delayMs += 50) {
    const owners = await stage.newBrowser(true);
    const editors = await stage.newBrowser(true);
    owners.computer.latencyMs = server.computer.latencyMs = 2;
    editors.computer.latencyMs = 50;
    const owner = await open(owners, null);
    await scheduler.sleep(3000);
    const { invite } = owner.group;
    const before = await open(editors, invite);
    await scheduler.sleep(3000);
    await before.close();
    before.process.exit();
    await scheduler.sleep(3000);
    const { group } = await open(editors, invite);
    await scheduler.sleep(delayMs);
    const editor = owner.group.users.list.find(({ role }) => role === 'editor');
    if (editor === undefined) throw new Error('the editor has not joined');
    await inTab(owner.process, async () => {
      await owner.group.users.remove(editor.id);
      await owner.group.propose(1);
    });
    await owner.close();
    if (!(await scheduler.until(() => group.status().stopped?.code === 'REMOVED', 10_000)))
      report.fail('no-silent-failure', `a browser that was removed ${delayMs} ms after its reload is not notified`);
    if (group.state !== 0) report.fail('rights', 'a removed browser has received a later command');
  }
};

/**
 * Opens a group whose owner has removed an editor while that editor was offline.
 * @param visitMs how long the editor was online
 */
async function removeAbsentEditor(stage: Stage, route: Route, visitMs: number) {
  const { scheduler } = stage;
  for (const page of [...stage.pages]) stage.close(page, 'leaves');
  const open = openerOf(stage, route);
  const owners = await stage.newBrowser(true);
  const editors = await stage.newBrowser(true);
  const owner = await open(owners, null);
  await scheduler.sleep(5000);
  const { invite } = owner.group;
  const before = await open(editors, invite);
  await scheduler.sleep(visitMs);
  await before.close();
  await scheduler.sleep(3000);
  before.process.exit();
  const editor = owner.group.users.list.find(({ role }) => role === 'editor');
  if (editor === undefined) throw new Error('the editor has not joined');
  await inTab(owner.process, () => owner.group.users.remove(editor.id));
  await scheduler.sleep(3000);
  return { open, owner, reopenOwner: () => open(owners, invite), reopenEditor: () => open(editors, invite) };
}

async function expectRemoval(
  { scheduler, report }: Stage,
  group: Pick<Group<number, never, unknown>, 'status'>,
): Promise<void> {
  if (await scheduler.until(() => group.status().stopped?.code === 'REMOVED', 30_000)) return;
  report.fail('no-silent-failure', `a removed browser is not notified: ${group.status().noLeader}`);
}

/** The server cannot confirm a removal without a quorum, so it neither admits nor denies the removed browser. */
const returnWithoutQuorum =
  (visitMs: number): Scenario =>
  async (stage) => {
    const { server, scheduler, report } = stage;
    const { owner, reopenOwner, reopenEditor } = await removeAbsentEditor(stage, 'a server', visitMs);
    await inTab(owner.process, () => owner.group.members.transferLeadership(owner.group.memberId));
    owner.process.exit();
    await scheduler.sleep(10_000);
    const { group } = await reopenEditor();
    const expectCause = async (kind: Cause['kind']): Promise<void> => {
      await scheduler.sleep(20_000);
      const { cause } = group.status();
      if (cause?.kind !== kind) report.fail('no-silent-failure', `the cause is ${cause?.kind}, not ${kind}`);
    };
    await expectCause('not-admitted');
    server.run?.process.exit();
    server.trouble(0);
    await expectCause('server-unreachable');
    await server.untilServing();
    await expectCause('not-admitted');
    await reopenOwner();
    await expectRemoval(stage, group);
  };

/** The only member that can deny the removed browser has joined while that browser was offline. */
const meetUnknownMember =
  (first: 'removed browser' | 'member'): Scenario =>
  async (stage) => {
    const { scheduler } = stage;
    const { open, owner, reopenEditor } = await removeAbsentEditor(stage, 'WebRTC', 10_000);
    const newcomers = await stage.newBrowser(true);
    const { invite } = owner.group;
    const newcomer = await open(newcomers, invite);
    await scheduler.sleep(10_000);
    await inTab(owner.process, () => owner.group.members.transferLeadership(newcomer.group.memberId));
    await owner.close();
    await scheduler.sleep(5000);
    if (first === 'removed browser') await newcomer.close();
    await scheduler.sleep(5000);
    const { group } = await reopenEditor();
    await scheduler.sleep(5000);
    if (first === 'removed browser') await open(newcomers, invite);
    await expectRemoval(stage, group);
  };

/**
 * A browser returns with a stale store, in which its only peer is removed or a reader. That peer has since become an
 * editor and the only voter. The browser cannot tell it from a user who forges a log, so it must wait.
 */
const distrustOnlyPeer =
  (listedAs: 'removed' | 'reader', remedy: 'a trusted member' | 'forgetGroup'): Scenario =>
  async (stage) => {
    const { scheduler, report } = stage;
    for (const page of [...stage.pages]) stage.close(page, 'leaves');
    const open = openerOf(stage, 'WebRTC');
    const owners = await stage.newBrowser(true);
    const stales = await stage.newBrowser(true);
    const peers = await stage.newBrowser(true);
    const inNewTab = (browser: Browser, action: (host: Host) => Promise<void>): Promise<void> => {
      const tab = browser.newTab();
      return inTab(tab, async () => action(await browser.openHost(tab)));
    };
    const owner = await open(owners, null);
    const { id, invite, users, invites } = owner.group;
    const before = await open(stales, invite);
    let peer = await open(peers, invite);
    await scheduler.sleep(10_000);
    const user = peer.group.me?.id;
    if (user === undefined) throw new Error('the peer has not joined');
    await inTab(owner.process, () => (listedAs === 'removed' ? users.remove(user) : users.setRole(user, 'reader')));
    await scheduler.sleep(5000);
    await before.close();
    await scheduler.sleep(5000);
    await inNewTab(stales, (host) => host.internals().groups.platform.database.updateGroup(id, { isCopy: true }));
    if (listedAs === 'reader') await inTab(owner.process, () => users.setRole(user, 'editor'));
    else peer = await open(peers, await inTab(owner.process, () => invites.create({ role: 'editor' })));
    await scheduler.sleep(10_000);
    const { process, group } = peer;
    await inTab(owner.process, () => owner.group.members.transferLeadership(group.memberId));
    await owner.close();
    await scheduler.sleep(5000);

    let stale = await open(stales, invite);
    await scheduler.sleep(5000);
    await inTab(process, () => group.propose(1));
    for (let second = 0; second < 100; second++) {
      const { cause } = stale.group.status();
      if (cause?.kind !== 'stale-data')
        report.fail('no-silent-failure', `the cause is ${cause?.kind} after ${second} s`);
      await scheduler.sleep(1000);
    }
    if (stale.group.state !== 0) report.fail('rights', 'a browser has accepted the log of a user whom it distrusts');

    if (remedy === 'a trusted member') await open(owners, invite);
    else {
      await stale.close();
      await scheduler.sleep(1000);
      await inNewTab(stales, (host) => host.forget(id));
      stale = await open(stales, invite);
    }
    if (!(await scheduler.until(() => stale.group.status().phase === 'running', 60_000)))
      report.fail('liveness', `the browser has not rejoined: ${stale.group.status().noLeader}`);
    await inTab(stale.process, () => stale.group.propose(1));
    if (stale.group.state !== 2) report.fail('durability', `the state is ${stale.group.state}, not 2`);
  };

/** By name. */
export const accessScenarios: Readonly<Record<string, Scenario>> = Object.fromEntries([
  ['a browser that is removed while it connects learns of its removal', removeWhileConnecting],
  ['a removed browser accepts the denial of an unknown member that is online first', meetUnknownMember('member')],
  [
    'a removed browser accepts the denial of an unknown member that arrives later',
    meetUnknownMember('removed browser'),
  ],
  ['a removed browser does not report a server without a quorum as unreachable', returnWithoutQuorum(70_000)],
  ['a removed browser does not mistake a server without a quorum for an offline browser', returnWithoutQuorum(10_000)],
  ...(['removed', 'reader'] as const).flatMap((listedAs) =>
    (['a trusted member', 'forgetGroup'] as const).map((remedy): [string, Scenario] => [
      `a browser whose stale store lists its only peer as ${listedAs} reports stale data, and rejoins through ${remedy}`,
      distrustOnlyPeer(listedAs, remedy),
    ]),
  ),
]);
