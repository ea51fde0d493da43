/** The `snapshots` option and `group.snapshot`. */
import { mkdtempSync, rmSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { IDBFactory, IDBKeyRange } from 'fake-indexeddb';
import 'fake-indexeddb/auto';
import { afterAll, describe, expect, onTestFinished, test, vi } from 'vitest';
import { RaftError } from '../../../src/errors.ts';
import type { Host } from '../../../src/host/host.ts';
import { makeIdentity } from '../../../src/identity/host-keys.ts';
import { defineByteMachine, type SnapshotPolicy } from '../../../src/index.ts';
import { LevelDatabase, openNodeHost } from '../../../src/node/index.ts';
import { IndexedDbDatabase } from '../../../src/storage/indexeddb/indexeddb.ts';
import { inspectDatabase } from '../../../src/storage/inspection.ts';
import { MemoryDatabase } from '../../../src/storage/memory.ts';
import { encodeFencingRecord } from '../../../src/storage/record-format.ts';
import { type RecordDatabase, RecordStorage } from '../../../src/storage/record-storage.ts';
import { StoredState } from '../../../src/storage/stored-state.ts';
import { openCluster } from '../../../toolkit/testing/index.ts';
import { TestBrowser } from '../../host/browser.ts';
import { list, type List, signalingUrl, Tabs } from '../../host/tabs.ts';

const directory = mkdtempSync(join(tmpdir(), 'flotilla-snapshots-'));
afterAll(() => rmSync(directory, { recursive: true, force: true }));

async function stored(database: RecordDatabase) {
  await database.flush();
  const [{ snapshots, log, problems } = expect.fail()] = await inspectDatabase(database);
  return { indexes: snapshots.map(({ index }) => index), first: log?.first, problems };
}

async function write(group: List, count: number): Promise<void> {
  for (let i = 0; i < count; i++) await group.propose(`${i}`);
}

const databases: Record<string, () => Promise<RecordDatabase>> = {
  memory: async () => new MemoryDatabase(await makeIdentity()),
  LevelDB: () => LevelDatabase.open(mkdtempSync(join(directory, 'level-'))),
  IndexedDB: () => {
    vi.stubGlobal('indexedDB', new IDBFactory()).stubGlobal('IDBKeyRange', IDBKeyRange);
    return IndexedDbDatabase.open('flotilla');
  },
};

describe.each(Object.entries(databases))('in %s', (_, openDatabase) => {
  async function start(snapshots: SnapshotPolicy) {
    const database = await openDatabase();
    const host: Host = await openNodeHost({ database });
    onTestFinished(() => {
      host.close();
      return database.close();
    });
    const group: List = await host.create(list, null, { snapshots });
    const reopen = async (options: SnapshotPolicy): Promise<List> =>
      host.open(list, (await database.group(group.id)) ?? expect.fail(), { snapshots: options });
    return { database, group, reopen };
  }

  /** Takes three snapshots, closes the group, and overwrites the data of the newest. */
  async function corrupted(snapshots: SnapshotPolicy) {
    const { database, group, reopen } = await start(snapshots);
    for (let i = 0; i < 3; i++) {
      await write(group, 4);
      await group.snapshot();
    }
    await write(group, 2);
    const { state } = group;
    group.close();
    await database.flush();
    const records = database.records(group.id);
    const content = new StoredState();
    const { claimed, ...all } = await records.claim(encodeFencingRecord());
    content.load(all, claimed);
    const { slot } = content.snapshots.retained.at(-1) ?? expect.fail();
    const damage = { table: 'chunks', key: [slot, 0], bytes: new Uint8Array(40).fill(7) } as const;
    const nothing = { snapshots: [], start: null, hardState: null, truncateFrom: null, entries: [] };
    await records.commit(content.plan(nothing, [damage]).changes);
    return { database, reopen, state };
  }

  test('`threshold`, `trailingEntries` and `retain` decide what is stored', async () => {
    const { database, group } = await start({ threshold: 10, trailingEntries: 3, retain: 4 });
    for (let index = 10; index <= 50; index += 10) {
      await write(group, index - group.status().member.applied);
      await expect.poll(async () => (await stored(database)).indexes.at(-1), { interval: 5 }).toBe(index);
    }
    await write(group, 1);
    expect(await stored(database)).toEqual({ indexes: [20, 30, 40, 50], first: 48, problems: [] });
  });

  test('with `retain`, a group opens from an older snapshot and replaces the corrupt one', async () => {
    const { database, reopen, state } = await corrupted({ retain: 3 });
    expect((await stored(database)).problems).toHaveLength(1);
    await expect(reopen({})).rejects.toMatchObject({ code: 'STORAGE_CORRUPT' });
    const again = await reopen({ retain: 3 });
    expect(again.state).toEqual(state);
    await expect.poll(async () => (await stored(database)).problems, { interval: 5 }).toEqual([]);
    expect((await stored(database)).indexes).toHaveLength(3);
  });

  test('an older snapshot is not used if the log after it is compacted', async () => {
    const { reopen } = await corrupted({ retain: 3, trailingEntries: 1 });
    await expect(reopen({ retain: 3 })).rejects.toThrow('the snapshot chunk at byte 0');
  });
});

test.each([
  [{ threshold: 0 }, 'snapshots.threshold must be a whole number of at least 1'],
  [{ intervalMs: 1 }, 'snapshots.intervalMs must be a whole number of at least 100'],
  [{ stagger: true }, 'snapshots.stagger needs snapshots.intervalMs'],
  [{ stagger: true, threshold: 10 }, 'snapshots.stagger needs snapshots.intervalMs'],
  [{ trailingEntries: -1 }, 'snapshots.trailingEntries must be a whole number of at least 0'],
  [{ retain: 1 }, 'snapshots.retain must be a whole number from 2 to 32'],
])('the option %j is rejected', async (snapshots, message) => {
  await expect(openCluster({ machine: list, snapshots })).rejects.toThrow(message);
});

test('`intervalMs` takes a snapshot only of new commands, and `threshold` rules out those of an idle member', async () => {
  const cluster = await openCluster({ machine: list, members: 1, snapshots: { threshold: 500, intervalMs: 20_000 } });
  const [member = expect.fail()] = cluster.members;
  const taken = async (milliseconds: number): Promise<number> => {
    await cluster.advance(milliseconds);
    return member.group.metrics().counters.snapshotsTaken;
  };
  for (let i = 0; i < 70; i++) await member.propose('command');
  expect([await taken(15_000), await taken(7000), await taken(45_000)]).toEqual([0, 1, 1]);
});

describe('group.snapshot', () => {
  async function start() {
    const tabs = new Tabs();
    const browser = new TestBrowser(tabs, 0);
    const group: List = await tabs.opened(browser.open(0).create(list, signalingUrl));
    await tabs.outcome(write(group, 3));
    return { tabs, browser, group };
  }

  test('concurrent and repeated calls share one snapshot, which is stored when they resolve', async () => {
    const { tabs, browser, group } = await start();
    const { applied } = group.status().member;
    const indexes = await tabs.outcome(Promise.all([group.snapshot(), group.snapshot()]));
    expect([...indexes, await tabs.outcome(group.snapshot())]).toEqual([applied, applied, applied]);
    expect((await stored(browser.database)).indexes).toEqual([applied]);
  });

  test('a call during an older snapshot waits for a newer one', async () => {
    const { tabs, group } = await start();
    const waiting: (() => void)[] = [];
    const stage = vi.spyOn(RecordStorage.prototype, 'stage').mockImplementationOnce(function (
      this: RecordStorage,
      ...given
    ) {
      waiting.push(() => this.stage(...given));
    });
    onTestFinished(() => stage.mockRestore());
    const first = group.snapshot();
    await tabs.until(() => waiting.length > 0, 'the first chunk');
    await tabs.outcome(write(group, 1));
    const second = group.snapshot();
    waiting[0]?.();
    const { applied } = group.status().member;
    expect(await tabs.outcome(second)).toBe(applied);
    expect(await first).toBeGreaterThanOrEqual(applied - 1);
  });

  test("a secondary tab gets a snapshot in the browser's store, also repeatedly and of a large state", async () => {
    const { tabs, browser, group } = await start();
    const secondary = await tabs.outcome(browser.open(1).join(list, group.invite));
    for (let i = 0; i < 3; i++) {
      await tabs.outcome(secondary.propose('x'.repeat(70_000)));
      const { applied } = secondary.status().member;
      const index = await tabs.outcome(secondary.snapshot({ timeoutMs: 2000 }));
      expect([index, (await stored(browser.database)).indexes.at(-1)]).toEqual([applied, index]);
    }
    // The primary tab does not postpone its own snapshots for the secondary tab.
    for (let i = 0; i < 2; i++) await tabs.outcome(write(group, 1).then(() => group.snapshot({ timeoutMs: 2000 })));
    await tabs.outcome(secondary.propose('last'));
    group.close();
    const index = await tabs.outcome(secondary.snapshot());
    expect((await stored(browser.database)).indexes.at(-1)).toBe(index);
  });

  test('a call ends on abort, timeout, close and a full disk', async () => {
    const { tabs, group } = await start();
    const stage = vi.spyOn(RecordStorage.prototype, 'stage');
    onTestFinished(() => stage.mockRestore());
    const error = (call: Promise<number>): Promise<unknown> => tabs.outcome(call.catch((reason: unknown) => reason));
    stage.mockImplementationOnce((_, done) => tabs.clock.defer(() => done(new RaftError('QUOTA_EXCEEDED', 'full'))));
    expect(await error(group.snapshot())).toMatchObject({ code: 'QUOTA_EXCEEDED', outcome: 'not-done' });
    await tabs.outcome(group.snapshot());
    await tabs.outcome(write(group, 1));

    stage.mockImplementation(() => undefined);
    const controller = new AbortController();
    const aborted = error(group.snapshot({ signal: controller.signal }));
    const closed = group.snapshot();
    closed.catch(() => undefined);
    expect(await error(group.snapshot({ timeoutMs: 100 }))).toMatchObject({ code: 'TIMEOUT', outcome: 'unknown' });
    controller.abort();
    expect(await aborted).toMatchObject({ code: 'ABORTED', outcome: 'unknown' });
    group.close();
    await expect(closed).rejects.toMatchObject({ code: 'CLOSED', outcome: 'unknown' });
    await expect(group.snapshot()).rejects.toMatchObject({ code: 'CLOSED' });
  });

  test('a call fails if the machine cannot serialize its state', async () => {
    const tabs = new Tabs();
    const snapshot = (): never => {
      throw new Error('broken');
    };
    const create = () => ({ state: 0, apply: () => new Uint8Array(0), snapshot, restore: () => undefined });
    const group = await tabs.opened(tabs.open(0).create(defineByteMachine({ name: 'bytes', create }), signalingUrl));
    await tabs.outcome(group.propose(new Uint8Array(1)));
    await expect(tabs.outcome(group.snapshot())).rejects.toMatchObject({ code: 'SNAPSHOT_FAILED' });
  });
});
