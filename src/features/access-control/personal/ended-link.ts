/** Explains why a personal link no longer works. */
import { RaftError } from '../../../errors.ts';
import type { HostId } from '../../../ids.ts';
import type { AccessTable } from '../table/access-table.ts';

const replaced = 'This personal link was replaced or removed. Use your newest link, or create one on another device.';
const userRemoved = 'This personal link has ended, because you have left or were removed. Ask an owner for an invite.';
const unexplained =
  'This personal link no longer works: it was replaced or removed, or you are no longer in the group. ' +
  'Use your newest link, or ask an owner for an invite.';

/** Returns the reason for end users. Only the removal of a user removes several devices with one entry. */
export function whyLinkEnded({ removedDevices, users }: AccessTable, link: HostId): string {
  const removal = removedDevices.get(link);
  if (removal === undefined) return unexplained;
  if ([...removedDevices].some(([id, { index }]) => id !== link && index === removal.index)) return userRemoved;
  // The link may have been her last device.
  return users.some(({ name }) => name === removal.name) ? replaced : unexplained;
}

/** Rewords the error that has ended a visit. Members of earlier releases speak of a browser or an invite. */
export function endedLinkError(cause: RaftError): RaftError {
  const reason = [replaced, userRemoved].includes(cause.message) ? cause.message : unexplained;
  return new RaftError('INVITE_ENDED', reason, { cause });
}
