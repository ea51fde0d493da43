/** R28, Q10: members that ask for early commits share a group with the previous release, also through servers. */
import { describe, expect, onTestFinished, test } from 'vitest';
import { WebSocket as NodeSocket } from 'ws';
import * as webrtc from 'node-datachannel';
import { SignalingProcess } from '../../scripts/shared/signaling-process.ts';
import { seededRandom } from '../../src/core/random.ts';
import type { Group } from '../../src/group/group.ts';
import type { Host } from '../../src/host/host.ts';
import type { OpeningOptions } from '../../src/host/opening-options.ts';
import type { HostId } from '../../src/ids.ts';
import { defineMachine } from '../../src/machine/define/reducer.ts';
import { LevelDatabase } from '../../src/node/index.ts';
import { nodeConnection } from '../../src/node/node-connection.ts';
import { type HostLinks, openHostWith } from '../../src/node/node-host.ts';
import type { MeshDeps } from '../../src/transport/mesh/mesh.ts';
import { socketConnect } from '../../src/transport/socket/socket-connection.ts';
import { FaultyLink, type LinkFaults, noFaults } from '../../toolkit/testing/faulty-link.ts';
import { freshDirectory, ServerProcess } from '../cli/server-process.ts';
import { EarlyCommits } from '../early-commits.ts';
import { released, releasedCli } from './released-code.ts';
import { notesBy } from './server-groups.ts';
import { lenient } from './lenient.ts';

type Notes = Group<readonly string[], string, number>;
type Options = OpeningOptions<unknown>;
/** The address at which to create a group, or a member whose group to join. */
type Target = string | Pick<Notes, 'invite'>;

const manual = { autopilot: false };
const patiently = { timeout: 30_000 };
const patientCall = { timeoutMs: 30_000 };

async function enter(host: Host, define: typeof defineMachine, target: Target, options: Options): Promise<Notes> {
  const machine = lenient(notesBy(define));
  if (typeof target === 'string') return host.create(machine, target, options);
  const group = await host.join(machine, target.invite, options);
  await expect.poll(() => group.members.list.map(({ id }) => id), patiently).toContain(group.memberId);
  await group.barrier(patientCall);
  return group;
}

async function openReleased(target: Target, options: Options = {}): Promise<Notes> {
  const database = await released.LevelDatabase.open(freshDirectory());
  const host = await released.openNodeHost({ database, iceServers: [] });
  onTestFinished(() => {
    host.close();
    return database.close();
  });
  return enter(host, released.defineMachine, target, options);
}

/** Opens a current member that asks for early commits. Its end of a link simulates the faults of both directions. */
async function openAsking(target: Target, options: Options = {}) {
  const layers: { readonly peer: HostId; readonly layer: FaultyLink }[] = [];
  const ids: HostId[] = [];
  let faultsTo = (_peer: HostId): Partial<LinkFaults> => ({});
  const open = (url: string): WebSocket => new NodeSocket(url) as unknown as WebSocket;
  const links: HostLinks & Pick<MeshDeps, 'addLayer'> = {
    openWebSocket: open,
    connect: socketConnect({ open, webRtc: nodeConnection(webrtc) }),
    configuration: { iceServers: [] },
    identified: ({ host }) => ids.push(host),
    addLayer: (link, peer, clock) => {
      const faults = { ...noFaults, ...faultsTo(peer) };
      const layer = new FaultyLink(link, { clock, random: seededRandom(1), faults, isOnlyLayer: true });
      layers.push({ peer, layer });
      return layer;
    },
  };
  const database = await LevelDatabase.open(freshDirectory());
  const host = await openHostWith(database, links);
  onTestFinished(() => {
    host.close();
    return database.close();
  });
  const group = await enter(host, defineMachine, target, { earlyCommit: true, ...options });
  const early = new EarlyCommits();
  group.on('trace', early.observe);
  const disturb = (faults: typeof faultsTo): void => {
    faultsTo = faults;
    for (const { peer, layer } of layers) layer.setFaults({ ...noFaults, ...faults(peer) });
  };
  return { group, early, disturb, linkId: ids[0] };
}

async function signalingUrl(): Promise<string> {
  const signaling = await SignalingProcess.start([]);
  onTestFinished(() => signaling.stop());
  return signaling.url;
}

async function promote(leader: Notes, ...members: readonly Notes[]): Promise<void> {
  for (const { memberId } of members) await leader.members.promote(memberId, patientCall);
  for (const member of members) await member.barrier(patientCall);
}

const read = async (group: Notes): Promise<readonly string[]> => (await group.read(undefined, patientCall)).value;

/** Lets each member write, and checks that all members then read that command last. */
async function writeAndRead(...members: readonly Notes[]): Promise<void> {
  for (const writer of members) {
    const count = await writer.propose(writer.memberId, patientCall);
    for (const state of await Promise.all(members.map(read))) expect(state.slice(count - 1)).toEqual([writer.memberId]);
  }
}

