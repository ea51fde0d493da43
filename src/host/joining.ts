/**
 * The join protocol, for both the joining member and the members that respond. A new member starts with an empty log
 * and sends `Join` to every connected host. The leader adds it as a learner, and it learns the configuration from the
 * log. If the group has reached its learner limit, the new replica becomes an observer: it pulls committed entries from
 * a sync source (F5), and can still propose and read.
 *
 * A log-only member does not know the name of the machine. It learns the name from the first refusal, and retries.
 */
import type { Clock } from '../clock.ts';
import { RaftError } from '../errors.ts';
import { statelessMachine } from '../machine/stateless-machine.ts';
import type { Database } from '../storage/database.ts';
import type { Join, JoiningMessage, JoinRefusal } from '../transport/messages.ts';
import type { Admission, PeerLink } from '../transport/transport.ts';
import type { LinkGuard, NetworkedReplica } from './link-guard.ts';
import type { GroupLinks } from './group-links.ts';

/** The interval at which `Join` is resent, because the leader may have changed or been busy. */
const retryIntervalMs = 1000;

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
  readonly #stopRetrying: () => void;
  /** The name of the group's machine. */
  #machine: string;

  constructor(init: JoiningInit) {
    this.#init = init;
    const { replica, isSecondary, clock } = init;
    this.#machine = replica.record.machine;
    const stop = clock.every(retryIntervalMs, () => {
      if (!replica.isJoining) stop();
      else if (!isSecondary) this.#broadcastJoin();
    });
    this.#stopRetrying = stop;
  }

  peerConnected(link: PeerLink): void {
    if (this.#init.replica.isJoining && !this.#init.isSecondary) this.#sendJoin(link);
  }

  #broadcastJoin(): void {
    for (const { link } of this.#init.links) this.#sendJoin(link);
  }

  #sendJoin(link: PeerLink): void {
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
   * Ignored if we are read-only, or do not know the configuration or the machine yet.
   */
  #handleJoin(link: PeerLink, admission: Admission, { machine }: Join): void {
    const { access, replica } = this.#init;
    const { member, isReadOnly } = replica;
    // A leader that was demoted to reader must still admit the member that will succeed it (P17).
    if ((isReadOnly && member.role !== 'leader') || member.configuration.voters.length === 0) return;
    if (this.#machine === statelessMachine.name) return;
    if (machine !== this.#machine) {
      this.#send(link, { kind: 'JoinRefused', reason: 'other-machine', machine: this.#machine });
    } else if (!member.admit(admission.member, access.kindOf(admission) === 'full' ? 'learner' : 'reader')) {
      this.#send(link, { kind: 'JoinRefused', reason: 'full' });
    }
  }

  #handleRefusal(refusal: JoinRefusal): void {
    const { replica } = this.#init;
    if (refusal.reason === 'full') {
      replica.becomeObserver();
    } else if (this.#machine === statelessMachine.name) {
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
      // The next refusal carries the name again, which retries the write.
      return;
    }
    this.#machine = name;
    if (replica.isJoining) this.#broadcastJoin();
  }

  close(): void {
    this.#stopRetrying();
  }
}
