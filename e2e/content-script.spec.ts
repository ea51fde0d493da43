/** A content script of a Firefox extension, to which every web API returns values of the page's realm. */
import { writeFileSync } from 'node:fs';
import { join, relative } from 'node:path';
import { preview } from 'vite';
import { at, bundle } from '../scripts/shared/pages.ts';
import { Firefox, type FirefoxTab } from './firefox.ts';
import { expect, test } from './fixtures.ts';

const manifest = {
  manifest_version: 2,
  name: 'counter',
  version: '1',
  content_scripts: [{ matches: ['http://127.0.0.1/*'], js: ['content.js'] }],
};

const onLoopback = {
  'media.peerconnection.ice.loopback': true,
  'media.peerconnection.ice.obfuscate_host_addresses': false,
  'network.dns.forceResolve': '127.0.0.1',
};

const shows = (tab: FirefoxTab, count: string): Promise<void> =>
  expect.poll(() => tab.evaluate(() => document.title)).toBe(count);

test('Firefox: content scripts store a group, and share it between tabs and over WebRTC @long', async ({
  profile,
  signaling,
}) => {
  const outDir = test.info().outputPath('extension');
  await bundle({
    entry: 'e2e/pages/content-script.ts',
    outDir: relative(at(''), outDir),
    fileName: 'content.js',
    format: 'iife',
  });
  writeFileSync(join(outDir, 'manifest.json'), JSON.stringify(manifest));
  writeFileSync(join(outDir, 'index.html'), '<p>A video</p>');
  const firefox = await Firefox.launch(profile, onLoopback);
  test.skip(firefox === null, 'Firefox is not installed');
  if (firefox === null) return;
  const serve = () => preview({ configFile: false, build: { outDir }, preview: { host: '127.0.0.1', port: 0 } });
  // Two origins share neither storage nor a `BroadcastChannel`.
  const sites = [await serve(), await serve()];
  const [site, otherSite] = sites.map((each) => `${each.resolvedUrls?.local[0]}?signaling=${signaling.url}`);
  try {
    await firefox.installExtension(outDir);
    const first = await firefox.open(site ?? '');
    await shows(first, '1');
    const invite = await first.evaluate(() => location.hash);
    await first.close();

    const reopened = await firefox.open(`${site}${invite}`);
    await shows(reopened, '2');
    await shows(await firefox.open(`${site}${invite}`), '3');
    const heldKinds = () =>
      reopened.evaluate(async () => (await navigator.locks.query()).held?.map(({ name }) => name?.split('.')[1]));
    await expect.poll(heldKinds).toEqual(expect.arrayContaining(['store', 'topic', 'link']));
    await reopened.close();
    await shows(await firefox.open(`${otherSite}${invite}`), '4');
    // Without a signaling server, tabs find each other only through their locks.
    const local = sites[0]?.resolvedUrls?.local[0] ?? '';
    await shows(await firefox.open(local), '1');
    await shows(await firefox.open(local), '2');
  } finally {
    await firefox.close();
    for (const each of sites) await each.close();
  }
});
