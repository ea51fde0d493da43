/** Tests that the version history yields to other writes under Chromium's real quota. */
import { expect, test } from './fixtures.ts';
import type { Flotilla } from './pages/offer.ts';

declare const flotilla: Flotilla;

// Small states are stored as blobs, and large ones as byte arrays.
for (const [stateKb, states, isRead] of [
  [60, 48, false],
  [300, 10, true],
] as const) {
  test(`K20 commands get the space of ${states} states${isRead ? ' that were read' : ''} @long`, async ({
    browserContext,
    harness,
  }) => {
    const page = await browserContext.newPage();
    const session = await browserContext.newCDPSession(page);
    const { origin } = new URL(harness);
    // Chromium remembers the available space for a while, so the limit is set before anything is stored.
    await session.send('Storage.overrideQuotaForOrigin', { origin, quotaSize: 4_000_000 });
    await page.goto(`${harness}library.html?{}`);
    const seen = await page.evaluate(
      async (given) => {
        const machine = flotilla.defineMachine({
          name: 'last',
          initial: {},
          apply: (state, change: Record<string, Uint8Array[]>) => ({ state: { ...state, ...change }, result: null }),
        });
        const noise = (kB: number) => Array.from({ length: kB }, () => crypto.getRandomValues(new Uint8Array(1000)));
        const group = await flotilla.createGroup({ machine, iceServers: [], history: true, outbox: true });
        await group.propose({ large: noise(given.stateKb) });
        for (let i = 0; i < given.states; i++) {
          await group.propose({ small: noise(1) });
          await group.history.list();
        }
        const before = await group.history.list();
        if (given.isRead) for (const entry of before) await group.history.read(entry);
        // These 1.5 MB do not fit beside the history's 3 MB.
        for (let i = 0; i < 15; i++) await group.propose({ small: noise(100) });
        const left = (await group.history.list()).filter(({ at }) => before.some((entry) => entry.at === at));
        return { before: before.length, left: left.length, stopped: group.status().stopped };
      },
      { stateKb, states, isRead },
    );
    expect(seen).toEqual({ before: states, left: 0, stopped: null });
  });
}
