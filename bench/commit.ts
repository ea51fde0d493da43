/**
 * Measures the cost of a commit. Three tabs in separate browsers form a group over WebRTC, with 128-byte commands. The
 * baseline is a quorum write without Raft: one tab writes with strict durability and sends the bytes to the other two
 * over raw data channels; each writes and responds, and a write completes when two of the three have it. Both variants
 * alternate in every round.
 */
import type { Page } from 'playwright';
import { quantile } from '../scripts/shared/figures.ts';
import { createSignalingServer } from '../signaling-server/index.ts';
import { benchPage, launch } from './browsers.ts';
import type { Measure } from './measure.ts';
import type { CommitBench } from './pages/commit.ts';
import { atEnd, step } from './watchdog.ts';

declare const bench: CommitBench;

const inFlight = 256;
/** Commands in one record of the bare quorum. */
const together = 64;

interface Group {
  readonly leader: Page;
  readonly followers: readonly Page[];
}

async function gather(pages: readonly Page[], signaling: string, warmUps: number): Promise<Group> {
  const [first, ...others] = pages;
  if (first === undefined) throw new RangeError('a group needs a tab');
  step('the first page to create a group');
  const invite = await first.evaluate((url) => bench.create(url), signaling);
  step('the other pages to join');
  for (const page of others) await page.evaluate((text) => bench.join(text), invite);
  step('all pages to become voters');
  await first.waitForFunction((count) => bench.voters() === count, pages.length);
  step('the warm-up commands');
  await Promise.all(pages.map((page) => page.evaluate((n) => bench.commits(n), warmUps)));
  step('a leader');
  for (;;) {
    const roles = await Promise.all(pages.map((page) => page.evaluate(() => bench.role())));
    const leader = pages[roles.indexOf('leader')];
    if (leader !== undefined) return { leader, followers: pages.filter((page) => page !== leader) };
  }
}

async function connectBare({ leader, followers }: Group): Promise<void> {
  step('the data channels of the baseline');
  for (const [i, other] of followers.entries()) {
    const offer = await leader.evaluate((to) => bench.bare.offer(to), String(i));
    const answer = await other.evaluate((text) => bench.bare.answer(text), offer);
    // Resolves when all channels that were offered so far are open.
    await leader.evaluate(([from, text]) => bench.bare.accept(from, text), [String(i), answer] as const);
  }
}

export const commit: Measure = async (report, { rounds = 10, isSmallest }) => {
  const commits = isSmallest ? 2 : 100;
  const burst = isSmallest ? together : 20_000;
  const signaling = await createSignalingServer({ port: 0 });
  atEnd(() => signaling.close());
  const times = { leader: [] as number[], follower: [] as number[], bare: [] as number[], roundTrip: [] as number[] };
  const rates = { leader: [] as number[], follower: [] as number[], bare: [] as number[] };
  const perSecond = (ms: number): number => (burst / ms) * 1000;
  const openTab = await benchPage('commit');
  const browsers = await Promise.all([launch(), launch(), launch()]);
  const group = await gather(await Promise.all(browsers.map(openTab)), signaling.url, commits / 2);
  await connectBare(group);
  const { leader, followers } = group;
  const [follower = leader] = followers;
  for (let round = 1; round <= rounds; round++) {
    step(`the single commands of round ${round} of ${rounds}`);
    times.bare.push(...(await leader.evaluate((n) => bench.bare.commits(n), commits)));
    times.leader.push(...(await leader.evaluate((n) => bench.commits(n), commits)));
    times.follower.push(...(await follower.evaluate((n) => bench.commits(n), commits)));
    times.roundTrip.push(...(await leader.evaluate((n) => bench.bare.roundTrips(n), commits)));
    step(`the bursts of round ${round} of ${rounds}`);
    const records = [burst, together, inFlight / together] as const;
    rates.bare.push(perSecond(await leader.evaluate((given) => bench.bare.saturate(...given), records)));
    const load = [burst, inFlight] as const;
    rates.leader.push(perSecond(await leader.evaluate((given) => bench.saturate(...given), load)));
    rates.follower.push(perSecond(await follower.evaluate((given) => bench.saturate(...given), load)));
  }
  // A follower's command goes to the leader first, and its answer comes back.
  const detour = { leader: 0, follower: quantile(times.roundTrip, 0.5) };
  for (const from of ['leader', 'follower'] as const) {
    for (const share of [0.5, 0.99]) {
      const value = quantile(times[from], share);
      const n = times[from].length;
      const floor = quantile(times.bare, share) + detour[from];
      report({ name: `commit.${from}.p${share * 100}`, value, floor, unit: 'ms', n });
    }
    const value = quantile(rates[from], 0.5);
    const floor = quantile(rates.bare, 0.5);
    report({ name: `commit.${from}.throughput`, value, floor, unit: 'commands/s', n: rounds * burst });
  }
};
