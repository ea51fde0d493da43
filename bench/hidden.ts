/**
 * Measures the frames that an idle group in three real tabs sends while the tabs are hidden. The baseline is the same
 * group with visible tabs.
 */
import { withTabs } from '../scripts/shared/real-tabs.ts';
import type { KeyValueOutput } from '../toolkit/linearizability/key-value-model.ts';
import type { TabCluster } from '../toolkit/playwright/cluster.ts';
import type { RegisterCommand, Registers } from '../toolkit/simulation/clients/register-machine.ts';
import type { Measure } from './measure.ts';

const restMs = 10_000;
/** The settling time, in which the last reports and voter changes are delivered. */
const settledMs = 8000;

const pause = (milliseconds: number): Promise<void> => new Promise((resolve) => setTimeout(resolve, milliseconds));

async function framesPerSecond(cluster: TabCluster<Registers, RegisterCommand, KeyValueOutput>): Promise<number> {
  const sent = async (): Promise<number> => {
    const counts = cluster.members.map((member) =>
      member.evaluate(async (group) =>
        (await group.diagnose()).peers.reduce((frames, { link }) => frames + (link?.framesSent ?? 0), 0),
      ),
    );
    return (await Promise.all(counts)).reduce((sum, count) => sum + count, 0);
  };
  await pause(settledMs);
  const before = await sent();
  const start = performance.now();
  await pause(restMs);
  return ((await sent()) - before) / ((performance.now() - start) / 1000);
}

export const hidden: Measure = (report) =>
  withTabs({ members: 3 }, async (cluster) => {
    const floor = await framesPerSecond(cluster);
    for (const member of cluster.members) await member.hide();
    report({ name: 'hidden.frames', value: await framesPerSecond(cluster), floor, unit: '1/s', n: 1 });
  });
