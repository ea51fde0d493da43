/** Invariant 4, liveness: the faults stop, and then each group must work. */
import { RaftError } from '../../src/errors.ts';
import { idsIn } from './application.ts';
import { awaitsBackend, inviteAsOnlyOwner, readInBackend, writeInBackend } from './backend-requests.ts';
import type { Browser } from './browser.ts';
import { importCopy } from './imported-copy.ts';
import type { Write } from './model/ledger.ts';
import type { Link } from './model/rights.ts';
import type { Page } from './page.ts';
import { dayMs, hourMs, staysWithServer } from './plan.ts';
import type { Site } from './site.ts';
import type { Stage } from './stage.ts';
import { invite } from './steps/access-steps.ts';
import { openAs } from './steps/account-steps.ts';
import { withdrawFaultyBuilds } from './steps/build-steps.ts';
import { procedure, recover, restoreFile } from './steps/operator-steps.ts';
import { diskOf, hasConfiguration } from './stored-writes.ts';
import { awaitTimers, visitAfterTimers } from './timer-checks.ts';

/** Longer than the server's pause before it opens a failed group again. */
const limitMs = 100_000;
/** Longer than a catch-up in which every browser responds, and shorter than its timeout for a silent browser. */
const restoredWithinMs = 45_000;
const metWithinMs = 15_000;
const reportedWithinMs = 5000;

/** Repeats an attempt until it has a result. Reports a violation if it has none within the limit. */
async function insist<Result>(
  stage: Stage,
  site: Site,
  goal: string,
  attempt: () => Promise<Result | RaftError | null> | undefined,
): Promise<Result> {
  const { scheduler, report, server } = stage;
  const end = scheduler.now + limitMs;
  while (scheduler.now < end) {
    const timeout = scheduler.sleep(12_000).then(() => null);
    const result = await Promise.race([attempt() ?? null, timeout]);
    if (result !== null && !(result instanceof RaftError)) return result;
    await scheduler.sleep(200);
  }
  for (const page of stage.pagesOf(site)) report.tell(`  ${page.name}: ${page.describe()}`);
  report.tell(`  the server: ${server.describe()}`);
  report.fail('liveness', `${goal} (${site.name})`);
  return new Promise(() => undefined);
}

/** The link by which a newcomer can certainly write; null if the model knows none. */
function entranceOf({ dice, scheduler }: Stage, site: Site): Link | null {
  const { entrance, upgrade, deployed, mayBeClosedByName, kept } = site;
  // Only an owner can upgrade a group with access control, so a newcomer might have to wait for one.
  if (deployed === 2 && upgrade?.mayBeLost !== false) return null;
  const name = site.nameLink;
  if (site.accounts !== null) return name;
  if (name !== null && kept !== null && !mayBeClosedByName && dice.chance(0.7)) return name;
  return entrance !== null && !entrance.made.mayBeLost && entrance.link.until > scheduler.date + 2 * limitMs
    ? entrance.link
    : null;
}

/** A browser that the group has never seen finds all acknowledged writes and adds one, while all others are closed. */
async function visitAlone(stage: Stage, site: Site, link: Link): Promise<void> {
  const browser = await stage.newBrowser();
  if (site.accounts !== null) stage.signIn(browser, site.accounts.register('editor'));
  stage.open(site, browser, link);
  const page = (): Page | undefined => stage.pagesOf(site)[0];
  await insist(stage, site, 'a newcomer cannot write while the other browsers are closed', () => page()?.write());
  await insist(stage, site, 'a newcomer cannot read', () => page()?.read(true));
  stage.report.count('newcomer served by the server alone');
}

/** A browser that is back in the group must be told each of its writes that is lost or has run again. */
export async function awaitReports(stage: Stage, site: Site, { name }: Browser, ids: readonly number[]): Promise<void> {
  const { scheduler, report } = stage;
  const { losses } = site;
  for (const write of losses.droppedOf(name, ids)) {
    report.count('dropped write');
    if (await scheduler.until(() => losses.isReported(write), reportedWithinMs)) continue;
    report.fail('durability', `write ${write.id} to ${site.name} was dropped, and no report to ${name} lists it`);
  }
  const unreported = (): readonly number[] => losses.reruns.unreportedTo(name);
  if (unreported().length === 0 || (await scheduler.until(() => unreported().length === 0, reportedWithinMs))) return;
  report.fail('durability', `no report to ${name} lists the rerun writes ${unreported().join(' ')} to ${site.name}`);
}

