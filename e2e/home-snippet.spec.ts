/** The Playwright test that the landing page displays. It runs the program of that page's members. */
import type { PageAddress } from '../toolkit/playwright/index.ts';
import { expect, test } from './fixtures.ts';

const url = ({ signaling, invite }: PageAddress): string =>
  `${process.env.DEMO_SITE}live-example/?signaling=${signaling}${invite ?? ''}`;

// The page displays the rest of this file.
test('a boat outlives its leader', async ({ cluster }) => {
  const group = await cluster({ url, members: 3 });
  const leader = await group.untilLeader();
  await leader.page.getByLabel('Place 7, free').click();
  await leader.page.getByLabel('Place 7, boat').waitFor();

  await group.isolate(leader);
  const others = group.members.filter((one) => one !== leader);
  const { page } = await group.untilLeader(others);
  await expect(page.getByLabel('Place 7, boat')).toBeVisible();
});
