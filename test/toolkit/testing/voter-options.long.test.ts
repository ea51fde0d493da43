/** Tests the options `voterPolicy` and `phones` of the in-memory cluster. */
import { expect, test } from 'vitest';
import { defineMachine } from '../../../src/machine/define/reducer.ts';
import { openCluster, type VirtualCluster } from '../../../toolkit/testing/index.ts';
import { someOf } from '../../cases.ts';

const machine = defineMachine({
  name: 'counter',
  initial: 0,
  apply: (count: number, step: number) => ({ state: count + step, result: count + step }),
});

async function votersOf(cluster: VirtualCluster<number, number, number>): Promise<string[]> {
  const { members } = (await (await cluster.untilLeader()).status()).member;
  const voters = new Set(members.filter(({ kind }) => kind === 'voter').map(({ id }) => id));
  return cluster.members.filter(({ group }) => voters.has(group.memberId)).map(({ name }) => name);
}

test.each([2, 3])('with one voter among %d members, commands wait while the creator is away', async (members) => {
  const cluster = await openCluster({ machine, members, voterPolicy: { voters: 1 } });
  const [a, b] = cluster.members;
  await cluster.advance(5000);
  expect(await votersOf(cluster)).toEqual(['a']);
  await a?.close();
  const waiting = b?.propose(1, { timeoutMs: Infinity });
  await cluster.advance(10_000);
  expect(await b?.state()).toBe(0);
  await a?.reopen();
  expect(await waiting).toBe(1);
});

test('the only voter keeps its vote on a hidden phone', async () => {
  const cluster = await openCluster({ machine, voterPolicy: { voters: 1 }, phones: ['a'] });
  await cluster.members[0]?.hide();
  await cluster.advance(70_000);
  expect(await votersOf(cluster)).toEqual(['a']);
});

test('a phone gives its vote to a computer that joins, and not to another phone', async () => {
  const cluster = await openCluster({ machine, voterPolicy: { voters: 3 }, phones: ['b', 'd'] });
  await cluster.members[1]?.reload();
  await cluster.advance(5000);
  await cluster.join();
  await cluster.advance(5000);
  expect(await votersOf(cluster)).toEqual(['a', 'b', 'c']);
  await cluster.join();
  await cluster.advance(5000);
  expect(await votersOf(cluster)).toEqual(['a', 'c', 'e']);
});

test('all tabs of a browser are on the same phone', async () => {
  const cluster = await openCluster({ machine, members: 6, tabs: 2, phones: ['d'] });
  await cluster.join();
  await cluster.advance(5000);
  const voters = await votersOf(cluster);
  expect(voters).toContain('g');
  expect(voters).not.toContain('c');
});

test.each(
  someOf([
    { options: {}, first: ['a', 'b', 'c'], second: ['a', 'b', 'c'] },
    { options: { phones: [] }, first: ['a', 'c', 'd'], second: ['a', 'b', 'd'] },
    { options: { phones: ['b', 'c', 'd'] }, first: ['a', 'c', 'd'], second: ['a', 'b', 'd'] },
  ]),
)('with $options, the voters are $first while b is hidden', async ({ options, first, second }) => {
  const cluster = await openCluster({ machine, ...options });
  await cluster.join();
  const [, b, c] = cluster.members;
  const hidden = await b?.hide();
  await cluster.advance(70_000);
  expect(await votersOf(cluster)).toEqual(first);
  await hidden?.undo();
  await c?.hide();
  await cluster.advance(70_000);
  expect(await votersOf(cluster)).toEqual(second);
});

test.each([{ phones: 'b' }, { phones: ['bob'] }, { voterPolicy: false }, { voterPolicy: { voters: 2 } }])(
  'rejects %j',
  async (options) => {
    await expect(openCluster({ machine, ...(options as object) })).rejects.toMatchObject({ code: 'INVALID_ARGUMENT' });
  },
);
