/** Tests with which fault the nemesis starts. */
import { expect, test } from 'vitest';
import { openCluster, playNemesis, registers } from '../../../toolkit/testing/index.ts';

async function firstFaults(durationMs: number): Promise<ReadonlySet<string>> {
  const faults: string[] = [];
  for (let seed = 1; seed <= 6; seed++) {
    const group = await openCluster({ machine: registers, seed });
    // The run's time is over at its first pause.
    let now = 0;
    const pause = (): Promise<void> => {
      now = durationMs;
      return group.advance(100);
    };
    const pace = { now: () => now, pause };
    faults.push(...(await playNemesis(group, { seed, durationMs, pace, print: () => undefined })));
    await group.close();
  }
  return new Set(faults);
}

test('the seed chooses where a run under 20 s starts', async () => {
  expect((await firstFaults(19_999)).size).toBeGreaterThan(2);
});

test('a run of 20 s starts with the same leader change for every seed', async () => {
  expect([...(await firstFaults(20_000))]).toEqual(['leader hears no one']);
});
