/**
 * Scripted runs in which commands fall due in a namespace that nobody visits, while the server fails at random moments.
 */
import { signalingIn } from '../../../src/host/public-api.ts';
import { defineMachine } from '../../../src/machine/define/reducer.ts';
import { untilSilent } from '../cluster/scenarios.ts';
import { dayMs, hourMs } from '../plan.ts';
import { type Scenario, waitFor } from './scenarios.ts';
import { SimAlarm } from '../sim-alarm.ts';
import type { Stage } from '../stage.ts';
import { Tab } from '../tab.ts';

const name = 'timer';
/** After a fault: the lease or the next alarm, and loading the group. */
const recoveryMs = 25_000;

interface Timer {
  /** When each due command was first applied anywhere. */
  readonly firedAt: readonly number[];
  /** Schedules a command, and returns the bounds of its time. */
  set(delayMs: number): Promise<{ readonly from: number; readonly to: number }>;
  /** Like `set`, in a group that a page creates and then leaves. Returns the earliest time. */
  setInPage(delayMs: number): Promise<number>;
  isClosed(): boolean;
}

async function installTimer(stage: Stage): Promise<Timer> {
  const { server, scheduler, plan } = stage;
  const firedAt: number[] = [];
  const machine = defineMachine({
    name,
    initial: { at: null as number | null, fired: 0 },
    apply({ fired }, delayMs: number | null, { time }) {
      if (delayMs !== null) return { state: { at: time + delayMs, fired }, result: null };
      firedAt[fired] ??= scheduler.now;
      return { state: { at: null, fired: fired + 1 }, result: null };
    },
    due: ({ at }) => (at === null ? null : { at, command: null }),
  });
  for (const page of [...stage.pages]) stage.close(page, 'leaves');
  // Resuming `onOpen` would open the namespace after a crash even without a wake time.
  server.onOpen = undefined;
  server.machineOf = (asked) => (asked === name ? machine : null);
  const isEdge = plan.server.hibernateAfterMs !== undefined && plan.server.hibernatesInNode !== true;
  if (isEdge) server.alarm = new SimAlarm(name);
  await restart(stage, 0);
  return {
    firedAt,
    isClosed: () => server.machines.every(({ run }) => run?.isServing !== true || run.namespaces?.find(name) === null),
    async setInPage(delayMs) {
      const tab = new Tab(await stage.newBrowser());
      const signaling = signalingIn({ server: server.addressOf(name) });
      const group = await tab.run(async () => (await tab.openHost()).create(machine, signaling));
      await waitFor(stage, 'the server leads', () => group.status().server?.isHosted === true);
      await scheduler.sleep(3000);
      const from = scheduler.now + delayMs;
      await tab.run(() => group.propose(delayMs));
      tab.process.exit();
      return from;
    },
    async set(delayMs) {
      const from = scheduler.now + delayMs;
      const result = await server.serving?.request(async (backend) => {
        const group = await backend.open({ name, machine, timeoutMs: recoveryMs });
        return group.propose(delayMs).finally(() => group.close());
      });
      if (result !== null) throw new Error(`the backend cannot set the timer: ${String(result)}`);
      return { from, to: scheduler.now + delayMs };
    },
  };
}

function restart({ server, scheduler }: Stage, downMs: number): Promise<void> {
  server.trouble(downMs);
  return server.whileDown(async () => {
    server.losePower();
    await scheduler.sleep(downMs);
  });
}

/** Ends the owner. If there are other processes, it stays down. */
async function fail(stage: Stage): Promise<void> {
  const { server, scheduler, dice, report } = stage;
  const run = server.ownerOf(name)?.run ?? server.serving;
  report.tell('a process ends');
  server.trouble(0);
  if (dice.chance(0.3)) run?.terminate();
  else run?.process.exit();
  await scheduler.until(() => run?.process.isAlive !== true, 15_000);
  if (server.database === null) await restart(stage, dice.duration(10, 10_000));
}

const fireThroughFaults: Scenario = async (stage) => {
  const { server, scheduler, report, dice } = stage;
  const timer = await installTimer(stage);
  for (let round = 0; round < 6; round++) {
    const delayMs = round < 2 ? 150_000 : dice.duration(500, 100_000);
    const { from, to } = await timer.set(delayMs);
    let latest = to + 1000;
    if (round > 0) {
      // Right after the acknowledgement, while the namespace is closed, or while it is being woken.
      if (round > 1) await scheduler.sleep(dice.pick([delayMs / 2, Math.max(0, delayMs - dice.between(0, 3000))]));
      await fail(stage);
      latest = Math.max(latest, scheduler.now + recoveryMs);
    }
    if (round < 2) {
      await scheduler.sleep(from - 20_000 - scheduler.now);
      if (!timer.isClosed()) report.fail('liveness', 'a distant command keeps its name open');
      const queriedAt = server.database?.queriedAt ?? 0;
      if (scheduler.now - queriedAt < 5000) report.fail('liveness', 'a distant command keeps the database awake');
    }
    await waitFor(stage, 'the command is applied', () => timer.firedAt.length > round);
    const firedAt = timer.firedAt[round] ?? 0;
    if (firedAt < from || firedAt > latest) report.fail('liveness', `a command for ${to} was applied at ${firedAt}`);
    await server.untilServing();
    await scheduler.sleep(dice.duration(10, 60_000));
    if (timer.firedAt.length > round + 1) report.fail('durability', 'a due command was applied twice');
  }
  await waitFor(stage, 'nothing is scheduled', () => timer.isClosed() && (server.alarm?.dueAt ?? null) === null);
  await untilSilent(stage);
};

