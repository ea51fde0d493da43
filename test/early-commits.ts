/** Finds commit offers and early commits (R28) in a trace, for tests that must show that `earlyCommit` took effect. */
import type { Index, NodeId } from '../src/core/types.ts';
import type { TraceEvent } from '../src/core/trace.ts';
import { type EventRecord, eventRecord } from '../toolkit/trace/records.ts';

export class EarlyCommits {
  /** The number of offers that members have received. */
  offers = 0;
  /** How often a follower has committed an offered entry that no message had announced as committed. */
  count = 0;
  readonly #heard = new Map<NodeId, { commit: Index; offered: Index }>();

  /** Reads the JSON lines of a cluster or of a member in real tabs. */
  static inLines(lines: readonly string[]): EarlyCommits {
    const found = new EarlyCommits();
    for (const line of lines) if (line !== '') found.#add(JSON.parse(line) as EventRecord);
    return found;
  }

  /** A listener for trace events. */
  readonly observe = (event: TraceEvent): void => this.#add(eventRecord(event, 0));

  #add(record: EventRecord): void {
    const heard = this.#heard.get(record.node) ?? { commit: 0, offered: 0 };
    this.#heard.set(record.node, heard);
    if (record.name.startsWith('Receive') && 'msg' in record) {
      const { commit = 0, offered = 0 } = record.msg as { readonly commit?: Index; readonly offered?: Index };
      if (offered > 0) this.offers++;
      heard.commit = Math.max(heard.commit, commit);
      heard.offered = Math.max(heard.offered, offered);
    } else if (record.name === 'Commit' && record.role !== 'leader') {
      const { commit } = record.state;
      if (commit > heard.commit && commit <= heard.offered) this.count++;
    }
  }
}
