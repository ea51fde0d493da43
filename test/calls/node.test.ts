/** Every call of `flotilla/node`, and of its database, with arbitrary arguments. */
import { mkdtempSync, rmSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { afterAll, expect, test } from 'vitest';
import { definePresence } from '../../src/index.ts';
import * as flotilla from '../../src/node/index.ts';
import { list, Tabs } from '../host/tabs.ts';
import { group as id, record } from '../storage/fixtures.ts';
import { asyncDispose, type Call, callsOf, judgeCall } from './hostile.ts';

const root = mkdtempSync(join(tmpdir(), 'flotilla-calls-'));
const open = (name: string) => flotilla.LevelDatabase.open(join(root, name));
const [database, other] = await Promise.all([open('of hosts'), open('of nobody')]);
afterAll(async () => {
  await Promise.all([database.close(), other.close()]);
  rmSync(root, { recursive: true });
});

const { signal } = new AbortController();
const signaling = 'ws://127.0.0.1:9';
const invite = `#flotilla=2.${id}.${Buffer.from(signaling).toString('base64url')}.f${'A'.repeat(43)}`;
const hosting = { database, iceServers: [], iceTransportPolicy: 'all' };
const opening = { ...hosting, machine: list, presence: definePresence(), outbox: { maxCommands: 5 }, signal };
const file = new Blob(['no store']);
const { groups } = await new Tabs().gather(1);
const closedHost = await flotilla.openNodeHost({ storage: 'memory' });
closedHost.close();

const calls: Readonly<Record<string, Call>> = {
  createGroup: {
    right: [{ ...opening, signaling, timeoutMs: 100, immediate: true, signal: AbortSignal.abort() }],
    isAsync: true,
  },
  forgetGroup: { right: [id, { ...hosting, signal }], isAsync: true },
  hasInvite: { right: [invite] },
  importStore: { right: [database, file, 'member', { signal }], isAsync: true },
  inspectInvite: { right: [invite] },
  joinGroup: {
    right: [
      {
        ...opening,
        invite,
        immediate: true,
        get signal() {
          return AbortSignal.timeout(100);
        },
      },
    ],
    isAsync: true,
  },
  listGroups: { right: [{ ...hosting, signal }], isAsync: true },
  listOpenGroups: { right: [] },
  openGroup: { right: [{ ...opening, id, immediate: true, signal: AbortSignal.abort() }], isAsync: true },
  openNodeHost: { right: [hosting, { idle: () => undefined, closed: () => undefined }], isAsync: true },
  openRoom: {
    right: [{ ...opening, signaling, name: 'a room', password: 'secret', id, signal: AbortSignal.abort() }],
    isAsync: true,
  },
  personalLinks: { right: [groups[0]] },
  prometheusText: { right: [groups] },
  whenClosed: { right: [closedHost], isAsync: true },
};

const ofDatabase: typeof calls = {
  addGroup: { right: [record(id)], isAsync: true },
  committed: { right: [id], isAsync: true },
  export: { right: [id] },
  group: { right: [id], isAsync: true },
  groups: { right: [], isAsync: true },
  inspect: { right: [], isAsync: true },
  removeGroup: { right: [id], isAsync: true },
  storage: { right: [id] },
  waiting: { right: [id, id], isAsync: true },
  updateGroup: { right: [id, { signaling }], isAsync: true },
};

test('the tables of fuzzed calls cover every function of flotilla/node and every database method', () => {
  const known = callsOf({ ...flotilla }).map(([name]) => name);
  expect(known).toEqual(['LevelDatabase', ...Object.keys(calls)]);
  const ends = [asyncDispose, 'close', 'records', 'listed'];
  // Internal methods, which the package's types do not declare.
  const internal = [
    'flush',
    'groupIds',
    'hasUsed',
    'hostKey',
    'inOneBatch',
    'note',
    'notes',
    'onGroupUpdated',
    'readOutbox',
    'removeStore',
    'removeWithNotes',
    'replaceHostKey',
    'size',
    'storeIds',
    'wholeLog',
    'writeNotes',
  ];
  expect(callsOf(database).map(([name]) => name)).toEqual([...Object.keys(ofDatabase), ...ends, ...internal].sort());
});

test.each(Object.entries(calls))(
  '%s returns a result or throws a RaftError, with any arguments',
  async (name, call) => {
    await judgeCall({ ...flotilla }, name, call, 150);
  },
  120_000,
);

test.each(Object.entries(ofDatabase))(
  '%s of a database returns a result or throws a RaftError, with any arguments',
  async (name, call) => {
    await judgeCall(other, name, call, 100);
    // Everything that was stored can be read.
    expect((await other.inspect()).flatMap(({ problems }) => problems)).toEqual([]);
  },
  120_000,
);
