/** Measures the memory and CPU time that `flotilla serve` needs for 100 and 1,000 groups, each with one idle client. */
import { readFileSync } from 'node:fs';
import { middleOf } from '../scripts/shared/figures.ts';
import { compileServe, newBrowser, openVisitor, ServeProcess, type Visitor } from '../scripts/shared/serve-process.ts';
import { forEachAtOnce } from '../scripts/shared/signaling-clients.ts';
import type { Group } from '../src/group/group.ts';
import { signalingOf } from '../src/identity/invite.ts';
import { defineMachine } from '../src/machine/define/reducer.ts';
import type { Measure, Report } from './measure.ts';
import { step, temporaryFolder, until, wait } from './watchdog.ts';

const machine = defineMachine({
  name: 'sum',
  initial: 0,
  apply: (state, added: number) => ({ state: state + added, result: null }),
});

type Sum = Group<number, number, null>;

const atOnce = 32;
const ticksPerSecond = 100;

/** Whether another member is the leader and has committed an entry. */
function isLed(group: Sum): boolean {
  const { role, leader, commit, lastIndex } = group.status().member;
  return role !== 'leader' && leader !== null && commit === lastIndex;
}

/** Reads CPU time in seconds and memory in megabytes. Works on Linux only. */
function useOf({ pid }: ServeProcess): { readonly seconds: number; readonly megabytes: number } {
  const fields = readFileSync(`/proc/${pid}/stat`, 'utf8').split(') ')[1]?.split(' ') ?? [];
  const [, kilobytes] = /VmRSS:\s+(\d+)/.exec(readFileSync(`/proc/${pid}/status`, 'utf8')) ?? [];
  return { seconds: (Number(fields[11]) + Number(fields[12])) / ticksPerSecond, megabytes: Number(kilobytes) / 1000 };
}

interface Run {
  readonly report: Report;
  readonly rounds: number;
  readonly settleMs: number;
  readonly roundMs: number;
}

async function measureUse(server: ServeProcess, name: string, run: Run): Promise<void> {
  const { report, rounds, settleMs, roundMs } = run;
  await wait('the server to settle', settleMs);
  const memory: number[] = [];
  const load: number[] = [];
  for (let round = 0; round < rounds; round++) {
    const before = useOf(server);
    const at = performance.now();
    await wait(`round ${round + 1} of ${rounds} of ${name}`, roundMs);
    const after = useOf(server);
    memory.push(after.megabytes);
    load.push((100 * (after.seconds - before.seconds)) / ((performance.now() - at) / 1000));
  }
  report({ name: `${name}.memory`, unit: 'MB', ...middleOf(memory) });
  report({ name: `${name}.load`, unit: '% of a core', ...middleOf(load) });
}

async function measureGroups(count: number, run: Run): Promise<void> {
  step('the server to start');
  const server = await ServeProcess.start('--data', temporaryFolder(), '--port', '0');
  const visitors: Visitor[] = [];
  await forEachAtOnce(count, atOnce, async (i) => {
    step(`visitor ${i + 1} of ${count} to create a group`);
    const visitor = await openVisitor(await newBrowser());
    visitors.push(visitor);
    const group = await visitor.host.create(machine, signalingOf(server.address));
    await group.propose(1);
    await until(`the server to lead group ${i + 1} of ${count}`, () => isLed(group));
  });
  await measureUse(server, `server.${count}`, run);
  for (const { host } of visitors) host.close();
  await server.end('SIGKILL');
}

export const server: Measure = async (report, { rounds = 5, isSmallest }) => {
  await compileServe();
  const run = { report, rounds, settleMs: isSmallest ? 0 : 5000, roundMs: isSmallest ? 200 : 2000 };
  for (const count of isSmallest ? [0, 1] : [0, 100, 1000]) await measureGroups(count, run);
};
