/**
 * Handles forced recovery for one open group. After a permanent loss of quorum, one member starts a new generation from
 * its own log. Hosts of different generations do not connect. A member of the older generation stops, and joins the
 * newer one under a new id when the group is reopened. Owned by `LocalGroup`.
 */
import { RaftError } from '../../errors.ts';
import type { AccessKind } from '../../identity/derived-keys.ts';
import { type Generation, isLostBy, type Recovery, relationOf } from '../../identity/group-generation.ts';
import type { HostId, RandomBytes } from '../../ids.ts';
import type { LogEntry } from '../../member/member-status.ts';
import type { Member } from '../../member/member.ts';
import type { Database, GroupRecord } from '../../storage/database.ts';
import { forceNewGeneration, replaceClonedMember } from './new-generation.ts';
import type { RefusalNotice, AdmissionDenial } from '../../transport/transport.ts';

/** The part of `LocalGroup` that this file uses. */
interface AttachableGroup {
  readonly group: { wasRecoveredTwice(): void };
  /** Detaches the group from all links. A following `attach` reattaches it with the current generation. */
  detach(): void;
  attach(): void;
}

/** The part of `PeopleAccess` that checks who may force a recovery: only an owner or the group's server (P14). */
interface RecoveryPolicy {
  checkMayRecover(): Promise<void>;
  acceptsGeneration(theirs: Generation): Promise<boolean>;
  lostBy(recovery: Recovery): readonly string[];
  retainLost(recovery: Recovery): () => Promise<void>;
}

/** The part of `Takeovers` that this file uses. */
interface Replicas {
  readonly networked: {
    readonly record: GroupRecord;
    readonly member: Pick<
      Member<unknown, unknown, unknown>,
      'isEmpty' | 'role' | 'hasQuorum' | 'retire' | 'status' | 'logTail'
    >;
    stop(reason: RaftError): void;
  };
  isPrimary(): boolean;
  isStopped(): boolean;
  change(action: () => Promise<void>): Promise<void>;
}

interface Stores {
  readonly database: Database;
  /** Whether the tabs of a browser share `database`. */
  readonly areShared: boolean;
  readonly random: RandomBytes;
}

export class GroupGenerations {
  readonly #stores: Stores;
  readonly #local: AttachableGroup;
  readonly #replicas: Replicas;
  /** Authorizes recoveries. Null for a machine without `may`, which has no access control. */
  readonly #people: RecoveryPolicy | null;
  /** The hosts with an older generation that have tried to connect. */
  readonly #earlier = new Set<HostId>();
  current: Generation;
  /** Whether this replica is stepping down for a newer generation. */
  #isSteppingDown = false;

  /** @param current the generation in the stored group record */
  constructor(
    stores: Stores,
    local: AttachableGroup,
    replicas: Replicas,
    people: RecoveryPolicy | null,
    current: Generation = [],
  ) {
    this.#stores = stores;
    this.#local = local;
    this.#replicas = replicas;
    this.#people = people;
    this.current = current;
  }

  /**
   * Force-recovers the group from the stored member, and stops the replica so that the application reopens it.
   * @throws RaftError NOT_ALLOWED
   */
  async forceRecover(): Promise<void> {
    await this.#people?.checkMayRecover();
    const { database, random } = this.#stores;
    const { networked } = this.#replicas;
    const recovered = this.#replicas.change(() => forceNewGeneration(database, networked.record, random));
    networked.stop(new RaftError('RECOVERED', 'the group was force-recovered from this tab: reopen it'));
    await recovered;
  }

