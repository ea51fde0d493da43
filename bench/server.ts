/**
 * Measures the resources that `flotilla serve` needs for 100 and 1,000 groups: open with one idle client each, then
 * closed. Also measures a client's command latency over the server link, with WebRTC to `flotilla member` as the
 * baseline. Both are leaders, and use the same disk.
 */
import { spawn } from 'node:child_process';
import { mkdtempSync, readFileSync, rmSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { setTimeout as sleep } from 'node:timers/promises';
import { middleOf, progress } from '../scripts/shared/figures.ts';
import {
  compileServe,
  flotilla,
  newBrowser,
  openVisitor,
  ServeProcess,
  type Visitor,
} from '../scripts/shared/serve-process.ts';
import { forEachAtOnce } from '../scripts/shared/signaling-clients.ts';
import { createSignalingServer } from '../signaling-server/index.ts';
import type { Group } from '../src/group/group.ts';
import { signalingOf } from '../src/identity/invite.ts';
import { defineMachine } from '../src/machine/reducer.ts';
import { openNodeHost } from '../src/node/index.ts';
import type { Measure } from './measure.ts';

const machine = defineMachine({
  name: 'sum',
  initial: 0,
  apply: (state, added: number) => ({ state: state + added, result: null }),
});

type Sum = Group<number, number, null>;

const atOnce = 32;
/** No more clients arrive after this many milliseconds: they all run in this process, and could overload it. */
const arrivalMs = 900_000;
const commands = 200;
const turnMs = 2000;
const settleMs = 5000;
const ticksPerSecond = 100;

/** Waits until another member is the leader and has committed an entry. */
async function untilLed(group: Sum): Promise<void> {
  for (;;) {
    const { role, leader, commit, lastIndex } = group.status().member;
    if (role !== 'leader' && leader !== null && commit === lastIndex) return;
    await sleep(50);
  }
}

/** Reads CPU time in seconds and memory in megabytes. Works on Linux only. */
function useOf({ pid }: ServeProcess): { readonly seconds: number; readonly megabytes: number } {
  const fields = readFileSync(`/proc/${pid}/stat`, 'utf8').split(') ')[1]?.split(' ') ?? [];
  const [, kilobytes] = /VmRSS:\s+(\d+)/.exec(readFileSync(`/proc/${pid}/status`, 'utf8')) ?? [];
  return { seconds: (Number(fields[11]) + Number(fields[12])) / ticksPerSecond, megabytes: Number(kilobytes) / 1000 };
}

async function measureUse(
  server: ServeProcess,
  name: string,
  report: Parameters<Measure>[0],
  rounds: number,
): Promise<void> {
  progress(name);
  await sleep(settleMs);
  const memory: number[] = [];
  const load: number[] = [];
  for (let round = 0; round < rounds; round++) {
    const before = useOf(server);
    const at = performance.now();
    await sleep(turnMs);
    const after = useOf(server);
    memory.push(after.megabytes);
    load.push((100 * (after.seconds - before.seconds)) / ((performance.now() - at) / 1000));
  }
  report({ name: `${name}.memory`, unit: 'MB', ...middleOf(memory) });
  report({ name: `${name}.load`, unit: '% of a core', ...middleOf(load) });
}

async function untilClosed(server: ServeProcess): Promise<void> {
  const url = server.address.replace(/^ws/, 'http').replace(/\/?#.*/, '/readyz');
  while (((await (await fetch(url)).json()) as { readonly open: number }).open > 0) await sleep(200);
}

async function measureGroups(count: number, report: Parameters<Measure>[0], rounds: number): Promise<void> {
  const data = mkdtempSync(join(tmpdir(), 'flotilla-bench-'));
  let server = await ServeProcess.start('--data', data, '--port', '0', '--close-after', '1');
  try {
    if (count === 100) await measureUse(server, 'server.0', report, rounds);
    const visitors: Visitor[] = [];
    let served = 0;
    let isOver = false;
    const arrival = forEachAtOnce(count, atOnce, async (i) => {
      if (isOver) return;
      progress(`visitors: ${i} of ${count}`);
      const visitor = await openVisitor(await newBrowser());
      visitors.push(visitor);
      const group = await visitor.host.create(machine, signalingOf(server.address));
      await group.propose(1);
      await untilLed(group);
      served++;
    });
    await Promise.race([arrival, sleep(arrivalMs)]);
    isOver = true;
    report({ name: `server.${count}.visitors`, value: served, unit: 'visitors', n: 1 });
    await measureUse(server, `server.${count}.visited`, report, rounds);
    for (const { host } of visitors) host.close();
    await untilClosed(server);
    await server.end('SIGTERM');
    server = await ServeProcess.start('--data', data, '--port', '0');
    await measureUse(server, `server.${count}.stored`, report, rounds);
  } finally {
    await server.end('SIGKILL');
    rmSync(data, { recursive: true, force: true, maxRetries: 5 });
  }
}

async function measureCommands(report: Parameters<Measure>[0]): Promise<void> {
  const data = mkdtempSync(join(tmpdir(), 'flotilla-bench-'));
  const server = await ServeProcess.start('--data', join(data, 'server'), '--port', '0');
  const signaling = await createSignalingServer({ port: 0 });
  const { host } = await openVisitor(await newBrowser());
  const other = await openNodeHost({ database: await newBrowser() });
  const groups = [await host.create(machine, signalingOf(server.address)), await other.create(machine, signaling.url)];
  const options = ['member', '--data', join(data, 'member'), groups[1]?.invite ?? ''];
  const member = spawn(process.execPath, [flotilla, ...options], { stdio: 'ignore' });
  try {
    await Promise.all(groups.map(untilLed));
    const times: number[][] = groups.map(() => []);
    // Alternate the two, so that background load affects them equally.
    for (let i = 0; i < commands; i++) {
      for (const [at, group] of groups.entries()) {
        const begun = performance.now();
        await group.propose(1);
        times[at]?.push(performance.now() - begun);
      }
    }
    const [here = [], floor = []] = times;
    report({ name: 'server.command.webrtc', unit: 'ms', ...middleOf(floor) });
    report({ name: 'server.command', unit: 'ms', ...middleOf(here), floor: middleOf(floor).value });
  } finally {
    host.close();
    other.close();
    member.kill('SIGKILL');
    await server.end('SIGKILL');
    await signaling.close();
    rmSync(data, { recursive: true, force: true, maxRetries: 5 });
  }
}

export const server: Measure = async (report, rounds = 5) => {
  await compileServe();
  await measureCommands(report);
  for (const count of [100, 1000]) await measureGroups(count, report, rounds);
};
