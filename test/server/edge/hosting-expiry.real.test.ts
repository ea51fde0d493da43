/** The expiry of empty groups in `hostingWorker` with its default options, under workerd. */
import { appendFileSync } from 'node:fs';
import { expect, test } from 'vitest';
import { signalingOf } from '../../../src/identity/invite.ts';
import { startWorker, workerEntry } from './hosting.ts';
import { list, signedList } from './machines.ts';
import { listedBy, withOperator } from './operator.ts';
import { browser, type List } from './pages.ts';

const slowly = { timeout: 45_000 };

async function create(address: string, machine = list) {
  const host = await browser();
  const group = await host.create(machine, signalingOf(address));
  await expect.poll(() => ![null, group.memberId].includes(group.status().member.leader)).toBe(true);
  const reopen = async (): Promise<List> => {
    const record = (await host.groups()).find((stored) => stored.group === group.id) ?? expect.unreachable();
    return host.open(machine, record, { outbox: true });
  };
  return { group, reopen };
}

test('only empty groups expire after a week, and their browsers can still use them', async () => {
  const worker = await startWorker(workerEntry(), withOperator);
  const address = await worker.address('/signaling');
  const [plain, signed, shared, written] = await Promise.all([
    create(address),
    create(address, signedList),
    create(address),
    create(address),
  ]);
  await written.group.propose('milk');
  const guest = await (await browser()).join(list, shared.group.invite);
  await guest.read();
  for (const group of [guest, plain.group, signed.group, shared.group, written.group]) group.close();
  await worker.kill();
  await worker.run();
  expect(await listedBy(worker)).toHaveLength(4);

  const nextWeek = workerEntry();
  appendFileSync(nextWeek, '\nconst { now } = Date; Date.now = () => now() + 7 * 86_400_000;');
  await worker.deploy(nextWeek);
  const ids = async (): Promise<Set<string>> => new Set((await listedBy(worker)).map(({ id }) => id));
  await expect.poll(ids, { timeout: 10_000 }).toEqual(new Set([written.group.id]));

  const returns = [plain, signed, shared].map(async ({ reopen }) => {
    const returned = await reopen();
    returned.propose('eggs').catch(() => undefined);
    await expect.poll(() => returned.status().stopped?.code, slowly).toBe('RECOVERED');
    const group = await reopen();
    await group.propose('tea');
    expect(group.state).toEqual([expect.stringContaining('eggs'), expect.stringContaining('tea')]);
    await expect.poll(() => group.status().server?.isHosted).toBe(true);
  });
  await Promise.all(returns);
  expect(await (await written.reopen()).read()).toMatchObject({ value: ['milk'] });
}, 120_000);
