/**
 * Controls how the kit appears in Playwright's report and trace. Playwright has no public API for this, so each
 * function falls back to Playwright's default behaviour if the internal member that it uses is missing.
 */
import type { Page } from 'playwright';
import type { TestInfo } from 'playwright/test';

type CallOptions = { readonly internal: true } | { readonly title: string };

interface Wrapping {
  _wrapApiCall?<Value>(call: () => Promise<Value>, options: CallOptions): Promise<Value>;
}

/** Gives the Playwright calls of `call` a title in the report, or omits them if `title` is null. */
export function reportedAs<Value>(page: Page, title: string | null, call: () => Promise<Value>): Promise<Value> {
  return (page as Wrapping)._wrapApiCall?.(call, title === null ? { internal: true } : { title }) ?? call();
}

/** Excludes a page from Playwright's own screenshots of this test, which are all named "screenshot". */
export function skipDefaultScreenshot(page: Page, testInfo: TestInfo): void {
  const { _uniqueSymbol: isCaptured } = testInfo as { readonly _uniqueSymbol?: symbol };
  if (isCaptured !== undefined) Object.assign(page, { [isCaptured]: true });
}
