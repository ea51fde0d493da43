/**
 * Measures the load of a classroom group on the teacher's page. The live page runs in its own browser; the students'
 * phones are members in this process, which connect and publish presence as pages do. One writes a command per second.
 */
import type { CDPSession, Frame, Page } from 'playwright';
import { ClassMember } from '../demo/live/class-member.ts';
import { type ClassPresence, classOptions } from '../demo/live/class-presence.ts';
import type { Command, Table } from '../demo/live/machine.ts';
import { residentMegabytes } from '../scripts/shared/process-usage.ts';
import { createSignalingServer } from '../signaling-server/index.ts';
import type { Group } from '../src/group/group.ts';
import { openNodeHost } from '../src/node/index.ts';
import { launch, servePages } from './browsers.ts';
import type { Measure } from './measure.ts';
import { atEnd, step, until, wait } from './watchdog.ts';

/** The members in the page's own frames. */
const frames = 3;
/** The warm-up period, in which new members are promoted and connect to each other. */
const settledMs = 8000;
/** The number of phones that join at once. */
const atOnce = 10;

type Phone = Group<Table, Command, string, ClassPresence>;

declare const connections: RTCPeerConnection[];

/** Runs in a page, and records its connections. */
function watchConnections(): void {
  Object.assign(globalThis, { connections: [] });
  globalThis.RTCPeerConnection = class extends RTCPeerConnection {
    constructor(configuration?: RTCConfiguration) {
      super(configuration);
      connections.push(this);
    }
  };
}

interface Bytes {
  readonly sent: number;
  readonly received: number;
}

async function bytesOf(page: Page): Promise<Bytes> {
  const all = await Promise.all(page.frames().map(bytesOfFrame));
  return all.reduce((sum, { sent, received }) => ({ sent: sum.sent + sent, received: sum.received + received }));
}

const bytesOfFrame = (frame: Frame): Promise<Bytes> =>
  frame.evaluate(async () => {
    const sum = { sent: 0, received: 0 };
    for (const connection of connections) {
      if (connection.connectionState !== 'connected') continue;
      for (const entry of (await connection.getStats()).values() as Iterable<RTCTransportStats>) {
        if (entry.type !== 'transport') continue;
        sum.sent += entry.bytesSent ?? 0;
        sum.received += entry.bytesReceived ?? 0;
      }
    }
    return sum;
  });

interface Process {
  readonly id: number;
  readonly type: string;
  readonly cpuTime: number;
}

/** Finds the page's process: the busiest renderer. */
async function rendererOf(browser: CDPSession): Promise<Process> {
  const { processInfo } = (await browser.send('SystemInfo.getProcessInfo')) as { readonly processInfo: Process[] };
  const [busiest] = processInfo.filter(({ type }) => type === 'renderer').sort((a, b) => b.cpuTime - a.cpuTime);
  if (busiest === undefined) throw new Error('the browser has no page');
  return busiest;
}

interface Cost {
  /** Processor time in percent of one core. */
  readonly load: number;
  readonly sent: number;
  readonly received: number;
  readonly megabytes: number;
}

async function costOf(page: Page, browser: CDPSession, measuredMs: number, writer?: Phone): Promise<Cost> {
  const before = await rendererOf(browser);
  const bytes = await bytesOf(page);
  const start = performance.now();
  for (let at = start; at < start + measuredMs; at += 1000) {
    step('a command of a phone');
    await writer?.propose({ op: 'add', key: 'boats', amount: 1 });
    await wait('the next second', Math.max(0, at + 1000 - performance.now()));
  }
  const after = await rendererOf(browser);
  const now = await bytesOf(page);
  const seconds = (performance.now() - start) / 1000;
  return {
    load: (100 * (after.cpuTime - before.cpuTime)) / seconds,
    sent: (now.sent - bytes.sent) / seconds / 1000,
    received: (now.received - bytes.received) / seconds / 1000,
    megabytes: residentMegabytes(after.id),
  };
}

const countShown = (page: Page): Promise<number> =>
  page.locator('[data-role="leader"], [data-role="follower"]').count();

const untilShown = (page: Page, count: number): Promise<void> =>
  until(`the page to show ${count} members`, async () => (await countShown(page)) === count, 500);

export const classroom: Measure = async (report, { isSmallest }) => {
  const measuredMs = isSmallest ? 1000 : 10_000;
  const site = await servePages('demo');
  const signaling = await createSignalingServer({ port: 0 });
  atEnd(() => signaling.close());
  const context = await launch();
  const browser = await context.browser()?.newBrowserCDPSession();
  if (browser === undefined) throw new Error('the profile has no browser');
  const page = await context.newPage();
  step('the live page to load');
  await page.addInitScript(watchConnections);
  await page.goto(`${site}live/?signaling=${encodeURIComponent(signaling.url)}`, { timeout: 0 });
  await untilShown(page, frames);
  const invite = await page.evaluate(() => location.hash);
  const phones: Phone[] = [];
  const floor = await costOf(page, browser, measuredMs);
  for (const size of isSmallest ? [1] : [10, 30]) {
    while (phones.length < size) {
      step(`more than ${phones.length} of ${size} phones to join`);
      const added = Array.from({ length: Math.min(atOnce, size - phones.length) }, async (_, i) => {
        const host = await openNodeHost({ storage: 'memory' });
        atEnd(() => host.close());
        const phone = await host.join(classOptions.machine, invite, { ...classOptions, guest: true });
        new ClassMember(phone, { name: `Phone ${phones.length + i + 1}`, namedAt: Date.now() });
        return phone;
      });
      phones.push(...(await Promise.all(added)));
      await untilShown(page, frames + phones.length);
    }
    await wait('the group to settle', isSmallest ? 0 : settledMs);
    await until('a member of the page to lead', async () => (await page.locator('.window.leads').count()) > 0);
    const cost = await costOf(page, browser, measuredMs, phones[0]);
    const figure = (name: string, part: keyof Cost, unit: string): void => {
      report({ name: `class.${size}.${name}`, value: cost[part], floor: floor[part], unit, n: 1 });
    };
    report({ name: `class.${size}.shown`, value: (await countShown(page)) - frames, unit: 'phones', n: 1 });
    figure('load', 'load', '% of a core');
    figure('memory', 'megabytes', 'MB');
    report({ name: `class.${size}.sent`, value: cost.sent, unit: 'kB/s', n: 1 });
    report({ name: `class.${size}.received`, value: cost.received, unit: 'kB/s', n: 1 });
  }
};
