/** Derives from an access-control table at which log entry it was enabled, for `member/snapshots/origin-check.ts`. */
import type { Entry, Index, NodeId } from '../../../core/types.ts';
import { hostOf } from '../../../ids.ts';
import { founding } from '../../../machine/apply/access-control-start.ts';
import type { OriginPolicy, PolicyContext, SkippedCommand } from '../../../member/member-policy.ts';
import type { Origin } from '../../../transport/messages.ts';
import { headOf } from './entry-proofs.ts';
import { tableLimits } from '../table/operations.ts';
import { AccessRecords } from '../table/records.ts';
import type { AccessPolicyInit } from './signed-commands.ts';
import { decodeEntry, isSetting } from '../../../machine/log/entries.ts';

type TableOriginsInit = Pick<AccessPolicyInit, 'table' | 'generationAt'> & Pick<PolicyContext, 'raft'>;

export class TableOrigins implements OriginPolicy {
  readonly #init: TableOriginsInit;

  constructor(init: TableOriginsInit) {
    this.#init = init;
  }

  ownOrigin(index: Index): Origin {
    return this.#originOf(this.#init.table, index);
  }

  originOf(state: Uint8Array | null, index: Index): Origin {
    const table = new AccessRecords(this.#init.table.rules);
    if (state !== null) table.restore(state);
    return this.#originOf(table, index);
  }

  /**
   * A table does not store its first index, but every index in it is at least that. The lowest is the first one if it
   * has admitted an initial user. That user's browser could also have rejoined there, in which case the group's first
   * secret still shows that two tables have the same origin.
   */
  #originOf(table: AccessRecords, index: Index): Origin {
    if (!table.isEnabled) return { earliest: index + 1, latest: null, id: null };
    const { generationAt } = this.#init;
    let lowest = Infinity;
    for (const { since } of table.devices.values()) lowest = Math.min(lowest, since);
    for (const removed of table.removedDevices.values()) lowest = Math.min(lowest, removed.index);
    const hasInitialUser = [...table.devices].some(
      ([device, { user, since }]) => since === lowest && (user as string) === device && !table.user(user)?.cameBy,
    );
    const id = table.secrets[0] ?? null;
    // A recovery can discard the entry that has enabled access control, so only an index since then is evidence.
    const latest = Math.max(lowest, table.recoveryNotedAt);
    const isEvidence = id !== null && latest <= index && generationAt(latest) === generationAt(Infinity);
    const hasFirstSecret = table.secrets.length < tableLimits.secrets;
    return { earliest: hasInitialUser && hasFirstSecret ? lowest : 0, latest: isEvidence ? latest : null, id };
  }

  findSkipped(applied: Index): SkippedCommand | null {
    const { raft, table } = this.#init;
    const { earliest } = this.ownOrigin(applied);
    const start = raft.entryAt(earliest);
    if (table.isEnabled && (start === undefined || headOf(start)?.session !== founding)) return null;
    let signedAt: Index | null = null;
    let hasUpgrade = false;
    for (let index = earliest - 1; index > raft.startIndex; index--) {
      const entry = raft.entryAt(index);
      if (entry === undefined) break;
      if (this.isSigned(entry)) signedAt = index;
      else hasUpgrade ||= mayUpgrade(entry);
    }
    // Before an upgrade to access control, every member ignores a signed command.
    return signedAt === null ? null : { index: signedAt, isCertain: !hasUpgrade };
  }

  isSigned(entry: Entry): boolean {
    return headOf(entry)?.isSigned === true;
  }

  isTrusted(member: NodeId): boolean {
    const { raft, table } = this.#init;
    if (member === raft.upstream) return true;
    return !raft.configuration.readers.includes(member) && table.writerOf(hostOf(member)) !== null;
  }
}

/** Counts every setting, because the machine's code may take one for an upgrade. */
function mayUpgrade(entry: Entry): boolean {
  const content = decodeEntry(entry)?.content;
  return content !== undefined && isSetting(content);
}
