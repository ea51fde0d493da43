/** Words the findings of `checkMachineHistory`. */
import { differenceOf } from '../../../src/machine/plain-difference.ts';
import { shortText } from '../../linearizability/explanation.ts';
import type { CallOutcome, LoggedCommand } from './machine-history.ts';
import { type AnyCall, hasAnswer, hasRead, isExpected, isProposalOf, type Placement } from './placement.ts';
import type { Expected, Step } from './replay.ts';

export function describeCommand({ command, index }: LoggedCommand<unknown, unknown>): string {
  return `${shortText(command)} at index ${index}`;
}

export function describeOutcome(outcome: CallOutcome<unknown> | Expected): string {
  if (outcome.kind === 'done') return shortText(outcome.value);
  if (outcome.kind !== 'rejected') return `${outcome.kind} (${outcome.message})`;
  return `${outcome.code} (${'text' in outcome ? outcome.text : outcome.message})`;
}

export function describeCall(call: AnyCall): string {
  const method = call.kind === 'read' ? 'read()' : `propose(${shortText(call.command)})`;
  return `${call.member}.${method} => ${describeOutcome(call.outcome)}, from ${call.invoked} to ${call.returned}`;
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
  const stale = steps.filter((step) => hasRead(read, step)).at(-1);
  if (stale !== undefined) {
    return `${subject} is stale: it returned the state at index ${stale.index}, after a call had seen index ${index}`;
  }
  const path = differenceOf(read.outcome.kind === 'done' ? read.outcome.value : undefined, state, 'state');
  const difference = `At index ${index} the reducer has ${shortText(state)}, which differs in ${path}`;
  return `${subject} returned a state that the reducer never has. ${difference}`;
}

function explainProposal(call: AnyCall, steps: readonly Step[], earliest: number): string {
  const subject = `the command of member ${call.member}`;
  const isOwn = ({ applied }: Step): boolean => applied !== null && isProposalOf(call, applied.logged);
  const own = steps.slice(earliest + 1).find(isOwn)?.applied;
  if (own && !isExpected(call.outcome, own.expected)) {
    const expected = describeOutcome(own.expected);
    return `${subject} got the wrong answer: for ${describeCommand(own.logged)} the reducer gives ${expected}`;
  }
  return `${subject} was answered, but the log has no entry for it after index ${steps[earliest]?.index}`;
}
