/**
 * The join protocol, for both the joining member and the members that respond. A new member starts with an empty log
 * and sends `Join` to every connected host. The leader adds it as a learner, and it learns the configuration from the
 * log. If the group has reached its learner limit, the new replica becomes an observer: it pulls committed entries from
 * a sync source (F5), and can still propose and read.
 *
 * A replica asks for as long as it is outside the configuration. That includes a learner that was evicted while offline
 * (M23), and an observer: the group needs such a host as a voter once the other members have left.
 *
 * A log-only member does not know the name of the machine. It learns the name from the first refusal, and retries.
 * If a recovery has made it the leader before that, it learns the name from the first `Join` with write access.
 */
import type { Clock } from '../clock.ts';
import { isMember } from '../core/configuration.ts';
import { RaftError } from '../errors.ts';
import { statelessName } from '../machine/define/stateless-machine.ts';
import type { Database } from '../storage/database.ts';
import type { Join, JoiningMessage, JoinRefusal } from '../transport/messages.ts';
import type { Admission, PeerLink } from '../transport/transport.ts';
import type { LinkGuard, NetworkedReplica } from './link-guard.ts';
import type { GroupLinks } from './group-links.ts';

/** The interval at which `Join` is resent, because the leader may have changed or been busy. */
const retryIntervalMs = 1000;
/** The interval at which an observer asks whether the group has room for it now. */
const observerIntervalMs = 3000;

export interface JoiningInit {
  readonly replica: NetworkedReplica;
  /** Whether our replica belongs to a secondary tab. Such a replica never asks to join the configuration. */
  readonly isSecondary: boolean;
  readonly links: GroupLinks;
  readonly access: Pick<LinkGuard, 'kindOf'>;
  readonly clock: Clock;
  readonly database: Pick<Database, 'updateGroup'>;
}

export class Joining {
  readonly #init: JoiningInit;
  /** The timer that resends `Join`, or null while our replica does not ask to join. */
  #retry: { readonly intervalMs: number; readonly stop: () => void } | null = null;
  #isClosed = false;
  /** The name of the group's machine. */
  #machine: string;
  /** Whether this replica has sent a `Join`. */
  hasAsked = false;

  constructor(init: JoiningInit) {
    this.#init = init;
    this.#machine = init.replica.record.machine;
    this.reconcile();
  }

  /** Starts, adjusts or stops the periodic `Join` requests. Called after each change of the member. */
  reconcile(): void {
    const intervalMs = this.#intervalMs;
    if (intervalMs === (this.#retry?.intervalMs ?? null)) return;
    this.#retry?.stop();
    this.#retry = null;
    if (intervalMs === null) return;
    this.#retry = { intervalMs, stop: this.#init.clock.every(intervalMs, () => this.#broadcastJoin()) };
  }

  /**
   * How often our replica should ask to be added, or null if it should not. A read-only observer does not ask, because
   * it could never vote.
   */
  get #intervalMs(): number | null {
    const { replica, isSecondary } = this.#init;
    if (this.#isClosed || isSecondary) return null;
    if (replica.isJoining) return retryIntervalMs;
    const { id, configuration, exclusion } = replica.member;
    const isObserver = configuration.voters.length > 0 && exclusion === null && !isMember(configuration, id);
    return isObserver && !replica.isReadOnly ? observerIntervalMs : null;
  }

  /**
   * Sends an empty member's `Join` right behind its request for admission, which saves a round trip. A member with a
   * log waits for `peerConnected`, because the peer's response may reveal that its store is a clone.
   */
  peerAdmitted(link: PeerLink): void {
    if (this.#init.replica.member.isEmpty) this.peerConnected(link);
  }

  peerConnected(link: PeerLink): void {
    if (this.#init.replica.isJoining && !this.#init.isSecondary) this.#sendJoin(link);
  }

  #broadcastJoin(): void {
    const { links, replica } = this.#init;
    // Only the leader can add an observer, which asks for as long as the group is full.
    const leader = replica.isJoining ? undefined : replica.member.components.raft.contact?.leader;
    const toLeader = leader === undefined ? undefined : links.newestTo(leader);
    for (const { link } of toLeader === undefined ? links : [toLeader]) this.#sendJoin(link);
  }

  #sendJoin(link: PeerLink): void {
    this.hasAsked = true;
    this.#send(link, { kind: 'Join', member: this.#init.replica.record.member, machine: this.#machine });
  }

  #send(link: PeerLink, message: JoiningMessage): void {
    this.#init.links.sendOver(link, message, 'control');
  }

  received(link: PeerLink, admission: Admission, message: JoiningMessage): void {
    if (message.kind === 'Join') this.#handleJoin(link, admission, message);
    else if (this.#init.replica.isJoining) this.#handleRefusal(message);
  }

  /**
   * Handles a `Join` request: passes it to our member, or refuses it if the machine differs or the group is full.
   * Ignored if we are read-only and not the leader, or do not know the configuration or the machine yet.
   */
  #handleJoin(link: PeerLink, admission: Admission, { machine }: Join): void {
    const { access, replica } = this.#init;
    const { member, isReadOnly } = replica;
    // A leader that was demoted to reader must still admit the member that will succeed it (P17).
    if ((isReadOnly && member.role !== 'leader') || member.configuration.voters.length === 0) return;
    if (this.#machine === statelessName) {
      if (member.role === 'leader' && access.kindOf(admission) === 'full') void this.#learnMachine(machine);
    } else if (machine !== this.#machine) {
      this.#send(link, { kind: 'JoinRefused', reason: 'other-machine', machine: this.#machine });
    } else if (!member.admit(admission.member, access.kindOf(admission) === 'full' ? 'learner' : 'reader')) {
      this.#send(link, { kind: 'JoinRefused', reason: 'full' });
    }
  }

  #handleRefusal(refusal: JoinRefusal): void {
    const { replica } = this.#init;
    if (refusal.reason === 'full') {
      replica.becomeObserver();
      this.reconcile();
    } else if (this.#machine === statelessName) {
      void this.#learnMachine(refusal.machine);
    } else if (refusal.machine !== this.#machine) {
      // A refusal that names our own machine is ignored: it responds to a request sent before we learned the name.
      replica.exclude(
        new RaftError('WRONG_MACHINE', `the group replicates the machine ${refusal.machine}, not ${this.#machine}`),
      );
    }
  }

  /**
   * Persists the machine name and retries the join. The name is stored first so that, even after a restart, this member
   * can refuse peers that run another machine.
   */
  async #learnMachine(name: string): Promise<void> {
    const { replica, isSecondary, database } = this.#init;
    try {
      if (!isSecondary) await database.updateGroup(replica.record.group, { machine: name });
    } catch {
      // The next message carries the name again, which retries the write.
      return;
    }
    this.#machine = name;
    if (replica.isJoining) this.#broadcastJoin();
  }

  close(): void {
    this.#isClosed = true;
    this.reconcile();
  }
}
