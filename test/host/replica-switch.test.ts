/** Races and storage failures while a tab replaces or stops its replica. */
import { expect, onTestFinished, test, vi } from 'vitest';
import { features } from '../../src/features/index.ts';
import type { FeatureContext, Features } from '../../src/host/feature-context.ts';
import { GroupReplica } from '../../src/host/group-replica.ts';
import { TestBrowser } from './browser.ts';
import { list, listCalled, signalingUrl, Tabs } from './tabs.ts';

/** Returns the standard features, preceded by one that calls `start` while a group opens. */
function featuresWith(start: (context: FeatureContext) => void): Features {
  return {
    ...features,
    load: async (opening) => {
      const loaded = await features.load(opening);
      return {
        ...loaded,
        create: (context) => {
          const created = loaded.create(context);
          return { ...created, list: [{ start: () => start(context) }, ...created.list] };
        },
      };
    },
  };
}

test('a group that stops while its tab takes over as the primary stays stopped', async () => {
  const tabs = new Tabs();
  const browser = new TestBrowser(tabs, 0);
  const first = await tabs.opened(browser.open(0).create(list, signalingUrl));
  await tabs.outcome(first.propose('x'));
  const host = browser.open(1);
  const second = await tabs.outcome(host.join(list, first.invite));
  const replicas = host.internals().groups.get(second.id)?.replicas;
  // Stop the group synchronously, at the moment when the successor is connected to its predecessor.
  const connect = vi.spyOn(GroupReplica.prototype, 'replicateFrom').mockImplementationOnce(() => second.close());
  onTestFinished(() => connect.mockRestore());
  first.close();
  await tabs.until(() => second.status().phase === 'stopped', 'the group to stop');
  await tabs.outcome(replicas?.transitions.whenIdle() ?? expect.fail());
  expect(replicas?.isStopped()).toBe(true);
  expect(connect.mock.contexts).toMatchObject([{ member: { stopped: { code: 'CLOSED' } } }]);

  const reopened = await tabs.outcome(browser.open(2).join(list, first.invite));
  expect(await tabs.outcome(reopened.propose('y'))).toBe(2);
});

test("a closed tab's outbox is not delivered through an abandoned store, but after it has been replaced", async () => {
  const tabs = new Tabs();
  const browser = new TestBrowser(tabs, 1);
  const options = { outbox: true, autopilot: false };
  const voter = await tabs.opened(tabs.open(5).create(list, signalingUrl, options));
  const { invite } = voter;
  const hosts = [browser.open(0), browser.open(1)];
  const groups = [];
  for (const host of hosts) groups.push(await tabs.outcome(host.join(list, invite, options)));
  for (const group of groups) await tabs.outcome(group.read());
  voter.close();
  for (const [i, group] of groups.entries()) group.propose(`tab ${i}`, { timeoutMs: Infinity }).catch(() => undefined);
  await tabs.until(async () => (await browser.database.outboxes(voter.id)).length === 2, 'both to be stored');
  for (const host of hosts.toReversed()) host.close();
  await tabs.pass(100);

  const { promise: released, resolve: proceed } = Promise.withResolvers<void>();
  const abandon = ({ replicas }: FeatureContext): void => {
    // Delay the replacement, so that the abandoned store's replica still owns the links when the group has opened.
    replicas.transitions.run(() => released);
    replicas.abandonStore(replicas.networked);
  };
  const group = await tabs.outcome(browser.open(2, { features: featuresWith(abandon) }).join(list, invite, options));
  // The tab has adopted the first outbox as its own.
  expect(group.pending.map(({ command }) => command)).toEqual(['tab 0']);

  proceed();
  const returned = await tabs.outcome(tabs.open(5).join(list, invite, options));
  await tabs.until(() => returned.state.length === 2 && group.pending.length === 0, 'both to be delivered');
  expect(returned.state.toSorted()).toEqual(['tab 0', 'tab 1']);
});

test('a failed deletion of a refused, empty member causes no unhandled rejection', async () => {
  const tabs = new Tabs();
  const browser = new TestBrowser(tabs, 1);
  const { invite } = await tabs.opened(tabs.open(5).create(list, signalingUrl));
  const unhandled = vi.fn<(reason: unknown) => void>();
  process.on('unhandledRejection', unhandled);
  onTestFinished(() => void process.off('unhandledRejection', unhandled));
  const host = browser.open(0);
  const refused = await tabs.opened(host.join(listCalled('other'), invite));
  const remove = vi.spyOn(browser.database, 'removeGroup').mockRejectedValue(new Error('the database is closed'));
  await tabs.until(() => remove.mock.calls.length > 0 && host.openGroups === 0, 'the deletion to fail');
  await new Promise(setImmediate);
  expect(refused.status().stopped).toMatchObject({ code: 'WRONG_MACHINE' });
  expect(unhandled).not.toHaveBeenCalled();
});
