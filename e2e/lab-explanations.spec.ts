/** Tests that the visualizer explains a truncation and a retry, and shows a saved run alike in two browser engines. */
import type { NodeId } from 'flotilla';
import { packRun } from '../demo/lab/address.ts';
import { defaultClusterSetup } from '../toolkit/simulation/cluster-actions.ts';
import type { ClusterRun } from '../toolkit/simulation/simulated-cluster.ts';
import { Firefox } from './firefox.ts';
import { expect, test } from './fixtures.ts';

const [a, b] = ['n1', 'n2'] as [NodeId, NodeId];

/** The leader A takes x = 2 in a minority, and the next leader B commits x = 3. Many writes of y follow the healing. */
const run: ClusterRun = {
  setup: { ...defaultClusterSetup, seed: 7, snapshotEntries: 100 },
  actions: [
    [6000, { kind: 'write', member: a, key: 'x', value: '1' }],
    [8000, { kind: 'part', side: [a] }],
    [8000, { kind: 'write', member: a, key: 'x', value: '2' }],
    [20_000, { kind: 'write', member: b, key: 'x', value: '3' }],
    [24_000, { kind: 'heal-all' }],
    ...Array.from(
      { length: 15 },
      (_, i) => [30_000 + 1000 * i, { kind: 'write', member: b, key: 'y', value: String(i) }] as const,
    ),
  ],
};
const address = async (): Promise<string> => `lab/#run=${await packRun(run)}&at=50000`;

/** Runs in the page, and returns the texts of the clock, the logs and the events. */
const shown = (): (string | null)[] =>
  [...document.querySelectorAll('.clock, .logs td, .story li')].flatMap((one) => [
    one.textContent,
    one.getAttribute('title'),
  ]);

test('an old truncation and its retry stay in the events, and lead to their moments @long', async ({
  browserContext,
  demo,
}) => {
  const page = await browserContext.newPage();
  await page.goto(demo + (await address()));
  const events = page.getByRole('region', { name: 'Events' });
  const retried = page.getByRole('cell', { name: /x = 2\s*retry/ });
  await expect(retried).toHaveCount(5);
  await expect(events).not.toContainText('becomes leader');
  await page.locator(`[data-member="${a}"]`).click();
  await expect(page.locator('.decisions')).toContainText(/Latest truncation, at 2\d\.\d s: A truncates/);

  await events.getByRole('button', { name: /B appends the retry \(x = 2\)/ }).click();
  await expect(retried).toHaveCount(1);
  await events.getByRole('button', { name: /its write is retried \(x = 2\)/ }).click();
  await expect(retried).toHaveCount(0);
  await events.getByRole('button', { name: /A truncates its log from entry 3 \(x = 2\): the leader B/ }).click();
  await expect(page.locator('.decisions')).toContainText(
    /Decided at 2\d\.\d s, in term 2: My entry from term 1 conflicts/,
  );
});

test('a saved run opens alike in Chromium and Firefox @long', async ({ browserContext, demo, profile }) => {
  const firefox = await Firefox.launch(profile);
  test.skip(firefox === null, 'Firefox is not installed');
  if (firefox === null) return;
  try {
    const url = demo + (await address());
    const page = await browserContext.newPage();
    await page.goto(url);
    await expect(page.locator('.clock')).toHaveText(/^50/);
    await expect(page.getByRole('cell', { name: 'y = 14' })).toHaveCount(5);
    const tab = await firefox.open(url);
    await expect.poll(() => tab.evaluate(shown), { timeout: 60_000 }).toEqual(await page.evaluate(shown));
  } finally {
    await firefox.close();
  }
});
