/** Tests relay-only connections: all data goes through a real TURN server (coturn) on loopback. */
import { type ChildProcess, spawn, spawnSync } from 'node:child_process';
import { createSocket } from 'node:dgram';
import { once } from 'node:events';
import { mkdtempSync, rmSync, writeFileSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import type { PeerDiagnosis } from '../src/index.ts';
import { joinGroup } from '../src/node/index.ts';
import { freePort } from '../scripts/shared/free-port.ts';
import { expect, test } from './fixtures.ts';
import type { ListMember } from './library.ts';
import { list } from './machine.ts';
import { joinObserved, observe, setIceServers } from './observed-page.ts';

const isInstalled = spawnSync('turnserver', ['--version']).error === undefined;

interface Turn {
  readonly iceServers: RTCIceServer[];
  close(): Promise<void>;
}

/** A STUN binding request (RFC 8489), which every TURN server answers. */
const bindingRequest = Buffer.from('000100002112a442666c6f74696c6c6174757221', 'hex');

async function untilAnswered(port: number): Promise<void> {
  const socket = createSocket('udp4');
  let isAnswered = false;
  socket.once('message', () => (isAnswered = true));
  try {
    await expect
      .poll(() => {
        socket.send(bindingRequest, port, '127.0.0.1');
        return isAnswered;
      })
      .toBe(true);
  } finally {
    socket.close();
  }
}

async function startTurn(...more: readonly string[]): Promise<Turn> {
  const folder = mkdtempSync(join(tmpdir(), 'flotilla-turn-'));
  const port = await freePort();
  const settings = [
    `listening-port=${port}`,
    'listening-ip=127.0.0.1',
    // Differs from the members' address, because TURN permissions are granted per IP address, regardless of port.
    'relay-ip=127.0.0.2',
    'allow-loopback-peers',
    'cli-password=not-used',
    'no-cli',
    'no-tls',
    'no-dtls',
    'lt-cred-mech',
    'realm=flotilla.test',
    'user=tab:secret',
    `userdb=${join(folder, 'turndb')}`,
    `pidfile=${join(folder, 'pid')}`,
    'log-file=stdout',
    'simple-log',
    ...more,
  ];
  const configuration = join(folder, 'turnserver.conf');
  writeFileSync(configuration, settings.join('\n'));
  const server: ChildProcess = spawn('turnserver', ['-c', configuration], { stdio: 'ignore' });
  await untilAnswered(port);
  return {
    iceServers: [{ urls: `turn:127.0.0.1:${port}?transport=udp`, username: 'tab', credential: 'secret' }],
    async close() {
      server.kill();
      await once(server, 'exit');
      rmSync(folder, { recursive: true, force: true });
    },
  };
}

function expectRelayed(peers: readonly PeerDiagnosis[], count: number): void {
  expect(peers).toHaveLength(count);
  for (const { state, link } of peers) {
    expect(state).toBe('connected');
    expect(link?.local).toMatch(/^relay 127\.0\.0\.2:\d+ udp/);
    expect(link?.remote).toMatch(/^relay 127\.0\.0\.2:\d+ udp/);
    expect(link?.bytesReceived).toBeGreaterThan(0);
  }
}

test('two tabs and a Node member form a group through a TURN server only @webrtc @long', async ({ cluster, lists }) => {
  test.skip(!isInstalled, 'coturn is not installed: apt-get install coturn');
  const turn = await startTurn();
  try {
    const options = { iceServers: turn.iceServers, iceTransportPolicy: 'relay' as const };
    const { members } = await cluster({ members: 2, ...lists(options) });
    const peersOf = async (member: ListMember) => (await member.evaluate((of) => of.diagnose())).peers;
    for (const [i, member] of members.entries()) expect(await member.propose(`tab ${i}`)).toBe(i + 1);
    for (const member of members) {
      await expect.poll(() => member.state()).toEqual(['tab 0', 'tab 1']);
      expectRelayed(await peersOf(member), 1);
    }
    const invite = members[0].group?.invite ?? '';
    // Passes the same servers as a function, which is called when they are needed.
    const iceServers = () => Promise.resolve(turn.iceServers);
    const node = await joinGroup({ storage: 'memory', ...options, iceServers, machine: list, invite });
    try {
      expect(await node.propose('node')).toBe(3);
      for (const member of members) await expect.poll(() => member.state()).toEqual(['tab 0', 'tab 1', 'node']);
      await expect
        .poll(async () => (await node.diagnose()).peers.map((peer) => peer.state))
        .toEqual(['connected', 'connected']);
      expectRelayed((await node.diagnose()).peers, 2);
      for (const member of members) expectRelayed(await peersOf(member), 2);
    } finally {
      node.close();
    }
  } finally {
    await turn.close();
  }
});

test.describe('a TURN server that refuses @webrtc @long', () => {
  test.skip(!isInstalled, 'coturn is not installed: apt-get install coturn');

  for (const [code, quota, credential, webrtc] of [
    [401, 0, 'wrong', 'simple-peer'],
    [486, 1, 'secret', 'bare'],
  ] as const) {
    test(`with ${code} is named in the cause, the diagnosis and the log`, async ({
      cluster,
      lists,
      browserContext,
    }) => {
      const turn = await startTurn(`total-quota=${quota}`);
      try {
        const { members } = await cluster({ members: 1, ...lists({ iceServers: turn.iceServers }) });
        const holder = await browserContext.newPage();
        await holder.evaluate(holdAllocation, turn.iceServers);
        const page = await browserContext.newPage();
        await page.goto(lists({}).url);
        await setIceServers(
          page,
          turn.iceServers.map((server) => ({ ...server, credential })),
        );
        await joinObserved(page, members[0].group?.invite ?? '', { iceTransportPolicy: 'relay', webrtc });
        const error = { url: turn.iceServers[0]?.urls, code };
        await expect
          .poll(() => observe(page))
          .toMatchObject({
            cause: { kind: 'peers-unreachable', turnErrors: [error] },
            noLeader: expect.stringContaining(`is not working (error ${code})`),
            diagnosis: { turnErrors: [error] },
            failures: [{ event: 'link.turn-failed', ...error }],
          });
        if (code === 486) return;
        await setIceServers(page, { iceServers: turn.iceServers });
        await expect.poll(async () => (await observe(page)).cause).toBeUndefined();
        expect((await observe(page)).diagnosis.turnErrors).toBeUndefined();
      } finally {
        await turn.close();
      }
    });
  }

  test('is named without a code in Node', async ({ cluster, lists }) => {
    const turn = await startTurn();
    const iceServers = turn.iceServers.map((server) => ({ ...server, credential: 'wrong' }));
    try {
      const { members } = await cluster({ members: 1, ...lists({}) });
      const invite = members[0].group?.invite ?? '';
      const node = await joinGroup({
        machine: list,
        invite,
        iceServers,
        iceTransportPolicy: 'relay',
        storage: 'memory',
        immediate: true,
      });
      try {
        await expect
          .poll(() => node.status().cause)
          .toMatchObject({ turnErrors: [{ url: iceServers[0]?.urls, code: null }] });
      } finally {
        node.close();
      }
    } finally {
      await turn.close();
    }
  });
});

/** Runs in a page, and takes one allocation of the quota. */
async function holdAllocation(iceServers: RTCIceServer[]): Promise<void> {
  const held = new RTCPeerConnection({ iceServers, iceTransportPolicy: 'relay' });
  Object.assign(globalThis, { held });
  held.createDataChannel('held');
  const allocated = new Promise((resolve) => held.addEventListener('icecandidate', resolve));
  await held.setLocalDescription();
  await allocated;
}
