/** Every call of `flotilla` in a page, with arbitrary arguments, and on platforms that lack something. */
import { openPage } from './page.ts';
import { afterEach, beforeEach, expect, test, vi } from 'vitest';
import * as flotilla from '../../src/index.ts';
import { list, Tabs } from '../host/tabs.ts';
import { type Call, callsOf, judgeCall } from './hostile.ts';

const { signal } = new AbortController();
const signaling = 'ws://127.0.0.1:9';
const invite = `#flotilla=2.${'G'.repeat(22)}.${Buffer.from(signaling).toString('base64url')}.f${'A'.repeat(43)}`;
const tab = {
  storage: 'indexeddb',
  durability: 'relaxed',
  iceServers: [],
  iceTransportPolicy: 'all',
  tabLinks: false,
  requestPersistence: false,
  webrtc: 'bare',
  signal,
};
const opening = {
  ...tab,
  machine: list,
  presence: flotilla.definePresence(),
  outbox: { maxCommands: 5, maxBytes: 1000 },
  minDurableCopies: 0,
  logger: { debug: Boolean, info: Boolean, warn: Boolean, error: Boolean },
  timing: { heartbeatIntervalMs: 100, electionTimeoutMs: 500 },
  snapshots: { threshold: 100, intervalMs: 1000, stagger: true, trailingEntries: 10, retain: 3 },
  compression: true,
  history: true,
  guest: false,
};
const id = 'G'.repeat(22);
/** Returns a signal that aborts after 100 ms, because these calls wait for groups that do not exist. */
const soon = (): AbortSignal => AbortSignal.timeout(100);
const file = new Blob(['no store']);
const [tracked] = (await new Tabs().gather(1)).groups;
const syncOptions = { noun: 'list', describe: () => 'x', texts: { discard: 'Drop' }, upgrade: false };

const calls: Readonly<Record<string, Call>> = {
  createGroup: { right: [{ ...opening, signaling }], isAsync: true },
  openFromUrl: { right: [{ ...opening, signaling }], isAsync: true },
  openInApp: { right: [{ ...opening, signaling, id, create: true, onCreate: () => undefined }], isAsync: true },
  captureInvite: { right: [] },
  discardInvites: { right: [] },
  inviteLink: { right: [invite, 'https://example.com/boards'] },
  joinGroup: {
    right: [
      {
        ...opening,
        invite,
        immediate: true,
        get signal() {
          return soon();
        },
      },
    ],
    isAsync: true,
  },
  openGroup: {
    right: [
      {
        ...opening,
        id,
        immediate: true,
        get signal() {
          return soon();
        },
      },
    ],
    isAsync: true,
  },
  openRoom: {
    right: [
      {
        ...opening,
        signaling,
        name: 'a room',
        password: 'secret',
        id,
        waiting: () => undefined,
        signal: AbortSignal.abort(),
      },
    ],
    isAsync: true,
  },
  importStore: { right: [file, { ...tab, as: 'member' }], isAsync: true },
  listOpenGroups: { right: [] },
  listGroups: { right: [tab], isAsync: true },
  watchGroups: { right: [opening] },
  forgetGroup: { right: [id, tab], isAsync: true },
  signOut: { right: [{ id, discard: true, signal }], isAsync: true },
  forgetUnusedGroups: { right: [{ ...tab, days: 90 }], isAsync: true },
  exportStore: { right: ['flotilla-1', id, { signal, compression: true }], isAsync: true },
  inspectStorage: { right: [{ signal }], isAsync: true },
  inspectStoreFile: { right: [file, { signal }], isAsync: true },
  persistStorage: { right: [{ signal }], isAsync: true },
  hasInvite: { right: [invite] },
  isGroupId: { right: [id] },
  inspectInvite: { right: [invite] },
  definePresence: { right: [{ updatesPerSecond: 20, ttlMs: 30_000 }] },
  defineMachine: { right: [{ name: 'm', version: 2, initial: 0, apply: () => ({ state: 0, result: 0 }) }] },
  definePersistentMachine: {
    right: [{ name: 'm', create: () => ({ state: 0 }), open: () => ({ state: 0 }), isStorageError: () => false }],
  },
  defineByteMachine: { right: [{ name: 'm', version: 2, create: () => ({ state: 0 }) }] },
  developmentMode: { right: [list, { hosts: ['ann.example.dev'] }] },
  validateCommand: { right: [list, 'x'] },
  trackSync: { right: [tracked, syncOptions] },
  personalLinks: { right: [tracked] },
  personalLinkStatus: { right: [tracked] },
  formDraft: { right: [tracked, 'guest', { initial: { name: '' } }] },
  bindForm: { right: [null, null] },
  explainFailure: { right: [new Error('failed'), syncOptions] },
  // This page has no DOM. `e2e/sync-view.spec.ts` passes real elements.
  showSyncStatus: { right: [{ subscribe: () => () => undefined, getSnapshot: () => ({ notices: [] }) }, null] },
  serializeState: { right: [{ items: ['x'] }] },
  deserializeState: { right: [flotilla.serializeState(['x'])] },
};

