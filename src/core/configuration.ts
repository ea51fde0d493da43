/**
 * A group's configuration: its members and their kinds, the excluded ids, and its encoding as a log entry.
 * `next-configuration.ts` computes the configuration that results from a change.
 */
import type { Configuration, Index, NodeId, PersistentState } from './types.ts';

/** A `voter` counts toward the quorum. A `learner` only replicates, and can be promoted. A `reader` is read-only. */
export type MemberKind =
  | 'voter'
  /** A non-voting member that replicates the log and can be promoted to voter. */
  | 'learner'
  /** A read-only member that replicates the log and cannot be promoted to voter (M18). */
  | 'reader';

/**
 * A change to one member. The `add-` steps add `id` as that kind of member, or change the kind of an existing member. A
 * reader can only become a learner, and a voter cannot become a reader directly.
 */
export interface MemberStep {
  readonly kind: 'add-voter' | 'add-learner' | 'add-reader' | 'remove';
  readonly id: NodeId;
}

/**
 * `ban` removes all members whose id starts with the prefix and blocks such ids from joining; `unban` lifts the ban.
 */
export interface BanStep {
  readonly kind: 'ban' | 'unban';
  readonly prefix: string;
}

/** One step of a membership change. */
export type MembershipStep = MemberStep | BanStep;

/** A change to the configuration: applied directly, or by entering or leaving joint consensus. */
export type MembershipChange =
  /** A change without joint consensus, which may add or remove at most one voter. */
  | { readonly kind: 'simple'; readonly steps: readonly MembershipStep[] }
  /**
   * Enters a joint configuration. The leader leaves it automatically if `autoLeave` is true, and otherwise on
   * `leaveJoint`.
   */
  | { readonly kind: 'enter-joint'; readonly steps: readonly MembershipStep[]; readonly autoLeave: boolean }
  | { readonly kind: 'leave-joint' };

export type ChangeRefusal =
  /** The current configuration is joint, and must be left before another change. */
  | 'joint'
  | 'not-joint'
  /** The change adds or removes more than one voter, which requires joint consensus. */
  | 'needs-joint'
  | 'no-voter-left'
  /** The change would turn a read-only member directly into a voter, or a voter into a read-only member. */
  | 'reader-is-reader'
  | 'too-many-banned';

export function isJoint({ outgoing }: Configuration): boolean {
  return outgoing.length > 0;
}

export function bootstrapConfiguration(voters: readonly NodeId[]): Configuration {
  return {
    version: 0,
    voters: sorted(new Set(voters)),
    outgoing: [],
    learners: [],
    learnersNext: [],
    autoLeave: false,
    readers: [],
    removed: [],
    banned: [],
  };
}

/** Returns all members, sorted by id: voters, outgoing voters and learners. */
export function membersOf({ voters, outgoing, learners }: Configuration): NodeId[] {
  return sorted(new Set([...voters, ...outgoing, ...learners]));
}

/** Returns all voters, including the outgoing voters of a joint configuration, sorted by id. */
export function votersOf({ voters, outgoing }: Configuration): NodeId[] {
  return sorted(new Set([...voters, ...outgoing]));
}

export function isVoter({ voters, outgoing }: Configuration, id: NodeId): boolean {
  return voters.includes(id) || outgoing.includes(id);
}

/** Returns whether `id` is the only voter, and the configuration is not joint. */
export function isOnlyVoter({ voters, outgoing }: Configuration, id: NodeId): boolean {
  return voters.length === 1 && voters[0] === id && outgoing.length === 0;
}

export function isMember(configuration: Configuration, id: NodeId): boolean {
  return isVoter(configuration, id) || configuration.learners.includes(id);
}

/**
 * Returns a member's kind, or null if `id` is not a member. An outgoing voter counts as a voter until the joint
 * configuration is left.
 */
export function memberKind(configuration: Configuration, id: NodeId): MemberKind | null {
  if (isVoter(configuration, id)) return 'voter';
  if (configuration.readers.includes(id)) return 'reader';
  return configuration.learners.includes(id) ? 'learner' : null;
}

/**
 * Validates a configuration from storage or the network. Returns a description of the first inconsistency, or null if
 * it is valid.
 */
export function configurationFault(configuration: Configuration): string | null {
  const { voters, outgoing, learners, learnersNext, readers, removed, banned } = configuration;
  for (const list of [voters, outgoing, learners, learnersNext, readers, banned]) {
    if (!isAscending(list)) return 'a list of ids is unsorted or has duplicates';
  }
  if (new Set(removed).size < removed.length) return '`removed` has duplicate ids';
  if (learners.some((id) => isVoter(configuration, id))) return 'a member is both a voter and a learner';
  if (!learnersNext.every((id) => outgoing.includes(id) && !voters.includes(id))) {
    return '`learnersNext` has a member that is not being demoted';
  }
  return readers.every((id) => learners.includes(id)) ? null : 'a read-only member is not a learner';
}

