/** The part of a `MemberPolicy` that decides who may connect, and what each peer may send and receive. */
import type { NodeId } from '../core/types.ts';
import type { GroupMessage } from '../transport/messages.ts';
import type { Admission, PeerLink } from '../transport/transport.ts';

/** How to handle a message from a read-only peer. Except for `exempt`, the readers' rate limit applies. */
export type ReaderVerdict =
  /** Refuses the link if readers may not send such a message. */
  | 'strict'
  /** Drops the message if readers may not send it, and keeps the link. */
  | 'lenient'
  /** Accepts the message, whatever its kind. */
  | 'allow'
  /** Handles the message as if the peer had full access. */
  | 'exempt';

export interface LinkPolicy {
  /** Whether the policy admits and removes whole browsers. A removed browser can then be readmitted. */
  readonly managesBrowsers: boolean;
  /** Returns a member's access level, or undefined if its invite decides. */
  accessOf(member: NodeId): Admission['kind'] | undefined;
  /** Returns whether a member may not connect, whether or not the configuration still lists it. */
  excludes(member: NodeId): boolean;
  /** Returns the part of a message that its recipient may see, or null if it must not be sent. */
  filterOutgoing(message: GroupMessage, to: Admission): GroupMessage | null;
  /** Returns the part of a message from another browser to handle, or null to drop it. */
  filterIncoming(message: GroupMessage, from: Admission, link: PeerLink): GroupMessage | null;
  /** Decides about a message from a read-only peer in another browser, after `filterIncoming`. */
  checkReader(message: GroupMessage, from: Admission): ReaderVerdict;
}

/** The policy without access control: only a peer's invite and the configuration restrict it. */
export const openLinkPolicy: LinkPolicy = {
  managesBrowsers: false,
  accessOf: () => undefined,
  excludes: () => false,
  filterOutgoing: (message) => message,
  filterIncoming: (message) => message,
  checkReader: () => 'strict',
};
