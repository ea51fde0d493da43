/**
 * Joins the branches of a group's history into one log (I11). One branch is the base, and the commands that only the
 * others have are appended to it. Sessions make each take effect once, and in its proposer's order.
 */
import type { NodeId } from '../../../core/types.ts';
import { deviceOf } from '../../../features/access-control/table/operations.ts';
import { isLibrarySession, placeholder } from '../../../machine/log/disguises.ts';
import { encodeLogCommand, encodeUpgrade, maxElapsedMs, type SessionId } from '../../../machine/log/log-command.ts';
import type { Fingerprint } from '../../../machine/releases/fingerprint.ts';
import { releaseAfter, writtenFor } from '../../../machine/releases/claims.ts';
import { CarriedRights } from './carried-rights.ts';
import type { Replayed, ReplayedProposal } from './store-replay.ts';
import { isSetting } from '../../../machine/log/entries.ts';

export interface Merge {
  readonly base: Replayed;
  /** The proposals to append. Empty if the base lacks no command. */
  readonly appended: readonly ReplayedProposal[];
  /** The machine version after those proposals. */
  readonly version: number | null;
  /** The number of commands that cannot be appended, counting every compacted proposal as one. */
  readonly lost: number;
}

/** Returns whether a proposal changes the application's state or version. `mergeRights` handles the permissions. */
const isRepeated = ({ content, outcome }: ReplayedProposal): boolean =>
  content.kind !== 'access-control' && outcome !== 'rejected';

/** Returns whether a command was written for another release. Two histories can upgrade to one number (C26). */
function isOfOtherRelease({ head, content }: ReplayedProposal, running: Fingerprint | null): boolean {
  const written = writtenFor(head.session, content);
  return running !== null && written !== null && written !== running;
}

/** Chooses the base that loses the fewest commands: one that needs no other branch, or else the first. */
export function planMerge(branches: readonly [Replayed, ...Replayed[]]): Merge {
  const isBetter = (one: Merge, best: Merge): boolean =>
    one.lost === best.lost ? one.appended.length === 0 && best.appended.length > 0 : one.lost < best.lost;
  return branches.map((base) => mergeInto(base, branches)).reduce((best, one) => (isBetter(one, best) ? one : best));
}

function mergeInto(base: Replayed, branches: readonly Replayed[]): Merge {
  const reached = new Map<SessionId, number>();
  const lastOf = (session: SessionId): number => reached.get(session) ?? base.machine.lastOf(session);
  const users = new Map<string, string | undefined>();
  const appended: ReplayedProposal[] = [];
  let { version } = base.checkpoint;
  let { release } = base;
  let lost = 0;
  for (const branch of branches.filter((other) => other !== base)) {
    for (const proposal of branch.proposals) {
      const { head, content, author } = proposal;
      const { session, sequence } = head;
      if (sequence !== lastOf(session) + 1 || base.machine.isForgotten(session)) continue;
      if ((author !== undefined) !== base.table.isEnabled) continue;
      // The appended commands share one table, in which a device has one user.
      if ((users.get(deviceOf(session)) ?? author?.id) !== author?.id) continue;
      const running = version ?? head.versionLimit;
      // A reducer receives only commands of its own version and release.
      const isForeign = content.version !== running || isOfOtherRelease(proposal, release);
      if (isRepeated(proposal) && content.kind === 'command' && isForeign) continue;
      const isUpgrade = isRepeated(proposal) && content.kind === 'upgrade';
      version = isUpgrade ? Math.max(running, content.version) : running;
      if (isRepeated(proposal)) release = releaseAfter(release, session, content, running, version);
      users.set(deviceOf(session), author?.id);
      reached.set(session, sequence);
      appended.push(proposal);
    }
    lost += countLost(branch, (session) => (base.machine.isForgotten(session) ? Infinity : lastOf(session)));
  }
  // A seal alone needs no merge, because a page seals the base again.
  const isNeeded = appended.some((proposal) => isRepeated(proposal) && !isLibrarySession(proposal.head.session));
  if (isNeeded) return { base, appended, version, lost };
  return { base, appended: [], version: base.checkpoint.version, lost };
}

function countLost({ machine, proposals }: Replayed, lastOf: (session: SessionId) => number): number {
  const missing = machine.sessionProgress.reduce(
    (sum, [session, last]) => sum + Math.max(0, last - lastOf(session)),
    0,
  );
  return missing - proposals.filter((one) => one.head.sequence > lastOf(one.head.session) && !isRepeated(one)).length;
}

/**
 * Encodes the entries that follow the base: a no-op (null), a table in which the authors have their former roles, and
 * the proposals. These lose their signatures, which the server has verified and which are invalid in a new generation.
 */
export function encodeMerge(
  { base, appended }: Merge,
  member: NodeId,
  wallTime: number,
): readonly (Uint8Array | null)[] {
  let reached = base.machine.time ?? Infinity;
  const advanceTo = (time: number | null = null): number => {
    const elapsedMs = Math.min(Math.max(0, (time ?? 0) - reached), maxElapsedMs);
    reached += elapsedMs;
    return elapsedMs;
  };
  const hasDue =
    base.machine.running.dueSince !== null || appended.some(({ content }) => content.kind === 'due-switch');
  let { hasLockout } = base.machine.sealing;
  const payloadOf = (proposal: ReplayedProposal): Uint8Array => {
    const { head, content } = proposal;
    // The placeholder only takes the sequence number.
    if (!isRepeated(proposal)) return placeholder;
    hasLockout ||= content.kind === 'lockout' && !content.isStrict && content.version <= head.versionLimit;
    // If the lockout was compacted, an upgrade with terms would be ignored, and with it the rest of its session.
    return isSetting(content) && !hasLockout ? encodeUpgrade(content) : head.payload;
  };
  const commands = appended.flatMap((proposal) => {
    // A due entry keeps its time, without which it would have no effect. It repeats nothing that the base has applied.
    const due = (proposal.dueBefore ?? []).map(({ head, time }) =>
      encodeLogCommand({ ...head, elapsedMs: advanceTo(time) }),
    );
    // At an earlier time, a command would set an earlier deadline. Without `due`, the base's time suffices.
    const elapsedMs = hasDue ? advanceTo(proposal.time) : 0;
    return [...due, encodeLogCommand({ ...proposal.head, elapsedMs, payload: payloadOf(proposal) })];
  });
  const { table, index: last, version } = base.checkpoint;
  if (table === null) return [null, null, ...commands];
  const rights = new CarriedRights(table);
  for (const { head, author } of [...appended, ...appended.filter(isRepeated)]) {
    if (author !== undefined) rights.setAuthor(deviceOf(head.session), author);
  }
  return [...rights.toEntries({ last, member, wallTime, version: version ?? 1, isUpgrade: false }), ...commands];
}