  /**
   * Handles a connection attempt from a host of another generation. Resolves to true if we reject its generation
   * because the recovery was unauthorized. See `GroupEntry.onOtherGeneration`.
   */
  async onOtherGeneration(theirs: Generation, kind: AccessKind, host: HostId): Promise<boolean> {
    const relation = relationOf(this.current, theirs);
    // Ignore read-only hosts: only a host with full access can force a recovery.
    if (kind !== 'full' || this.#replicas.isStopped()) return false;
    if (relation === 'earlier') this.#earlier.add(host);
    else if (relation === 'apart') this.#local.group.wasRecoveredTwice();
    else if (relation === 'later') return this.#onNewerGeneration(theirs);
    return false;
  }

  async #onNewerGeneration(theirs: Generation): Promise<boolean> {
    const { networked } = this.#replicas;
    if (networked.member.isEmpty) {
      this.#adoptGeneration(theirs);
    } else if (this.#people === null || (await this.#people.acceptsGeneration(theirs))) {
      if (!this.#replicas.isStopped()) this.#stepDown(theirs);
    } else {
      this.#local.group.wasRecoveredTwice();
      return true;
    }
    return false;
  }

  /**
   * Reports a conflict if a host of an older generation rejects ours, because it knows that the person who forced the
   * recovery had been removed or demoted (P14).
   */
  refused({ by, reason, peer }: RefusalNotice): void {
    const isOfOtherSide = peer !== null && this.#earlier.has(peer);
    if (by === 'them' && reason === 'recovered-twice' && isOfOtherSide) this.#local.group.wasRecoveredTwice();
  }

  /**
   * Reports a conflict if this browser is denied admission as removed while it leads a recovered generation. A leader
   * would know of its own removal, so the denial must come from another generation.
   */
  admissionDenied({ reason }: AdmissionDenial): void {
    const { role, hasQuorum } = this.#replicas.networked.member;
    const isSure = role === 'leader' && hasQuorum && this.current.length > 0;
    if (reason === 'removed-incarnation' && isSure) this.#local.group.wasRecoveredTwice();
  }

  /** Switches an empty replica to a newer generation. It has no data to give up, so it reconnects without stopping. */
  #adoptGeneration(generation: Generation): void {
    const replicas = this.#replicas;
    this.#local.detach();
    // Persist the generation before processing any message from its members (M21).
    const entered = replicas.change(async () => {
      if (replicas.isPrimary())
        await this.#stores.database.updateGroup(replicas.networked.record.group, { generation });
      if (replicas.isStopped()) return;
      this.current = generation;
      this.#local.attach();
    });
    entered.catch((error: unknown) => {
      replicas.networked.stop(
        new RaftError('STORAGE_FAILED', "cannot store the group's new generation: reopen it", { cause: error }),
      );
    });
  }

  /** Stops this member in favour of a newer generation. It joins under a new id when the group is reopened. */
  #stepDown(generation: Generation): void {
    if (this.#isSteppingDown) return;
    this.#isSteppingDown = true;
    const { networked } = this.#replicas;
    const [recovery] = generation.slice(this.current.length);
    const lost = recovery === undefined ? [] : lostBy(recovery, networked.member);
    const losses = recovery === undefined ? [] : [...(this.#people?.lostBy(recovery) ?? [])];
    if (lost.length > 0) losses.push(`${lost.length} commands from this tab were lost`);
    const what = losses.length === 0 ? '' : ` (${losses.join('; ')})`;
    const message = `the group was force-recovered or restored by another member${what}: open it again`;
    const end = (): void => {
      this.#replicas.networked.stop(new RaftError('RECOVERED', message, { cause: lost }));
    };
    if (!this.#replicas.isPrimary()) {
      end();
      return;
    }
    // Notify the application only after the change is persisted. Otherwise an immediate reload would continue as the
    // old member and lose commands.
    const storeLost = recovery && this.#people?.retainLost(recovery);
    networked.member.retire(true);
    const persistGeneration = async (): Promise<void> => {
      const { database, areShared, random } = this.#stores;
      const { record } = networked;
      await storeLost?.();
      if (!areShared) {
        // A process stores its outbox with its member, so move the outbox to the new member's store now.
        await replaceClonedMember(database, { ...record, generation }, random, () => null);
      } else {
        // Mark the store as stale. Commands that the new generation lacks are retained after the page has caught up
        // (I4).
        await database.updateGroup(record.group, { generation, isCopy: true });
      }
    };
    // If the write fails, the stored member is unchanged, and detects the newer generation again after reopening.
    void this.#replicas.change(persistGeneration).then(end, end);
  }
}

/**
 * Returns the command entries in our log that `recovery` does not include. Entries not known to be committed are
 * included, because after a restart a member does not know which of its last entries are committed.
 */
function lostBy<Command>(
  recovery: Recovery,
  member: Pick<Member<unknown, Command, unknown>, 'status' | 'logTail'>,
): readonly LogEntry<Command>[] {
  const { lastIndex } = member.status();
  return member.logTail(lastIndex).filter((entry) => entry.command !== null && isLostBy(recovery, entry));
}
