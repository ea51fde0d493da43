/** The worker thread of `server-time.long.test.ts`: a backend's group and a page across pauses, in virtual time. */
import assert from 'node:assert/strict';
import { parentPort } from 'node:worker_threads';
import type { Group } from '../../../src/group/group.ts';
import { joinByInvite } from '../../../src/host/public-api.ts';
import { makeIdentity } from '../../../src/identity/host-keys.ts';
import type { ApplyContext } from '../../../src/machine/machine.ts';
import { defineMachine } from '../../../src/machine/define/reducer.ts';
import { Browser } from '../browser.ts';
import { dayMs, hourMs, noSizeLimit, type ServerPlan } from '../plan.ts';
import { Report } from '../report.ts';
import { SimServer } from '../server.ts';
import { Dice } from '../../../toolkit/world/dice.ts';
import { useGlobals } from '../world/globals.ts';
import { Network } from '../world/pipes.ts';
import { Scheduler } from '../../../toolkit/world/scheduler.ts';
import { SimWebRtc } from '../world/webrtc.ts';
import { Tab } from './simulated-tab.ts';

export interface TimeRun {
  readonly plan?: Partial<ServerPlan>;
  readonly hasDue?: boolean;
  readonly hasAccessControl?: boolean;
}

type Times = Group<number, null, number>;

function assertNear(what: string, actual: number, expected: number): void {
  assert(Math.abs(actual - expected) < 500, `${what} is off by ${actual - expected} ms`);
}

/** Commits a command, compares its time with the estimate, and returns it. */
async function commit(who: string, group: Times): Promise<number> {
  const estimate = group.time();
  const time = await group.propose(null);
  assertNear(`the estimate of ${who}`, estimate, time);
  return time;
}

/** Returns how many days the group has counted for each change of the server's date. */
async function play(scheduler: Scheduler, { plan, hasDue, hasAccessControl }: TimeRun): Promise<number[]> {
  const network = new Network(scheduler, new Dice(1, 1));
  const usual = { closeAfterMs: 1000, forgetAfterMs: null, backupEveryMs: dayMs, backupsKept: 1, keepsVote: true };
  const server = new SimServer(
    network,
    { ...usual, maxGroupBytes: noSizeLimit, ...plan },
    new Report(() => scheduler.now),
  );
  const definition = {
    name: 'times',
    initial: 0,
    apply: (_state: number, _command: null, { time }: ApplyContext) => ({ state: time, result: time }),
    ...(hasDue && { due: () => null }),
  };
  const machine = hasAccessControl ? defineMachine({ ...definition, may: 'editor' }) : defineMachine(definition);
  const request = async <Result>(handler: (group: Times) => Promise<Result>): Promise<Result> => {
    const result = await (server.serving ?? assert.fail()).request(async (backend) => {
      const group = await backend.open({ name: 'lot', machine }, {});
      return handler(group).finally(() => group.close());
    });
    if (result instanceof Error) throw result;
    return result;
  };
  await server.untilServing();
  const invite = await request((group) => Promise.resolve(group.invite));
  let last = scheduler.date;
  const counted: number[] = [];
  for (const days of [5, 120, -2, 3]) {
    await scheduler.sleep(15_000);
    for (const { computer } of server.machines) computer.clockErrorMs += days * dayMs;
    const time = await request((group) => commit(`the backend after ${days} days`, group));
    counted.push(Math.round((time - last) / dayMs));
    last = time;
  }

  const browser = new Browser('', await makeIdentity(), server, new SimWebRtc(network), false);
  const open = async (): Promise<[Tab, Times]> => {
    const tab = new Tab(browser);
    return [tab, await tab.run((host) => joinByInvite({ machine, invite }, (action) => action(host)))];
  };
  const tabs: Tab[] = [];
  for (const who of ['a newcomer', 'a secondary tab']) {
    await scheduler.sleep(15_000);
    const [tab, group] = await open();
    last = await tab.run(() => commit(who, group));
    tabs.unshift(tab);
  }
  const committedAt = scheduler.now;
  await scheduler.sleep(1000);
  for (const tab of tabs) await tab.close();
  await scheduler.sleep(15_000);
  browser.computer.offlineUntil = scheduler.now + 10_000;
  browser.computer.clockErrorMs = hourMs;
  const [tab, group] = await open();
  assertNear('the offline estimate', group.time(), last + scheduler.now - committedAt + hourMs);
  await scheduler.sleep(40_000);
  await tab.run(() => commit('a page that has reconnected', group));
  return counted;
}

async function measure(run: TimeRun): Promise<number[] | string> {
  const scheduler = new Scheduler();
  useGlobals(scheduler, new Dice(1, 0));
  const outcomes: (number[] | string)[] = [];
  void play(scheduler, run)
    .catch(String)
    .then((outcome) => outcomes.push(outcome));
  await scheduler.run(() => outcomes.length > 0 || scheduler.now > 600_000);
  return outcomes[0] ?? 'the run did not end';
}

parentPort?.on('message', (run: TimeRun) => void measure(run).then((result) => parentPort?.postMessage(result)));
