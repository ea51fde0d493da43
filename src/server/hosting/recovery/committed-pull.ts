/**
 * Pulls the committed entries of pages with an earlier release, which cannot send their whole log to a recovery.
 * Committed entries can be pulled without a leader (F5). Used by `LogCollection`.
 */
import type { AdmittedLink } from '../../../host/group-links.ts';
import type { GroupReplica } from '../../../host/group-replica.ts';
import type { MemberMessage } from '../../../transport/messages.ts';

/** How many polls without progress a request may remain unanswered before the next page is asked. */
const retryPolls = 2;

/**
 * One page is the source at a time, and the awaited pages take turns. The source changes when it is no longer awaited,
 * or after `retryPolls` polls without progress, unless its snapshot is being received.
 */
export class CommittedPull {
  /** The page that was asked last; null if none is awaited. */
  source: AdmittedLink | null = null;
  #progress = '';
  #idlePolls = 0;

  /** Asks the next of the awaited pages if that is due. */
  poll({ member }: GroupReplica, awaited: readonly AdmittedLink[]): void {
    const { commit, download } = member.status();
    const progress = `${commit} ${download?.receivedBytes} ${this.source?.link.progress?.()?.receivedBulkBytes}`;
    this.#idlePolls = progress === this.#progress ? this.#idlePolls + 1 : 0;
    this.#progress = progress;
    const position = awaited.findIndex((peer) => peer === this.source);
    // Another source would restart a snapshot transfer.
    const isLoading = member.components.raft.incomingSnapshot?.from === this.source?.admission.member;
    if (position >= 0 && (isLoading || this.#idlePolls < retryPolls)) return;
    this.#idlePolls = 0;
    this.source = awaited[(position + 1) % awaited.length] ?? null;
    if (this.source !== null) member.fetchFrom(this.source.admission.member);
  }

  /** Returns whether a message, which the replica has handled, shows that its sender has no further entries. */
  isExhausted({ member }: GroupReplica, message: MemberMessage, sender: AdmittedLink): boolean {
    if (message.kind === 'CommittedEntries') {
      const { prevIndex, prevTerm, entries } = message;
      const isSameHistory = (member.components.raft.entryAt(prevIndex)?.term ?? prevTerm) === prevTerm;
      // A source whose send budget is spent also responds without entries.
      return isSameHistory && entries.length === 0 && prevIndex >= (sender.admission.point?.commit ?? 0);
    }
    // A browser that is still joining does not respond, but its own request shows how much it has.
    if (message.kind === 'Fetch') return message.commit <= member.status().commit;
    return message.kind === 'FetchRefused' && sender === this.source;
  }
}
