/**
 * Decides whether a user's restrictions are in force (P57). A browser that writes alone commits them at once, but a
 * device that lacks them still admits what they have ended, and a personal link can recover the group from its data.
 */
import { membersOf } from '../../../core/configuration.ts';
import type { Index } from '../../../core/types.ts';
import type { RestrictionEntry, RestrictionFacts } from '../../../group/personal-links.ts';
import type { RestrictionKind } from '../../../group/users.ts';
import type { FeatureContext } from '../../../host/feature-context.ts';
import type { Generation } from '../../../identity/group-generation.ts';
import { devicesWithoutKey } from '../../../identity/sign-out-notice.ts';
import { type HostId, hostOf } from '../../../ids.ts';
import { tableOf } from '../member/access-policy.ts';
import type { AccessTable } from '../table/access-table.ts';
import { LinkHolders, linksIn, possibleHolders } from './link-holders.ts';

export class OwnRestrictions implements RestrictionFacts {
  readonly usedLinks: ReadonlySet<HostId>;
  readonly #context: FeatureContext;
  readonly #generation: () => Generation;
  readonly #holders: LinkHolders;

  constructor(context: FeatureContext, generation: () => Generation, usedLinks: ReadonlySet<HostId>) {
    this.usedLinks = usedLinks;
    this.#context = context;
    this.#generation = generation;
    this.#holders = new LinkHolders(context);
  }

  last(kind: RestrictionKind): RestrictionEntry | null {
    const { replicas, platform } = this.#context;
    const table = tableOf(replicas.visible.member);
    const device = table?.device(platform.database.host);
    // With accounts, the server has every entry. A stale store's entries may not be in the current log.
    if (!table || !device || table.backend !== null || replicas.visible.isCopy) return null;
    const index = table.restrictions.get(device.user)?.[kind] ?? 0;
    return index > device.since ? this.#entryAt(index) : null;
  }

  endOf(device: HostId): RestrictionEntry | null {
    const { member, isCopy } = this.#context.replicas.visible;
    const index = isCopy ? null : (tableOf(member)?.removedAt(device) ?? null);
    return index === null ? null : this.#entryAt(index);
  }

  #entryAt(index: Index): RestrictionEntry {
    return { index, recovery: this.#generation().at(-1)?.id ?? null };
  }

  isInLog({ index, recovery }: RestrictionEntry): boolean {
    const generation = this.#generation();
    const place = generation.findIndex(({ id }) => id === recovery);
    if (recovery !== null && place < 0) return false;
    return generation.slice(place + 1).every((later) => index <= later.index);
  }

  isInForce({ index }: RestrictionEntry): boolean {
    const { member, isCopy } = this.#context.replicas.visible;
    const table = tableOf(member);
    // A table that is still being replayed lacks users.
    if (table === null || isCopy || member.appliedIndex < index) return false;
    const { raft } = member.components;
    // A leader has a member's acknowledgement before its report.
    const isAcknowledged = possibleHolders(this.#context).some((id) => (raft.progressOf(id)?.match ?? 0) >= index);
    return this.#holders.hold([index])[0] === true || isAcknowledged || !this.#hasOtherWriter(table);
  }

  /** Whether another device may have data that others accept. After a recovery, it is no member until it returns. */
  #hasOtherWriter(table: AccessTable): boolean {
    const { replicas, platform } = this.#context;
    const { member, signOuts } = replicas.visible;
    const { host } = platform.database;
    const members = membersOf(member.configuration);
    const holders = new Set(possibleHolders(this.#context).map(hostOf));
    const links = linksIn(table, member.configuration, host).map(({ device }) => device);
    const known = new Set([host, ...links, ...members.map(hostOf), ...devicesWithoutKey(signOuts.all, members)]);
    return holders.size > 0 || [...table.devices.keys()].some((id) => !known.has(id) && table.writerOf(id) !== null);
  }
}
