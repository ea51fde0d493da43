/**
 * Handles requests for membership changes and leadership transfers. This member sends each request to the leader, which
 * may be itself, and watches the log for the outcome. A change names the configuration version that it applies to
 * (compare-and-set, M9), so at most one request per version takes effect. A request can therefore be resent to any
 * leader without being applied twice, and the next configuration shows whether it succeeded.
 *
 * A replica without leader contact sends its requests to its sync source, which relays them.
 */
import { decodeConfiguration, isJoint } from '../core/configuration.ts';
import type { RaftCore } from '../core/raft-core.ts';
import type { Configuration, Entry, Index, NodeId } from '../core/types.ts';
import { RaftError } from '../errors.ts';
import type {
  ChangeRefused,
  ChangeRequest,
  MembershipRequest,
  MembershipRequestRefusal,
} from '../transport/messages.ts';
import type { Transport } from '../transport/transport.ts';
import { isFulfilled, membershipSteps, refusalsOfCore, requestErrors } from './membership-steps.ts';
import type { MembershipPolicy } from './member-policy.ts';

export type MembershipOutcome =
  /** The change has been applied on this member. For a leadership transfer: this member knows the new leader. */
  { readonly kind: 'done' } | { readonly kind: 'failed'; readonly error: RaftError };

/** Cancels a membership request. The change may still take effect if the request was already sent. */
export type CancelMembershipRequest = (code: 'ABORTED' | 'TIMEOUT', reason: string) => void;

interface PendingRequest {
  readonly wanted: MembershipRequest;
  /** The configuration version that the caller requires; null if any version is acceptable. */
  readonly ifVersion: Index | null;
  readonly settle: (outcome: MembershipOutcome) => void;
  /**
   * The configuration version named in the messages sent. Null before the first send, once that version is superseded,
   * and for a leadership transfer.
   */
  expected: Index | null;
  /** The id and recipient of the latest message sent; null before the first, and after it was refused. */
  request: { readonly number: number; readonly to: NodeId } | null;
  /** Whether an earlier message was never answered, and so may still take effect. */
  isLost: boolean;
  /** Whether the change was applied as a joint configuration that the group has not left yet. */
  isInJoint: boolean;
  ticksToWait: number;
  refusal: MembershipRequestRefusal | null;
}

/** The maximum number of pending requests. Further requests fail with BUSY. */
const maxPending = 100;

/** The number of ticks to wait before retrying a request after a transient refusal. */
const ticksAfterRefusal = 2;

export class MembershipRequests {
  readonly #id: NodeId;
  readonly #raft: RaftCore;
  readonly #transport: Transport;
  /** Decides which members may request membership changes. */
  readonly #policy: Pick<MembershipPolicy, 'mayManage'>;
  readonly #pending: Set<PendingRequest> = new Set();
  #requests = 0;
  /** The leader, term and next hop of the last send, as one key. When it changes, all requests are resent. */
  #lastLeadership = '';
  /** The requests that this member relayed, by the number that it gave them. Used to route refusals back. */
  readonly #relayed: Map<number, { readonly by: ChangeRequest; readonly to: NodeId }> = new Map();

  constructor(id: NodeId, raft: RaftCore, transport: Transport, policy: Pick<MembershipPolicy, 'mayManage'>) {
    this.#id = id;
    this.#raft = raft;
    this.#transport = transport;
    this.#policy = policy;
  }

