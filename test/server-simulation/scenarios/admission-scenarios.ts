/** Scripted runs in which an account loses its access for a while. They need a seed with accounts and an outbox. */
import { RaftError } from '../../../src/errors.ts';
import { idsIn } from '../application.ts';
import type { Page } from '../page.ts';
import { type Scenario, waitFor } from './scenarios.ts';
import type { Site } from '../site.ts';
import type { Stage } from '../stage.ts';
import { readmit, remove } from '../steps/account-steps.ts';

/** Opens the group as a new user, and returns a function that removes that user. */
async function newUser(stage: Stage, site: Site, role: 'reader' | 'editor'): Promise<[Page, () => void]> {
  const { accounts } = site;
  if (accounts === null || !site.plan.hasOutbox) throw new Error('this seed has no accounts, or no outbox');
  const user = accounts.register(role);
  const browser = await stage.newBrowser();
  stage.signIn(browser, user);
  const page = stage.open(site, browser, site.nameLink);
  await waitFor(stage, 'the user has joined', () => page.group !== null);
  await stage.scheduler.sleep(10_000);
  return [page, () => remove(stage, site, accounts, user)];
}

/** Two tabs queue a command each while their browser is offline, and their user is removed and readmitted. */
function queueAndReturn(tabs: 'closed' | 'open' | 'stopped'): Scenario {
  return async (stage, site) => {
    const { scheduler, report } = stage;
    const [first, removeUser] = await newUser(stage, site, 'editor');
    const { browser } = first;
    const pages = [first, stage.open(site, browser, site.nameLink)];
    await scheduler.sleep(3000);
    browser.computer.offlineUntil = scheduler.now + 40_000;
    await scheduler.sleep(20_000);
    const earlier = site.ledger.proposals;
    for (const page of pages) void page.write();
    await scheduler.sleep(1000);
    if (tabs === 'closed') for (const page of pages) stage.close(page);
    removeUser();
    await scheduler.sleep(tabs === 'stopped' ? 40_000 : 10_000);
    readmit(stage, site);
    await scheduler.sleep(9000);
    const returned = stage.open(site, browser, site.nameLink);
    await waitFor(stage, 'the user has returned', () => returned.isHosted);
    await scheduler.sleep(10_000);
    if (pages.some(({ waitsFor }) => waitsFor.includes('invite')))
      report.fail('no-silent-failure', 'an account is told to use an invite');
    await returned.write();
    const added = returned.group && idsIn(returned.group.state).filter((id) => id > earlier);
    if (String(added) !== String(earlier + 3))
      report.fail('rights', `the readmitted user has written ${String(added)}`);
  };
}

const learnOfRemoval: Scenario = async (stage, site) => {
  const { scheduler, report } = stage;
  for (const kind of ['reader', 'editor', 'only editor'] as const) {
    if (kind === 'only editor') for (const page of stage.pagesOf(site)) stage.close(page, 'leaves');
    const [{ group, isVoter }, removeUser] = await newUser(stage, site, kind === 'reader' ? kind : 'editor');
    const removals = report.counts['account removed'];
    removeUser();
    while (report.counts['account removed'] === removals) await scheduler.sleep(10);
    // A voter first takes part in its own demotion (P17).
    await scheduler.sleep(isVoter ? 900 : 400);
    const message = group?.status().stopped?.message ?? 'nothing';
    if (!message.includes('readmits')) report.fail('no-silent-failure', `the removed ${kind} reports ${message}`);
  }
};

/** `authorize` cannot decide while a user reloads, and while a newcomer arrives. */
function withOutage(outage: 'not now' | 'timeout'): Scenario {
  return async (stage, site) => {
    const { scheduler, report } = stage;
    const [{ browser }] = await newUser(stage, site, 'editor');
    for (const page of stage.pagesOf(site)) stage.close(page, 'leaves');
    stage.authorizeOutage = outage;
    const stored = stage.open(site, browser, site.nameLink);
    const newcomer = stage.open(site, await stage.newBrowser(), site.nameLink);
    await scheduler.sleep(40_000);
    for (const reason of [stored.group?.status().noLeader, newcomer.waitsFor]) {
      if (!reason?.includes('temporarily unavailable')) report.fail('no-silent-failure', `a page reports ${reason}`);
    }
    if (newcomer.group !== null) report.fail('rights', 'a newcomer was admitted');
    const writing = stored.write();
    stage.authorizeOutage = null;
    await waitFor(stage, 'both pages have joined', () => stored.isHosted && newcomer.isHosted);
    if ((await writing) instanceof RaftError) report.fail('liveness', 'the queued command has failed');
  };
}

/** By name. */
export const admissionScenarios: Readonly<Record<string, Scenario>> = {
  'P30 a readmission does not send the outboxes of closed tabs': queueAndReturn('closed'),
  'P30 a readmission does not send the commands of tabs that were offline throughout': queueAndReturn('open'),
  'P30 a readmission does not send the commands that have failed with the removal': queueAndReturn('stopped'),
  "a removed user's page stops at once": learnOfRemoval,
  'pages wait and retry while `authorize` returns `notNow`': withOutage('not now'),
  'pages wait and retry while `authorize` times out': withOutage('timeout'),
};
