/**
 * Reduces the logs of a recovery to its branches: the logs that it may use (P26), and that no other one contains. There
 * are several after a rollback, and if a browser has entries that a later leader has overwritten.
 */
import type { Index } from '../../../core/types.ts';
import { verifyInvite } from '../../../features/access-control/keys/invite-proof.ts';
import { commonIndex, outlineOf } from '../../../features/recovery/log-parts.ts';
import type { Backup } from '../../../features/recovery/new-generation.ts';
import type { HostIdentity } from '../../../identity/host-keys.ts';
import type { GroupId } from '../../../ids.ts';
import type { CarriedRights } from './carried-rights.ts';
import type { RightsCheckpoint } from '../catalog/checkpoint.ts';
import type { CollectedLog } from './log-collection.ts';
import { mergeRights, orderForRights } from './merge-rights.ts';
import { accessByInvite, recoveryAccess } from './recovery-access.ts';
import { lastIndexOf, replay, type Replayed } from './store-replay.ts';
import { isMoreUpToDate, withoutOverwrittenTail } from './uncommitted-tail.ts';
import { deviceOf } from '../../../features/access-control/table/operations.ts';

export interface ServerCopy {
  readonly identity: HostIdentity;
  readonly group: GroupId;
  readonly log: Backup;
  /** Whether the log was rolled back. Its last terms are then newer than entries that it lacks. */
  readonly isRolledBack: boolean;
  readonly checkpoint: RightsCheckpoint | null;
}

export interface Branches {
  /** The group's original history first. */
  readonly all: readonly [Replayed, ...Replayed[]];
  /** The permissions with which the group continues; null without access control. */
  readonly rights: CarriedRights | null;
}

const sharedBy = (one: Backup, other: Backup): Index => commonIndex(outlineOf(one.state), outlineOf(other.state));
const contains = (one: Backup, other: Backup): boolean => sharedBy(one, other) === lastIndexOf(other);

/**
 * Returns whether a browser's snapshot can be decoded. Its checksum does not show that.
 * @throws RaftError if the log shares a snapshot with the server's store, which cannot supply it
 */
export async function isDecodable(own: ServerCopy, { log }: CollectedLog): Promise<boolean> {
  if (log.state.snapshot?.id === own.log.state.snapshot?.id) return true;
  const readErrors = new Set<unknown>();
  const read: Backup['read'] = (offset, length) =>
    log.read(offset, length).catch((error: unknown) => {
      readErrors.add(error);
      throw error;
    });
  try {
    await replay(own.identity, own.group, { ...own.log, read, state: { ...log.state, entries: [] } });
    return true;
  } catch (error) {
    // Only the server's own snapshot can fail to be read, which is no reason to reject the browser's log.
    if (readErrors.has(error)) throw error;
    return false;
  }
}

export async function findBranches(own: ServerCopy, collected: readonly CollectedLog[]): Promise<Branches> {
  const { generation } = own.log;
  const offers = collected
    .map((offer) => ({ ...offer, log: { ...offer.log, generation } }))
    .filter(({ log }) => !contains(own.log, log));
  const trusted = offers.filter(({ access }) => access === 'writer');
  const branches = await branchesOf(own, trusted);
  const accepted: typeof offers = [];
  for (const offer of offers) if (await isAccepted(own, offer, branches)) accepted.push(offer);
  const isSame = accepted.length === trusted.length && accepted.every(({ access }) => access === 'writer');
  return isSame ? branches : branchesOf(own, accepted);
}

/** Decides again about a log, with the permissions that the logs of the known writers have added. */
async function isAccepted(
  { identity, group, checkpoint }: ServerCopy,
  { device, log, access: before, authorization, isVerifiable, invite }: CollectedLog & { readonly log: Backup },
  { rights, all: [trusted] }: Branches,
): Promise<boolean> {
  if (rights === null) return before === 'writer';
  const access = recoveryAccess(rights, device, authorization);
  if (access === 'writer') return true;
  const { table } = await replay(identity, group, log);
  const claimed = recoveryAccess(table, device, authorization);
  // Ignoring the log that has the device's own demotion would undo that demotion.
  if (before === 'writer' && (claimed === access || access === 'unknown')) return true;
  // A device that has joined since by invite must prove that. Only `authorize` admits an account.
  const isLater = (table.device(device)?.since ?? 0) > (checkpoint?.index ?? 0);
  if (access !== 'unknown' || claimed !== 'writer' || !isLater || table.accountOf(device) !== null) return false;
  if (isVerifiable) return true;
  // A newcomer's snapshot has replaced its signed `join` (K16).
  if (invite === undefined || !(await verifyInvite(invite, group, device))) return false;
  return accessByInvite(rights, invite.invite, trusted.machine.time ?? 0) === 'writer';
}

async function branchesOf(own: ServerCopy, offers: readonly { readonly log: Backup }[]): Promise<Branches> {
  const { identity, group, checkpoint } = own;
  const offered = offers.map(({ log }) => log);
  const logs = [own.log, ...offered.map((log) => withEarlierEntries(log, offered))];
  const rank = (log: Backup): number => (own.isRolledBack && contains(log, own.log) ? 1 : 0);
  const [first = own.log, ...others] = logs
    .filter((log, i) => !logs.some((other, j) => contains(other, log) && (j < i || !contains(log, other))))
    .sort((one, other) => rank(one) - rank(other) || (isMoreUpToDate(one, other) ? -1 : 1));
  const all: [Replayed, ...Replayed[]] = [await replay(identity, group, first, others.length > 0 ? 0 : undefined)];
  for (const log of others) all.push(withoutFormerWriters(await replay(identity, group, log, 0), all[0]));
  const ordered = orderForRights(all);
  const confirmed = lastIndexOf(await withoutOverwrittenTail(identity, group, ordered[0].log, checkpoint));
  return { all, rights: mergeRights(ordered, checkpoint, confirmed) };
}

/**
 * Extends a log backwards with the one that starts earliest and leads into it. A newcomer's log starts at its arrival
 * (K16), and would otherwise supersede the entries that a merge or a change feed needs.
 */
function withEarlierEntries(log: Backup, others: readonly Backup[]): Backup {
  const { start, entries, hardState } = log.state;
  const [earlier] = others
    .filter((other) => other.state.start.index < start.index)
    .filter((other) => sharedBy(log, other) >= Math.max(start.index, other.state.snapshot?.index ?? 0))
    .sort((one, other) => one.state.start.index - other.state.start.index);
  if (earlier === undefined) return log;
  const before = earlier.state.entries.filter(({ index }) => index <= start.index);
  const commit = Math.max(hardState.commit, earlier.state.snapshot?.index ?? 0);
  const state = { ...earlier.state, hardState: { ...hardState, commit }, entries: [...before, ...entries] };
  return { ...log, read: earlier.read, state };
}

/**
 * Rejects the commands in an overwritten tail whose devices have lost their write access since. They were never
 * committed, and a merge would run them after the removal or demotion, with the former role.
 */
function withoutFormerWriters(branch: Replayed, first: Replayed): Replayed {
  if (!first.table.isEnabled || !isMoreUpToDate(first.log, branch.log)) return branch;
  const { commit } = branch.log.state.hardState;
  const proposals = branch.proposals.map((proposal) => {
    const access = recoveryAccess(first.table, deviceOf(proposal.head.session));
    const isRevoked = proposal.index > commit && (access === 'removed' || access === 'reader');
    return isRevoked ? { ...proposal, outcome: 'rejected' as const } : proposal;
  });
  return { ...branch, proposals };
}