  get #isWaiting(): boolean {
    return this.#pending.size > 0;
  }

  /**
   * Queues a request, which waits while there is no leader. `settle` is called once, later, with the outcome.
   * @param ifVersion the configuration version that the change requires (compare-and-set); null for any version
   * @returns a function that cancels the request
   * @throws RaftError BUSY, MEMBERS_CHANGED
   */
  add(
    request: MembershipRequest,
    ifVersion: Index | null,
    settle: (outcome: MembershipOutcome) => void,
  ): CancelMembershipRequest {
    if (this.#pending.size >= maxPending) {
      throw new RaftError(
        'BUSY',
        `${maxPending} membership changes are already pending: retry after some have completed`,
      );
    }
    if (ifVersion !== null && ifVersion < this.#raft.configuration.version) throw requestError('outdated');
    const fresh = { expected: null, request: null, isLost: false, isInJoint: false, ticksToWait: 0, refusal: null };
    const pending: PendingRequest = { wanted: request, ifVersion, settle, ...fresh };
    this.#pending.add(pending);
    return (code, reason) => {
      if (this.#pending.has(pending)) this.#fail(pending, abandonedError(pending, code, reason));
    };
  }

  tick(ticks: number): void {
    for (const pending of this.#pending) pending.ticksToWait = Math.max(0, pending.ticksToWait - ticks);
  }

  /** Sends the requests that are due toward the leader, if there is one. */
  forward(): void {
    const { contact, upstream } = this.#raft;
    if (contact === null || upstream === null || !this.#isWaiting) return;
    const { leader, term } = contact;
    const leadership = `${leader} ${term} ${upstream}`;
    const isAnother = leadership !== this.#lastLeadership;
    this.#lastLeadership = leadership;
    for (const pending of [...this.#pending]) {
      const { wanted: request } = pending;
      if (request.kind === 'transfer' && request.id === leader) this.#settle(pending, { kind: 'done' });
      else if (!pending.isInJoint && (isAnother || pending.ticksToWait === 0)) this.#sendTo(pending, upstream);
    }
  }

  #sendTo(pending: PendingRequest, to: NodeId): void {
    const { wanted } = pending;
    if (wanted.kind !== 'transfer') pending.expected ??= pending.ifVersion ?? this.#raft.configuration.version;
    const { expected } = pending;
    const number = ++this.#requests;
    // Resend the request if it has no outcome after an election timeout.
    pending.ticksToWait = this.#raft.electionTicks;
    const isOurs = to === this.#id;
    const request = { kind: 'ChangeRequest', from: this.#id, to, number, request: wanted, expected } as const;
    if (!isOurs && !this.#transport.send(to, request, 'control')) {
      pending.ticksToWait = 1;
      return;
    }
    if (pending.request !== null) pending.isLost = true;
    pending.request = { number, to };
    const refusal = isOurs ? this.#proposeAsLeader(wanted, expected, to) : null;
    if (refusal !== null) this.#refused(pending, refusal);
  }

  /** Proposes the change if this member is the leader. Returns the reason for a refusal; null on success. */
  #proposeAsLeader(request: MembershipRequest, expected: Index | null, from: NodeId): MembershipRequestRefusal | null {
    const raft = this.#raft;
    if (raft.role !== 'leader') return 'not-leader';
    if (request.kind === 'transfer') {
      const result = raft.transferLeadership(request.id, request.id === from);
      if (result.accepted || result.reason === 'is-leader') return null;
      return result.reason === 'silent' ? 'not-caught-up' : result.reason;
    }
    if (!this.#policy.mayManage(from)) return 'no-owner';
    if (expected !== raft.configuration.version) return 'outdated';
    const steps = membershipSteps(request, raft.configuration);
    if (typeof steps === 'string') return steps;
    const result = raft.proposeMembership(steps, { ifVersion: expected });
    return result.accepted ? null : refusalsOfCore[result.reason];
  }

  /**
   * Handles another replica's request: proposes it as the leader, or relays it. Only a refusal is answered, because the
   * requester sees a success in its log.
   */
  receive(message: ChangeRequest): void {
    const { from: to, number, request, expected } = message;
    const isRelayed = this.#raft.mayPassOn(to);
    const reason = isRelayed ? this.#relay(message) : this.#proposeAsLeader(request, expected, to);
    if (reason !== null) this.#refuse(to, number, reason);
  }

  #refuse(to: NodeId, number: number, reason: MembershipRequestRefusal): void {
    this.#transport.send(to, { kind: 'ChangeRefused', from: this.#id, to, number, reason }, 'control');
  }

  #relay(message: ChangeRequest): MembershipRequestRefusal | null {
    // Check the permission here, because the leader attributes a relayed request to this member.
    if (message.request.kind !== 'transfer' && !this.#policy.mayManage(message.from)) return 'no-owner';
    const { upstream: to } = this.#raft;
    const number = ++this.#requests;
    if (to === null || !this.#transport.send(to, { ...message, from: this.#id, to, number }, 'control')) {
      return 'not-leader';
    }
    // Clearing is safe: if a refusal cannot be routed back, the requester retries after its timeout.
    if (this.#relayed.size >= maxPending) this.#relayed.clear();
    this.#relayed.set(number, { by: message, to });
    return null;
  }

  /** Handles a refusal of this member's own request, or relays it to the replica that the request came from. */
  receiveRefusal({ from, number, reason }: ChangeRefused): void {
    const relayed = this.#relayed.get(number);
    if (relayed?.to === from) {
      this.#relayed.delete(number);
      this.#refuse(relayed.by.from, relayed.by.number, reason);
      return;
    }
    const pending = [...this.#pending].find(({ request }) => request?.number === number && request.to === from);
    if (pending !== undefined) this.#refused(pending, reason);
  }

  #refused(pending: PendingRequest, reason: MembershipRequestRefusal): void {
    pending.request = null;
    pending.refusal = reason;
    pending.ticksToWait = ticksAfterRefusal;
    // A final refusal follows from the configuration that every attempt named, so no earlier attempt can have
    // succeeded.
    if (!requestErrors[reason].isTransient) this.#fail(pending, requestError(reason));
  }

  /** Checks the pending requests against every configuration among the applied entries, including superseded ones. */
  applied(entries: readonly Entry[]): void {
    if (!this.#isWaiting) return;
    for (const { kind, index, data } of entries) {
      const configuration = kind === 'configuration' ? decodeConfiguration(data, index) : null;
      if (configuration !== null) this.#checkAll(configuration, true);
    }
  }

  /** Checks the pending requests against the configuration of a restored snapshot, which may skip earlier ones. */
  restored(configuration: Configuration): void {
    this.#checkAll(configuration, false);
  }

  /**
   * Checks every pending request against `configuration`.
   * @param isNext true if no earlier configuration was skipped
   */
  #checkAll(configuration: Configuration, isNext: boolean): void {
    for (const pending of [...this.#pending]) this.#checkConfiguration(pending, configuration, isNext);
  }

  #checkConfiguration(pending: PendingRequest, configuration: Configuration, isNext: boolean): void {
    const { wanted: request, expected, ifVersion } = pending;
    if (request.kind === 'transfer' || expected === null || configuration.version <= expected) return;
    if (pending.isInJoint) {
      // The only configuration that can follow a joint one is the one that leaves it.
      this.#settle(pending, { kind: 'done' });
    } else if (isFulfilled(request, configuration)) {
      pending.isInJoint = true;
      if (!isJoint(configuration)) this.#settle(pending, { kind: 'done' });
    } else if (!isNext && mayTakeEffect(pending)) {
      const message = 'the membership changed while this member was behind: the outcome is unknown';
      this.#fail(pending, new RaftError('MEMBERS_CHANGED', message, { outcome: 'unknown' }));
    } else if (ifVersion !== null) {
      this.#fail(pending, requestError('outdated'));
    } else {
      // Another change superseded the expected version, so no earlier attempt can succeed. Retry with the new version.
      Object.assign(pending, { expected: null, request: null, isLost: false, ticksToWait: 0 });
    }
  }

  #settle(pending: PendingRequest, outcome: MembershipOutcome): void {
    this.#pending.delete(pending);
    pending.settle(outcome);
  }

  #fail(pending: PendingRequest, error: RaftError): void {
    this.#settle(pending, { kind: 'failed', error });
  }

  /**
   * Fails all pending requests. The outcome is `not-done` if a request was never sent or every attempt was refused, and
   * `unknown` otherwise.
   */
  failAll(error: (outcome: 'not-done' | 'unknown') => RaftError): void {
    for (const pending of [...this.#pending])
      this.#fail(pending, error(mayTakeEffect(pending) ? 'unknown' : 'not-done'));
  }
}

/** Returns whether the change may still take effect, or has partly taken effect as a joint configuration. */
function mayTakeEffect({ request, isLost, isInJoint }: PendingRequest): boolean {
  return request !== null || isLost || isInJoint;
}

function requestError(reason: MembershipRequestRefusal): RaftError {
  const { code, message } = requestErrors[reason];
  return new RaftError(code, message);
}

function abandonedError(pending: PendingRequest, code: 'ABORTED' | 'TIMEOUT', reason: string): RaftError {
  if (mayTakeEffect(pending)) {
    return new RaftError(code, `${reason}; the request was sent and may still take effect`, { outcome: 'unknown' });
  }
  if (code === 'ABORTED' || pending.refusal === null) return new RaftError(code, `${reason}; the change was not made`);
  const refusal = requestErrors[pending.refusal];
  return new RaftError(refusal.code, `${reason}: ${refusal.message}`);
}
