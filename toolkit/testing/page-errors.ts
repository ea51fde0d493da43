/** Lets a chaos run report the uncaught errors that `flotilla/playwright` has collected. */

interface CollectedErrors {
  readonly failsTest: boolean;
  takeSummary(): string | null;
}

/**
 * Prints the summary of a cluster's page errors. A cluster in memory has none: its errors reach the test runner.
 * @throws Error with the summary instead, if the cluster has `failOnPageErrors`
 */
export function checkPageErrors(cluster: object, print: (line: string) => void): void {
  const { pageErrors } = cluster as { readonly pageErrors?: CollectedErrors };
  if (pageErrors === undefined) return;
  const summary = pageErrors.takeSummary();
  if (summary === null) return;
  if (pageErrors.failsTest) throw new Error(summary);
  print(summary);
}
