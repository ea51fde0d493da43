/**
 * Measures the round trips until a joining page has the state, for Flotilla and for a provider of Yjs. Each joins at
 * two round-trip times. The slope between the fastest joins is the number of round trips, without the processor time.
 */
import { randomUUID } from 'node:crypto';
import type { Figure } from '../../scripts/shared/figures.ts';
import type { Connection } from '../../scripts/shared/wan/group-page.ts';
import type { WanRig } from '../../scripts/shared/wan/rig.ts';
import { createHostedGroup, measureJoin, withTimeout } from '../../scripts/shared/wan/scenarios.ts';
import { stunServers } from '../../scripts/shared/wan/servers.ts';
import type { YjsRoom } from './yjs-page.ts';

const shortMs = 80;
const longMs = 400;

const yjsServers = {
  'y-websocket': 'node_modules/y-websocket/bin/server.cjs',
  'y-webrtc': 'node_modules/y-webrtc/bin/server.js',
};

async function slopeOf(rounds: number, join: (roundTripMs: number) => Promise<number>): Promise<number> {
  let short = Infinity;
  let long = Infinity;
  for (let round = 0; round < rounds; round++) {
    // The long join is first, so the cold start of the browsers cannot make the slope smaller.
    long = Math.min(long, await join(longMs));
    short = Math.min(short, await join(shortMs));
  }
  return (long - short) / (longMs - shortMs);
}

async function joinWithYjs(rig: WanRig, room: YjsRoom, roundTripMs: number): Promise<number> {
  await rig.reset();
  const host = await rig.openPage('host', 'bench/wan/yjs-page.ts');
  await withTimeout(
    `Creating a room with ${room.provider}`,
    host.evaluate((given) => yjsPage.create(given), room),
  );
  const guest = await rig.openPage('guest', 'bench/wan/yjs-page.ts');
  await rig.network.setPaths({ roundTripMs });
  return withTimeout(
    `Joining with ${room.provider}`,
    guest.evaluate((given) => yjsPage.join(given), room),
  );
}

export async function roundTripsToState(
  rig: WanRig,
  connection: Connection,
  provider: YjsRoom['provider'],
  rounds: number,
): Promise<Omit<Figure, 'name'>> {
  const value = await slopeOf(rounds, async (roundTripMs) => {
    const group = await createHostedGroup(rig, connection);
    return (await measureJoin(rig, group, { roundTripMs })).durationMs;
  });
  const url = await rig.servers.startBehindTls(yjsServers[provider], /running/);
  const floor = await slopeOf(rounds, (roundTripMs) =>
    joinWithYjs(rig, { provider, url, name: randomUUID(), iceServers: stunServers }, roundTripMs),
  );
  return { value, floor, unit: 'round trips', n: rounds };
}
