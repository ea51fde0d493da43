/** The scenarios that the WAN benchmark times and the WAN tests count. */
import type { Page } from 'playwright';
import type { Connection, JoinResult } from './group-page.ts';
import type { Traffic } from './internet.ts';
import type { ClientName, PathConditions } from './network.ts';
import type { WanRig } from './rig.ts';

/** The conditions of a measurement. The bandwidth limit applies to the measured client. */
export interface Conditions extends PathConditions {
  readonly kbitPerSecond?: number;
}

export interface Measurement extends Pick<Traffic, 'upBytes' | 'downBytes'> {
  readonly durationMs: number;
}

export interface JoinMeasurement extends Measurement, Pick<JoinResult, 'stateBytes'> {
  /** The guest's sequential round trips until it had the state; see `Traffic.roundTripTimes`. */
  readonly roundTrips: number;
  readonly guest: Page;
}

const timeoutMs = 150_000;
const itemBytes = 50_000;

/** Rejects if `work` does not finish in time. Page evaluations have no timeout of their own. */
export function withTimeout<Value>(description: string, work: Promise<Value>): Promise<Value> {
  return new Promise((resolve, reject) => {
    const timer = setTimeout(() => reject(new Error(`${description} took over ${timeoutMs / 1000} s`)), timeoutMs);
    void work.then(resolve, reject).finally(() => clearTimeout(timer));
  });
}

const openPage = (rig: WanRig, client: ClientName): Promise<Page> =>
  rig.openPage(client, 'scripts/shared/wan/group-page.ts');

const append = (page: Page, bytes: number): Promise<number> =>
  withTimeout(
    `A command of ${bytes} bytes`,
    page.evaluate((count) => groupPage.append(count), bytes),
  );

async function startMeasuring({ network }: WanRig, client: ClientName, conditions: Conditions): Promise<void> {
  await network.setPaths(conditions);
  await network.setBandwidth(client, conditions.kbitPerSecond ?? null);
  await network.resetTraffic(client);
}

export interface HostedGroup {
  readonly connection: Connection;
  readonly host: Page;
  readonly invite: string;
  readonly items: number;
}

/** Resets the rig, and creates a group in the host's browser whose state has `stateBytes` random bytes. */
export async function createHostedGroup(rig: WanRig, connection: Connection, stateBytes = 1): Promise<HostedGroup> {
  await rig.reset();
  const host = await openPage(rig, 'host');
  const invite = await withTimeout(
    'Creating a group',
    host.evaluate((given) => groupPage.create(given), connection),
  );
  await host.waitForFunction(() => groupPage.isSettled(), null, { polling: 50, timeout: timeoutMs });
  let items = 0;
  for (let rest = stateBytes; rest > 0; rest -= itemBytes, items++) await append(host, Math.min(rest, itemBytes));
  return { connection, host, invite, items };
}

/** Measures how the guest's browser joins a group. The page's own download is not included. */
export async function measureJoin(rig: WanRig, group: HostedGroup, conditions: Conditions): Promise<JoinMeasurement> {
  const guest = await openPage(rig, 'guest');
  await startMeasuring(rig, 'guest', conditions);
  const { durationMs, endedAt, stateBytes } = await withTimeout(
    'Joining',
    guest.evaluate((given) => groupPage.join(...given), [group.connection, group.invite, group.items] as const),
  );
  const { upBytes, downBytes, roundTripTimes } = await rig.network.traffic('guest');
  // `endedAt` is rounded down to a millisecond.
  const roundTrips = roundTripTimes.filter((time) => time < endedAt + 1).length;
  return { durationMs, upBytes, downBytes, roundTrips, stateBytes, guest };
}

/** Measures one command of the host. */
export async function measureCommand(
  rig: WanRig,
  { host }: HostedGroup,
  bytes: number,
  conditions: Conditions,
): Promise<Measurement> {
  await startMeasuring(rig, 'host', conditions);
  const durationMs = await append(host, bytes);
  return { durationMs, ...(await rig.network.traffic('host')) };
}

/** Measures the milliseconds from the host's switch to another network until its next command is committed. */
export async function measureNetworkSwitch(rig: WanRig, { host }: HostedGroup): Promise<number> {
  await rig.network.switchNetwork('host');
  return append(host, 1);
}

/** Measures a plain HTTPS request on an open connection: the floor for transferring that many bytes. */
export async function measureTransfer(
  rig: WanRig,
  { upBytes, downBytes }: Pick<Traffic, 'upBytes' | 'downBytes'>,
  conditions: Conditions,
): Promise<Measurement> {
  await rig.reset();
  const page = await openPage(rig, 'guest');
  await startMeasuring(rig, 'guest', conditions);
  const durationMs = await withTimeout(
    'An HTTPS request',
    page.evaluate((given) => groupPage.transfer(...given), [upBytes, downBytes] as const),
  );
  return { durationMs, ...(await rig.network.traffic('guest')) };
}
