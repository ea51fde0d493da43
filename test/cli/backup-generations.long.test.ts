/** Which generations `flotilla backup --keep-days` keeps and deletes. */
import { existsSync, readdirSync, readFileSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { expect, test, vi } from 'vitest';
import { hourMs, startDate } from '../server/hosting/fixture.ts';
import { BackupSite } from './backup-site.ts';

const folderOf = ({ folder, ids }: BackupSite): string => join(folder, 'generations', ids[0]);
const filesOf = (site: BackupSite): string[] =>
  readdirSync(folderOf(site))
    .sort()
    .map((name) => join(folderOf(site), name));

/** Returns the last edit in each generation of the first group. */
const kept = (site: BackupSite): string =>
  filesOf(site)
    .map((path) =>
      readFileSync(path, 'latin1')
        .match(/(?<=edit-)\w/g)
        ?.sort()
        .at(-1),
    )
    .join('');

const setDay = (day: number): void => void vi.setSystemTime(startDate + day * 24 * hourMs);

async function editAndBackUp(site: BackupSite, edit: string, keepDays?: number): Promise<void> {
  await site.write(site.ids[0], `edit-${edit}`);
  expect(await site.backUp(keepDays === undefined ? {} : { keepDays })).toMatchObject({ status: 0 });
}

test('counts the days with a change, and neither runs nor the time that has passed', async () => {
  const site = await BackupSite.start();
  await editAndBackUp(site, 'a', 2);
  setDay(1);
  for (const edit of 'bcd') await editAndBackUp(site, edit, 2);
  setDay(400);
  await editAndBackUp(site, 'e', 2);
  expect(kept(site)).toBe('abcde');
  setDay(401);
  await editAndBackUp(site, 'f', 2);
  expect(kept(site)).toBe('bcdef');
  setDay(-5);
  await editAndBackUp(site, 'g', 2);
  expect(kept(site)).toBe('gbcdef');
  expect(await site.restore()).toMatchObject({ status: 0 });
});

test('failed runs and identical downloads push nothing out', async () => {
  const site = await BackupSite.start();
  await editAndBackUp(site, 'a', 1);
  setDay(1);
  await editAndBackUp(site, 'b', 1);
  await site.core.deps.index.update(site.ids[0], { usedAt: null });
  for (const [i, status] of [422, 429, 204].entries()) {
    setDay(2 + i);
    site.refuse(site.ids[0], status);
    expect(await site.backUp({ keepDays: 1 })).toMatchObject({ named: [site.ids[0]] });
    site.heal();
    expect(await site.backUp({ keepDays: 1 })).toMatchObject({ status: 0 });
    expect(kept(site)).toBe('ab');
  }
});

test('a run without the option leaves the generations alone, and the next one with it keeps its store', async () => {
  const site = await BackupSite.start();
  await editAndBackUp(site, 'a');
  expect(existsSync(join(site.folder, 'generations'))).toBe(false);
  await editAndBackUp(site, 'b', 1);
  setDay(9);
  for (const edit of 'cd') await editAndBackUp(site, edit);
  expect(kept(site)).toBe('ab');
  await site.backUp({ keepDays: 1 });
  expect(kept(site)).toBe('abd');
});

test('repairs the newest generation, and keeps those of a deleted group, which no restore accepts', async () => {
  const site = await BackupSite.start();
  await editAndBackUp(site, 'a', 1);
  for (const path of filesOf(site)) writeFileSync(path, 'damaged');
  await site.backUp({ keepDays: 1 });
  await site.core.delete(site.ids[0]);
  setDay(9);
  expect(await site.backUp({ keepDays: 1 })).toMatchObject({ status: 0 });
  expect(kept(site)).toBe('a');
  expect((await site.restore(folderOf(site), { moved: true })).output).toContain('flotilla rollback');
});
