/**
 * The interface through which a member signs and verifies commands, and learns which members may vote or manage the
 * group. Unlike the `CommandPolicy` that it supplies, a member policy is local: it does not affect how entries are
 * applied. The access-control feature implements it, and `openPolicy` is the default.
 */
import type { Clock } from '../clock.ts';
import type { Raft } from '../core/raft.ts';
import type { Entry, Index, NodeId } from '../core/types.ts';
import type { Author } from '../machine/author.ts';
import { type CommandPolicy, openCommandPolicy, type Proof } from '../machine/apply/command-policy.ts';
import type { ReplicatedMachine } from '../machine/replicated-machine.ts';
import type { BrowserUser, Maker } from '../storage/storage.ts';
import type { Origin } from '../transport/messages.ts';
import { type LinkPolicy, openLinkPolicy } from './link-policy.ts';
import type { PeerReports } from './peer-reports.ts';
import type { ProposalBatch } from './commands/proposal-queue.ts';
import type { ConfirmedChanges } from './membership/confirmed-changes.ts';
import type { MemberFacts } from './membership/member-facts.ts';
import type { SessionId } from '../machine/log/log-command.ts';

/** The policy of one member. An instance must not be shared, because `commands` holds replicated state. */
export interface MemberPolicy {
  readonly commands: CommandPolicy;
  /** Connects the policy to its member. Called once, after the machine was created with `commands`. */
  attach(context: PolicyContext): AttachedPolicy;
}

/** The parts of a member that its policy may use. */
export interface PolicyContext {
  readonly id: NodeId;
  readonly raft: Raft;
  readonly machine: Pick<
    ReplicatedMachine<unknown, unknown, unknown>,
    'requiresAccessControl' | 'running' | 'version' | 'shared' | 'definition' | 'seal' | 'proposerOf'
  >;
  readonly peers: Pick<PeerReports, 'isAlwaysOn' | 'isAwaitingReportOf' | 'leadersVersionLimit' | 'linked'>;
  readonly clock: Pick<Clock, 'now'>;
  /** Reports that all requested signatures are ready, so that the commands can be sent. */
  readonly signed: () => void;
  /** Reports that the oldest waiting entry has been verified and can be applied. */
  readonly checked: () => void;
}

export interface AttachedPolicy {
  /** Changes whenever a permission changes. */
  readonly revision: number;
  readonly signing: CommandSigning;
  readonly membership: MembershipPolicy;
  readonly links: LinkPolicy;
  /** Omitted by a policy without state. */
  readonly origins?: OriginPolicy;
}

/** A signed command in the log from before the entry at which the local policy was enabled. */
export interface SkippedCommand {
  readonly index: Index;
  /** False if every member may have ignored it. */
  readonly isCertain: boolean;
}

/** Tells `OriginCheck` at which entry the state of a policy has started. */
export interface OriginPolicy {
  /** Returns the origin of the local state, which has applied the log up to `index`. */
  ownOrigin(index: Index): Origin;
  /** Returns the origin of a `CommandPolicy.snapshot` at `index`. */
  originOf(state: Uint8Array | null, index: Index): Origin;
  /** Searches the retained log, up to the `applied` index, for the first command that the local state has missed. */
  findSkipped(applied: Index): SkippedCommand | null;
  isSigned(entry: Entry): boolean;
  /** Returns whether a member could lead, and so could replace the local state anyway. */
  isTrusted(member: NodeId): boolean;
}

/** How a group gets its first users and their roles (P15, P58). */
export interface RolesStart {
  /** Whether the group needs the entry that lists them before any command can take effect. */
  readonly isDue: boolean;
  /** Whether that entry is due, and this member does not know whom it must name as the owner. */
  readonly awaitsCreator: boolean;
  /** Whether this member may make the upgrade that adds roles. */
  readonly mayAdd: boolean;
  /** Returns whether an upgrade to `version` would add roles, judging by the entries that this member has applied. */
  areAddedBy(version: number): boolean;
}

