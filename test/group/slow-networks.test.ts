/** Elections and commands on links with long round trips (E21) or little bandwidth. */
import { expect, test } from 'vitest';
import type { RaftError } from '../../src/errors.ts';
import { defineMachine } from '../../src/machine/define/reducer.ts';
import { Groups, turns } from './groups.ts';

const adder = defineMachine({
  name: 'adder',
  initial: 0,
  apply: (sum: number, add: number) => ({ state: sum + add, result: sum + add }),
});

test.each([25, 300, 600, 1_200])(
  'E21 leadership is stable and failover works with a one-way delay of %i ms',
  async (oneWay) => {
    const groups = new Groups(adder);
    groups.networkDelay = () => oneWay;
    const { leader } = groups.gather();
    const { term } = groups.member(leader).status();
    const sums: number[] = [];
    for (let i = 0; i < 10; i++) {
      for (const name of ['a', 'b', 'c'])
        void groups
          .group(name)
          .propose(1)
          .then((sum) => sums.push(sum));
      groups.clock.pass(2_000);
      await turns();
    }
    groups.clock.pass(8 * oneWay);
    await turns();
    expect(sums).toHaveLength(30);
    expect(groups.member(leader).status()).toMatchObject({ role: 'leader', term });
    groups.close(leader);
    groups.clock.until(() => groups.leader !== null, 'the next leader');
  },
);

const lengths = defineMachine({
  name: 'lengths',
  initial: 0,
  apply: (_: number, text: string) => ({ state: text.length, result: text.length }),
});

test.each([
  ['the default timeout does not count the upload of a large command', {}, 200_000],
  ['an explicit timeout counts the upload of a large command', { timeoutMs: 10_000 }, 'TIMEOUT'],
])('%s', async (_, options, expected) => {
  const groups = new Groups(lengths);
  const { leader } = groups.gather();
  const [slow = ''] = groups.followers();
  groups.limit(slow, leader, 8000);
  const outcome = groups
    .group(slow)
    .propose('x'.repeat(200_000), options)
    .catch((error: unknown) => (error as RaftError).code);
  groups.clock.pass(30_000);
  expect(await outcome).toBe(expected);
});
