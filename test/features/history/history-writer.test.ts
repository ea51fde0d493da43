/** What happens to a state if its tab changes between the encoding and the start of the transaction. */
import { expect, test } from 'vitest';
import { HistoryWriter } from '../../../src/features/history/history-writer.ts';
import type { FeatureContext } from '../../../src/host/feature-context.ts';
import { StoredHistory, virtualHistory } from '../../../toolkit/testing/virtual/virtual-history.ts';

const running = { erasedAt: 0, isStopped: false, isPrimary: true };

test.each<[string, Partial<typeof running>, number]>([
  ['stores its state if nothing changes', {}, 1],
  ['stores nothing once the group has stopped, as at a sign-out', { isStopped: true }, 0],
  ['stores nothing once another tab has taken over', { isPrimary: false }, 0],
  ['stores nothing after an erasure (K21)', { erasedAt: 5 }, 0],
])('a waiting write %s', async (_, change, count) => {
  const tab = { ...running };
  const visible = { member: { components: { machine: tab } } };
  const context = {
    platform: { clock: { wallTime: () => 1 } },
    replicas: { visible, isStopped: () => tab.isStopped, isPrimary: () => tab.isPrimary },
  };
  const disk = new StoredHistory();
  const store = virtualHistory(disk, () => 'working');
  const writer = new HistoryWriter(context as unknown as FeatureContext, {
    ...store,
    write(...request) {
      Object.assign(tab, change);
      return store.write(...request);
    },
  });
  const instance = { snapshot: () => [Uint8Array.of(1)] };
  writer.add({ instance, at: 1, erasedAt: 0, version: 1, form: 1, bytes: 1, replacedAt: null, isSecondary: false });
  await writer.list();
  expect(disk.states.size).toBe(count);
});
