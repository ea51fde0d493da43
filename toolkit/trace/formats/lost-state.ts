/** Tracks what processes forget when they restart, so that `verdict.ts` can name persistence as a finding's cause. */
import type { NodeId, Term } from '../../../src/core/types.ts';
import { rules } from '../rules.ts';
import { labelOf } from '../safety.ts';
import type { EventTable } from './event-table.ts';
import type { Finding } from './majorities.ts';
import type { State, Step } from './states.ts';

interface Tracked {
  state: State;
  /** Whether the process has restarted or crashed, and has not reported its term since. */
  isTermAwaited: boolean;
  /** Its state before the restart, until it reports its vote again. */
  beforeRestart: State | null;
  /** The last term in which a restart may have erased its vote. */
  forgottenUpTo: Term;
}

const causeOf = (field: string): string =>
  `It has restarted, so the likely cause is persistence: ${field} must be saved before a server sends a message, and ` +
  'restored when it starts';

export class LostState {
  readonly #table: EventTable;
  readonly #processes: Map<NodeId, Tracked> = new Map();

  constructor(table: EventTable) {
    this.#table = table;
  }

  /** Returns the findings of a step with their likely causes. It must be called for every step, in order. */
  explain({ row, state }: Step, findings: readonly Finding[]): readonly Finding[] {
    const table = this.#table;
    const tracked = this.#processes.get(state.id);
    if (tracked === undefined) {
      this.#processes.set(state.id, { state, isTermAwaited: false, beforeRestart: null, forgottenUpTo: 0 });
      return findings;
    }
    if (table.hasMark(row, 'volatile')) return findings;
    const reported = table.stateAt(row);
    const isRestart = state.isRestart || table.hasMark(row, 'recoveryText');
    // The event of a crash still shows the old state, so the next one decides.
    const isCrash = table.hasMark(row, 'crashText');
    const followsRestart = isRestart || isCrash || tracked.isTermAwaited;
    tracked.isTermAwaited = isCrash || (followsRestart && reported.term === undefined);
    if (isRestart || isCrash) tracked.beforeRestart ??= tracked.state;
    tracked.state = state;
    const old = tracked.beforeRestart;
    if (old !== null && (state.term !== old.term || state.vote !== old.vote)) {
      tracked.forgottenUpTo = Math.max(tracked.forgottenUpTo, old.term);
      tracked.beforeRestart = null;
    } else if (reported.vote !== undefined && !isCrash) tracked.beforeRestart = null;
    const explained = findings.map((finding) => {
      const isTerm = finding.id === rules.term.id && followsRestart;
      const isVote = finding.id === rules.vote.id && state.term <= tracked.forgottenUpTo;
      if (!isTerm && !isVote) return finding;
      return { ...finding, message: `${finding.message}. ${causeOf(isTerm ? 'currentTerm' : 'votedFor')}` };
    });
    const lost = old?.term === state.term && state.vote === null ? old.vote : null;
    if (lost === null) return explained;
    const forgets = `${labelOf(state.id)} forgets its vote for ${labelOf(lost)} in term ${state.term}`;
    const doubt = 'only a second vote in that term breaks the rule';
    return [...explained, { ...rules.vote, message: `${forgets}. ${causeOf('votedFor')}`, doubt }];
  }
}