/** Opens three voters: a current leader, a current follower, and a released one that commits nothing early. */
async function underCurrentLeader(leaderOptions: Options = {}) {
  const leader = await openAsking(await signalingUrl(), { ...manual, ...leaderOptions });
  const follower = await openAsking(leader.group, manual);
  const old = await openReleased(leader.group, { ...manual, earlyCommit: false });
  await promote(leader.group, follower.group, old);
  return { leader, follower, old };
}

describe('the previous release', () => {
  test('leads voters and a guest that ask, and they get offers once a current member succeeds it', async () => {
    const old = await openReleased(await signalingUrl(), manual);
    const one = await openAsking(old, manual);
    const other = await openAsking(old, manual);
    const guest = await openAsking(old, { ...manual, guest: true });
    await promote(old, one.group, other.group);
    await writeAndRead(old, one.group, other.group, guest.group);
    expect(old.status().member.role).toBe('leader');
    expect([one, other, guest].some(({ early }) => early.offers > 0)).toBe(true);

    old.close();
    await writeAndRead(one.group, other.group, guest.group);
    expect(await read(guest.group)).toHaveLength(7);
    expect(one.early.count + other.early.count).toBeGreaterThan(0);
  });

  test('reads a command that only a current follower knows to be committed', async () => {
    const { leader, follower, old } = await underCurrentLeader();
    // The command takes seconds to reach the released voter, which meanwhile confirms reads: heartbeats overtake it.
    leader.disturb((peer) => (peer === follower.linkId ? { delayMs: 600 } : { bytesPerSecond: 10_000 }));
    const command = 'x'.repeat(40_000);
    await follower.group.propose(command, patientCall);
    expect([leader.group.state.length, old.state.length]).toEqual([0, 0]);
    expect((await read(old)).map(({ length }) => length)).toEqual([command.length]);
  });

  test('succeeds a current leader, and keeps the command that a follower has committed early', async () => {
    // With this timeout, the leader steps down only after seconds without acknowledgements.
    const { leader, follower, old } = await underCurrentLeader({
      timing: { heartbeatIntervalMs: 100, electionTimeoutMs: 5000 },
    });
    leader.disturb(() => ({ isReceivingCut: true }));
    leader.group.propose('early').catch(() => undefined);
    await expect.poll(() => follower.group.state, patiently).toEqual(['early']);
    // With the longer log, only the released voter can win.
    leader.disturb((peer) => ({ isReceivingCut: true, isSendingCut: peer === follower.linkId }));
    leader.group.propose('later').catch(() => undefined);
    const { lastIndex } = follower.group.status().member;
    await expect.poll(() => old.status().member.lastIndex, patiently).toBeGreaterThan(lastIndex);
    leader.disturb(() => ({ isReceivingCut: true, isSendingCut: true }));
    expect([leader.group.state, old.state]).toEqual([[], []]);

    expect(await read(old)).toEqual(['early', 'later']);
    expect(old.status().member.role).toBe('leader');
    await writeAndRead(old, follower.group);
    leader.disturb(() => ({}));
    await writeAndRead(old, follower.group, leader.group);
    expect(await read(leader.group)).toHaveLength(7);
  });

  test('as a server, leads members and a guest that ask', async () => {
    const server = await ServerProcess.startWith(releasedCli, freshDirectory());
    const creator = await openAsking(server.signaling);
    await expect.poll(() => creator.group.status().member.role, patiently).toBe('follower');
    const members = [creator, await openAsking(creator.group), await openAsking(creator.group, { guest: true })];
    await writeAndRead(...members.map(({ group }) => group));
    expect(members.some(({ early }) => early.offers > 0)).toBe(true);
  });

  test('as a server, makes offers to a member with the default options', async () => {
    const server = await ServerProcess.startWith(releasedCli, freshDirectory());
    const { group, early } = await openAsking(server.signaling, { earlyCommit: undefined });
    await expect.poll(() => group.status().member.role, patiently).toBe('follower');
    await writeAndRead(group, await openReleased(group));
    expect(early.offers).toBeGreaterThan(0);
  });

  test("follows today's server, and reads each command that another member has committed early", async () => {
    const server = await ServerProcess.start(freshDirectory());
    const creator = await openAsking(server.signaling, { earlyCommit: undefined });
    await expect.poll(() => creator.group.status().member.role, patiently).toBe('follower');
    const second = await openAsking(creator.group);
    const old = await openReleased(creator.group);
    for (const { disturb } of [creator, second]) disturb(() => ({ delayMs: 100 }));
    await writeAndRead(creator.group, second.group, old);
    for (const { early } of [creator, second]) expect(early.count).toBeGreaterThan(0);
  });
});
