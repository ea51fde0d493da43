/**
 * Measures the object of `hostingWorker` in workerd at its default limits: its memory and the cost of waking it. All
 * places are taken, and 50 groups have a page. Those grow from short lists to the size limit.
 */
import { randomBytes } from 'node:crypto';
import { readFileSync } from 'node:fs';
import { freePort } from '../../scripts/shared/free-port.ts';
import { signalingOf } from '../../src/identity/invite.ts';
import { hostingConfigOf } from '../../src/server/edge/hosting/hosting-config.ts';
import { countingPage } from '../../test/server/edge/counting-page.ts';
import { list } from '../../test/server/edge/machines.ts';
import { asOperator, listedBy, withOperator } from '../../test/server/edge/operator.ts';
import type { List } from '../../test/server/edge/pages.ts';
import type { Measure } from '../measure.ts';
import type { Rows } from '../meter-rows.ts';
import { startWorker } from '../start-worker.ts';
import { step, until } from '../watchdog.ts';
import { IsolateMemory } from './isolate-memory.ts';

const { maxGroups, maxGroupBytes } = hostingConfigOf({}).edge.settings;

/** The commands that each phase adds to every active group, and their share of the size limit. */
const phases = [
  { phase: 'short', commands: 20, share: 0.001 },
  // The log is in memory. This is just below both thresholds of a compaction.
  { phase: 'longest-log', commands: 900, share: 0.6 },
  { phase: 'largest-state', commands: 20, share: 0.35 },
];

async function createHosted(address: string): Promise<List> {
  const group = await (await countingPage()).host.create(list, signalingOf(address));
  await until('the server to lead a new group', () => ![null, group.memberId].includes(group.status().member.leader));
  return group;
}

function grow(group: List, commands: number, share: number): Promise<unknown> {
  step(`${commands} commands in a group`);
  const item = (): string => randomBytes(Math.ceil((share * maxGroupBytes) / commands / 2)).toString('hex');
  return Promise.all(Array.from({ length: commands }, () => group.propose(item())));
}

export const hosting: Measure = async (report, { rooms = 50, isSmallest }) => {
  const copies = isSmallest ? 1 : maxGroups - rooms - 1;
  const scale = isSmallest ? 0.01 : 1;
  const template = JSON.parse(readFileSync('examples/signaling-worker/wrangler.json', 'utf8')) as object;
  const config = { ...template, assets: undefined, build: undefined };
  const inspectorPort = await freePort();
  const init = { ...withOperator, entry: 'bench/hosting/filled-worker.ts', config, inspectorPort };
  const worker = await startWorker(init);
  const figure = (name: string, value: number, unit: string): void =>
    report({ name: `hosting.${name}`, value, unit, n: 1 });
  const restart = (): Promise<void> => worker.kill().then(() => worker.run());
  const reportCost = async (name: string, action: () => Promise<unknown>): Promise<void> => {
    step(`the object to wake, for ${name}`);
    const before = await worker.act<Rows>('bench/rows');
    const start = performance.now();
    await action();
    figure(`${name}.time`, performance.now() - start, 'ms');
    const after = await worker.act<Rows>('bench/rows');
    figure(`${name}.read`, after.rowsRead - before.rowsRead, 'rows');
    figure(`${name}.written`, after.rowsWritten - before.rowsWritten, 'rows');
  };
  const address = await worker.address('/signaling');
  const original = await createHosted(address);
  await grow(original, 20, 0.001);
  original.close();
  await restart();
  step(`the Worker to store ${copies} copies of a group`);
  await worker.act(`bench/fill?${copies}`);
  await listedBy(worker);
  await restart();
  // Asking for an unknown group only opens the namespace.
  await reportCost('no-page.waking', () => asOperator(worker, 'GET', `/${'z'.repeat(22)}`));
  const memory = await IsolateMemory.connect(inspectorPort);
  figure('no-page.live', await memory.live(), 'MB');
  const groups = await Promise.all(Array.from({ length: rooms }, () => createHosted(address)));
  figure('stored', (await listedBy(worker)).length, 'groups');
  for (const { phase, commands, share } of phases) {
    const peak = await memory.peakDuring(async () => {
      for (const group of groups) await grow(group, Math.ceil(scale * commands), scale * share);
      await until('the object to hibernate', () => groups.every((group) => group.status().server?.isHibernating));
      // The time is a result, so only the watchdog limits it.
      const wake = (group: List): Promise<unknown> => group.propose('wake', { timeoutMs: Infinity });
      await reportCost(`${phase}.waking`, () => Promise.all(groups.map(wake)));
    });
    figure(`${phase}.peak`, peak, 'MB');
    figure(`${phase}.live`, await memory.live(), 'MB');
  }
};
