/** Scripted runs in which the result of `authorize` changes for an open page. They need a seed that has accounts. */
import { RaftError } from '../../../src/errors.ts';
import type { Accounts } from '../model/accounts.ts';
import type { Page } from '../page.ts';
import { type Scenario, waitFor } from './scenarios.ts';
import type { Stage } from '../stage.ts';
import { disconnect } from '../steps/account-steps.ts';

interface Cast {
  readonly accounts: Accounts;
  readonly user: string;
  readonly page: Page;
}

/** Plays a scenario with the page of a new editor, which has direct links to another editor's. */
function withEditor(play: (stage: Stage, cast: Cast) => Promise<void>): Scenario {
  return async (stage, site) => {
    const { accounts } = site;
    if (accounts === null) throw new Error('this seed has no accounts');
    stage.open(site, await stage.newBrowser(true), site.nameLink);
    const user = accounts.register('editor');
    const browser = await stage.newBrowser(true);
    stage.signIn(browser, user);
    const page = stage.open(site, browser, site.nameLink);
    await waitFor(stage, 'the editor has joined', () => page.isHosted);
    await stage.scheduler.sleep(30_000);
    await play(stage, { accounts, user, page });
  };
}

async function expectRejected({ report }: Stage, page: Page): Promise<void> {
  if (!((await page.write()) instanceof RaftError)) report.fail('rights', `${page.name} can still write`);
}

const demoteAndDisconnect = withEditor(async (stage, { accounts, user, page }) => {
  accounts.authorizeAs(user, 'reader', stage.scheduler.now);
  await disconnect(stage, page.site, user);
  await expectRejected(stage, page);
});

const demoteAndExpire = withEditor(async (stage, { accounts, user, page }) => {
  const { scheduler } = stage;
  accounts.expiry = { afterMs: 90_000, until: Infinity };
  await disconnect(stage, page.site, user);
  await page.write();
  accounts.authorizeAs(user, 'reader', scheduler.now);
  await scheduler.sleep(91_000);
  await expectRejected(stage, page);
});

const writeThroughPeer = withEditor(async (stage, { accounts, user, page }) => {
  const { scheduler, report } = stage;
  accounts.refused.add(user);
  await disconnect(stage, page.site, user);
  const writing = page.write();
  await scheduler.sleep(20_000);
  if (page.group?.pending.length !== 1) report.fail('rights', 'a refused user writes through another page');
  accounts.refused.delete(user);
  if ((await writing) instanceof RaftError) report.fail('liveness', 'the write fails although the user is back');
});

const openSecondTab = withEditor(async (stage, { accounts, page }) => {
  stage.signIn(page.browser, accounts.register('reader'));
  const second = stage.open(page.site, page.browser, null);
  await waitFor(stage, 'both tabs stop', () =>
    [page, second].every(({ waitsFor }) => waitsFor.includes('NOT_ALLOWED')),
  );
});

/** By name. */
export const linkScenarios: Readonly<Record<string, Scenario>> = {
  "G1 the next user's secondary tab is refused, and the previous user's tab stops": openSecondTab,
  'G2 G4 a demotion applies after `disconnect`, before the next command': demoteAndDisconnect,
  'G3 a refused user cannot write through another page': writeThroughPeer,
  'G4 a demotion applies when the authorization expires': demoteAndExpire,
};
