/**
 * The generations of one group that is open on this host. After the loss of a majority, one member begins the group
 * anew. Hosts of different generations do not enter each other's; the one with the earlier generation stops, and joins
 * the later one as a new member when it is opened again. `LocalGroup` calls this.
 */
import { RaftError } from '../errors.ts';
import type { AccessKind } from '../identity/derived-keys.ts';
import { type Generation, isLostBy, type Recovery, relationOf } from '../identity/group-generation.ts';
import type { HostId, RandomBytes } from '../ids.ts';
import type { LogEntry } from '../member/member-status.ts';
import type { Member } from '../member/member.ts';
import type { Database, GroupRecord } from '../storage/database.ts';
import { beginGeneration, leaveCopy } from '../storage/new-generation.ts';
import type { RefusalNotice, TurnedAway } from '../transport/transport.ts';

/** The `LocalGroup`. */
interface EnteringGroup {
  readonly group: { wasRecoveredTwice(): void };
  /** Leaves the links, and enters them again as a host of the current generation. */
  leave(): void;
  enter(): void;
}

/** `PeopleAccess` decides who may begin a group with people anew (P14). */
interface Recoverers {
  checkMayRecover(): Promise<void>;
  mayFollow(theirs: Generation): Promise<boolean>;
  lostBy(recovery: Recovery): readonly string[];
  retainLost(recovery: Recovery): () => Promise<void>;
}

/** The `Takeovers`. */
interface Replicas {
  readonly linked: {
    readonly record: GroupRecord;
    readonly member: Pick<
      Member<unknown, unknown, unknown>,
      'isEmpty' | 'role' | 'hasQuorum' | 'retire' | 'status' | 'logTail'
    >;
    stop(reason: RaftError): void;
  };
  runsMember(): boolean;
  hasEnded(): boolean;
  change(action: () => Promise<void>): Promise<void>;
}

interface Stores {
  readonly database: Database;
  /** Whether the tabs of a browser share them. */
  readonly areShared: boolean;
  readonly random: RandomBytes;
}

export class GroupGenerations {
  readonly #stores: Stores;
  readonly #local: EnteringGroup;
  readonly #replicas: Replicas;
  /** Null for a machine without `may`. */
  readonly #people: Recoverers | null;
  /** Hosts with an earlier generation. */
  readonly #earlier = new Set<HostId>();
  current: Generation;
  /** The group was begun anew elsewhere, and this replica is about to end. */
  #yields = false;

  /** @param current as it is stored */
  constructor(
    stores: Stores,
    local: EnteringGroup,
    replicas: Replicas,
    people: Recoverers | null,
    current: Generation = [],
  ) {
    this.#stores = stores;
    this.#local = local;
    this.#replicas = replicas;
    this.#people = people;
    this.current = current;
  }

  /**
   * Begins the group anew from the stored member, and stops the replica.
   * @throws RaftError NOT_ALLOWED
   */
  async begin(): Promise<void> {
    await this.#people?.checkMayRecover();
    const { database, random } = this.#stores;
    const { linked } = this.#replicas;
    const begun = this.#replicas.change(() => beginGeneration(database, linked.record, random));
    linked.stop(new RaftError('RECOVERED', 'the group was force-recovered from this tab: reopen it'));
    await begun;
  }

