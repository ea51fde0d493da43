/**
 * `flotilla/core`: the Raft algorithm as a deterministic state machine, without I/O, clock or randomness of its own.
 * The caller supplies ticks, messages and proposals, and executes the effects that `ready` returns. Call
 * `raft.enablePeers(peerProtocol)` first, unless the replica is the only member. `ARCHITECTURE.md` describes what the
 * rest of the library adds.
 */
export type { MembershipChange, MembershipStep } from './configuration.ts';
export type { FailedRead, Ready, ReadyRead, SnapshotRead, StagedPart, Write } from './effects.ts';
export { InvariantViolation } from './invariant-violation.ts';
export type { MembershipOptions, MembershipResult } from './membership-proposals.ts';
export type { TransferResult } from './leadership-transfer.ts';
export type { LinkActivity } from './link-activity.ts';
export { defaultRaftOptions, type RaftOptions } from './options.ts';
export { emptyState } from './initial-state.ts';
export type { ProposeResult } from './commitment.ts';
export { peerProtocol } from './peer-protocol.ts';
export { Raft, type RaftInit } from './raft.ts';
export { type Random, seededRandom } from './random.ts';
export type { ReadRequestResult } from './read-index.ts';
export { type Decision, type RuleName, type Rules, standardRules } from './safety-rules.ts';
export type { FollowerProgress, RaftStatus, SubscriberStatus } from './status.ts';
export type { RoleName, TraceEvent, TraceListener } from './trace.ts';
export type {
  Configuration,
  Entry,
  HardState,
  Index,
  LogStart,
  Message,
  NodeId,
  PersistentState,
  Snapshot,
  Term,
} from './types.ts';
