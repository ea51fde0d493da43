/**
 * Tests the multi-week simulation of `npm run simulate`, and that it detects host rules that are disabled one at a
 * time. Mutants of the cloned-store rules that need fewer users are in
 * `test/features/recovery/copies-chaos.long.test.ts`.
 *
 * @module-tag full
 */
import { afterAll, expect, test } from 'vitest';
import type { RunResult } from '../report.ts';
import { firstSeeds, mutantTest, PinnedSeeds } from '../../pinned-seeds.ts';
import { startSimulationWorker } from './simulation-worker.ts';

const worker = await startSimulationWorker();
afterAll(() => worker.close());

const play = (seed: number, mutant?: string): Promise<RunResult> => worker.runYear({ seed, weeks: 3, mutant });

test('three simulated weeks of cloned laptops, restored disks and deployments end with one group and one state', async () => {
  const { violation, counts } = await play(33);
  expect(violation).toBeNull();
  expect(counts['copied laptops']).toBeGreaterThan(0);
});

test('a seed repeats exactly', async () => {
  const { hash } = await play(47);
  expect((await play(47)).hash).toBe(hash);
});

test('the simulation does not expect a user who is still waiting for admission to invite the next user', async () => {
  const { violation, counts } = await play(291);
  expect(violation).toBeNull();
  expect(counts['inviters not yet admitted']).toBeGreaterThan(0);
});

test('the simulation does not expect a user in an unavoidable duplicate group to invite others to the original', async () => {
  const { violation, counts } = await play(244);
  expect(violation).toBeNull();
  expect(counts['duplicates joined']).toBeGreaterThan(0);
});

test('`acceptReplay` resolves if the store proves to be a clone during the call, and its successor ends the halt', async () => {
  const { violation, story } = await play(1_527_649);
  expect(violation).toBeNull();
  expect(story.join('\n')).toMatch(/copied laptops: laptop 4[^]*replays accepted: laptop 4/);
});

test('members whose history has diverged from that of the group tell their users, and rejoin', async () => {
  // Few seeds diverge, and this one does only with the timing of WebRTC offers that wait for a response.
  const recorded = await startSimulationWorker({
    name: 'late-offers',
    bug: 'no WebRTC offer is sent behind the reply to a greeting',
    breaks: [],
    focus: null,
    edits: [{ file: 'src/transport/mesh/early-offers.ts', right: 'const maxSlots = 4;', wrong: 'const maxSlots = 0;' }],
  });
  const { violation, counts } = await recorded.runYear({ seed: 128, weeks: 3 }).finally(() => recorded.close());
  expect(violation).toBeNull();
  expect(counts['told COPIED']).toBeGreaterThan(1);
});

const seeds = new PinnedSeeds(import.meta.url);

test.each([
  ['I3 a member keeps running after it detects that its store is a clone', 'copies-go-on'],
  ['C7 members never compare their states', 'states-not-compared'],
  ['N5 only members that joined by room name advertise the group in the room', 'rooms-kept-secret'],
])('%s: the simulation detects this injected bug', mutantTest, (_, name) => {
  return seeds.expectDetected(name, {
    detects: async (seed) => (await play(seed, name)).violation !== null,
    passes: async (seed) => (await play(seed)).violation === null,
    candidates: firstSeeds(20),
  });
});
