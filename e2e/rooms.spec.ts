/** Tests resolving a room name to a group over real links, with and without a signaling server. */
import { once } from 'node:events';
import { WebSocket } from 'ws';
import { deriveCredentials } from '../src/identity/derived-keys.ts';
import { deriveRoomKey } from '../src/features/rooms/room-key.ts';
import type { Waiting } from '../src/index.ts';
import { openRoom } from '../src/node/index.ts';
import type { JoinOptions } from '../toolkit/playwright/index.ts';
import { expect, test } from './fixtures.ts';
import { type ListMember, openBeside } from './library.ts';
import { list } from './machine.ts';
import type { Flotilla, Options } from './pages/offer.ts';

declare const flotilla: Flotilla;
declare const options: Options;

const name = 'a room that is hard to guess 7f3a';

interface Room {
  readonly name?: string;
  readonly password?: string;
  readonly signaling?: string;
  readonly create?: boolean;
}

/** Globals in which a page records events for the test. */
interface Notes {
  /** The last progress report of `openRoom`, or null if there was none. */
  waiting: Waiting | null;
  /** Reports of other groups under the room's name. */
  readonly conflicts: string[];
}

declare const notes: Notes;

const inRoom = (room: Room): JoinOptions => ({
  enter: (page) =>
    page.evaluate(
      async (given) => {
        const kept: Notes = Object.assign(globalThis, { notes: { waiting: null, conflicts: [] } }).notes;
        const waiting = (state: Waiting): void => {
          kept.waiting = state;
        };
        const group = await flotilla.openRoom({ ...options, ...given, waiting });
        group.on('conflict', ({ code, message }) => kept.conflicts.push(`${code} ${message}`));
      },
      { name, create: true, ...room },
    ),
});

const idOf = (member: ListMember) => member.evaluate(({ id }) => id);
const conflictsIn = ({ page }: ListMember) => page.evaluate(() => notes.conflicts);

test('tabs and a Node process that open the same room name form one group, which survives a reload @smoke', async ({
  cluster,
  lists,
}) => {
  const group = await cluster({ members: 0, ...lists() });
  const room = { signaling: group.signaling.url };
  const entering = Promise.all([1, 2, 3].map(() => group.join(inRoom(room))));
  const node = await openRoom({ machine: list, name, storage: 'memory', ...room, create: true });
  const [first] = (await entering) as [ListMember];
  try {
    const ids = await Promise.all(group.members.map(idOf));
    expect(new Set([...ids, node.id]).size).toBe(1);
    expect(await first.propose('tab')).toBe(1);
    expect(await node.propose('node')).toBe(2);
    for (const member of group.members) await expect.poll(() => member.state()).toEqual(['tab', 'node']);
  } finally {
    node.close();
  }
  await group.signaling.down();
  const id = first.group?.memberId;
  await first.reload();
  expect(first.group?.memberId).toBe(id);
  // No other member can be reached, so all of this comes from its own disk.
  const log = await first.evaluate((of) => of.log(10).map(({ command }) => command));
  expect(log).toEqual(expect.arrayContaining(['tab', 'node']));
});

test('a page that may not create waits for the server and for the host, and reloads after a new name @long', async ({
  cluster,
  lists,
}) => {
  const group = await cluster({ members: 0, ...lists() });
  const room = { signaling: group.signaling.url };
  const joinOnly = inRoom({ ...room, create: false });
  const outage = await group.signaling.down();
  let reason = (): Promise<string | undefined> => Promise.resolve(undefined);
  const entering = group.join({
    enter: async (page, ...rest) => {
      reason = () => page.evaluate(() => notes.waiting?.reason);
      await joinOnly.enter?.(page, ...rest);
    },
  });
  await expect.poll(() => reason()).toContain('the server cannot be reached');
  await outage.undo();
  await expect.poll(() => reason()).toContain('no room with this name');
  const host = await openRoom({ machine: list, name, storage: 'memory', ...room, create: true });
  try {
    const player = await entering;
    await host.setRoomName('K9MF28');
    await player.reload();
    const newcomer = await group.join(inRoom({ ...room, name: 'K9MF28', create: false }));
    expect(await player.propose('back')).toBe(1);
    expect(await newcomer.propose('new')).toBe(2);
  } finally {
    host.close();
  }
});

