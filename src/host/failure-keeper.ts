/**
 * Turns the failed commands of one open group into kept rows, for `trackSync`. Every page has it, because a restored
 * command can fail while the group opens. It stores nothing for a group that this browser has never tracked.
 */
import { toBase64Url } from '../encoding/base64url.ts';
import type { RaftError } from '../errors.ts';
import type { GroupId } from '../ids.ts';
import type { KeptFailure, ProposalHandle, ProposalKeeper } from '../member/commands/proposal.ts';
import type { KeptWrite } from '../storage/kept-table.ts';
import type { Failure, FailureSource } from './failure-source.ts';
import { type Platform, randomOf } from './platform.ts';

/** How long the application has to read `settled` of a restored command that has failed. */
const unobservedWarningMs = 5000;

export class FailureKeeper implements FailureSource, ProposalKeeper {
  unstored = 0;
  take: KeptWrite | undefined;
  /** See `GroupRecord.keepsFailures`. */
  keepsFailures: boolean | undefined;
  readonly #platform: Platform;
  readonly #group: GroupId;
  readonly #hasOutbox: () => boolean;
  #listener: ((failure: Failure) => void) | undefined;
  /** The failures of restored commands that have preceded the listener. */
  readonly #earlier: Failure[] = [];
  readonly #warned = new Set<string>();
  /** Starts high, so that all numbers have one length, and ids sort in their order. */
  #lastNumber = 1e9;

  /** @param hasOutbox returns whether new commands enter an outbox */
  constructor(platform: Platform, group: GroupId, hasOutbox: () => boolean) {
    this.#platform = platform;
    this.#group = group;
    this.#hasOutbox = hasOutbox;
  }

  track(listener: (failure: Failure) => void): void {
    this.#listener = listener;
    this.keepsFailures = true;
    for (const failure of this.#earlier.splice(0)) listener(failure);
  }

  get canTake(): boolean {
    return this.#platform.database.kept !== undefined && this.#hasOutbox();
  }

  taking<Value>(id: string, propose: () => Value): Value {
    this.take = { group: this.#group, take: id };
    try {
      return propose();
    } finally {
      this.take = undefined;
    }
  }

  failed(proposal: ProposalHandle, error: RaftError, isRestored: boolean): KeptFailure | undefined {
    // Without a tracker, the caller of `propose` handles the error.
    if (!this.#listener && !isRestored) return undefined;
    const { code, message, userMessage, outcome } = error;
    const row = {
      id: `${++this.#lastNumber}.${toBase64Url(randomOf(this.#platform)(12))}`,
      time: proposal.wallTime,
      index: proposal.index,
      // IndexedDB would store the whole buffer of a view.
      payload: proposal.payload.slice(),
      error: { code, message, userMessage, outcome },
    };
    let done: KeptFailure['done'] = () => undefined;
    const removed = new Promise<boolean>((resolve) => (done = resolve));
    const failure = { proposal, error, row, removed };
    if (this.#listener) this.#listener(failure);
    else {
      this.#earlier.push(failure);
      this.#platform.clock.after(unobservedWarningMs, () => {
        if (!proposal.isObserved) this.warn('a restored command has failed: await `settled` in group.restored');
      });
    }
    const isStored = this.keepsFailures && this.#platform.database.kept;
    return { kept: isStored ? { group: this.#group, put: row } : undefined, done };
  }

  /** Warns once about something that a tracker would handle, unless there is one. */
  warn(message: string): void {
    // oxlint-disable-next-line no-console -- a mistake that nothing else would reveal
    if (!this.#listener && !this.#warned.has(message)) console.warn(`flotilla: ${message}, or call trackSync`);
    this.#warned.add(message);
  }
}
