/**
 * Translates membership requests (promote, demote, remove, ban, unban) into steps for the core. Requests are
 * idempotent (M7): one that is already fulfilled becomes a change without effect, so that its sender still sees an
 * outcome in the log.
 */
import { type MembershipStep, exclusionOf, memberKind } from '../../core/configuration.ts';
import type { MembershipRefusal } from '../../core/membership-proposals.ts';
import type { Configuration } from '../../core/types.ts';
import type { ConfigurationRequest, MembershipRequestRefusal } from '../../transport/messages.ts';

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
