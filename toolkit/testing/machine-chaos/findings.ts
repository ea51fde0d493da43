/** Words the findings of `checkMachineHistory`. */
import { shortText } from '../../linearizability/explanation.ts';
import { differences, listDifferences } from '../difference.ts';
import type { CallOutcome, LoggedCommand } from './machine-history.ts';
import { outline } from './outline.ts';
import { type AnyCall, hasAnswer, hasRead, isExpected, isProposalOf, type Placement } from './placement.ts';
import type { Expected, Step } from './replay.ts';

const commandLength = 600;

/** The report page turns "at index N" into a link to the command's row. */
export function describeCommand({ command, index }: LoggedCommand<unknown, unknown>): string {
  return `${outline(command, commandLength)} at index ${index}`;
}

export function describeOutcome(outcome: CallOutcome<unknown> | Expected): string {
  if (outcome.kind === 'done') return shortText(outcome.value);
  if (outcome.kind !== 'rejected') return `${outcome.kind} (${outcome.message})`;
  return `${outcome.code} (${'text' in outcome ? outcome.text : outcome.message})`;
}

export function describeCall(call: AnyCall): string {
  const method = call.kind === 'read' ? 'read()' : `propose(${outline(call.command, commandLength)})`;
  return `${call.member}.${method} => ${describeOutcome(call.outcome)}, from ${call.invoked} to ${call.returned}`;
}

/** Returns further lines that show where two results differ, if `describeOutcome` has to abridge one of them. */
export function contrastOutcomes(outcome: CallOutcome<unknown>, expected: Expected): string {
  if (outcome.kind !== 'done' || expected.kind !== 'done') return '';
  if (![outcome, expected].some((one) => describeOutcome(one).includes(' … '))) return '';
  return ['', ...listDifferences('result', outcome.value, expected.value, ' instead of ')].join('\n');
}

/** Bounds the cost of `nearestStep` for each step. */
const maxCountedDifferences = 50;

/** Returns the last of the steps whose states differ from `state` in the fewest places. */
export function nearestStep(state: unknown, steps: readonly Step[]): Step | undefined {
  let nearest = steps.at(-1);
  let fewest = maxCountedDifferences;
  for (const step of steps.toReversed()) {
    const count = differences(state, step.state, fewest).length;
    if (count >= fewest) continue;
    nearest = step;
    fewest = count;
    if (fewest <= 1) break;
  }
  return nearest;
}

/** Explains why a call has no place, together with the earlier call that sets its earliest possible place. */
export function explainMisfit(misfit: AnyCall, steps: readonly Step[], { places }: Placement): string {
  let earliest = 0;
  let earlier: AnyCall | null = null;
  for (const [call, position] of places) {
    if (!hasAnswer(call) || call.returned >= misfit.invoked || position <= earliest) continue;
    earliest = position;
    earlier = call;
  }
  const reason = misfit.kind === 'read' ? explainRead : explainProposal;
  return [
    reason(misfit, steps, earliest),
    ...(earlier === null ? [] : [`  ${describeCall(earlier)}, at index ${steps[earliest]?.index}`]),
    `> ${describeCall(misfit)}`,
  ].join('\n');
}

function explainRead(read: AnyCall, steps: readonly Step[], earliest: number): string {
  const subject = `the read on member ${read.member}`;
  const { index, state } = steps[earliest] ?? {};
  const value = read.outcome.kind === 'done' ? read.outcome.value : undefined;
  const stale = steps.findLast((step) => hasRead(read, step));
  if (stale !== undefined) {
    return [
      `${subject} is stale: it returned the state at index ${stale.index}, after a call had seen index ${index}`,
      ...listDifferences('state', value, state, ' instead of '),
    ].join('\n');
  }
  const nearest = nearestStep(value, steps.slice(earliest));
  return [
    `${subject} returned a state that the reducer never has. The nearest, at index ${nearest?.index}, differs in`,
    ...listDifferences('state', value, nearest?.state, ' instead of '),
  ].join('\n');
}

function explainProposal(call: AnyCall, steps: readonly Step[], earliest: number): string {
  const subject = `the command of member ${call.member}`;
  const isOwn = ({ applied }: Step): boolean => applied !== null && isProposalOf(call, applied.logged);
  const own = steps.slice(earliest + 1).find(isOwn)?.applied;
  if (own && !isExpected(call.outcome, own.expected)) {
    const expected = describeOutcome(own.expected) + contrastOutcomes(call.outcome, own.expected);
    return `${subject} got the wrong answer: for ${describeCommand(own.logged)} the reducer gives ${expected}`;
  }
  return `${subject} was answered, but the log has no entry for it after index ${steps[earliest]?.index}`;
}
