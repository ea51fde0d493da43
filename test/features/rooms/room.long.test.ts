/** Resolving a room name to a group while hosts join and leave, in virtual time. */
import * as fc from 'fast-check';
import { describe, expect, test } from 'vitest';
import type { FoundingWish } from '../../../signaling-server/protocol.ts';
import type { Host } from '../../../src/host/host.ts';
import { resolveRoom } from '../../../src/features/rooms/resolve-room.ts';
import { type RoomRequest } from '../../../src/features/rooms/room.ts';
import type { Waiting } from '../../../src/group/status.ts';
import { deriveCredentials, fullAccess } from '../../../src/identity/derived-keys.ts';
import type { RoomKey } from '../../../src/identity/group-room.ts';
import type { GroupId, NodeId } from '../../../src/ids.ts';
import { MemoryDatabase } from '../../../src/storage/memory.ts';
import type { ExclusionReason, PeerLink, RoomOffer } from '../../../src/transport/transport.ts';
import { oldestMinor } from '../../../src/transport/wire-minors.ts';
import { signalingUrl, list, listCalled, type List, Tabs, hostId } from '../../host/tabs.ts';
import { cases } from '../../cases.ts';

const key: RoomKey = { id: 'RRRRRRRRRRRRRRRRRRRRRQ' as GroupId, access: fullAccess(new Uint8Array(32).fill(5)) };
const elsewhere = 'ws://another.example';

/** Enters the room. The outcome is handled, so a closed tab causes no unhandled rejection. */
function enter(host: Host, more: Partial<RoomRequest> = {}, of: RoomKey = key): Promise<List> {
  const entering = resolveRoom(host, list, of, { signaling: signalingUrl, wanted: null, ...more });
  entering.catch(() => undefined);
  return entering;
}

/** Adds a host that knows the room name but belongs to no group. */
async function stranger(
  tabs: Tabs,
  {
    number = 255,
    says = null,
    founding,
    ...listeners
  }: {
    readonly number?: number;
    readonly says?: ExclusionReason | null;
    readonly founding: FoundingWish;
    readonly tokenChanged?: (isOurs: boolean) => void;
    readonly offered?: (link: PeerLink, offer: RoomOffer | null) => void;
  },
): Promise<void> {
  const host = hostId(number);
  const nothing = (): undefined => undefined;
  tabs.network
    .connector(host)(nothing)
    .join(
      {
        credentials: await deriveCredentials(key.id, key.access),
        signalingUrl,
        member: `${host}.AAAAAAAAAAA` as NodeId,
        findExclusion: () => says,
        founding: () => founding,
      },
      { peerConnected: nothing, peerDisconnected: nothing, refused: nothing, signalingChanged: nothing, ...listeners },
    );
}

/** Opens tabs and waits until all have joined the room's group. */
async function gather(tabs: Tabs, numbers: readonly number[], more: Partial<RoomRequest> = {}) {
  const hosts = numbers.map((number) => tabs.open(number));
  const groups = await tabs.outcome(Promise.all(hosts.map((host) => enter(host, more))));
  return { hosts, groups };
}

const stored = async (tabs: Tabs, number: number) => (await tabs.databases[number]?.groups()) ?? [];

test('N9 a visitor creates no group while the host that may have one waits to dial again after a refusal', async () => {
  const tabs = new Tabs();
  const nothing = (): undefined => undefined;
  let isFirst = true;
  const connector = tabs.network.connector(hostId(0), oldestMinor - 1)(nothing);
  connector.join(
    {
      credentials: await deriveCredentials(key.id, key.access),
      signalingUrl,
      member: `${hostId(0)}.AAAAAAAAAAA` as NodeId,
      findExclusion: () => null,
      founding: () => 'done',
      // Like the refusal of another group, this ends the first link, and delays the next by 30 s.
      checkPeer: () => (isFirst ? Promise.resolve({ reason: 'version', detail: '' }) : undefined),
    },
    { peerConnected: nothing, peerDisconnected: nothing, refused: () => (isFirst = false), signalingChanged: nothing },
  );
  void enter(tabs.open(1));
  await tabs.pass(29_000);
  expect([isFirst, await stored(tabs, 1)]).toEqual([false, []]);
});

