/** Turns the summaries of a member on another device into trace records, so that it is drawn like a local member. */
import type { NodeId } from 'flotilla';
import type { EntryRecord } from '../../toolkit/trace/records.ts';
import type { ClusterRecording } from '../cluster/cluster-recording.ts';
import { tickMs } from '../cluster/timing.ts';
import { unreachable } from '../view/names.ts';
import type { ClassPresence, MemberSummary } from './class-presence.ts';

/** What a summary leaves out, because a member in this browser knows it. */
export interface LocalKnowledge {
  readonly voters: readonly NodeId[];
  readonly learners: readonly NodeId[];
  /** Supplies the kinds and texts of the entries, up to `lastIndex`. */
  readonly entryAt: (index: number, term: number) => EntryRecord | undefined;
  readonly lastIndex: number;
  /** Expands a short id. */
  readonly idOf: (short: string) => NodeId;
}

export class SummaryRecords {
  readonly #node: NodeId;
  readonly #cluster: ClusterRecording;
  /** What was recorded last; null while the member is unreachable. */
  #last: { readonly summary: MemberSummary; readonly voters: string; readonly typedUpTo: number } | null = null;
  /** How many of its messages were shown. Those from before its first summary are old. */
  #shownMessages = Infinity;

  constructor(node: NodeId, cluster: ClusterRecording) {
    this.#node = node;
    this.#cluster = cluster;
  }

  add({ member, sent, isCutFrom }: ClassPresence, local: LocalKnowledge): void {
    if (member !== null) this.#addState(member, local);
    this.#cluster.setCuts(this.#node, isCutFrom.map(local.idOf));
    for (const message of sent.messages.slice(Math.max(0, this.#shownMessages - sent.first))) {
      this.#cluster.addMessage({ ...message, from: this.#node, to: local.idOf(message.to) });
    }
    this.#shownMessages = sent.first + sent.messages.length;
  }

  /** Silence does not tell a closed page from a partition. */
  addSilence(): void {
    if (this.#last === null) return;
    this.#last = null;
    this.#cluster.setCuts(this.#node, []);
    this.#cluster.add({ name: 'Condition', node: this.#node, condition: 'gone', troubles: [unreachable] });
  }

  #addState(summary: MemberSummary, { voters, learners, entryAt, lastIndex, idOf }: LocalKnowledge): void {
    const { role, term, commit, applied, durable, vote, leader, start, terms, timer, isHidden } = summary;
    const before = this.#last;
    const last = start[0] + terms.length;
    const typedUpTo = Math.min(last, lastIndex);
    // A summary stays the same object until the member publishes another.
    if (before?.summary === summary && before.voters === voters.join() && before.typedUpTo === typedUpTo) return;
    this.#last = { summary, voters: voters.join(), typedUpTo };
    const node = this.#node;
    const state = { term, commit, vote: vote === null ? null : idOf(vote) };
    const context = {
      ...{ node, role, state, last, learners },
      conf: [voters, []] as const,
      leader: leader === null ? null : idOf(leader),
      timer: timer && timer / tickMs,
    };
    const entries = terms.map((of, i): EntryRecord => {
      const index = start[0] + i + 1;
      return entryAt(index, of) ?? { index, term: of, kind: 'command', text: '?' };
    });
    const after = before === null ? -1 : Math.min(before.typedUpTo, lastCommonIndex(before.summary, summary));
    if (after < start[0]) {
      this.#cluster.add({
        name: 'InitState',
        ...context,
        start: { index: start[0], term: start[1] },
        entries,
        applied,
      });
    } else {
      this.#cluster.add({ name: 'TakeEntries', ...context, after, entries: entries.slice(after - start[0]) });
      this.#cluster.add({ name: 'Persisted', ...context, durable, hardState: state });
      this.#cluster.add({ name: 'Applied', ...context, applied });
    }
    if (before?.summary.isHidden !== isHidden) {
      this.#cluster.add({ name: 'Condition', node, condition: 'running', troubles: isHidden ? ['hidden'] : [] });
    }
  }
}

const lastIndexOf = ({ start, terms }: MemberSummary): number => start[0] + terms.length;

/** Returns the last index at which both logs have the same term, or -1. They then agree up to it (log matching). */
function lastCommonIndex(one: MemberSummary, other: MemberSummary): number {
  const termAt = ({ start, terms }: MemberSummary, index: number): number | undefined =>
    index === start[0] ? start[1] : terms[index - start[0] - 1];
  for (
    let index = Math.min(lastIndexOf(one), lastIndexOf(other));
    index >= Math.max(one.start[0], other.start[0]);
    index--
  ) {
    if (termAt(one, index) === termAt(other, index)) return index;
  }
  return -1;
}
