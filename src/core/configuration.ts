/**
 * The configuration of a group: who is a member, and of which kind, who is shut out, and how an entry carries it.
 * `next-configuration.ts` derives one configuration from another.
 */
import type { Configuration, Index, NodeId } from './types.ts';

/** A `voter` counts toward the quorum. A `learner` only replicates, and can be promoted. A `reader` is read-only. */
export type MemberKind =
  | 'voter'
  /** Receives the log, and may become a voter. */
  | 'learner'
  /** Receives the log, and never becomes a voter (M18). */
  | 'reader';

/**
 * A change to one member. `add-learner` makes a reader eligible for promotion; `add-reader` makes a learner read-only.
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
  /** Takes effect at once; changes at most one voter. */
  | { readonly kind: 'simple'; readonly steps: readonly MembershipStep[] }
  /** Enters a joint configuration. The leader leaves it by itself, or when asked. */
  | { readonly kind: 'enter-joint'; readonly steps: readonly MembershipStep[]; readonly autoLeave: boolean }
  | { readonly kind: 'leave-joint' };

export type ChangeRefusal =
  /** The joint configuration has to be left first. */
  | 'joint'
  | 'not-joint'
  /** More than one voter would change, which takes a joint configuration. */
  | 'needs-joint'
  | 'no-voter-left'
  /** A reader would become a voter, or a voter a reader. */
  | 'reader-is-reader'
  | 'too-many-banned';

export function isJoint({ outgoing }: Configuration): boolean {
  return outgoing.length > 0;
}

export function foundingConfiguration(voters: readonly NodeId[]): Configuration {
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

/** Voters of both halves and learners, in ascending order. */
export function membersOf({ voters, outgoing, learners }: Configuration): NodeId[] {
  return sorted(new Set([...voters, ...outgoing, ...learners]));
}

/** Voters of both halves, in ascending order. */
export function votersOf({ voters, outgoing }: Configuration): NodeId[] {
  return sorted(new Set([...voters, ...outgoing]));
}

export function isVoter({ voters, outgoing }: Configuration, id: NodeId): boolean {
  return voters.includes(id) || outgoing.includes(id);
}

/** Whether this member decides alone, without the vote of another. */
export function isOnlyVoter({ voters, outgoing }: Configuration, id: NodeId): boolean {
  return voters.length === 1 && voters[0] === id && outgoing.length === 0;
}

export function isMember(configuration: Configuration, id: NodeId): boolean {
  return isVoter(configuration, id) || configuration.learners.includes(id);
}

/** The kind of a member; null for any other id. A voter that is leaving counts as a voter until it has left. */
export function memberKind(configuration: Configuration, id: NodeId): MemberKind | null {
  if (isVoter(configuration, id)) return 'voter';
  if (configuration.readers.includes(id)) return 'reader';
  return configuration.learners.includes(id) ? 'learner' : null;
}

/** What is wrong with a configuration from storage or from the network; null if nothing is. */
export function configurationFault(configuration: Configuration): string | null {
  const { voters, outgoing, learners, learnersNext, readers, removed, banned } = configuration;
  for (const list of [voters, outgoing, learners, learnersNext, readers, banned]) {
    if (!isAscending(list)) return 'its ids are not distinct and in ascending order';
  }
  if (new Set(removed).size < removed.length) return 'somebody was removed twice';
  if (learners.some((id) => isVoter(configuration, id))) return 'somebody is a voter and a learner';
  if (!learnersNext.every((id) => outgoing.includes(id) && !voters.includes(id))) {
    return 'somebody is to become a learner who is not leaving the voters';
  }
  return readers.every((id) => learners.includes(id)) ? null : 'somebody who may only read is no learner';
}

function isAscending(ids: readonly string[]): boolean {
  return ids.every((id, i) => i === 0 || id > (ids[i - 1] ?? ''));
}

export function sorted<Id extends string>(ids: Iterable<Id>): Id[] {
  return [...ids].sort();
}

/*
 * Ids that may not be members: removed members, whose ids are never used again (M10), and banned prefixes of ids (M19).
 * Both are committed and travel in snapshots with the configuration, which is sent whole. So both lists are bounded:
 *
 * - When there are too many removals, the group forgets the oldest. That is safe: such a member is treated like an
 *   evicted learner (M23), and needs a valid invite to join again.
 * - When there are too many bans, a new one is refused until another is lifted. Otherwise a new ban would let a banned
 *   member back in.
 */

export const maxRemoved = 128;

export const maxBanned = 128;

export type Exclusion = 'removed' | 'banned';

export function isBanned({ banned }: Pick<Configuration, 'banned'>, id: NodeId): boolean {
  return banned.some((prefix) => id.startsWith(prefix));
}

/**
 * Why an id may not be a member; null for a member, and for an id that may be added. A voter that leaves with the
 * outgoing half of a joint configuration is a member until then: its vote may be needed (M6).
 */
export function exclusionOf(configuration: Configuration, id: NodeId): Exclusion | null {
  if (isMember(configuration, id)) return null;
  if (isBanned(configuration, id)) return 'banned';
  return configuration.removed.includes(id) ? 'removed' : null;
}

/** The next configuration, with the members that it drops added to `removed`, and no present member in that list. */
export function withLeavers(before: Configuration, next: Configuration): Configuration {
  const known = before.removed.filter((id) => !isMember(next, id));
  const leavers = membersOf(before).filter((id) => !isMember(next, id));
  return { ...next, removed: [...known, ...leavers].slice(-maxRemoved) };
}

/** The configuration after a joint one is left (dissertation, section 4.3). */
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
  return withLeavers(configuration, left);
}

/**
 * Encodes a change of membership as the data of an entry: the whole configuration that it leads to, as JSON in ASCII. A
 * member that was added later begins without the founding configuration: it could apply mere steps to nothing.
 */
export function encodeConfiguration(configuration: Configuration): Uint8Array {
  const json = JSON.stringify(configuration).replace(
    /[^ -~]/g,
    (unit) => `\\u${unit.charCodeAt(0).toString(16).padStart(4, '0')}`,
  );
  return Uint8Array.from(json, (character) => character.charCodeAt(0));
}

/**
 * Returns null for data that is no configuration, or one that contradicts itself. A leader has checked each entry
 * before it appended it, but that leader may run newer code: what this code cannot read changes nothing.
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
