/**
 * Lets the host remember that a member gives up a state which differs from the group's (C32). Such a state has one of
 * two ends:
 *
 * - It is given up, when another member's snapshot has arrived completely. That snapshot is adopted only after the host
 *   has answered, so no crash leaves it in the store without the host's record.
 * - It becomes the group's state, because the members with the other state have left.
 *
 * A restart may come before either end. The host then passes the key of the state to the next instance.
 */
import type { Index, Snapshot } from '../../core/types.ts';

export interface DivergenceListener {
  /** Called when the state is found to differ. Equal states at one place in the log have equal keys. */
  found(key: string): void;
  /** Called when the state has become the group's. */
  kept(): void;
  /** Called before a snapshot replaces the state. Must call `proceed` later, also if nothing could be stored. */
  givenUp(key: string, proceed: () => void): void;
  /** Like `givenUp`, for a state whose results the snapshot may or may not have. */
  skipped(proceed: () => void): void;
}

/** Starts the key of a refused replay (C36). The stored digest may still be that of the right state. */
export const ofReplay = 'replay:';

/** Starts the key of a state with results that this browser has reported, and that a receipt contradicts (C42). */
export const ofOwnResult = 'result:';

/** Returns the entry at which the state of such a key differs; null for any other key. */
export const indexOfOwnResult = (key: string): Index | null =>
  key.startsWith(ofOwnResult) ? Number.parseInt(key.slice(ofOwnResult.length), 10) : null;

type Phase =
  | { readonly kind: 'agreeing' }
  | { readonly kind: 'differing'; readonly key: string }
  | { readonly kind: 'giving-up'; readonly waiting: (() => void)[] };

export class DivergentState {
  #phase: Phase = { kind: 'agreeing' };
  #listener: DivergenceListener | null = null;
  readonly #mayLoseResult: (snapshot: Snapshot) => boolean;

  /** @param mayLoseResult returns whether a snapshot skips the entries that would show the loss of a result */
  constructor(mayLoseResult: (snapshot: Snapshot) => boolean) {
    this.#mayLoseResult = mayLoseResult;
  }

  /** Identifies the state while it is known to differ, and has not been given up; otherwise null. */
  get key(): string | null {
    return this.#phase.kind === 'differing' ? this.#phase.key : null;
  }

  /** Whether the member has had a state that differs, and not only a refused replay that does. */
  get isStateWrong(): boolean {
    return this.key !== null && !this.key.startsWith(ofReplay);
  }

  /** @param key what an earlier instance has found about the stored state, if anything */
  listen(listener: DivergenceListener, key: string | undefined): void {
    this.#listener = listener;
    if (key !== undefined) this.#phase = { kind: 'differing', key };
  }

  found(key: string): void {
    if (this.#phase.kind !== 'agreeing') return;
    this.#phase = { kind: 'differing', key };
    this.#listener?.found(key);
  }

  /** Records that the local state is the group's. */
  agrees(): void {
    if (this.#phase.kind !== 'differing') return;
    this.#phase = { kind: 'agreeing' };
    this.#listener?.kept();
  }

  /** Calls `adopt` when a snapshot may replace the stored state: at once, unless that state may differ. */
  beforeSnapshot(snapshot: Snapshot, adopt: () => void): void {
    const phase = this.#phase;
    if (this.#listener === null || (phase.kind === 'agreeing' && !this.#mayLoseResult(snapshot))) {
      adopt();
    } else if (phase.kind === 'giving-up') {
      phase.waiting.push(adopt);
    } else {
      const waiting = [adopt];
      this.#phase = { kind: 'giving-up', waiting };
      const proceed = (): void => {
        this.#phase = { kind: 'agreeing' };
        for (const each of waiting) each();
      };
      if (phase.kind === 'differing') this.#listener.givenUp(phase.key, proceed);
      else this.#listener.skipped(proceed);
    }
  }
}
