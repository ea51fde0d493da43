/**
 * Tests the multi-week simulation of `npm run simulate`, and that it detects host rules that are disabled one at a
 * time. Mutants of the cloned-store rules that need fewer users are in
 * `test/features/recovery/copies-chaos.long.test.ts`.
 */
import { expect, test } from 'vitest';
import { hostMutants } from '../../toolkit/server-simulation/host-mutants.ts';
import { playYear } from '../../toolkit/server-simulation/year/year.ts';
import { failureOf, firstSeeds, mutantTest, PinnedSeeds } from '../pinned-seeds.ts';

test('three simulated weeks of cloned laptops, restored disks and deployments end with one group and one state', async () => {
  const report = await playYear({ seed: 1, weeks: 3 });
  expect(report['copied laptops']).toBeGreaterThan(0);
});

test('the simulation does not expect a user who is still waiting for admission to invite the next user', async () => {
  const report = await playYear({ seed: 816_814_985, weeks: 3 });
  expect(report.newcomers).toBeGreaterThan(0);
});

test('the simulation does not expect a user in an unavoidable duplicate group to invite others to the original', async () => {
  const report = await playYear({ seed: 949_311_925, weeks: 3 });
  expect(report['duplicates joined']).toBeGreaterThan(0);
});

test("I6 a member detects that its history has diverged, even if that history is longer than the group's", async () => {
  const report = await playYear({ seed: 1_798_253_075, weeks: 3 });
  expect(report['told COPIED']).toBeGreaterThan(1);
});

const seeds = new PinnedSeeds(import.meta.url);

test.each([
  ['I3 a member keeps running after it detects that its store is a clone', 'copies-go-on'],
  ['C7 members never compare their states', 'states-not-compared'],
  ['N5 only members that joined by room name advertise the group in the room', 'rooms-kept-secret'],
])('%s: the simulation detects this injected bug', mutantTest, (_, name) => {
  const mutant = hostMutants.find((one) => one.name === name) ?? expect.fail();
  return seeds.expectDetected(name, {
    detects: async (seed) => (await failureOf(() => playYear({ seed, weeks: 3, mutant }))) !== '',
    passes: async (seed) => (await failureOf(() => playYear({ seed, weeks: 3 }))) === '',
    candidates: firstSeeds(20),
  });
});