test('without a signaling server, tabs share a room only if they use the same password @long', async ({
  cluster,
  lists,
}) => {
  const group = await cluster({ members: 0, isolation: 'none', ...lists({ member: 'tab' }) });
  const passwords = ['one', 'other', 'one', 'other'];
  const tabs = await Promise.all(passwords.map((password) => group.join(inRoom({ password }))));
  const ids = await Promise.all(tabs.map(idOf));
  expect(ids[2]).toBe(ids[0]);
  expect(ids[3]).toBe(ids[1]);
  expect(ids[1]).not.toBe(ids[0]);
  const [a, b] = tabs as [ListMember, ListMember];
  expect(await a.propose('x')).toBe(1);
  expect(await b.state()).toEqual([]);
});

test('an unresponsive client that holds the bootstrap token does not prevent tabs from creating the room @long', async ({
  cluster,
  lists,
}) => {
  const group = await cluster({ members: 0, ...lists() });
  const { url: signaling } = group.signaling;
  const { id, access } = await deriveRoomKey(name);
  const { topic } = await deriveCredentials(id, access);
  const silent = new WebSocket(signaling);
  try {
    const answers: string[] = [];
    silent.on('message', (data: Buffer) => answers.push(data.toString()));
    await once(silent, 'open');
    silent.send(JSON.stringify({ type: 'join', topic, founding: 'ask' }));
    await expect.poll(() => answers.at(-1)).toContain('"held"');
    const tabs = await Promise.all([1, 2].map(() => group.join(inRoom({ signaling }))));
    expect(new Set(await Promise.all(tabs.map(idOf))).size).toBe(1);
    for (const tab of tabs) expect(await tab.propose('x')).toEqual(expect.any(Number));
  } finally {
    silent.close();
  }
});

test('two groups created independently under the same room name report ROOM_CONFLICT when they meet @long', async ({
  cluster,
  lists,
  signaling: elsewhere,
}) => {
  const group = await cluster({ members: 0, ...lists() });
  const gather = async (signaling: string): Promise<readonly [ListMember, ListMember]> =>
    Promise.all([group.join(inRoom({ signaling })), group.join(inRoom({ signaling }))]);
  const [here] = await gather(group.signaling.url);
  const there = await gather(elsewhere.url);
  const [far] = there;
  const one = await idOf(here);
  const another = await idOf(far);
  expect(one).not.toBe(another);
  here.entry = inRoom({ signaling: elsewhere.url });
  await here.reload();
  expect(await idOf(here)).toBe(one);
  for (const member of [here, ...there]) {
    await expect.poll(() => conflictsIn(member)).toEqual([expect.stringMatching(/^ROOM_CONFLICT/)]);
    const [told = ''] = await conflictsIn(member);
    expect(told).toContain(one);
    expect(told).toContain(another);
  }
  expect((await far.status()).conflicts).toEqual([one]);
  expect(await far.propose('on its own')).toBe(1);
  expect(await here.state()).toEqual([]);
  // A host that has neither group must choose one.
  const newcomer = await openBeside(here);
  const refused = await newcomer.evaluate(
    (room) =>
      flotilla
        .openRoom({ ...options, storage: 'memory', member: 'tab', tabLinks: false, ...room })
        .then(
          () => null,
          (error: unknown) => error as InstanceType<Flotilla['RaftError']>,
        )
        .then((error) => ({ code: error?.code, outcome: error?.outcome, ids: String(error?.cause) })),
    { name, signaling: elsewhere.url },
  );
  expect(refused).toEqual({ code: 'ROOM_CONFLICT', outcome: 'not-done', ids: [one, another].sort().join() });
});

test('a client with a different room name on the same signaling server sees no peers and gets its own group @long', async ({
  cluster,
  lists,
}) => {
  const group = await cluster({ members: 0, ...lists() });
  const { url: signaling } = group.signaling;
  const ids = await Promise.all([1, 2].map(async () => idOf(await group.join(inRoom({ signaling })))));
  const stranger = await group.join(inRoom({ signaling, name: `${name}!` }));
  expect(ids).not.toContain(await idOf(stranger));
  expect(await stranger.page.evaluate(() => notes.waiting)).toMatchObject({ present: 1, signaling: 'connected' });
});
