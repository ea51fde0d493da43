/**
 * How members join a group: this host's own member, and the members of other hosts that ask. A new member begins with
 * an empty log, and sends `Join` to every host that it is linked to. The leader adds it as a learner, and the log tells
 * it who the members are and that it is one of them. When there are learners enough, the new one stays in no
 * configuration: the others feed it (F5), and it sees, proposes and reads like every member.
 *
 * A host without the application's code does not know the name of the machine. It learns it from the first refusal, and
 * asks again with that name.
 */
import type { Clock } from '../clock.ts';
import { RaftError } from '../errors.ts';
import { anyMachine } from '../machine/stateless-machine.ts';
import type { Database } from '../storage/database.ts';
import type { Join, JoiningMessage, JoinRefusal } from '../transport/messages.ts';
import type { Admission, PeerLink } from '../transport/transport.ts';
import type { AccessControl, LinkedReplica } from './access.ts';
import type { PeerLinks } from './group-links.ts';

/** How often a request to join is repeated: leaders change, and may be busy. */
const askEveryMs = 1000;

export interface JoiningInit {
  readonly replica: LinkedReplica;
  /** Our replica follows the member that another tab of this browser runs, and needs no place of its own. */
  readonly isFollower: boolean;
  readonly links: PeerLinks;
  readonly access: Pick<AccessControl, 'kindOf'>;
  readonly clock: Clock;
  readonly database: Pick<Database, 'updateGroup'>;
}

export class Joining {
  readonly #init: JoiningInit;
  readonly #stopAsking: () => void;
  /** The name of the group's machine. */
  #machine: string;

  constructor(init: JoiningInit) {
    this.#init = init;
    const { replica, isFollower, clock } = init;
    this.#machine = replica.record.machine;
    const stop = clock.every(askEveryMs, () => {
      if (!replica.isJoining) stop();
      else if (!isFollower) this.#askAll();
    });
    this.#stopAsking = stop;
  }

  peerConnected(link: PeerLink): void {
    if (this.#init.replica.isJoining && !this.#init.isFollower) this.#ask(link);
  }

  #askAll(): void {
    for (const { link } of this.#init.links) this.#ask(link);
  }

  #ask(link: PeerLink): void {
    this.#send(link, { kind: 'Join', member: this.#init.replica.record.member, machine: this.#machine });
  }

  #send(link: PeerLink, message: JoiningMessage): void {
    this.#init.links.sendOver(link, message, 'control');
  }

  received(link: PeerLink, admission: Admission, message: JoiningMessage): void {
    if (message.kind === 'Join') this.#asked(link, admission, message);
    else if (this.#init.replica.isJoining) this.#refused(message);
  }

  /** Full members that know the group answer. */
  #asked(link: PeerLink, admission: Admission, { machine }: Join): void {
    const { access, replica } = this.#init;
    const { member, isReadOnly } = replica;
    // P17: a reader that still leads has to admit the member that will take over.
    if ((isReadOnly && member.role !== 'leader') || member.configuration.voters.length === 0) return;
    if (this.#machine === anyMachine.name) return;
    if (machine !== this.#machine) {
      this.#send(link, { kind: 'JoinRefused', reason: 'other-machine', machine: this.#machine });
    } else if (!member.admit(admission.member, access.kindOf(admission) === 'full' ? 'learner' : 'reader')) {
      this.#send(link, { kind: 'JoinRefused', reason: 'full' });
    }
  }

  #refused(refusal: JoinRefusal): void {
    const { replica } = this.#init;
    if (refusal.reason === 'full') {
      replica.becomeAudience();
    } else if (this.#machine === anyMachine.name) {
      void this.#learnMachine(refusal.machine);
    } else if (refusal.machine !== this.#machine) {
      // The same name answers a request that was sent before this host knew it.
      replica.exclude(
        new RaftError('WRONG_MACHINE', `the group replicates the machine ${refusal.machine}, not ${this.#machine}`),
      );
    }
  }

  /** The name is stored before this member joins: it must be able to refuse members with another machine later. */
  async #learnMachine(name: string): Promise<void> {
    const { replica, isFollower, database } = this.#init;
    try {
      if (!isFollower) await database.updateGroup(replica.record.group, { machine: name });
    } catch {
      // The next refusal brings the name again.
      return;
    }
    this.#machine = name;
    if (replica.isJoining) this.#askAll();
  }

  close(): void {
    this.#stopAsking();
  }
}
