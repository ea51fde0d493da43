/**
 * Measures failover time, as the longest gap between two acknowledged writes in one tab, when the leader's tab is
 * closed, crashed, frozen or hidden. Uses real tabs over WebRTC, with the faults of `flotilla/playwright`.
 */
import { withTabs } from '../scripts/shared/real-tabs.ts';
import type { KeyValueOutput } from '../toolkit/linearizability/key-value-model.ts';
import type { TabCluster } from '../toolkit/playwright/cluster.ts';
import type { TabMember } from '../toolkit/playwright/member.ts';
import type { RegisterCommand, Registers } from '../toolkit/simulation/clients/register-machine.ts';
import { type Fault, votersAmong } from '../toolkit/testing/cluster.ts';
import { SteadyWriter } from '../toolkit/testing/steady-writer.ts';
import { progress, quantile } from '../scripts/shared/figures.ts';
import type { Measure } from './measure.ts';

type Member = TabMember<Registers, RegisterCommand, KeyValueOutput>;

const ways: Readonly<Record<string, (leader: Member) => Promise<Fault | undefined>>> = {
  closed: (leader) => leader.close().then(() => undefined),
  killed: (leader) => leader.crash().then(() => undefined),
  frozen: (leader) => leader.freeze(),
  hidden: (leader) => leader.hide(),
};

/** The number of writes to wait for after a fault, so that the whole stall is observed. */
const writesAfter = 20;

async function measure(
  cluster: TabCluster<Registers, RegisterCommand, KeyValueOutput>,
  befalls: (leader: Member) => Promise<Fault | undefined>,
): Promise<number> {
  const voters = votersAmong(cluster.members.length);
  await cluster.until(
    'all vote who should',
    ({ member }) =>
      member.members.filter(({ kind, connected, isSelf }) => kind === 'voter' && (connected || isSelf)).length ===
      voters,
  );
  const leader = await cluster.untilLeader();
  const writer = new SteadyWriter({ members: () => cluster.members.filter((member) => member !== leader).slice(0, 1) });
  await writer.untilWritten(10);
  writer.measureAgain();
  const fault = await befalls(leader);
  await writer.untilWritten(writesAfter);
  const { longestPauseMs } = writer;
  await writer.stop();
  await fault?.undo();
  await leader.reopen();
  return longestPauseMs;
}

export const pauses: Measure = async (report, rounds = 20) => {
  for (const count of [2, 3, 5]) {
    await withTabs({ members: count }, async (cluster) => {
      for (const [way, befalls] of Object.entries(ways)) {
        // In a two-member group, the follower must wait until a crashed or frozen leader returns.
        if (count === 2 && ['killed', 'frozen'].includes(way)) continue;
        const samples: number[] = [];
        while (samples.length < rounds) {
          progress(`${count} members, ${way}: ${samples.length} of ${rounds}`);
          samples.push(await measure(cluster, befalls));
        }
        for (const [part, share] of [
          ['p50', 0.5],
          ['max', 1],
        ] as const) {
          report({ name: `pauses.${count}.${way}.${part}`, value: quantile(samples, share), unit: 'ms', n: rounds });
        }
      }
    });
  }
};
