/**
 * Applications' tests compare `status()`, so it has only the keys of release 0.8.0. `npm run check:api` checks the
 * declared keys. This finds those that a spread or an `@internal` member adds.
 */
import { expect, test } from 'vitest';
import { type List, signalingUrl, Tabs } from '../host/tabs.ts';
import { builds, openHost } from './virtual-hosts.ts';

function keysOf(value: unknown, path: string): string[] {
  if (typeof value !== 'object' || value === null || value instanceof Error) return [];
  if (Array.isArray(value)) return value.flatMap((item) => keysOf(item, `${path}[]`));
  return Object.entries(value).flatMap(([key, item]) => [`${path}.${key}`, ...keysOf(item, `${path}.${key}`)]);
}

/** Returns every key that three members report while they join, upgrade, halt, lose their quorum and close. */
async function reportedKeys(build: typeof builds.today): Promise<ReadonlySet<string>> {
  const rules = {
    name: 'list',
    initial: [] as string[],
    apply: (items: string[], item: string) => ({ state: [...items, item], result: 0 }),
  };
  const first = build.defineMachine(rules);
  const second = build.defineMachine({ ...rules, version: 2, previous: first, migrate: (items) => items });
  const options = { outbox: true, autopilot: { minVoters: 3 } };
  const tabs = new Tabs();
  const keys = new Set<string>();
  const groups: List[] = [];
  const observeUntil = (holds: () => boolean, what: string): Promise<void> =>
    tabs.until(
      () => {
        for (const key of groups.flatMap((group) => keysOf(group.status(), 'status()'))) keys.add(key);
        return holds();
      },
      what,
      50,
    );

  const old = await tabs.opened(openHost(tabs, 0, build).create(first, signalingUrl, options));
  const join = (tab: number): Promise<List> =>
    tabs.opened(openHost(tabs, tab, build).join(second, old.invite, options));
  const ann = await join(1);
  const ben = await join(2);
  groups.push(old, ann, ben);
  await observeUntil(() => ann.members.list.filter(({ kind }) => kind === 'voter').length === 3, 'three voters');
  await tabs.outcome(ann.upgrade({ timeoutMs: Infinity }));
  await tabs.outcome(ben.propose('upgraded', { timeoutMs: Infinity }));
  await tabs.pass(5000);
  await observeUntil(() => old.status().member.halted instanceof Error, 'the halt');
  old.close();
  ben.close();
  await observeUntil(
    () => !ann.status().quorum.reached && ann.status().problem !== undefined,
    'the loss of the quorum',
  );
  ann.close();
  return keys;
}

test('`status()` has no key that it lacks in 0.8.0', async () => {
  const released = await reportedKeys(builds.f9bebdbc);
  const current = await reportedKeys(builds.today);
  expect(current).toContain('status().member.members[].id');
  expect([...current].filter((key) => !released.has(key))).toEqual([]);
});
