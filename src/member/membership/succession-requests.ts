/**
 * Asks a halted leader for the leadership (C28), on behalf of a member that can apply the log. The request is an
 * ordinary one for a transfer, so a sync source relays it. `caretaker.ts` is the leader's side.
 */
import { memberKind } from '../../core/configuration.ts';
import type { HaltNotices } from '../halt-notices.ts';
import type { PeerDeps } from '../peer-reports.ts';
import type { MembershipService } from './membership-service.ts';

interface SuccessionRequestsInit extends PeerDeps {
  readonly haltNotices: Pick<HaltNotices, 'isLeaderHalted'>;
  readonly membership: Pick<MembershipService, 'nextNumber'>;
  readonly isReadOnly: () => boolean;
}

export class SuccessionRequests {
  readonly #init: SuccessionRequestsInit;
  /** The tick before which no request is repeated. */
  #repeatAt = 0;

  constructor(init: SuccessionRequestsInit) {
    this.#init = init;
  }

  /** Sends a request once per election timeout, for as long as the leader is halted. Called after each event. */
  send(): void {
    const { id, raft, transport, haltNotices, membership } = this.#init;
    const { upstream: to, ticks } = raft;
    if (to === null || ticks < this.#repeatAt || !haltNotices.isLeaderHalted || !this.#canLead) return;
    this.#repeatAt = ticks + raft.baselineTicks;
    const request = { kind: 'transfer', id } as const;
    const number = membership.nextNumber();
    transport.send(to, { kind: 'ChangeRequest', from: id, to, number, request, expected: null }, 'control');
  }

  get #canLead(): boolean {
    const { id, raft, peers, isReadOnly } = this.#init;
    const kind = memberKind(raft.configuration, id);
    const mayVote = kind === 'voter' || (kind === 'learner' && !peers.isGuest(id));
    // A member that is still catching up may halt at the same entry as the leader.
    const isCurrent = raft.appliedIndex >= raft.commit && raft.snapshotPoint()?.term === raft.contact?.term;
    return mayVote && isCurrent && !raft.isCaretaker && !isReadOnly();
  }
}
