/** `status().cause` and the cause passed to `waiting`, for the causes that need no real network. In virtual time. */
import { describe, expect, test } from 'vitest';
import { enterRoom } from '../../src/features/rooms/enter-room.ts';
import type { Cause } from '../../src/group/cause.ts';
import type { Host } from '../../src/host/host.ts';
import type { OpeningOptions } from '../../src/host/opening-options.ts';
import { joinByInvite } from '../../src/host/public-api.ts';
import { statelessMachine } from '../../src/machine/define/stateless-machine.ts';
import { TestBrowser } from './browser.ts';
import { list, type List, signalingUrl, Tabs } from './tabs.ts';

const kindOf = (group: List): Cause['kind'] | undefined => group.status().cause?.kind;

const progressIn = (causes: readonly (Cause | undefined)[]): number[] =>
  causes.flatMap((cause) => (cause?.kind === 'loading' ? (cause.progress ?? []) : []));

/** Records the cause of each status event. */
function causesOf(group: List): readonly (Cause | undefined)[] {
  const causes: (Cause | undefined)[] = [];
  group.on('status', ({ cause }) => causes.push(cause));
  return causes;
}

function join(host: Host, invite: string, causes: Cause[] = []): Promise<List> {
  const waiting = (_why: unknown, cause: Cause): void => void causes.push(cause);
  return joinByInvite({ machine: list, invite, waiting }, (action) => action(host));
}

/** Commits `count` commands of 10 kB each, and waits until the commit index is stored. */
async function fill(tabs: Tabs, group: List, count: number): Promise<void> {
  await tabs.outcome(Promise.all(Array.from({ length: count }, () => group.propose('x'.repeat(10_000)))));
  const end = tabs.clock.now() + 3000;
  await tabs.until(() => tabs.clock.now() > end, 'the group to be idle', 50);
}

function expectRising(progress: readonly number[]): void {
  expect(progress).toEqual(progress.toSorted((one, other) => one - other));
  expect(new Set(progress.filter((share) => share > 0 && share < 1)).size).toBeGreaterThan(1);
  expect(progress.filter((share) => share > 1 || share !== Number(share.toFixed(2)))).toEqual([]);
}

describe('loading', () => {
  const bySnapshot: OpeningOptions<unknown> = { settings: { snapshots: { entries: 100, bytes: 100_000 } } };

  test.each([
    ['a long log', { snapshots: { newcomersSkipLog: false } }],
    ['a snapshot', bySnapshot],
  ])('reports rising progress for %s, without blaming a browser', async (name, options) => {
    const tabs = new Tabs();
    const first = await tabs.opened(tabs.open(0).create(list, signalingUrl, options));
    await fill(tabs, first, 350);
    tabs.delayMs = 100;
    const causes: Cause[] = [];
    const second = await tabs.outcome(join(tabs.open(1), first.invite, causes));
    expect(second.state).toHaveLength(350);
    expect(second.metrics().counters.snapshotsInstalled).toBe(name === 'a snapshot' ? 1 : 0);
    expectRising(progressIn(causes));
    const afterFirst = causes.slice(causes.findIndex(({ kind }) => kind === 'loading')).map(({ kind }) => kind);
    expect(afterFirst.filter((kind) => kind !== 'loading' && kind !== 'connecting')).toEqual([]);
    expect(causes.length).toBeLessThan(110);
    expect(second.status()).not.toHaveProperty('cause');
  });

  test('is reported by openRoom', async () => {
    const tabs = new Tabs();
    const room = { machine: list, name: 'kitchen', signaling: signalingUrl };
    await fill(tabs, await tabs.outcome(enterRoom({ ...room, create: true }, (action) => action(tabs.open(0)))), 350);
    tabs.delayMs = 100;
    const causes: Cause[] = [];
    await tabs.outcome(
      enterRoom({ ...room, waiting: (_why, cause) => causes.push(cause) }, (act) => act(tabs.open(1))),
    );
    expect(causes[0]).toEqual({ kind: 'connecting', to: 'server' });
    expect(causes).toContainEqual({ kind: 'connecting', to: 'room' });
    expectRising(progressIn(causes));
  });

  test.each([
    [350, true],
    [2, false],
  ])('of %i missed commands is reported by a returning member: %s', async (count, isReported) => {
    const tabs = new Tabs();
    const first = await tabs.opened(tabs.open(0).create(list, signalingUrl));
    const host = tabs.open(1);
    await fill(tabs, await tabs.outcome(join(host, first.invite)), 1);
    host.close();
    await fill(tabs, first, count);
    tabs.delayMs = isReported ? 300 : 20;
    const back = await tabs.opened(join(tabs.open(1), first.invite));
    const causes = causesOf(back);
    await tabs.until(() => back.state.length === count + 1 && kindOf(back) === undefined, 'the catch-up');
    expect(progressIn(causes).length > 0).toBe(isReported);
  });

  test('ends when the only member with the data leaves', async () => {
    const tabs = new Tabs();
    const host = tabs.open(0);
    const first = await tabs.opened(host.create(list, signalingUrl, bySnapshot));
    await fill(tabs, first, 350);
    tabs.delayMs = 100;
    const second = await tabs.opened(tabs.open(1).join(list, first.invite));
    await tabs.until(() => (progressIn([second.status().cause])[0] ?? 0) > 0.1, 'part of the snapshot');
    host.close();
    await tabs.until(() => kindOf(second) === 'no-members-online', 'the new cause');
    expect(second.status().member.download).not.toBeNull();
  });
});

