/** What the application's users do, and what its backend does to them. */
import { RaftError } from '../../../src/errors.ts';
import type { Users } from '../../../src/group/users.ts';
import { acknowledgeInServer, handle } from '../backend-requests.ts';
import type { AccountChange, AccountRole, Accounts } from '../model/accounts.ts';
import type { Site } from '../site.ts';
import type { Stage } from '../stage.ts';
import { makeRoom } from './page-steps.ts';
import type { Step } from './step.ts';

const someRole = ({ dice }: Stage): AccountRole => dice.pick(['reader', 'editor', 'editor', 'owner']);

/** Opens the group in a new browser, as a user who may have other browsers. */
export async function openAs(stage: Stage, site: Site, user: string): Promise<void> {
  const browser = await stage.newBrowser();
  stage.signIn(browser, user);
  stage.open(site, browser, site.nameLink);
}

/** Applies an action to a user, who in most cases has the group open. */
function withUser(action: (stage: Stage, site: Site, accounts: Accounts, user: string) => unknown): Step['take'] {
  return async (stage, site) => {
    const { accounts } = site;
    const present = stage.pagesOf(site).flatMap(({ browser }) => browser.user ?? []);
    const user = stage.dice.pick(present.length > 0 && stage.dice.chance(0.8) ? present : (accounts?.users ?? []));
    return accounts !== null && user !== undefined && (await action(stage, site, accounts, user)) !== false;
  };
}

/** Starts a call of the backend. `authorize` does not learn of it. */
function manage(
  stage: Stage,
  site: Site,
  [outcome, what]: readonly [string, string],
  start: (now: number) => AccountChange,
  call: (users: Users) => Promise<unknown>,
): boolean {
  const { scheduler, report, server } = stage;
  if (server.serving === null) return false;
  void handle(stage, site, async ({ users }) => {
    report.tell(`the backend tries to ${what}`);
    site.ledger.excuseOutboxes();
    const change = start(scheduler.now);
    await call(users).catch((error: unknown) => {
      if (error instanceof RaftError && error.outcome === 'not-done') change.settle(scheduler.now);
      throw error;
    });
    change.settle(scheduler.now);
    change.acknowledge(acknowledgeInServer(stage, site));
    report.tell(`the backend: ${what}: done`);
    report.count(outcome);
  });
  return true;
}

function setRole(stage: Stage, site: Site, accounts: Accounts, user: string, role: AccountRole): boolean {
  const start = (now: number): AccountChange => accounts.setRole(user, role, now);
  return manage(stage, site, ['role of an account set', `make ${user} ${role}`], start, (users) =>
    users.setRole(user, role),
  );
}

export function remove(stage: Stage, site: Site, accounts: Accounts, user: string): boolean {
  const start = (now: number): AccountChange => accounts.remove(user, now);
  return manage(stage, site, ['account removed', `remove ${user}`], start, (users) => users.remove(user));
}

export function readmit(stage: Stage, site: Site): boolean {
  const { accounts } = site;
  const user = stage.dice.pick(accounts?.users.filter((each) => accounts.mayBeRemoved(each)) ?? []);
  if (accounts === null || user === undefined) return false;
  const start = (now: number): AccountChange => accounts.readmit(user, now);
  return manage(stage, site, ['account readmitted', `readmit ${user}`], start, (users) => users.readmit(user));
}

/** Another user signs in on a browser, mostly while it has unsent commands. Its other tabs stay open. */
async function switchUser(stage: Stage, site: Site, accounts: Accounts, user: string): Promise<boolean> {
  const { dice, scheduler, report } = stage;
  const page = dice.pick(stage.pagesOf(site).filter(({ browser }) => browser.user !== user));
  if (page === undefined) return false;
  const { browser } = page;
  if (dice.chance(0.7)) {
    const durationMs = dice.duration(300, 8000);
    report.tell(`${browser.name} is offline for ${durationMs} ms`);
    browser.computer.offlineUntil = Math.max(browser.computer.offlineUntil, scheduler.now + durationMs);
    void page.write();
    await scheduler.sleep(dice.duration(20, durationMs));
  }
  if ((page.group?.pending.length ?? 0) > 0) report.count('user switched with pending commands');
  const opensById = page.group !== null && browser.user !== null && dice.chance(0.4);
  if (dice.chance(0.5)) stage.close(page);
  accounts.hasRestrictions = true;
  stage.signIn(browser, user);
  const next = stage.open(site, browser, opensById ? null : site.nameLink);
  if (opensById && (await scheduler.until(() => next.group !== null, 2000))) void next.write();
  return true;
}