/**
 * Writes until the generation stays the same while every page receives a write. A page that has not met the server yet
 * can still reveal a rollback, or bring a later generation.
 */
async function writeToAll(stage: Stage, site: Site, write: () => Promise<Write>): Promise<Write> {
  const generationOf = ({ id }: Write): string | undefined =>
    site.losses.receipts.find((receipt) => receipt.id === id)?.recoveries.at(-1);
  for (let last = await write(); ;) {
    const { id } = last;
    const hasMet = ({ isRefused, group }: Page): boolean =>
      isRefused || (group !== null && idsIn(group.state).includes(id));
    await stage.scheduler.until(() => stage.pagesOf(site).every(hasMet), metWithinMs);
    const next = await write();
    if (generationOf(next) === generationOf(last)) return next;
    last = next;
  }
}

/** Judges the losses since the last checkpoint by a state that has the new write `marker`. */
async function settleLosses(stage: Stage, site: Site, marker: Write): Promise<void> {
  const states = stage.pagesOf(site).map(({ group }) => (group === null ? [] : idsIn(group.state)));
  const ids = states.find((each) => each.includes(marker.id)) ?? [];
  await stage.watches.get(site)?.settle(ids);
  site.ledger.mark(marker, ids);
  await awaitAllReports(stage, site, marker, ids);
}

/** Checks the reports to the author of each lost or rerun write, unless the group refuses it, and then the log. */
async function awaitAllReports(stage: Stage, site: Site, marker: Write, ids: readonly number[]): Promise<void> {
  const { scheduler, report, server } = stage;
  const { losses, visitors } = site;
  const authors = [...visitors].filter(
    ([{ name }]) => losses.droppedOf(name, ids).length + losses.reruns.unreportedTo(name).length > 0,
  );
  for (const [browser, { mayBeRemoved }] of authors) {
    const pages = (): readonly Page[] => stage.pagesOf(site).filter((page) => page.browser === browser);
    const isBack = (): boolean => pages().some(({ group }) => group !== null && idsIn(group.state).includes(marker.id));
    const isRefused = (): boolean => pages().some((page) => page.isRefused);
    await scheduler.until(() => isBack() || isRefused(), mayBeRemoved ? metWithinMs : limitMs);
    if (isBack() || !(isRefused() || mayBeRemoved)) await awaitReports(stage, site, browser, ids);
    else report.count('author of a lost write refused');
  }
  const rerun = losses.reruns.missingIn(server.journal).join(' ');
  if (rerun !== '')
    report.fail('durability', `the server's log does not name the rerun writes ${rerun} to ${site.name}`);
  const unlogged = (): readonly number[] => losses.unlogged(ids, server.journal);
  if (await scheduler.until(() => unlogged().length === 0, reportedWithinMs)) return;
  report.fail('durability', `the server's log does not name the lost writes ${unlogged().join(' ')} to ${site.name}`);
}

function precedesReadmission({ site, browser: { user }, loadedAt }: Page): boolean {
  return user !== null && site.accounts?.wasReadmittedSince(user, loadedAt) === true;
}

async function catchUp(stage: Stage, site: Site, browser: Browser, last: Write): Promise<void> {
  await insist(stage, site, `${browser.name} does not catch up`, () => {
    const page = stage.pagesOf(site).find((each) => each.browser === browser);
    // A refusal is final for a page, and a delayed call of the backend can readmit its user afterwards.
    if (page?.isRefused === true && precedesReadmission(page)) stage.reload(page);
    return page?.group && idsIn(page.group.state).includes(last.id) ? page.read(true) : undefined;
  });
  if (site.ledger.undelivered(browser.name, []).length === 0) return;
  await insist(stage, site, `the outbox of ${browser.name} does not deliver its commands`, async () => {
    const now = await stage
      .pagesOf(site)
      .find((page) => page.browser === browser)
      ?.read(true);
    return (Array.isArray(now) && site.ledger.undelivered(browser.name, now).length === 0) || null;
  });
  stage.report.count('outbox delivered');
}

