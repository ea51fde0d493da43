/** Finds the reason why a leader steps down in the records that precede it, since no record names the reason. */
import type { NodeId } from 'flotilla';
import type { MemberPicture } from '../../toolkit/trace/picture.ts';
import type { EventRecord } from '../../toolkit/trace/records.ts';
import { letterOf } from './names.ts';

export class StepDowns {
  /** The records of each leader at the latest moment at which it did something. */
  readonly #latest: Map<NodeId, EventRecord[]> = new Map();

  take(record: EventRecord): void {
    if (record.role !== 'leader') return;
    const latest = this.#latest.get(record.node);
    if (latest?.[0]?.at === record.at) latest.push(record);
    else this.#latest.set(record.node, [record]);
  }

  /**
   * Returns the reason as a clause; null if the trace does not show it, as in the summaries of another device.
   * @param record the first record in which the member no longer leads
   * @param leader the member before that record
   */
  reasonFor(record: EventRecord, leader: MemberPicture): string | null {
    const { at, node, name, state, conf } = record;
    const causes = this.#latest.get(node)?.filter((cause) => cause.at === at) ?? [];
    const messages = causes.flatMap((cause) => ('msg' in cause ? [cause.msg] : []));
    if (state.term > leader.term) {
      const sender = messages.findLast(({ to, term }) => to === node && term === state.term)?.from;
      const source = sender === undefined ? '' : ` in a message from ${letterOf(sender)}`;
      return `it has seen the higher term ${state.term}${source}`;
    }
    if (causes.some(isFailedQuorumCheck)) return 'no majority has responded for an election timeout (CheckQuorum)';
    if (name === 'InitState') return 'it has restarted from its disk';
    const successor = messages.findLast(({ kind, from }) => kind === 'TimeoutNow' && from === node)?.to;
    if (successor !== undefined) return `it hands over to ${letterOf(successor)}`;
    const voters = conf.flat();
    const isRemoved = messages.some(({ to, removed }) => to === node && removed === true);
    if (isRemoved || (voters.length > 0 && !voters.includes(node))) return 'it is no longer a voter';
    return leader.troubles.includes('disk full') ? 'its disk is full' : null;
  }
}

const isFailedQuorumCheck = (record: EventRecord): boolean =>
  record.name === 'Decision' && record.decision.rule === 'mayGoOnLeading' && record.decision.verdict === false;
