/**
 * Trace events: one for each transition of a replica, emitted synchronously. Checkers, visualizers and trace files all
 * use this one stream. Without a listener no event is built.
 */
import type { MembershipChange } from './configuration.ts';
import type { Decision } from './safety-rules.ts';
import type { ProgressState } from './progress.ts';
import type {
  Configuration,
  Entry,
  HardState,
  Index,
  LogStart,
  Message,
  MessageKind,
  NodeId,
  Snapshot,
} from './types.ts';

/** A replica's Raft role. A `pre-candidate` is collecting pre-votes and has not incremented its term yet. */
export type RoleName = 'follower' | 'pre-candidate' | 'candidate' | 'leader';

export type TraceDetail =
  /** The first event for each listener: the current log and applied index. */
  | {
      readonly name: 'InitState';
      readonly start: Pick<LogStart, 'index' | 'term'>;
      readonly entries: readonly Entry[];
      readonly applied: Index;
    }
  /** Emitted after the replica has entered the role. Becoming a pre-candidate does not change the term. */
  | { readonly name: 'BecomeFollower' | 'BecomePreCandidate' | 'BecomeCandidate' | 'BecomeLeader' }
  /**
   * A message was queued for sending. A candidate's own vote is a message to itself, which is received once it is
   * durable.
   */
  | { readonly name: `Send${MessageKind}`; readonly message: Message }
  /** A message was received. Emitted before the message is processed. */
  | { readonly name: `Receive${MessageKind}`; readonly message: Message }
  /** A leader appended one entry to its log. */
  | { readonly name: 'Replicate'; readonly entry: Entry }
  /** A leader acknowledges its own log: sent when it appends, received when that is durable (D3). */
  | { readonly name: 'SendSelfAppend' | 'ReceiveSelfAppend'; readonly ackIndex: Index }
  /** The commit index advanced. */
  | { readonly name: 'Commit' }
  /**
   * The leader appended a membership change, with the proposer's reason if any. `ApplyConfChange` follows when it takes
   * effect.
   */
  | { readonly name: 'ChangeConf'; readonly change: MembershipChange; readonly reason?: string }
  | { readonly name: 'ApplyConfChange'; readonly configuration: Configuration }
  /** A write completed: the log up to `durable`, and this hard state, are now durable. */
  | { readonly name: 'Persisted'; readonly durable: Index; readonly hardState: HardState }
  | { readonly name: 'SnapshotTaken' | 'SnapshotInstalled'; readonly snapshot: Snapshot }
  | { readonly name: 'TransferStart'; readonly target: NodeId }
  | { readonly name: 'ReadStart'; readonly context: number }
  | { readonly name: 'ReadReady'; readonly context: number; readonly index: Index }
  | TraceDetailOnRequest;

/** Optional detail events for visualizers, emitted only if the listener requests details. See `Raft.observe`. */
type TraceDetailOnRequest =
  /** A safety rule made a decision. */
  | { readonly name: 'Decision'; readonly decision: Decision }
  /** The log was retained up to `after`, and these entries were appended. */
  | { readonly name: 'TakeEntries'; readonly after: Index; readonly entries: readonly Entry[] }
  | { readonly name: 'Applied'; readonly applied: Index }
  /** The log was compacted up to and including this entry. */
  | { readonly name: 'Compact'; readonly start: Pick<LogStart, 'index' | 'term'> }
  /** A member's replication progress changed on the leader. */
  | {
      readonly name: 'Progress';
      readonly member: NodeId;
      readonly progress: ProgressState;
      readonly match: Index;
      readonly next: Index;
    };

/** The state of the replica when the event happened. */
export interface TraceContext {
  readonly node: NodeId;
  readonly role: RoleName;
  readonly state: HardState;
  /** The last index of the log. */
  readonly last: Index;
  /** The voters, and the outgoing voters of a joint configuration. */
  readonly conf: readonly [readonly NodeId[], readonly NodeId[]];
  readonly learners: readonly NodeId[];
  /** The id of the current leader; null if unknown. */
  readonly leader: NodeId | null;
  /** The ticks remaining until the election timeout; null on a leader. */
  readonly timer: number | null;
}

/** An event in a replica, with the replica's state at that moment. */
export type TraceEvent = TraceContext & TraceDetail;

/** Receives a replica's trace events. See `Raft.observe`. */
export type TraceListener = (event: TraceEvent) => void;

interface MessageEvents {
  readonly sent: `Send${MessageKind}`;
  readonly received: `Receive${MessageKind}`;
}

const eventsByKind: Partial<Record<MessageKind, MessageEvents>> = {};

/**
 * Returns the send and receive event names for a message kind. They are cached, because listeners compare them on every
 * event.
 */
export function messageEvents(kind: MessageKind): MessageEvents {
  return (eventsByKind[kind] ??= { sent: `Send${kind}`, received: `Receive${kind}` });
}
