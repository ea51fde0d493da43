import { expect, onTestFinished, test, vi } from 'vitest';
import { LoadLimit } from '../../../../src/server/hosting/groups/load-limit.ts';
import { mount } from '../../mounted.ts';
import { counter } from '../../cluster/application.ts';

test('H9 a further load waits until one of 16 has ended, even by an error', async () => {
  const limit = new LoadLimit();
  const started: ((error: Error) => void)[] = [];
  const loads = Array.from({ length: 18 }, () => limit.run(() => new Promise((_, fail) => started.push(fail))));
  expect(started).toHaveLength(16);
  started[0]?.(new Error('failed'));
  await expect(loads[0]).rejects.toThrow('failed');
  expect(started).toHaveLength(17);
});

test('H9 all namespaces of a process share the limit on loads', async () => {
  const run = vi.spyOn(LoadLimit.prototype, 'run');
  onTestFinished(() => run.mockRestore());
  const { flotilla } = await mount();
  for (const name of ['one', 'other']) (await flotilla.open({ name, machine: counter })).close();
  expect(run.mock.calls.length).toBeGreaterThanOrEqual(2);
  expect(new Set(run.mock.contexts).size).toBe(1);
});
