/** The faults of clocks. */
import type { FaultActions } from './fault-context.ts';

const yearMs = 365 * 86_400_000;

export const clockFaults: FaultActions = {
  'clock-skew': (context) => {
    const process = context.pick();
    process?.clock.setRate(0.9 + context.choose(201) / 1000);
    context.later(() => process?.clock.setRate(1));
    return process;
  },
  'clock-step': (context) => {
    const process = context.pick();
    if (process !== null) process.clock.wallOffset += (context.choose(201) - 100) * yearMs;
    return process;
  },
  'clock-frozen': (context) => {
    const process = context.pick();
    process?.clock.setRate(0);
    context.later(() => process?.clock.setRate(1));
    return process;
  },
  'clock-coarse': (context) => {
    const process = context.pick();
    process?.clock.setResolution([0.005, 0.1, 1, 16, 50][context.choose(5)] ?? 1);
    context.later(() => process?.clock.setResolution(0.001));
    return process;
  },
};
