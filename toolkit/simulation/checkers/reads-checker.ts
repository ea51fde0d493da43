/**
 * Checks S16 inside a member: a read is served from a state that includes everything committed before the read started.
 * `simulation/clients/workload.ts` checks the same from the clients' side, as does the linearizability checker after
 * the run.
 */
import type { TraceEvent } from '../../../src/core/trace.ts';
import type { Index } from '../../../src/core/types.ts';
import type { MemberRun } from '../cluster/member-run.ts';
import type { Fail } from './violation.ts';

export class ReadsChecker {
  readonly #fail: Fail;
  /** The last index that any member has committed, including a follower on an offer. */
  readonly #committed: () => Index;
  /** The number of reads started so far. */
  begun = 0;

  constructor(fail: Fail, committed: () => Index) {
    this.#fail = fail;
    this.#committed = committed;
  }

  traced({ id, raft, reads }: MemberRun, event: TraceEvent): void {
    switch (event.name) {
      case 'ReadStart':
        this.begun++;
        reads.set(event.context, this.#committed());
        break;
      case 'ReadReady': {
        const { context, index } = event;
        const owed = reads.get(context) ?? 0;
        reads.delete(context);
        if (index < owed) this.#fail('S16', `${id} reads at ${index}, but ${owed} was committed when the read began`);
        if (raft.appliedIndex < index) {
          this.#fail('S16', `${id} reads at ${index} from a state that has reached only ${raft.appliedIndex}`);
        }
        break;
      }
      default:
        break;
    }
  }
}
