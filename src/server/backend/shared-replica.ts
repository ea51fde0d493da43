/** A backend's replica with its callers. It stays open for a while after the last one, for the next request. */
import type { Clock } from '../../clock.ts';
import { RaftError } from '../../errors.ts';
import type { BackendReplica } from './backend-replica.ts';

export interface SharedReplicaInit {
  readonly clock: Clock;
  /** How long the replica stays open without callers. */
  readonly lingerMs: number;
  /** Opens the replica. The signal is aborted if it is closed meanwhile. */
  readonly open: (signal: AbortSignal) => Promise<BackendReplica>;
  /** Called once, when the replica must not get further callers. */
  readonly retired: () => void;
}

/**
 * The replica is opening, open or closed. It closes when it fails to open or stops, by `close`, or after its last
 * caller has left: at once if it is retired, and otherwise after `lingerMs`, unless another caller arrives.
 *
 * Invariants:
 *
 * - A closed replica is retired, and `retired` is called only once.
 * - A replica that finishes opening after `close` is closed at once.
 */
export class SharedReplica {
  readonly opened: Promise<BackendReplica>;
  readonly #init: SharedReplicaInit;
  readonly #closing = new AbortController();
  #replica: BackendReplica | null = null;
  #callers = 0;
  #isRetired = false;
  #stopLingering: () => void = () => undefined;

  constructor(init: SharedReplicaInit) {
    this.#init = init;
    this.opened = this.#open();
    this.opened.catch((error: unknown) => this.close(error as RaftError));
  }

  async #open(): Promise<BackendReplica> {
    const { signal } = this.#closing;
    const replica = await this.#init.open(signal);
    this.#replica = replica;
    replica.group.on('stopped', (reason) => this.close(reason));
    if (signal.aborted) replica.close(signal.reason as RaftError);
    return replica;
  }

  /** Aborted, with the reason, when the replica is closed. */
  get closed(): AbortSignal {
    return this.#closing.signal;
  }

  /** The replica; null while it is being opened. */
  get replica(): BackendReplica | null {
    return this.#replica;
  }

  /** Adds a caller, and returns the function that removes it. Call that once. */
  retain(): () => void {
    const { clock, lingerMs } = this.#init;
    this.#callers++;
    this.#stopLingering();
    return () => {
      if (--this.#callers > 0 || this.closed.aborted) return;
      if (lingerMs === 0 || this.#isRetired) this.close();
      else this.#stopLingering = clock.after(lingerMs, () => this.close());
    };
  }

  /** Leaves the replica to its current callers. The next caller opens a new one. */
  retire(): void {
    if (!this.#isRetired) this.#init.retired();
    this.#isRetired = true;
  }

  close(reason: RaftError = new RaftError('CLOSED', 'the group was closed')): void {
    this.retire();
    this.#stopLingering();
    this.#closing.abort(reason);
    this.#replica?.close(reason);
  }
}