async function reopenAll(stage: Stage, site: Site): Promise<void> {
  for (const page of stage.pagesOf(site)) stage.close(page, 'leaves');
  for (const browser of site.visitors.keys()) {
    stage.reopen(site, browser);
    await stage.scheduler.sleep(stage.dice.duration(1, 400));
  }
}

/** A group beyond `--max-group-mb` continues in its browsers, if they can reach each other. */
async function continueInBrowsers(stage: Stage, site: Site): Promise<void> {
  // A group on the server's clock waits for a larger limit instead, and `reunite` checks it then.
  if (staysWithServer(stage.plan.server, site.plan, site.deployed)) return;
  // A voter may be permanently lost. `reunite` checks such a group, after the operator's recovery.
  if (site.mayNeedOperator) return;
  if (site.ledger.needsMarker || ![...site.visitors.keys()].every(({ hasWebRtc }) => hasWebRtc)) return;
  await reopenAll(stage, site);
  // Without the server, the writers' browsers alone must provide the disks (invariant 4).
  const { minDurableCopies = 0 } = site.plan;
  const hasDisks = (): boolean => stage.pagesOf(site).filter(({ isWriter }) => isWriter).length >= minDurableCopies;
  if (!(await stage.scheduler.until(hasDisks, metWithinMs))) return;
  await insist(stage, site, 'a group near the size limit accepts no writes with all browsers online', () =>
    stage.dice.pick(stage.pagesOf(site).filter(({ group }) => group !== null && group.me?.role !== 'reader'))?.write(),
  );
  stage.report.count('write near the size limit');
}

/**
 * Returns whether the server reports that it has no data, and only readers have the group's newest generation, or
 * the browsers that know of it have not received its configuration. The server accepts no entries from a reader (F4) or
 * from an earlier generation, so its log asks the operator to restore a backup. So it does if the group has expired
 * or was lost on the server, and the last browser that had it has lost its storage.
 */
async function needsBackup(stage: Stage, site: Site): Promise<boolean> {
  const { id } = site;
  if (id === null || stage.server.advice.get(`group ${id}`)?.includes('--restore BACKUP_FILE') !== true) return false;
  const copies = await Promise.all(
    stage.pagesOf(site).map(async ({ browser, group }) => ({
      recoveries: await browser.recoveriesOf(id),
      hasData: group?.status().phase === 'running',
      isRejoining: (await browser.hasStaleStore(id)) || !(await hasConfiguration(diskOf(browser, id))),
      isReader: group?.me?.role === 'reader',
    })),
  );
  const newest = Math.max(...copies.map(({ recoveries }) => recoveries));
  const holders = copies.filter(({ recoveries, hasData }) => hasData && recoveries === newest);
  if (holders.length > 0) return holders.every(({ isReader }) => isReader);
  if (site.kept === null && site.hasLostBrowser) {
    const stored = await Promise.all([...site.visitors.keys()].map((browser) => hasConfiguration(diskOf(browser, id))));
    if (!stored.includes(true)) return true;
  }
  return newest > 0 && copies.some(({ recoveries, isRejoining }) => isRejoining && recoveries === newest);
}

/**
 * Waits until the outboxes have delivered the removals and role changes whose outcome is unknown. Such a change revokes
 * the invites that precede it in the log (P8), including those that were created after its tab had closed.
 */
async function awaitRoleChanges(stage: Stage, site: Site): Promise<void> {
  const authors = new Set([...site.unsettledChanges].map(({ author }) => author));
  const isDrained = ({ browser, isRefused, group }: Page): boolean =>
    !authors.has(browser) || isRefused || group?.status().member.pending === 0;
  if (await stage.scheduler.until(() => stage.pagesOf(site).every(isDrained), limitMs)) site.unsettledChanges.clear();
}

