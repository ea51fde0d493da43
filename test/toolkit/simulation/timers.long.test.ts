/**
 * Scheduled commands under random faults.
 *
 * @module-tag full
 */
import { expect, onTestFinished, test, vi } from 'vitest';
import { Schedule } from '../../../src/machine/apply/schedule.ts';
import { DueRequests } from '../../../src/member/commands/due-requests.ts';
import { drawPlan } from '../../../toolkit/simulation/plan.ts';
import { simulate } from '../../../toolkit/simulation/simulate.ts';
import { runWithTimers } from './timers.ts';
import { timers } from '../../machine/timers.ts';
import { cases } from '../../cases.ts';
import { firstSeeds } from '../../pinned-seeds.ts';

test.each(firstSeeds(cases(12)))('C10 every timer fires once and never early, with seed %i', (seed) => {
  const { violation, fired } = runWithTimers(drawPlan(seed, { accessControl: seed % 3 === 0 }));
  expect(violation).toBeNull();
  expect(fired).toBeGreaterThan(0);
});

const shortPlan = drawPlan(1, { faults: [], chaosMs: 5000 });

test('the run detects an apply loop that ignores the time', () => {
  const spy = vi.spyOn(Schedule.prototype, 'take').mockImplementation(function (this: Schedule, { version }) {
    const next = this.next(version);
    this.beforeCommand(version);
    return next.kind === 'scheduled' ? next.command : null;
  });
  onTestFinished(() => spy.mockRestore());
  expect(runWithTimers(shortPlan).violation?.message).toContain('a timer fired early');
});

test('the run detects members that request nothing', () => {
  const spy = vi.spyOn(DueRequests.prototype, 'send').mockReturnValue(true);
  onTestFinished(() => spy.mockRestore());
  expect(runWithTimers(shortPlan).violation?.message).toContain('a timer never fires');
});

test("`simulate` applies the scheduled commands of an application's machine", () => {
  let hasRung = false;
  const { violation } = simulate({
    machine: timers,
    seed: 2,
    chaosMs: 5000,
    clients: { command: (random) => ({ id: 'a', inMs: random.below(3000) }) },
    digest: ({ log }) => String(log.length),
    invariant: ({ log }) => {
      hasRung ||= log.at(-1) === 'a rang';
      return null;
    },
  });
  expect([violation, hasRung]).toEqual([null, true]);
});
