/**
 * A user-visible consequence of a broken Raft rule: a committed command is overwritten, or a read returns a stale
 * value. The invariant violation often occurs some time earlier.
 */
import type { TraceEvent } from '../../../src/core/trace.ts';
import type { Entry, Index, NodeId } from '../../../src/core/types.ts';
import type { OperationRecord } from '../../trace/records.ts';
import type { MemberRun } from '../cluster/member-run.ts';

export interface Harm {
  /** A description in one or two sentences, including the ids of the members involved. */
  readonly message: string;
  /** When the harm occurred, in milliseconds of virtual time. */
  readonly at: number;
}

interface Committed {
  readonly by: NodeId;
  readonly entry: Entry;
}

export class HarmWatcher {
  readonly #textOf: (entry: Entry) => string | undefined;
  readonly #harmed: (message: string, nodes: readonly NodeId[]) => void;
  /** The first entry committed at each log index. */
  readonly #committed: Committed[] = [];
  /** The log indexes at which a committed command was overwritten. */
  readonly #lost: Set<Index> = new Set();
  /** For each member, the commit index up to which its entries have been checked. */
  readonly #seen: Map<NodeId, Index> = new Map();
  /** For each key, the acknowledged write with the highest log index. */
  readonly #done: Map<string, OperationRecord> = new Map();

  /** @param harmed called for each lost command or stale read, with the members involved */
  constructor(
    textOf: (entry: Entry) => string | undefined,
    harmed: (message: string, nodes: readonly NodeId[]) => void,
  ) {
    this.#textOf = textOf;
    this.#harmed = harmed;
  }

  traced({ node, name, state }: TraceEvent, raft: MemberRun['raft'] | null): void {
    if (name === 'InitState') this.#seen.delete(node);
    if (name !== 'Commit' || raft === null) return;
    for (let index = (this.#seen.get(node) ?? 0) + 1; index <= state.commit; index++) {
      const entry = raft.entryAt(index);
      if (entry !== undefined) this.#commits({ by: node, entry });
    }
    this.#seen.set(node, state.commit);
  }

  #commits({ by, entry }: Committed): void {
    const first = (this.#committed[entry.index] ??= { by, entry });
    const before = this.#textOf(first.entry);
    const now = this.#textOf(entry) ?? 'another entry';
    const isSame = first.entry.term === entry.term && before === now;
    const isOfClient = first.entry.kind === 'command' && first.entry.data.byteLength > 0;
    if (isSame || !isOfClient || before === undefined) return;
    if (this.#lost.has(entry.index)) return;
    this.#lost.add(entry.index);
    const isTold = [...this.#done.values()].some(({ index, text }) => index === entry.index && text === before);
    const promise = isTold ? ' Its client had been told “done”.' : '';
    this.#harmed(
      `“${before}” was committed as entry ${entry.index}, and is lost: ${by} has committed “${now}” in its place.${promise}`,
      [first.by, by],
    );
  }

  /** Records the outcome of a client operation, and reports a harm if it is a stale read. */
  answered(operation: OperationRecord): void {
    const { node, text, outcome, answer, invoked, index } = operation;
    if (outcome !== 'done' || index === null) return;
    const [, key = '', mark] = /^(\S+?)(\?| [=+] .*)$/.exec(text) ?? [];
    const last = this.#done.get(key);
    if (mark !== '?') {
      if (index > (last?.index ?? 0)) this.#done.set(key, operation);
      return;
    }
    const isOld = last !== undefined && (last.returned ?? 0) <= invoked && index < (last.index ?? 0);
    const value = answer === 'null' ? 'nothing' : (answer ?? '').replaceAll('"', '');
    if (!isOld || last.text === `${key} = ${value}`) return;
    this.#harmed(`The client of ${node} reads ${key} = ${value}, although “${last.text}” was done before it asked.`, [
      node,
    ]);
  }
}
