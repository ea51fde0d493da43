/** Every call of `flotilla` in a page, with arbitrary arguments, and on platforms that lack something. */
import { openPage } from './page.ts';
import { afterEach, beforeEach, expect, test, vi } from 'vitest';
import * as flotilla from '../../src/index.ts';
import { list } from '../host/tabs.ts';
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
  askToPersist: false,
  webrtc: 'bare',
  signal,
};
const opening = {
  ...tab,
  machine: list,
  presence: flotilla.definePresence(),
  outbox: { maxCommands: 5, maxBytes: 1000 },
};
const id = 'G'.repeat(22);
/** These groups do not exist: a call that waits for one ends soon. */
const soon = (): AbortSignal => AbortSignal.timeout(100);
const file = new Blob(['no store']);

const calls: Readonly<Record<string, Call>> = {
  createGroup: { right: [{ ...opening, signaling }], isAsync: true },
  joinGroup: {
    right: [
      {
        ...opening,
        invite,
        atOnce: true,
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
        atOnce: true,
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
  listGroups: { right: [tab], isAsync: true },
  forgetGroup: { right: [id, tab], isAsync: true },
  forgetUnusedGroups: { right: [{ ...tab, days: 90 }], isAsync: true },
  exportStore: { right: ['flotilla-1', id, { signal }], isAsync: true },
  inspectStorage: { right: [{ signal }], isAsync: true },
  inspectStoreFile: { right: [file, { signal }], isAsync: true },
  persistStorage: { right: [{ signal }], isAsync: true },
  hasInvite: { right: [invite] },
  inspectInvite: { right: [invite] },
  definePresence: { right: [{ updatesPerSecond: 20, ttlMs: 30_000 }] },
  defineMachine: { right: [{ name: 'm', version: 2, initial: 0, apply: () => ({ state: 0, result: 0 }) }] },
  defineByteMachine: { right: [{ name: 'm', version: 2, create: () => ({ state: 0 }) }] },
  validateCommand: { right: [list, 'x'] },
};

beforeEach(openPage);
afterEach(() => {
  vi.unstubAllGlobals();
});

test('the table contains every call', () => {
  const known = callsOf({ ...flotilla }).map(([name]) => name);
  // Values that applications make: `test/encoding/immutable-sorted-map.test.ts` has the table.
  const values = ['RaftError', 'Table'];
  expect(known.filter((name) => !values.includes(name))).toEqual(Object.keys(calls).sort());
});

test.each(Object.entries(calls))(
  '%s returns a result or throws a RaftError, with any arguments',
  async (name, call) => {
    await judgeCall({ ...flotilla }, name, call, 150);
  },
  120_000,
);

const common = { ...tab, storage: 'memory', signal: undefined, machine: list, signaling } as flotilla.CreateOptions<
  readonly string[],
  string,
  number
>;

test('a misspelt option is refused, and named', async () => {
  const create = (more: object): Promise<unknown> => flotilla.createGroup({ ...common, ...more });
  await expect(create({ signalling: signaling })).rejects.toThrow('unknown option "signalling"');
  await expect(create({ autopilot: { voter: 3 } })).rejects.toThrow('unknown option "autopilot.voter"');
  const machine = { name: 'm', inital: 0, apply: () => ({ state: 0, result: 0 }) };
  expect(() => flotilla.defineMachine(machine as never)).toThrow('unknown option "inital"');
  const group = await flotilla.createGroup(common);
  await expect(group.propose('x', { timeout: 10 } as object)).rejects.toMatchObject({ code: 'INVALID_ARGUMENT' });
  group.close();
});

test('a call names a server or a signaling server, and not both', async () => {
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

test('openGroup waits for the state of a group that has not let this browser in', async () => {
  const stored = { ...common, storage: 'indexeddb' } as const;
  const newcomer = await flotilla.joinGroup({ ...stored, invite, atOnce: true });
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

test('the same options fit all calls that open a group, also those that need no signaling server', async () => {
  const group = await flotilla.createGroup(common);
  const joined = await flotilla.joinGroup({ ...common, invite: group.invite });
  const stored = await flotilla.openGroup({ ...common, id: group.id });
  expect([joined.id, stored.id]).toEqual([group.id, group.id]);
  for (const opened of [group, joined, stored]) opened.close();
});
