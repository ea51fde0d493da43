/**
 * Translates membership requests (promote, demote, remove, ban, unban) into steps for the core, and checks whether a
 * configuration fulfils a request. Requests are idempotent (M7): one that is already fulfilled becomes a change without
 * effect, so that its sender still sees an outcome in the log.
 */
import { type MembershipStep, exclusionOf, memberKind } from '../core/configuration.ts';
import type { MembershipRefusal } from '../core/membership-proposals.ts';
import type { Configuration, NodeId } from '../core/types.ts';
import type { RaftErrorCode } from '../errors.ts';
import type { ConfigurationRequest, MembershipRequestRefusal } from '../transport/messages.ts';

/** Returns the steps that fulfil `request` starting from `configuration`, or the reason why that is impossible. */
export function membershipSteps(
  request: ConfigurationRequest,
  configuration: Configuration,
): readonly MembershipStep[] | MembershipRequestRefusal {
  if ('prefix' in request) return [request];
  const { kind, id } = request;
  const present = memberKind(configuration, id);
  if (present === null) return kind === 'remove' && exclusionOf(configuration, id) !== null ? [] : 'not-a-member';
  if (kind === 'remove') return [{ kind: 'remove', id }];
  if (kind === 'demote') return present === 'voter' ? [{ kind: 'add-learner', id }] : [];
  return present === 'reader' ? 'reader' : [{ kind: 'add-voter', id }];
}

/** Returns whether `configuration` fulfils the request or, if it is joint, will do so once it is left. */
export function isFulfilled(request: ConfigurationRequest, configuration: Configuration): boolean {
  const { voters, outgoing, learners, learnersNext, banned } = configuration;
  const stays = (id: NodeId): boolean => voters.includes(id) || learners.includes(id) || learnersNext.includes(id);
  switch (request.kind) {
    case 'promote':
      return voters.includes(request.id);
    case 'demote':
      return !voters.includes(request.id) && stays(request.id);
    case 'remove':
      return !stays(request.id) && (outgoing.includes(request.id) || exclusionOf(configuration, request.id) !== null);
    case 'ban':
      return banned.includes(request.prefix);
    case 'unban':
      return !banned.includes(request.prefix);
  }
}

/** Maps each of the core's reasons for rejecting a change to the reason that is sent to the requester. */
export const refusalsOfCore: Readonly<Record<MembershipRefusal, MembershipRequestRefusal>> = {
  'not-leader': 'not-leader',
  transferring: 'in-progress',
  'no-commit-in-term': 'in-progress',
  'pending-change': 'in-progress',
  joint: 'in-progress',
  'not-joint': 'in-progress',
  'needs-joint': 'in-progress',
  'version-mismatch': 'outdated',
  'not-caught-up': 'not-caught-up',
  'no-voter-left': 'last-voter',
  'reader-is-reader': 'reader',
  'too-many-banned': 'too-many-banned',
  excluded: 'not-a-member',
};

interface RequestError {
  readonly code: RaftErrorCode;
  readonly message: string;
  /** Whether a retry of the same request may succeed. */
  readonly isTransient: boolean;
}

const transient = (code: RaftErrorCode, message: string): RequestError => ({ code, message, isTransient: true });
const final = (code: RaftErrorCode, message: string): RequestError => ({ code, message, isTransient: false });

export const requestErrors: Readonly<Record<MembershipRequestRefusal, RequestError>> = {
  'not-leader': transient('TIMEOUT', 'no leader accepted the request'),
  'in-progress': transient(
    'CHANGE_IN_PROGRESS',
    'another membership change or a leadership transfer is in progress: retry later',
  ),
  outdated: transient('MEMBERS_CHANGED', 'the membership has changed since the request was made: check the members'),
  'not-caught-up': transient('NOT_CAUGHT_UP', 'the member has not caught up with the log: retry later'),
  'not-a-member': final('NOT_A_MEMBER', 'there is no such member in the group'),
  reader: final('READ_ONLY', 'the member has a read-only invite and cannot vote: it needs an invite with write access'),
  'cannot-lead': final('CANNOT_LEAD', 'only a voter can lead: promote the member first'),
  'last-voter': final(
    'LAST_VOTER',
    'no connected member could become leader: promote another member, or wait for one to reconnect',
  ),
  'too-many-banned': final('TOO_MANY_BANNED', 'the ban list is full: unban a host first'),
  'no-owner': final('NOT_ALLOWED', 'only an owner can change the membership'),
};
