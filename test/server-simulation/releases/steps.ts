/** What the developers, the users and their machines do in the plan `releases`. */
import type { SimServer } from '../server.ts';
import { removeUser, revokeLinks } from './access.ts';
import type { Build } from './project.ts';
import type { Team } from './team.ts';
import type { Visit } from './visit.ts';

export interface ReleaseStep {
  readonly name: string;
  readonly weight: number;
  /** Returns false if the step is not possible now. */
  readonly take: (team: Team) => Promise<boolean> | boolean;
}

const maxUsers = 4;
const maxTabs = 2;

/** Deploys a build, unless `choose` finds none. Some pages load it at once. */
function deploying(choose: (team: Team) => Build | undefined): ReleaseStep['take'] {
  return async (team) => {
    const build = choose(team);
    if (build === undefined) return false;
    await team.deploy(build);
    const share = team.dice.pick([0, 0.5, 1]);
    for (const visit of [...team.visits]) if (team.dice.chance(share)) team.reload(visit);
    return true;
  };
}

/** Branches off one of the deployed build's parents, so that both have the same number. */
function fork({ project, deployed, dice }: Team): Build | undefined {
  const earlier = [...deployed.ancestry].filter((build) => build !== deployed);
  const newest = Math.max(...earlier.map(({ machine }) => machine.version));
  const parent = dice.pick(earlier.filter(({ machine }) => machine.version === newest));
  return parent && project.release([parent]);
}

function merge({ project, deployed, dice }: Team): Build | undefined {
  const other = dice.pick(project.tips.filter((tip) => !tip.ancestry.has(deployed)));
  return other && project.release(dice.chance(0.5) ? [deployed, other] : [other, deployed]);
}

function withVisit(action: (visit: Visit, team: Team) => void, needsGroup = false): ReleaseStep['take'] {
  return (team) => {
    const visit = team.dice.pick([...team.visits].filter(({ group }) => group !== null || !needsGroup));
    if (visit !== undefined) action(visit, team);
    return visit !== undefined;
  };
}

/** @param choose returns the build that the tab loads */
function opening(choose: (team: Team) => Build | undefined): ReleaseStep['take'] {
  return async (team) => {
    const { dice, browsers, users, accessChange } = team;
    const isNew = users.length < maxUsers && accessChange === null && dice.chance(0.5);
    const known = dice.pick(browsers.filter((browser) => team.visitsOf(browser).length < maxTabs));
    const browser = isNew ? await team.newBrowser() : known;
    if (browser !== undefined) team.load(browser, choose(team));
    return browser !== undefined;
  };
}

function goOffline(visit: Visit, { dice, scheduler, report }: Team): void {
  const { name, computer } = visit.browser;
  const durationMs = dice.duration(500, 15_000);
  report.tell(`${name} is offline for ${durationMs} ms`);
  computer.offlineUntil = Math.max(computer.offlineUntil, scheduler.now + durationMs);
  if (visit.group !== null) void visit.write(Infinity);
}

function freeze(visit: Visit, { dice }: Team): void {
  visit.freeze(dice.duration(500, 15_000));
}

function closeLeader({ leader }: Team): boolean {
  leader?.close('leaves');
  return leader !== undefined;
}

function cutOffFromLeader(team: Team): boolean {
  const { leader, working, dice } = team;
  const visit = dice.pick(working.filter(({ browser }) => browser !== leader?.browser));
  if (leader === undefined || visit === undefined) return false;
  team.cut(leader.browser, visit.browser);
  void visit.write(Infinity);
  return true;
}

/** Injects a fault into the server, and ends it later. */
function serverFault(name: string, inject: (server: SimServer, durationMs: number) => void): ReleaseStep {
  const take = ({ server, dice, scheduler, report }: Team): boolean => {
    if (!server?.serving) return false;
    const durationMs = dice.duration(100, 8000);
    report.tell(`${name}, for ${durationMs} ms`);
    inject(server, durationMs);
    scheduler.director.after(durationMs, () => {
      server.disk.repair();
      server.start();
    });
    return true;
  };
  return { name, weight: 0.5, take };
}

export const releaseSteps: readonly ReleaseStep[] = [
  { name: 'deploy an edit', weight: 1.5, take: deploying(({ project, deployed }) => project.release([deployed])) },
  { name: 'deploy a fork', weight: 2, take: deploying(fork) },
  { name: 'deploy a merge', weight: 1, take: deploying(merge) },
  { name: 'deploy without the releases', weight: 0.4, take: deploying(({ project }) => project.release([])) },
  { name: 'roll back', weight: 1.5, take: deploying(({ project, dice }) => dice.pick(project.builds.slice(0, -1))) },
  { name: 'open a tab', weight: 4, take: opening(({ deployed }) => deployed) },
  { name: 'open a cached build', weight: 1.5, take: opening(({ project, dice }) => dice.pick(project.builds)) },
  { name: 'write in a tab', weight: 10, take: withVisit((visit) => void visit.write(Infinity), true) },
  { name: 'reload a tab', weight: 3, take: withVisit((visit, team) => void team.reload(visit)) },
  { name: 'close a tab', weight: 1.5, take: withVisit((visit) => visit.close('leaves')) },
  { name: 'crash a tab', weight: 1, take: withVisit((visit) => visit.close('crashes')) },
  { name: 'freeze a tab', weight: 1, take: withVisit(freeze) },
  { name: 'write while offline', weight: 1.5, take: withVisit(goOffline) },
  { name: 'the leader leaves', weight: 1.5, take: closeLeader },
  { name: 'cut a link to the leader', weight: 1, take: cutOffFromLeader },
  { name: 'remove a user', weight: 1.5, take: removeUser },
  { name: 'revoke the links', weight: 0.7, take: revokeLinks },
  {
    name: 'write in the backend',
    weight: 2,
    take: (team) => {
      if (team.plan.server === 'backend') void team.writeInBackend();
      return team.plan.server === 'backend';
    },
  },
  serverFault('the server loses power', (server) => {
    server.run?.process.exit();
    server.losePower();
  }),
  serverFault('the server gets SIGTERM', (server) => server.run?.terminate()),
  serverFault('the server stalls', (server, durationMs) => server.run?.process.stall(durationMs)),
  serverFault("the server's disk is slow", ({ disk }) => void (disk.slowness = 500)),
];
