/**
 * Measures the memory of `hostingWorker` in workerd when more groups write than fit. Each has one page, which stays
 * until all admitted groups have written, and then leaves its place to a group that waits.
 */
import { randomBytes } from 'node:crypto';
import { readFileSync } from 'node:fs';
import { freePort } from '../../scripts/shared/free-port.ts';
import { decodeInvite, signalingOf } from '../../src/identity/invite.ts';
import { countingPage, type CountingPage } from '../../test/server/edge/counting-page.ts';
import { list } from '../../test/server/edge/machines.ts';
import { withOperator } from '../../test/server/edge/operator.ts';
import type { List } from '../../test/server/edge/pages.ts';
import type { Measure } from '../measure.ts';
import { startWorker } from '../start-worker.ts';
import { describeOnFailure, step, until } from '../watchdog.ts';
import { IsolateMemory } from './isolate-memory.ts';

const commands = 10;
const commandBytes = 200;
/** How many groups are created at once. */
const batch = 25;

const isLedByServer = (group: List): boolean => ![null, group.memberId].includes(group.status().member.leader);
const isRefused = (group: List): boolean => group.status().server?.problem?.includes('too many groups') === true;

/** Creates hosted groups, and closes them. Their browsers keep them. */
async function createStored(address: string, count: number): Promise<(readonly [CountingPage, string])[]> {
  const stored: (readonly [CountingPage, string])[] = [];
  const create = async (): Promise<void> => {
    const page = await countingPage();
    const group = await page.host.create(list, signalingOf(address));
    await until('the server to lead a new group', () => isLedByServer(group), 250);
    await group.propose('first', { timeoutMs: Infinity });
    stored.push([page, group.invite]);
    group.close();
  };
  while (stored.length < count)
    await Promise.all(Array.from({ length: Math.min(batch, count - stored.length) }, create));
  return stored;
}

async function write(group: List): Promise<void> {
  for (let i = 0; i < commands; i++) {
    await group.propose(randomBytes(commandBytes / 2).toString('hex'), { timeoutMs: Infinity });
    step('the groups to write');
  }
  if (group.state.length !== commands + 1) throw new Error(`a group has ${group.state.length} items`);
}

export const hostingCrowd: Measure = async (report, { sizes = [200, 500], isSmallest }) => {
  const template = JSON.parse(readFileSync('examples/signaling-worker/wrangler.json', 'utf8')) as object;
  const config = { ...template, assets: undefined, build: undefined };
  for (const count of isSmallest ? [2] : sizes) {
    const figure = (name: string, value: number, unit: string): void =>
      report({ name: `hosting-crowd.${count}.${name}`, value, unit, n: 1 });
    const inspectorPort = await freePort();
    const worker = await startWorker({
      ...withOperator,
      entry: 'bench/hosting/filled-worker.ts',
      config,
      inspectorPort,
    });
    const address = await worker.address('/signaling');
    const memory = await IsolateMemory.connect(inspectorPort);
    const peak = await memory.peakDuring(async () => {
      const finished = new Set<List>();
      const writes = new Map<List, Promise<unknown>>();
      for (const [{ host }, invite] of await createStored(address, count)) {
        step('the pages to open their groups');
        const group = await host.join(list, decodeInvite(invite));
        writes.set(
          group,
          write(group).then(() => finished.add(group)),
        );
      }
      const isSettled = (group: List): boolean => finished.has(group) || isRefused(group);
      const unsettled = (): List[] => [...writes.keys()].filter((group) => !isSettled(group));
      describeOnFailure(() => `${unsettled().length} groups wait, the first with: ${unsettled()[0]?.status().problem}`);
      await until('each group to finish or be refused', () => unsettled().length === 0, 1000);
      figure('admitted', finished.size, 'groups');
      figure('live', await memory.live(), 'MB');
      await Promise.all([...writes].map(([group, written]) => written.then(() => group.close())));
    });
    figure('peak', peak, 'MB');
    await worker.kill();
  }
};
