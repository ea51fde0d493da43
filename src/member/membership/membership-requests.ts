/**
 * Sends this member's requests for membership changes and leadership transfers to the leader, which may be itself, and
 * watches the log for the outcome. A change names the configuration version that it applies to
 * (compare-and-set, M9), so at most one request per version takes effect. A request can therefore be resent to any
 * leader without being applied twice, and the next configuration shows whether it succeeded.
 *
 * A replica without leader contact sends its requests to its sync source, which relays them.
 */
import { decodeConfiguration, isJoint } from '../../core/configuration.ts';
import type { Raft } from '../../core/raft.ts';
import type { Configuration, Entry, Index, NodeId } from '../../core/types.ts';
import { RaftError } from '../../errors.ts';
import type { ChangeRefused, MembershipRequest, MembershipRequestRefusal } from '../../transport/messages.ts';
import { isFulfilled, requestErrors } from './membership-outcomes.ts';
import type { MembershipService } from './membership-service.ts';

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
  /** The ticks at which the most recent messages were sent, by their ids. */
  readonly sentAt: Map<number, number>;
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

/** The number of messages of one request whose late refusal is still recognized. */
const maxTimedMessages = 40;

export class MembershipRequests {
  readonly #service: MembershipService;
  readonly #raft: Raft;
  readonly #pending: Set<PendingRequest> = new Set();
  /** The leader, term and next hop of the last send, as one key. When it changes, all requests are resent. */
  #lastLeadership = '';

  constructor(service: MembershipService) {
    this.#service = service;
    this.#raft = service.raft;
  }

  get isWaiting(): boolean {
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
    const pending: PendingRequest = { wanted: request, ifVersion, settle, sentAt: new Map(), ...fresh };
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
    if (contact === null || upstream === null || !this.isWaiting) return;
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
    const service = this.#service;
    const number = service.nextNumber();
    // Resend the request if it has no outcome after an election timeout.
    pending.ticksToWait = this.#raft.baselineTicks;
    const isOurs = to === service.id;
    const request = { kind: 'ChangeRequest', from: service.id, to, number, request: wanted, expected } as const;
    if (!isOurs && !service.transport.send(to, request, 'control')) {
      pending.ticksToWait = 1;
      return;
    }
    if (pending.request !== null) pending.isLost = true;
    const [oldest = 0] = pending.sentAt.keys();
    if (pending.sentAt.size >= maxTimedMessages) pending.sentAt.delete(oldest);
    pending.sentAt.set(number, this.#raft.ticks);
    pending.request = { number, to };
    const refusal = isOurs ? service.proposeAsLeader(wanted, expected, to) : null;
    if (refusal !== null) this.#refused(pending, refusal);
  }

  receiveRefusal({ from, number, reason }: ChangeRefused): void {
    for (const pending of [...this.#pending]) {
      const sentAt = pending.sentAt.get(number);
      if (sentAt === undefined || pending.request?.to !== from) continue;
      pending.sentAt.delete(number);
      if (pending.request.number === number) {
        this.#refused(pending, reason);
      } else {
        // The path is slow. Only the latest attempt can decide the outcome, so wait for its response too.
        pending.ticksToWait = this.#raft.ticks - sentAt + this.#raft.baselineTicks;
      }
    }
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
    if (!this.isWaiting) return;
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