describe('tabs that enter a room by name', () => {
  test('all join the same group', async () => {
    const tabs = new Tabs();
    const { groups } = await gather(tabs, [0, 1, 2]);
    expect(new Set(groups.map(({ id }) => id)).size).toBe(1);
    expect(await tabs.outcome(groups[1]?.propose('x') ?? Promise.reject(new Error()))).toBe(1);
    await tabs.until(() => groups.every(({ state }) => state.length === 1), 'all to agree');
    expect(groups.map((group) => group.status().conflicts)).toEqual([[], [], []]);
    for (const number of [0, 1, 2]) {
      expect(await stored(tabs, number)).toMatchObject([
        { group: groups[0]?.id, room: key.id, signaling: signalingUrl },
      ]);
    }
  });

  test('receive progress updates while waiting, even if the callback throws', async () => {
    const tabs = new Tabs();
    const errors = tabs.catchErrors();
    const seen: Waiting[] = [];
    const waiting = (state: Waiting): void => {
      seen.push(state);
      throw new Error('not ours');
    };
    const first = enter(tabs.open(0), { waiting });
    await tabs.until(() => seen.some(({ signaling }) => signaling === 'connected'), 'the signaling server');
    expect(seen.at(-1)).toEqual({ present: 1, signaling: 'connected', reason: 'looking for others' });
    const second = enter(tabs.open(1));
    await tabs.until(() => seen.at(-1)?.present === 2, 'the second');
    await tabs.outcome(Promise.all([first, second]));
    expect(errors.length).toBe(seen.length);
  });

  test('get different groups for different rooms', async () => {
    const tabs = new Tabs();
    const other = { id: 'OOOOOOOOOOOOOOOOOOOOOQ' as GroupId, access: fullAccess(new Uint8Array(32).fill(6)) };
    const hosts = [0, 1, 2, 3].map((number) => tabs.open(number));
    const groups = await tabs.outcome(Promise.all(hosts.map((host, i) => enter(host, {}, i % 2 === 0 ? key : other))));
    expect(groups[0]?.id).toBe(groups[2]?.id);
    expect(groups[1]?.id).toBe(groups[3]?.id);
    expect(groups[0]?.id).not.toBe(groups[1]?.id);
  });

  test('fail with WRONG_MACHINE if their machine differs from that of the group', async () => {
    const tabs = new Tabs();
    await gather(tabs, [0, 1]);
    const other = listCalled('another list');
    const late = resolveRoom(tabs.open(2), other, key, { signaling: signalingUrl, wanted: null });
    await expect(tabs.outcome(late)).rejects.toMatchObject({ code: 'WRONG_MACHINE' });
  });

  test('share the group when a tab enters the room twice', async () => {
    const tabs = new Tabs();
    const host = tabs.open(0);
    const [first, second] = await tabs.outcome(Promise.all([enter(host), enter(host)]));
    expect(second).toBe(first);
    expect(await tabs.outcome(enter(host))).toBe(first);
    for (let i = 0; i < 2; i++) first.close();
    expect(await tabs.outcome(first.propose('x'))).toBe(1);
    first.close();
    expect(first.status().stopped).toMatchObject({ code: 'CLOSED' });
  });
});