function isAscending(ids: readonly string[]): boolean {
  return ids.every((id, i) => i === 0 || id > (ids[i - 1] ?? ''));
}

export function sorted<Id extends string>(ids: Iterable<Id>): Id[] {
  return [...ids].sort();
}

/*
 * Limits on the two lists of excluded ids: removed members, whose ids are never reused (M10), and banned id prefixes
 * (M19). Both are part of the configuration, which is sent whole in entries and snapshots, so they must be bounded.
 *
 * - When there are too many removals, the oldest is dropped. This is safe: that member is then treated like an evicted
 *   learner (M23), and needs a valid invite to join again.
 * - When there are too many bans, new bans are refused until one is lifted. Dropping the oldest would readmit a banned
 *   member.
 */

export const maxRemoved = 128;

export const maxBanned = 128;

export type Exclusion = 'removed' | 'banned';

export function isBanned({ banned }: Pick<Configuration, 'banned'>, id: NodeId): boolean {
  return banned.some((prefix) => id.startsWith(prefix));
}

/**
 * Returns why `id` is excluded from the group, or null if it is a member or may be added. An outgoing voter is not
 * excluded until the joint configuration is left, because its vote may still be needed (M6).
 */
export function exclusionOf(configuration: Configuration, id: NodeId): Exclusion | null {
  if (isMember(configuration, id)) return null;
  if (isBanned(configuration, id)) return 'banned';
  return configuration.removed.includes(id) ? 'removed' : null;
}

/**
 * Returns `next` with an updated `removed` list: adds the members of `before` that `next` drops, omits the members of
 * `next`, and keeps only the latest `maxRemoved` ids.
 */
export function withRemovedMembers(before: Configuration, next: Configuration): Configuration {
  const known = before.removed.filter((id) => !isMember(next, id));
  const leavers = membersOf(before).filter((id) => !isMember(next, id));
  return { ...next, removed: [...known, ...leavers].slice(-maxRemoved) };
}

/** Returns the configuration that results from leaving a joint configuration (dissertation, section 4.3). */
export function leftJoint(configuration: Configuration, version: Index): Configuration {
  const { learners, learnersNext } = configuration;
  const left = {
    ...configuration,
    version,
    outgoing: [],
    learners: sorted(new Set([...learners, ...learnersNext])),
    learnersNext: [],
    autoLeave: false,
  };
  return withRemovedMembers(configuration, left);
}

/**
 * Encodes the data of a membership change entry: the complete resulting configuration, as ASCII JSON. A list of steps
 * would not suffice, because a member that joins later lacks the initial configuration to apply them to.
 */
export function encodeConfiguration(configuration: Configuration): Uint8Array {
  const json = JSON.stringify(configuration).replace(
    /[^ -~]/g,
    (unit) => `\\u${unit.charCodeAt(0).toString(16).padStart(4, '0')}`,
  );
  return Uint8Array.from(json, (character) => character.charCodeAt(0));
}

/**
 * Decodes the data of a membership change entry. Returns null if it is malformed or inconsistent, in which case the
 * entry has no effect. The leader validated the entry, but may run newer code than this replica.
 * @param version the index of the entry
 */
export function decodeConfiguration(data: Uint8Array, version: Index): Configuration | null {
  const value = parse(data);
  if (typeof value !== 'object' || value === null) return null;
  const { voters, outgoing, learners, learnersNext, autoLeave, readers, removed, banned } = value as Unchecked;
  if (!isIds(voters) || !isIds(outgoing) || !isIds(learners) || !isIds(learnersNext)) return null;
  if (!isIds(readers) || !isIds(removed) || !isIds(banned) || typeof autoLeave !== 'boolean') return null;
  const lists = { voters, outgoing, learners, learnersNext };
  const configuration = { version, ...lists, autoLeave, readers, removed, banned };
  return configurationFault(configuration) === null ? configuration : null;
}

type Unchecked = Readonly<Record<string, unknown>>;

function parse(data: Uint8Array): unknown {
  let text = '';
  for (const byte of data) text += String.fromCharCode(byte);
  try {
    return JSON.parse(text);
  } catch {
    return null;
  }
}

function isIds(value: unknown): value is readonly NodeId[] {
  return Array.isArray(value) && value.every((item) => typeof item === 'string');
}

/** Returns the latest configuration in the log, or else that of the snapshot or the start of the log. */
export function configurationIn({ start, snapshot, entries }: PersistentState): Configuration {
  const last = entries.findLast(({ kind }) => kind === 'configuration');
  const changed = last === undefined ? null : decodeConfiguration(last.data, last.index);
  return changed ?? (snapshot ?? start).configuration;
}
