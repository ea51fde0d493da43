/**
 * Checks L10 on links with limited bandwidth: no large payload is queued on a reliable link that is still transmitting
 * an earlier copy of it. One more copy is allowed after the receiver has reported a gap or a refusal, because it will
 * then discard the queued copy. Copies from before the sender was notified of a disconnection do not count.
 */
import type { NodeId, Term } from '../../../src/core/types.ts';
import type { MemberMessage } from '../../../src/transport/messages.ts';
import type { SlowLink, TransmissionWatcher } from '../cluster/slow-links.ts';
import type { Fail } from './violation.ts';

/** Payloads up to this size may be repeated freely (R24, R25). */
const maxRepeatedBytes = 1024;

interface QueuedCopy {
  readonly link: SlowLink;
  readonly from: NodeId;
  readonly to: NodeId;
  readonly name: string;
  isRefused: boolean;
}

export class ResendChecker implements TransmissionWatcher {
  readonly #fail: Fail;
  readonly #termOf: (id: NodeId) => Term | undefined;
  readonly #queued = new Set<QueuedCopy>();

  /** @param termOf returns the term of the leader to which a member sends its commands */
  constructor(fail: Fail, termOf: (id: NodeId) => Term | undefined) {
    this.#fail = fail;
    this.#termOf = termOf;
  }

  queued(link: SlowLink, message: MemberMessage): () => void {
    const { from, to } = message;
    const copies = this.#largePayloads(message).map((name): QueuedCopy => ({ link, from, to, name, isRefused: false }));
    for (const copy of copies) {
      const earlier = [...this.#queued].filter((other) => other.link === link && other.name === copy.name);
      if (link.isReliable && (earlier.length > 1 || earlier.some(({ isRefused }) => !isRefused))) {
        this.#fail('L10', `${from} resends ${copy.name} to ${to}, although the link is still delivering it`);
      }
      this.#queued.add(copy);
    }
    return () => {
      for (const copy of copies) this.#queued.delete(copy);
    };
  }

  received(message: MemberMessage): void {
    const isRejection = message.kind === 'AppendEntriesResponse' && message.conflict !== null;
    if (!isRejection && message.kind !== 'ProposeRefused') return;
    for (const copy of this.#queued) copy.isRefused ||= copy.from === message.to && copy.to === message.from;
  }

  abandoned(from: NodeId, to: NodeId): void {
    for (const copy of this.#queued) if (copy.from === from && copy.to === to) this.#queued.delete(copy);
  }

  /** Names the large payloads of a message. Data that is sent again under a new leader gets a new name. */
  #largePayloads(message: MemberMessage): readonly string[] {
    const isLarge = ({ byteLength }: Uint8Array): boolean => byteLength > maxRepeatedBytes;
    switch (message.kind) {
      case 'AppendEntries':
      case 'CommittedEntries':
        return message.entries
          .filter(({ data }) => isLarge(data))
          .map(({ index }) => `entry ${index} in ${message.kind} of term ${message.term}`);
      case 'InstallSnapshot':
      case 'CommittedSnapshot':
      case 'SnapshotCopy': {
        const { kind, snapshot, offset, data } = message;
        const term = 'term' in message ? message.term : 0;
        return isLarge(data) ? [`byte ${offset} of snapshot ${snapshot.id} in ${kind} of term ${term}`] : [];
      }
      case 'Propose': {
        const { session, sequence, proposer, payloads } = message;
        const term = this.#termOf(proposer) ?? 0;
        return payloads.flatMap((payload, i) =>
          isLarge(payload) ? [`command ${sequence + i} of session ${session} in term ${term}`] : [],
        );
      }
      default:
        return [];
    }
  }
}
