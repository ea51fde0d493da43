/** Runs an acceptance suite in a page, and returns a line for each case that begins with `ok` or `FAILED`. */
import type { AcceptanceCase } from '../../toolkit/testing/acceptance.ts';

export async function runCases(cases: Iterable<AcceptanceCase>): Promise<string[]> {
  const results: string[] = [];
  for (const accepted of cases) {
    try {
      await accepted.run();
      results.push(`ok ${accepted.name}`);
    } catch (error) {
      results.push(`FAILED ${accepted.name}: ${String(error)}`);
    }
  }
  return results;
}
