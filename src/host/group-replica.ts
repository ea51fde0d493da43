/**
 * One replica of a group on this host: its member, and the links to the hosts of the others. `LocalGroup` creates it
 * and passes on messages and link events. It is the browser's member, or follows it from another tab. A member works
 * from the first moment: that of a new group is its only voter and leads at once, and that of a host that joins learns
 * from the log who the members are.
 */
import { orInvalid } from '../arguments.ts';
import { isMember } from '../core/configuration.ts';
import type { Random } from '../core/random.ts';
import type { Index, NodeId } from '../core/types.ts';
import type { RaftError } from '../errors.ts';
import { Traffic } from '../group/metrics.ts';
import type { PeersReview, Replica } from '../group/replica.ts';
import type { Point } from '../identity/cloned-store.ts';
import { accessKindOf, rightOf } from '../identity/derived-keys.ts';
import { hostOf } from '../ids.ts';
import type { MachineDefinition } from '../machine/machine.ts';
import { Member } from '../member/member.ts';
import type { MemberStatus } from '../member/member-status.ts';
import type { Proposals } from '../member/proposals.ts';
import type { PeopleInit } from '../member/signed-commands.ts';
import type { GroupRecord } from '../storage/database.ts';
import type { MemberMessage } from '../transport/messages.ts';
import type { Lane } from '../transport/transport.ts';
import type { LinkedCode } from './deferred-code.ts';
import type { AdmittedLink } from './group-links.ts';
import { LastSeen } from './last-seen.ts';
import { memberOptions, type OpeningOptions } from './opening-options.ts';
import type { GroupPlatform } from './platform.ts';
import type { Rejoining } from './rejoining.ts';
import type { PeersUse, ReplicaNetworking } from './replica-networking.ts';
import type { StoredReplica } from './stored-member.ts';

/** What all replicas of a group in this tab have in common. */
export interface ReplicaContext<State, Command, Result> {
  readonly machine: MachineDefinition<State, Command, Result>;
  readonly options: OpeningOptions<unknown>;
  readonly platform: GroupPlatform;
  readonly random: Random;
  /** What a member needs in a group with people; null for a machine without `may`. */
  readonly people: (() => PeopleInit) | null;
}

/** What a replica works for. */
export interface ReplicaUse<Result> extends PeersUse {
  /** They outlive the replica. */
  readonly proposals: Proposals<Result>;
  /** Called when `ready` resolves, and before any promise that was resolved in the same event goes on. */
  readonly started?: () => void;
  /** This replica has stopped for good. */
  readonly stopped?: () => void;
  /** The group refuses this host, which holds no data of the group. The host must forget the group. */
  readonly excluded?: () => void;
  /**
   * The group has removed this browser, which keeps what it has.
   * @returns whether it comes back, so that this replica does not stop
   */
  readonly removed?: () => Promise<boolean>;
  /** See `MemberListener.storeTaken`. */
  readonly storeTaken?: () => boolean;
  /** See `MemberListener.storeOutdated`. */
  readonly storeOutdated?: () => boolean;
}

export class GroupReplica<State, Command, Result> implements Replica<State, Command, Result> {
  readonly record: GroupRecord;
  readonly member: Member<State, Command, Result>;
  /** Resolves when the member has started, see `MemberListener.started`, or when this replica has stopped. */
  readonly ready: Promise<void>;
  #becomeReady: () => void = () => undefined;
  /** Resolves when this replica has applied what another one has first told to be committed. */
  readonly fed: Promise<void>;
  #wasFed: () => void = () => undefined;
  #firstFed: Index | null = null;
  readonly #context: ReplicaContext<State, Command, Result>;
  readonly #use: ReplicaUse<Result>;
  /** The hosts of the other members; null until the code for links is there. */
  peers: ReplicaNetworking | null = null;
  /** Null until the code for links is loaded, in a follower, and after this replica has ended. */
  #rejoining: Rejoining | null = null;
  readonly traffic: Traffic;
  readonly lastSeen: LastSeen;
  /** See `StoredReplica`. */
  readonly refreshDurability: StoredReplica['refreshDurability'];
  /** Our replica is in no configuration: the group has learners enough, or it follows its browser's member. */
  #isAudience: boolean;
  /** The application has received the group. */
  #isOpen = false;
  /** It follows the member that another tab of its browser runs. */
  readonly isFollower: boolean;
  /** This browser has been in the group before. */
  readonly #wasIn: boolean;
  #isOver = false;
  /** The group has removed this browser, which may come back. */
  #isExcluded = false;
  /** The store of this replica is a copy, or came back in an older state: it shows what it has, as of the past (I3). */
  isCopy = false;
  /** Other replicas of the group in this tab. */
  readonly #beside = new Map<NodeId, GroupReplica<never, never, never>>();

