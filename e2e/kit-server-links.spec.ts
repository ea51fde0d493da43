/** Tests `serverLinkFaults` in real tabs. */
import { seededRandom } from '../src/core/random.ts';
import { clusterFaults, restore, sceneOf } from '../toolkit/testing/faults.ts';
import { expect, test } from './fixtures.ts';

test('link faults reach the server of a hosted group, which then recovers @long', async ({ cluster }) => {
  await expect(cluster({ serverLinkFaults: 'yes' as never })).rejects.toThrow('serverLinkFaults');
  const group = await cluster({ members: 2, server: true });
  let id = 0;
  const writeEverywhere = (timeoutMs: number): Promise<unknown> =>
    Promise.all(
      group.members.map((member) =>
        member.propose({ id: ++id, key: 'x', input: { operation: 'put', value: id } }, { timeoutMs }),
      ),
    );

  const blocking = [
    'leader in the minority',
    'leader in the majority',
    'leader hears no one',
    'leader is not heard',
  ] as const;
  for (const fault of blocking) {
    await clusterFaults[fault](await sceneOf(group, seededRandom(1)));
    await expect(writeEverywhere(2000), fault).rejects.toMatchObject({ name: 'RaftError' });
    await restore(group);
    await writeEverywhere(group.timeoutMs);
  }
  for (const fault of ['bridge', 'slow links', 'lossy links'] as const) {
    await clusterFaults[fault](await sceneOf(group, seededRandom(1)));
    expect(await group.describe(), fault).toMatch(/active fault: .*server/);
    await writeEverywhere(group.timeoutMs);
    await restore(group);
  }
});
