/**
 * Requests for changes of membership and of leadership. This member sends them to the leader, which may be itself, and
 * watches the log for the outcome. Each request names the version of the configuration that it changes (M9). Of all
 * requests that name one version only the first takes effect. So a request can be sent again to any leader without
 * being done twice, and the next configuration shows whether it was done.
 *
 * A replica that does not hear the leader sends its requests to its sync source, which passes them on, like commands.
 */
import { decodeConfiguration, isJoint } from '../core/configuration.ts';
import type { Raft } from '../core/raft.ts';
import type { Configuration, Entry, Index, NodeId } from '../core/types.ts';
import { RaftError } from '../errors.ts';
import { hostOf } from '../ids.ts';
import type { PeopleTable } from '../people/table.ts';
import type {
  ChangeRefused,
  ChangeRequest,
  MembershipRequest,
  MembershipRequestRefusal,
} from '../transport/messages.ts';
import type { Transport } from '../transport/transport.ts';
import { isFulfilled, membershipSteps, refusalsOfCore, requestErrors } from './membership-steps.ts';

export type MembershipOutcome =
  /** The change is in force on this member. For a leadership transfer: this member knows the new leader. */
  { readonly kind: 'done' } | { readonly kind: 'failed'; readonly error: RaftError };

/** Gives up on a change. It may still take effect if it was sent. */
export type CancelMembershipRequest = (code: 'ABORTED' | 'TIMEOUT', reason: string) => void;

interface PendingRequest {
  readonly wanted: MembershipRequest;
  /** The version that the change is meant for, if the caller named one. */
  readonly ifVersion: Index | null;
  readonly settle: (outcome: MembershipOutcome) => void;
  /** The version that the requests name. Null before the first, and when none that was sent can take effect. */
  expected: Index | null;
  /** The last request, while it has no answer. */
  request: { readonly number: number; readonly to: NodeId } | null;
  /** An earlier request may still take effect. */
  isLost: boolean;
  /** The change is in force in a joint configuration, which has to be left. */
  isTaken: boolean;
  ticksToWait: number;
  refusal: MembershipRequestRefusal | null;
}

/** More requests are refused. */
const maxPending = 100;

/** Gives the obstacle time to pass after a refusal. */
const ticksAfterRefusal = 2;

export class MembershipRequests {
  readonly #id: NodeId;
  readonly #raft: Raft;
  readonly #transport: Transport;
  /** Null where the machine has no `may`. */
  readonly #people: PeopleTable | null;
  readonly #pending: Set<PendingRequest> = new Set();
  #requests = 0;
  /** The leadership that the requests were sent to, and over which member. The next one gets them again. */
  #askedLeadership = '';
  /** Requests of other replicas that were passed on, by the number under which that was done, for refusals. */
  readonly #passedOn: Map<number, { readonly by: ChangeRequest; readonly to: NodeId }> = new Map();

  constructor(id: NodeId, raft: Raft, transport: Transport, people: PeopleTable | null) {
    this.#id = id;
    this.#raft = raft;
    this.#transport = transport;
    this.#people = people;
  }

