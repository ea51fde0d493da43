/** Detects changes of a member's state and status after each event, and notifies the member's listener once of each. */
import type { RaftError } from '../errors.ts';
import type { Configuration } from '../core/types.ts';
import type { MemberReport } from '../transport/messages.ts';
import { type MemberListener, type StatusFields, statusFields, type StatusSources } from './member-status.ts';
import { haveSameFields } from './report-pace.ts';

/** The values that are compared after each event. */
interface Sample {
  readonly fields: StatusFields;
  // Building `members` takes time in proportion to the group's size, so the inputs of `PeerReports.list` stand for it.
  readonly configuration: Configuration;
  readonly peerChanges: number;
  readonly ownReport: MemberReport;
  readonly others: readonly unknown[];
}

/** @internal */
export class ChangeNotifier<State> {
  readonly #sources: StatusSources;
  readonly #listener: MemberListener;
  #state: State;
  #last: Sample | null = null;

  constructor(sources: StatusSources, listener: MemberListener, state: State) {
    this.#sources = sources;
    this.#listener = listener;
    this.#state = state;
  }

  /**
   * Notifies the listener if the state or the status differs from the previous call.
   * @param others values outside `MemberStatus` whose changes the listener also needs; compared with `===`
   * @returns whether anything changed
   */
  notify(state: State, stopped: RaftError | null, others: readonly unknown[]): boolean {
    const { raft, peers } = this.#sources;
    const fields = statusFields(this.#sources, stopped);
    const { ownReport, changes: peerChanges } = peers;
    const sample = { fields, configuration: raft.configuration, peerChanges, ownReport, others };
    const hasStateChanged = state !== this.#state;
    const hasStatusChanged = this.#last === null || !areEqual(sample, this.#last);
    this.#state = state;
    this.#last = sample;
    if (hasStateChanged) this.#listener.stateChanged();
    if (hasStatusChanged) this.#listener.statusChanged();
    return hasStateChanged || hasStatusChanged;
  }
}

function areEqual(one: Sample, other: Sample): boolean {
  return (
    one.peerChanges === other.peerChanges &&
    one.configuration === other.configuration &&
    one.others.every((value, i) => value === other.others[i]) &&
    haveSameFields(one.ownReport, other.ownReport) &&
    haveSameFields(one.fields, other.fields)
  );
}
