/** Tests the link faults in a group with a server, with and without `serverLinkFaults`. */
import { expect, onTestFinished, test } from 'vitest';
import { seededRandom } from '../../../src/core/random.ts';
import { sceneOf } from '../../../toolkit/testing/faults.ts';
import {
  type ClusterFault,
  clusterFaults,
  openCluster,
  playNemesis,
  registers,
  restore,
  runChaos,
  runScenario,
} from '../../../toolkit/testing/index.ts';
import { fullTier } from '../../cases.ts';
import { collectWarnings } from '../../warnings.ts';

const linkFaults: readonly ClusterFault[] = [
  'leader in the minority',
  'leader in the majority',
  'bridge',
  'leader hears no one',
  'leader is not heard',
  'slow links',
  'lossy links',
];

const put = (id: number) => ({ id, key: 'x', input: { operation: 'put', value: id } }) as const;

async function open(options: { server?: boolean; serverLinkFaults?: boolean; members?: number }) {
  const group = await openCluster({ machine: registers, ...options });
  onTestFinished(() => group.close());
  return { group, pace: { now: () => group.now(), pause: (ms: number) => group.advance(ms) } };
}

test.each([
  { members: 2, expected: linkFaults },
  { members: 3, expected: linkFaults },
  { members: 3, serverLinkFaults: false, expected: [] },
])('link faults delay commands by default: $members, $serverLinkFaults', async ({ expected, ...options }) => {
  const { group } = await open({ server: true, ...options });
  const delaying = new Set<ClusterFault>();
  let id = 0;
  await group.advance(5000);
  for (const fault of linkFaults) {
    await clusterFaults[fault](await sceneOf(group, seededRandom(1)));
    for (let round = 0; round < 8 && !delaying.has(fault); round++) {
      const calls = group.members.map((member) => member.propose(put(++id), { timeoutMs: 100 }));
      await Promise.all(calls.map((call) => call.catch(() => delaying.add(fault))));
    }
    await restore(group);
    await group.advance(1000);
  }
  expect([...delaying]).toEqual(expected);
});

test('the targeted leader changes reach the server, and the option changes nothing without one', fullTier, async () => {
  async function played(options: Parameters<typeof open>[0]): Promise<string> {
    const { group, pace } = await open(options);
    const lines: string[] = [];
    const pause = async (ms: number): Promise<void> => {
      lines.push(await group.describe());
      await pace.pause(ms);
    };
    await playNemesis(group, {
      seed: 1,
      durationMs: 20_000,
      pace: { ...pace, pause },
      print: (line) => lines.push(line),
    });
    return lines.join('\n');
  }
  const hosted = await played({ server: true });
  expect(hosted).toMatch(/cut a → server.*slow server ↔ a by 300 ms/s);
  const direct = await played({});
  expect(await played({ serverLinkFaults: false })).toBe(direct);
  expect(hosted + direct).not.toContain('could not matter');
});

test('with `false`, a run names the faults that could not matter', fullTier, async () => {
  const warnings = collectWarnings();
  const { group } = await open({ server: true, serverLinkFaults: false });
  const printed: string[] = [];
  const { leftOut } = await runChaos(group, {
    machine: registers,
    seed: 1,
    durationMs: 1,
    faults: ['slow links'],
    act: ({ member, id }) => member.propose(put(id)),
    print: (line) => printed.push(line),
  });
  const note = /1 of 1 faults could not matter \(slow links\).*`serverLinkFaults: false`/;
  expect(leftOut.at(-1)).toMatch(note);
  expect(printed.filter((line) => note.test(line))).toHaveLength(1);

  for (const fault of ['slow links', 'leader hidden'] as const) {
    const fresh = await open({ server: true, serverLinkFaults: false });
    await runScenario(fresh.group, { fault, activity: 'idle' }, { pace: fresh.pace, faultMs: 100 });
  }
  expect(warnings).toEqual([expect.stringMatching(note)]);
});

test('refuses an option that is no boolean', async () => {
  await expect(open({ serverLinkFaults: 'yes' as never })).rejects.toThrow('serverLinkFaults');
});

test.each(linkFaults)('a hosted group stays linearizable: %s', fullTier, async (fault) => {
  const { group, pace } = await open({ server: true });
  const { operations } = await runScenario(group, { fault, activity: 'changing members' }, { pace });
  expect(operations).toBeGreaterThan(0);
});
