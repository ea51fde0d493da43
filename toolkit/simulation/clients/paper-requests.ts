/**
 * Client requests as in the Raft paper (figure 2 and section 8): a client contacts the leader, which responds once it
 * has applied the command. If it loses leadership first, the outcome is unknown and the command is not retried.
 */
import type { NodeId, Term } from '../../../src/core/types.ts';
import { RaftError } from '../../../src/errors.ts';
import { encodeCommand, encodeLogCommand, sessionId } from '../../../src/machine/log/log-command.ts';
import type { Member } from '../../../src/member/member.ts';
import type { KeyValueOutput } from '../../linearizability/key-value-model.ts';
import type { SimProcess } from '../cluster/process.ts';
import { type RegisterCommand, registers, type Registers } from './register-machine.ts';

type Process = SimProcess<Registers, RegisterCommand, KeyValueOutput>;
type Server = Pick<Member<Registers, RegisterCommand, KeyValueOutput>, 'campaign' | 'read'>;
type Settle = Parameters<Member<Registers, RegisterCommand, KeyValueOutput>['propose']>[1];

/** A request that a leader has accepted but not yet answered. */
interface Waiting {
  readonly process: Process;
  readonly term: Term;
  /** Responds to the client if the result is available, and returns whether the request is finished. */
  readonly answer: () => boolean;
  readonly giveUp: (error: RaftError) => void;
}

const unanswered = (): RaftError =>
  new RaftError('CLOSED', 'the leader stepped down before it responded', { outcome: 'unknown' });

export class PaperRequests {
  readonly #find: (id: NodeId) => Process | null;
  readonly #waiting = new Set<Waiting>();

  constructor(find: (id: NodeId) => Process | null) {
    this.#find = find;
  }

  /** Returns the leader that a server would redirect a client to; null if it knows none. */
  leaderFor({ raft }: Process): Process | null {
    const leader = raft?.leader ?? null;
    return leader === null ? null : this.#find(leader);
  }

  /**
   * Returns `read` and `propose` functions that address a leader directly, with the same signatures as those of
   * `Member`.
   */
  to(
    process: Process,
    server: Server,
  ): {
    readonly read: Server['read'];
    readonly propose: (command: RegisterCommand, settle: Settle) => void;
  } {
    const append = (data: Uint8Array): Term => {
      const { raft } = process;
      const proposed = raft?.propose(data);
      if (proposed?.accepted !== true) throw new RaftError('BUSY', 'the leader is not accepting commands');
      // On a leader, `campaign` starts no election; it only flushes the appended entry.
      server.campaign();
      return proposed.term;
    };
    return {
      read: (settle) => {
        // Section 8: a leader knows the commit index only after committing an entry of its own term, so append a no-op.
        if (process.raft?.knowsCommit === false) append(new Uint8Array(0));
        let isAnswered = false;
        const giveUp = server.read((outcome) => {
          isAnswered = true;
          settle(outcome);
        });
        this.#waiting.add({ process, term: process.raft?.term ?? 0, answer: () => isAnswered, giveUp });
        return giveUp;
      },
      propose: (command, settle) => {
        const session = sessionId(`client ${command.id}`, 0);
        const payload = encodeCommand(registers, command);
        const stamp = { elapsedMs: 0, wallTime: process.clock.wallTime(), versionLimit: registers.version };
        const place = { proposer: process.id, session, sequence: 1, known: 0 };
        const term = append(encodeLogCommand({ ...stamp, ...place, payload }));
        const answer = (): boolean => {
          const outcome = process.sessions.outcome(session, 1);
          if (outcome === null) return false;
          settle({ kind: 'applied', result: registers.decodeResult(outcome.value), index: outcome.index });
          return true;
        };
        this.#waiting.add({ process, term, answer, giveUp: (error) => settle({ kind: 'failed', error }) });
      },
    };
  }

  /**
   * Completes the requests that have a result, and fails those whose leader has stepped down. Called after each event.
   */
  look(): void {
    for (const waiting of this.#waiting) {
      const { process, term, answer, giveUp } = waiting;
      const leads = process.raft?.role === 'leader' && process.raft.term === term;
      if (leads && !answer()) continue;
      this.#waiting.delete(waiting);
      if (!leads) giveUp(unanswered());
    }
  }
}
