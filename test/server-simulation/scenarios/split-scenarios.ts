/** Scripted runs in which access control is enabled while a server or a browser is cut off (P14, P15). */
import { isDeepStrictEqual } from 'node:util';
import type { RaftErrorCode } from '../../../src/errors.ts';
import { signalingOf } from '../../../src/identity/invite.ts';
import { defineMachine } from '../../../src/machine/define/reducer.ts';
import type { Browser } from '../browser.ts';
import { inTab } from './network-scenarios.ts';
import { type Scenario, waitFor } from './scenarios.ts';
import type { Stage } from '../stage.ts';

const rules = {
  name: 'notes',
  initial: [] as readonly string[],
  apply: (notes: readonly string[], note: string) => ({ state: [...notes, note], result: 0 }),
};
const unguarded = defineMachine(rules);
const guarded = defineMachine({ ...rules, version: 2, may: 'editor', previous: unguarded });

/** Opens the group in a new tab. Without an invite, it creates the group. */
async function open(stage: Stage, browser: Browser, machine: typeof unguarded, invite: string | null) {
  const { server, scheduler, report } = stage;
  const process = browser.newTab();
  const reports = new Set<RaftErrorCode>();
  const group = await inTab(process, async () => {
    const host = await browser.openHost(process);
    const opened = await (invite === null
      ? host.create(machine, signalingOf(server.address))
      : host.join(machine, invite));
    opened.on('conflict', ({ code }) => reports.add(code));
    opened.on('stopped', ({ code }) => reports.add(code));
    return opened;
  });
  await scheduler.sleep(3000);
  return {
    process,
    group,
    reports,
    write: (note: string) => inTab(process, () => group.propose(note)),
    async upgrade(): Promise<void> {
      await inTab(process, () => group.upgrade({ timeoutMs: 60_000 }));
      await waitFor(stage, 'access control is enabled', () => group.me !== null);
    },
    async close(): Promise<void> {
      process.later(() => group.close());
      await scheduler.sleep(1000);
      process.exit();
    },
    expectNotes(...notes: readonly string[]): void {
      if (!isDeepStrictEqual(group.state, notes))
        report.fail('durability', `${browser.name} has [${group.state.join()}], not [${notes.join()}]`);
    },
  };
}

type Upgraded = 'both sides' | "only the server's side";

/** Founds a group that its second browser recovers while the server is down. All tabs are closed afterwards. */
async function recoverWithoutServer(stage: Stage, upgraded: Upgraded) {
  const { server, scheduler } = stage;
  for (const page of [...stage.pages]) stage.close(page, 'leaves');
  const owners = await stage.newBrowser(true);
  const recoverers = await stage.newBrowser(true);
  const founder = await open(stage, owners, unguarded, null);
  const { id, invite } = founder.group;
  const before = await open(stage, recoverers, unguarded, invite);
  await founder.write('shared');
  await founder.close();
  await scheduler.sleep(5000);
  server.trouble(0);
  await server.whileDown(async () => {
    await scheduler.sleep(6000);
    await inTab(before.process, () => before.group.recover({ acceptDataLoss: true }));
    await before.close();
    // Up to 1.0.0-rc.3, every writer could add roles.
    const record = recoverers.stores.groups.get(id);
    if (record && upgraded === 'both sides') recoverers.stores.groups.set(id, { ...record, isCreator: true });
    const alone = await open(stage, recoverers, guarded, invite);
    if (upgraded === 'both sides') await alone.upgrade();
    await alone.write('recovered');
    await alone.close();
  });
  return { id, invite, owners, recoverers };
}

const split =
  (upgraded: Upgraded, user: 'listed' | 'removed'): Scenario =>
  async (stage) => {
    const { server, scheduler, report } = stage;
    const { id, invite, owners, recoverers } = await recoverWithoutServer(stage, upgraded);
    const owner = await open(stage, owners, guarded, invite);
    await owner.upgrade();
    const { users } = owner.group;
    const editor = users.list.find(({ role }) => role === 'editor');
    if (editor === undefined) throw new Error('the recovering user is not listed');
    if (user === 'removed') await inTab(owner.process, () => users.remove(editor.id));
    await owner.write('guarded');

    const recoverer = await open(stage, recoverers, guarded, invite);
    // A side with access control ignores the claims of a browser that it does not list.
    if (upgraded !== 'both sides')
      await waitFor(stage, 'the recovered side reports the conflict', () => recoverer.reports.has('RECOVERED_TWICE'));
    if (user === 'listed')
      await waitFor(stage, 'the owner reports the conflict', () => owner.reports.has('RECOVERED_TWICE'));
    const isLogged = (): boolean => server.advice.get(`conflict of group ${id}`)?.includes('forgetGroup') === true;
    await waitFor(stage, 'the server logs the conflict and its remedy', isLogged);
    await owner.write('later');
    await recoverer.write('apart');
    await scheduler.sleep(20_000);
    owner.expectNotes('shared', 'guarded', 'later');
    recoverer.expectNotes('shared', 'recovered', 'apart');
    if (user === 'removed' && owner.reports.size > 0) report.fail('rights', 'a removed user has disturbed the owner');
    if (recoverer.group.status().server?.isHosted !== false || owner.group.status().server?.isHosted !== true)
      report.fail('no-silent-failure', '`isHosted` does not tell the sides apart');

    // The documented remedy. The owner leaves first, so that the data comes from the server.
    await owner.close();
    await recoverer.close();
    const tab = recoverers.newTab();
    await inTab(tab, async () => (await recoverers.openHost(tab)).forget(id));
    const back = await open(stage, recoverers, guarded, invite);
    if (user === 'removed') {
      await waitFor(stage, 'the removed user is refused', () => back.reports.has('INVITE_ENDED'));
      back.expectNotes();
    } else {
      await back.write('rejoined');
      back.expectNotes('shared', 'guarded', 'later', 'rejoined');
    }
  };

const missedUpgrade: Scenario = async (stage) => {
  const { server } = stage;
  for (const page of [...stage.pages]) stage.close(page, 'leaves');
  const creators = await stage.newBrowser(true);
  const founder = await open(stage, creators, unguarded, null);
  await founder.write('shared');
  const { invite } = founder.group;
  await founder.close();
  const owner = await open(stage, creators, guarded, invite);
  await stage.scheduler.sleep(20_000);
  const { leader } = owner.group.status().member;
  server.trouble(0);
  server.serving?.terminate();
  await stage.scheduler.sleep(3000);
  await server.whileDown(async () => {
    await owner.upgrade();
    const { invites } = owner.group;
    for (const { id } of invites.list) await inTab(owner.process, () => invites.revoke(id));
  });
  await stage.scheduler.sleep(20_000);
  const hasRejoined = (): boolean => owner.group.status().member.leader === leader;
  await waitFor(stage, 'the server leads again', hasRejoined);
};

const recoveries = Object.fromEntries(
  (['both sides', "only the server's side"] as const).flatMap((upgraded) =>
    (['listed', 'removed'] as const).map((user): [string, Scenario] => [
      `P14 a ${user} user's missed recovery is reported and overwrites nothing, with access control on ${upgraded}`,
      split(upgraded, user),
    ]),
  ),
);

/** By name. */
export const splitScenarios: Readonly<Record<string, Scenario>> = {
  ...recoveries,
  'P15 a server that has missed the upgrade to access control rejoins after its link was revoked': missedUpgrade,
};