describe('the first tab in a room', () => {
  test('is replaced by another tab if it closes before creating a group', async () => {
    const tabs = new Tabs();
    const states: Waiting[] = [];
    const first = tabs.open(0);
    const abandoned = enter(first, { waiting: (state) => states.push(state) });
    const second = enter(tabs.open(1));
    await tabs.until(() => states.at(-1)?.present === 2, 'the two to meet');
    first.close();
    await expect(abandoned).rejects.toMatchObject({ code: 'CLOSED' });
    const groups = await tabs.outcome(Promise.all([second, enter(tabs.open(2)), enter(tabs.open(0))]));
    expect(new Set(groups.map(({ id }) => id)).size).toBe(1);
  });

  test.each([
    ['smallest', 0],
    ['largest', 255],
  ])(
    'does not block other tabs if it holds the bootstrap token and never creates a group (%s id)',
    async (_, number) => {
      const tabs = new Tabs();
      const tokens: boolean[] = [];
      await stranger(tabs, { number, founding: 'ask', tokenChanged: (isOurs) => tokens.push(isOurs) });
      await tabs.until(() => tokens.length > 0, 'it to hold the token');
      const groups = await tabs.outcome(Promise.all([1, 2, 3].map((tab) => enter(tabs.open(tab)))), 20);
      expect(new Set(groups.map(({ id }) => id)).size).toBe(1);
    },
  );
});

describe('a non-member that claims that the group exists and all other hosts are banned', () => {
  test('is ignored: a joining tab keeps searching and finds the group', async () => {
    const tabs = new Tabs();
    await stranger(tabs, { says: 'banned-key', founding: 'done' });
    const waiting = enter(tabs.open(1));
    await tabs.pass(100);
    const [group, joined] = await tabs.outcome(Promise.all([enter(tabs.open(0)), waiting]), 20);
    expect(joined.id).toBe(group.id);
  });
});

describe('a tab that has a member of the room’s group', () => {
  test('opens it without other hosts and without a signaling server', async () => {
    const tabs = new Tabs();
    const { hosts, groups } = await gather(tabs, [0, 1, 2]);
    await tabs.outcome(groups[0]?.propose('x') ?? Promise.reject(new Error()));
    await tabs.until(() => groups.every(({ state }) => state.length === 1), 'all to agree');
    await tabs.pass(2000);
    await new Promise(setImmediate);
    for (const host of hosts) host.close();
    const alone = await tabs.outcome(enter(tabs.open(1), { signaling: 'ws://nobody.example' }));
    expect(alone.memberId).toBe(groups[1]?.memberId);
    await tabs.until(() => alone.state.length === 1, 'the state');
  });

  test('offers the group to others until it is closed', async () => {
    const tabs = new Tabs();
    const { groups } = await gather(tabs, [0, 1]);
    const late = tabs.open(2);
    const joined = await tabs.outcome(enter(late));
    expect(joined.id).toBe(groups[0]?.id);
    expect(groups[0]?.members.list.map(({ id }) => id)).toContain(joined.memberId);
    for (const group of [...groups, joined]) group.close();
    await tabs.pass(10);
    const others = await tabs.outcome(Promise.all([3, 4].map((tab) => enter(tabs.open(tab)))));
    expect(others[0]?.id).toBe(others[1]?.id);
    expect(others[0]?.id).not.toBe(joined.id);
  });

  test('offers it again when its page comes back from the back-forward cache', async () => {
    const tabs = new Tabs();
    const { hosts, groups } = await gather(tabs, [0]);
    const [[host], [group]] = [hosts, groups] as [[Host], [List]];
    host.pause();
    await tabs.pass(2000);
    const late = enter(tabs.open(1));
    await tabs.pass(10);
    host.resume();
    expect((await tabs.outcome(late)).id).toBe(group.id);
  });

  test('lets its host become idle when the group closes, and can enter the room again', async () => {
    const tabs = new Tabs();
    let idle = 0;
    const host = tabs.open(0, { idle: () => idle++ });
    const [group] = await tabs.outcome(Promise.all([enter(host), enter(tabs.open(1))]));
    expect(idle).toBe(0);
    group.close();
    await tabs.pass(10);
    expect(idle).toBe(1);
    const again = await tabs.outcome(enter(host));
    expect(again.memberId).toBe(group.memberId);
  });

  test('finds that member by room name even if its stored record does not name the room', async () => {
    const tabs = new Tabs();
    const { groups } = await gather(tabs, [0, 1]);
    const [group] = groups as [List];
    await tabs.databases[0]?.updateGroup(group.id, { room: 'XXXXXXXXXXXXXXXXXXXXXA' as GroupId });
    group.close();
    await tabs.pass(10);
    const again = await tabs.outcome(enter(tabs.open(0)));
    expect(again.memberId).toBe(group.memberId);
    expect(await stored(tabs, 0)).toMatchObject([{ group: group.id, room: key.id }]);
  });
});

