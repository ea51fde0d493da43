/** Scripted runs in which a page returns to a server whose queue is long (H12, H13). */
import { maxWaiting } from '../../../src/server/hosting/connections/arrival-queue.ts';
import { type Scenario, waitFor } from './scenarios.ts';

const returnBehind =
  (crowd: number, expected: 'queued' | 'server-refused', maxDials: number): Scenario =>
  async (stage, site) => {
    const { server, scheduler, report } = stage;
    const [before] = stage.pagesOf(site);
    if (before === undefined) throw new Error('the group was not founded');
    await waitFor(stage, 'the server leads', () => before.isHosted);
    for (const page of [...stage.pages]) stage.close(page, 'leaves');
    await scheduler.sleep(5000);
    for (const { run } of server.machines) run?.addCrowd(crowd);
    const { browser } = before;
    const dialsBefore = browser.dials;
    const startedAt = scheduler.now;
    const page = stage.reopen(site, browser);
    await waitFor(stage, `the cause is ${expected}`, () => page.group?.status().cause?.kind === expected);
    await waitFor(stage, 'the page is connected', () => page.isHosted);
    if (scheduler.now - startedAt < 12_000) throw new Error('the wait was shorter than the timeouts');
    const dials = browser.dials - dialsBefore;
    if (dials > maxDials) report.fail('liveness', `the page has dialed ${dials} times`);
  };

/** By name. */
export const overloadScenarios: Readonly<Record<string, Scenario>> = {
  'a page waits in a long queue on one connection': returnBehind(maxWaiting - 1, 'queued', 1),
  'a page that a full queue has refused dials once more': returnBehind(maxWaiting + 300, 'server-refused', 2),
};
