/** What the storage of a Durable Object has after an erasure or a deletion that follows a recovery, in workerd. */
import { copyFileSync, readdirSync } from 'node:fs';
import { join } from 'node:path';
import { expect, onTestFinished, test, vi } from 'vitest';
import { makeIdentity } from '../../../src/identity/host-keys.ts';
import { openRoom } from '../../../src/node/index.ts';
import { MemoryDatabase } from '../../../src/storage/memory.ts';
import { temporaryFolder } from '../hosting/fixture.ts';
import { textsIn } from '../stored-texts.ts';
import { wall } from '../wall.ts';
import type { ExposedRow } from './exposed-storage.ts';
import { Browser, ended, flotilla, patiently } from './hosted-site.ts';
import { startWorker } from './hosting.ts';
import { list } from './machines.ts';
import { asOperator, withOperator } from './operator.ts';
import { Workerd } from './workerd.ts';

vi.setConfig({ testTimeout: 240_000 });

const cy = 'cy@example.org';
const [early, late, kept] = ['early text of Cy', 'late text of Cy', 'text that stays'];

async function storedIn(worker: Workerd): Promise<readonly string[]> {
  const rows = await worker.act<readonly ExposedRow[]>('stored');
  return textsIn(
    rows.map(([key, value]) => [key, Uint8Array.from(value)]),
    [cy, early, late, kept],
  );
}

test('P41 `edgeServer` has no erased text after a merge, and nothing of a deleted group', async () => {
  const worker = await Workerd.start({ entry: 'test/server/edge/exposed-edge-worker.ts' });
  const { id, address: server } = await worker.act<{ id: string; address: string }>('propose', kept);
  const database = new MemoryDatabase(await makeIdentity());
  const page = await openRoom({ name: 'wall', machine: wall, server, database, iceServers: [], token: () => cy });
  onTestFinished(() => page.close());
  await page.propose(early);
  await worker.restartWithCopy('data', 'older');
  await page.propose(late, { timeoutMs: patiently.timeout });
  await worker.restartWithCopy('older', 'data');
  await expect
    .poll(() => worker.act('open'), { ...patiently, interval: 1000 })
    .toMatchObject({ cause: 'awaits-recovery' });
  expect(await worker.act('recover', id)).toContain('was recovered');
  page.close();
  for (const text of [early, late]) await worker.act('propose', `-${text}`);
  expect(await storedIn(worker)).toEqual([cy, early, late, kept]);

  await worker.act('erase', cy);
  expect(await storedIn(worker)).toEqual([kept]);
  await worker.act('delete');
  expect(await storedIn(worker)).toEqual([]);
});

test('`hostingWorker` has no text that a rollback has dropped, and nothing of a deleted group', async () => {
  const worker = await startWorker('test/server/edge/exposed-hosting-worker.ts', withOperator);
  const address = await worker.address('/signaling');
  await (await new Browser(list).create(address)).write(kept);
  const folder = join(temporaryFolder(), 'backup');
  const owner = await new Browser(list).create(address);
  const { id } = owner.group;
  await owner.write(early);
  expect(await flotilla(['backup', worker.at('/'), folder])).toMatchObject({ status: 0 });
  const file = join(temporaryFolder(), 'monday.flotilla');
  const saved = readdirSync(folder).find((name) => name.startsWith(id) && name.endsWith('.flotilla'));
  copyFileSync(join(folder, saved ?? expect.unreachable()), file);
  await owner.write(late);
  expect(await storedIn(worker)).toEqual([early, late, kept]);

  for (const flags of [[], ['--again']]) {
    expect(await flotilla(['rollback', worker.at('/'), file, ...flags])).toEqual(ended(0, 'was rolled back'));
    expect(await storedIn(worker)).toEqual([early, kept]);
    await expect.poll(() => owner.group.status().stopped?.code, patiently).toBe('RECOVERED');
    await owner.write('afterwards');
  }
  expect((await asOperator(worker, 'DELETE', `/${id}`)).ok).toBe(true);
  expect(await storedIn(worker)).toEqual([kept]);
});