const loseMachine: Scenario = async (stage) => {
  const { server, scheduler, report } = stage;
  const timer = await installTimer(stage);
  const { machineOf } = server;
  await timer.set(20_000);
  server.machineOf = () => null;
  await restart(stage, 0);
  await scheduler.sleep(100_000);
  const reports = server.journal.filter((line) => line.includes('no machine with `due`')).length;
  if (reports === 0 || reports > 10) report.fail('no-silent-failure', `the log has ${reports} reports`);
  server.machineOf = machineOf;
  await restart(stage, 0);
  await waitFor(stage, 'the command is applied', () => timer.firedAt.length > 0);
};

const gainMachine: Scenario = async (stage) => {
  const timer = await installTimer(stage);
  const { machineOf } = stage.server;
  let isDeployed = false;
  stage.server.machineOf = (asked) => (isDeployed ? machineOf?.(asked) : null);
  await restart(stage, 0);
  await timer.set(hourMs);
  isDeployed = true;
  const { from } = await timer.set(60_000);
  await expectFiredAt(stage, timer, from);
};

const deleteGroup: Scenario = async (stage) => {
  const { server, scheduler, report } = stage;
  const timer = await installTimer(stage);
  await timer.set(150_000);
  await waitFor(stage, 'the name closes', () => timer.isClosed());
  await server.serving?.command((operations) => operations.delete({ name }));
  await waitFor(stage, 'the name closes again', () => timer.isClosed());
  if (await scheduler.until(() => !timer.isClosed(), 160_000)) report.fail('liveness', 'a deleted name is woken');
};

async function expectFiredAt(stage: Stage, timer: Timer, from: number): Promise<void> {
  await waitFor(stage, 'the command is applied', () => timer.firedAt.length > 0);
  const lateMs = (timer.firedAt[0] ?? 0) - from;
  if (lateMs < 0 || lateMs > 1000) stage.report.fail('liveness', `the command was applied ${lateMs} ms late`);
}

const crashAfterPage: Scenario = async (stage) => {
  const timer = await installTimer(stage);
  const from = await timer.setInPage(60_000);
  await restart(stage, 30_000);
  await expectFiredAt(stage, timer, from);
};

const waitForDays: Scenario = async (stage) => {
  const { scheduler } = stage;
  const timer = await installTimer(stage);
  const from = await timer.setInPage(3 * dayMs);
  const end = from - 40_000;
  while (scheduler.now < end) {
    await waitFor(stage, 'the name closes', () => timer.isClosed());
    await untilSilent(stage);
    scheduler.queue.skipTo(Math.min(scheduler.now + 5 * hourMs, end));
    await scheduler.sleep(5000);
  }
  await expectFiredAt(stage, timer, from);
};

/** C16: the time stands still for much longer than the command's delay. */
const setClockBack: Scenario = async (stage) => {
  const { server, scheduler, report } = stage;
  const timer = await installTimer(stage);
  const pauseMs = 150_000;
  const { from } = await timer.set(300);
  for (const site of stage.sites) site.distrustClocks();
  for (const { computer } of server.machines) computer.clockErrorMs = -pauseMs;
  await scheduler.sleep(pauseMs - 20_000);
  if (!timer.isClosed()) report.fail('liveness', 'the name stays open while the time stands still');
  if (server.journal.some((line) => line.includes('scheduled commands wait')))
    report.fail('liveness', 'a command is requested before its time');
  await expectFiredAt(stage, timer, from + pauseMs);
};

/** By name. */
export const dueScenarios: Readonly<Record<string, Scenario>> = {
  'is applied once and on time, whenever its owner ends': fireThroughFaults,
  'outlasts a deployment that lacks its machine': loseMachine,
  "is on time in a page's group whose server crashes right after the last command": crashAfterPage,
  "is on time after three days in a page's group": waitForDays,
  'is applied by a machine that the application provides while its name is open': gainMachine,
  "waits in a closed name after the server's clock was set back": setClockBack,
  'is cancelled by the deletion of its group': deleteGroup,
};
