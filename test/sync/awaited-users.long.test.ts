/** Whom the status names while too few voters are online. A page that was away cannot know who has the votes now. */
import { expect, onTestFinished, test } from 'vitest';
import { openCluster } from '../../toolkit/testing/index.ts';
import { fullTier } from '../cases.ts';
import { machine } from './link-club.ts';

const names = ['Ann', 'Ben', 'Cleo', 'Dan'];

/** Closes all pages, those of the first user last, and opens that of the user at `place` again. */
async function returnAlone(count: number, place: number, tabs = 1) {
  const cluster = await openCluster({ machine, members: count * tabs, tabs });
  onTestFinished(() => cluster.close());
  const pagesOf = (user: number) => cluster.members.slice(user * tabs, (user + 1) * tabs);
  cluster.members.forEach(({ group }, i) => group.presence.set({ name: names[Math.floor(i / tabs)] }));
  await cluster.advance(30_000);
  const others = [...names.keys()].slice(0, count).filter((user) => user !== place);
  for (const user of [place, ...others.toReversed()]) {
    for (const member of pagesOf(user).toReversed()) await member.close();
    await cluster.advance(30_000);
  }
  for (const member of pagesOf(place)) await member.reopen();
  await cluster.advance(30_000);
  return { cluster, statuses: () => pagesOf(place).map(({ group }) => group.status()) };
}

test('no tab offers a choice among users of whom only the last to leave can help', async () => {
  const { cluster, statuses } = await returnAlone(3, 2, 2);
  for (const { problem, cause } of statuses()) {
    expect(problem).toMatch(/^waiting for \w+ \(.*\) and \w+ \(.*when the last to leave is back$/);
    expect(cause).toMatchObject({ kind: 'no-quorum', isUncertain: true });
  }
  await cluster.members[2]?.reopen();
  await cluster.advance(60_000);
  expect(statuses()[0]?.problem).toMatch(/^waiting for Ann's browser.*to continue$/);
  await cluster.members[0]?.reopen();
  await cluster.advance(30_000);
  expect(statuses()[0]?.problem).toBeUndefined();
});

test('the only other user is named without a doubt', async () => {
  const { statuses } = await returnAlone(2, 1);
  expect(statuses()[0]?.problem).toMatch(/^waiting for Ann's browser.*to continue$/);
});

test.each([1, 2, 3])('user %i of four is promised nothing about those who had the votes', fullTier, async (place) => {
  const { statuses } = await returnAlone(4, place);
  expect(statuses()[0]?.problem).toMatch(/(the last to leave is back|the browser that used it last)$/);
});
