/** Calls the hook that the kit has put into a page. */
import type { Page } from 'playwright';
import { RaftError } from '../../src/errors.ts';
import type { Answer, GroupCalls, OpenedGroup, PageAgent, PageFaults } from './pages/protocol.ts';

/** The hook as a page sees it; undefined in a page that is not loaded yet. */
type Agents = Record<symbol, PageAgent | undefined>;

/**
 * Calls a method of the group in a page.
 * @param name of the member, for the error
 * @throws RaftError as the method does; CLOSED with the outcome `unknown` when the page is gone before its answer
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

/** Does nothing in a page that is gone. */
export async function setPageFaults(page: Page, faults: PageFaults): Promise<void> {
  await page
    .evaluate((given) => (globalThis as unknown as Agents)[Symbol.for('flotilla.testing')]?.setFaults(given), faults)
    .catch(unlessGone);
}

/**
 * The steps of a member up to now; what was read when its page ends meanwhile. Read in parts, between which the page
 * goes on: a leader that stood still for this would keep the whole group waiting.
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

/** @throws the error, unless it says that the page is gone */
function unlessGone(error: unknown): void {
  if (!/has been closed|Target (closed|crashed)|Page crashed|context was destroyed|navigation/i.test(String(error))) {
    throw error;
  }
}
