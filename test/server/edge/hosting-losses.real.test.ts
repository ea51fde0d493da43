/** What a page learns when the hosting Worker is away, has lost its storage, or has deleted the group. */
import { describe, expect, onTestFinished, test, vi } from 'vitest';
import { makeIdentity } from '../../../src/identity/host-keys.ts';
import { createGroup, joinGroup } from '../../../src/node/index.ts';
import { MemoryDatabase } from '../../../src/storage/memory.ts';
import { startWorker, workerEntry } from './hosting.ts';
import { list, signedList } from './machines.ts';
import { asOperator, withOperator } from './operator.ts';
import type { List } from './pages.ts';

vi.setConfig({ testTimeout: 180_000 });
const patiently = { timeout: 60_000 };

describe.each([
  { accessControl: false, machine: list },
  { accessControl: true, machine: signedList },
])('with access control: $accessControl', ({ machine }) => {
  async function startSite() {
    const worker = await startWorker(workerEntry(), withOperator);
    const options = { machine, database: new MemoryDatabase(await makeIdentity()) };
    const group = await createGroup({ ...options, server: await worker.address('/signaling') });
    onTestFinished(() => group.close());
    await expect.poll(() => group.status().server?.isHosted, patiently).toBe(true);
    await group.propose('milk');
    const reopen = async (): Promise<List> => {
      const reopened = await joinGroup({
        ...options,
        invite: group.invite,
        server: await worker.address('/signaling'),
      });
      onTestFinished(() => reopened.close());
      return reopened;
    };
    return { worker, group, reopen };
  }

  test('a server that is away or restarts has lost nothing', async () => {
    const { worker, group } = await startSite();
    const losses = new Set([group.serverLoss]);
    group.on('status', () => losses.add(group.serverLoss));
    await worker.kill();
    await expect.poll(() => group.status().cause?.kind, patiently).toBe('server-unreachable');
    await worker.run();
    await group.propose('eggs', { timeoutMs: 60_000 });
    expect([...losses]).toEqual([null]);
  });

  test('lost storage is reported under the old key and under the new one, until a recovery', async () => {
    const { worker, group, reopen } = await startSite();
    await worker.restartWithoutStorage();
    await expect.poll(() => group.serverLoss, patiently).toBe('lost');
    group.close();

    const returned = await reopen();
    await expect.poll(() => returned.serverLoss, patiently).toBe('lost');
    expect(returned.status().problem).toContain("the site's owner may restore");
    expect(returned.status().server?.problem).toContain('needs a recovery');
    await returned.recover({ acceptDataLoss: true });
    const recovered = await reopen();
    await expect.poll(() => recovered.status().server?.isHosted, patiently).toBe(true);
    expect([recovered.serverLoss, recovered.state]).toEqual([null, group.state]);
  });

  test('a deletion is reported to an open page, and to one that returns', async () => {
    const { worker, group, reopen } = await startSite();
    await asOperator(worker, 'DELETE', `/${group.id}`);
    await expect.poll(() => group.serverLoss, patiently).toBe('deleted');
    group.close();

    const returned = await reopen();
    await expect.poll(() => returned.serverLoss, patiently).toBe('deleted');
    await expect.poll(() => returned.status().problem, patiently).toContain("the site's owner has deleted");
    expect(returned.state).toEqual([expect.stringContaining('milk')]);
  });
});
