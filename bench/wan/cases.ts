/** `npm run bench -- wan [CASE]`: measures Chromium behind NATs on the WAN rig, beside Yjs or a plain server. */
import { setTimeout as sleep } from 'node:timers/promises';
import { type Figure, middleOf, progress } from '../../scripts/shared/figures.ts';
import type { Connection } from '../../scripts/shared/wan/group-page.ts';
import { missingRequirements } from '../../scripts/shared/wan/requirements.ts';
import { WanRig } from '../../scripts/shared/wan/rig.ts';
import {
  createHostedGroup,
  measureCommand,
  measureJoin,
  measureNetworkSwitch,
  measureTransfer,
} from '../../scripts/shared/wan/scenarios.ts';
import { stunServers } from '../../scripts/shared/wan/servers.ts';
import type { Measure } from '../measure.ts';
import { commandLatencies } from './command-latency.ts';
import { roundTripsToState } from './round-trips.ts';

interface Setup {
  readonly rig: WanRig;
  readonly server: Connection;
  readonly webrtc: Connection;
  readonly rounds: number;
  readonly report: (figure: Figure) => void;
}

const roundTripMs = 80;

async function serverTrips({ rig, server, rounds, report }: Setup): Promise<void> {
  report({ name: 'wan.first-state.server', ...(await roundTripsToState(rig, server, 'y-websocket', rounds)) });
}

async function webrtcTrips({ rig, webrtc, rounds, report }: Setup): Promise<void> {
  report({ name: 'wan.first-state.webrtc', ...(await roundTripsToState(rig, webrtc, 'y-webrtc', rounds)) });
}

async function commandLatency({ rig, server, webrtc, rounds, report }: Setup): Promise<void> {
  for (const [path, connection] of Object.entries({ webrtc, server })) {
    for await (const figure of commandLatencies(rig, connection, rounds)) {
      report({ ...figure, name: `wan.command.${path}.${figure.name}` });
    }
  }
}

async function networkSwitch({ rig, server, rounds, report }: Setup): Promise<void> {
  const group = await createHostedGroup(rig, server);
  await rig.network.setPaths({ roundTripMs });
  const seconds: number[] = [];
  for (let round = 0; round < rounds; round++) {
    // Chromium merges network changes that follow each other closely.
    await sleep(3000);
    seconds.push((await measureNetworkSwitch(rig, group)) / 1000);
  }
  // A new connection needs three round trips for TCP, TLS and the WebSocket upgrade, and the command needs one.
  report({ name: 'wan.network-switch', ...middleOf(seconds), unit: 's', floor: (4 * roundTripMs) / 1000 });
}

async function largeJoin({ rig, server, webrtc, report }: Setup): Promise<void> {
  const bytes = 5_000_000;
  const conditions = { roundTripMs, loss: 0.01, kbitPerSecond: 2000 };
  const floor = await measureTransfer(rig, { upBytes: 0, downBytes: bytes }, conditions);
  for (const [path, connection] of Object.entries({ server, webrtc })) {
    const { durationMs, downBytes } = await measureJoin(
      rig,
      await createHostedGroup(rig, connection, bytes),
      conditions,
    );
    const name = `wan.large-join.${path}`;
    report({ name: `${name}.time`, value: durationMs / 1000, floor: floor.durationMs / 1000, unit: 's', n: 1 });
    report({ name: `${name}.bytes`, value: downBytes / 1e6, floor: floor.downBytes / 1e6, unit: 'MB', n: 1 });
  }
}

async function slowCommand({ rig, server, report }: Setup): Promise<void> {
  const bytes = 200_000;
  const conditions = { roundTripMs, kbitPerSecond: 128 };
  const floor = await measureTransfer(rig, { upBytes: bytes, downBytes: 0 }, conditions);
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
}

export const wanCases: Readonly<Record<string, readonly [about: string, run: (setup: Setup) => Promise<void>]>> = {
  'server-trips': ['round trips to the first state through a server; floor: y-websocket', serverTrips],
  'webrtc-trips': ['the same over WebRTC; floor: y-webrtc', webrtcTrips],
  'command-latency': [
    "a follower's result with and without earlyCommit; floor: a plain WebSocket server",
    commandLatency,
  ],
  'network-switch': ['from Wi-Fi to mobile data, until the next commit; floor: four round trips', networkSwitch],
  'large-join': ['joining 5 MB at 2 Mbit/s with 1 % loss; floor: an HTTPS download', largeJoin],
  'slow-command': ['a command of 200 kB at 128 kbit/s; floor: an HTTPS upload', slowCommand],
};

/** Runs one case, or all of them. A failed case does not stop the others. */
export const wan: Measure = async (report, rounds = 3, { only } = {}) => {
  const missing = missingRequirements();
  if (missing !== null) {
    console.error(missing);
    process.exitCode = 2;
    return;
  }
  const rig = await WanRig.open();
  try {
    const [address, signaling] = await Promise.all([rig.servers.startServe(), rig.servers.startSignaling()]);
    const server = { server: address, iceServers: stunServers };
    const webrtc = { signaling, iceServers: stunServers };
    for (const [name, [, run]] of Object.entries(wanCases)) {
      if (only !== undefined && only !== name) continue;
      progress(`wan ${name}`);
      await run({ rig, server, webrtc, rounds, report }).catch((error: unknown) => {
        console.error(`wan ${name} failed:`, error);
        process.exitCode = 1;
      });
    }
  } finally {
    await rig.close();
  }
};
