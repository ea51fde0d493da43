/** Exporting a store to a file, and restoring it as another member or as a new group. */
import 'fake-indexeddb/auto';
import { mkdtempSync, rmSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { openDB } from 'idb';
import { afterAll, describe, expect, onTestFinished, test, vi } from 'vitest';
import { exportWithApplied } from '../../src/browser/storage-inspection.ts';
import { encodeConfiguration, bootstrapConfiguration } from '../../src/core/configuration.ts';
import { checkState } from '../../src/core/initial-state.ts';
import { seededRandom } from '../../src/core/random.ts';
import type { NodeId } from '../../src/core/types.ts';
import { crc32c } from '../../src/encoding/crc32c.ts';
import { RaftError } from '../../src/errors.ts';
import { randomBytes } from '../../src/identity/crypto.ts';
import { makeIdentity } from '../../src/identity/host-keys.ts';
import { hostOf } from '../../src/ids.ts';
import { exportStore, inspectStorage, inspectStoreFile, persistStorage } from '../../src/index.ts';
import type { Database } from '../../src/storage/database.ts';
import { IndexedDbDatabase } from '../../src/storage/indexeddb/indexeddb.ts';
import { LevelDatabase } from '../../src/storage/key-value/leveldb.ts';
import { MemoryDatabase } from '../../src/storage/memory.ts';
import type { RecordDatabase } from '../../src/storage/record-storage.ts';
import { formatVersion, encodeRecord } from '../../src/storage/record-format.ts';
import { type RestoreAs, restoreStore } from '../../src/storage/restore-backup.ts';
import { decodeFileRecord, exportGroup } from '../../src/storage/write-backup.ts';
import { BackupFile } from '../../src/storage/read-backup.ts';
import { codeOf, entry, founding, range, start, Store } from '../../toolkit/testing/acceptance.ts';
import { fullTier } from '../cases.ts';
import { group, otherGroup, record } from './fixtures.ts';
import { data, fillSample, sampleReport, snapshot } from './sample.ts';

const identity = await makeIdentity();
const root = mkdtempSync(join(tmpdir(), 'flotilla-files-'));
let made = 0;
const freshTab = (): Promise<IndexedDbDatabase> => IndexedDbDatabase.open(`files-${++made}`);
const freshProcess = (): Promise<LevelDatabase> => LevelDatabase.open(join(root, String(++made)));

afterAll(() => {
  rmSync(root, { recursive: true });
});

async function fileOf(database: RecordDatabase, id = group): Promise<Blob> {
  const pieces: BlobPart[] = [];
  for await (const piece of exportGroup(database, id)) pieces.push(piece as Uint8Array<ArrayBuffer>);
  return new Blob(pieces);
}

const bytesOf = async (file: Blob): Promise<Uint8Array<ArrayBuffer>> => new Uint8Array(await file.arrayBuffer());

async function sampleFile(): Promise<Blob> {
  const database = await freshTab();
  await fillSample(database);
  return fileOf(database);
}

const restore = async (database: Database, file: Blob, as: RestoreAs) =>
  restoreStore(database, await BackupFile.open(file), as, randomBytes);

const storeOf = (database: Database, id = group) => Store.open(() => Promise.resolve(database.storage(id)));

/** Returns true if the database lists no group and holds no state for the test group. */
async function isUntouched(database: Database): Promise<boolean> {
  return (await database.groups()).length === 0 && (await storeOf(database)).state === null;
}

/** The frames of a file, each with its length prefix. */
function framesOf(file: Uint8Array<ArrayBuffer>): Uint8Array<ArrayBuffer>[] {
  const frames: Uint8Array<ArrayBuffer>[] = [];
  for (let at = 0; at < file.byteLength;) {
    const end = at + 4 + new DataView(file.buffer, file.byteOffset + at).getUint32(0, true);
    frames.push(file.subarray(at, end));
    at = end;
  }
  return frames;
}

function frame(record: Uint8Array): Uint8Array<ArrayBuffer> {
  const framed = new Uint8Array(4 + record.byteLength);
  new DataView(framed.buffer).setUint32(0, record.byteLength, true);
  framed.set(record, 4);
  return framed;
}

describe('a backup file', () => {
  test('matches the store in IndexedDB and in LevelDB, and exporting it does not fence the running member', async () => {
    for (const database of [await freshTab(), await freshProcess()]) {
      const store = await fillSample(database);
      const file = await fileOf(database);
      const { access: _, ...told } = record(group);
      expect(await inspectStoreFile(file)).toEqual({ ...sampleReport, record: told });
      await store.write({ entries: range(13, 13, 3) });
      await database.close();
    }
  });

  test('is exported by database name, and an unknown group fails with NO_SUCH_GROUP', async () => {
    const name = `files-${made + 1}`;
    await fillSample(await freshTab());
    expect((await exportStore(name, group)).size).toBeGreaterThan(data.byteLength);
    expect(await codeOf(exportStore(name, otherGroup))).toBe('NO_SUCH_GROUP');
  });

  test('D14 includes a command that the exporting tab has applied before the primary tab has stored it', async () => {
    const name = `files-${made + 1}`;
    const database = await freshTab();
    const store = await fillSample(database);
    const hardState = { term: 3, vote: null, commit: 12 };
    await store.write({ hardState });
    vi.useFakeTimers({ toFake: ['setTimeout'] });
    onTestFinished(() => void vi.useRealTimers());
    const file = exportWithApplied(name, group, {}, 13);
    const outcome = file.then(() => 'exported');
    const pause = (): Promise<string> =>
      vi.getTimerCount() > 0 ? Promise.resolve('waiting') : new Promise(setImmediate).then(pause);
    expect(await Promise.race([outcome, pause()])).toBe('waiting');
    await store.write({ entries: range(13, 13, 3), hardState: { ...hardState, commit: 13 } });
    vi.runOnlyPendingTimers();
    expect((await inspectStoreFile(await file)).hardState?.commit).toBe(13);
  });

  test('export and inspection can be aborted before and while they run', fullTier, async () => {
    const name = `files-${made + 1}`;
    const database = await freshTab();
    await fillSample(database);
    const file = await fileOf(database);
    const aborted = { code: 'ABORTED', outcome: 'not-done', cause: 'never mind' };
    for (const call of [
      (signal: AbortSignal) => exportStore(name, group, { signal }),
      (signal: AbortSignal) => inspectStoreFile(file, { signal }),
      (signal: AbortSignal) => inspectStorage({ signal }),
    ]) {
      await expect(call(AbortSignal.abort('never mind'))).rejects.toMatchObject(aborted);
      const controller = new AbortController();
      const meanwhile = call(controller.signal);
      controller.abort('never mind');
      await expect(meanwhile).rejects.toMatchObject(aborted);
      await call(new AbortController().signal);
    }
    await expect(persistStorage({ signal: AbortSignal.abort() })).rejects.toMatchObject({ code: 'ABORTED' });
  });

  test('of a corrupt store is not exported; one from an earlier release is reported, and cannot be restored', async () => {
    const name = `files-${made + 1}`;
    const frames = framesOf(await bytesOf(await sampleFile()));
    const raw = await openDB(name);
    const bytes = (await raw.get('starts', group)) as Uint8Array;
    bytes[bytes.length - 1] = (bytes.at(-1) ?? 0) ^ 1;
    await raw.put('starts', bytes, group);
    expect(await codeOf(exportStore(name, group))).toBe('STORAGE_CORRUPT');
    const file = new Blob(frames.with(1, frame(encodeRecord(['starts', [], bytes]))));
    const { problems } = await inspectStoreFile(file);
    expect(problems.join()).toContain('the start of the log fails its checksum');
    const elsewhere = await freshTab();
    for (const as of ['member', 'group'] as const) {
      const error = await restore(elsewhere, file, as).catch((reason: unknown) => reason);
      expect(error).toMatchObject({ code: 'STORAGE_CORRUPT' });
      expect(String(error)).toContain('the start of the log fails its checksum');
    }
    expect(await isUntouched(elsewhere)).toBe(true);
  });
});

describe('an invalid backup file', () => {
  const refuses = async (file: Blob, why?: string): Promise<void> => {
    const database = new MemoryDatabase(identity);
    for (const attempt of [restore(database, file, 'member'), inspectStoreFile(file)]) {
      const error = await attempt.catch((reason: unknown) => reason);
      expect(error).toBeInstanceOf(RaftError);
      expect(error).toMatchObject({ code: 'INVALID_ARGUMENT', outcome: 'not-done' });
      expect(String(error)).toContain('the file is not a Flotilla backup, or is damaged');
      if (why !== undefined) expect(String(error)).toContain(why);
    }
    expect(await isUntouched(database)).toBe(true);
  };

  test('is refused, and nothing is stored', async () => {
    await refuses(new Blob([]), 'the file is empty');
    await refuses(new Blob([Uint8Array.of(1, 2, 3)]), 'the file is truncated');
    await refuses(
      new Blob(['a picture of a cat, or something else that is longer than a head']),
      'the file is truncated',
    );
    await refuses(new Blob([new Uint8Array(100_000)]), 'the file header is not a valid record');
    await refuses(new Blob([frame(encodeRecord(['something else', 1]))]), 'the file header has invalid content');
    const huge = new Blob([Uint8Array.of(0, 0, 0, 5), new Uint8Array(84_000_000)]);
    await refuses(huge, 'invalid record length 83886080');
  });

  test('is refused when it is truncated anywhere, even between two records', async () => {
    const file = await bytesOf(await sampleFile());
    let end = 0;
    for (const piece of framesOf(file)) {
      await refuses(new Blob([file.subarray(0, end)]));
      end += piece.byteLength;
    }
    expect(end).toBe(file.byteLength);
    const random = seededRandom(7);
    for (let i = 0; i < 100; i++) await refuses(new Blob([file.subarray(0, random.below(file.byteLength))]));
    await refuses(new Blob([file, file]), 'the file has data after its end marker');
  });

  test('is refused when any bit is flipped', async () => {
    const file = await bytesOf(await sampleFile());
    const places = new Set<number>(Array.from({ length: 300 }, (_, i) => i));
    let at = 0;
    for (const piece of framesOf(file)) {
      for (let i = 0; i < 12; i++) places.add(at + i);
      at += piece.byteLength;
      for (let i = 1; i < 4; i++) places.add(at - i);
    }
    const random = seededRandom(8);
    for (let i = 0; i < 200; i++) places.add(random.below(file.byteLength));
    for (const place of places) {
      const flipped = file.slice();
      flipped[place] = (flipped[place] ?? 0) ^ (1 << random.below(8));
      await refuses(new Blob([flipped]));
    }
  });

  test('is refused when records are missing, repeated, or in the wrong order', async () => {
    const frames = framesOf(await bytesOf(await sampleFile()));
    for (let i = 0; i < frames.length; i++) {
      await refuses(new Blob(frames.filter((_, at) => at !== i)));
      await refuses(new Blob(frames.flatMap((piece, at) => (at === i ? [piece, piece] : [piece]))));
    }
    const [head, first, ...rest] = frames;
    if (head === undefined || first === undefined) throw new Error('the sample is too small');
    await refuses(new Blob([first, head, ...rest]));
    const records = frames.slice(1);
    const tables = records.map((piece) => decodeFileRecord('a record', piece.subarray(4)).table);
    let exchanged = 0;
    for (const [i, piece] of records.entries()) {
      const next = records[i + 1];
      if (next === undefined || tables[i] !== tables[i + 1]) continue;
      await refuses(new Blob([head, ...records.with(i, next).with(i + 1, piece)]), 'is out of order after');
      exchanged++;
    }
    // Both journal records and snapshot chunks were swapped.
    expect(exchanged).toBeGreaterThan(3);
  });

  test('D11 is refused when newer code wrote it, with advice on what to do', async () => {
    const [head = new Uint8Array(), ...rest] = framesOf(await bytesOf(await sampleFile()));
    const newer = head.slice();
    newer[8] = 9;
    new DataView(newer.buffer).setUint32(4, crc32c(newer.subarray(8)), true);
    const reason = `has format version 9, but this code supports up to ${formatVersion}: upgrade Flotilla`;
    await refuses(new Blob([newer, ...rest]), reason);
  });

  test('is refused when a record has an unknown table or an invalid key or value', async () => {
    const frames = framesOf(await bytesOf(await sampleFile()));
    const nothing = new Uint8Array();
    for (const piece of [
      ['starts', [1], nothing],
      ['hardStates', [], nothing],
      ['chunks', [1], nothing],
      ['chunks', [1, -1], nothing],
      ['groups', [], nothing],
      ['toString', [], nothing],
      ['starts', [], 'text'],
      ['starts'],
    ]) {
      await refuses(
        new Blob([frames[0] ?? '', frame(encodeRecord(piece)), frame(encodeRecord(['end', [1], nothing]))]),
      );
    }
  });
});

describe('a store restored from a backup', () => {
  /** The entries in the sample file. Its commit index is 9. */
  const sampleLog = [...range(7, 10, 1), ...range(11, 12, 3)];

  test('D9 belongs to a new member of this host, with the whole log and without a vote', async () => {
    const file = await sampleFile();
    for (const database of [await freshTab(), await freshProcess(), new MemoryDatabase(identity)]) {
      const restored = await restore(database, file, 'member');
      expect(restored).toEqual({ ...record(group), member: restored.member });
      expect(hostOf(restored.member)).toBe(database.host);
      expect(restored.member).not.toBe(record(group).member);
      expect(await database.groups()).toEqual([restored]);
      const store = await storeOf(database);
      expect(store.state).toEqual({
        start: { ...start, index: 6, term: 1 },
        snapshot,
        hardState: { term: 3, vote: null, commit: 9 },
        entries: sampleLog,
      });
      if (store.state !== null) checkState(store.state);
      expect(crc32c(await store.read(snapshot, 0, data.byteLength))).toBe(snapshot.checksum);
      // From now on it is an ordinary store.
      await store.write({ hardState: { term: 4, vote: null, commit: 9 }, truncateFrom: 10, entries: range(10, 10, 4) });
      expect((await store.reopen())?.entries).toHaveLength(4);
      expect(await codeOf(restore(database, file, 'member'))).toBe('INVALID_ARGUMENT');
      expect((await store.reopen())?.entries).toHaveLength(4);
      await database.close();
    }
  });

  test('D9 gets a new member id, even on the host that exported it', async () => {
    const database = await freshTab();
    const mine = { ...record(group), member: `${database.host}.IIIIIIIIIII` as NodeId };
    await database.addGroup(mine);
    const store = await storeOf(database);
    await store.write({ ...founding, hardState: { term: 1, vote: mine.member, commit: 0 } });
    const file = await fileOf(database);
    await store.write({ hardState: { term: 7, vote: mine.member, commit: 0 } });
    await database.removeGroup(group);
    const restored = await restore(database, file, 'member');
    expect(hostOf(restored.member)).toBe(database.host);
    expect(restored.member).not.toBe(mine.member);
    expect((await storeOf(database)).state?.hardState).toEqual({ term: 0, vote: null, commit: 0 });
  });

  test('can become a new group with one member, a new secret, and the whole log committed', async () => {
    const source = await freshTab();
    await source.addGroup(record(group));
    const change = bootstrapConfiguration(['a', 'b', 'd'] as NodeId[]);
    const configuration = { index: 3, term: 2, kind: 'configuration' as const, data: encodeConfiguration(change) };
    const store = await storeOf(source);
    await store.write({
      ...founding,
      hardState: { term: 5, vote: 'b' as NodeId, commit: 4 },
      entries: [...range(1, 2, 1), configuration, entry(4, 3), ...range(5, 6, 5)],
    });
    const database = await freshTab();
    const file = await fileOf(source);
    const restored = await restore(database, file, 'group');
    expect(restored).toMatchObject({ machine: 'counter', signaling: record(group).signaling });
    expect(restored.group).not.toBe(group);
    expect(restored.access).not.toBe(record(group).access);
    const { state } = await storeOf(database, restored.group);
    const alone = bootstrapConfiguration([restored.member]);
    expect(state).toEqual({
      start: { ...start, configuration: alone },
      snapshot: null,
      hardState: { term: 5, vote: null, commit: 6 },
      entries: [...range(1, 2, 1), entry(3, 2, 0), entry(4, 3), ...range(5, 6, 5)],
    });
    // Restoring it again makes another group.
    expect((await restore(database, file, 'group')).group).not.toBe(restored.group);
    expect(await database.groups()).toHaveLength(2);
  });

  test('can become a new group with its snapshot', async () => {
    const database = await freshTab();
    const { group: id, member } = await restore(database, await sampleFile(), 'group');
    const store = await storeOf(database, id);
    const configuration = bootstrapConfiguration([member]);
    expect(store.state).toMatchObject({ start: { index: 6, configuration }, snapshot: { ...snapshot, configuration } });
    if (store.state !== null) checkState(store.state);
    expect(crc32c(await store.read(snapshot, 0, data.byteLength))).toBe(snapshot.checksum);
  });

  test('is streamed from the file in small slices', async () => {
    const source = await freshProcess();
    await source.addGroup(record(group));
    const store = await storeOf(source);
    const large = new Uint8Array(3_000_000).fill(7);
    const big = { ...start, index: 2, term: 1, id: 'big', bytes: large.byteLength, checksum: crc32c(large) };
    const written = { term: 1, vote: null, commit: 2 };
    await store.write({ ...founding, hardState: written, entries: range(1, 3, 1) });
    await store.stage({ snapshot: big, offset: 0, data: large });
    await store.write({ snapshot: big });
    const file = await fileOf(source);
    let longest = 0;
    class WatchedFile extends Blob {
      override slice(from = 0, to: number = this.size): Blob {
        longest = Math.max(longest, to - from);
        return super.slice(from, to);
      }
    }
    const database = new MemoryDatabase(identity);
    await restore(database, new WatchedFile([file]), 'member');
    expect(longest).toBeLessThan(100_000);
    expect(crc32c(await (await storeOf(database)).read(big, 0, large.byteLength))).toBe(big.checksum);
    await source.close();
  });

  test('requires a backup that contains state', async () => {
    const empty = await freshTab();
    await empty.addGroup(record(group));
    const database = await freshTab();
    const error = await restore(database, await fileOf(empty), 'group').catch((reason: unknown) => reason);
    expect(error).toMatchObject({ code: 'INVALID_ARGUMENT' });
    expect(String(error)).toContain('contains no data');
    expect(await isUntouched(database)).toBe(true);
  });

  test.each(['stage', 'write', 'addGroup'] as const)(
    'leaves nothing behind if the quota is exceeded during `%s`',
    async (where) => {
      const file = await sampleFile();
      const memory = new MemoryDatabase(identity);
      const full = new RaftError('QUOTA_EXCEEDED', 'there is no room');
      const crowded: Database = {
        host: memory.host,
        keys: memory.keys,
        waiting: () => Promise.resolve(0),
        groups: () => memory.groups(),
        group: (id) => memory.group(id),
        addGroup: (added) => (where === 'addGroup' ? Promise.reject(full) : memory.addGroup(added)),
        updateGroup: (...changed) => memory.updateGroup(...changed),
        removeGroup: (id) => memory.removeGroup(id),
        close: () => memory.close(),
        storage(id) {
          const storage = memory.storage(id);
          const refuse = (done: (error: RaftError) => void): void => {
            queueMicrotask(() => done(full));
          };
          return {
            durability: storage.durability,
            outbox: storage.outbox,
            load: (done) => storage.load(done),
            write: (batch, done) => (where === 'write' ? refuse(done) : storage.write(batch, done)),
            stage: (part, done) => (where === 'stage' ? refuse(done) : storage.stage(part, done)),
            keep: (change, done) => storage.keep(change, done),
            readSnapshot: (...read) => storage.readSnapshot(...read),
            close: () => storage.close(),
          };
        },
      };
      expect(await codeOf(restore(crowded, file, 'member'))).toBe('QUOTA_EXCEEDED');
      expect(await isUntouched(memory)).toBe(true);
      expect((await restore(memory, file, 'member')).group).toBe(group);
      expect((await storeOf(memory)).state?.entries).toEqual(sampleLog);
    },
  );

  test('has an empty outbox, because the exported member may still send those commands itself', async () => {
    const file = await sampleFile();
    expect((await inspectStoreFile(file)).outbox).toBe(1);
    const database = await freshTab();
    await restore(database, file, 'member');
    expect((await storeOf(database)).storage.outbox).toEqual({ placement: null, commands: [] });
  });

  test('replaces the remains of an interrupted restore', async () => {
    const file = await sampleFile();
    const database = await freshTab();
    const cutOff = await storeOf(database);
    const hardState = { term: 9, vote: 'a' as NodeId, commit: 12 };
    await cutOff.write({ start: { ...start, index: 10, term: 9 }, hardState, entries: range(11, 20, 9) });
    await cutOff.keep({ add: [{ number: 1, time: 5, expires: null, payload: Uint8Array.of(1) }], remove: [] });
    await restore(database, file, 'member');
    const store = await storeOf(database);
    expect(store.state).toMatchObject({ hardState: { term: 3, vote: null }, entries: sampleLog });
    expect(store.storage.outbox.commands).toEqual([]);
    expect(await codeOf(cutOff.write({ entries: range(21, 21, 9) }))).toBe('STORAGE_LOST');
  });
});
