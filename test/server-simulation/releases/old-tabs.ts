/**
 * The last round of the plan `releases`: a plain upgrade that some tabs miss, and then situations in which the group
 * depends on those halted tabs. No other fault occurs, so each situation can demand a write while users are away.
 */
import { isJoint } from '../../../src/core/configuration.ts';
import { removeUser, revokeLinks, shutOut } from './access.ts';
import type { ReleaseStep } from './steps.ts';
import type { Team } from './team.ts';
import type { Visit } from './visit.ts';

const situationsPerRun = 3;
/** Longer than the autopilot takes to react to an arrival or a departure. */
const reactMs = 4000;

/** Waits until the configuration has stopped changing. */
async function settle(team: Team): Promise<void> {
  let before: number | undefined;
  do {
    before = team.configuration?.version;
    await team.scheduler.sleep(reactMs);
  } while (team.configuration?.version !== before);
}

/** Returns the open voters other than the leader, if the leader works and no voter is away. Otherwise none. */
function followersOf({ leader, visits, configuration }: Team): readonly Visit[] {
  if (!leader?.isWorking || configuration === undefined || isJoint(configuration)) return [];
  const followers = [...visits].filter((visit) => visit !== leader && visit.isPrimary && visit.hasVote);
  return followers.length === configuration.voters.length - 1 ? followers : [];
}

/** Upgrades the group without some browsers. Another may keep a frozen old tab, which then wakes far behind. */
async function upgradeWithoutSome(team: Team): Promise<void> {
  const { project, deployed: oldBuild, dice, scheduler } = team;
  const [founder, ...others] = team.users.flatMap((browser) => team.visitsOf(browser));
  if (founder === undefined) return;
  const chosen = [dice.pick(others), others.length > 2 && dice.chance(0.4) ? dice.pick(others) : undefined];
  const old = others.filter((visit) => chosen.includes(visit));
  const upgrading = [founder, ...others.filter((visit) => !old.includes(visit))];
  const frozen = dice.chance(0.3) ? dice.pick(upgrading) : undefined;
  await team.deploy(project.release([oldBuild]));
  frozen?.freeze(15_000);
  for (const visit of upgrading) if (visit !== frozen) visit.close('leaves');
  const loaded = upgrading.map(({ browser }) => team.load(browser));
  const isUpgraded = (): boolean => loaded.some(({ groupVersion, build }) => groupVersion === build.machine.version);
  // An upgrade needs a majority of the voters. If the old tabs block it, they take part, and then load a cached build.
  const helping = (await scheduler.until(isUpgraded, reactMs)) ? [] : old.map((visit) => team.reload(visit));
  await Promise.all([...loaded, ...helping].map((visit) => team.expectToWork(visit)));
  for (const visit of helping) team.reload(visit, oldBuild);
  if (frozen === undefined) return;
  const writer = team.visitsOf(frozen.browser).at(-1);
  for (let i = 0; i < 15; i++) void writer?.write(Infinity);
  await scheduler.until(() => !frozen.tab.process.isStalled, Infinity);
  await scheduler.sleep(reactMs);
  frozen.close('leaves');
}

async function crashLeaderAfterEntry(team: Team): Promise<boolean> {
  const { leader, working, dice, scheduler } = team;
  const followers = followersOf(team);
  const others = working.filter((visit) => visit !== leader);
  const writer = dice.pick(others);
  // Of two voters, the one that remains must wait for the leader.
  if (!leader || !writer || followers.length < 2 || !followers.some(({ isHalted }) => isHalted)) return false;
  for (const { browser } of others) team.cut(leader.browser, browser);
  void leader.write(Infinity);
  await scheduler.sleep(200);
  leader.close('crashes');
  await team.expectToWrite(writer, 'after only halted voters have received the last entry');
  return true;
}

/** Closes the working tabs one by one. Returns whether the voters that remain can elect a leader. */
async function leaveInTurn(team: Team): Promise<boolean> {
  let canElect = false;
  for (let visit = team.dice.pick(team.working); visit !== undefined; visit = team.dice.pick(team.working)) {
    // The leader of two voters leaves its vote to the other (W4).
    canElect = followersOf(team).length > 0 || visit.group?.status().server?.isHosted === true;
    visit.close('leaves');
    await settle(team);
  }
  return canElect;
}

async function returnAfterDepartures(team: Team): Promise<boolean> {
  const returning = team.dice.pick(team.working);
  if (returning === undefined || !(await leaveInTurn(team))) return false;
  const visit = team.load(returning.browser);
  await team.scheduler.sleep(team.dice.duration(100, 8000));
  await team.expectToWrite(visit, 'after the last working voter has left');
  return true;
}

async function writeThroughHaltedRelay(team: Team): Promise<boolean> {
  const { leader, working, visits, dice, scheduler } = team;
  const writer = dice.pick(working.filter((visit) => visit !== leader));
  const hasRelay = [...visits].some(({ isHalted, isPrimary }) => isHalted && isPrimary);
  if (!leader?.isWorking || !writer || !hasRelay || team.server !== null) return false;
  for (const visit of working) if (visit !== writer) team.cut(writer.browser, visit.browser);
  await scheduler.sleep(dice.duration(1000, 15_000));
  await team.expectToWrite(writer, 'through a halted relay');
  return true;
}

