/** What happens to the server. */
import { dayMs } from '../plan.ts';
import type { Site } from '../site.ts';
import type { Stage } from '../stage.ts';
import { longestDelayMs } from '../timers.ts';
import type { LevelDisk } from '../../../toolkit/world/level-disk.ts';
import type { Step } from './step.ts';

/** The supervisor starts the server again some time after it has exited. */
function restartAfterExit({ server, scheduler, dice }: Stage): void {
  const downMs = dice.duration(50, 10_000);
  server.run?.process.atExit(() => scheduler.director.after(downMs, () => server.start()));
}

function kill(what: string, effect: (stage: Stage) => void): Step['take'] {
  return (stage) => {
    const { server, report } = stage;
    if (server.run?.process.isAlive !== true) return false;
    report.tell(what);
    server.trouble(0);
    restartAfterExit(stage);
    server.run.process.exit();
    effect(stage);
    return true;
  };
}

function terminate(stage: Stage): boolean {
  const { server, report, sites, plan } = stage;
  const { serving } = server;
  if (serving === null) return false;
  report.tell('the server gets SIGTERM');
  server.trouble(0);
  // A server that hands its vote to a page then depends on that browser.
  if (!plan.server.keepsVote) for (const site of sites) site.isIndependent = false;
  restartAfterExit(stage);
  serving.terminate();
  return true;
}

function diskFault(what: string, apply: (disk: LevelDisk, site: Site) => void): Step['take'] {
  return ({ server, report, scheduler, dice }, site) => {
    const { disk } = server;
    const durationMs = dice.duration(300, 20_000);
    report.tell(`the server's disk ${what} for ${durationMs} ms`);
    apply(disk, site);
    server.trouble(durationMs);
    scheduler.director.after(durationMs, () => disk.repair());
    return true;
  };
}

/** All tabs close. Resolves with whether the server has unloaded their groups. */
export async function unload(stage: Stage): Promise<boolean> {
  const { server, scheduler, report, plan } = stage;
  for (const page of stage.pages) stage.close(page);
  const limitMs = plan.server.closeAfterMs + 20_000;
  const isUnloaded = await scheduler.until(() => server.serving !== null && server.groups.length === 0, limitMs);
  if (isUnloaded) report.count('group unloaded');
  return isUnloaded;
}

/** The server unloads all groups. The idle time is skipped, in several jumps. */
async function passDays(stage: Stage): Promise<boolean> {
  const { server, scheduler, report, dice, plan, sites } = stage;
  if (server.isBusy || server.healthySince > scheduler.now) return false;
  if (!(await unload(stage))) return true;
  // A page may have woken its namespace just before it closed. The server dates that visit when it has handled it.
  await scheduler.sleep(1000);
  // A backlog or a timer loads its group again, and a jump would stretch that over days. Endless work is not excused.
  if (plan.hasBackend && plan.server.forgetAfterMs !== null) {
    if (plan.hasMachines === true) await scheduler.sleep(longestDelayMs);
    await scheduler.until(() => server.areNamespacesIdle, plan.server.closeAfterMs + 60_000);
  }
  if (server.groups.length > 0 && !(await unload(stage))) return true;
  const days = dice.pick([1, 3, 10, 45]);
  report.tell(`${days} days pass`);
  for (let jump = 0; jump < 3; jump++) {
    scheduler.queue.skipTo(scheduler.now + (days * dayMs) / 3);
    await scheduler.sleep(500);
  }
  const overdue = plan.hasBackend ? sites.filter((site) => isOverdue(stage, site)) : [];
  for (const site of sites) {
    site.ledger.excuseOutboxes();
    if (scheduler.now - site.visitedAt < (plan.server.forgetAfterMs ?? Infinity)) continue;
    report.count('group expired');
    stage.watches.get(site)?.expect('lost');
    site.expire();
  }
  const due = sites.filter(({ kept, rights }) => kept !== null && rights.areClocksTrusted).length;
  const hosted = (await server.serving?.namespaces?.countGroups()) ?? due;
  if (hosted < due) report.fail('durability', `the server has ${hosted} groups, but ${due} have not expired`);
  for (const site of overdue) await expectExpiry(stage, site, days);
  return true;
}

/** Whether nothing explains why the server would retain a group beyond `--forget-after`. */
function isOverdue({ server, plan }: Stage, { isIndependent, ledger, rights }: Site): boolean {
  const isPlain = isIndependent && !ledger.needsMarker && rights.areClocksTrusted;
  return isPlain && plan.server.forgetAfterMs !== null && server.serving !== null;
}

/** A group expires although nobody opens its namespace, and although the backend reads its change feed. */
async function expectExpiry({ server, scheduler, report, plan }: Stage, site: Site, days: number): Promise<void> {
  if (days * dayMs <= (plan.server.forgetAfterMs ?? Infinity)) return;
  await scheduler.sleep(3000);
  const listed = await server.serving?.command((operations) => operations.groups());
  if (listed === undefined || listed instanceof Error) return;
  if (listed.some(({ id }) => id === site.id)) report.fail('liveness', `${site.name} has not expired in ${days} days`);
  else if (site.plan.serverName !== '') report.count('group expired in an idle name');
}

export const serverSteps: readonly Step[] = [
  { name: 'crash', weight: 2, take: kill('the server crashes', () => undefined) },
  { name: 'power loss', weight: 2, take: kill('the server loses power', ({ server }) => server.losePower()) },
  { name: 'SIGTERM', weight: 3, take: terminate },
  {
    name: 'stall',
    weight: 3,
    take: ({ server, report, dice }) => {
      const durationMs = dice.duration(500, 12_000);
      report.tell(`the server stalls for ${durationMs} ms`);
      server.run?.process.stall(durationMs);
      server.trouble(durationMs);
      return true;
    },
  },
  { name: 'full disk', weight: 1.5, take: diskFault('is full', (disk) => (disk.isFull = true)) },
  { name: 'slow disk', weight: 1.5, take: diskFault('is slow', (disk) => (disk.slowness = 500)) },
  { name: 'read errors', weight: 1, take: diskFault('cannot read a group', (disk, { id }) => (disk.unreadable = id)) },
  { name: 'unload', weight: 1, take: (stage) => unload(stage).then(() => true) },
  { name: 'days pass', weight: 2, take: passDays },
  {
    name: 'wait',
    weight: 1.5,
    take: async ({ scheduler, dice }) => {
      await scheduler.sleep(dice.between(3000, 12_000));
      return true;
    },
  },
];
