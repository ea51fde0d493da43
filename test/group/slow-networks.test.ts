/** Elections and commands on links with long round trips (E21). */
import { expect, test } from 'vitest';
import { defineMachine } from '../../src/machine/reducer.ts';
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
