/** Plays the random schedule of a seed, and explains a failure. */
import type { Message } from '../../../src/core/types.ts';
import { story } from '../cluster.ts';
import { type Broken, Run, type Step } from './run.ts';
import { drawSetup, Scheduler } from './scheduler.ts';

export interface Outcome {
  readonly run: Run;
  /** The steps before the recovery. */
  readonly steps: readonly Step[];
  /** The error of the failed check; null if the schedule passed. */
  readonly error: Error | null;
}

function errorOf(play: () => void): Error | null {
  try {
    play();
    return null;
  } catch (error) {
    return error instanceof Error ? error : new Error(String(error));
  }
}

export function playSeed(seed: number, broken: Broken = {}): Outcome {
  const run = new Run(drawSetup(seed), broken);
  const scheduler = new Scheduler(run, seed);
  const error = errorOf(() => {
    scheduler.playAll();
    run.recover();
  });
  return { run, steps: scheduler.steps, error };
}

/** Returns the property that an error reports, without the details that shrinking changes. */
const propertyOf = (error: Error | null): string | undefined => error?.message.split(':')[0]?.replaceAll(/\d+/g, '');

/** Deletes ever shorter spans of steps, as long as the schedule still fails. */
function shrink(steps: readonly Step[], fails: (steps: readonly Step[]) => boolean): readonly Step[] {
  let shortest = steps;
  for (let span = Math.ceil(steps.length / 2); span >= 1; span = Math.floor(span / 2)) {
    for (let start = shortest.length - span; start >= 0; start -= Math.ceil(span / 2)) {
      const shorter = shortest.filter((_, i) => i < start || i >= start + span);
      if (shorter.length < shortest.length && fails(shorter)) shortest = shorter;
    }
  }
  return shortest.length < steps.length ? shrink(shortest, fails) : shortest;
}

const fieldsOf = (fields: object): string =>
  JSON.stringify(fields, (_, value: unknown) => (value === Infinity ? 'all' : value))
    .slice(1, -1)
    .replaceAll('"', '')
    .replaceAll(',', ' ');

function describeMessage(message: Message): string {
  const numbers = Object.entries(message).filter(([, value]) => typeof value === 'number' || value === true);
  const entries = 'entries' in message ? ` entries:[${story(message.entries)}]` : '';
  return `${message.kind} from ${message.from} ${fieldsOf(Object.fromEntries(numbers))}${entries}`;
}

function describeStep(run: Run, step: Step): string {
  const { kind, member, ...fields } = step;
  const message = 'from' in step ? run.messageOf(step) : undefined;
  return `${member}: ${kind} ${message === undefined ? fieldsOf(fields) : describeMessage(message)}`.trim();
}

/** Plays steps, and adds a line for each to `lines`, with the state in which it leaves its member. */
function playDescribed(run: Run, steps: readonly Step[], lines: string[]): void {
  for (const step of steps) {
    lines.push(describeStep(run, step));
    run.play(step);
    const { role, term, commit, durableIndex, lastIndex } = run.cluster.member(step.member).raft;
    lines.push(`${lines.pop()} -> ${role} of ${term}, commit ${commit}, stored ${durableIndex} of ${lastIndex}`);
  }
}

/** Returns the report of a failed seed: the error, how to run the seed again, and its shrunk schedule. */
export function explain(seed: number, { run: failed, steps, error }: Outcome, broken: Broken = {}): string {
  const setup = drawSetup(seed);
  const fails = (candidate: readonly Step[], recovers: boolean): boolean => {
    const run = new Run(setup, broken);
    const found = errorOf(() => {
      for (const step of candidate) run.play(step);
      if (recovers) run.recover();
    });
    return propertyOf(found) === propertyOf(error);
  };
  // A safety violation is shown with all of its steps. Only a failure to recover needs the recovery itself.
  const recovers = !fails(failed.played, false);
  const whole = recovers ? steps : failed.played;
  const shortest = shrink(whole, (fewer) => fails(fewer, recovers));
  const lines: string[] = [];
  const shrunkError = errorOf(() => {
    const run = new Run(setup, broken);
    playDescribed(run, shortest, lines);
    lines.push('all faults end');
    run.recover();
  });
  return [
    `Seed ${seed} fails: ${error?.message}`,
    `Run it again: CHAOS_SEED=${seed} CHAOS_SCHEDULES=1 npx vitest run test/core/chaos.test.ts`,
    `Setup: ${fieldsOf(setup)}`,
    `Schedule, shrunk from ${whole.length} to ${shortest.length} steps:`,
    ...lines.map((line) => `  ${line}`),
    `  ${shrunkError?.message}`,
  ].join('\n');
}
