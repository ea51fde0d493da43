/**
 * Hosts whose signaling server is unreachable or refuses them report the reason, and connect once there is capacity.
 */
import { type AddressInfo, createServer } from 'node:net';
import { expect, onTestFinished, test } from 'vitest';
import { createSignalingServer, type SignalingServerOptions } from '../../signaling-server/index.ts';
import type { GroupStatus, Waiting } from '../../src/group/status.ts';
import { joinGroup, openNodeHost, openRoom } from '../../src/node/index.ts';
import { list, type List } from '../host/tabs.ts';

async function startServer(options: Partial<SignalingServerOptions>): Promise<string> {
  const server = await createSignalingServer({ port: 0, ...options });
  onTestFinished(() => server.close());
  return server.url;
}

function opened(group: List): List {
  onTestFinished(() => group.close());
  return group;
}

function until(group: List, holds: (status: GroupStatus) => boolean): Promise<void> {
  return new Promise((resolve) => {
    const look = (): void => {
      if (holds(group.status())) resolve();
    };
    group.on('status', look);
    look();
  });
}

/** Creates a single-member group, and waits until it is connected to the signaling server. */
async function found(signaling: string): Promise<List> {
  const group = opened(await (await openNodeHost({ storage: 'memory' })).create(list, signaling));
  await until(group, (status) => status.signaling === 'connected');
  return group;
}

test('openRoom reports immediately that it is waiting when the signaling server is unresponsive or unreachable', async () => {
  const silent = createServer(() => undefined);
  await new Promise<void>((resolve) => silent.listen(0, '127.0.0.1', resolve));
  const { port } = silent.address() as AddressInfo;
  const ending = new AbortController();
  for (const signaling of [`ws://127.0.0.1:${port}`, 'ws://127.0.0.1:9']) {
    const told: Waiting[] = [];
    const waiting = (why: Waiting): void => void told.push(why);
    openRoom({ machine: list, storage: 'memory', name: 'a room', signaling, waiting, signal: ending.signal }).catch(
      () => undefined,
    );
    expect(told).toEqual([]);
    await Promise.resolve();
    const reason = 'connecting to the server';
    expect(told).toEqual([{ present: 1, signaling: 'connecting', reason }]);
  }
  ending.abort();
  silent.close();
});

const kept = 'waiting for the server: ';

test('a full signaling topic is reported in status() and diagnose()', async () => {
  const signaling = await startServer({ maxPeersPerTopic: 1 });
  const first = await found(signaling);
  const second = opened(await joinGroup({ machine: list, storage: 'memory', invite: first.invite, immediate: true }));
  await until(second, ({ signalingProblem }) => signalingProblem !== undefined);
  const signalingProblem = `${kept}this group is full`;
  expect(second.status()).toMatchObject({ signaling: 'connecting', signalingProblem, noLeader: signalingProblem });
  expect(second.status().cause).toEqual({ kind: 'server-refused', reason: 'topic-full' });
  expect(await second.diagnose()).toMatchObject({ signaling: 'connecting', signalingProblem });
});

test('a connection limit is reported by groups and waiting rooms, and clears when a connection is freed', async () => {
  const signaling = await startServer({ maxConnectionsPerAddress: 1 });
  const first = await found(signaling);
  const signalingProblem = `${kept}too many people are connected from your network`;
  const second = opened(await joinGroup({ machine: list, storage: 'memory', invite: first.invite, immediate: true }));
  await until(second, (status) => status.signalingProblem === signalingProblem);
  const ending = new AbortController();
  const told = await new Promise<Waiting>((resolve) => {
    const waiting = (state: Waiting): void => {
      if (state.signalingProblem !== undefined) resolve(state);
    };
    openRoom({ machine: list, storage: 'memory', name: 'a room', signaling, waiting, signal: ending.signal }).catch(
      () => undefined,
    );
  });
  ending.abort();
  expect(told).toEqual({ present: 1, signaling: 'connecting', signalingProblem, reason: signalingProblem });
  first.close();
  await until(second, (status) => status.signaling === 'connected');
  expect(second.status().signalingProblem).toBeUndefined();
  expect(await second.diagnose()).not.toHaveProperty('signalingProblem');
});
