/** Formats the verdict of the linearizability checker as text, for reports and test failures. */
import { canonicalText } from './canonical-text.ts';
import type { Operation } from './history.ts';
import type { LinearizabilityVerdict } from './linearizability.ts';

/** The maximum number of possible states that an explanation lists. */
const mostStates = 5;

/** The number of operations that an explanation shows, unless more than this overlap the violating operation. */
const fewOperations = 12;

/** The maximum length of a value's JSON, in characters. Longer values are elided in the middle. */
const longestValue = 100;

/**
 * Explains a verdict as lines of text. For a violation, they show the first response that cannot be linearized, the
 * operations concurrent with it, and the possible states at that point.
 */
export function explainVerdict<State, Input, Output>(verdict: LinearizabilityVerdict<State, Input, Output>): string {
  switch (verdict.verdict) {
    case 'linearizable':
      return 'linearizable';
    case 'gave-up':
      return `no verdict on "${verdict.partition}" within ${verdict.steps} steps: record fewer concurrent or unanswered operations, or raise maxSteps`;
    case 'violated': {
      const { partition, operation, window, latest = [] } = verdict;
      const values = latest.slice(0, mostStates).map(shown);
      if (latest.length > mostStates) values.push('another');
      const overlaps = ({ invoked, returned }: Operation<Input, Output>): boolean =>
        returned !== null && returned >= operation.invoked && invoked <= operation.returned;
      const overlapping = window.filter(overlaps);
      const room = Math.max(0, fewOperations - overlapping.length);
      const others = window.filter((one) => !overlaps(one)).slice(room === 0 ? window.length : -room);
      const lines = window.filter((one) => overlaps(one) || others.includes(one));
      return [
        `not linearizable: "${partition}" was ${values.join(' or ') || 'something else'}, and no order of the operations` +
          ' explains the answer marked >',
        ...lines.map((one) => `${one === operation ? '> ' : '  '}${formatOperation(one)}`),
      ].join('\n');
    }
  }
}

function formatOperation<Input, Output>({
  client,
  input,
  output,
  invoked,
  returned,
}: Operation<Input, Output>): string {
  const when = returned === null ? `from ${invoked}` : `${invoked} to ${returned}`;
  const answer =
    returned === null ? ', no answer' : output === null && hasArgument(input) ? '' : ` => ${shown(output)}`;
  return `client ${client}, ${when}: ${shown(input)}${answer}`;
}

/**
 * Returns whether an input has a non-null `value`. Such an input is a write, whose null output is not worth printing.
 */
function hasArgument(input: unknown): boolean {
  return ((Object(input) as { readonly value?: unknown }).value ?? null) !== null;
}

/** Formats a value. A `NamedInput` is printed as `operation value` instead of as JSON. */
function shown(value: unknown): string {
  const { operation, value: argument } = Object(value) as { readonly operation?: unknown; readonly value?: unknown };
  if (typeof operation !== 'string') return shortText(value);
  return argument === null ? operation : `${operation} ${shortText(argument)}`;
}

/** Formats a value as JSON, and elides the middle of a long one. */
export function shortText(value: unknown): string {
  const json = value === undefined ? 'nothing' : canonicalText(value);
  return json.length <= longestValue ? json : `${json.slice(0, longestValue / 2)} … ${json.slice(-longestValue / 2)}`;
}
