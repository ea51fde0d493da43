/** Chooses the steps between two checkpoints. */
import { focuses } from './focus.ts';
import type { Site } from './site.ts';
import type { Stage } from './stage.ts';
import { stepNamed, stepsOf } from './steps/all.ts';
import type { Step } from './steps/step.ts';

const maxTries = 1000;

export class Workload {
  readonly #stage: Stage;
  /** Each run leaves out about half of the kinds, so that the remaining ones meet more often. */
  readonly #kinds: readonly Step[];

  constructor(stage: Stage) {
    this.#stage = stage;
    this.#kinds = stepsOf(stage.plan).filter(({ isInEveryRun = false }) => isInEveryRun || stage.dice.chance(0.55));
  }

  /** With a focus, a round ends with one of its sequences, so that the checkpoint meets what that has left behind. */
  async playRound(): Promise<void> {
    const { dice, plan, focus, sites } = this.#stage;
    if (focus === null) return this.#takeRandom(plan.stepsPerRound);
    for (let left = dice.between(plan.minSequences, plan.minSequences + 1); left > 0; left--) {
      await this.#takeRandom(dice.between(0, 4));
      const site = dice.pick(sites);
      for (const name of dice.pick(focuses[focus].sequences) ?? []) {
        if (dice.chance(0.1)) await this.#takeRandom(1);
        const step = stepNamed(name);
        if (site !== undefined && dice.chance(0.95) && stepsOf(plan).includes(step)) await this.#take(step, site);
      }
    }
  }

  async #takeRandom(count: number): Promise<void> {
    const { dice, sites } = this.#stage;
    for (let taken = 0, tries = 0; taken < count && tries < maxTries; tries++) {
      const step = dice.weighted(this.#kinds);
      const site = dice.pick(sites);
      if (step !== undefined && site !== undefined && (await this.#take(step, site))) taken++;
    }
  }

  async #take(step: Step, site: Site): Promise<boolean> {
    const { scheduler, report, dice } = this.#stage;
    if (!(await step.take(this.#stage, site))) return false;
    report.count(step.name);
    await scheduler.sleep(dice.duration(20, 3000));
    return true;
  }
}
