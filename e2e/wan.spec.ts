/**
 * Tests Chromium behind NATs on the WAN rig. The tests count round trips and bytes, which a busy machine hardly
 * changes. `npm run bench -- wan` measures the durations.
 */
import { execFileSync, spawn } from 'node:child_process';
import { once } from 'node:events';
import { existsSync } from 'node:fs';
import { basename } from 'node:path';
import { expect, test } from 'playwright/test';
import { at } from '../scripts/shared/pages.ts';
import type { Connection } from '../scripts/shared/wan/group-page.ts';
import { missingRequirements } from '../scripts/shared/wan/requirements.ts';
import { WanRig } from '../scripts/shared/wan/rig.ts';
import {
  createHostedGroup,
  measureCommand,
  measureJoin,
  measureNetworkSwitch,
} from '../scripts/shared/wan/scenarios.ts';
import { stunServers, turnServers } from '../scripts/shared/wan/servers.ts';

const missing = missingRequirements();
test.skip(missing !== null, missing ?? '');

test.describe('on a wide-area network @alone', () => {
  let rig: WanRig;
  let server: Connection;
  let webrtc: Connection;

  test.beforeAll(async () => {
    rig = await WanRig.open();
    const [address, signaling] = await Promise.all([rig.servers.startServe(), rig.servers.startSignaling()]);
    server = { server: address, iceServers: stunServers };
    webrtc = { signaling, iceServers: stunServers };
  });

  test.afterAll(() => rig.close());

  /**
   * Returns the fewest round trips of up to five joins, stopping at the first within `limit`. A stalled process adds
   * round trips, because heartbeats continue meanwhile, but it cannot remove any.
   */
  async function fewestRoundTrips(connection: Connection, limit: number): Promise<number> {
    let fewest = Infinity;
    for (let attempt = 0; attempt < 5 && fewest > limit; attempt++) {
      const { roundTrips } = await measureJoin(rig, await createHostedGroup(rig, connection), { roundTripMs: 500 });
      fewest = Math.min(fewest, roundTrips);
    }
    // TCP, TLS and the WebSocket upgrade alone take three.
    expect(fewest).toBeGreaterThan(3);
    return fewest;
  }

  test('a page gets its first state through a server within the budget of round trips', async () => {
    const limit = 9;
    expect(await fewestRoundTrips(server, limit)).toBeLessThanOrEqual(limit);
  });

  test('a page gets its first state over WebRTC within the budget of round trips', async () => {
    const limit = 15;
    expect(await fewestRoundTrips(webrtc, limit)).toBeLessThanOrEqual(limit);
  });

  test('a command that takes longer than the keep-alive timeout is sent once, and is not sent back', async () => {
    const bytes = 120_000;
    const group = await createHostedGroup(rig, server);
    await rig.network.resetTraffic('server');
    await measureCommand(rig, group, bytes, { roundTripMs: 80, kbitPerSecond: 128 });
    // Counted at the server, to exclude the packets that overflow the host's queue while TCP probes the bandwidth.
    const { downBytes: arrivedBytes, upBytes: returnedBytes } = await rig.network.traffic('server');
    expect(arrivedBytes).toBeGreaterThan(bytes);
    expect(arrivedBytes).toBeLessThan(1.5 * bytes);
    expect(returnedBytes).toBeLessThan(0.5 * bytes);
  });

  test('a large state is sent once over a slow WebRTC link with packet loss', async () => {
    const bytes = 1_000_000;
    const group = await createHostedGroup(rig, webrtc, bytes);
    const conditions = { roundTripMs: 80, loss: 0.01, kbitPerSecond: 1000 };
    const { stateBytes, downBytes } = await measureJoin(rig, group, conditions);
    expect(stateBytes).toBe(bytes);
    expect(downBytes).toBeGreaterThan(bytes);
    expect(downBytes).toBeLessThan(1.5 * bytes);
  });

  test('a page without UDP commits through a server after it has switched networks', async () => {
    const group = await createHostedGroup(rig, server);
    await rig.network.setPaths({ roundTripMs: 80 });
    for (const client of ['host', 'guest'] as const) rig.network.setNat(client, 'no-udp');
    await measureNetworkSwitch(rig, group);
    const { stateBytes } = await measureJoin(rig, { ...group, items: 2 }, { roundTripMs: 80 });
    expect(stateBytes).toBe(2);
  });

  for (const nat of ['ordinary', 'symmetric', 'no-udp'] as const) {
    const needsRelay = nat !== 'ordinary';
    test(`pages behind ${nat} NATs connect ${needsRelay ? 'through TURN' : 'directly'}`, async () => {
      const group = await createHostedGroup(rig, { ...webrtc, iceServers: needsRelay ? turnServers : stunServers });
      for (const client of ['host', 'guest'] as const) rig.network.setNat(client, nat);
      const { guest } = await measureJoin(rig, group, { roundTripMs: 80 });
      const types = await guest.evaluate(() => groupPage.candidateTypes());
      expect(types).toHaveLength(2);
      expect(types.includes('relay')).toBe(needsRelay);
    });
  }
});

test('the WAN rig removes its namespaces, processes and files after its owner is killed @alone', async () => {
  const script = `
    import { Namespaces } from './scripts/shared/wan/namespaces.ts';
    const namespaces = new Namespaces();
    namespaces.create('site');
    const { child } = await namespaces.start('site', ['sh', '-c', 'echo ready; exec sleep 600'], { ready: /ready/ });
    console.log(JSON.stringify({ directory: namespaces.directory, pid: child.pid }));`;
  const owner = spawn(process.execPath, ['--input-type=module', '--eval', script], {
    cwd: at(''),
    stdio: ['ignore', 'pipe', 'inherit'],
  });
  const [line] = (await once(owner.stdout, 'data')) as [Buffer];
  const { directory, pid } = JSON.parse(line.toString()) as { readonly directory: string; readonly pid: number };
  const existing = (): boolean[] => [
    execFileSync('ip', ['netns', 'list']).includes(basename(directory)),
    // Unlike `/proc/PID`, this link disappears even if nothing reaps the process.
    existsSync(`/proc/${pid}/exe`),
    existsSync(directory),
  ];
  const before = existing();
  owner.kill('SIGKILL');
  expect(before).toEqual([true, true, true]);
  await expect.poll(existing).toEqual([false, false, false]);
});
