/** Scripted runs of `users.erase` (P40, P41). They need a seed that has accounts. */
import { RaftError } from '../../../src/errors.ts';
import { acknowledgeInServer, handle } from '../backend-requests.ts';
import { type Scenario, waitFor } from './scenarios.ts';
import type { Site } from '../site.ts';
import type { Stage } from '../stage.ts';
import { openAs } from '../steps/account-steps.ts';
import { loseDisk } from '../steps/operator-steps.ts';

async function addWriter(stage: Stage, site: Site): Promise<string> {
  const user = site.accounts?.register('editor') ?? '';
  await openAs(stage, site, user);
  const page = stage.pagesOf(site).at(-1);
  await waitFor(stage, `${user} has joined`, () => page?.isHosted === true);
  await page?.write();
  return user;
}

/** Repeats the call until it succeeds, as the guide says. */
async function erase(stage: Stage, site: Site, user: string): Promise<void> {
  const { scheduler, report } = stage;
  site.ledger.excuseOutboxes();
  const change = site.accounts?.remove(user, scheduler.now);
  const done = new AbortController();
  for (let attempt = 0; attempt < 10 && !done.signal.aborted; attempt++) {
    void handle(stage, site, ({ users }) => users.erase(user).then(() => done.abort()));
    await scheduler.until(() => done.signal.aborted, 10_000);
  }
  if (!done.signal.aborted) report.fail('liveness', `the backend cannot erase ${user}`);
  change?.settle(scheduler.now);
  change?.acknowledge(acknowledgeInServer(stage, site));
  report.tell(`the backend has erased ${user}`);
}

const crashDuringErasure: Scenario = async (stage, site) => {
  const { scheduler, server, report } = stage;
  let user = '';
  for (const delayMs of [20, 100, 300, 1000]) {
    user = await addWriter(stage, site);
    const erased = erase(stage, site, user);
    for (const page of stage.pagesOf(site)) void page.write();
    await scheduler.sleep(delayMs);
    await server.whileDown(() => scheduler.sleep(500));
    await erased;
  }
  await addWriter(stage, site);
  const newcomer = stage.pagesOf(site).at(-1);
  const first = await newcomer?.call((group) => group.commands({ from: 1 }).next());
  if (!(first instanceof RaftError)) report.fail('rights', 'a newcomer reads a command from before an erasure');
  // A newcomer gets no log in any case. The backend's replica gets the server's.
  const isCompacted = await handle(stage, site, (group) =>
    group
      .commands({ from: 1 })
      .next()
      .then(
        () => false,
        (error: unknown) => error instanceof RaftError && error.code === 'COMPACTED',
      ),
  );
  if (isCompacted !== true) report.fail('rights', "the server's log has a command from before an erasure");
  await scheduler.sleep(5000);
  await loseDisk(stage);
  await openAs(stage, site, user);
  const page = stage.pagesOf(site).at(-1);
  if (!(await scheduler.until(() => page?.isRefused === true, 120_000))) {
    report.fail('rights', 'an erased user is not refused after a restore');
  }
};

/** The page's command commits while it is offline, and it then catches up from the erasure's snapshot. */
const missOutcome: Scenario = async (stage, site) => {
  const { scheduler, report } = stage;
  await addWriter(stage, site);
  const user = await addWriter(stage, site);
  await addWriter(stage, site);
  const page = stage.pagesOf(site).at(-1);
  if (page === undefined) throw new Error('there is no page');
  const { computer } = page.browser;
  computer.latencyMs = 300;
  let outcome: unknown = null;
  void page.write().then((result) => (outcome = result));
  await scheduler.sleep(400);
  computer.network++;
  page.process.stall(40_000);
  await scheduler.sleep(30_000);
  await erase(stage, site, user);
  computer.latencyMs = 5;
  const isUnknown = (): boolean => outcome instanceof RaftError && outcome.code === 'SESSION_FORGOTTEN';
  if (!(await scheduler.until(isUnknown, 120_000))) report.fail('liveness', 'the write does not end as unknown');
};

/** By name. */
export const erasureScenarios: Readonly<Record<string, Scenario>> = {
  'P40 an erasure completes after a crash, and its removal outlasts a restore': crashDuringErasure,
  'P41 a command whose outcome an erasure has discarded ends as unknown': missOutcome,
};
