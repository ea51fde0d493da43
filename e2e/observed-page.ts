/** Joins a group in a library page, and reads everything that it reports about its connections. */
import type { Page } from 'playwright/test';
import type { Cause, Group, GroupDiagnosis, TabOptions } from '../src/index.ts';
import type { Flotilla, Options } from './pages/offer.ts';

declare const flotilla: Flotilla;
declare const options: Options;
declare const group: Group<unknown, unknown, unknown>;
declare const warnings: { readonly event: string }[];

interface Observed {
  readonly cause: Cause | undefined;
  readonly noLeader: string | null | undefined;
  readonly diagnosis: GroupDiagnosis;
  /** The logged events about WebRTC. */
  readonly failures: readonly object[];
}

/** Sets what the page's `iceServers` function returns. */
export async function setIceServers(page: Page, result: unknown): Promise<void> {
  await page.evaluate((iceResult) => void Object.assign(globalThis, { iceResult }), result);
}

export async function joinObserved(
  page: Page,
  invite: string,
  more: Pick<TabOptions, 'webrtc' | 'iceTransportPolicy'> = {},
): Promise<void> {
  await page.waitForFunction(() => 'flotilla' in globalThis);
  await page.evaluate(
    async (given) => {
      const logged: object[] = [];
      const logger = { ...console, warn: (fields: object) => void logged.push(fields) };
      const iceServers = () => (Reflect.get(globalThis, 'iceResult') ?? []) as RTCIceServer[];
      const joined = await flotilla.joinGroup({ ...options, ...given, iceServers, logger, immediate: true });
      Object.assign(globalThis, { group: joined, warnings: logged });
    },
    { invite, ...more },
  );
}

export function observe(page: Page): Promise<Observed> {
  return page.evaluate(async () => {
    const { cause, noLeader } = group.status();
    const failures = warnings.filter(({ event }) => /^link\..*-failed$/.test(event));
    return { cause, noLeader, failures, diagnosis: await group.diagnose() };
  });
}
