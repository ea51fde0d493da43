/** One run: founds the groups, then alternates between random steps and checkpoints. */
import { createHash } from 'node:crypto';
import { playAdoption } from './adoption/adoption.ts';
import { Household } from './adoption/household.ts';
import { installAuthorize } from './authorize.ts';
import { createInBackend, readInBackend } from './backend-requests.ts';
import { checkpoint } from './checkpoint.ts';
import { untilSilent } from './cluster/scenarios.ts';
import { watchDiagnoses } from './diagnosis.ts';
import { hostMutants } from './mutants/host-mutants.ts';
import { installOnOpen } from './on-open.ts';
import { playMeetings } from './people/meetings.ts';
import { Party } from './people/party.ts';
import { loadReleasedBuild } from './personal-links/builds.ts';
import { Club } from './personal-links/club.ts';
import { playPersonalLinks } from './personal-links/personal-links.ts';
import {
  firstAdoptionSeed,
  firstPeopleSeed,
  firstPersonalLinkSeed,
  firstReceiptSeed,
  firstReleaseSeed,
} from './plan.ts';
import { Circle, type CircleScript } from './receipts/circle.ts';
import { playReceipts } from './receipts/receipts.ts';
import { playReleases } from './releases/releases.ts';
import { Team } from './releases/team.ts';
import type { Report, RunResult } from './report.ts';
import type { Scenario } from './scenarios/scenarios.ts';
import type { Site } from './site.ts';
import { Stage } from './stage.ts';
import { shareLink } from './steps/access-steps.ts';
import { openAs } from './steps/account-steps.ts';
import { copyStore } from './steps/disaster-steps.ts';
import { installMachines } from './timer-checks.ts';
import { Workload } from './workload.ts';
import { Year, type YearPlan } from './year/year.ts';
import { Dice } from '../../toolkit/world/dice.ts';
import { useGlobals } from './world/globals.ts';
import type { Scheduler } from '../../toolkit/world/scheduler.ts';

/** A run, or a week of a year, has some ten thousand. Far more mean that something loops. */
const maxEventsPerRun = 2_000_000;

/** Taken before the globals are replaced. */
const realImmediate = setImmediate;

async function found(stage: Stage, site: Site): Promise<void> {
  const { scheduler, report, dice, browsers } = stage;
  const { isRoom, accessControlFrom } = site.plan;
  const founder = dice.pick(browsers) ?? (await stage.newBrowser());
  const role = accessControlFrom === 1 ? 'editor' : 'owner';
  const terms = { text: null, role, isSingleUse: false, until: Infinity, knownAt: scheduler.now } as const;
  site.rights.grant(founder.name, 'owner')(scheduler.now);
  const page = stage.open(site, founder, isRoom ? site.rights.addLink(terms) : null);
  if (!(await scheduler.until(() => page.group !== null, 30_000))) {
    report.fail('liveness', `${page.name} cannot create ${site.name}: ${page.describe()}`);
  }
  await page.write();
  const link = await shareLink(page, stage, 'invite');
  await shareLink(page, stage, 'readOnlyInvite');
  // The first invites are as old as the group, so no rollback drops them.
  if (link !== null) site.entrance = { link, made: { at: 0, storedAt: -1, isCopied: true, mayBeLost: false } };
  if (dice.chance(0.2)) return;
  await scheduler.until(() => page.isHosted, 10_000);
  await page.write();
  await scheduler.sleep(600);
}

/** The backend creates the group, in some runs while the server loses power, and invites the first browser. */
async function foundInBackend(stage: Stage, site: Site): Promise<void> {
  const { scheduler, report, dice, browsers, server } = stage;
  if (dice.chance(0.3)) {
    const opening = readInBackend(stage, site);
    await scheduler.sleep(dice.duration(3, 200));
    report.tell('the server loses power');
    server.trouble(0);
    server.run?.process.exit();
    server.losePower();
    await Promise.all([opening, server.untilServing()]);
  }
  const links = await createInBackend(stage, site);
  if (links === null) {
    report.fail('liveness', `the backend cannot create ${site.name}`);
    return;
  }
  const page = stage.open(site, dice.pick(browsers) ?? (await stage.newBrowser()), links.founder);
  if (!(await scheduler.until(() => page.isHosted, 30_000))) {
    report.fail('liveness', `${page.name} cannot join ${site.name}: ${page.describe()}`);
  }
  await page.write();
  await scheduler.sleep(3000);
  site.entrance = { link: links.entrance, made: { at: 0, storedAt: -1, isCopied: true, mayBeLost: false } };
}

/** Two users arrive. The group learns of accounts with the first sign-in, which may meet the first faults. */
async function admitUsers(stage: Stage, site: Site): Promise<void> {
  const { accounts, rights } = site;
  if (accounts === null) return;
  rights.addLink({ text: null, role: 'none', isSingleUse: false, until: Infinity, knownAt: stage.scheduler.now });
  await openAs(stage, site, accounts.register('editor'));
  await openAs(stage, site, accounts.register(stage.dice.pick(['editor', 'owner'])));
  await stage.scheduler.sleep(stage.dice.duration(50, 5000));
}