  /** A host of another generation wants to enter: see `GroupEntry.metGeneration`. */
  async onOtherGeneration(theirs: Generation, kind: AccessKind, host: HostId): Promise<boolean> {
    const relation = relationOf(this.current, theirs);
    // Only a host with full access can have begun a generation.
    if (kind !== 'full' || this.#replicas.hasEnded()) return false;
    if (relation === 'earlier') this.#earlier.add(host);
    else if (relation === 'apart') this.#local.group.wasRecoveredTwice();
    else if (relation === 'later') return this.#metLater(theirs);
    return false;
  }

  async #metLater(theirs: Generation): Promise<boolean> {
    const { linked } = this.#replicas;
    if (linked.member.isEmpty) {
      this.#enterLater(theirs);
    } else if (this.#people === null || (await this.#people.mayFollow(theirs))) {
      if (!this.#replicas.hasEnded()) this.#yield(theirs);
    } else {
      this.#local.group.wasRecoveredTwice();
      return true;
    }
    return false;
  }

  /** P14: a host that has not followed us knows that who began our generation had no right to. */
  refused({ by, reason, peer }: RefusalNotice): void {
    const isOfOtherSide = peer !== null && this.#earlier.has(peer);
    if (by === 'them' && reason === 'recovered-twice' && isOfOtherSide) this.#local.group.wasRecoveredTwice();
  }

  /** The same for this browser itself: where it leads it would know of its own removal. */
  turnedAway({ reason }: TurnedAway): void {
    const { role, hasQuorum } = this.#replicas.linked.member;
    const isSure = role === 'leader' && hasQuorum && this.current.length > 0;
    if (reason === 'removed-incarnation' && isSure) this.#local.group.wasRecoveredTwice();
  }

  /** The group was begun anew elsewhere, and this replica has no data of it yet: it enters at once. */
  #enterLater(generation: Generation): void {
    const replicas = this.#replicas;
    this.#local.leave();
    // M21: nothing of the later generation is stored before the generation is.
    const entered = replicas.change(async () => {
      if (replicas.runsMember()) await this.#stores.database.updateGroup(replicas.linked.record.group, { generation });
      if (replicas.hasEnded()) return;
      this.current = generation;
      this.#local.enter();
    });
    entered.catch((error: unknown) => {
      replicas.linked.stop(
        new RaftError('STORAGE_FAILED', 'the generation of the group was not stored', { cause: error }),
      );
    });
  }

  /** The group was begun anew elsewhere: this member stops, and becomes another one when it is opened again. */
  #yield(generation: Generation): void {
    if (this.#yields) return;
    this.#yields = true;
    const { linked } = this.#replicas;
    const [recovery] = generation.slice(this.current.length);
    const lost = recovery === undefined ? [] : lostBy(recovery, linked.member);
    const losses = recovery === undefined ? [] : [...(this.#people?.lostBy(recovery) ?? [])];
    if (lost.length > 0) losses.push(`${lost.length} commands from this tab were lost`);
    const what = losses.length === 0 ? '' : ` (${losses.join('; ')})`;
    const message = `the group was force-recovered or restored by another member${what}: open it again`;
    const end = (): void => {
      this.#replicas.linked.stop(new RaftError('RECOVERED', message, { cause: lost }));
    };
    if (!this.#replicas.runsMember()) {
      end();
      return;
    }
    // Told once it is stored: a page loaded again at once would go on as the old member, and lose commands.
    const storeLost = recovery && this.#people?.retainLost(recovery);
    linked.member.retire(true);
    const follow = async (): Promise<void> => {
      const { database, areShared, random } = this.#stores;
      const { record } = linked;
      await storeLost?.();
      if (!areShared) {
        // The outbox of a process is in the store of its member, and moves to that of the next one at once.
        await leaveCopy(database, { ...record, generation }, random, () => null);
      } else {
        // I4: the store is one of the past. What the group lacks is kept, when the page knows what that is.
        await database.updateGroup(record.group, { generation, isCopy: true });
      }
    };
    // If this fails, the member is as it was, and hears of the later generation again.
    void this.#replicas.change(follow).then(end, end);
  }
}

/**
 * Commands in our log that a recovery elsewhere did not have. After a restart a member does not know yet which of its
 * last entries are committed, so all of them are named.
 */
function lostBy<Command>(
  recovery: Recovery,
  member: Pick<Member<unknown, Command, unknown>, 'status' | 'logTail'>,
): readonly LogEntry<Command>[] {
  const { lastIndex } = member.status();
  return member.logTail(lastIndex).filter((entry) => entry.command !== null && isLostBy(recovery, entry));
}
