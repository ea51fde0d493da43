/** Sends the core's messages on the control or bulk lane, and drops messages that a later one supersedes. */
import type { Raft } from '../core/raft.ts';
import type { AppendEntries, AppendEntriesResponse, BulkMessage, Message, MessageKind, NodeId } from '../core/types.ts';
import type { Transport } from '../transport/transport.ts';

export interface OutgoingMessagesInit {
  readonly raft: Pick<Raft, 'role' | 'term' | 'reportUnsent'>;
  readonly transport: Transport;
  /** Runs `action` in a separate, later event. See `Clock.later`. */
  readonly later: (action: () => void) => void;
  /** Returns whether the recipient is known to be waiting for this commit notification. Called once per message. */
  readonly isAwaited: (notification: AppendEntries) => boolean;
}

export class OutgoingMessages {
  readonly #init: OutgoingMessagesInit;
  /**
   * The delayed commit notifications, by recipient: empty appends that no member is waiting for. Applications often
   * propose again right after a commit. The next append then carries the commit index, which saves half of all
   * messages.
   */
  readonly #delayedNotifications = new Map<NodeId, AppendEntries>();
  #isFlushScheduled = false;

  constructor(init: OutgoingMessagesInit) {
    this.#init = init;
  }

  /**
   * Sends messages in order. If the transport refuses an append or a snapshot chunk, later bulk messages to that member
   * are dropped too. The core is notified, and resumes when the member responds.
   */
  send(messages: readonly Message[]): void {
    const full: NodeId[] = [];
    messages.forEach((message, i) => {
      if (!isBulk(message)) {
        // Several writes may become durable at once: only the last acknowledgement is needed.
        if (!supersedes(messages[i + 1], message)) this.#init.transport.send(message.to, message, 'control');
      } else if (!full.includes(message.to) && !this.#holdsBack(message) && !this.#sendBulk(message)) {
        full.push(message.to);
      }
    });
    // Set the timer last, so that it does not delay the messages: it costs about a third as much as sending one.
    this.#scheduleFlush();
  }

  /**
   * Delays a commit notification that its recipient is not waiting for. A delayed notification is dropped if a later
   * append to the same member supersedes it. Returns false if the message must be sent now.
   */
  #holdsBack(message: BulkMessage): boolean {
    if (message.kind !== 'AppendEntries') return false;
    this.#delayedNotifications.delete(message.to);
    if (message.needsNoAnswer !== true || this.#init.isAwaited(message)) return false;
    this.#delayedNotifications.set(message.to, message);
    return true;
  }

  #scheduleFlush(): void {
    if (this.#delayedNotifications.size === 0 || this.#isFlushScheduled) return;
    this.#isFlushScheduled = true;
    this.#init.later(() => {
      this.#isFlushScheduled = false;
      const { role, term } = this.#init.raft;
      for (const notification of this.#delayedNotifications.values()) {
        if (role === 'leader' && notification.term === term) this.#sendBulk(notification);
      }
      this.#delayedNotifications.clear();
    });
  }

  #sendBulk(message: BulkMessage): boolean {
    const isSent = this.#init.transport.send(message.to, message, 'bulk');
    if (!isSent) this.#init.raft.reportUnsent(message);
    return isSent;
  }
}

const bulkKinds: ReadonlySet<MessageKind> = new Set([
  'AppendEntries',
  'InstallSnapshot',
  'CommittedEntries',
  'CommittedSnapshot',
]);

/**
 * Returns whether a message uses the bulk lane. All appends must share one lane, because a follower rejects an append
 * that arrives out of order. Snapshots use it too, so that they never delay heartbeats.
 */
function isBulk(message: Message): message is BulkMessage {
  return bulkKinds.has(message.kind);
}

/** Returns whether `next` acknowledges everything that `message` does. */
function supersedes(next: Message | undefined, message: Message): boolean {
  if (next === undefined || !isAcknowledgement(next) || !isAcknowledgement(message)) return false;
  return next.to === message.to && next.term === message.term && next.index >= message.index;
}

function isAcknowledgement(message: Message): message is AppendEntriesResponse {
  return message.kind === 'AppendEntriesResponse' && message.conflict === null;
}
