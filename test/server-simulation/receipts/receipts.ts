/** One run of the plan `receipts`: members whose rules differ take random steps, and meet after each round. */
import type { Circle } from './circle.ts';
import { reunite } from './reunion.ts';
import { circleSteps } from './steps.ts';

const rounds = 2;
const stepsPerRound = 14;

export async function playReceipts(circle: Circle): Promise<void> {
  const { dice, report, scheduler } = circle;
  const founder = await circle.found(dice.pick(['x', 'y']));
  await founder.write([{ isSensitive: false }]);
  for (const engine of ['x', 'y'] as const) await circle.open(await circle.newUser('editor', engine));
  for (let round = 0; round < rounds; round++) {
    for (let taken = 0; taken < stepsPerRound;) {
      const step = dice.weighted(circleSteps);
      if (step === undefined || !(await step.take(circle))) continue;
      taken++;
      report.count(step.name);
      await scheduler.sleep(dice.pick([0, 20, 500, 500, 1200, 3000, 7000]));
    }
    await reunite(circle);
    // Without the others, more results have only their author as a witness.
    for (const sitting of [...circle.sittings]) {
      if (dice.chance(0.5)) continue;
      await sitting.close('leaves');
      await scheduler.sleep(1000);
    }
  }
}
