/** The reports of `flotilla inspect` and of `inspectStorage` in the browser. */
import 'fake-indexeddb/auto';
import { spawnSync } from 'node:child_process';
import {
  closeSync,
  existsSync,
  mkdtempSync,
  openSync,
  readFileSync,
  rmSync,
  symlinkSync,
  writeFileSync,
} from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { openDB } from 'idb';
import { afterAll, expect, test } from 'vitest';
import { inspectStorage } from '../../src/browser/storage-inspection.ts';
import { IndexedDbDatabase } from '../../src/storage/indexeddb/indexeddb.ts';
import { LevelDatabase } from '../../src/storage/key-value/leveldb.ts';
import { encodeRecord } from '../../src/storage/record-format.ts';
import { range } from '../../toolkit/testing/acceptance.ts';
import { inspectDatabase } from '../../src/storage/inspection.ts';
import { compileCommand } from '../compiled-command.ts';
import { group, record } from './fixtures.ts';
import { fillSample, hardState, sampleReport } from './sample.ts';

const root = mkdtempSync(join(tmpdir(), 'flotilla-inspection-'));
let directories = 0;
const fresh = (): string => join(root, String(++directories));

afterAll(() => {
  rmSync(root, { recursive: true });
});

const { access, ...told } = record(group);
const expected = { ...sampleReport, record: told };

test('inspecting a store does not fence the member that uses it', async () => {
  const database = await IndexedDbDatabase.open('flotilla-1');
  const store = await fillSample(database);
  expect(await inspectStorage()).toEqual([{ ...expected, database: 'flotilla-1' }]);
  await store.write({ entries: range(13, 13, 3) });
  expect(await inspectStorage()).toMatchObject([{ log: { last: 13 } }]);
});

test('inspection reports corrupt snapshot chunks and names a corrupt log start record', async () => {
  const database = await IndexedDbDatabase.open('flotilla-2');
  await fillSample(database);
  const raw = await openDB('flotilla-2');
  const flip = async (table: string, key: IDBValidKey) => {
    const bytes = (await raw.get(table, key)) as Uint8Array;
    bytes[bytes.length - 1] = (bytes.at(-1) ?? 0) ^ 1;
    await raw.put(table, bytes, key);
  };
  const [, chunk] = (await raw.getAllKeys('chunks')) as [IDBValidKey, IDBValidKey];
  await flip('chunks', chunk);
  expect((await inspectDatabase(database))[0]).toMatchObject({
    hardState,
    snapshots: [{ problem: expect.stringMatching(/fails its checksum/) as unknown }],
  });
  // A valid record, but not a chunk of this snapshot.
  const [, slot, at] = chunk as unknown as [string, number, number];
  await raw.put('chunks', encodeRecord([slot, at, new Uint8Array(60 * 1024)]), chunk);
  expect((await inspectDatabase(database))[0]?.snapshots).toMatchObject([{ problem: 'checksum mismatch' }]);
  await flip('starts', group);
  const [report] = await inspectDatabase(database);
  expect(report).toMatchObject({ hardState: null, snapshots: [{ index: 8 }] });
  expect(report?.problems.join()).toContain('the start of the log fails its checksum');
});

const cli = await compileCommand('toolkit/bin/cli.ts');

function run(...args: string[]) {
  return spawnSync(process.execPath, [cli, ...args], { encoding: 'utf8' });
}

test('flotilla inspect prints a report, exports and imports, and refuses a missing store', async () => {
  const directory = fresh();
  const level = await LevelDatabase.open(directory);
  await fillSample(level);
  await level.close();

  const file = join(root, 'store');
  const output = run('inspect', directory, '--export', file);
  expect(output.status).toBe(0);
  expect(output.stdout).toContain('term 3, vote b, commit 9');
  expect(output.stdout).toContain('7 to 12, last term 3');
  expect(output.stdout).toContain('at index 8, term 1, 150000 bytes: intact');
  expect(output.stdout).not.toContain(access);

  const ofFile = run('inspect', file, '--json');
  expect([ofFile.status, ofFile.stderr]).toEqual([0, '']);
  expect(JSON.parse(ofFile.stdout)).toEqual(expected);

  const elsewhere = fresh();
  const restored = run('inspect', elsewhere, '--import', file, '--as', 'member', '--json');
  expect(restored.status).toBe(0);
  expect(JSON.parse(restored.stdout)).toMatchObject({ record: { group }, hardState: { vote: null, commit: 9 } });
  const again = run('inspect', elsewhere, '--import', file, '--as', 'member');
  expect(again.status).toBe(2);
  expect(again.stderr).toContain('nothing was restored');

  const unsaid = fresh();
  expect(run('inspect', unsaid, '--import', file).stderr).toContain('--import requires --as');
  writeFileSync(file, readFileSync(file).subarray(0, 500));
  expect(run('inspect', unsaid, '--import', file, '--as', 'group').status).toBe(2);
  // The refused import has created no directory.
  expect(existsSync(unsaid)).toBe(false);
  expect(run('inspect', file).stderr).toContain(
    'the file is not a Flotilla backup, or is damaged: the file is truncated',
  );
  const nowhere = run('inspect', fresh());
  expect(nowhere.status).toBe(2);
  expect(nowhere.stderr).toContain('there is no LevelDB database');
  expect(run('look').status).toBe(2);
  const unknown = run('inspect', directory, '--jason');
  expect([unknown.status, unknown.stdout]).toEqual([2, '']);
  expect(unknown.stderr).toContain("unknown option '--jason'");
}, 60_000);

test.skipIf(!existsSync('/dev/full'))(
  'flotilla inspect exits with a one-line error on a full disk, and preserves an earlier backup',
  async () => {
    const directory = fresh();
    const level = await LevelDatabase.open(directory);
    await fillSample(level);
    await level.close();
    const full = openSync('/dev/full', 'w');
    const { status, stderr } = spawnSync(process.execPath, [cli, 'inspect', directory], {
      encoding: 'utf8',
      stdio: ['ignore', full, 'pipe'],
    });
    closeSync(full);
    expect([status, stderr]).toEqual([2, expect.stringMatching(/^ENOSPC.*\n$/)]);

    // An earlier backup stays until the new one is complete.
    const file = join(root, 'backup');
    writeFileSync(file, 'earlier');
    symlinkSync('/dev/full', `${file}.part`);
    expect(run('inspect', directory, '--export', file).stderr).toMatch(/^ENOSPC.*\n$/);
    expect(readFileSync(file, 'utf8')).toBe('earlier');
    expect(run('inspect', directory, '--export', file).status).toBe(0);
    expect(run('inspect', file).status).toBe(0);
  },
  60_000,
);
