/** Opening a group a second time, in the same tab or another, either applies the new options or fails. */
import { expect, test } from 'vitest';
import { z } from 'zod';
import { decodeInvite } from '../../src/identity/invite.ts';
import { defineMachine } from '../../src/machine/define/reducer.ts';
import { definePresence } from '../../src/group/presence.ts';
import { TestBrowser } from './browser.ts';
import { list, signalingUrl, Tabs } from './tabs.ts';

test('a second open with an outbox enables it in a browser tab', async () => {
  const tabs = new Tabs();
  const browser = new TestBrowser(tabs, 1);
  const host = browser.open(0);
  const group = await tabs.outcome(host.create(list, signalingUrl));
  const invite = decodeInvite(group.invite);
  const friend = await tabs.outcome(tabs.open(5).join(list, invite));
  await tabs.until(() => friend.status().phase === 'running', 'the friend to be in');
  expect(await tabs.outcome(host.join(list, invite, { outbox: true }))).toBe(group);
  friend.close();
  const early = group.propose('x', { timeoutMs: Infinity });
  await tabs.until(async () => (await browser.database.outboxes(group.id)).length === 1, 'it to be kept');
  expect(await tabs.outcome(early)).toBe(1);
});

test.each(['a process', 'a tab'])('an outbox that %s enables late retains commands across restarts', async (kind) => {
  const tabs = new Tabs();
  const browser = new TestBrowser(tabs, 1);
  let run = 0;
  let leader = tabs.open(5);
  const { invite } = await tabs.opened(leader.create(list, signalingUrl, { autopilot: { voters: 1 } }));
  const start = async () => {
    const host = kind === 'a tab' ? browser.open(run++) : tabs.open(2);
    const group = await tabs.opened(host.join(list, invite));
    const enableAndStop = async (before: string, after: string): Promise<void> => {
      leader.close();
      await tabs.until(() => group.status().member.leader === null, 'the leader to be gone');
      group.propose(before).catch(() => undefined);
      await tabs.outcome(host.join(list, invite, { outbox: true }));
      await expect(tabs.outcome(group.propose(after, { timeoutMs: 500 }))).rejects.toThrow('in the outbox');
      host.close();
    };
    return { group, enableAndStop };
  };
  const startOnline = async () => {
    leader = tabs.open(5);
    await tabs.opened(leader.join(list, invite, { autopilot: { voters: 1 } }));
    const started = await start();
    await tabs.outcome(started.group.propose('-'));
    return started;
  };
  const first = await start();
  await tabs.outcome(first.group.propose('-'));
  await first.enableAndStop('a', 'b');
  // The outbox still has commands at this start, and has been drained after the next.
  await (await start()).enableAndStop('c', 'd');
  await (await startOnline()).enableAndStop('e', 'f');
  expect((await startOnline()).group.state.join('')).toBe('-abcd-ef-');
});

test('a command that was sent before the outbox was enabled is stored with the next one, and keeps its place', async () => {
  const tabs = new Tabs();
  const options = { autopilot: { voters: 1 } };
  const leader = tabs.open(5);
  const { invite } = await tabs.opened(leader.create(list, signalingUrl, options));
  const host = tabs.open(2);
  const group = await tabs.opened(host.join(list, invite));
  await tabs.outcome(group.propose('first'));
  const lost = group.propose('lost', { timeoutMs: 500 });
  leader.close();
  await expect(tabs.outcome(lost)).rejects.toThrow('was sent');
  await tabs.outcome(host.join(list, invite, { outbox: true }));
  await expect(tabs.outcome(group.propose('stored', { timeoutMs: 500 }))).rejects.toMatchObject({ code: 'TIMEOUT' });
  host.close();
  await tabs.opened(tabs.open(5).join(list, invite, options));
  const reopened = await tabs.opened(tabs.open(2).join(list, invite));
  await tabs.outcome(reopened.propose('last'));
  expect(reopened.state).toEqual(['first', 'lost', 'stored', 'last']);
});

