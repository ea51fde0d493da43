/**
 * Decides which groups the two ends of a link share: each end claims the right to be in a group, and checks the other's
 * claim. Both have proven their keys before, and every claim is bound to this link. Used by `SecureLink`.
 */
import { checkAdmission, claimAdmission } from '../../identity/admission.ts';
import type { AccessKind } from '../../identity/derived-keys.ts';
import { relationOf } from '../../identity/group-generation.ts';
import type { Proven } from '../../identity/handshake.ts';
import type { HostSigner } from '../../identity/host-keys.ts';
import type { Point } from '../../identity/cloned-store.ts';
import { RefusalError, type RefusalReason } from '../../identity/refusals.ts';
import { type GroupId, type HostId, hostOf } from '../../ids.ts';
import { anyVersion } from '../../machine/log-command.ts';
import { carriesRights } from '../../people/rights-recovery.ts';
import { type Admission, type GroupEntry, minorWithPeople } from '../transport.ts';
import type { LinkMessage } from '../wire/link-messages.ts';

export interface LinkAdmissionsInit {
  /** Our own end of the link. */
  readonly self: HostId;
  /** The key of our members. */
  readonly owner: HostSigner;
  /** The groups that are open on this host. */
  readonly entry: (group: GroupId) => GroupEntry | undefined;
  readonly isOpen: () => boolean;
  readonly send: (message: Extract<LinkMessage, { kind: 'Enter' | 'Entered' }>) => void;
  /** Refuses to admit the other end to a group. */
  readonly refuse: (group: GroupId, reason: RefusalReason, detail: string) => void;
  /** Each end has admitted the other to a group. */
  readonly peerConnected: (group: GroupId) => void;
  /** One end has left a group that both were in. */
  readonly peerDisconnected: (group: GroupId) => void;
}

/** The first minor version of the wire format whose hosts apply the entry of P18. */
const minorWithCarriedRights = 4;

interface Sharing {
  /** The member as which we admitted the other end; null before. */
  theirs: Admission | null;
  /** See `Admission.knownPoint`. */
  knownPoint: Point | null;
  /** Whether we have asked to enter at the other end, and whether it has admitted us. */
  ours: 'out' | 'asked' | 'in';
}

export class LinkAdmissions {
  readonly #init: LinkAdmissionsInit;
  readonly #groups = new Map<GroupId, Sharing>();
  /** Settles when our claim to enter the group was sent. */
  readonly #claimed = new Map<GroupId, Promise<void>>();
  /** Settles when the other end's claim for a group is checked. */
  readonly #checks = new Map<GroupId, Promise<void>>();
  #proven: Proven | null = null;

  constructor(init: LinkAdmissionsInit) {
    this.#init = init;
  }

  /** Whether the ends share no group, and neither has asked to enter one. */
  get isEmpty(): boolean {
    return this.#groups.size === 0;
  }

  /** Whether the other end was admitted to any group. */
  get hasAdmitted(): boolean {
    return [...this.#groups.values()].some(({ theirs }) => theirs !== null);
  }

  has(group: GroupId): boolean {
    return this.#groups.has(group);
  }

  /** Whether each end has admitted the other. */
  isShared(group: GroupId): boolean {
    const sharing = this.#groups.get(group);
    return sharing?.ours === 'in' && sharing.theirs !== null;
  }

  /** As which member, and with which rights, the other end was admitted. */
  admissionTo(group: GroupId): Admission | null {
    const { theirs = null, knownPoint = null } = this.#groups.get(group) ?? {};
    return theirs && { ...theirs, knownPoint };
  }

  #sharing(group: GroupId): Sharing {
    const known = this.#groups.get(group) ?? { theirs: null, knownPoint: null, ours: 'out' };
    this.#groups.set(group, known);
    return known;
  }

  /** The other end has proven its key: from now on both can enter groups. */
  proven(proven: Proven): void {
    this.#proven = proven;
  }