/** Follows a command from its proposer, through the leader, to the apply loop. */
export interface CommandSigning {
  /** Whether commands are currently signed. */
  readonly isActive: boolean;
  readonly roles: RolesStart;
  /** The number of bytes that `sign` may add to a payload. */
  readonly overheadBytes: number;
  /** The author of this member's commands: null if the user may not write, and undefined if commands have no author. */
  readonly author: Author | null | undefined;
  /** Returns the user to record with a change that is made now. See `StoredProposal.madeBy`. */
  user?(): BrowserUser | undefined;
  /** Returns whether a command of `maker` would get another author, so that `sign` replaces it by a placeholder. */
  isOtherThan?(maker: Maker): boolean;
  /**
   * Returns whether this member's commands may be sent now.
   * @param send sends a batch of the policy's own commands to the leader
   */
  prepare(send: (batch: ProposalBatch) => boolean): boolean;
  /** Returns the longest prefix of a batch that is ready to be sent, and starts signing the rest. */
  sign(batch: ProposalBatch): readonly Uint8Array[];
  /** Starts to sign the only payload of a session. Returns false, and never calls `done`, if it needs no signature. */
  signAlone(session: SessionId, payload: Uint8Array, done: (signed: Uint8Array) => void): boolean;
  /**
   * Decides whether the leader may append these commands now.
   * @returns the milliseconds to add to the group time, or null if the proposer must retry later
   */
  admit(proposer: NodeId, payloads: readonly Uint8Array[]): number | null;
  /** Returns what the leader appends in place of a payload that `admit` has accepted. */
  amend?(payload: Uint8Array): Uint8Array;
  /** Starts to verify entries that were just appended to the log. */
  arrived(entries: readonly Entry[]): void;
  /** Queues newly committed entries, and returns the verified prefix of the queue, which can be applied now. */
  takeVerified(committed: readonly Entry[]): readonly Entry[];
  /** Returns the verification result of an entry that `takeVerified` has returned. */
  proofOf(entry: Entry): Proof;
  /**
   * Verifies a log from its first entry, for a replay on a temporary machine. Calls `done` with a new `CommandPolicy`
   * in its initial state, and with the verification results in order. A missing result means `none`.
   */
  verifyLog(entries: readonly Entry[], done: (policy: CommandPolicy, proofs: readonly Proof[]) => void): void;
}

/** Restricts the Raft configuration, and who may change it. */
export interface MembershipPolicy {
  /** Returns whether the autopilot may promote a member. */
  mayVote(id: NodeId): boolean;
  /** Returns whether a member may request membership changes. Leadership transfers do not need this permission. */
  mayManage(id: NodeId): boolean;
  /** Whether a voter has lost its access. The leader appends no commands until that voter is demoted (P16). */
  readonly hasRemovedVoter: boolean;
  /** Whether the leader's log has an unapplied entry that may change permissions. Only a leader may ask. */
  readonly hasUnappliedOperation: boolean;
  /**
   * Proposes the next membership change that the policy requires. Returns whether a change was proposed.
   * @param sampleMembers returns the leader's facts about each member; null unless this member is the leader
   */
  reconcile(sampleMembers: () => readonly MemberFacts[] | null, check: Pick<ConfirmedChanges, 'propose'>): boolean;
}

export const unsignedCommands: CommandSigning = {
  isActive: false,
  roles: { isDue: false, awaitsCreator: false, mayAdd: false, areAddedBy: () => false },
  overheadBytes: 0,
  author: undefined,
  prepare: () => true,
  sign: ({ payloads }) => payloads,
  signAlone: () => false,
  admit: () => 0,
  arrived: () => undefined,
  takeVerified: (committed) => committed,
  proofOf: () => 'none',
  verifyLog: (_, done) => done(openCommandPolicy, []),
};

const attached: AttachedPolicy = {
  revision: 0,
  signing: unsignedCommands,
  membership: {
    mayVote: () => true,
    mayManage: () => true,
    hasRemovedVoter: false,
    hasUnappliedOperation: false,
    reconcile: () => false,
  },
  links: openLinkPolicy,
};

/** The policy without access control, which allows everything. It has no state, so all members share it. */
export const openPolicy: MemberPolicy = { commands: openCommandPolicy, attach: () => attached };
