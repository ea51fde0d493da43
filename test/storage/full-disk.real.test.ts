/** LevelDB on a disk that is full for a while: writes wait, and nothing that was acknowledged is lost. */
import { spawnSync } from 'node:child_process';
import { mkdtempSync, rmSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { ClassicLevel } from 'classic-level';
import { expect, onTestFinished, test } from 'vitest';
import { type Level, LevelConnection } from '../../src/storage/key-value/leveldb-connection.ts';
import { LevelDatabase } from '../../src/storage/key-value/leveldb.ts';
import { Store } from '../../toolkit/testing/acceptance.ts';
import { compileCommand } from '../compiled-command.ts';
import { group, otherGroup } from './fixtures.ts';

function fresh(): string {
  const directory = mkdtempSync(join(tmpdir(), 'flotilla-full-'));
  onTestFinished(() => rmSync(directory, { recursive: true }));
  return directory;
}

test('writes of several groups that are acknowledged after a disk-full error survive a crash', async () => {
  const directory = fresh();
  const writer = await compileCommand('test/storage/writer.ts');
  // Limit files to 3 MB: more than a LevelDB table, but less than its write-ahead log.
  const limited = spawnSync('sh', ['-c', 'ulimit -f 6000 && exec "$@"', 'sh', process.execPath, writer, directory]);
  expect(limited.signal, limited.stderr.toString()).toBe('SIGKILL');
  const { last, term, problems } = JSON.parse(limited.stdout.toString()) as Record<
    'last' | 'term' | 'problems',
    number
  >;
  expect(problems).toBeGreaterThan(0);
  const database = await LevelDatabase.open(directory, { mustExist: true });
  for (const id of [group, otherGroup]) {
    const { state } = await Store.open(() => Promise.resolve(database.storage(id)));
    expect(state?.entries.at(-1)?.index).toBe(last);
    expect(state?.hardState).toMatchObject({ term, vote: 'b' });
  }
  await database.close();
}, 60_000);

test('while the disk is full, writes wait and report the problem, and the database can still be read and closed', async () => {
  const directory = fresh();
  let isFull = false;
  const open = async (): Promise<Level> => {
    const level = new ClassicLevel<string, Uint8Array>(directory, { valueEncoding: 'view' });
    await level.open();
    const write = level.batch.bind(level) as (...values: unknown[]) => Promise<void>;
    const batch = (...values: unknown[]): Promise<void> =>
      isFull ? Promise.reject(new Error('IO error: 000003.log: No space left on device')) : write(...values);
    return Object.assign(level, { batch }) as Level;
  };
  const connection = new LevelConnection(open, await open(), 1);
  const put = (key: string) => connection.write([{ type: 'put', key, value: Uint8Array.of(1) }]);
  const keys = () => connection.read((level) => level.keys().all());
  await put('a');
  isFull = true;
  const waiting = Promise.all([put('b'), put('c')]);
  await expect.poll(() => connection.problem).toContain('the disk is full');
  expect(await keys()).toEqual(['a']);
  isFull = false;
  await waiting;
  expect(connection.problem).toBeNull();
  expect(await keys()).toEqual(['a', 'b', 'c']);
  isFull = true;
  const late = put('d');
  await expect.poll(() => connection.problem).not.toBeNull();
  const failed = expect(late).rejects.toThrow();
  await connection.close();
  await failed;
});