test.each([{ maxCommands: 1 }, { maxBytes: 100 }])(
  'a second open that enables the outbox applies %o',
  async (outbox) => {
    const tabs = new Tabs();
    const host = new TestBrowser(tabs, 1).open(0);
    const group = await tabs.outcome(host.create(list, signalingUrl));
    await tabs.outcome(host.join(list, group.invite, { outbox }));
    const first = group.propose('x'.repeat(60));
    const second = group.propose('y'.repeat(60));
    await expect(tabs.outcome(second)).rejects.toMatchObject({ code: 'BUSY' });
    expect(await tabs.outcome(first)).toBe(1);
  },
);

test('a second open with another machine version or autopilot setting is refused, and the group stays open', async () => {
  const tabs = new Tabs();
  const host = tabs.open(0);
  const group = await tabs.opened(host.create(list, signalingUrl, { autopilot: { voters: 3 } }));
  const invite = decodeInvite(group.invite);
  const newer = defineMachine({ name: 'list', version: 2, initial: [] as string[], apply: list.apply.bind(list) });
  await expect(host.join(newer, invite)).rejects.toThrow(
    'open here with the machine list, version 1, not list, version 2',
  );
  await expect(host.join(list, invite, { autopilot: false })).rejects.toThrow('`autopilot`');
  expect(await host.join(list, invite, { autopilot: { voters: 3 } })).toBe(group);
  expect(await host.join(list, invite)).toBe(group);
  for (let i = 0; i < 3; i++) group.close();
  expect(host.openGroups).toBe(0);
});

test('presence values must satisfy the schemas of both open calls', async () => {
  const tabs = new Tabs();
  const host = tabs.open(0);
  const group = await tabs.opened(host.create(list, signalingUrl));
  const invite = decodeInvite(group.invite);
  const friends = await tabs.opened(Promise.all([1, 2, 3].map((number) => tabs.open(number).join(list, invite))));
  const values = [{ name: 'Ann', x: 1 }, { name: 'Ben' }, 'Cat'];
  friends.forEach((friend, i) => friend.presence.set(values[i]));
  await tabs.until(() => group.presence.others.length === 3, 'all to be shown');
  const shown = (): unknown[] => group.presence.others.map(({ value }) => value);

  await host.join(list, invite, {
    presence: definePresence({ schema: z.object({ name: z.string(), x: z.number().optional() }) }),
  });
  expect(shown()).toEqual(expect.arrayContaining([values[0], values[1]]));
  expect([shown().length, group.presence.invalid.length]).toEqual([2, 1]);
  await host.join(list, invite, { presence: definePresence({ schema: z.object({ x: z.number() }) }) });
  expect(shown()).toEqual([values[0]]);
  expect(() => group.presence.set({ name: 'me' })).toThrow();
  group.presence.set({ name: 'me', x: 2 });
});

test('a tab with strict durability preempts a primary tab with relaxed durability', async () => {
  const tabs = new Tabs();
  const browser = new TestBrowser(tabs, 1);
  const { database, locks } = browser;
  const careless = { database, durability: 'relaxed', locks: locks.of(browser.clockOf(0)) } as const;
  const first = await tabs.outcome(browser.open(0, { shared: careless }).create(list, signalingUrl));
  await tabs.outcome(first.propose('x'));
  const second = await tabs.outcome(browser.open(1).join(list, decodeInvite(first.invite)));
  await tabs.until(() => second.status().member.role === 'leader', 'it to run the member');
  expect(await tabs.outcome(first.propose('y'))).toBe(2);
  expect((await database.group(first.id))?.isRelaxed).toBe(false);

  // A relaxed tab stays a secondary tab, and so gets strict durability.
  const third = await tabs.outcome(
    browser
      .open(2, { shared: { ...careless, locks: locks.of(browser.clockOf(2)) } })
      .join(list, decodeInvite(first.invite)),
  );
  await tabs.pass(5000);
  expect([second, third].map((group) => group.status().member.role)).toEqual(['leader', 'follower']);
});
