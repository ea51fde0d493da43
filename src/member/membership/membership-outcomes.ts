/** Tells how a membership request has ended: whether a configuration fulfils it, and the error for each refusal. */
import { exclusionOf } from '../../core/configuration.ts';
import type { Configuration, NodeId } from '../../core/types.ts';
import type { RaftErrorCode } from '../../errors.ts';
import type { ConfigurationRequest, MembershipRequestRefusal } from '../../transport/messages.ts';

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
  'not-caught-up': transient(
    'NOT_CAUGHT_UP',
    'the member has not caught up with the log, or too few of the voters that would remain respond: ' +
      'retry later, or demote the voters that are offline first',
  ),
  'not-a-member': final('NOT_A_MEMBER', 'there is no such member in the group'),
  reader: final('READ_ONLY', 'the member has read-only access and cannot vote: give it write access first'),
  'cannot-lead': final('CANNOT_LEAD', 'only a voter can lead: promote the member first'),
  'last-voter': final(
    'LAST_VOTER',
    'no connected member could become leader: promote another member, or wait for one to reconnect',
  ),
  'too-many-banned': final('TOO_MANY_BANNED', 'the ban list is full: unban a host first'),
  'no-owner': final('NOT_ALLOWED', 'only an owner can change the membership'),
};