  /** @throws RaftError INVALID_ARGUMENT for a machine that cannot start, STORAGE_CORRUPT */
  constructor(context: ReplicaContext<State, Command, Result>, stored: StoredReplica, use: ReplicaUse<Result>) {
    const { record, isFollower } = stored;
    const { clock, database, linkedCode } = context.platform;
    this.record = record;
    this.refreshDurability = stored.refreshDurability;
    this.#context = context;
    this.#use = use;
    this.#isAudience = this.isFollower = isFollower;
    this.traffic = new Traffic(clock);
    this.ready = new Promise((resolve) => (this.#becomeReady = resolve));
    this.fed = new Promise((resolve) => (this.#wasFed = resolve));
    const member = this.#newMember(stored);
    this.member = member;
    this.#wasIn = stored.persistent.hardState.commit > 0 || isMember(member.configuration, record.member);
    const linked = (): Iterable<AdmittedLink> => this.peers?.links ?? [];
    this.lastSeen = new LastSeen({
      clock,
      stored: record.seen ?? {},
      links: { [Symbol.iterator]: () => linked()[Symbol.iterator]() },
      isMember: (id) => isMember(member.configuration, id),
      member,
      save: (seen) => {
        // Only a text of the status needs it.
        if (!isFollower) database.updateGroup(record.group, { seen }).catch(() => undefined);
      },
    });
    if (linkedCode.now === null) void linkedCode.there.then((code) => this.#linksLoaded(code, stored));
    else this.#linksLoaded(linkedCode.now, stored);
  }

  #linksLoaded({ PeerServices, ReplicaNetworking: Peers, Rejoining }: LinkedCode, stored: StoredReplica): void {
    if (this.#isOver) return;
    if (!this.member.hasPeerServices) this.member.startPeerServices(PeerServices);
    this.peers = new Peers(this, stored, this.#use, this.#context.platform);
    if (!this.isFollower) this.#rejoining = new Rejoining(this, this.peers.links, this.#context.platform.clock);
    if (this.#isOpen) this.peers.access.open();
  }

  /** See `LinkedReplica`. */
  becomeAudience(): void {
    this.#isAudience = true;
    this.#use.changed();
  }

  /**
   * Whether the leader must still accept our member: it is in no configuration that it knows, and was not removed from
   * one. A removed member knows its removal from the last configuration that it was in, or from a later one, so former
   * members do not ask again (M10).
   */
  get isJoining(): boolean {
    const { configuration, exclusion, stopped } = this.member;
    const isFed = this.#isAudience && configuration.voters.length > 0;
    return stopped === null && exclusion === null && !isFed && !isMember(configuration, this.record.member);
  }

  #newMember({ record, storage, persistent }: StoredReplica): Member<State, Command, Result> {
    const { machine, options, platform, random, people } = this.#context;
    const { memberClock, observer, page, linkedCode } = platform;
    const { proposals, changed, storeTaken = () => false, storeOutdated = () => false } = this.#use;
    const start = (): Member<State, Command, Result> =>
      new Member({
        id: record.member,
        persistent,
        storage,
        clock: memberClock,
        random,
        machine,
        people: people?.() ?? null,
        proposals,
        listener: {
          stateChanged: changed,
          statusChanged: () => this.#memberChanged(),
          started: () => {
            this.#use.started?.();
            this.#becomeReady();
          },
          storeTaken: () => {
            const goesOn = storeTaken();
            if (goesOn) this.#becomeReady();
            return goesOn;
          },
          storeOutdated,
        },
        transport: { send: (to, message, lane) => this.#send(to, message, lane) },
        peerServices: linkedCode.now?.PeerServices ?? null,
        ...(page && { page }),
        options: memberOptions(options, accessKindOf(record.access)),
        ...(observer && { trace: observer.trace }),
      });
    return orInvalid(start, `the machine ${machine.name} cannot start: `);
  }

  /** By our role in a group with people, else by our invite. */
  get isReadOnly(): boolean {
    const right = rightOf(this.member.people, hostOf(this.record.member)) ?? accessKindOf(this.record.access);
    return right === 'read-only';
  }

  /** A tab that has joined can go on with the state, also when the others close their pages now. */
  get hasJoined(): boolean {
    return !this.isCopy && !this.isJoining && !this.member.awaitsVote;
  }

  get hasState(): boolean {
    return this.#wasIn || (this.isFollower && this.hasJoined && this.#isFed);
  }

  reviewPeers({ members, durability }: Pick<MemberStatus, 'members' | 'durability'>): PeersReview {
    return this.lastSeen.review(members, durability);
  }

  /** Sends to a replica in this tab, or over a link. */
  #send(to: NodeId, message: MemberMessage, lane: Lane): boolean {
    const near = this.#beside.get(to);
    if (near === undefined) return this.peers?.links.send(to, message, lane) ?? false;
    this.#context.platform.clock.defer(() => near.receive(message));
    return true;
  }

  receive(message: MemberMessage): void {
    this.member.receive(message);
    if (message.kind !== 'CommittedEntries') return;
    this.#firstFed ??= message.prevIndex + message.entries.length;
    this.#checkFed();
  }

  get #isFed(): boolean {
    return this.#firstFed !== null && this.member.appliedIndex >= this.#firstFed;
  }

  #checkFed(): void {
    if (this.#isFed) this.#wasFed();
  }

  /** Takes what is committed from another replica in this tab, and sends commands and reads through it. */
  follow<OtherResult>(other: GroupReplica<State, Command, OtherResult>): void {
    const { id } = other.member;
    this.#beside.set(id, other as unknown as GroupReplica<never, never, never>);
    other.#beside.set(this.member.id, this as unknown as GroupReplica<never, never, never>);
    this.member.peerConnected(id, this.#context.machine.version);
    this.member.fetchFrom(id);
  }

  /** The last point of another member's life that is known here. */
  pointOf(member: NodeId): Point | null {
    return this.lastSeen.pointOf(member);
  }

  /** The application has received the group. A removed member shows its state first, and stops then. */
  open(): void {
    this.#isOpen = true;
    this.peers?.access.open();
  }

  #memberChanged(): void {
    const reason = this.member.stopped;
    // Stop the replica too: calls here must fail, and other hosts must see the links close.
    if (reason !== null) {
      this.stop(reason);
    } else {
      this.#checkFed();
      this.#rejoining?.review();
      this.peers?.access.review();
      this.#use.changed();
    }
  }

  /** A host without data of the group forgets it, and may join as a new member. Else the data stays. */
  exclude(reason: RaftError): void {
    if (this.member.stopped !== null || this.#isExcluded) return;
    const { removed, excluded } = this.#use;
    if (this.member.isEmpty || reason.code !== 'REMOVED' || removed === undefined) {
      if (this.member.isEmpty) excluded?.();
      this.stop(reason);
      return;
    }
    this.#isExcluded = true;
    const answered = (comesBack: boolean): void => {
      this.#isExcluded = false;
      if (!comesBack) this.stop(reason);
    };
    removed().then(answered, () => answered(false));
  }

  /** Another replica has taken this one's place. */
  replaced(): void {
    this.member.replaced();
    this.#release();
  }

  #release(): void {
    this.#isOver = true;
    this.#becomeReady();
    this.#rejoining?.stop();
    this.#rejoining = null;
    this.peers?.close();
    this.lastSeen.close();
    const { id } = this.member;
    for (const near of this.#beside.values()) {
      near.#beside.delete(id);
      near.member.peerDisconnected(id);
    }
  }

  stop(reason: RaftError): void {
    if (this.#isOver) return;
    this.#isOver = true;
    this.member.close(reason);
    this.#use.presence.close(reason);
    this.#release();
    this.#use.changed();
    this.#use.stopped?.();
  }
}
