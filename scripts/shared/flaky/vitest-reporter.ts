import type { Reporter } from 'vitest/node';
import { flakyLine } from './retry-policy.ts';

/** Prints a `FLAKY` line for each test that passed only on its retry. */
export const flakyReporter: Reporter = {
  onTestRunEnd(modules) {
    const passed = modules.flatMap(({ children }) => [...children.allTests('passed')]);
    for (const test of passed) {
      if (test.diagnostic()?.flaky !== true) continue;
      const [error] = test.result().errors ?? [];
      const name = `${test.module.relativeModuleId} › ${test.fullName}`;
      console.log(flakyLine(name, error?.stack ?? error?.message));
    }
  },
};