  /** Asks to enter a group that is open here, unless we have asked already. */
  enter(group: GroupId): void {
    const { self, owner, entry: entryOf, isOpen, send } = this.#init;
    const entry = entryOf(group);
    if (this.#proven === null || entry === undefined || !isOpen()) return;
    const sharing = this.#sharing(group);
    if (sharing.ours !== 'out') return;
    sharing.ours = 'asked';
    const { machineVersion = 0, generation = [] } = entry;
    const { session, minor } = this.#proven;
    const place = { session, host: self };
    // Earlier hosts cannot read who has begun it.
    const told = minor < minorWithPeople ? generation.map(({ proof: _proof, ...recovery }) => recovery) : generation;
    const { member, tab = member } = entry;
    const claimed = claimAdmission(entry.credentials, place, owner, { member, tab }).then((claim) => {
      const point = entry.point?.() ?? null;
      if (isOpen() && this.#groups.has(group))
        send({ kind: 'Enter', machineVersion, generation: told, point, ...claim });
    });
    this.#claimed.set(group, claimed);
  }

  /** Our member of the group is another one now: asks to enter as that. */
  enterAgain(group: GroupId): void {
    const sharing = this.#groups.get(group);
    if (sharing === undefined) return;
    if (this.isShared(group)) this.#init.peerDisconnected(group);
    sharing.ours = 'out';
    this.enter(group);
  }

  /** The other end has admitted us. */
  admitted({ group, point }: Extract<LinkMessage, { kind: 'Entered' }>): void {
    const sharing = this.#groups.get(group);
    if (sharing?.ours !== 'asked') return;
    sharing.ours = 'in';
    sharing.knownPoint = point;
    this.#reportIfShared(group);
  }

  /**
   * The check of the other end's claim for a group, while it lasts. What the other end says next of the group waits for
   * it.
   */
  checkOf(group: GroupId): Promise<void> | null {
    return this.#checks.get(group) ?? null;
  }

  /**
   * The other end asks to enter. The frames of other groups do not wait for this. Those of this group come only when
   * the other end has its answer.
   * @param failed called with errors that are no refusals
   */
  check(claim: Extract<LinkMessage, { kind: 'Enter' }>, proven: Proven, failed: (error: unknown) => void): void {
    const checked = this.#check(claim, proven)
      .catch(failed)
      .then(() => void this.#checks.delete(claim.group));
    this.#checks.set(claim.group, checked);
  }

  async #check(claim: Extract<LinkMessage, { kind: 'Enter' }>, { host, session, minor }: Proven): Promise<void> {
    const { entry: entryOf, refuse, isOpen, send } = this.#init;
    const { group, right, member, tab, machineVersion, generation, point } = claim;
    const entry = entryOf(group);
    if (entry === undefined) {
      refuse(group, 'no-such-group', 'this host does not have the group open');
      return;
    }
    const browser = hostOf(member);
    let kind: AccessKind;
    try {
      const isByKey = entry.rightOf?.(browser) !== undefined;
      await checkAdmission(entry.credentials, { session, host }, claim, isByKey);
      const known = entry.rightOf?.(browser);
      if (known === null) throw new RefusalError('no-secret', 'that browser has not been admitted to the group');
      const isFromBefore = minor < minorWithPeople && machineVersion === anyVersion;
      // It follows every machine, and does not know that the people decide who is let in.
      if (known !== undefined && isFromBefore) {
        throw new RefusalError(
          'version',
          "the group uses access control, which that server's version of Flotilla does not support",
        );
      }
      kind = known ?? right;
      if (relationOf(entry.generation ?? [], generation) !== 'same') {
        await this.#proveAccess(group);
        const staysApart = (await entry.metGeneration?.(generation, kind, host)) === true && minor >= minorWithPeople;
        if (staysApart)
          throw new RefusalError(
            'recovered-twice',
            "this host does not accept the peer's forced recovery of the group",
          );
        throw new RefusalError(
          'no-such-group',
          'the two hosts have different generations of the group after a forced recovery',
        );
      }
      // P18: older code would skip the entry that carries the rights, and compute another state.
      if (minor < minorWithCarriedRights && generation.some(({ id }) => carriesRights(id))) {
        throw new RefusalError(
          'version',
          'the group was restored by a newer version of Flotilla: update the refused host',
        );
      }
      const exclusion = entry.findExclusion(browser, member);
      if (exclusion !== null) {
        await this.#proveAccess(group);
        throw new RefusalError(exclusion, explain[exclusion]);
      }
    } catch (error) {
      if (!(error instanceof RefusalError)) throw error;
      refuse(group, error.reason, error.message);
      return;
    }
    if (!isOpen()) return;
    const entered = { kind: 'Entered', group, point: entry.pointOf?.(member) ?? null } as const;
    const earlier = this.admissionTo(group);
    if (earlier?.member === member && earlier.kind === kind && earlier.machineVersion === machineVersion) {
      // The same claim again is no new connection: the listener would tell all other hosts of it.
      send(entered);
      return;
    }
    if (earlier !== null) this.forget(group);
    this.#sharing(group).theirs = { member, tab, kind, machineVersion, point };
    send(entered);
    this.enter(group);
    this.#reportIfShared(group);
  }

  /** A host ignores a removal notice unless the sender has proven full access: so our claim goes out first. */
  async #proveAccess(group: GroupId): Promise<void> {
    this.enter(group);
    await this.#claimed.get(group);
  }

  #reportIfShared(group: GroupId): void {
    if (this.#init.isOpen() && this.isShared(group)) this.#init.peerConnected(group);
  }

  /** One of the ends has left the group. */
  forget(group: GroupId): void {
    const wasShared = this.isShared(group);
    this.#groups.delete(group);
    if (wasShared) this.#init.peerDisconnected(group);
  }

  forgetAll(): void {
    for (const group of [...this.#groups.keys()]) this.forget(group);
  }
}

const explain = {
  'removed-incarnation': 'that member was removed from the group: rejoin as a new member',
  'banned-key': 'that key is banned from the group',
} as const;
