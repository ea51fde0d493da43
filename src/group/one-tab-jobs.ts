/**
 * `group.runInOneTab`: jobs that are to run in one tab of the whole group, such as polling, or one connection to a
 * service. The tab whose member leads runs them, or the one that a leader without the application's code appoints
 * (`member/job-runner.ts`). It begins only when a majority has confirmed the leader.
 */
import type { Clock } from '../clock.ts';
import { RaftError } from '../errors.ts';
import { hasQuorum, type SomeReplica } from './replica.ts';

/** The argument passed to a `runInOneTab` job. */
export interface OneTabContext {
  /** Aborted when the job must stop in this tab: it moved to another tab, was cancelled, or the group closed. */
  readonly signal: AbortSignal;
  /**
   * A fencing token that increases, possibly by a fraction, every time the job moves. Send it with writes to an
   * external service. If the service rejects tokens lower than the highest it has seen, a stale tab cannot write.
   */
  readonly fence: number;
}

/** A singleton job for `group.runInOneTab`. It should stop when `context.signal` is aborted. */
export type OneTabJob = (context: OneTabContext) => Promise<void> | void;

type RunningReplica = SomeReplica<'jobFence' | 'read' | 'hasQuorum'>;

interface Running {
  readonly fence: number;
  readonly end: AbortController;
}

export class OneTabJobs {
  readonly #replica: () => RunningReplica;
  readonly #clock: Pick<Clock, 'defer'>;
  /** Each with what it runs in; null while another tab has it. */
  readonly #jobs = new Map<OneTabJob, Running | null>();

  constructor(replica: () => RunningReplica, clock: Pick<Clock, 'defer'>) {
    this.#replica = replica;
    this.#clock = clock;
  }

  /** Returns what ends the job in this tab. */
  add(job: OneTabJob): () => void {
    this.#jobs.set(job, null);
    this.look();
    return () => {
      this.#jobs.get(job)?.end.abort();
      this.#jobs.delete(job);
    };
  }

  /** Null while the jobs run elsewhere, or nowhere for want of a majority. */
  get #fence(): number | null {
    return hasQuorum(this.#replica()) ? this.#replica().member.jobFence : null;
  }

  /** Called after each change of the member. */
  look(): void {
    if (this.#jobs.size === 0) return;
    const fence = this.#fence;
    for (const [job, running] of this.#jobs) {
      if (running !== null && running.fence !== fence) {
        running.end.abort(new RaftError('CLOSED', 'the job no longer runs in this tab'));
        this.#jobs.set(job, null);
      }
      if (fence !== null && running?.fence !== fence) this.#begin(job, fence);
    }
  }

  #begin(job: OneTabJob, fence: number): void {
    const running = { fence, end: new AbortController() };
    const { signal } = running.end;
    this.#jobs.set(job, running);
    // A leader that was cut off a moment ago may not know it. A read needs a majority.
    this.#replica().member.read(({ kind }) => {
      if (kind !== 'ready' || signal.aborted || this.#fence !== fence) return;
      const run = async (): Promise<void> => job({ signal, fence });
      run().catch((error: unknown) => {
        if (signal.aborted) return;
        this.#clock.defer(() => {
          throw error;
        });
      });
    });
  }
}
