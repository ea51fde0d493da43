/** Tests the readable report (`Story`) of a violation that the simulator has found. */
import { expect, test } from 'vitest';
import type { Violation } from '../../../toolkit/simulation/checkers/violation.ts';
import { drawPlan, type Plan } from '../../../toolkit/simulation/plan.ts';
import { shrinkPlan } from '../../../toolkit/simulation/report/shrink.ts';
import { Story } from '../../../toolkit/simulation/report/story.ts';
import { runPlan } from '../../../toolkit/simulation/run.ts';
import { firstSeeds, mutantTest, PinnedSeeds } from '../../pinned-seeds.ts';

const seeds = new PinnedSeeds(import.meta.url);

test('a detected violation is shrunk and explained in at most 50 lines', mutantTest, async () => {
  const mutant = { name: 'two-votes', breaks: '', bug: '', rules: { mayVoteInTerm: () => true } };
  const run = (plan: Plan): Violation | null => runPlan(plan, { mutant }).violation;
  const planOf = (seed: number): Plan => drawPlan(seed, { chaosMs: 8_000, clients: 2 });
  await seeds.expectDetected(mutant.name, {
    detects: (seed) => run(planOf(seed)) !== null,
    passes: (seed) => runPlan(planOf(seed)).violation === null,
    candidates: firstSeeds(50),
  });
  const plan = planOf(seeds.values[0] ?? expect.fail());
  const shrunk = shrinkPlan(plan, run, { maxRuns: 50 });
  expect(shrunk?.plan.faults.length).toBeLessThanOrEqual(plan.faults.length);
  expect(shrunk?.violation.step).toBeLessThanOrEqual(run(plan)?.step ?? 0);
  const story = new Story();
  const { violation } = runPlan(shrunk?.plan ?? plan, { mutant, listener: story.listener, narrator: story.narrator });
  expect(violation).toEqual(shrunk?.violation);
  const lines = story.tell(violation);
  expect(lines.length).toBeLessThanOrEqual(50);
  expect(lines.at(-1)).toContain(violation?.invariant);
  expect(lines.join('\n')).toContain('campaigns for term 1');
});
