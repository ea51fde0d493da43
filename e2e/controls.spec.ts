/** Tests the optional controls in real pages, which use the browser's own gzip. */
import { expect, test } from './fixtures.ts';
import type { Flotilla, Options } from './pages/offer.ts';

declare const flotilla: Flotilla;
declare const options: Options;
declare const events: string[];
declare const group: Awaited<ReturnType<Flotilla['createGroup']>>;

test('pages log, wait for a second disk, and exchange and export a compressed snapshot @long', async ({
  browserContext,
  harness,
  signaling,
}) => {
  // Each subdomain has its own storage, so that its page acts as another browser.
  const open = async (browser: string, invite: string | null) => {
    const page = await browserContext.newPage();
    await page.goto(`${harness.replace('//', `//${browser}.`)}library.html?{}`);
    await page.evaluate(
      async (given) => {
        const logged: unknown[] = [];
        const log = (fields: { readonly event: string }): void => void logged.push(fields.event);
        const controls = {
          ...options,
          logger: { debug: log, info: log, warn: log, error: log },
          timing: { heartbeatIntervalMs: 100, electionTimeoutMs: 3000 },
          snapshots: { trailingEntries: 0, retain: 3 },
          compression: true,
          minDurableCopies: 2,
        };
        const opened = await (given.invite === null
          ? flotilla.createGroup({ ...controls, signaling: given.signaling })
          : flotilla.joinGroup({ ...controls, invite: given.invite }));
        Object.assign(globalThis, { group: opened, events: logged });
      },
      { invite, signaling: signaling.url },
    );
    return page;
  };
  const textBytes = 500_000;

  const first = await open('one', null);
  const written = first.evaluate((bytes) => group.propose('x'.repeat(bytes), { timeoutMs: Infinity }), textBytes);
  await expect.poll(() => first.evaluate(() => group.status().cause?.kind)).toBe('too-few-copies');
  const invite = await first.evaluate(() => group.invite);
  const second = await open('two', invite);
  expect(await written).toBe(1);
  for (const page of [first, second]) await page.evaluate(() => group.barrier().then(() => group.snapshot()));

  const late = await open('three', invite);
  const seen = await late.evaluate(async () => {
    const file = await flotilla.exportStore('flotilla-stores', group.id, { compression: true });
    const { snapshots } = await flotilla.inspectStoreFile(file);
    const { received } = group.metrics().traffic;
    return {
      state: group.state,
      contact: group.sinceLeaderContact(),
      receivedBytes: received.bulk.bytes,
      fileBytes: file.size,
      exportedBytes: snapshots[0]?.bytes,
    };
  });
  expect(seen.state).toEqual(['x'.repeat(textBytes)]);
  expect(seen.contact).not.toBeNull();
  expect(seen.exportedBytes).toBeGreaterThan(textBytes);
  expect(Math.max(seen.receivedBytes, seen.fileBytes)).toBeLessThan(textBytes / 10);
  await expect.poll(() => late.evaluate(() => events)).toContain('storage.snapshot-installed');
});