describe('two groups with the same room name', () => {
  /** Creates two groups for one room on different signaling servers, which simulates a partition. */
  async function apart(tabs: Tabs) {
    const here = await gather(tabs, [0, 1]);
    const there = await gather(tabs, [2, 3], { signaling: elsewhere });
    const [one, other] = [here.groups[0], there.groups[0]] as [List, List];
    return { here, there, ids: [one.id, other.id].sort() };
  }

  test('are reported on both sides when their members connect, and never merged', async () => {
    const tabs = new Tabs();
    const { here, there, ids } = await apart(tabs);
    const [one, other] = [here.groups[0], there.groups[1]] as [List, List];
    await tabs.outcome(Promise.all([one.propose('one'), other.propose('other')]));
    const told: unknown[] = [];
    other.on('conflict', (error) => told.push(error));
    here.hosts[0]?.close();
    const moved = await tabs.outcome(enter(tabs.open(0), { signaling: elsewhere }));
    expect(moved.id).toBe(one.id);
    await tabs.until(
      () => [moved, ...there.groups].every((group) => group.status().conflicts.length > 0),
      'the reports',
    );
    expect(moved.status().conflicts).toEqual([other.id]);
    expect(other.status().conflicts).toEqual([one.id]);
    await tabs.until(() => told.length > 0, 'the event');
    expect(told).toMatchObject([{ code: 'ROOM_CONFLICT', cause: [other.id, one.id] }]);
    moved.on('conflict', (error) => told.push(error));
    await tabs.until(() => told.length > 1, 'the event for a late listener');
    expect(told[1]).toMatchObject({ code: 'ROOM_CONFLICT', cause: [one.id, other.id] });
    expect((told[1] as Error).message).toContain(ids[0]);
    // Each group continues by itself.
    expect(await tabs.outcome(other.propose('more'))).toBe(2);
    expect(other.state).toEqual(['other', 'more']);
    const log = moved.log(20).map(({ command }) => command);
    expect([log.includes('one'), log.includes('other')]).toEqual([true, false]);
  });

  test('give a new host ROOM_CONFLICT unless it selects one by id', async () => {
    const tabs = new Tabs();
    const { here, there, ids } = await apart(tabs);
    const [one] = there.groups as [List];
    here.hosts[0]?.close();
    await tabs.outcome(enter(tabs.open(0), { signaling: elsewhere }));
    const newcomer = enter(tabs.open(4), { signaling: elsewhere });
    await expect(tabs.outcome(newcomer)).rejects.toMatchObject({
      code: 'ROOM_CONFLICT',
      cause: ids,
      outcome: 'not-done',
    });
    const chosen = enter(tabs.open(5), { signaling: elsewhere, wanted: one.id });
    expect((await tabs.outcome(chosen)).id).toBe(one.id);
  });

  /** Opens a group, and adds a host that offers another one: to its member at once, and to other hosts on demand. */
  async function withSlowRival(tabs: Tabs) {
    const [group] = (await gather(tabs, [0])).groups as [List];
    const rival = { group: 'OOOOOOOOOOOOOOOOOOOOOQ' as GroupId, access: key.access, signaling: signalingUrl };
    const searching: PeerLink[] = [];
    const offered = (link: PeerLink): void => {
      if (link.peer === hostId(0)) link.offer(key.id, rival);
      else searching.push(link);
    };
    await stranger(tabs, { founding: 'done', offered });
    await tabs.until(() => group.status().conflicts.length > 0, 'the conflict');
    const answer = (): void => searching.forEach((link) => link.offer(key.id, rival));
    return { group, ids: [group.id, rival.group].sort(), answer };
  }

  test('give a new host ROOM_CONFLICT even if one of them answers much later', async () => {
    const tabs = new Tabs();
    const { ids, answer } = await withSlowRival(tabs);
    const newcomer = enter(tabs.open(1));
    await tabs.pass(8000);
    answer();
    await expect(tabs.outcome(newcomer)).rejects.toMatchObject({ code: 'ROOM_CONFLICT', cause: ids });
    expect(await stored(tabs, 1)).toEqual([]);
  });

  test.each([
    { selects: false, seconds: 10 },
    { selects: true, seconds: 0 },
  ])('delay a new host by $seconds s if one never answers (selects an id: $selects)', async ({ selects, seconds }) => {
    const tabs = new Tabs();
    const { group } = await withSlowRival(tabs);
    const start = tabs.clock.now();
    const joined = await tabs.outcome(enter(tabs.open(1), { wanted: selects ? group.id : null }));
    expect([joined.id, Math.floor((tabs.clock.now() - start) / 1000)]).toEqual([group.id, seconds]);
  });

  test('are offered with hasRival', async () => {
    const tabs = new Tabs();
    await withSlowRival(tabs);
    const offers: (RoomOffer | null)[] = [];
    await stranger(tabs, { number: 254, founding: 'ask', offered: (_, offer) => offers.push(offer) });
    await tabs.until(() => offers.length > 0, 'the offer');
    expect(offers.map((offer) => offer?.hasRival)).toEqual([true]);
  });

  test('that are both stored in one tab must be selected by id', async () => {
    const tabs = new Tabs();
    const { groups } = await gather(tabs, [0]);
    const host = tabs.open(0);
    groups[0]?.close();
    await tabs.pass(10);
    const other = await tabs.opened(host.create(list, signalingUrl));
    other.close();
    await tabs.databases[0]?.updateGroup(other.id, { room: key.id });
    await expect(tabs.outcome(enter(host))).rejects.toMatchObject({ code: 'ROOM_CONFLICT' });
    expect(host.openGroups).toBe(0);
    const chosen = await tabs.outcome(enter(host, { wanted: other.id }));
    expect(chosen.memberId).toBe(other.memberId);
  });
});

