/** The sizes of groups in workerd: for the operator of a hosting Worker, for pages, and under a shared limit. */
import { expect, test } from 'vitest';
import type { Group } from '../../../src/group/group.ts';
import { decodeInvite, signalingOf } from '../../../src/identity/invite.ts';
import { defineMachine } from '../../../src/machine/define/reducer.ts';
import { startWorker, workerEntry } from './hosting.ts';
import { list } from './machines.ts';
import { asOperator, listedBy, withOperator } from './operator.ts';
import { browser, createHosted } from './pages.ts';
import { Workerd } from './workerd.ts';

const patiently = { timeout: 60_000 };

/** Keeps nothing in its state, and returns each command. */
const echo = defineMachine({ name: 'echo', initial: 0, apply: (state, result: string) => ({ state, result }) });

/** Creates a hosted group in which each visit has left a session with a result of that size. */
async function createVisited(address: string, visits: number, bytes: number): Promise<Group<number, string, string>> {
  const group = await (await browser()).create(echo, signalingOf(address));
  await expect.poll(() => ![null, group.memberId].includes(group.status().member.leader), patiently).toBe(true);
  for (let visit = 0; visit < visits; visit++) {
    await group.propose('x'.repeat(bytes), { timeoutMs: patiently.timeout });
    group.control.replica().member.components.proposals.continueSession(0);
  }
  return group;
}

test("tells the operator each group's size, and a page its limit", async () => {
  const worker = await startWorker(workerEntry('{ maxGroupBytes: 100_000 }'), withOperator);
  const address = await worker.address('/signaling');
  const sizes = async (): Promise<Record<string, Record<string, unknown>>> => {
    const listed = (await (await asOperator(worker, 'GET', '?sizes')).json()) as { readonly id: string }[];
    return Object.fromEntries(listed.map(({ id, ...size }) => [id, size]));
  };
  const between = (least: number, most: number): unknown =>
    expect.toSatisfy((bytes: number) => bytes >= least && bytes <= most);
  const [small, large] = [await createHosted(address), await createHosted(address)];
  await small.propose('x'.repeat(20_000));
  await large.propose('x'.repeat(150_000));
  const visited = await createVisited(address, 3, 60_000);
  expect(small.size()).toEqual({ bytes: between(20_000, 20_200), maxBytes: 100_000 });
  await expect.poll(sizes, patiently).toEqual({
    [small.id]: { bytes: between(20_000, 23_000), sessionBytes: 0, isTooLarge: false },
    [large.id]: { bytes: between(150_000, 310_000), sessionBytes: expect.any(Number) as unknown, isTooLarge: true },
    [visited.id]: { bytes: between(1, 3000), sessionBytes: between(180_000, 181_000), isTooLarge: false },
  });
  expect(Object.keys((await listedBy(worker))[0] ?? {})).toEqual(['id', 'status', 'usedAt']);
  expect((await asOperator(worker, 'GET', '?sizes', 'not-the-token')).status).toBe(401);

  // A saved measurement must not outlast the group's next use.
  small.close();
  const statusOfSmall = async (): Promise<unknown> =>
    (await listedBy(worker)).find(({ id }) => id === small.id)?.status;
  await expect.poll(statusOfSmall, patiently).toBe('idle');
  const before = await sizes();
  expect((await sizes())[small.id]).toEqual(before[small.id]);
  await (await (await browser()).join(list, decodeInvite(small.invite))).propose('x'.repeat(10_000));
  expect((await sizes())[small.id]?.bytes).toEqual(between(30_000, 36_000));
}, 240_000);

test('K13 a shared limit exempts the sessions of the other groups, loaded or not', async () => {
  const workerd = await Workerd.start({ entry: 'test/server/edge/size-worker.ts' });
  const address = await workerd.address('/g/board');
  const visited = await createVisited(address, 9, 900_000);
  const other = await createHosted(address);
  const writeFor = async (seconds: number): Promise<void> => {
    const end = other.time() + 1000 * seconds;
    await expect
      .poll(() => other.propose('').then(() => other.time() > end), { ...patiently, interval: 500 })
      .toBe(true);
  };
  // A group that closes before its page has uploaded a snapshot counts with its whole log, which exceeds the limit.
  const logBytes = (): Promise<number> => other.propose('').then(() => workerd.act('log-bytes'));
  await expect.poll(logBytes, { ...patiently, interval: 500 }).toSatisfy((bytes: number) => bytes > 0 && bytes < 4.5e6);
  await writeFor(15);
  visited.close();
  await writeFor(25);
  expect(workerd.log).not.toContain('stores up to');
}, 240_000);
