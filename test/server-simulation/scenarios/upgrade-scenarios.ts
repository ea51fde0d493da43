/** Scripted runs in which a backend upgrades its group while an old tab votes. They need a seed that has accounts. */
import { RaftError } from '../../../src/errors.ts';
import { handle, writeInBackend } from '../backend-requests.ts';
import { type Scenario, waitFor } from './scenarios.ts';

function upgradeWhileOldTab(behaviour: 'follows' | 'leads' | 'is frozen'): Scenario {
  return async (stage, site) => {
    const { scheduler, report, server } = stage;
    const [old, ...others] = stage.pagesOf(site);
    const group = old?.group;
    if (!group) throw new Error('the group was not founded');
    for (const page of others) stage.close(page, 'leaves');
    // The user ignores the request to reload.
    stage.pages.delete(old);
    await scheduler.sleep(12_000);
    await old.write();
    const votes = (): boolean => group.status().member.members.some(({ isSelf, kind }) => isSelf && kind === 'voter');
    await waitFor(stage, 'the old tab votes', votes);
    if (behaviour === 'is frozen') old.process.stall(20_000);
    if (behaviour === 'leads') {
      const result = await old.call(({ members, memberId }) => members.transferLeadership(memberId));
      if (result instanceof RaftError) throw result;
    }

    site.deployed = 2;
    const isUpgraded = await handle(stage, site, (backend) => backend.upgrade().then(() => true));
    if (isUpgraded !== true) report.fail('liveness', 'the backend cannot upgrade');
    if ((await writeInBackend(stage, site)) !== true) report.fail('liveness', 'the backend cannot write');
    await waitFor(stage, 'the old tab halts', () => group.status().member.halted?.code === 'UPGRADE_REQUIRED');

    server.trouble(0);
    await server.whileDown(() => Promise.resolve());
    const browser = await stage.newBrowser();
    stage.signIn(browser, site.accounts?.register('editor') ?? '');
    const page = stage.open(site, browser, site.nameLink);
    await waitFor(stage, 'a new tab has joined', () => page.isHosted);
    if ((await page.write()) instanceof RaftError) report.fail('liveness', 'a new tab cannot write');
  };
}

/** By name. */
export const upgradeScenarios: Readonly<Record<string, Scenario>> = {
  'U4 a backend upgrades while an old tab votes': upgradeWhileOldTab('follows'),
  'U4 a backend upgrades while an old tab leads': upgradeWhileOldTab('leads'),
  'U4 a backend upgrades while an old tab is frozen': upgradeWhileOldTab('is frozen'),
};
