/** Functions that call the test hook (`pages/hook.ts`) injected into each page. */
import type { Frame } from 'playwright';
import { RaftError } from '../../src/errors.ts';
import type { MemberTrace } from './member-trace.ts';
import type { PageGroup } from './page-groups.ts';
import type { Answer, GroupCalls, PageAgent, PageFaults } from './pages/protocol.ts';
import { packTables, unpackTables } from './pages/table-transfer.ts';
import { reportedAs } from './reporting.ts';

/** The page's `globalThis`, which holds the hook under a symbol. The hook is undefined until the page has loaded. */
type Agents = Record<symbol, PageAgent | undefined>;

/** The calls that waits poll. They are omitted from the report, where they would bury the test's own steps. */
const polledCalls: ReadonlySet<keyof GroupCalls> = new Set(['status', 'view', 'logExcerpt']);

/**
 * Calls a method of the group in a member's page.
 * @param name the member's name, used in the error message
 * @throws RaftError as the method does; CLOSED with outcome `unknown` if the page closes before it responds
 */
export async function callGroup<Name extends keyof GroupCalls>(
  name: string,
  { frame, id }: PageGroup,
  call: Name,
  ...given: Parameters<GroupCalls[Name]>
): Promise<ReturnType<GroupCalls[Name]>> {
  type Value = ReturnType<GroupCalls[Name]>;
  let answer: Answer<Value>;
  try {
    const title = polledCalls.has(call) ? null : `${name}.${call === 'run' ? 'evaluate' : call}`;
    answer = (await reportedAs(frame.page(), title, () =>
      frame.evaluate(
        ([group, method, rest]) =>
          (globalThis as unknown as Agents)[Symbol.for('flotilla.testing')]?.call(group, method, ...(rest as never)),
        [id, call, packTables(given)] as const,
      ),
    )) as Answer<Value>;
  } catch (cause) {
    unlessGone(cause);
    throw new RaftError('CLOSED', `the page of member ${name} closed before it responded`, {
      outcome: 'unknown',
      cause,
    });
  }
  if ('value' in answer) return unpackTables(answer.value);
  const { code, message, outcome } = answer.error;
  throw new RaftError(code, message, { outcome });
}

/** Sends the active faults to a frame. Does nothing if the page has closed or crashed. */
export async function setPageFaults(frame: Frame, faults: PageFaults): Promise<void> {
  await reportedAs(frame.page(), null, () =>
    frame.evaluate(
      (given) => (globalThis as unknown as Agents)[Symbol.for('flotilla.testing')]?.setFaults(given),
      faults,
    ),
  ).catch(unlessGone);
}

/** Returns whether a frame still runs its tasks. DevTools can evaluate a synchronous function in a frozen one. */
export async function isRunning(frame: Frame): Promise<boolean> {
  const isFrozen = await reportedAs(frame.page(), null, () =>
    frame.evaluate(() => (globalThis as unknown as Agents)[Symbol.for('flotilla.testing')]?.isFrozen()),
  ).catch(unlessGone);
  return isFrozen !== true && !frame.isDetached();
}

/**
 * Adds the events and commands that a frame has not yet sent to `trace`. Returns false if the page closes midway. It
 * reads in parts, because blocking a leader's page would stall the whole group.
 */
export async function readTrace(frame: Frame, trace: MemberTrace): Promise<boolean> {
  let end = Number.POSITIVE_INFINITY;
  for (;;) {
    const part = await reportedAs(frame.page(), null, () =>
      frame.evaluate(
        (received) => (globalThis as unknown as Agents)[Symbol.for('flotilla.testing')]?.traceFrom(received),
        trace.received,
      ),
    ).catch(unlessGone);
    if (part === undefined) return false;
    trace.add(part);
    end = Math.min(end, part.total);
    if (part.next >= end) return true;
  }
}

/** Rethrows a Playwright error, unless it means that the page has closed, crashed or navigated. */
function unlessGone(error: unknown): void {
  if (
    !/has been closed|Target (closed|crashed)|Page crashed|context was destroyed|navigation|detached/i.test(
      String(error),
    )
  ) {
    throw error;
  }
}
