/**
 * Checks S21: replicas that pull entries from each other form no cycle, which would cut them off from the leader (F5).
 * Also checks that a replica adopts the term of the source whose entries it accepts (F2).
 *
 * The graph's nodes are member instances, not member ids. F5 relies on what an instance remembers having reported. A
 * restarted member, or a second process on the same store, has the same id but not that memory, so it is a separate
 * node.
 */
import type { CommittedEntries, LeaderContact, NodeId } from '../../../src/core/types.ts';
import type { MemberRun } from '../cluster/member-run.ts';
import type { Fail } from './violation.ts';

const answerKey = (from: NodeId, to: NodeId, { term, round, hops }: LeaderContact): string =>
  [from, to, term, round, hops].join();

export class PullChecker {
  readonly #fail: Fail;
  /** The member instance that sent each response carrying a `LeaderContact`, keyed by `answerKey`. */
  readonly #senders: Map<string, MemberRun> = new Map();
  /** For each live instance that pulls entries, the instance that its `LeaderContact` came from. */
  readonly #sources: Map<MemberRun, MemberRun> = new Map();

  constructor(fail: Fail) {
    this.#fail = fail;
  }

  /** Records a response that `run` sends to a subscriber. */
  answered(run: MemberRun, { to, contact }: Pick<CommittedEntries, 'to' | 'contact'>): void {
    if (contact !== null) this.#senders.set(answerKey(run.id, to, contact), run);
  }

  /**
   * Checks F2 after `run` has committed fetched entries. In a lower term than its source, it would still follow an
   * outdated leader that may lack those entries.
   */
  accepted({ id, raft }: MemberRun, { from, term }: Pick<CommittedEntries, 'from' | 'term'>): void {
    if (raft.term >= term) return;
    this.#fail('F2', `${id} accepts entries that ${from} sent in term ${term}, but stays in term ${raft.term}`);
  }

  /** Updates the source of `run` in the graph, and checks for a cycle. Called after each of its events. */
  settled(run: MemberRun): void {
    const source = this.#sourceOf(run);
    if (source === this.#sources.get(run)) return;
    this.#sources.delete(run);
    if (source === undefined) return;
    const cycle = [run.id];
    for (let next: MemberRun | undefined = source; next !== undefined; next = this.#sources.get(next)) {
      if (next === run) this.#fail('S21', `${cycle.join(', ')} pull from each other in a cycle`);
      cycle.push(next.id);
    }
    this.#sources.set(run, source);
  }

  #sourceOf({ id, raft }: MemberRun): MemberRun | undefined {
    if (raft.leader !== null) return undefined;
    const { upstream, contact } = raft;
    if (upstream === null || contact === null) return undefined;
    return this.#senders.get(answerKey(upstream, id, { ...contact, hops: contact.hops - 1 }));
  }

  crashed(run: MemberRun): void {
    this.#sources.delete(run);
  }
}
