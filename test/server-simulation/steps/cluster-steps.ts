/** What happens to the processes of a server that share a database. Most faults hit the owner of a namespace. */
import { readInBackend, writeInBackend } from '../backend-requests.ts';
import type { ServerMachine } from '../cluster/balancer.ts';
import type { SimDatabase } from '../cluster/database.ts';
import type { ServerProcess } from '../server-process.ts';
import type { Site } from '../site.ts';
import type { Stage } from '../stage.ts';
import type { Step } from './step.ts';

/** After a fault, the leases and the balancer's checks need this long to settle. */
const failoverMs = 4000;
/** After a single fault of the owner, an open page's write is acknowledged within this time. */
const resumedWithinMs = 20_000;

type Fault = (stage: Stage, machine: ServerMachine, run: ServerProcess, durationMs: number) => void;

function restartAfterExit({ server, scheduler }: Stage, machine: ServerMachine, downMs: number): void {
  server.trouble(failoverMs);
  machine.run?.process.atExit(() => scheduler.director.after(downMs, () => server.startOn(machine)));
}

const kill: Fault = (stage, machine, run, downMs) => {
  stage.report.tell(`${machine.name} crashes`);
  restartAfterExit(stage, machine, downMs);
  run.process.exit();
};

const terminate: Fault = (stage, machine, run, downMs) => {
  stage.report.tell(`${machine.name} gets SIGTERM`);
  restartAfterExit(stage, machine, downMs);
  run.terminate();
};

const freeze: Fault = ({ server, report }, { name }, run, durationMs) => {
  report.tell(`${name} freezes for ${durationMs} ms`);
  server.trouble(durationMs + failoverMs);
  run.process.stall(durationMs);
};

const isolate: Fault = ({ server, report, scheduler }, { name, computer }, _run, durationMs) => {
  report.tell(`${name} is offline for ${durationMs} ms`);
  server.trouble(durationMs + failoverMs);
  computer.offlineUntil = Math.max(computer.offlineUntil, scheduler.now + durationMs);
};

const cutOff: Fault = ({ server, report, scheduler, dice }, { name, computer }, _run, durationMs) => {
  const isSilent = dice.chance(0.5);
  report.tell(`${name} is cut off from the database for ${durationMs} ms${isSilent ? ', silently' : ''}`);
  server.trouble(durationMs + failoverMs);
  server.database?.cutOff.set(computer, { until: scheduler.now + durationMs, isSilent });
};

function hit(fault: Fault): Step['take'] {
  return (stage, site) => {
    const { server, dice } = stage;
    const machine = (dice.chance(0.75) ? server.ownerOf(site.plan.serverName) : null) ?? dice.pick(server.machines);
    if (machine.run?.process.isAlive !== true) return false;
    fault(stage, machine, machine.run, dice.chance(0.3) ? dice.duration(50, 3000) : dice.between(3000, 14_000));
    return true;
  };
}

function databaseFault(
  what: string,
  apply: (database: SimDatabase, durationMs: number, now: number) => void,
): Step['take'] {
  return ({ server, report, dice, scheduler }) => {
    if (server.database === null) return false;
    const durationMs = dice.duration(500, 15_000);
    report.tell(`the database ${what} for ${durationMs} ms`);
    server.trouble(durationMs + failoverMs);
    apply(server.database, durationMs, scheduler.now);
    return true;
  };
}

/** Another process takes a namespace and writes, while its owner cannot notice that and still has its pages. */
async function splitBrain(stage: Stage, site: Site): Promise<boolean> {
  const { server, scheduler, dice, report } = stage;
  const owner = server.ownerOf(site.plan.serverName);
  const other = dice.pick(server.machines.filter((machine) => machine !== owner && machine.run?.isHealthy === true));
  if (owner?.run?.isHealthy !== true || other === undefined) return false;
  const { run } = owner;
  const { promise: reading, resolve: startReading } = Promise.withResolvers<void>();
  // A handle that is open already can read without any write, behind which the read would wait.
  void readInBackend(stage, site, run, reading);
  await scheduler.sleep(1500);
  const durationMs = dice.between(6000, 9000);
  cutOff(stage, owner, run, durationMs);
  // Another process would confirm that the lease has expired (H11).
  owner.separatedUntil = scheduler.now + durationMs;
  if (dice.chance(0.4)) for (const page of stage.pagesOf(site)) void page.write();
  await scheduler.sleep(3200);
  if ((await writeInBackend(stage, site, other.run)) === true) report.count('write beside the previous owner');
  // Only a read that starts after the acknowledgement must contain the write.
  await scheduler.sleep(1);
  for (const page of stage.pagesOf(site)) void page.read();
  run.process.later(startReading);
  await scheduler.sleep(3000);
  return true;
}

/** The owner fails for longer than the limit, and nothing else does. */
async function failOver(stage: Stage, site: Site): Promise<boolean> {
  const { server, scheduler, dice, report } = stage;
  await scheduler.until(() => stage.isQuiet(site), 20_000);
  const owner = server.ownerOf(site.plan.serverName);
  const page = dice.pick(stage.pagesOf(site).filter(({ isHosted, group }) => isHosted && group?.me?.role !== 'reader'));
  const isPlain = stage.isQuiet(site) && site.isIndependent && !site.ledger.needsMarker && site.deployed === 1;
  if (!owner?.run || page === undefined || !isPlain || !server.machines.every(({ run }) => run?.isHealthy))
    return false;
  dice.pick([kill, terminate, freeze, isolate, cutOff])(stage, owner, owner.run, resumedWithinMs + 1000);
  const startedAt = scheduler.now;
  let isOver = false;
  await scheduler.sleep(100);
  void page.write().then(() => (isOver = true));
  if (await scheduler.until(() => isOver || page.group === null, resumedWithinMs)) {
    report.tell(`the failover has taken ${Math.round(scheduler.now - startedAt)} ms`);
  } else {
    report.tell(`  ${page.name}: ${page.describe()}`);
    report.fail(
      'liveness',
      `${page.name} cannot write ${resumedWithinMs} ms after the owner of ${site.name} has failed`,
    );
  }
  return true;
}

async function deploy(stage: Stage): Promise<boolean> {
  const { server, scheduler, dice } = stage;
  for (const machine of server.machines) {
    const { run } = machine;
    if (run?.process.isAlive === true) terminate(stage, machine, run, dice.duration(50, 1000));
    await scheduler.until(() => machine.run !== run && machine.run?.isHealthy === true, 15_000);
  }
  return true;
}

export const clusterSteps: readonly Step[] = [
  { name: 'kill a process', weight: 4, take: hit(kill) },
  { name: 'stop a process', weight: 3, take: hit(terminate) },
  { name: 'freeze a process', weight: 4, take: hit(freeze) },
  { name: 'isolate a machine', weight: 2, take: hit(isolate) },
  { name: 'cut a process off', weight: 4, take: hit(cutOff) },
  { name: 'split the brain', weight: 1, take: splitBrain },
  { name: 'fail over', weight: 1, take: failOver },
  { name: 'rolling deploy', weight: 1, take: deploy },
  {
    name: 'restart the database',
    weight: 2,
    take: databaseFault('is down', (database, durationMs) => database.restart(durationMs)),
  },
  {
    name: 'flaky database',
    weight: 3,
    take: databaseFault('loses answers', (database, durationMs, now) => (database.flakyUntil = now + durationMs)),
  },
];
