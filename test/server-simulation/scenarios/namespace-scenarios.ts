/**
 * Scripted runs in which a backend's group expires, and a browser brings it back. They need a seed that has accounts.
 */
import type { GroupId } from '../../../src/ids.ts';
import { machineOf } from '../application.ts';
import { readInBackend, writeInBackend } from '../backend-requests.ts';
import { type Scenario, waitFor } from './scenarios.ts';
import type { Site } from '../site.ts';
import type { Stage } from '../stage.ts';
import { openAs, remove } from '../steps/account-steps.ts';
import { loseDisk } from '../steps/operator-steps.ts';

async function listGroups({ server }: Stage): Promise<string> {
  const listed = await server.serving?.command((operations) => operations.groups());
  return listed === undefined || listed instanceof Error ? 'unknown' : listed.map(({ id }) => id).join();
}

/** Lets every group expire. No page may be connected. */
async function expire(stage: Stage, site: Site): Promise<void> {
  const { server, scheduler, report } = stage;
  await server.setExpiry(5000);
  for (let checks = 0; (await listGroups(stage)) !== ''; checks++) {
    if (checks === 60) report.fail('liveness', `${site.name} does not expire`);
    await scheduler.sleep(3000);
  }
  await server.setExpiry(null);
  stage.watches.get(site)?.expect('lost');
  site.expire();
}

/** A request handler opens the namespace in order to render a page. Resolves with the id of the group. */
async function render({ server, report }: Stage, { plan }: Site): Promise<GroupId | Error | undefined> {
  const machine = machineOf(plan, { version: 1, fault: null }, report);
  return server.serving?.request(async (backend) => {
    const group = await backend.open({ name: plan.serverName, machine, timeoutMs: 60_000 });
    group.close();
    return group.id;
  });
}

const createSuccessor: Scenario = async (stage, site) => {
  const id = await render(stage, site);
  if (typeof id !== 'string' || id === site.id) stage.report.fail('liveness', `\`open\` has returned ${String(id)}`);
  await stage.scheduler.sleep(5000);
};

async function expectRemoved(stage: Stage, site: Site, user: string): Promise<void> {
  await openAs(stage, site, user);
  const page = stage.pagesOf(site).at(-1);
  await waitFor(stage, 'the removed user is refused', () => page?.waitsFor.startsWith('REMOVED') === true);
  if (page !== undefined) stage.close(page, 'leaves');
}

/**
 * @param tab whether the editor's tab is closed during the expiry, or stays open without a network
 * @param meanwhile what happens before the editor returns
 */
function returnAfterExpiry(tab: 'closed' | 'asleep', ...meanwhile: readonly Scenario[]): Scenario {
  return async (stage, site) => {
    const { scheduler, report } = stage;
    const { accounts } = site;
    const [, editor] = stage.pagesOf(site);
    if (accounts === null || editor === undefined) throw new Error('this seed has no accounts');
    await scheduler.sleep(5000);
    for (const page of stage.pagesOf(site)) if (page !== editor) stage.close(page, 'leaves');
    await editor.write();
    const before = await readInBackend(stage, site);
    if (tab === 'closed') stage.close(editor, 'leaves');
    else editor.browser.computer.offlineUntil = scheduler.now + 400_000;
    // Only the server knows of this removal.
    const removed = accounts.register('editor');
    remove(stage, site, accounts, removed);
    await scheduler.sleep(10_000);
    await expire(stage, site);
    for (const step of meanwhile) await step(stage, site);
    await expectRemoved(stage, site, removed);

    editor.browser.computer.offlineUntil = 0;
    const page = tab === 'closed' ? stage.reopen(site, editor.browser) : editor;
    await waitFor(stage, 'the editor connects', () => page.group?.status().signaling === 'connected');
    await scheduler.sleep(3000);
    const opened = await render(stage, site);
    if (opened !== site.id) report.fail('one-name', `while a browser connects, \`open\` returns ${String(opened)}`);
    const isBack = (): boolean =>
      stage.pagesOf(site).some((each) => each.isHosted && each.group?.status().quorum.reached);
    await waitFor(stage, 'the editor is back', isBack);
    const after = await readInBackend(stage, site);
    if (before === null || before.join() !== after?.join()) report.fail('durability', 'the expiry has lost writes');
    if ((await writeInBackend(stage, site)) !== true) report.fail('liveness', 'the backend cannot write');
    await expectRemoved(stage, site, removed);
    if ((await listGroups(stage)) !== site.id) report.fail('one-name', 'the name has another group');
  };
}

/** The simulated database of several processes cannot be lost. */
const loseDirectory: Scenario = async (stage) => {
  if (stage.server.database === null) await loseDisk(stage);
};

/** By name. */
export const namespaceScenarios: Readonly<Record<string, Scenario>> = {
  "O2 a tab that wakes brings an expired group back as the backend's": returnAfterExpiry('asleep'),
  'O3 an unused successor gives way to the expired group': returnAfterExpiry('closed', createSuccessor),
  'O1 an expired group returns after its successor has expired and the disk was lost': returnAfterExpiry(
    'closed',
    createSuccessor,
    expire,
    loseDirectory,
  ),
};
