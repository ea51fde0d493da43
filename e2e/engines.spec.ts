/** Plays one game in three engines whose built-in `Math` functions differ. */
import { serve } from '../scripts/shared/pages.ts';
import { createGroup } from '../src/node/index.ts';
import type { EnginesPage } from './engines/page.ts';
import { sail, ships, targets } from './engines/ships.ts';
import { Firefox, type FirefoxTab } from './firefox.ts';
import { expect, test } from './fixtures.ts';

declare const game: EnginesPage['game'];
declare const unsealed: EnginesPage['unsealed'];
declare const missingLocales: EnginesPage['missingLocales'];

type Tab = Pick<FirefoxTab, 'evaluate'>;

const stateIn = (tab: Tab): Promise<unknown> =>
  tab.evaluate(async () => {
    const group = await game;
    await group.barrier({ timeoutMs: 30_000 });
    return [JSON.stringify(group.state), group.status().phase];
  });

test('C39 Chromium, Firefox and Node compute the same angles and distances @long', async ({
  profile,
  signaling,
  browserContext,
}) => {
  const firefox = await Firefox.launch(profile);
  test.skip(firefox === null, 'Firefox is not installed');
  if (firefox === null) return;
  const site = await serve('e2e/engines');
  const node = await createGroup({ machine: ships, storage: 'memory', signaling: signaling.url, iceServers: [] });
  try {
    const address = `${site.url}#${node.invite.split('#').at(-1)}`;
    const page = await browserContext.newPage();
    await page.goto(address);
    const tabs: Tab[] = [{ evaluate: page.evaluate.bind(page) as Tab['evaluate'] }, await firefox.open(address)];

    for (const [i, target] of targets.entries()) {
      const tab = tabs[i % 3];
      if (tab === undefined) await node.propose(target, { timeoutMs: 30_000 });
      else await tab.evaluate(async (it) => (await game).propose(it, { timeoutMs: 30_000 }), target);
    }
    expect(node.state.log).toHaveLength(targets.length);
    const builtIn = new Set([JSON.stringify(targets.reduce(sail, ships.initial))]);
    for (const tab of tabs) {
      expect(await stateIn(tab)).toEqual([JSON.stringify(node.state), 'running']);
      expect(await tab.evaluate(() => missingLocales)).toEqual([]);
      builtIn.add(await tab.evaluate(() => JSON.stringify(unsealed)));
    }
    expect(builtIn.size, 'the engines differ without the portable functions').toBeGreaterThan(1);
  } finally {
    node.close();
    await firefox.close();
    await site.close();
  }
});
