/**
 * Turns the failed commands of one open group into kept rows. Every page has it, because a restored command can fail
 * while the group opens; what only `trackSync` needs is in `failure-source.ts`. It stores nothing for a group that this
 * browser has never tracked.
 */
import { toBase64Url } from '../encoding/base64url.ts';
import type { RaftError } from '../errors.ts';
import { warnOnce } from '../group/ignored-options.ts';
import type { GroupId } from '../ids.ts';
import type { KeptFailure, ProposalHandle, ProposalKeeper } from '../member/commands/proposal.ts';
import type { Stamp } from '../storage/erasure-mark.ts';
import type { KeptRow } from '../storage/kept-table.ts';
import { type Platform, randomOf } from './platform.ts';

/** How long the application has to read `settled` of a restored command that has failed. */
const unobservedWarningMs = 5000;

export interface FailedCommand extends KeptFailure {
  readonly proposal: ProposalHandle;
  readonly error: RaftError;
  readonly row: KeptRow;
  /** Set by `done`. */
  isStored?: boolean;
  /** Set by a listener that comes before `done`. */
  onDone?: (isStored: boolean) => void;
}

export class FailureKeeper implements ProposalKeeper {
  /** See `FailureSource.unstored`. */
  unstored = 0;
  /** The number of rows whose write has yet to complete. */
  writing = 0;
  /** Called when `writing` has fallen to 0. */
  declare written: (() => void) | undefined;
  /** Whether rows are stored. See `GroupRecord.keepsFailures`. */
  declare keepsFailures: boolean | undefined;
  /** See `Erasures.stamp`. Set once the group has a replica. */
  declare stamp: (() => Stamp) | undefined;
  declare listener: ((failure: FailedCommand) => void) | undefined;
  /** The failures of restored commands that have preceded the listener. */
  readonly earlier: FailedCommand[] = [];
  readonly #warned = new Set<string>();
  readonly #platform: Platform;
  readonly #group: GroupId;
  /** Starts high, so that all numbers have one length, and ids sort in their order. */
  #lastNumber = 1e9;

  constructor(platform: Platform, group: GroupId) {
    this.#platform = platform;
    this.#group = group;
  }

  failed(proposal: ProposalHandle, error: RaftError, isRestored: boolean): KeptFailure | undefined {
    // Without a tracker, the caller of `propose` handles the error.
    if (!this.listener && !isRestored) return undefined;
    const row = {
      id: `${++this.#lastNumber}.${toBase64Url(randomOf(this.#platform)(12))}`,
      time: proposal.wallTime,
      ...this.stamp?.(),
      // A refusal can be reported after later entries have been applied.
      ...(proposal.index !== undefined && { index: proposal.index }),
      // IndexedDB would store the whole buffer of a view.
      payload: proposal.payload.slice(),
      ...(proposal.madeBy && { madeBy: proposal.madeBy }),
      error: { code: error.code, message: error.message, userMessage: error.userMessage, outcome: error.outcome },
    };
    const failure: FailedCommand = {
      proposal,
      error,
      row,
      kept: this.keepsFailures && this.#platform.database.kept ? { group: this.#group, put: row } : undefined,
      done: (isStored) => {
        failure.isStored = isStored;
        failure.onDone?.(isStored);
        if (failure.kept && --this.writing === 0) this.written?.();
      },
    };
    if (failure.kept) this.writing++;
    if (this.listener) this.listener(failure);
    else {
      this.earlier.push(failure);
      this.#platform.clock.after(unobservedWarningMs, () => {
        if (!proposal.isObserved) this.warn('a restored command has failed: read group.restored');
      });
    }
    return failure;
  }

  /** Warns once about something that a tracker would handle, unless there is one. */
  warn(message: string): void {
    if (!this.listener) warnOnce(this.#warned, `${message}, or call trackSync`);
  }
}