export async function disconnect({ server, report }: Stage, site: Site, user: string): Promise<void> {
  report.tell(`the backend ends the connections of ${user}`);
  await server.serving?.disconnect({ name: site.plan.serverName, user });
}

function authorizeAnotherRole(stage: Stage, site: Site, accounts: Accounts, user: string): boolean {
  const role = someRole(stage);
  if (role === accounts.authorizedRole(user)) return false;
  stage.report.tell(`authorize now returns ${role} for ${user}`);
  site.ledger.excuseOutboxes();
  accounts.authorizeAs(user, role, stage.scheduler.now);
  return true;
}

/** Ends a user's connections, mostly after a change of role and sometimes with short-lived results. The user writes. */
function reauthorize(stage: Stage, site: Site, accounts: Accounts, user: string): void {
  const { dice, scheduler, report } = stage;
  authorizeAnotherRole(stage, site, accounts, user);
  if (dice.chance(0.3)) {
    accounts.expiry = { afterMs: dice.duration(2000, 10_000), until: scheduler.now + 10_000 };
    report.tell(`for a while, the results of authorize expire after ${accounts.expiry.afterMs} ms`);
  }
  void disconnect(stage, site, user);
  for (const page of stage.pagesOf(site)) if (page.browser.user === user) void page.write();
}

/** `authorize` cannot decide for a while. A page that stops because of that fails the run. */
async function interruptAuthorize(stage: Stage): Promise<void> {
  const { outageDice, report, scheduler, server } = stage;
  const durationMs = outageDice.duration(200, 6000);
  report.tell(`authorize returns notNow for ${durationMs} ms`);
  server.trouble(durationMs);
  stage.authorizeOutage = 'not now';
  await scheduler.sleep(durationMs);
  stage.authorizeOutage = null;
}

async function reloadAccounts(stage: Stage, site: Site): Promise<boolean> {
  // The model of a recovery expects every browser that is online to connect.
  const hasOutage = stage.isQuiet(site) && site.ledger.rollbacks === 0 && stage.outageDice.chance(0.3);
  const pages = stage.pagesOf(site).filter(({ browser }) => browser.user !== null);
  for (const page of pages) stage.reload(page);
  if (hasOutage) await interruptAuthorize(stage);
  return pages.length > 0;
}

export const accountSteps: readonly Step[] = [
  {
    name: 'sign in on a new browser',
    weight: 5,
    isInEveryRun: true,
    take: withUser((stage, site, accounts, user) => {
      makeRoom(stage, site);
      return openAs(stage, site, stage.dice.chance(0.6) ? user : accounts.register(someRole(stage)));
    }),
  },
  { name: 'switch the user', weight: 6, isInEveryRun: true, take: withUser(switchUser) },
  {
    name: 'set the role of an account',
    weight: 5,
    take: withUser((stage, ...rest) => setRole(stage, ...rest, someRole(stage))),
  },
  { name: 'demote an account', weight: 1, take: withUser((...all) => setRole(...all, 'reader')) },
  { name: 'remove an account', weight: 5, take: withUser(remove) },
  { name: 'readmit an account', weight: 5, isInEveryRun: true, take: readmit },
  { name: 'authorize another role', weight: 3, take: withUser(authorizeAnotherRole) },
  { name: 'end the connections of a user', weight: 4, isInEveryRun: true, take: withUser(reauthorize) },
  { name: 'reload the accounts', weight: 2, take: reloadAccounts },
];
