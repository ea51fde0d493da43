/**
 * One run of the plan `releases`. In each round, developers deploy edits, forks and rollbacks while tabs write under
 * faults. The faults then end, and a release that joins all branches is deployed, which must end every halt.
 */
import { releaseSteps } from './steps.ts';
import type { Team } from './team.ts';
import type { Visit } from './visit.ts';

const rounds = 2;
const stepsPerRound = 22;
/** How long tabs get to open the group, to upgrade it, or to write. */
const settleMs = 60_000;

async function expectThat(team: Team, holds: () => boolean, problem: string): Promise<void> {
  if (!(await team.scheduler.until(holds, settleMs))) team.report.fail('liveness', `${problem}\n${team.describe()}`);
}

async function found(team: Team): Promise<void> {
  await team.server?.untilServing();
  if (team.plan.server === 'backend') await team.readInBackend();
  const visit = team.load(await team.newBrowser());
  await expectThat(team, () => visit.group !== null, 'the first tab cannot open the group');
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
  const { browsers, visits, scheduler, report } = team;
  report.tell('the faults end');
  const ends = [...visits].map(({ tab }) => tab.process.stalledUntil);
  const last = Math.max(scheduler.now, ...ends, ...browsers.map(({ computer }) => computer.offlineUntil));
  await scheduler.sleep(last - scheduler.now);
  await team.server?.heal(false);
  for (const browser of browsers) if (team.visitsOf(browser).length === 0) team.load(browser);
}

/** A tab that has the group's release, in a browser that votes, gets an outcome, whichever other tabs have halted. */
async function writeBesideHalts(team: Team): Promise<void> {
  const { visits, browsers, scheduler, report } = team;
  await scheduler.sleep(5000);
  const isAble = ({ isHalted, hasVote }: Visit): boolean => hasVote && !isHalted;
  const able = [...visits].filter(isAble);
  const hasHaltedTab = ({ browser }: Visit): boolean => team.visitsOf(browser).some(({ isHalted }) => isHalted);
  const writer = team.dice.pick(able.filter(hasHaltedTab)) ?? team.dice.pick(able);
  // A browser whose tabs have failed to open the group has no member that could vote.
  const areAllPresent = (): boolean =>
    browsers.every((browser) => team.visitsOf(browser).some(({ group }) => group !== null));
  if (writer === undefined || !areAllPresent() || ![...visits].some(({ isHalted }) => isHalted)) return;
  let hasOutcome = false;
  void writer.write(Infinity).then(() => (hasOutcome = true));
  await expectThat(team, () => hasOutcome || !isAble(writer), `${writer.name} cannot write beside halted tabs`);
  if (!writer.isHalted) report.count('write beside a halted tab');
}

async function expectToWork(team: Team, visit: Visit): Promise<void> {
  const { version } = visit.build.machine;
  await expectThat(team, () => visit.isHalted || visit.groupVersion === version, `${visit.name} is not upgraded`);
  if (visit.isHalted) team.report.fail('liveness', `${visit.name} has halted, although it has all releases`);
  else if ((await visit.write(settleMs)) === null) await visit.read();
  else team.report.fail('liveness', `${visit.name} cannot write\n${team.describe()}`);
}

async function deployMerge(team: Team): Promise<void> {
  const { project, visits, browsers, report, dice } = team;
  const { tips } = project;
  await team.deploy(project.release(dice.chance(0.5) ? tips : tips.toReversed()));
  for (const visit of [...visits]) visit.close('leaves');
  await Promise.all(browsers.map((browser) => expectToWork(team, team.load(browser))));
  if (team.plan.server === 'backend' && !((await team.writeInBackend()) && (await team.readInBackend())))
    report.fail('liveness', `the backend cannot use the group\n${team.describe()}`);
  report.count('reunion');
}

export async function playReleases(team: Team): Promise<void> {
  await found(team);
  for (let round = 0; round < rounds; round++) {
    await takeSteps(team);
    await heal(team);
    await writeBesideHalts(team);
    await deployMerge(team);
  }
  await expectToWork(team, team.load(await team.newBrowser()));
}
