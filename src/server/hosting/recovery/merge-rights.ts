/** Computes the permissions with which a group continues from the branches of its history (P18, I11). */
import type { Index } from '../../../core/types.ts';
import { isNeeded, restrictionsIn } from '../../../features/access-control/lost-restrictions.ts';
import {
  decodeOperation,
  deviceOf,
  NotAllowed,
  type Operation,
} from '../../../features/access-control/table/operations.ts';
import { ranksBelow } from '../../../features/access-control/table/access-rules.ts';
import { commonIndex, outlineOf } from '../../../features/recovery/log-parts.ts';
import type { Author } from '../../../machine/author.ts';
import type { Moment } from '../../../machine/apply/command-policy.ts';
import type { SessionId } from '../../../machine/log/log-command.ts';
import { CarriedRights } from './carried-rights.ts';
import { isAhead, type RightsCheckpoint } from '../catalog/checkpoint.ts';
import type { Replayed } from './store-replay.ts';
import { isMoreUpToDate } from './uncommitted-tail.ts';

type BranchList = readonly [Replayed, ...Replayed[]];

const isAdmission = ({ kind }: Operation): boolean => kind === 'join' || kind === 'sign-in';
const forkOf = (one: Replayed, other: Replayed): Index =>
  commonIndex(outlineOf(one.log.state), outlineOf(other.log.state));
const isCompactedAfter = ({ log }: Replayed, fork: Index): boolean => (log.state.snapshot?.index ?? 0) > fork;

/**
 * Orders the branches for `mergeRights`. The grants of a compacted branch cannot be repeated, so it goes first if the
 * first branch has nothing that could contradict them. That is the case for a browser that left long ago with a tail.
 */
export function orderForRights(branches: BranchList): BranchList {
  const [first, ...others] = branches;
  const start = others.find((other) => isCompactedAfter(other, forkOf(first, other)) && onlyAdmits(first, other));
  return start === undefined ? branches : [start, ...branches.filter((branch) => branch !== start)];
}

/** Returns whether a branch has the entries of all proposals that `other` lacks, and these change no permission. */
function onlyAdmits({ machine, proposals }: Replayed, other: Replayed): boolean {
  const lastOf = (session: SessionId): number =>
    other.machine.isForgotten(session) ? Infinity : other.machine.lastOf(session);
  const missing = machine.sessionProgress.reduce((sum, [id, last]) => sum + Math.max(0, last - lastOf(id)), 0);
  const harmless = proposals.filter(({ head, content, outcome }) => {
    if (head.sequence <= lastOf(head.session) || outcome === 'unknown') return false;
    return content.kind !== 'access-control' || outcome === 'rejected' || isAdmission(decodeOperation(content.body));
  });
  return harmless.length === missing;
}

/**
 * Starts with the permissions of the first branch, or of a newer checkpoint. Then repeats the operations of the other
 * branches, as far as their authors still may perform them. A removal, demotion or revocation of any branch stays.
 * @param confirmed the index up to which `checkpoint` does not contradict the first branch
 * @returns null without access control
 */
export function mergeRights(
  branches: BranchList,
  checkpoint: RightsCheckpoint | null,
  confirmed: Index,
): CarriedRights | null {
  const [first, ...others] = branches;
  const newer =
    checkpoint !== null && isAhead(checkpoint, { ...first.checkpoint, index: confirmed }) ? checkpoint : null;
  const encodedTable = newer?.table ?? branches.find(({ table }) => table.isEnabled)?.checkpoint.table ?? null;
  if (encodedTable === null) return null;
  const rights = new CarriedRights(encodedTable);
  for (const other of others) {
    // A browser that is merely behind can look like a branch, if the logs are compacted.
    if (other.machine.sessionProgress.every(([session]) => isIncluded(first, other, session))) continue;
    const fork = forkOf(first, other);
    // The checkpoint can belong to either branch.
    if (newer !== null) repeatRestrictions(rights, first, fork);
    repeatOperations(rights, other, first);
    if (isCompactedAfter(other, fork)) repeatRestrictions(rights, other, fork);
  }
  return rights;
}

function isIncluded({ machine }: Replayed, other: Replayed, session: SessionId): boolean {
  return other.machine.lastOf(session) <= machine.lastOf(session) || machine.isForgotten(session);
}

function repeatOperations(rights: CarriedRights, branch: Replayed, first: Replayed): void {
  // A later leader has overwritten such a tail, so its grants may be older than the first branch's restrictions.
  const lastGrant = isMoreUpToDate(first.log, branch.log) ? branch.log.state.hardState.commit : Infinity;
  for (const { index, head, content, outcome } of branch.proposals) {
    const { session, sequence, wallTime } = head;
    if (content.kind !== 'access-control' || outcome !== 'applied' || sequence <= first.machine.lastOf(session))
      continue;
    const operation = decodeOperation(content.body);
    const author = rights.authorOf(deviceOf(session));
    // The recovery rotates the secret anyway.
    if (author === null || operation.kind === 'secret' || operation.kind === 'recover') continue;
    if (index > lastGrant && !isAdmission(operation) && !isNeeded(operation, rights, Infinity)) continue;
    attempt(rights, operation, author, { index, time: branch.machine.time ?? 0, wallTime });
  }
}

/** Repeats the restrictions that a branch's table shows after the fork, where their entries are not available. */
function repeatRestrictions(rights: CarriedRights, { table, machine, checkpoint }: Replayed, fork: Index): void {
  const at = { index: checkpoint.index, time: machine.time ?? 0, wallTime: 0 };
  const repeat = (operation: Operation): void => {
    const id = rights.backend ?? rights.users.find(({ role }) => role === 'owner')?.id;
    if (id !== undefined) attempt(rights, operation, { id, role: 'owner' }, at);
  };
  // P40: an erased user is removed under a hash. Repeating only that would leave the account and its devices.
  if (table.erasedAt !== null && table.erasedAt > fork) {
    const removed = new Set(table.accountsRemovedBy((index) => index > fork));
    repeat({ kind: 'erasures' });
    for (const user of [...rights.accounts.keys()]) {
      if (removed.has(table.hashedId(user))) repeat({ kind: 'erase', user });
    }
  }
  // P22: without its record, an account would get the role from `authorize` again.
  for (const [user, { role, authorizedRole }] of table.accounts) {
    const isRestricted = role !== null && ranksBelow(role, authorizedRole ?? 'owner');
    if (isRestricted && rights.account(user) === null) repeat({ kind: 'role', user, role });
  }
  for (const bytes of restrictionsIn(table, fork, (index) => index > fork).operations) {
    const operation = decodeOperation(bytes);
    if (isNeeded(operation, rights, Infinity)) repeat(operation);
  }
}

function attempt(rights: CarriedRights, operation: Operation, author: Author, at: Moment): void {
  try {
    rights.act(operation, author, at);
  } catch (error) {
    if (!(error instanceof NotAllowed)) throw error;
  }
}
