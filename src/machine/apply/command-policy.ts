/**
 * The interface through which the apply loop authenticates and authorizes commands. A policy is deterministic, and its
 * state is replicated: only log entries and snapshots change it. The access-control feature implements it.
 */
import type { Index } from '../../core/types.ts';
import type { Author } from '../author.ts';

/**
 * How a command was authenticated: not at all, by its device's signature, by that and the invite key's signature (for a
 * `join`), or as the entry in which a recovery stores the group's permissions (P18).
 */
export type Proof = 'none' | 'device' | 'device-and-invite' | 'recovery';

/** The log index and the timestamps of the command that is being applied. */
export interface Moment {
  readonly index: Index;
  /** The group time, in milliseconds. See `ApplyContext.time`. */
  readonly time: number;
  readonly wallTime: number;
}

/** The header fields of a command in the log that a policy checks. */
export interface CommandHead {
  readonly session: string;
  /** The member that opened the session. Present in a session's first command; otherwise null. */
  readonly proposer: string | null;
  readonly isSigned: boolean;
}

/** What the apply loop does with a command. */
export type Validity =
  /** Runs it, if it is the next in its session. */
  | 'valid'
  /** Ignores it. */
  | 'invalid'
  /** Treats its whole session as expired. */
  | 'stale-session'
  /** Passes it to `CommandPolicy.enableWith`, outside any session. */
  | 'enables'
  /** Passes it to `CommandPolicy.restore`, outside any session. */
  | 'replaces';

/** Decides who may do what. A system command is one that the policy applies itself, instead of the machine. */
export interface CommandPolicy {
  /** Whether a log entry has enabled the policy, so that commands have authors. */
  readonly isEnabled?: boolean;
  /**
   * Classifies a command before its sequence number is checked.
   * @param opened the commit index at which the command's session was opened
   * @param isRequired whether the machine version requires access control; null on a log-only member, which cannot know
   */
  classify(head: CommandHead, isSystem: boolean, opened: Index, proof: Proof, isRequired: boolean | null): Validity;
  /** Returns the user who owns a session. Without an author, neither `authorize` nor `applySystem` is called. */
  authorIn(session: string): Author | undefined;
  /** Returns whether `authorize` would accept an upgrade. A member with older code halts only at such an upgrade. */
  mayUpgrade(author: Author | undefined): boolean;
  /** Returns whether `authorize` would accept an application command. Only such a command can name a release. */
  mayWrite(author: Author | undefined): boolean;
  /**
   * Checks the permission for an application command (`write`) or an upgrade (`manage`).
   * @throws RaftError NOT_ALLOWED
   */
  authorize(author: Author, right: 'write' | 'manage', at: Moment): void;
  /** Applies a command that was classified as `enables`. Returns whether the policy is now enabled. */
  enableWith(body: Uint8Array, at: Moment): boolean;
  /**
   * Applies a system command. Throws to reject it.
   * @returns the result, and its encoding for the session table
   */
  applySystem(body: Uint8Array, author: Author, at: Moment, proof: Proof): { result: unknown; value: Uint8Array };
  /**
   * Returns whether the library proposes this system command by itself, so that it is no user's work.
   * @throws Error if it is malformed
   */
  isAutomatic?(body: Uint8Array): boolean;
  /** Encodes the policy's state. Returns null if there is none, and the snapshot then keeps its older format. */
  snapshot(): Uint8Array | null;
  /** Whether `restore` is supported. If not, the member halts at a snapshot that contains the state of a policy. */
  readonly canRestore: boolean;
  restore(bytes: Uint8Array): void;
  /** Whether releases before 0.3 must halt at a snapshot, because they cannot restore the policy's state. */
  readonly haltsReleasedCode?: boolean;
  /** The index up to which members discard their history (P41); null unless the group has enabled erasures. */
  readonly erasedAt?: Index | null;
}

/** The policy without access control: allows every ordinary command, and ignores signed and system commands. */
export const openCommandPolicy: CommandPolicy = {
  classify: ({ isSigned }, isSystem) => (isSigned || isSystem ? 'invalid' : 'valid'),
  authorIn: () => undefined,
  mayUpgrade: () => true,
  mayWrite: () => true,
  authorize: () => undefined,
  enableWith: () => false,
  applySystem: () => ({ result: undefined, value: new Uint8Array(0) }),
  snapshot: () => null,
  canRestore: false,
  restore: () => undefined,
};
