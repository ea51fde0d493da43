/** A disk cleaner deletes the files in which Chromium keeps large IndexedDB values. */
import { readdirSync, rmSync, statSync } from 'node:fs';
import { join } from 'node:path';
import { openBrowser } from '../scripts/shared/chromium.ts';
import type * as keyValue from '../src/storage/key-value/index.ts';
import { expect, test } from './fixtures.ts';
import type { Flotilla, Options, Refusal } from './pages/offer.ts';

declare const flotilla: Flotilla;
declare const options: Options;
declare const refusal: Refusal;
declare const storage: typeof keyValue;

/** Stores a large command in Flotilla's own database, and in a key-value store. */
async function store(): Promise<void> {
  const noise = (bytes: number): string => crypto.getRandomValues(new Uint8Array(bytes)).join('');
  const database = await storage.openDatabase({ name: 'own', store: await storage.openIndexedDbStore('own') });
  for (const where of [{}, { database }]) {
    const group = await flotilla.createGroup({ ...options, ...where });
    await group.propose(noise(60_000));
  }
}

async function read() {
  const failureOf = (call: Promise<unknown>): Promise<string> => call.then(() => 'none', refusal);
  const database = await storage.openDatabase({ name: 'own', store: await storage.openIndexedDbStore('own') });
  const failures = [await failureOf(flotilla.openGroup({ ...options, database }))];
  const reports = await flotilla.inspectStorage();
  for (const report of reports) {
    const id = report.record.group;
    failures.push(await failureOf(flotilla.exportStore(report.database, id)));
    failures.push(await failureOf(flotilla.openGroup({ ...options, id })));
    await flotilla.forgetGroup(id);
  }
  return { failures, problems: reports.flatMap(({ problems }) => problems), left: await flotilla.listGroups() };
}

test("a group that has lost a value's file is corrupt, and can be deleted @long", async ({ profile, harness }) => {
  async function inNewBrowser(run: () => Promise<unknown>): Promise<unknown> {
    // Chromium is moving IndexedDB to SQLite, and these files belong to LevelDB.
    const more = ['--disable-features=IdbSqliteBackingStore,IdbSqliteOnDiskRollout'];
    await using context = await openBrowser(profile, { more });
    const page = await context.newPage();
    await page.goto(`${harness}library.html?{}`);
    return await page.evaluate(run);
  }
  await inNewBrowser(store);
  for (const file of readdirSync(profile, { recursive: true, encoding: 'utf8' })) {
    const path = join(profile, file);
    if (file.includes('indexeddb.blob') && statSync(path).isFile()) rmSync(path);
  }
  expect(await inNewBrowser(read)).toEqual({
    failures: Array.from({ length: 3 }, () => 'STORAGE_CORRUPT not-done'),
    problems: [expect.stringContaining('permanently unreadable')],
    left: [],
  });
});
