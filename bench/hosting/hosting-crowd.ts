/**
 * Measures the memory of `hostingWorker` in workerd when more groups write than fit. Groups arrive in batches, each
 * with one page that writes and stays. At each size, all of them then write at once.
 */
import { randomBytes } from 'node:crypto';
import { readFileSync } from 'node:fs';
import { freePort } from '../../scripts/shared/free-port.ts';
import { signalingOf } from '../../src/identity/invite.ts';
import { countingPage } from '../../test/server/edge/counting-page.ts';
import { list } from '../../test/server/edge/machines.ts';
import type { List } from '../../test/server/edge/pages.ts';
import type { Measure } from '../measure.ts';
import { startWorker } from '../start-worker.ts';
import { step, until } from '../watchdog.ts';
import { IsolateMemory } from './isolate-memory.ts';

const commands = 10;
const commandBytes = 200;
const batch = 25;

const isLedByServer = (group: List): boolean => ![null, group.memberId].includes(group.status().member.leader);
const isRefused = (group: List): boolean => group.status().server?.problem?.includes('too many groups') === true;

/** Resolves when the commands are committed, or wait for a place. */
async function write(group: List): Promise<void> {
  const item = (): string => randomBytes(commandBytes / 2).toString('hex');
  const length = group.state.length + commands;
  for (let i = 0; i < commands; i++) void group.propose(item(), { timeoutMs: Infinity });
  await until('the groups to write', () => group.state.length >= length || isRefused(group), 500);
}

async function arrive(address: string): Promise<List> {
  const group = await (await countingPage()).host.create(list, signalingOf(address));
  await until('the server to lead or refuse a new group', () => isLedByServer(group) || isRefused(group), 250);
  await write(group);
  return group;
}

export const hostingCrowd: Measure = async (report, { sizes = [200, 500], isSmallest }) => {
  const template = JSON.parse(readFileSync('examples/signaling-worker/wrangler.json', 'utf8')) as object;
  const config = { ...template, assets: undefined, build: undefined };
  const inspectorPort = await freePort();
  const worker = await startWorker({ entry: 'bench/hosting/filled-worker.ts', config, inspectorPort });
  const address = await worker.address('/signaling');
  const memory = await IsolateMemory.connect(inspectorPort);
  const groups: List[] = [];
  for (const count of isSmallest ? [2] : sizes) {
    const figure = (name: string, value: number, unit: string): void =>
      report({ name: `hosting-crowd.${count}.${name}`, value, unit, n: 1 });
    const peak = await memory.peakDuring(async () => {
      while (groups.length < count) {
        const length = Math.min(batch, count - groups.length);
        groups.push(...(await Promise.all(Array.from({ length }, () => arrive(address)))));
      }
      await Promise.all(groups.map(write));
    });
    figure('admitted', groups.filter((group) => !isRefused(group)).length, 'groups');
    figure('peak', peak, 'MB');
    step('a garbage collection');
    figure('live', await memory.live(), 'MB');
  }
};
