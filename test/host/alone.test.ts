/** A page without peers works before the lazily loaded network chunk arrives. */
import { expect, test } from 'vitest';
import type { HostDeps } from '../../src/host/host.ts';
import { decodeInvite } from '../../src/identity/invite.ts';
import type { HostId } from '../../src/ids.ts';
import { DeferredConnector } from '../../src/transport/deferred-connector.ts';
import { TestBrowser } from './browser.ts';
import { hostId, list, signalingUrl, Tabs } from './tabs.ts';

/** Creates host dependencies whose network chunk loads only when the test calls `load`. */
function lateLinks(tabs: Tabs, links: HostId) {
  const { promise: loaded, resolve: load } = Promise.withResolvers<void>();
  const clock = {
    random: () => 0,
    after: (milliseconds: number, callback: () => void) => {
      tabs.clock.after(milliseconds, callback);
      return () => undefined;
    },
  };
  const late: Partial<HostDeps> = {
    connector: (received) =>
      new DeferredConnector({
        host: links,
        reach: { tabs: true, others: true },
        clock,
        load: async () => {
          await loaded;
          return () => tabs.network.connector(links)(received);
        },
      }),
  };
  return { late, load };
}

test('a page commits, reads and reports its status without the network chunk, and peers join and vote once it loads', async () => {
  const tabs = new Tabs();
  const { late, load } = lateLinks(tabs, hostId(0));
  const group = await tabs.opened(tabs.open(0, late).create(list, signalingUrl));
  expect(await tabs.outcome(group.propose('alone'))).toBe(1);
  expect((await tabs.outcome(group.read())).value).toEqual(['alone']);
  const { quorum, phase, member } = group.status();
  expect({ reached: quorum.reached, phase, toSpare: member.votersToSpare }).toEqual({
    reached: true,
    phase: 'running',
    toSpare: 0,
  });
  group.presence.set({ name: 'Ann' });

  load();
  const other = await tabs.opened(tabs.open(1).join(list, decodeInvite(group.invite)));
  await tabs.until(() => other.presence.others.length === 1, 'what the first one shows');
  expect(other.presence.others).toMatchObject([{ value: { name: 'Ann' } }]);
  expect(await tabs.outcome(other.propose('together'))).toBe(2);
  await tabs.until(() => group.state.length === 2, 'the same state');
  const votes = (): number => group.members.list.filter(({ kind }) => kind === 'voter').length;
  await tabs.until(() => votes() === 2, 'two voters');
});

test('a membership change does not need the network chunk', async () => {
  const tabs = new Tabs();
  const group = await tabs.opened(tabs.open(0, lateLinks(tabs, hostId(0)).late).create(list, signalingUrl));
  const stranger = `${hostId(5)}.IIIIIIIIIII`;
  await tabs.outcome(group.members.remove(stranger as never, { ban: true, timeoutMs: 1000 }));
  expect(group.members.banned).toEqual([hostId(5)]);
});

test('a secondary tab without the network chunk takes over with all stored commands when the primary tab closes', async () => {
  const tabs = new Tabs();
  const browser = new TestBrowser(tabs, 0);
  const first = browser.open(0);
  const group = await tabs.opened(first.create(list, null));
  await tabs.outcome(group.propose('first'));
  const { late, load } = lateLinks(tabs, browser.linkId(1));
  const follower = await tabs.outcome(browser.open(1, late).join(list, decodeInvite(group.invite)));
  await tabs.outcome(group.propose('unheard'));
  first.close();
  expect(await tabs.outcome(follower.propose('second'))).toBe(3);

  load();
  const third = await tabs.outcome(browser.open(2).join(list, decodeInvite(group.invite)));
  expect(await tabs.outcome(third.propose('third'))).toBe(4);
  expect(third.state).toEqual(['first', 'unheard', 'second', 'third']);
});

test('an offline page resumes as the primary tab when it returns from the back-forward cache', async () => {
  const tabs = new Tabs();
  const browser = new TestBrowser(tabs, 0);
  const host = browser.open(0, lateLinks(tabs, browser.linkId(0)).late);
  const group = await tabs.opened(host.create(list, null));
  await tabs.outcome(group.propose('before'));
  host.pause();
  host.resume();
  expect(await tabs.outcome(group.propose('after'))).toBe(2);
  expect(group.state).toEqual(['before', 'after']);
});

test('a page restored from the back-forward cache becomes a secondary tab once the network chunk loads', async () => {
  const tabs = new Tabs();
  const browser = new TestBrowser(tabs, 0);
  const { late, load } = lateLinks(tabs, browser.linkId(0));
  const host = browser.open(0, late);
  const group = await tabs.opened(host.create(list, null));
  await tabs.outcome(group.propose('before'));
  host.pause();
  const other = await tabs.outcome(browser.open(1).join(list, decodeInvite(group.invite)));
  await tabs.outcome(other.propose('meanwhile'));
  host.resume();
  const after = group.propose('after');
  load();
  expect(await tabs.outcome(after)).toBe(3);
  expect(group.state).toEqual(['before', 'meanwhile', 'after']);
});
