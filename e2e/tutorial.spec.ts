/** Follows the tutorial and the signaling server's container recipe as written, using the packed package. */
import { spawnSync } from 'node:child_process';
import { readFileSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import type { Page } from 'playwright/test';
import { openBrowser } from '../scripts/shared/chromium.ts';
import { at } from '../scripts/shared/pages.ts';
import { expect, test } from './fixtures.ts';
import { TutorialSteps } from './tutorial-steps.ts';

async function add(page: Page, text: string): Promise<void> {
  await expect(page.getByRole('status')).not.toContainText('Opening');
  await page.getByLabel('What to buy').fill(text);
  await page.getByRole('button', { name: 'Add' }).click();
}

async function share(address: string, ann: Page, ben: Page): Promise<void> {
  await ann.goto(address);
  await expect(ann).toHaveURL(/#flotilla=/);
  await add(ann, 'milk');
  await ben.goto(ann.url());
  await expect(ben.getByRole('listitem')).toContainText(['milk']);
  await add(ben, 'bread');
  await ben.getByLabel('milk').check();
  await expect(ann.getByRole('listitem')).toContainText(['milk', 'bread']);
  await expect(ann.getByLabel('milk')).toBeChecked();
}

/** Runs in a page, which then connects as it would behind a symmetric NAT. */
function allowOnlyRelays(): void {
  window.RTCPeerConnection = class extends RTCPeerConnection {
    constructor(configuration?: RTCConfiguration) {
      super({ ...configuration, iceTransportPolicy: 'relay' });
    }
  };
}

test('the tutorial leads from an empty folder to a static site with TLS and TURN @long', async ({ profile }) => {
  test.setTimeout(600_000); // most of the time is spent in npm
  const steps = await TutorialSteps.open(profile);
  const more = ['--ignore-certificate-errors', '--no-proxy-server', '--host-resolver-rules=MAP pages.test 127.0.0.1'];
  const browsers = await Promise.all(['ann', 'ben'].map((name) => openBrowser(join(profile, name), { more })));
  try {
    await steps.follow(1, 5);
    const [first, ben] = (await Promise.all(browsers.map((browser) => browser.newPage()))) as [Page, Page];
    await share(`http://127.0.0.1:${steps.ports.files}`, first, ben);

    // The creator leaves, and sees all changes after returning.
    const link = first.url();
    await first.close();
    await ben.getByRole('listitem').filter({ hasText: 'milk' }).getByRole('button').click();
    await add(ben, 'eggs');
    const ann = await first.context().newPage();
    await ann.goto(link);
    for (const page of [ben, ann]) await expect(page.getByRole('listitem')).toContainText(['bread', 'eggs']);

    // One browser reloads with an edited reducer, while the other still runs the old one.
    const path = join(steps.folder, 'public/list.js');
    const reducer = readFileSync(path, 'utf8');
    writeFileSync(path, reducer.replace(/\[\.\.\.others, (.*?)]/, '[$1, ...others]'));
    await ann.reload();
    await add(ben, 'tea');
    await expect(ann.getByRole('listitem')).toContainText(['tea', 'eggs', 'bread']);
    await ben.reload();
    await expect(ben.getByRole('listitem')).toContainText(['tea', 'eggs', 'bread']);
    writeFileSync(path, reducer);
    await steps.stopServers();

    const isMissing = ['caddy', 'turnserver'].some((name) => spawnSync(name, ['--version']).error !== undefined);
    test.skip(isMissing, 'the deployment needs more packages: apt-get install caddy coturn');
    await steps.follow(6, 7);
    await steps.startServices();
    for (const page of [ann, ben]) await page.addInitScript(allowOnlyRelays);
    await share(`https://pages.test:${steps.ports.site}/shopping/`, ann, ben);
  } finally {
    await Promise.all(browsers.map((browser) => browser.close()));
    await steps.stopServers();
  }
});

test("the commands of the signaling server's Dockerfile start it on the port in PORT @long", async ({ profile }) => {
  const steps = await TutorialSteps.open(profile);
  const page = readFileSync(at('docs/signaling.md'), 'utf8');
  const [, install = 'false', command = 'false'] = /^RUN (.*?)\n.*?^CMD (.*?)```/ms.exec(page) ?? [];
  const port = steps.ports.signaling;
  try {
    steps.run(`${install} --prefix .`);
    await steps.start(`PORT=${port}; ${command.replace('0.0.0.0', '127.0.0.1')}`, port);
    expect((await fetch(`http://127.0.0.1:${port}/healthz`)).status).toBe(200);
  } finally {
    await steps.stopServers();
  }
});
