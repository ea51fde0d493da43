/** `npm run bench -- wan [CASE]`: measures Chromium behind NATs on the WAN rig, beside Yjs or a plain server. */
import { middleOf } from '../../scripts/shared/figures.ts';
import type { Connection } from '../../scripts/shared/wan/group-page.ts';
import { WanRig } from '../../scripts/shared/wan/rig.ts';
import {
  createHostedGroup,
  measureCommand,
  measureJoin,
  measureNetworkSwitch,
  measureTransfer,
} from '../../scripts/shared/wan/scenarios.ts';
import { stunServers } from '../../scripts/shared/wan/servers.ts';
import type { Measure, Report } from '../measure.ts';
import { atEnd, step, wait } from '../watchdog.ts';
import { watchPages } from '../watched-pages.ts';
import { commandLatencies } from './command-latency.ts';
import { roundTripsToState } from './round-trips.ts';

interface Setup {
  readonly rig: WanRig;
  readonly server: Connection;
  readonly webrtc: Connection;
  readonly rounds: number;
  readonly isSmallest: boolean;
  readonly report: Report;
}

const roundTripMs = 80;

function onRig(measure: (setup: Setup) => Promise<void>): Measure {
  return async (report, { rounds = 3, isSmallest }) => {
    step('the WAN rig and its servers to start');
    const rig = await WanRig.open(watchPages);
    atEnd(() => rig.close());
    const [address, signaling] = await Promise.all([rig.servers.startServe(), rig.servers.startSignaling()]);
    const server = { server: address, iceServers: stunServers };
    const webrtc = { signaling, iceServers: stunServers };
    await measure({ rig, server, webrtc, rounds, isSmallest, report });
  };
}

export const serverTrips: Measure = onRig(async ({ rig, server, report, ...size }) => {
  report({ name: 'wan.first-state.server', ...(await roundTripsToState(rig, server, 'y-websocket', size)) });
});

export const webrtcTrips: Measure = onRig(async ({ rig, webrtc, report, ...size }) => {
  report({ name: 'wan.first-state.webrtc', ...(await roundTripsToState(rig, webrtc, 'y-webrtc', size)) });
});

export const commandLatency: Measure = onRig(async ({ rig, server, webrtc, report, ...size }) => {
  const setups = {
    two: { connection: webrtc, browsers: 2, voters: 2 },
    three: { connection: webrtc, browsers: 3, voters: 3 },
    server: { connection: server, browsers: 2, voters: 2 },
  };
  for (const [path, setup] of Object.entries(setups)) {
    for await (const figure of commandLatencies(rig, setup, size)) {
      report({ ...figure, name: `wan.command.${path}.${figure.name}` });
    }
  }
});

export const networkSwitch: Measure = onRig(async ({ rig, server, rounds, report }) => {
  step('the server to host a group');
  const group = await createHostedGroup(rig, server);
  await rig.network.setPaths({ roundTripMs });
  const seconds: number[] = [];
  for (let round = 0; round < rounds; round++) {
    // Chromium merges network changes that follow each other closely.
    await wait('the previous network change to pass', 3000);
    step('a commit on the new network');
    seconds.push((await measureNetworkSwitch(rig, group)) / 1000);
  }
  // A new connection needs three round trips for TCP, TLS and the WebSocket upgrade, and the command needs one.
  report({ name: 'wan.network-switch', ...middleOf(seconds), unit: 's', floor: (4 * roundTripMs) / 1000 });
});

export const largeJoin: Measure = onRig(async ({ rig, server, webrtc, isSmallest, report }) => {
  const bytes = isSmallest ? 1000 : 5_000_000;
  const conditions = { roundTripMs, loss: 0.01, kbitPerSecond: 2000 };
  step('the HTTPS request of the baseline');
  const floor = await measureTransfer(rig, { upBytes: 0, downBytes: bytes }, conditions);
  for (const [path, connection] of Object.entries({ server, webrtc })) {
    step(`a page to join ${bytes} bytes by the route "${path}"`);
    const { durationMs, downBytes } = await measureJoin(
      rig,
      await createHostedGroup(rig, connection, bytes),
      conditions,
    );
    const name = `wan.large-join.${path}`;
    report({ name: `${name}.time`, value: durationMs / 1000, floor: floor.durationMs / 1000, unit: 's', n: 1 });
    report({ name: `${name}.bytes`, value: downBytes / 1e6, floor: floor.downBytes / 1e6, unit: 'MB', n: 1 });
  }
});

export const slowCommand: Measure = onRig(async ({ rig, server, isSmallest, report }) => {
  const bytes = isSmallest ? 1000 : 200_000;
  const conditions = { roundTripMs, kbitPerSecond: 128 };
  step('the HTTPS request of the baseline');
  const floor = await measureTransfer(rig, { upBytes: bytes, downBytes: 0 }, conditions);
  step(`a command of ${bytes} bytes`);
  const { durationMs, upBytes, downBytes } = await measureCommand(
    rig,
    await createHostedGroup(rig, server),
    bytes,
    conditions,
  );
  const name = 'wan.slow-command';
  report({ name: `${name}.time`, value: durationMs / 1000, floor: floor.durationMs / 1000, unit: 's', n: 1 });
  report({ name: `${name}.sent`, value: upBytes / 1000, floor: floor.upBytes / 1000, unit: 'kB', n: 1 });
  report({ name: `${name}.received`, value: downBytes / 1000, floor: floor.downBytes / 1000, unit: 'kB', n: 1 });
});