test('the first host in a room waits one second for existing members before it creates a group', async () => {
  const tabs = new Tabs();
  const host = tabs.open(0);
  const connectedAt: number[] = [];
  const waiting = ({ signaling }: Waiting): void => {
    if (signaling === 'connected') connectedAt.push(tabs.clock.now());
  };
  await tabs.outcome(enter(host, { waiting }));
  expect(tabs.clock.now() - Math.min(...connectedAt)).toBeGreaterThanOrEqual(1000);
});

describe('waiting for a room’s group', () => {
  test('ends when the caller aborts it', async () => {
    const tabs = new Tabs();
    const host = tabs.open(0);
    const controller = new AbortController();
    const states: Waiting[] = [];
    const entering = enter(host, { signal: controller.signal, waiting: (state) => states.push(state) });
    await tabs.until(() => states.length > 0, 'it to wait');
    controller.abort('enough');
    await expect(entering).rejects.toMatchObject({ code: 'ABORTED', outcome: 'unknown', cause: 'enough' });
    expect(host.openGroups).toBe(0);
    const outcome = { code: 'ABORTED', outcome: 'not-done' };
    await expect(enter(host, { signal: controller.signal })).rejects.toMatchObject(outcome);
    // The room can be entered again.
    const groups = await tabs.outcome(Promise.all([enter(host), enter(tabs.open(1))]));
    expect(groups[0].id).toBe(groups[1].id);
  });

  test('ends when the tab is closed', async () => {
    const tabs = new Tabs();
    const host = tabs.open(0);
    const states: Waiting[] = [];
    const entering = enter(host, { waiting: (state) => states.push(state) });
    await tabs.until(() => states.length > 0, 'it to wait');
    host.close();
    await expect(entering).rejects.toMatchObject({ code: 'CLOSED' });
    await expect(enter(host)).rejects.toMatchObject({ code: 'CLOSED' });
  });
});

