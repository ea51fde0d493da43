/**
 * The current code reads all data that a release stored or sent. `test/released/README.md` describes the files and how
 * they were made.
 */
import 'fake-indexeddb/auto';
import { mkdtempSync, rmSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { decode } from '@msgpack/msgpack';
import { inflateRawSync } from 'node:zlib';
import { afterAll, beforeAll, describe, expect, test } from 'vitest';
import { packRun, unpackRun } from '../../demo/lab/address.ts';
import { restoreMember } from '../../src/host/public-api.ts';
import { resolveRoom } from '../../src/features/rooms/resolve-room.ts';
import { decodeInvite } from '../../src/identity/invite.ts';
import { deriveRoomKey } from '../../src/features/rooms/room-key.ts';
import type { GroupId } from '../../src/ids.ts';
import { defineMachine, type ReducerMachine } from '../../src/machine/define/reducer.ts';
import { ReplicatedMachine } from '../../src/machine/replicated-machine.ts';
import { SectionReader } from '../../src/machine/snapshot/snapshot-stream.ts';
import type { Database } from '../../src/storage/database.ts';
import { IndexedDbDatabase } from '../../src/storage/indexeddb/indexeddb.ts';
import { LevelDatabase } from '../../src/storage/key-value/leveldb.ts';
import { BackupFile } from '../../src/storage/read-backup.ts';
import { decodeFrame, decodeLinkFrame, isLinkFrame } from '../../src/transport/wire/frame-codec.ts';
import { SimulatedCluster } from '../../toolkit/simulation/simulated-cluster.ts';
import { Store } from '../../toolkit/testing/acceptance.ts';
import { VirtualLocks } from '../../toolkit/testing/virtual/virtual-locks.ts';
import { readTrace } from '../../toolkit/trace/formats/read-trace.ts';
import { formatRecord } from '../../toolkit/trace/records.ts';
import { ProcessClock } from '../../toolkit/world/process-clock.ts';
import { Tabs } from '../host/tabs.ts';
import { decompress, extract, madeBy, releases } from './archives.ts';
import { type RecordedDatabase, restoreDatabases } from './recorded-databases.ts';
import { watchLevelDb } from './watch-leveldb.ts';
import { made as madeWithServer } from './server-groups.ts';

interface Groups {
  readonly signaling: string | null;
  readonly groups: Readonly<Record<'notes' | 'recovered' | 'reading' | 'room', GroupId>>;
  readonly invite: string;
}

interface Stores extends Groups {
  readonly first: Database;
  readonly second: Database;
  readonly third: Database;
  readonly close: () => Promise<unknown>;
}

interface RecordedPages extends Groups {
  readonly databases: readonly RecordedDatabase[];
}

interface Made extends Groups {
  readonly readOnlyInvite: string;
  readonly lab: string;
}

/** The release's application: padded commands make a log that is long enough for a snapshot. */
const notes: ReducerMachine<string[], string, number> = defineMachine({
  name: 'notes',
  initial: [] as string[],
  apply: (state: string[], command: string) => ({ state: [...state, command.trim()], result: state.length + 1 }),
});

const committed = ['one', 'two', ...Array.from({ length: 72 }, (_, i) => String(i)), 'last'];
const waiting = ['waits 1', 'waits 2'];

const isLevelBusy = watchLevelDb();

describe.each(['9e36701'] as const)('data from release %s', (release) => {
  const unpacked = (name: string): Uint8Array<ArrayBuffer> => decompress(release, name);
  const made = madeBy(release) as Made;

  const stores: Readonly<Record<string, () => Promise<Stores>>> = {
    LevelDB: async () => {
      const directory = mkdtempSync(join(tmpdir(), 'flotilla-released-'));
      extract(release, 'leveldb.br', directory);
      const [a, b, c] = await Promise.all(['a', 'b', 'c'].map((name) => LevelDatabase.open(join(directory, name))));
      if (!a || !b || !c) throw new Error('there are three databases');
      const close = async (): Promise<void> => {
        await Promise.all([a.close(), b.close(), c.close()]);
        rmSync(directory, { recursive: true });
      };
      return { ...made, first: a, second: b, third: c, close };
    },
    IndexedDB: async () => {
      const recorded = JSON.parse(new TextDecoder().decode(unpacked('indexeddb.br'))) as RecordedPages;
      await restoreDatabases(JSON.stringify(recorded.databases));
      const [first, second] = await Promise.all(recorded.databases.map(({ name }) => IndexedDbDatabase.open(name)));
      if (!first || !second) throw new Error('there are two databases');
      const close = (): Promise<unknown> => Promise.all([first.close(), second.close()]);
      return { ...recorded, first, second, third: first, close };
    },
  };

  describe.each(Object.keys(stores))('stores in %s', (kind) => {
    let opened: Stores | null = null;
    beforeAll(async () => {
      opened = (await stores[kind]?.()) ?? null;
    });
    afterAll(() => opened?.close());
    const made = (): Stores => {
      if (opened === null) throw new Error('the stores are not open');
      return opened;
    };

    /** Opens a host on a database, with its groups. */
    const hostOn = (tabs: Tabs, which: 'first' | 'second' | 'third') => {
      const database = made()[which];
      tabs.isDiskBusy = isLevelBusy;
      const locks = new VirtualLocks(tabs.clock).of(new ProcessClock(tabs.clock.queue));
      // The tabs of a browser share its database, except for a tab that is a separate member.
      const isShared = database instanceof IndexedDbDatabase && which !== 'second';
      const host = tabs.hostOn(
        database,
        database.host,
        isShared ? { shared: { database, durability: 'strict', locks } } : {},
      );
      const open = async (id: GroupId) => {
        const record = (await tabs.outcome(host.groups())).find(({ group }) => group === id);
        if (record === undefined) throw new Error(`there is no group ${id}`);
        return tabs.opened(host.open(notes, record, { outbox: true, autopilot: false }));
      };
      return { host, database, open };
    };

    test('a repeated command is recognised by the sessions in the snapshot', async () => {
      const { database } = hostOn(new Tabs(), 'second');
      const store = await Store.open(() => Promise.resolve(database.storage(made().groups.notes)));
      const { snapshot, entries = [] } = store.state ?? {};
      if (snapshot === undefined || snapshot === null) throw new Error('there is no snapshot');
      const reader = new SectionReader();
      reader.add(await store.read(snapshot, 0, snapshot.bytes));
      const machine = new ReplicatedMachine(notes);
      machine.restore(reader.sections);
      const known = entries.find(({ kind, index }) => kind === 'command' && index <= snapshot.index);
      if (known === undefined) throw new Error('the log begins after the snapshot');
      const { state } = machine;
      expect(machine.apply({ ...known, index: snapshot.index + 1 })).toMatchObject({ verdict: { kind: 'repeated' } });
      expect(machine.state).toBe(state);
      store.storage.close();
    });

    test('two members resume from their stores, and deliver the outbox commands exactly once', async () => {
      const tabs = new Tabs();
      const first = hostOn(tabs, 'first');
      const second = hostOn(tabs, 'second');
      const alone = await first.open(made().groups.notes);
      expect(alone.state).toEqual(committed);
      expect(alone.restored.map(({ command }) => command)).toEqual(waiting);
      expect(alone.members.list).toHaveLength(2);
      const other = await second.open(made().groups.notes);
      const done = Promise.all(alone.restored.map(({ settled }) => settled));
      expect(await tabs.outcome(done)).toEqual([committed.length + 1, committed.length + 2]);
      expect(await tabs.outcome(other.propose('today'))).toBe(committed.length + 3);
      for (const { state } of [alone, other]) expect(state).toEqual([...committed, ...waiting, 'today']);
      expect(decodeInvite(alone.invite)).toEqual(decodeInvite(made().invite));

      const recovered = await first.open(made().groups.recovered);
      expect(recovered.state).toEqual(['before', 'after']);
      const left = await second.open(made().groups.recovered);
      await tabs.until(() => left.status().stopped?.code === 'RECOVERED', 'the earlier generation to yield');

      const reading = await first.open(made().groups.reading);
      expect(reading.state).toEqual(['read me']);
      await expect(tabs.outcome(reading.propose('no'))).rejects.toMatchObject({ code: 'READ_ONLY' });
      for (const { host } of [first, second]) host.close();
    });

    test('a room opens by its name, offline', async () => {
      const tabs = new Tabs();
      const { host } = hostOn(tabs, 'third');
      const key = await deriveRoomKey('kitchen', 'salt');
      const entering = resolveRoom(host, notes, key, { signaling: made().signaling, wanted: null });
      const room = await tabs.opened(entering);
      expect(room.id).toBe(made().groups.room);
      expect(await tabs.outcome(room.propose('bread'))).toBe(2);
      expect(room.state).toEqual(['soup', 'bread']);
      host.close();
    });
  });

  test('an exported store is restored as a new group', async () => {
    const tabs = new Tabs();
    const host = tabs.open(0);
    const file = new Blob([unpacked('export.br')]);
    expect((await BackupFile.open(file)).record.group).toBe(made.groups.notes);
    const record = await tabs.outcome(restoreMember(host, file, 'group'));
    const restored = await tabs.outcome(host.open(notes, record));
    expect(restored.state).toEqual(committed);
    expect(await tabs.outcome(restored.propose('today'))).toBe(committed.length + 1);
  });

  test('invites decode to their group, signaling server and access level', () => {
    const where = { group: made.groups.notes, signaling: made.signaling };
    for (const [invite, right] of [
      [made.invite, 'f'],
      [made.readOnlyInvite, 'r'],
    ] as const) {
      const { access, ...place } = decodeInvite(`https://example.org/${invite}`);
      expect(place).toEqual(where);
      expect(access[0]).toBe(right);
    }
  });

  test('a link to a lab run decodes and replays', async () => {
    const text = made.lab.replace('#run=', '');
    const run = await unpackRun(text);
    expect(run.actions.map(([, { kind }]) => kind)).toEqual(
      expect.arrayContaining(['write', 'append', 'cut', 'slow', 'lossy', 'heal-all', 'crash', 'start', 'add', 'read']),
    );
    // The compressed bytes depend on the build of zlib, so compare what they contain.
    const contentOf = (packed: string): string => inflateRawSync(Buffer.from(packed, 'base64url')).toString();
    expect(contentOf(await packRun(run))).toBe(contentOf(text));
    const cluster = SimulatedCluster.play(run, 3000);
    expect([cluster.violation, cluster.members]).toEqual([null, expect.arrayContaining(['n1', 'n2', 'n3'])]);
  });

  test('a recorded trace round-trips through parsing and formatting', () => {
    const text = new TextDecoder().decode(unpacked('trace.br'));
    const { records } = readTrace(text);
    expect(records.map(formatRecord).join('\n')).toBe(text);
  });
});

test.each(releases)('decodes every frame of release %s', (release) => {
  const frames = decode(decompress(release, 'frames.br')) as readonly { frame: Uint8Array; says: object }[];
  expect(frames.length).toBeGreaterThan(30);
  for (const { frame, says } of frames) {
    expect(isLinkFrame(frame) ? decodeLinkFrame(frame) : decodeFrame(frame)).toMatchObject(says);
  }
});

test('decodes the invites of release 3c4d2b2', () => {
  const { groups, signaling, invite, readOnlyInvite, teamInvites } = madeWithServer;
  for (const text of [invite, readOnlyInvite])
    expect(decodeInvite(text)).toMatchObject({ group: groups.notes, signaling });
  const decoded = Object.values(teamInvites).map((text) => decodeInvite(`https://example.org/${text}`));
  for (const each of decoded) expect(each).toMatchObject({ group: groups.team, signaling });
  expect(new Set(decoded.map(({ key }) => key)).size).toBe(5);
});
