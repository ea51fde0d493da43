/**
 * One run of the plan `releases`. In each round, developers deploy edits, forks and rollbacks while tabs write under
 * faults. The faults then end, and a release that joins all branches is deployed, which must end every halt.
 * `old-tabs.ts` has a last round of another kind.
 */
import { votersOf } from '../../../src/core/configuration.ts';
import { hostOf } from '../../../src/ids.ts';
import { finishAccessChange } from './access.ts';
import { watchHalts } from './halt-watch.ts';
import { playOldTabs } from './old-tabs.ts';
import { releaseSteps } from './steps.ts';
import { settleMs, type Team } from './team.ts';
import type { Visit } from './visit.ts';
import type { WatchedBrowser } from './watched-browser.ts';

const rounds = 2;
const stepsPerRound = 22;

async function found(team: Team): Promise<void> {
  await team.server?.untilServing();
  if (team.plan.server === 'backend') await team.readInBackend();
  const visit = team.load(await team.newBrowser());
  await team.expectThat(() => visit.group !== null, 'the first tab cannot open the group');
  if (team.dice.chance(0.6)) await visit.write(settleMs);
}

async function takeSteps(team: Team): Promise<void> {
  const { dice, report, scheduler } = team;
  for (let taken = 0; taken < stepsPerRound;) {
    const step = dice.weighted(releaseSteps);
    if (step === undefined || !(await step.take(team))) continue;
    taken++;
    report.count(step.name);
    await scheduler.sleep(dice.duration(5, 4000));
  }
}

/** Ends all faults, and opens a tab in each browser that has none, because the group may need its vote. */
async function heal(team: Team): Promise<void> {
  const { browsers, scheduler, report } = team;
  report.tell('the faults end');
  team.repairLinks();
  await scheduler.sleep(Math.max(0, team.faultsEndAt - scheduler.now));
  await team.server?.heal(false);
  for (const browser of browsers) if (team.visitsOf(browser).length === 0) team.load(browser);
}

/** A tab that has the group's release, in a voter or a learner, gets an outcome, whichever other tabs have halted. */
async function writeBesideHalts(team: Team): Promise<void> {
  const { visits, scheduler, report } = team;
  await scheduler.sleep(5000);
  const isAble = ({ isWorking, isMember }: Visit): boolean => isMember && isWorking;
  const able = [...visits].filter(isAble);
  const hasHaltedTab = ({ browser }: Visit): boolean => team.visitsOf(browser).some(({ isHalted }) => isHalted);
  const writer = team.dice.pick(able.filter((visit) => hasHaltedTab(visit) || !visit.hasVote)) ?? team.dice.pick(able);
  // A browser whose tabs have failed to open the group has no member that could vote.
  const isPresent = (browser: WatchedBrowser): boolean => team.visitsOf(browser).some(({ group }) => group !== null);
  // A removed voter takes part until it has lost its vote (P17).
  const voters = team.configuration === undefined ? [] : votersOf(team.configuration).map(hostOf);
  const needed = [...team.users, ...team.outsiders.filter(({ identity }) => voters.includes(identity.host))];
  if (writer === undefined || !needed.every(isPresent) || ![...visits].some(({ isHalted }) => isHalted)) return;
  let hasOutcome = false;
  void writer.write(Infinity).then(() => (hasOutcome = true));
  const isOver = (): boolean => hasOutcome || !isAble(writer);
  const problem = `${writer.name} cannot write beside halted tabs`;
  // Each halted tab may hold, or have left, a change that this one cannot send. Its user then presses "Send anyway".
  const isHeldUp = (): boolean =>
    writer.earlierChange === 'other-version' || (writer.earlierChange === 'other-tab' && hasHaltedTab(writer));
  for (let presses = writer.browser.tabsOpened; presses > 0; presses--) {
    await team.expectThat(() => isOver() || isHeldUp(), problem);
    if (isOver()) break;
    report.tell(`${writer.name} sends anyway`);
    await writer.call((group) => group.sendAnyway());
    await scheduler.until(() => !isHeldUp(), 1000);
  }
  await team.expectThat(isOver, problem);
  if (!writer.isHalted) report.count('write beside a halted tab');
}

async function deployMerge(team: Team): Promise<void> {
  const { project, visits, users, outsiders, report, dice } = team;
  const { tips } = project;
  await team.deploy(project.release(dice.chance(0.5) ? tips : tips.toReversed()));
  for (const visit of [...visits]) visit.close('leaves');
  for (const browser of outsiders) team.load(browser);
  await Promise.all(users.map((browser) => team.expectToWork(team.load(browser))));
  if (!(await finishAccessChange(team))) report.fail('liveness', `an owner cannot change access\n${team.describe()}`);
  if (team.plan.server === 'backend' && !((await team.writeInBackend()) && (await team.readInBackend())))
    report.fail('liveness', `the backend cannot use the group\n${team.describe()}`);
  report.count('reunion');
}

export async function playReleases(team: Team): Promise<void> {
  watchHalts(team);
  await found(team);
  for (let round = 0; round < rounds; round++) {
    await takeSteps(team);
    await heal(team);
    await writeBesideHalts(team);
    await deployMerge(team);
  }
  await playOldTabs(team);
  await deployMerge(team);
  await team.expectToWork(team.load(await team.newBrowser()));
}