  get #isWaiting(): boolean {
    return this.#pending.size > 0;
  }

  /**
   * Adds a request; `settle` is called once, later. It waits while there is no leader; the returned function ends it.
   * @param ifVersion the version of the configuration that the change is meant for; null for the one in force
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
    const fresh = { expected: null, request: null, isLost: false, isTaken: false, ticksToWait: 0, refusal: null };
    const pending: PendingRequest = { wanted: request, ifVersion, settle, ...fresh };
    this.#pending.add(pending);
    return (code, reason) => {
      if (this.#pending.has(pending)) this.#fail(pending, abandonedError(pending, code, reason));
    };
  }

  tick(ticks: number): void {
    for (const pending of this.#pending) pending.ticksToWait = Math.max(0, pending.ticksToWait - ticks);
  }

  /** Sends the requests that are due towards the leader, if there is one. */
  forward(): void {
    const { contact, upstream } = this.#raft;
    if (contact === null || upstream === null || !this.#isWaiting) return;
    const { leader, term } = contact;
    const leadership = `${leader} ${term} ${upstream}`;
    const isAnother = leadership !== this.#askedLeadership;
    this.#askedLeadership = leadership;
    for (const pending of [...this.#pending]) {
      const { wanted: request } = pending;
      if (request.kind === 'transfer' && request.id === leader) this.#settle(pending, { kind: 'done' });
      else if (!pending.isTaken && (isAnother || pending.ticksToWait === 0)) this.#sendTo(pending, upstream);
    }
  }

  #sendTo(pending: PendingRequest, to: NodeId): void {
    const { wanted } = pending;
    if (wanted.kind !== 'transfer') pending.expected ??= pending.ifVersion ?? this.#raft.configuration.version;
    const { expected } = pending;
    const number = ++this.#requests;
    // Without an outcome it is sent again after an election timeout.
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

  /** Proposes the change if this member leads. Returns why not; null if it did. */
  #proposeAsLeader(request: MembershipRequest, expected: Index | null, from: NodeId): MembershipRequestRefusal | null {
    const raft = this.#raft;
    if (raft.role !== 'leader') return 'not-leader';
    if (request.kind === 'transfer') {
      const result = raft.transferLeadership(request.id, request.id === from);
      if (result.accepted || result.reason === 'is-leader') return null;
      return result.reason === 'silent' ? 'not-caught-up' : result.reason;
    }
    if (!this.#mayChange(from)) return 'no-owner';
    if (expected !== raft.configuration.version) return 'outdated';
    const steps = membershipSteps(request, raft.configuration);
    if (typeof steps === 'string') return steps;
    const result = raft.proposeMembership(steps, { ifVersion: expected });
    return result.accepted ? null : refusalsOfCore[result.reason];
  }

  /** P4: else an editor could remove the members of an owner. */
  #mayChange(from: NodeId): boolean {
    const people = this.#people;
    if (people?.hasBegun !== true) return true;
    return people.rules.hasRight({ role: people.authorOf(hostOf(from))?.role ?? null, right: 'manage' });
  }

  /** Another replica sends the leader a request, or has it passed on. It sees the outcome in its log. */
  receive(message: ChangeRequest): void {
    const { from: to, number, request, expected } = message;
    const isPassedOn = this.#raft.mayPassOn(to);
    const reason = isPassedOn ? this.#passOn(message) : this.#proposeAsLeader(request, expected, to);
    if (reason !== null) this.#refuse(to, number, reason);
  }

  #refuse(to: NodeId, number: number, reason: MembershipRequestRefusal): void {
    this.#transport.send(to, { kind: 'ChangeRefused', from: this.#id, to, number, reason }, 'control');
  }

  #passOn(message: ChangeRequest): MembershipRequestRefusal | null {
    // The leader takes it for ours.
    if (message.request.kind !== 'transfer' && !this.#mayChange(message.from)) return 'no-owner';
    const { upstream: to } = this.#raft;
    const number = ++this.#requests;
    if (to === null || !this.#transport.send(to, { ...message, from: this.#id, to, number }, 'control')) {
      return 'not-leader';
    }
    // Without a refusal, a request is sent again a little later.
    if (this.#passedOn.size >= maxPending) this.#passedOn.clear();
    this.#passedOn.set(number, { by: message, to });
    return null;
  }

  /** The leader refused a request of this member, or one that was passed on. */
  receiveRefusal({ from, number, reason }: ChangeRefused): void {
    const passedOn = this.#passedOn.get(number);
    if (passedOn?.to === from) {
      this.#passedOn.delete(number);
      this.#refuse(passedOn.by.from, passedOn.by.number, reason);
      return;
    }
    const pending = [...this.#pending].find(({ request }) => request?.number === number && request.to === from);
    if (pending !== undefined) this.#refused(pending, reason);
  }

  #refused(pending: PendingRequest, reason: MembershipRequestRefusal): void {
    pending.request = null;
    pending.refusal = reason;
    pending.ticksToWait = ticksAfterRefusal;
    // A final refusal follows from the configuration that all these requests name, so no leader can have taken one.
    if (!requestErrors[reason].isTransient) this.#fail(pending, requestError(reason));
  }

  /** Entries were applied. Every configuration among them is checked, also one that is no longer in force. */
  applied(entries: readonly Entry[]): void {
    if (!this.#isWaiting) return;
    for (const { kind, index, data } of entries) {
      const configuration = kind === 'configuration' ? decodeConfiguration(data, index) : null;
      if (configuration !== null) this.#checkAll(configuration, true);
    }
  }

  /** A snapshot brought this configuration. There may have been others before it. */
  restored(configuration: Configuration): void {
    this.#checkAll(configuration, false);
  }

  /** @param isNext whether no configuration before it was missed */
  #checkAll(configuration: Configuration, isNext: boolean): void {
    for (const pending of [...this.#pending]) this.#checkConfiguration(pending, configuration, isNext);
  }

  #checkConfiguration(pending: PendingRequest, configuration: Configuration, isNext: boolean): void {
    const { wanted: request, expected, ifVersion } = pending;
    if (request.kind === 'transfer' || expected === null || configuration.version <= expected) return;
    if (pending.isTaken) {
      // The only configuration that can follow a joint one is the one that leaves it.
      this.#settle(pending, { kind: 'done' });
    } else if (isFulfilled(request, configuration)) {
      pending.isTaken = true;
      if (!isJoint(configuration)) this.#settle(pending, { kind: 'done' });
    } else if (!isNext && isOpen(pending)) {
      const message = 'the membership changed while this member was disconnected: the outcome is unknown';
      this.#fail(pending, new RaftError('MEMBERS_CHANGED', message, { outcome: 'unknown' }));
    } else if (ifVersion !== null) {
      this.#fail(pending, requestError('outdated'));
    } else {
      // Another change replaced the version that the requests name: none of them can take effect any more.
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

  /** Ends all requests: those that were never sent, or were refused, have certainly not taken effect. */
  failAll(error: (outcome: 'not-done' | 'unknown') => RaftError): void {
    for (const pending of [...this.#pending]) this.#fail(pending, error(isOpen(pending) ? 'unknown' : 'not-done'));
  }
}

/** Whether the change may still take effect, or has begun to. */
function isOpen({ request, isLost, isTaken }: PendingRequest): boolean {
  return request !== null || isLost || isTaken;
}

function requestError(reason: MembershipRequestRefusal): RaftError {
  const { code, message } = requestErrors[reason];
  return new RaftError(code, message);
}

function abandonedError(pending: PendingRequest, code: 'ABORTED' | 'TIMEOUT', reason: string): RaftError {
  if (isOpen(pending)) {
    return new RaftError(code, `${reason}; the request was sent and may still take effect`, { outcome: 'unknown' });
  }
  if (code === 'ABORTED' || pending.refusal === null) return new RaftError(code, `${reason}; the change was not made`);
  const refusal = requestErrors[pending.refusal];
  return new RaftError(refusal.code, `${reason}: ${refusal.message}`);
}
