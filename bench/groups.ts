/**
 * Measures the frames and CPU time of three hosts that share many idle groups. They run in this process, with real
 * WebRTC links. The baseline is the cost of one group.
 */
import { createSignalingServer } from '../signaling-server/index.ts';
import type { Group } from '../src/group/group.ts';
import type { Host } from '../src/host/host.ts';
import { defineMachine } from '../src/machine/define/reducer.ts';
import { openNodeHost } from '../src/node/index.ts';
import type { Measure } from './measure.ts';
import { step, until, wait } from './watchdog.ts';

const machine = defineMachine({
  name: 'rest',
  initial: 0,
  apply: (state, added: number) => ({ state: state + added, result: null }),
});

type AnyGroup = Group<number, number, null>;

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
}

async function restOf(hosts: readonly Host[], signaling: string, count: number, isSmallest: boolean): Promise<Rest> {
  const [founder, ...others] = hosts;
  const groups: AnyGroup[][] = hosts.map(() => []);
  for (let i = 0; i < count; i++) {
    step(`three hosts to open group ${i + 1} of ${count}`);
    const first = await founder?.create(machine, signaling);
    if (first === undefined) throw new Error('there are no hosts');
    groups[0]?.push(first);
    const joined = await Promise.all(others.map((host) => host.join(machine, first.invite)));
    joined.forEach((group, at) => groups[at + 1]?.push(group));
  }
  const all = groups.flat();
  await until('every group to have a leader and three voters', () => all.every(isSettled), 250);
  await wait('the last reports and voter changes', isSmallest ? 0 : 3000);
  // Any one group of a host reports all of that host's links.
  const watched = groups.flatMap((opened) => opened.slice(0, 1));
  const before = { at: performance.now(), ...(await sentBy(watched)), cpu: process.cpuUsage() };
  await wait('the end of the measurement', isSmallest ? 200 : 10_000);
  const { user, system } = process.cpuUsage(before.cpu);
  const seconds = (performance.now() - before.at) / 1000;
  const { frames, bytes } = await sentBy(watched);
  return {
    framesPerSecond: (frames - before.frames) / seconds,
    kilobytesPerSecond: (bytes - before.bytes) / seconds / 1000,
    load: (user + system) / seconds / 10_000,
  };
}

export const groups: Measure = async (report, { isSmallest }) => {
  let one: Rest | null = null;
  for (const count of isSmallest ? [1] : [1, 20, 100]) {
    const signaling = await createSignalingServer({ port: 0 });
    const hosts = await Promise.all([1, 2, 3].map(() => openNodeHost({ storage: 'memory' })));
    const rest = await restOf(hosts, signaling.url, count, isSmallest);
    one ??= rest;
    const figure = (name: string, part: keyof Rest, unit: string): void => {
      report({ name: `groups.${count}.${name}`, value: rest[part], floor: one?.[part] ?? rest[part], unit, n: 1 });
    };
    figure('frames', 'framesPerSecond', '1/s');
    figure('bytes', 'kilobytesPerSecond', 'kB/s');
    figure('load', 'load', '% of a core');
    for (const host of hosts) host.close();
    await signaling.close();
  }
};
