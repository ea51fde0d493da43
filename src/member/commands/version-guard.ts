/**
 * Keeps commands of an older machine version from following an upgrade in the log, where the newer reducer would
 * receive them. The leader refuses such commands. Their proposer then applies the upgrade, and converts them or halts.
 *
 * The leader cannot always determine the active version: an unapplied upgrade may fail, and a log-only member does not
 * see that `migrate` threw. So it also accepts a command whose proposer had already applied the last upgrade.
 */
import type { Raft } from '../../core/raft.ts';
import type { Index, Term } from '../../core/types.ts';
import { versionAfter } from '../../machine/apply/group-version.ts';
import { firstReleaseVersion } from '../../machine/releases/fingerprint.ts';
import { decodeEntry, type EntryContent, isProposed } from '../../machine/log/entries.ts';

type Log = Pick<Raft, 'term' | 'appliedIndex' | 'lastIndex' | 'entryAt'>;

export class VersionGuard {
  readonly #raft: Log;
  readonly #machine: { readonly version: number | null };
  #term: Term | null = null;
  /** The newest machine version that may be active at the end of the log; null before the first command. */
  #newest: number | null = null;
  /** The index of the last entry that may change the machine version. */
  #changedAt: Index = 0;

  constructor(raft: Log, machine: { readonly version: number | null }) {
    this.#raft = raft;
    this.#machine = machine;
  }

  /** The newest machine version that may be active at the end of the leader's log; null before the first command. */
  get newest(): number | null {
    const { term, appliedIndex } = this.#raft;
    if (term !== this.#term) this.#scanLog();
    else if (appliedIndex >= this.#changedAt) this.#newest = this.#machine.version;
    return this.#newest;
  }

  /**
   * Returns whether entries may be appended to the log.
   * @param checkedAt the index that the proposer had applied when it chose their versions
   * @param limit the initial version for a group that has none yet
   */
  accepts(contents: readonly EntryContent[], checkedAt: Index, limit: number): boolean {
    const { newest } = this;
    const hasNoVersion = this.#machine.version === null;
    if (!hasNoVersion && checkedAt >= this.#changedAt) return true;
    const required = Math.max(newest ?? 0, hasNoVersion ? limit : 0);
    if (required <= 1) return true;
    return contents.every((content) => content.kind !== 'command' || content.version >= required);
  }

  /**
   * Returns whether the operation that enables access control may be appended. A log-only member applies it in any
   * case, so it must not enter the log where the other members would ignore it: under an earlier version than its
   * proposer has assumed, or after a command that has named a release without `may` (C25).
   */
  acceptsBegin(begin: EntryContent, checkedAt: Index, limit: number): boolean {
    const running = this.#machine.version ?? limit;
    const assumed = isProposed(begin) ? begin.version : 0;
    if (Math.max(running, assumed) < firstReleaseVersion) return true;
    for (let index = this.#raft.lastIndex; index > checkedAt; index--) {
      if ((this.#raft.entryAt(index)?.kind ?? 'command') === 'command') return false;
    }
    return assumed <= running;
  }

  /** Records entries that were appended under the version limit `limit`, the last of them at `index`. */
  appended(contents: readonly EntryContent[], limit: number, index: Index): void {
    const hasNoVersion = this.#machine.version === null;
    if (hasNoVersion) {
      // In a group with access control, any entry up to the first valid one may turn out to set the version.
      this.#newest = Math.max(this.#newest ?? 0, limit);
      this.#changedAt = index;
    }
    if (limit === 1) return;
    for (const content of contents) {
      if (content.kind !== 'upgrade' && content.kind !== 'seal') continue;
      this.#newest = versionAfter(this.#newest, limit, content);
      this.#changedAt = index;
    }
  }

  /** Rebuilds the tracked version from the unapplied entries, because a new leader may have inherited an upgrade. */
  #scanLog(): void {
    const raft = this.#raft;
    this.#term = raft.term;
    this.#newest = this.#machine.version;
    this.#changedAt = raft.appliedIndex;
    for (let index = raft.appliedIndex + 1; index <= raft.lastIndex; index++) {
      const entry = raft.entryAt(index);
      const decoded = entry && decodeEntry(entry);
      if (decoded) this.appended([decoded.content], decoded.head.versionLimit, index);
    }
  }
}
