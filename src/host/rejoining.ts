/**
 * Asks for a place in the configuration after the first attempt of `joining.ts` has ended: for a learner that was
 * evicted while it was away (M23), and for a host that found the group full. The group needs the vote of such a host
 * once the others have left. `Joining` handles the answers.
 */
import type { Clock } from '../clock.ts';
import { isMember } from '../core/configuration.ts';
import type { LinkedReplica } from './access.ts';
import type { PeerLinks } from './group-links.ts';

const askEveryMs = 3000;

export class Rejoining {
  readonly #replica: LinkedReplica;
  readonly #links: PeerLinks;
  readonly #clock: Clock;
  /** Null while no timer runs. */
  #stopAsking: (() => void) | null = null;

  constructor(replica: LinkedReplica, links: PeerLinks, clock: Clock) {
    this.#replica = replica;
    this.#links = links;
    this.#clock = clock;
  }

  /** Starts or stops asking. Called after each change of the member. */
  review(): void {
    if (this.#wantsPlace) this.#stopAsking ??= this.#clock.every(askEveryMs, () => this.#ask());
    else this.stop();
  }

  /** A reader that found the group full gains nothing from a place, since it never votes. */
  get #wantsPlace(): boolean {
    const { member, isJoining, isReadOnly } = this.#replica;
    const { id, configuration, exclusion } = member;
    const isOutside = configuration.voters.length > 0 && exclusion === null && !isMember(configuration, id);
    return isOutside && (isJoining || !isReadOnly);
  }

  #ask(): void {
    const { member, machine } = this.#replica.record;
    for (const { link } of this.#links) this.#links.sendOver(link, { kind: 'Join', member, machine }, 'control');
  }

  stop(): void {
    this.#stopAsking?.();
    this.#stopAsking = null;
  }
}