test('no-quorum names the missing voter in the primary and in a secondary tab, and clears when it returns', async () => {
  const tabs = new Tabs();
  const host = tabs.open(0);
  const ann = await tabs.opened(host.create(list, signalingUrl));
  const { invite, memberId } = ann;
  ann.presence.set({ name: 'Ann' });
  const browser = new TestBrowser(tabs, 1);
  const both = [await tabs.outcome(join(browser.open(0), invite)), await tabs.outcome(join(browser.open(1), invite))];
  await fill(tabs, ann, 1);
  for (const tab of [0, 1]) tabs.network.disconnect(host.id, browser.linkId(tab));
  await tabs.until(() => both.every((group) => kindOf(group) === 'no-quorum'), 'both tabs to notice');
  for (const group of both) {
    const missing = [{ id: memberId, name: 'Ann', since: expect.any(Number) as number }];
    expect(group.status().cause).toEqual({ kind: 'no-quorum', missing, needed: 1 });
  }
  for (const tab of [0, 1]) tabs.network.connect(host.id, browser.linkId(tab));
  await tabs.until(() => both.every((group) => kindOf(group) === undefined), 'the cause to clear');
  expect(both.map((group) => group.status().noLeader)).toEqual([null, null]);
});

test('a missing server is not blamed on a browser while signaling works, also after a reload', async () => {
  const tabs = new Tabs();
  const page = tabs.open(0);
  const serverHost = tabs.open(1);
  const group = await tabs.opened(page.create(list, signalingUrl));
  const server = await tabs.opened(serverHost.join(statelessMachine, group.invite));
  await tabs.until(() => server.status().phase === 'running', 'the server to join');
  await tabs.outcome(server.members.transferLeadership(server.memberId));
  await fill(tabs, group, 1);
  const causes = causesOf(group);
  tabs.network.disconnect(page.id, serverHost.id);
  serverHost.close();
  await tabs.until(() => kindOf(group) === 'server-unreachable', 'the page to notice');
  expect(causes.map((cause) => cause?.kind)).not.toContain('no-quorum');
  await new Promise(setImmediate);
  page.close();
  const reloaded = await tabs.opened(join(tabs.open(0), group.invite));
  await tabs.until(() => reloaded.status().signaling === 'connected', 'the signaling server');
  expect(reloaded.status().cause).toEqual({ kind: 'server-unreachable' });
});

test('no-members-online tells a local invite from one with a signaling server', async () => {
  for (const signaling of [signalingUrl, null]) {
    const tabs = new Tabs();
    const { group } = await tabs.waitToJoin(list, {}, signaling);
    await tabs.until(() => kindOf(group) !== 'connecting', 'the end of the search');
    expect(group.status().cause).toEqual({ kind: 'no-members-online', isLocalOnly: signaling === null });
  }
});

test('electing lasts from the loss of the leader until the remaining voters have a new one', async () => {
  const tabs = new Tabs();
  const { hosts, groups } = await tabs.gather(3);
  const leader = groups.findIndex((group) => group.status().member.role === 'leader');
  const follower = groups[(leader + 1) % 3] ?? expect.fail();
  const causes = causesOf(follower);
  for (const { id } of hosts) tabs.network.disconnect(hosts[leader]?.id ?? id, id);
  await tabs.until(() => causes.some(Boolean) && kindOf(follower) === undefined, 'the failover');
  expect(new Set(causes.flatMap((cause) => cause?.kind ?? []))).toEqual(new Set(['electing']));
});

test('stopped has the code of the error', async () => {
  const tabs = new Tabs();
  const group = await tabs.opened(tabs.open(0).create(list, signalingUrl));
  group.close();
  expect(group.status().cause).toEqual({
    kind: 'stopped',
    code: 'CLOSED',
    message: group.status().stopped?.userMessage,
  });
});
