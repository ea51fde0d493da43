/**
 * Measures the round trips until a joining page has the state, for Flotilla and for a provider of Yjs. Each joins at
 * two round-trip times. The slope between the fastest joins is the number of round trips, without the processor time.
 */
import { randomUUID } from 'node:crypto';
import type { Figure } from '../../scripts/shared/figures.ts';
import type { Connection } from '../../scripts/shared/wan/group-page.ts';
import type { WanRig } from '../../scripts/shared/wan/rig.ts';
import { createHostedGroup, measureJoin } from '../../scripts/shared/wan/scenarios.ts';
import { stunServers } from '../../scripts/shared/wan/servers.ts';
import { step } from '../watchdog.ts';
import type { YjsRoom } from './yjs-page.ts';

export interface Size {
  readonly rounds: number;
  readonly isSmallest: boolean;
}

const yjsServers = {
  'y-websocket': 'node_modules/@y/websocket-server/src/server.js',
  'y-webrtc': 'node_modules/y-webrtc/bin/server.js',
};

async function slopeOf({ rounds, isSmallest }: Size, join: (roundTripMs: number) => Promise<number>): Promise<number> {
  const shortMs = isSmallest ? 0 : 80;
  const longMs = isSmallest ? 40 : 400;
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
  step(`a page to create a room with ${room.provider}`);
  await rig.reset();
  const host = await rig.openPage('host', 'bench/wan/yjs-page.ts');
  await host.evaluate((given) => yjsPage.create(given), room);
  step(`a page to join with ${room.provider}`);
  const guest = await rig.openPage('guest', 'bench/wan/yjs-page.ts');
  await rig.network.setPaths({ roundTripMs });
  return guest.evaluate((given) => yjsPage.join(given), room);
}

export async function roundTripsToState(
  rig: WanRig,
  connection: Connection,
  provider: YjsRoom['provider'],
  size: Size,
): Promise<Omit<Figure, 'name'>> {
  const value = await slopeOf(size, async (roundTripMs) => {
    step('a page to create a group');
    const group = await createHostedGroup(rig, connection);
    step('a page to join');
    return (await measureJoin(rig, group, { roundTripMs })).durationMs;
  });
  const url = await rig.servers.startBehindTls(yjsServers[provider], /running/);
  const floor = await slopeOf(size, (roundTripMs) =>
    joinWithYjs(rig, { provider, url, name: randomUUID(), iceServers: stunServers }, roundTripMs),
  );
  return { value, floor, unit: 'round trips', n: size.rounds };
}
