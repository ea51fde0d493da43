/**
 * Groups a server's events into transitions, for `rule-notes.ts`. A handler may log its changes one at a time, and in
 * any order, so a state in the middle of one proves nothing.
 */
import { labelOf } from '../../safety.ts';
import { idOf } from '../states.ts';
import type { Evidence, KnownState } from './evidence.ts';

export interface Transition {
  /** The state after the previous transition; undefined if it is unknown, or a restart or unlogged events followed. */
  readonly before: KnownState | undefined;
  readonly after: KnownState;
  /**
   * Whether the server sent a message in this state, or kept it until its next receipt or the end of its trace.
   * Otherwise a change of its term or role follows, which may belong to the same handler.
   */
  readonly isSettled: boolean;
  readonly interruption: 'restart' | 'gap' | undefined;
  /** The state in which the server's last received message was sent, if it is known. */
  readonly sender: KnownState | undefined;
  /** The row whose clock bounds what the server knew: its next one, as it may log a receipt after its effect. */
  readonly horizon: number;
}

export const nameOf = (process: string): string => labelOf(idOf(process));

/** @param isCut whether the server had further events that the trace lacks */
export function* transitionsOf(evidence: Evidence, rows: readonly number[], isCut: boolean): Generator<Transition> {
  let before: KnownState | undefined;
  let sender: KnownState | undefined;
  let interruption: Transition['interruption'];
  let next = evidence.stateAt(rows[0]);
  for (const [position, row] of rows.entries()) {
    const after = next;
    const nextRow = rows[position + 1];
    next = evidence.stateAt(nextRow);
    const interrupted = evidence.interruptionAt(row);
    if (interrupted !== undefined) {
      if (interruption !== 'gap') interruption = interrupted;
      before = undefined;
      sender = undefined;
    }
    if (evidence.isReceipt(row)) sender = evidence.stateAt(evidence.senderOf(row));
    if (after === undefined) continue;
    const isInterrupted = nextRow === undefined ? isCut : evidence.interruptionAt(nextRow) !== undefined;
    const isKept = !isInterrupted && (nextRow === undefined || evidence.isReceipt(nextRow));
    const isSettled = isKept || evidence.receiverOf(row) !== undefined;
    if (!isSettled && !isInterrupted && next?.term === after.term && next.role === after.role) continue;
    const horizon = isInterrupted ? row : (nextRow ?? row);
    yield { before, after, isSettled, interruption, sender, horizon };
    before = after;
    interruption = undefined;
  }
}