/** Lets an outsider ask the halted tabs for a command that the group has committed since `exclude`. */
function visitAfter(exclude: (team: Team) => Promise<boolean>): ReleaseStep['take'] {
  return async (team) => {
    const { dice, scheduler, project, outsiders: before } = team;
    if (!(await exclude(team))) return false;
    const writer = dice.pick(team.working);
    if (writer !== undefined) await team.expectToWrite(writer, 'after a change of access');
    await scheduler.sleep(500);
    const outsider = team.outsiders.find((browser) => !before.includes(browser));
    if (outsider === undefined) return false;
    const { working } = team;
    for (const visit of working) visit.close('leaves');
    // Code without `may` accepts every link.
    const rolledBack = project.first.hasMay
      ? []
      : working.slice(0, 1).map(({ browser }) => team.load(browser, project.first));
    for (const build of [team.deployed, dice.pick(project.builds)]) {
      team.load(outsider, build);
      await scheduler.sleep(reactMs);
    }
    for (const visit of [...team.visitsOf(outsider), ...rolledBack]) visit.close('leaves');
    return true;
  };
}

/** A user who is away during the removal does not learn of it. */
async function removeWorkingUser(team: Team): Promise<boolean> {
  const visit = team.dice.pick(team.working.filter(({ browser }) => browser !== team.browsers[0]));
  if (!visit?.group?.me) return false;
  if (team.dice.chance(0.7)) {
    visit.close('leaves');
    await settle(team);
  }
  return removeUser(team, [visit.browser]);
}

/** The newcomer's link is valid, so it must work once the tabs have the current build again. */
async function joinDuringRollback(team: Team): Promise<boolean> {
  const { working, project, deployed, scheduler, dice } = team;
  if (!deployed.hasMay || team.accessChange !== null) return false;
  const rolledBack = working.map((visit) => team.reload(visit, project.first));
  const newcomer = team.load(await team.newBrowser(), dice.chance(0.7) ? project.first : deployed);
  // Without a server, nobody can admit it meanwhile.
  if (team.server === null) shutOut(team, newcomer.browser, 'who was never admitted', 0);
  await scheduler.sleep(2 * reactMs);
  newcomer.browser.onMessage = () => undefined;
  for (const visit of [newcomer, ...rolledBack]) visit.close('leaves');
  return true;
}

/** The halted tab is from another branch, so its version is not lower. It takes the store during each freeze. */
async function freezeBesideHaltedTab(team: Team): Promise<boolean> {
  const { project, deployed, dice, scheduler } = team;
  const visit = dice.pick(team.working);
  const parent = project.builds.find(({ machine }) => machine.version === deployed.machine.version - 1);
  if (visit === undefined || parent === undefined) return false;
  const fork = project.release([parent]);
  const halted = team.load(visit.browser, dice.chance(0.5) ? fork : project.release([fork]));
  for (let freezes = dice.pick([1, 3, 4]); freezes > 0; freezes--) {
    await scheduler.sleep(2000);
    visit.freeze(4000);
    await scheduler.sleep(4000);
  }
  await team.expectThat(() => visit.isPrimary, `${visit.name} does not get the store back`);
  await team.expectToWrite(visit, 'after short freezes');
  halted.close('leaves');
  return true;
}

export const situations: readonly ReleaseStep[] = [
  { name: 'only halted voters get the last entry', weight: 3, take: crashLeaderAfterEntry },
  { name: 'a user returns to halted tabs', weight: 2, take: returnAfterDepartures },
  { name: 'a halted tab relays', weight: 2, take: writeThroughHaltedRelay },
  { name: 'a removed user meets halted tabs', weight: 2, take: visitAfter(removeWorkingUser) },
  { name: 'a revoked link meets halted tabs', weight: 1.5, take: visitAfter(revokeLinks) },
  { name: 'a newcomer meets halted tabs', weight: 1.5, take: joinDuringRollback },
  { name: 'a tab freezes beside a halted one', weight: 0.7, take: freezeBesideHaltedTab },
];

/** Call it while each user has one tab, which works. */
export async function playOldTabs(team: Team): Promise<void> {
  const { dice, report } = team;
  for (const visit of [...team.visits]) if (visit.isOutsider) visit.close('leaves');
  while (team.users.length < 3) await team.expectToWork(team.load(await team.newBrowser()));
  await upgradeWithoutSome(team);
  await settle(team);
  const untried = new Set(situations);
  // A server leads and relays itself, so less depends on the halted tabs.
  for (let left = team.server === null ? situationsPerRun : 1; left > 0;) {
    const situation = dice.weighted([...untried]);
    if (situation === undefined) return;
    untried.delete(situation);
    report.tell(`next, if possible: ${situation.name}`);
    const isTaken = await situation.take(team);
    if (isTaken) {
      report.count(situation.name);
      left--;
    }
    // A reload also ends the delay between attempts to reconnect.
    if (team.repairLinks()) for (const visit of team.working) visit.close('leaves');
    const away = team.users.filter((browser) => team.visitsOf(browser).length === 0);
    await Promise.all(away.map((browser) => team.expectToWork(team.load(browser))));
    if (left > 0 && (isTaken || away.length > 0)) await settle(team);
  }
}
