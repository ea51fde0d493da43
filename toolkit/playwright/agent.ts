/** Functions that call the test hook (`pages/hook.ts`) injected into each page. */
import type { Page } from 'playwright';
import { RaftError } from '../../src/errors.ts';
import type { Answer, GroupCalls, OpenedGroup, PageAgent, PageFaults } from './pages/protocol.ts';

/** The page's `globalThis`, which holds the hook under a symbol. The hook is undefined until the page has loaded. */
type Agents = Record<symbol, PageAgent | undefined>;

/**
 * Calls a method of the group in a member's page.
 * @param name the member's name, used in the error message
 * @throws RaftError as the method does; CLOSED with outcome `unknown` if the page closes before it responds
 */
export async function callGroup<Name extends keyof GroupCalls>(
  { name, page }: { readonly name: string; readonly page: Page },
  call: Name,
  ...given: Parameters<GroupCalls[Name]>
): Promise<ReturnType<GroupCalls[Name]>> {
  type Value = ReturnType<GroupCalls[Name]>;
  let answer: Answer<Value>;
  try {
    answer = (await page.evaluate(
      ([method, rest]) =>
        (globalThis as unknown as Agents)[Symbol.for('flotilla.testing')]?.call(method, ...(rest as never)),
      [call, given] as const,
    )) as Answer<Value>;
  } catch (cause) {
    unlessGone(cause);
    throw new RaftError('CLOSED', `the page of member ${name} closed before it responded`, {
      outcome: 'unknown',
      cause,
    });
  }
  if ('value' in answer) return answer.value;
  const { code, message, outcome } = answer.error;
  throw new RaftError(code, message, { outcome });
}

/** Resolves when the page has opened a group. */
export async function untilOpened(page: Page): Promise<OpenedGroup> {
  const opened = await page.evaluate(() => (globalThis as unknown as Agents)[Symbol.for('flotilla.testing')]?.opened());
  if (opened === undefined) throw new Error('the page has no test hook: open it through the `cluster` fixture');
  return opened;
}

/** Sends the active faults to a page. Does nothing if the page has closed or crashed. */
export async function setPageFaults(page: Page, faults: PageFaults): Promise<void> {
  await page
    .evaluate((given) => (globalThis as unknown as Agents)[Symbol.for('flotilla.testing')]?.setFaults(given), faults)
    .catch(unlessGone);
}

/**
 * Reads the page's trace events so far as JSON lines. If the page closes midway, returns the lines already read. The
 * trace is read in chunks, because blocking a leader's page would stall the whole group.
 */
export async function readTrace(page: Page): Promise<readonly string[]> {
  const lines: string[] = [];
  let next = 0;
  let end = Number.POSITIVE_INFINITY;
  while (next < end) {
    const part = await page
      .evaluate((from) => (globalThis as unknown as Agents)[Symbol.for('flotilla.testing')]?.traceFrom(from), next)
      .catch(unlessGone);
    if (part === undefined) break;
    lines.push(...part.lines);
    ({ next } = part);
    end = Math.min(end, part.total);
  }
  return lines;
}

/** Rethrows a Playwright error, unless it means that the page has closed, crashed or navigated. */
function unlessGone(error: unknown): void {
  if (!/has been closed|Target (closed|crashed)|Page crashed|context was destroyed|navigation/i.test(String(error))) {
    throw error;
  }
}
