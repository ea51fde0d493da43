/** Scripted runs in which a server with accounts loses data. They need a seed that has accounts. */
import { RaftError } from '../../../src/errors.ts';
import { erasureScenarios } from './erasure-scenarios.ts';
import { type Scenario, waitFor } from './scenarios.ts';
import { openAs, readmit, remove } from '../steps/account-steps.ts';
import { loseDisk, restoreFile } from '../steps/operator-steps.ts';

/** The store is rolled back between a newcomer's sign-in and its first link. */
const loseSignIn: Scenario = async (stage, site) => {
  const { server, scheduler, report } = stage;
  await scheduler.sleep(5000);
  for (const page of stage.pagesOf(site)) stage.close(page, 'leaves');
  await scheduler.sleep(5000);
  server.copyStore();
  const signIns = report.counts['sign-in'];
  await openAs(stage, site, site.accounts?.register('editor') ?? '');
  while (report.counts['sign-in'] === signIns) await scheduler.sleep(1);
  await server.whileDown(() => Promise.resolve(server.storeCopy?.restore()));
  await waitFor(stage, 'the newcomer has joined', () => stage.pagesOf(site).some(({ isHosted }) => isHosted));
};

/** The server continues under a new member id, which the editors' pages do not know to be a server's. */
const rejoinAsEditors: Scenario = async (stage, site) => {
  await stage.scheduler.sleep(10_000);
  await restoreFile(stage, site, 'newest');
  await stage.scheduler.sleep(10_000);
  await waitFor(stage, 'every page reports `isHosted`', () => stage.pagesOf(site).every(({ isHosted }) => isHosted));
};

/** Every other member would reject that recovery (P24), and the owner's browser would continue alone. */
const recoverAsOwner: Scenario = async (stage, site) => {
  const { server, scheduler, report } = stage;
  const [owner] = stage.pagesOf(site);
  await scheduler.sleep(10_000);
  await server.whileDown(async () => {
    await scheduler.sleep(10_000);
    const result = await owner?.call((group) => group.recover({ acceptDataLoss: true }));
    if (!(result instanceof RaftError) || result.code !== 'NOT_ALLOWED') report.fail('rights', 'an owner may recover');
  });
};

/** Nothing but the newcomer's requests keeps the restored group loaded, and the pauses between them grow. */
const signInAfterLoss: Scenario = async (stage, site) => {
  const { scheduler, report } = stage;
  await scheduler.sleep(10_000);
  for (const page of stage.pagesOf(site)) stage.close(page, 'leaves');
  await loseDisk(stage);
  await stage.server.whileDown(async () => {
    await openAs(stage, site, site.accounts?.register('editor') ?? '');
    await scheduler.sleep(60_000);
  });
  const hasJoined = await scheduler.until(() => stage.pagesOf(site).some(({ isHosted }) => isHosted), 120_000);
  if (!hasJoined) report.fail('liveness', 'a sign-in does not start the recovery');
};

/**
 * Removes users at many moments of their sign-in, so that some removals overtake it, and some leave a removed member
 * without state. The users return while the group awaits its recovery, when the server cannot sign them in.
 */
const removeDuringSignIn: Scenario = async (stage, site) => {
  const { scheduler, report } = stage;
  const { accounts } = site;
  if (accounts === null) throw new Error('this seed has no accounts');
  await scheduler.sleep(5000);
  const earlier = stage.pagesOf(site);
  for (const [attempt, delayMs] of [0, 5, 10, 20, 40, 80, 0, 10, 20, 40, 80, 160].entries()) {
    const signIns = report.counts['sign-in'];
    const user = accounts.register('editor');
    await openAs(stage, site, user);
    // The later delays count from the server's answer.
    if (attempt >= 6) while (report.counts['sign-in'] === signIns) await scheduler.sleep(1);
    await scheduler.sleep(delayMs);
    remove(stage, site, accounts, user);
    await scheduler.sleep(3000);
  }
  const removed = stage.pagesOf(site).filter((page) => !earlier.includes(page));
  for (const page of stage.pagesOf(site)) stage.close(page, 'leaves');
  while (readmit(stage, site)) await scheduler.sleep(3000);
  await loseDisk(stage);
  for (const { browser } of removed) stage.open(site, browser, site.nameLink);
  const haveJoined = await scheduler.until(() => stage.pagesOf(site).every(({ isHosted }) => isHosted), 120_000);
  if (!haveJoined) report.fail('liveness', 'a readmitted user does not join');
};

/** By name. */
export const accountScenarios: Readonly<Record<string, Scenario>> = {
  'a newcomer signs in again if the server has lost its admission': loseSignIn,
  "after a recovery, editors report that the server keeps the backend's group": rejoinAsEditors,
  "a newcomer's sign-in alone recovers a restored group": signInAfterLoss,
  'P23 a user who is removed while signing in learns that, and returns after a readmission': removeDuringSignIn,
  'P24 an owner cannot force a recovery of a group with accounts': recoverAsOwner,
  ...erasureScenarios,
};