test("a host that is banned from the room's group fails to enter with BANNED", async () => {
  const tabs = new Tabs();
  const { groups } = await gather(tabs, [0, 1]);
  const leader = groups.find((group) => group.status().member.role === 'leader');
  const banned = await tabs.outcome(enter(tabs.open(2)));
  await tabs.outcome(leader?.members.remove(banned.memberId, { ban: true }) ?? Promise.reject(new Error()));
  await tabs.until(() => banned.status().phase === 'stopped', 'the ban to be known');
  expect(banned.status().stopped).toMatchObject({ code: 'BANNED' });
  // Retry with the same key but without the stored data.
  const { host, keys } = tabs.databases[2] ?? {};
  if (host === undefined || keys === undefined) throw new Error('no database');
  tabs.databases[2] = new MemoryDatabase({ host, keys });
  await expect(tabs.outcome(enter(tabs.open(2)))).rejects.toMatchObject({ code: 'BANNED', outcome: 'not-done' });
});

test('with tabs opening and closing in random order, a room gets one group, or every member reports the conflict', async () => {
  const step = fc.record({ tab: fc.nat(4), pause: fc.constantFrom(0, 1, 2, 5, 20, 100) });
  await fc.assert(
    fc.property(fc.array(step, { minLength: 4, maxLength: 25 }), async (steps) => {
      const tabs = new Tabs();
      const hosts = new Map<number, Host>();
      const entered = new Map<number, List>();
      const open = (tab: number): void => {
        const host = tabs.open(tab);
        hosts.set(tab, host);
        enter(host).then(
          (group) => entered.set(tab, group),
          // The tab was closed, or there are two groups.
          () => {
            if (hosts.get(tab) === host) hosts.delete(tab);
          },
        );
      };
      for (const { tab, pause } of steps) {
        const host = hosts.get(tab);
        if (host === undefined) open(tab);
        else if (!entered.has(tab)) host.close();
        await tabs.pass(pause);
        await new Promise(setImmediate);
      }
      const areIn = (): boolean => {
        if (entered.size >= 2) return true;
        for (const tab of [0, 1, 2, 3, 4]) if (!hosts.has(tab)) open(tab);
        return false;
      };
      await tabs.until(areIn, 'a group');
      const idsKnown = (group: List): Set<GroupId> => new Set([group.id, ...group.status().conflicts]);
      const agree = (): boolean => {
        const groups = [...entered.values()];
        const ids = new Set(groups.map(({ id }) => id));
        return groups.every((group) => idsKnown(group).size === ids.size);
      };
      await tabs.until(agree, 'every member to know every group');
      for (const host of hosts.values()) host.close();
    }),
    { numRuns: cases(20) },
  );
}, 60_000);

describe('calls that share the search of a room', () => {
  const never = (): Promise<void> => new Promise(() => undefined);

  test('continue when the first is aborted, and each holds one reference', async () => {
    const tabs = new Tabs();
    const host = tabs.open(0);
    const controller = new AbortController();
    const first = enter(host, { signal: controller.signal, beforeCreate: never });
    await tabs.pass(3000);
    const progress: Waiting[] = [];
    const others = Promise.all([enter(host, { waiting: (why) => progress.push(why) }), enter(host)]);
    expect(progress).toHaveLength(1);
    controller.abort();
    await expect(first).rejects.toMatchObject({ code: 'ABORTED' });
    const [second, third] = await tabs.outcome(others);
    expect(await stored(tabs, 0)).toHaveLength(1);
    second.close();
    expect(await tabs.outcome(third.propose('a'))).toBe(1);
    third.close();
    expect(host.openGroups).toBe(0);
  });

  test('create nothing once all are aborted', async () => {
    const tabs = new Tabs();
    const host = tabs.open(0);
    const controllers = [new AbortController(), new AbortController()];
    const calls = controllers.map(({ signal }) => enter(host, { signal, beforeCreate: never }));
    for (const i of [1, 0]) {
      await tabs.pass(3000);
      controllers[i]?.abort(i);
      await expect(calls[i]).rejects.toMatchObject({ code: 'ABORTED', cause: i });
    }
    await tabs.pass(3000);
    expect(await stored(tabs, 0)).toEqual([]);
  });
});