/** The table must receive a new write, and then have exactly the writes that precede it in the group. */
async function awaitTable(stage: Stage, site: Site, { id }: Write): Promise<void> {
  const { table } = site;
  if (table === null) return;
  const ids = await insist(stage, site, `the change feed does not deliver write ${id}`, () => {
    const states = stage.pagesOf(site).map(({ group }) => (group === null ? [] : idsIn(group.state)));
    return Promise.resolve(states.find((each) => each.includes(id) && table.rows.includes(id)) ?? null);
  });
  table.checkAgainst(ids.slice(0, ids.indexOf(id) + 1));
  stage.report.count('table complete');
}

/** The feed delivers its backlog although nobody visits the namespace, also after a restart. */
async function awaitBacklog(stage: Stage, site: Site): Promise<void> {
  const { table, ledger } = site;
  if (table === null || ledger.needsMarker) return;
  await insist(stage, site, 'the change feed does not deliver its backlog without a visitor', () =>
    Promise.resolve(ledger.stored.every((id) => table.rows.includes(id)) || null),
  );
}

/**
 * O1: whatever has happened to a group, its namespace belongs to its creator, and a backend's namespace has no other
 * group.
 */
function checkOwner({ server, report }: Stage, { id, name, plan }: Site): void {
  const run = server.ownerOf(plan.serverName)?.run ?? server.serving;
  const index = run?.namespaces?.find(plan.serverName)?.core.deps.index;
  if (index === undefined) return;
  const isRight = plan.isCreatedByBackend ? index.backendGroup === id && index.size === 1 : !index.isBackendName;
  if (!isRight) report.fail('one-name', `the name of ${name} has changed hands`);
}

/** The backend can read every group, and write to those that it owns. */
async function useBackend(stage: Stage, site: Site): Promise<void> {
  const { plan, deployed, upgrade } = site;
  // Its machine is ahead of the group until an owner has upgraded that.
  if (deployed === 2 && upgrade?.mayBeLost !== false && !awaitsBackend(site)) return;
  await insist(stage, site, 'the backend cannot read', () => readInBackend(stage, site));
  if (plan.isCreatedByBackend) await insist(stage, site, 'the backend cannot write', () => writeInBackend(stage, site));
}

/** Whether the group stays without roles, because the browser that has created it has deleted its copy (P58). */
function hasLostCreator(stage: Stage, site: Site): boolean {
  const { id, plan } = site;
  if (id === null || plan.accessControlFrom !== 2 || plan.isCreatedByBackend) return false;
  const hasCreator = stage.browsers.some(({ stores }) => stores.groups.get(id)?.isCreator === true);
  return !hasCreator && stage.pagesOf(site).every(({ group }) => (group?.me ?? null) === null);
}

