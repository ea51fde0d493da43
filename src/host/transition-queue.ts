/**
 * Serializes the asynchronous steps (transitions) that replace a group's replica. No step starts while the page is in
 * the back-forward cache.
 */
import { RaftError } from '../errors.ts';
import { SerialQueue } from '../queue.ts';

export class TransitionQueue {
  readonly #queue = new SerialQueue();
  readonly #failed: (reason: RaftError) => void;
  /** Null unless the page is in the back-forward cache. */
  #suspension: PromiseWithResolvers<void> | null = null;

  /** @param failed receives the error of a transition */
  constructor(failed: (reason: RaftError) => void) {
    this.#failed = failed;
  }

  get isSuspended(): boolean {
    return this.#suspension !== null;
  }

  suspend(): void {
    this.#suspension = Promise.withResolvers();
  }

  resume(): void {
    this.#suspension?.resolve();
    this.#suspension = null;
  }

  /** Queues a transition. */
  run(step: () => Promise<void> | void): void {
    const afterResume = async (): Promise<void> => {
      await this.#suspension?.promise;
      await step();
    };
    this.#queue.run(afterResume).catch((cause: unknown) => {
      this.#failed(cause instanceof RaftError ? cause : new RaftError('STORAGE_FAILED', String(cause), { cause }));
    });
  }

  /** Resolves when the transitions that are queued now have finished. */
  whenIdle(): Promise<void> {
    return this.#queue.run(() => Promise.resolve());
  }
}