async function play(stage: Stage, scenario: Scenario | null): Promise<void> {
  const { report, plan, server, sites, focus } = stage;
  report.tell(`focus: ${focus ?? 'none'}`);
  report.tell(`server: ${JSON.stringify(plan.server)}`);
  for (const group of plan.groups) report.tell(`group: ${JSON.stringify(group)}`);
  if (plan.hasBackend) installOnOpen(stage);
  if (plan.hasMachines === true) installMachines(stage);
  installAuthorize(stage);
  await server.heal(false);
  watchDiagnoses(stage);
  for (const site of sites) {
    await (site.plan.isCreatedByBackend ? foundInBackend : found)(stage, site);
    await admitUsers(stage, site);
    if (scenario !== null) return scenario(stage, site);
  }
  if (plan.hasDisasters === true) copyStore(stage);
  const workload = new Workload(stage);
  for (let round = 1; round <= plan.rounds; round++) {
    await workload.playRound();
    await checkpoint(stage, round === plan.rounds);
  }
  if (server.database !== null) await untilSilent(stage);
}

export function runSeed(seed: number, scenario: Scenario | null = null): Promise<RunResult> {
  if (seed >= firstPersonalLinkSeed) return runPersonalLinks(seed);
  if (seed >= firstReleaseSeed) return runReleases(seed);
  if (seed >= firstAdoptionSeed) return runAdoption(seed);
  if (seed >= firstReceiptSeed) return runCircle(seed, { play: playReceipts });
  if (seed >= firstPeopleSeed) return runParty(seed);
  const stage = new Stage(seed);
  const { scheduler, report } = stage;
  return run({ seed, scheduler, report, maxEvents: maxEventsPerRun }, () => play(stage, scenario));
}

function runParty(seed: number): Promise<RunResult> {
  const party = new Party(seed);
  const { scheduler, report } = party;
  return run({ seed, scheduler, report, maxEvents: maxEventsPerRun }, () => playMeetings(party));
}

export function runCircle(seed: number, { plan, play: direct }: CircleScript): Promise<RunResult> {
  const circle = new Circle(seed, plan);
  const { scheduler, report } = circle;
  // Each replaced state causes a warning, which belongs in the story.
  const { warn } = console;
  Object.assign(console, { warn: (message: string) => report.tell(message.slice(0, 110)) });
  const ran = run({ seed, scheduler, report, maxEvents: maxEventsPerRun }, () => direct(circle));
  return ran.finally(() => Object.assign(console, { warn }));
}

function runAdoption(seed: number): Promise<RunResult> {
  const home = new Household(seed);
  const { scheduler, report } = home;
  return run({ seed, scheduler, report, maxEvents: maxEventsPerRun }, () => playAdoption(home));
}

function runReleases(seed: number): Promise<RunResult> {
  const team = new Team(seed);
  const { scheduler, report } = team;
  return run({ seed, scheduler, report, maxEvents: maxEventsPerRun }, () => playReleases(team));
}

async function runPersonalLinks(seed: number): Promise<RunResult> {
  const club = new Club(seed, await loadReleasedBuild());
  const { scheduler, report } = club;
  return run({ seed, scheduler, report, maxEvents: maxEventsPerRun }, () => playPersonalLinks(club));
}

/** Runs weeks in the life of a group that no server hosts. */
export function runYear({ seed, weeks, mutant }: YearPlan): Promise<RunResult> {
  const year = new Year(seed);
  const { scheduler, report } = year;
  const takeOut = hostMutants.find(({ name }) => name === mutant)?.plant();
  return run({ seed, scheduler, report, maxEvents: (weeks + 1) * maxEventsPerRun }, () => year.play(weeks)).finally(
    takeOut,
  );
}

interface Run {
  readonly seed: number;
  readonly scheduler: Scheduler;
  readonly report: Report;
  readonly maxEvents: number;
}

/** Replaces the globals of the thread: see `world/globals.ts`. Only one run may be active at a time. */
async function run({ seed, scheduler, report, maxEvents }: Run, direct: () => Promise<void>): Promise<RunResult> {
  const crashed = (error: unknown): void =>
    report.fail('crash', error instanceof Error ? (error.stack ?? error.message) : String(error));
  useGlobals(scheduler, new Dice(seed, 0));
  process.on('uncaughtException', crashed).on('unhandledRejection', crashed);
  let isOver = false;
  void direct()
    .catch(crashed)
    .finally(() => (isOver = true));
  await scheduler.run(() => isOver || report.violation !== null || scheduler.events > maxEvents).catch(crashed);
  if (scheduler.events > maxEvents) report.fail('liveness', `the run has not ended after ${maxEvents} events`);
  // Node reports unhandled rejections only when it returns to its event loop.
  await new Promise((resolve) => realImmediate(resolve));
  process.off('uncaughtException', crashed).off('unhandledRejection', crashed);
  const { story, counts, violation } = report;
  const { events } = scheduler;
  const hash = createHash('sha256')
    .update(`${events} ${story.join('\n')}`)
    .digest('hex')
    .slice(0, 16);
  return { seed, violation, story, counts, hash, events };
}
