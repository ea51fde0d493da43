/** R28, Q10: tabs that ask for early commits share a group with the tabs of the previous release. */
import { EarlyCommits } from '../test/early-commits.ts';
import { previous } from '../test/released/archives.ts';
import type { ClusterFixtures } from '../toolkit/playwright/index.ts';
import { expect, test, type TestFixtures } from './fixtures.ts';
import type { LibraryOptions, ListMember } from './library.ts';

type Fixtures = Pick<ClusterFixtures, 'cluster'> & Pick<TestFixtures, 'lists'>;

/** Opens an empty cluster. Its `join` takes the release, or the options of a current page that asks. */
async function mixedCluster({ cluster, lists }: Fixtures) {
  let url = '';
  const group = await cluster({ ...lists(), members: 0, url: () => url });
  const join = (page: typeof previous | LibraryOptions): Promise<ListMember> => {
    url =
      typeof page === 'string'
        ? lists({ autopilot: false }).url.replace('library.html', `released-${page}.html`)
        : lists({ ...page, autopilot: false, earlyCommit: true, isShared: true }).url;
    return group.join();
  };
  return { group, join };
}

const earlyCommitsOf = async (...members: readonly ListMember[]): Promise<EarlyCommits> =>
  EarlyCommits.inLines((await Promise.all(members.map((member) => member.trace()))).flat());

/** Lets each member write, and checks that all members then read that command last. */
async function writeAndRead(...members: readonly ListMember[]): Promise<void> {
  for (const writer of members) {
    const count = await writer.propose(writer.name);
    for (const reader of members) expect((await reader.read()).slice(count - 1)).toEqual([writer.name]);
  }
}

test('the previous release leads tabs that ask, and they get offers once one of them succeeds it @long', async ({
  cluster,
  lists,
}) => {
  const { group, join } = await mixedCluster({ cluster, lists });
  const old = await join(previous);
  const voters = [await join({}), await join({})] as const;
  const guest = await join({ guest: true });
  for (const voter of voters) await old.promote(voter);
  // A leader makes no offer if an acknowledgement arrives before its own write ends, as it can without latency.
  await group.slow(...voters, 100);
  for (const voter of voters) await group.slow(old, voter, 100);
  await writeAndRead(old, ...voters, guest);
  expect((await earlyCommitsOf(...voters, guest)).offers).toBeGreaterThan(0);

  await old.crash();
  await writeAndRead(...voters, guest);
  expect(await guest.read()).toHaveLength(7);
  expect((await earlyCommitsOf(...voters)).count).toBeGreaterThan(0);
});

test('the previous release reads an early commit, and keeps one when it succeeds the leader @long', async ({
  cluster,
  lists,
}) => {
  const { group, join } = await mixedCluster({ cluster, lists });
  // With this timeout, the leader steps down only after seconds without acknowledgements.
  const leader = await join({ timing: { heartbeatIntervalMs: 100, electionTimeoutMs: 5000 } });
  const follower = await join({});
  const old = await join(previous);
  for (const voter of [follower, old]) await leader.promote(voter);
  await group.untilConverged();

  // The command takes seconds to reach the released voter, which meanwhile confirms reads: heartbeats overtake it.
  await group.throttle(leader, old, 10_000);
  await group.slow(leader, follower, 600);
  await follower.propose('x'.repeat(40_000));
  expect(await old.read()).toHaveLength(1);
  expect((await earlyCommitsOf(follower)).count).toBeGreaterThan(0);
  await group.heal();
  await group.untilConverged();

  for (const voter of [follower, old]) await group.cut(voter, leader);
  leader.propose('early').catch(() => undefined);
  await expect.poll(async () => (await follower.state()).at(-1)).toBe('early');
  // With the longer log, only the released voter can win.
  await group.cut(leader, follower);
  leader.propose('later').catch(() => undefined);
  const { lastIndex } = (await follower.status()).member;
  await group.until('the log is longer', ({ member }) => member.lastIndex > lastIndex, [old]);
  await leader.crash();
  expect(await group.untilLeader()).toBe(old);
  expect((await old.read()).slice(1)).toEqual(['early', 'later']);
  await writeAndRead(old, follower);
});
