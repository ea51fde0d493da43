/**
 * Measures the frames and CPU time of three hosts that share many idle groups. They run in this process, with real
 * WebRTC links. The baseline is the cost of one group.
 */
import { createSignalingServer } from '../signaling-server/index.ts';
import type { Group } from '../src/group/group.ts';
import type { Host } from '../src/host/host.ts';
import { defineMachine } from '../src/machine/reducer.ts';
import { openNodeHost } from '../src/node/index.ts';
import type { Measure } from './measure.ts';

const machine = defineMachine({
  name: 'rest',
  initial: 0,
  apply: (state, added: number) => ({ state: state + added, result: null }),
});

type AnyGroup = Group<number, number, null>;

const restMs = 10_000;
const patienceMs = 120_000;

const pause = (milliseconds: number): Promise<void> => new Promise((resolve) => setTimeout(resolve, milliseconds));

/** Whether a replica knows its leader, and all three members vote. */
function isSettled(group: AnyGroup): boolean {
  const voters = group.members.list.filter(({ kind }) => kind === 'voter');
  return voters.length === 3 && group.status().member.leader !== null;
}

/** What these hosts have sent over all of their links. */
async function sentBy(groups: readonly AnyGroup[]): Promise<{ readonly frames: number; readonly bytes: number }> {
  const sent = { frames: 0, bytes: 0 };
  for (const group of groups) {
    for (const { link } of (await group.diagnose()).peers) {
      sent.frames += link?.framesSent ?? 0;
      sent.bytes += link?.bytesSent ?? 0;
    }
  }
  return sent;
}

interface Rest {
  readonly framesPerSecond: number;
  readonly kilobytesPerSecond: number;
  /** Processor time in percent of one core. */
  readonly load: number;
  /** The share of the replicas that know a leader, in percent. */
  readonly led: number;
}

async function restOf(hosts: readonly Host[], signaling: string, count: number): Promise<Rest> {
  const [founder, ...others] = hosts;
  const groups: AnyGroup[][] = hosts.map(() => []);
  for (let i = 0; i < count; i++) {
    const first = await founder?.create(machine, signaling);
    if (first === undefined) throw new Error('there are no hosts');
    groups[0]?.push(first);
    const joined = await Promise.all(others.map((host) => host.join(machine, first.invite)));
    joined.forEach((group, at) => groups[at + 1]?.push(group));
  }
  const all = groups.flat();
  const deadline = performance.now() + patienceMs;
  while (performance.now() < deadline && !all.every(isSettled)) await pause(250);
  // Wait for the last reports and voter changes, which are still in flight.
  await pause(3000);
  // Any one group of a host reports all of that host's links.
  const watched = groups.flatMap((opened) => opened.slice(0, 1));
  const before = { at: performance.now(), ...(await sentBy(watched)), cpu: process.cpuUsage() };
  await pause(restMs);
  const { user, system } = process.cpuUsage(before.cpu);
  const seconds = (performance.now() - before.at) / 1000;
  const { frames, bytes } = await sentBy(watched);
  return {
    framesPerSecond: (frames - before.frames) / seconds,
    kilobytesPerSecond: (bytes - before.bytes) / seconds / 1000,
    load: (user + system) / seconds / 10_000,
    led: (100 * all.filter(isSettled).length) / all.length,
  };
}

export const groups: Measure = async (report) => {
  let one: Rest | null = null;
  for (const count of [1, 20, 100]) {
    const signaling = await createSignalingServer({ port: 0 });
    const hosts = await Promise.all([1, 2, 3].map(() => openNodeHost()));
    const rest = await restOf(hosts, signaling.url, count);
    one ??= rest;
    const figure = (name: string, part: keyof Rest, unit: string): void => {
      report({ name: `groups.${count}.${name}`, value: rest[part], floor: one?.[part] ?? rest[part], unit, n: 1 });
    };
    figure('frames', 'framesPerSecond', '1/s');
    figure('bytes', 'kilobytesPerSecond', 'kB/s');
    figure('load', 'load', '% of a core');
    report({ name: `groups.${count}.led`, value: rest.led, unit: '%', n: 3 * count });
    for (const host of hosts) host.close();
    await signaling.close();
  }
};
