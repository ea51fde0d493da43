/**
 * How Vitest and Playwright run the tests that use real time. The gate, a plain `.ci/run`, gives each worker a core,
 * retries such a test once, and reports it. All other runs look for races, with more workers and no retry.
 */
import { stripVTControlCharacters } from 'node:util';

export const isGate: boolean = process.env.TEST_TIER === 'gate';

export const realTimeRetries: number = isGate ? 1 : 0;

/** Describes a test that passed only on its retry. `.ci/run` repeats these lines in its summary. */
export function flakyLine(test: string, firstError = 'no error message'): string {
  const text = stripVTControlCharacters(`${test}: ${firstError}`);
  return `FLAKY ${text.replaceAll(/\s+/g, ' ').slice(0, 1000)}`;
}