/** All browsers return. The server must lead the group again, and each member must see a new write. */
async function reunite(stage: Stage, site: Site): Promise<void> {
  const { scheduler, dice } = stage;
  const { visitors, ledger, accounts } = site;
  await reopenAll(stage, site);
  // The backend may have restricted every other user.
  if (accounts !== null) await openAs(stage, site, accounts.register('owner'));
  const keptWith = (isSuitable: (role: string) => boolean): Page | undefined =>
    dice.pick(stage.pagesOf(site).filter((page) => page.isHosted && isSuitable(page.group?.me?.role ?? 'owner')));
  let hasRestored = false;
  const restoreIfNeeded = async (): Promise<null> => {
    if (site.mayNeedOperator && stage.server.advice.get(`group ${site.id}`)?.includes('--recover') === true) {
      await procedure(recover)(stage, site);
    }
    if (hasRestored || !(await needsBackup(stage, site))) return null;
    hasRestored = true;
    stage.report.count('restore needed at a checkpoint');
    await restoreFile(stage, site, 'newest');
    if (!(await scheduler.until(() => stage.pagesOf(site).some(({ isHosted }) => isHosted), restoredWithinMs))) {
      stage.report.fail('liveness', `the server does not lead soon after --restore (${site.name})`);
    }
    return null;
  };
  const goal = 'the server does not lead and accept writes with all browsers online';
  const writeOnce = (): Promise<Write> =>
    insist(stage, site, goal, () => keptWith((role) => role !== 'reader')?.write() ?? restoreIfNeeded());
  const mayBeSplit = ledger.needsMarker && stage.plan.hasDisasters === true;
  const write = await (mayBeSplit ? writeToAll(stage, site, writeOnce) : writeOnce());
  if (ledger.needsMarker) await settleLosses(stage, site, write);
  site.mayNeedOperator = false;
  const members = [...visitors].filter(([{ user }, { link, admission, mayBeRemoved }]) =>
    user === null
      ? admission?.mayBeLost === false && !mayBeRemoved
      : link === site.nameLink && accounts?.mayBeRemoved(user) === false,
  );
  await Promise.all(members.map(([browser]) => catchUp(stage, site, browser, write)));
  checkOwner(stage, site);
  await awaitTable(stage, site, write);
  if (stage.plan.hasBackend) await useBackend(stage, site);
  if (site.deployed >= (site.plan.accessControlFrom ?? Infinity) && !hasLostCreator(stage, site)) {
    if (site.plan.hasOutbox && site.unsettledChanges.size > 0) await awaitRoleChanges(stage, site);
    const until = Math.floor(scheduler.date) + (dice.chance(0.7) ? hourMs / 2 : 2 * dayMs);
    const terms = { role: 'editor', isSingleUse: false, until } as const;
    site.entrance = await insist(stage, site, 'no owner can make an invite', () => {
      const owner = keptWith((role) => role === 'owner');
      if (owner !== undefined) return invite(owner, stage, terms);
      // A backend that adds roles to its group is the only owner.
      return awaitsBackend(site) ? inviteAsOnlyOwner(stage, site) : undefined;
    });
  }
  await insist(stage, site, 'the server does not keep the group', async () => {
    await keptWith(() => true)?.read();
    await scheduler.sleep(600);
    return site.isIndependent || null;
  });
  // The other runs leave their timers to the server.
  const writer = site.plan.dueFrom !== undefined && dice.chance(0.4) && keptWith((role) => role !== 'reader');
  if (writer) await awaitTimers(stage, site, writer);
  stage.report.count('reunion');
}

/** @param isFinal ends with a newcomer, who finds the group on the server alone */
export async function checkpoint(stage: Stage, isFinal: boolean): Promise<void> {
  const { scheduler, server, report, sites, dice } = stage;
  const alone = async (site: Site, healed: Promise<void>): Promise<void> => {
    const link = site.isIndependent ? entranceOf(stage, site) : null;
    if (link !== null) for (const page of stage.pagesOf(site)) stage.close(page);
    await healed;
    if (link === null || !site.isIndependent) return;
    await awaitBacklog(stage, site);
    await scheduler.sleep(dice.duration(10, 6000));
    const visit = (): Promise<void> => visitAlone(stage, site, link);
    await (site.plan.dueFrom !== undefined && dice.chance(0.8) ? visitAfterTimers(stage, site, visit) : visit());
  };
  const heal = async (): Promise<void> => {
    await scheduler.sleep(10);
    for (const { computer } of [server, ...stage.browsers]) computer.clockErrorMs = 0;
    const offlineUntil = Math.max(...stage.browsers.map(({ computer }) => computer.offlineUntil));
    for (const { computer } of stage.browsers) computer.offlineUntil = 0;
    if (offlineUntil > scheduler.now) report.tell('all browsers are online');
    await server.heal(false);
    const large = sites.filter(({ bytes }) => server.isNearLimit(bytes));
    await Promise.all(large.map((site) => continueInBrowsers(stage, site)));
    if (large.length > 0) await server.heal(true);
  };
  await server.untilIdle();
  report.tell('--- the faults stop');
  for (const site of sites) withdrawFaultyBuilds(stage, site);
  const healed = heal();
  await Promise.all(sites.map((site) => alone(site, healed)));
  report.tell('--- all browsers return');
  await Promise.all(sites.map((site) => reunite(stage, site)));
  if (!(await scheduler.until(() => server.isReady, 5000))) {
    report.fail('no-silent-failure', `every group works, but the server reports ${server.describe()}`);
  }
  if (!isFinal) return;
  for (const site of sites) await importCopy(stage, site);
  report.tell('--- all browsers close');
  await Promise.all(sites.map((site) => alone(site, healed)));
}
