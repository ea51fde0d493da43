/** Compaction and the size limit in workerd. */
import { expect, test } from 'vitest';
import { createHosted } from './pages.ts';
import { Workerd } from './workerd.ts';

const entry = 'test/server/edge/size-worker.ts';

test('K14 compacts a group that only Workers write to', async () => {
  const workerd = await Workerd.start({ entry });
  // Until the first compaction, the log also has the lockout and the seal.
  for (let i = 0; i < 16; i++) expect(await workerd.act('write')).toBeLessThan(12);
  expect(workerd.log).not.toContain('stores up to');
});

test('K13 limits the groups of a namespace together', async () => {
  const workerd = await Workerd.start({ entry });
  const address = await workerd.address('/g/board');
  for (const group of [await createHosted(address), await createHosted(address)]) {
    for (let i = 0; i < 4; i++) await group.propose('x'.repeat(900_000), { timeoutMs: 50_000 });
  }
  await expect.poll(() => workerd.log, { timeout: 50_000 }).toContain('stores up to');
});
