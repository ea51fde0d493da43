/** When `NamespaceWaker` opens a namespace that its store lists as due. */
import { expect, test, vi } from 'vitest';
import { RaftError } from '../../../../src/errors.ts';
import { NamespaceWaker } from '../../../../src/server/namespaces/due/namespace-waker.ts';
import type { NamespaceRegistry } from '../../../../src/server/namespaces/namespace-registry.ts';
import { nextTurn } from '../../../../toolkit/testing/virtual/cryptography.ts';
import { VirtualClock } from '../../../../toolkit/world/virtual-clock.ts';

function start(cluster?: { readonly isPaused: boolean; readonly wake?: () => void }) {
  const clock = new VirtualClock();
  const wakeAt = clock.wallTime() + 20_000;
  const store = { cluster, namesToWake: () => Promise.resolve(['timer']), nextWakeAt: () => Promise.resolve(wakeAt) };
  const namespaces = { store, hasAddress: true, delegates: [], find: () => null, use: vi.fn(() => Promise.resolve()) };
  const log = vi.fn();
  const waker = new NamespaceWaker({ clock, namespaces: namespaces as unknown as NamespaceRegistry, log });
  const pass = async (seconds: number): Promise<void> => {
    for (let second = 0; second < seconds; second++) {
      clock.pass(1000);
      await nextTurn();
    }
  };
  return { namespaces, log, waker, pass };
}

test.each([
  ['STORAGE_FAILED', undefined, 2, 2],
  ['STORAGE_CORRUPT', { isPaused: false }, 2, 2],
  ['STORAGE_FAILED', { isPaused: false }, 12, 0],
] as const)(
  'H15 after %s with the cluster %j, a namespace is tried %i times in 12 s',
  async (code, cluster, tries, lines) => {
    const { namespaces, log, pass } = start(cluster);
    namespaces.use.mockRejectedValue(new RaftError(code, 'failed'));
    await pass(12);
    expect(namespaces.use).toHaveBeenCalledTimes(tries);
    expect(log).toHaveBeenCalledTimes(lines);
  },
);

test.each([
  ['it is open', { find: () => ({}) }],
  ['this process delegates its namespaces', { delegates: ['other'] }],
])('H15 a namespace is not woken if %s', async (_, change) => {
  const { namespaces, pass } = start();
  Object.assign(namespaces, change);
  await pass(2);
  expect(namespaces.use).not.toHaveBeenCalled();
});

test('H15 a stopped waker opens no namespace', async () => {
  const { namespaces, waker, pass } = start();
  waker.stop();
  await pass(2);
  expect(namespaces.use).not.toHaveBeenCalled();
});

test('H15 a paused heartbeat resumes 15 s before the next wake time', async () => {
  const wake = vi.fn();
  const { waker, pass } = start({ isPaused: true, wake });
  expect(await waker.hasWork()).toBe(false);
  await pass(4);
  expect(wake).not.toHaveBeenCalled();
  await pass(1);
  expect(wake).toHaveBeenCalledOnce();
  expect(await waker.hasWork()).toBe(true);
});

test('H15 a process that no other can reach never pauses', async () => {
  const { namespaces, waker } = start();
  namespaces.hasAddress = false;
  expect(await waker.hasWork()).toBe(true);
});
