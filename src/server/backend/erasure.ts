/** Implements `users.erase` on a backend: commits the erasure, and waits until the server's store has completed it. */
import { type Clock, pause } from '../../clock.ts';
import { RaftError } from '../../errors.ts';
import { allowingRecovery, type CallOptions } from '../../group/calls.ts';
import type { EndedInvite } from '../../group/users.ts';
import type { AnyGroup } from '../../host/feature.ts';
import type { PersonId } from '../../ids.ts';
import type { ErasureProgress } from '../namespaces/erase-call.ts';
import type { OwnerCaller } from '../namespaces/owner-calls.ts';

export interface ErasureInit {
  readonly clock: Clock;
  readonly owner: OwnerCaller;
  readonly name: string;
  readonly group: AnyGroup;
  readonly user: PersonId;
}

const retryMs = 200;
const defaultTimeoutMs = 60_000;

const waitsFor: Readonly<Record<ErasureProgress, string>> = {
  leader: 'the server to lead the group',
  feeds: 'a change feed that is behind',
  snapshot: 'a snapshot',
  entry: 'a snapshot',
  done: 'its commit',
};

/**
 * An erasure runs once, in three steps:
 *
 * - Enabling: `enableErasure` is repeated until the owner reports `done`. A timeout has the outcome `not-done`.
 * - Proposing (`#isProposed`): the replica proposes it. From here on, a timeout has the outcome `unknown`.
 * - Finishing: `finishErasure` is repeated until it reports `done`. If it reports `entry`, the erasure is proposed
 *   again. The result is always that of the first proposal.
 */
export class Erasure {
  readonly #init: ErasureInit;
  readonly #ended = new AbortController();
  #progress: ErasureProgress = 'leader';
  #isProposed = false;

  constructor(init: ErasureInit) {
    this.#init = init;
  }

  run({ timeoutMs = defaultTimeoutMs, ...options }: CallOptions): Promise<readonly EndedInvite[]> {
    const { calls } = this.#init.group.control;
    return calls.run(allowingRecovery({ ...options, timeoutMs }), (done, failed) => {
      this.#erase().then(done, failed);
      return (_error, { code, reason, cause }) => {
        this.#ended.abort();
        failed(this.#incomplete(code, `${reason} while waiting for ${waitsFor[this.#progress]}`, cause));
      };
    });
  }

  async #erase(): Promise<readonly EndedInvite[]> {
    const { owner, name, group, user } = this.#init;
    const limits = { signal: this.#ended.signal, timeoutMs: Infinity };
    do await this.#step(() => owner.call(name, 'enableErasure', group.id));
    while (this.#progress !== 'done');
    this.#isProposed = true;
    const revoked = await group.users.erase(user, limits);
    for (;;) {
      const progress = await this.#step(() => owner.call(name, 'finishErasure', { group: group.id, user }));
      if (progress === 'done') return revoked;
      if (progress === 'entry') await group.users.erase(user, limits);
    }
  }

  async #step(call: () => Promise<ErasureProgress>): Promise<ErasureProgress> {
    const { clock, group } = this.#init;
    this.#ended.signal.throwIfAborted();
    this.#progress = await call().catch(async (error: unknown) => {
      if (error instanceof RaftError && error.code === 'NOT_ALLOWED') throw error;
      await pause(clock, retryMs);
      return 'leader' as const;
    });
    const { stopped } = group.status();
    if (stopped !== null) throw this.#incomplete(stopped.code, stopped.message, stopped);
    return this.#progress;
  }

  #incomplete(code: RaftError['code'], reason: string, cause: unknown): RaftError {
    const outcome = this.#isProposed ? 'unknown' : 'not-done';
    return new RaftError(code, `${reason}: call \`erase\` again to complete the erasure`, { cause, outcome });
  }
}
