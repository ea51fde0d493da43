/** Tells `AccessTable` which operations take access away. */
import type { RestrictionKind } from '../../../group/users.ts';
import { hasLinkMark } from '../../../ids.ts';
import type { Author } from '../../../machine/author.ts';
import type { Moment } from '../../../machine/apply/command-policy.ts';
import { type Operation, tableLimits } from './operations.ts';
import type { AccessRecords } from './records.ts';
import { ranksBelow } from './access-rules.ts';

/** Returns what an operation will take away if it is applied next. Null if nothing, and if its author leaves. */
export function restrictionOf(
  records: AccessRecords,
  operation: Operation,
  author: Author,
  at: Moment,
): RestrictionKind | null {
  if (operation.kind === 'remove') return operation.user === author.id ? null : 'removal';
  if (operation.kind === 'remove-device') {
    const isOwn = records.device(operation.device)?.user === author.id;
    if (isOwn && hasLinkMark(operation.device)) return 'link';
    // The visit of a link makes room for its browser unasked, and replaces no invites.
    const makesRoom = isOwn && records.devicesOf(author.id).length >= tableLimits.devicesOfUser;
    return makesRoom && !operation.successors?.length ? null : 'removal';
  }
  if (operation.kind === 'role') {
    return ranksBelow(operation.role, records.user(operation.user)?.role ?? null) ? 'role' : null;
  }
  const invite = operation.kind === 'revoke' ? records.invite(operation.invite) : null;
  const isOpen =
    invite?.endedBy === null && records.rules.letsIn({ usesLeft: invite.uses, until: invite.until, ...at });
  return isOpen ? 'invite' : null;
}
