import type { Reporter, TestCase } from 'playwright/types/testReporter';
import { flakyLine } from './retry-policy.ts';

/** Prints a `FLAKY` line for each test that passed only on its retry. Playwright requires a default export. */
export default class FlakyReporter implements Reporter {
  readonly #lines: string[] = [];

  onTestEnd(test: TestCase): void {
    if (test.outcome() !== 'flaky') return;
    const error = test.results[0]?.error;
    const name = test.titlePath().filter(Boolean).join(' › ');
    this.#lines.push(flakyLine(name, error?.stack ?? error?.message));
  }

  onEnd(): void {
    for (const line of this.#lines) console.log(line);
  }
}
