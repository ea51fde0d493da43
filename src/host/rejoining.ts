/**
 * Requests membership again after the initial attempt in `joining.ts` has ended. This applies to a learner that was
 * evicted while offline (M23), and to an observer that found the group full. The group needs such a host as a voter
 * once the other members have left. `Joining` handles the responses.
 */
import type { Clock } from '../clock.ts';
import { isMember } from '../core/configuration.ts';
import type { NetworkedReplica } from './link-guard.ts';
import type { GroupLinks } from './group-links.ts';

const retryIntervalMs = 3000;

export class Rejoining {
  readonly #replica: NetworkedReplica;
  readonly #links: GroupLinks;
  readonly #clock: Clock;
  /** Stops the retry timer. Null while no timer is running. */
  #stopRetrying: (() => void) | null = null;

  constructor(replica: NetworkedReplica, links: GroupLinks, clock: Clock) {
    this.#replica = replica;
    this.#links = links;
    this.#clock = clock;
  }

  /** Starts or stops the periodic `Join` requests as needed. Called after each change of the member. */
  reconcile(): void {
    if (this.#wantsMembership) this.#stopRetrying ??= this.#clock.every(retryIntervalMs, () => this.#broadcastJoin());
    else this.stop();
  }

  /**
   * Whether our replica is outside the configuration and should ask to be added. A read-only observer does not ask,
   * because it could never vote.
   */
  get #wantsMembership(): boolean {
    const { member, isJoining, isReadOnly } = this.#replica;
    const { id, configuration, exclusion } = member;
    const isOutside = configuration.voters.length > 0 && exclusion === null && !isMember(configuration, id);
    return isOutside && (isJoining || !isReadOnly);
  }

  #broadcastJoin(): void {
    const { member, machine } = this.#replica.record;
    for (const { link } of this.#links) this.#links.sendOver(link, { kind: 'Join', member, machine }, 'control');
  }

  stop(): void {
    this.#stopRetrying?.();
    this.#stopRetrying = null;
  }
}
