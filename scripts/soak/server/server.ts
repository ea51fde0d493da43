/**
 * Rounds of `npm run soak -- server`: `flotilla serve` hosts many groups with changing clients, while it is stopped,
 * killed and restarted, its disk fills up, and connections drop silently.
 */
import { spawnSync } from 'node:child_process';
import { mkdtempSync, rmSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { setTimeout as sleep } from 'node:timers/promises';
import { freePort } from '../../shared/free-port.ts';
import { seededRandom } from '../../../src/core/random.ts';
import { signalingOf } from '../../../src/identity/invite.ts';
import { maxSeed } from '../../shared/command-line.ts';
import { quantile } from '../../shared/figures.ts';
import { compileServe, ServeProcess } from '../../shared/serve-process.ts';
import { Crowd } from './crowd.ts';
import { Proxy } from './proxy.ts';

const userCount = 24;
const calmMs = 5000;
const longestFullMs = 8000;
const defaultMinutes = 2;
const tellEveryMs = 60_000;

/** No file of the process can grow beyond this: what it writes fails as on a full disk. */
function limitFiles({ pid }: ServeProcess, most: '1' | 'unlimited'): void {
  const { status, stderr } = spawnSync('prlimit', ['--pid', String(pid), `--fsize=${most}:unlimited`]);
  if (status !== 0) throw new Error(`prlimit, of util-linux, has to limit the files of the server: ${String(stderr)}`);
}

export async function playServer(
  seed: number,
  { minutes, groups, json }: { readonly minutes: number; readonly groups: number; readonly json: boolean },
): Promise<void> {
  await compileServe();
  const random = seededRandom(seed);
  const data = mkdtempSync(join(tmpdir(), 'flotilla-soak-'));
  const port = await freePort();
  const [proxy, publicPort] = await Proxy.open(port);
  const args = ['--data', data, '--host', '127.0.0.1', '--port', String(port), '--close-after', '5'];
  const start = (): Promise<ServeProcess> => ServeProcess.start(...args, '--url', `ws://127.0.0.1:${publicPort}`);
  let server = await start();
  const faults = { stopped: 0, killed: 0, full: 0, silent: 0 };
  const play: Readonly<Record<keyof typeof faults, () => Promise<void> | void>> = {
    stopped: async () => {
      await server.end('SIGTERM');
      server = await start();
    },
    killed: async () => {
      await server.end('SIGKILL');
      server = await start();
    },
    full: async () => {
      limitFiles(server, '1');
      await sleep(random.below(longestFullMs));
      // Some disks are freed only after a crash.
      if (random.below(3) === 0) await play.killed();
      else limitFiles(server, 'unlimited');
    },
    silent: () => proxy.silence(),
  };
  const names = Object.keys(faults) as (keyof typeof faults)[];

  const crowd = new Crowd(signalingOf(server.address), seededRandom(random.below(maxSeed)));
  const begun = performance.now();
  const end = begun + 60_000 * (minutes || defaultMinutes);
  const isOver = (): boolean => performance.now() >= end || crowd.losses.length > 0;
  const next: (keyof typeof faults)[] = [];
  const disturb = async (): Promise<void> => {
    while (!isOver()) {
      await sleep(calmMs + random.below(calmMs));
      if (server.hasFailed) throw new Error(`the server has ended by itself:\n${server.log.join('\n')}`);
      if (next.length === 0) next.push(...names);
      const [name = 'killed'] = next.splice(random.below(next.length), 1);
      if (!json) console.log(`${Math.round((performance.now() - begun) / 1000)} s: ${name}`);
      crowd.fault = name;
      await play[name]();
      faults[name]++;
      await crowd.untilServed();
    }
  };
  const tell = (): void => {
    const { groups: founded, visits, acknowledged, unknown, losses } = crowd;
    const minute = Math.round((performance.now() - begun) / 60_000);
    console.log(
      `${minute} min: ${founded} groups, ${visits} visits, ${acknowledged} commands acknowledged, ${unknown} unknown, ` +
        `${losses.length} lost`,
    );
  };
  const telling = json ? undefined : setInterval(tell, tellEveryMs);
  try {
    await Promise.all([disturb(), ...Array.from({ length: userCount }, () => crowd.live(groups, isOver))]);
    await crowd.visitAll(userCount);
    const { losses, acknowledged, unknown } = crowd;
    const waits = crowd.waits.map(({ ms }) => ms);
    const longest = (fault: string): number =>
      Math.round(Math.max(0, ...crowd.waits.filter(({ after }) => after === fault).map(({ ms }) => ms)));
    const report = {
      groups: crowd.groups,
      visits: crowd.visits,
      acknowledged,
      unknown,
      losses: losses.length,
      ...faults,
      recalled: crowd.recalled,
      medianWaitMs: Math.round(quantile(waits, 0.5)),
      longestWaitMs: Math.round(Math.max(...waits)),
      ...Object.fromEntries(names.map((name) => [`longestWaitMs.${name}`, longest(name)])),
    };
    if (json)
      console.log(JSON.stringify({ name: 'soak.server', value: losses.length, unit: 'losses', seed, ...report }));
    else for (const [what, count] of Object.entries(report)) console.log(`${String(count).padStart(8)} ${what}`);
    if (losses.length > 0) throw new Error(losses.slice(0, 20).join('\n'));
  } catch (error) {
    console.error(server.log.join('\n'));
    throw error;
  } finally {
    clearInterval(telling);
    await server.end('SIGKILL');
    proxy.close();
    rmSync(data, { recursive: true, force: true, maxRetries: 5 });
  }
}
