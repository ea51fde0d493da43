/** Counts what a list takes from Cloudflare's daily quotas, in a `hostingWorker` with the default options. */
import { setTimeout as pause } from 'node:timers/promises';
import { signalingOf } from '../src/identity/invite.ts';
import { countingPage } from '../test/server/edge/counting-page.ts';
import { list } from '../test/server/edge/machines.ts';
import { Meter } from './edge-cost.ts';
import type { Measure } from './measure.ts';
import { startWorker } from './start-worker.ts';
import { atEnd, until, wait } from './watchdog.ts';

const commandsPerVisit = 3;
const mouseEventMs = 16;

const config = {
  durable_objects: { bindings: [{ name: 'SIGNALING', class_name: 'HostingObject' }] },
  migrations: [{ tag: 'v1', new_sqlite_classes: ['HostingObject'] }],
};

export const hostingCost: Measure = async (report, { rounds = 1, isSmallest }) => {
  const minuteMs = isSmallest ? 300 : 60_000;
  const uploadGapMs = 0.55 * minuteMs;

  /** Starts a Worker with one list, so that the scenarios can run at the same time. */
  async function startList() {
    const workerd = await startWorker({ entry: 'bench/metered-worker.ts', config });
    const meter = new Meter(workerd, report, 'hosting-cost');
    const { host } = await countingPage();
    atEnd(() => host.close());
    const group = await host.create(list, signalingOf(await workerd.address('/signaling')));
    await until('the server to lead', () => ![null, group.memberId].includes(group.status().member.leader));
    await group.propose('item');
    return { meter, host, group };
  }

  async function measureVisit(): Promise<void> {
    const { meter, host, group } = await startList();
    const { invite } = group;
    group.close();
    await meter.asleep();
    await meter.count('visit', rounds, async () => {
      // A page with a relative `server` requests the key on each visit.
      await meter.workerd.address('/signaling');
      const reopened = await host.join(list, invite);
      for (let i = 0; i < commandsPerVisit; i++) {
        await Promise.all([reopened.propose('item'), pause(minuteMs / commandsPerVisit)]);
      }
      reopened.close();
      await meter.asleep();
    });
  }

  async function measureOpenPage(): Promise<void> {
    const { meter, group } = await startList();
    await meter.count('command', isSmallest ? 2 : 100, () => Promise.all([group.propose('item'), pause(100)]));
    // A group sends fewer heartbeats after a minute without use.
    await wait('the group to rest', minuteMs);
    await meter.count('idle-minute', rounds, () => pause(minuteMs));
  }

  /** The page uploads its state 10 s after a command. The counts include the idle traffic of the pause. */
  async function measureUpload(): Promise<void> {
    const { meter, group } = await startList();
    // The first upload has no earlier snapshot to delete, and a store retains two.
    for (let upload = 0; upload < 2; upload++) await Promise.all([group.propose('item'), pause(uploadGapMs)]);
    await meter.count('command-and-upload', rounds, () => Promise.all([group.propose('item'), pause(uploadGapMs)]));
  }

  /** These pages have no WebRTC, so the Worker relays the cursor. The counts include the idle traffic of all pages. */
  async function measureCursor(pages: number): Promise<void> {
    const { meter, group } = await startList();
    for (let page = 1; page < pages; page++) {
      const { host } = await countingPage();
      atEnd(() => host.close());
      const viewer = await host.join(list, group.invite);
      await viewer.barrier();
      viewer.presence.set({ x: 0, y: 0 });
    }
    await wait('the group to rest', minuteMs);
    await meter.count(`cursor-minute.${pages}-tabs`, rounds, async () => {
      const mouse = setInterval(() => group.presence.set({ x: Math.random(), y: Math.random() }), mouseEventMs);
      await pause(minuteMs);
      clearInterval(mouse);
    });
  }

  await Promise.all([measureVisit(), measureOpenPage(), measureUpload(), measureCursor(2), measureCursor(10)]);
};