/** The sync status watches the page's fields, and counts its reloads. */
function addFieldsAndHistory(): void {
  vi.stubGlobal('window', new EventTarget());
  vi.stubGlobal('history', { state: null });
  Object.assign(document, { querySelectorAll: () => [] });
}

beforeEach(() => {
  openPage();
});
afterEach(() => {
  vi.unstubAllGlobals();
});

test('the table of fuzzed calls covers every exported function', () => {
  const known = callsOf({ ...flotilla }).map(([name]) => name);
  // These are classes. `Table` is covered by `test/encoding/immutable-sorted-map.test.ts`.
  const values = ['RaftError', 'Table'];
  expect(known.filter((name) => !values.includes(name))).toEqual(Object.keys(calls).sort());
});

test.each(Object.entries(calls))(
  '%s returns a result or throws a RaftError, with any arguments',
  async (name, call) => {
    if (name === 'trackSync') addFieldsAndHistory();
    await judgeCall({ ...flotilla }, name, call, 150);
  },
  120_000,
);

const common = { ...tab, storage: 'memory', signal: undefined, machine: list, signaling } as flotilla.CreateOptions<
  readonly string[],
  string,
  number
>;

test('a removed name of an option or an event is rejected, not ignored', async () => {
  for (const removed of ['atOnce', 'askToPersist']) {
    const options = { ...common, [removed]: false } as never;
    const { createGroup, joinGroup, openFromUrl, openGroup, openInApp, openRoom } = flotilla;
    const calls = [createGroup, joinGroup, openFromUrl, openGroup, openInApp];
    for (const open of calls) await expect(open(options)).rejects.toThrow(`unknown option "${removed}"`);
    const room = { ...common, name: 'a room', [removed]: false };
    await expect(openRoom(room as never)).rejects.toThrow(`unknown option "${removed}"`);
  }
  const group = await flotilla.createGroup(common);
  expect(() => group.on('outgrown' as never, () => undefined)).toThrow('halted');
  group.close();
});

test('a misspelt option is rejected, and the error names it', async () => {
  const create = (more: object): Promise<unknown> => flotilla.createGroup({ ...common, ...more });
  await expect(create({ signalling: signaling })).rejects.toThrow('unknown option "signalling"');
  await expect(create({ autopilot: { voter: 3 } })).rejects.toThrow('unknown option "autopilot.voter"');
  const machine = { name: 'm', inital: 0, apply: () => ({ state: 0, result: 0 }) };
  expect(() => flotilla.defineMachine(machine as never)).toThrow('unknown option "inital"');
  const group = await flotilla.createGroup(common);
  await expect(group.propose('x', { timeout: 10 } as object)).rejects.toMatchObject({ code: 'INVALID_ARGUMENT' });
  group.close();
});

test('passing both `server` and `signaling`, or a `server` without its key, is rejected', async () => {
  const server = `ws://127.0.0.1:9#${'K'.repeat(43)}`;
  const group = await flotilla.createGroup({ ...common, signaling: undefined, server } as never);
  const both = { ...common, signaling, server };
  const { invite: made } = group;
  for (const call of [
    () => flotilla.createGroup(both),
    () => flotilla.joinGroup({ ...both, invite: made }),
    () => flotilla.openRoom({ ...both, name: 'a room' }),
  ]) {
    await expect(call()).rejects.toMatchObject({
      code: 'INVALID_ARGUMENT',
      message: expect.stringContaining('either') as string,
    });
  }
  await expect(flotilla.createGroup({ ...common, signaling: undefined, server: signaling } as never)).rejects.toThrow(
    'as `flotilla serve` prints it',
  );
  group.close();
});

test('openGroup keeps waiting for a stored group that has not yet admitted this browser', async () => {
  const stored = { ...common, storage: 'indexeddb' } as const;
  const newcomer = await flotilla.joinGroup({ ...stored, invite, immediate: true });
  newcomer.close();
  const ending = new AbortController();
  const opening = flotilla.openGroup({
    ...stored,
    id: newcomer.id,
    signal: ending.signal,
    waiting: () => ending.abort(),
  });
  await expect(opening).rejects.toMatchObject({ code: 'ABORTED' });
  await flotilla.forgetGroup(newcomer.id);
});

test('one options object, including `signaling`, works for createGroup, joinGroup and openGroup', async () => {
  const group = await flotilla.createGroup(common);
  const joined = await flotilla.joinGroup({ ...common, invite: group.invite });
  const stored = await flotilla.openGroup({ ...common, id: group.id });
  expect([joined.id, stored.id]).toEqual([group.id, group.id]);
  for (const opened of [group, joined, stored]) opened.close();
});
