/** Assembles another member's log from its `LogPart` messages. It requests only what no known log has (I10). */
import type { Entry, Index } from '../../../core/types.ts';
import { concatenate } from '../../../encoding/concatenate.ts';
import { crc32c } from '../../../encoding/crc32c.ts';
import { exemptBytes, SessionMeter } from '../../../machine/snapshot/snapshot-size.ts';
import { type CommittedState, logUpTo } from '../../../storage/cross-tab-database.ts';
import type { LogPart, LogRequest } from '../../../transport/messages.ts';
import { commonIndex, decodeEntries, endOf, type LogOutline, outlineOf } from '../../../features/recovery/log-parts.ts';

/**
 * A download receives the entries after `#sharedIndex`, then the snapshot unless it has a `base`, and is then complete.
 * It accepts only the part that `next` names, so what it has is always contiguous, and a repeated part changes nothing.
 * Call `finish` only when `next` is null.
 */
export class LogDownload {
  readonly #outline: LogOutline;
  /** The known log that supplies everything up to `#sharedIndex`; null if the whole log is downloaded. */
  readonly base: CommittedState | null = null;
  readonly #sharedIndex: Index;
  readonly #entries: Entry[] = [];
  readonly #chunks: Uint8Array[] = [];
  readonly #sessions: SessionMeter | null;
  #snapshotBytes = 0;
  receivedBytes = 0;

  constructor(outline: LogOutline, known: readonly CommittedState[]) {
    this.#outline = outline;
    this.#sessions = outline.snapshot && new SessionMeter(outline.snapshot);
    this.#sharedIndex = outline.start.index;
    for (const log of known) {
      const common = commonIndex(outline, outlineOf(log.state));
      const isUsable = common === endOf(outline).index || common >= (log.state.snapshot?.index ?? 1);
      if (!isUsable || common < this.#sharedIndex) continue;
      this.base = log;
      this.#sharedIndex = common;
    }
  }

  get invite(): LogOutline['invite'] {
    return this.#outline.invite;
  }

  /** Returns whether the received bytes exceed a size limit, which exempts sessions (K13). */
  exceeds(limit: number): boolean {
    return this.receivedBytes - exemptBytes(this.#sessions?.sessionBytes(this.#snapshotBytes) ?? 0, limit) > limit;
  }

  /** The part to request next; null when the log is complete. */
  get next(): Pick<LogRequest, 'part' | 'at'> | null {
    const { snapshot } = this.#outline;
    const last = this.#sharedIndex + this.#entries.length;
    if (last < endOf(this.#outline).index) return { part: 'entries', at: last + 1 };
    const lacksSnapshot = this.base === null && this.#snapshotBytes < (snapshot?.bytes ?? 0);
    return lacksSnapshot ? { part: 'snapshot', at: this.#snapshotBytes } : null;
  }

  /**
   * Adds a part, and returns false if it is not the next one.
   * @throws RangeError if it is malformed
   */
  add({ part, at, data }: LogPart): boolean {
    const { next } = this;
    if (next?.part !== part || next.at !== at || data.length === 0) return false;
    this.receivedBytes += data.length;
    if (part === 'entries') {
      for (const entry of decodeEntries(data, at, this.#outline)) this.#entries.push(entry);
    } else {
      this.#chunks.push(data.slice());
      this.#sessions?.add(at, data);
      this.#snapshotBytes += data.length;
    }
    return true;
  }

  /**
   * Returns the complete log.
   * @throws RangeError if its snapshot is damaged
   */
  finish(): CommittedState {
    const { base } = this;
    const { start, snapshot, commit } = this.#outline;
    const { term } = endOf(this.#outline);
    if (base !== null) {
      const baseSnapshot = base.state.snapshot?.index ?? 0;
      const shared = logUpTo(base.state, Math.max(this.#sharedIndex, baseSnapshot));
      const hardState = {
        term: Math.max(term, shared.hardState.term),
        vote: null,
        commit: Math.max(commit, baseSnapshot),
      };
      return { read: base.read, state: { ...shared, hardState, entries: [...shared.entries, ...this.#entries] } };
    }
    const bytes = concatenate(this.#chunks);
    if (snapshot !== null && crc32c(bytes) !== snapshot.checksum) throw new RangeError('the snapshot is damaged');
    return {
      state: { start, snapshot, hardState: { term, vote: null, commit }, entries: this.#entries },
      read: (offset, length) => Promise.resolve(bytes.slice(offset, offset + length)),
    };
  }
}
