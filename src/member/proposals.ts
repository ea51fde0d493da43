/**
 * The proposals of this member. Each gets a sequence in this member's session before it is sent, and is sent again
 * until it has an outcome. The sessions in the replicated state ensure that it takes effect once, and in order. With an
 * outbox, proposals survive this run of the member (`outbox-sync.ts`).
 */
import type { Clock } from '../clock.ts';
import type { Random } from '../core/random.ts';
import type { Index } from '../core/types.ts';
import { type Outcome, RaftError } from '../errors.ts';
import type { HostId } from '../ids.ts';
import { reasonForPeople } from '../machine/committed-command.ts';
import { isUpgrade, type SessionId, sessionId, versionOf } from '../machine/log-command.ts';
import type { EntryEffect, KnownOutcome, SessionMemory } from '../machine/replicated-machine.ts';
import { keptInOutbox, OutboxQueue } from './outbox-sync.ts';
import type { Outbox } from './outbox.ts';
import { type ProposalLimits, checkRoom } from './member-options.ts';
import type { ProposalMeter } from './member-metrics.ts';
import { type ProposalBatch, ProposalQueue } from './proposal-queue.ts';
import {
  inOrder,
  Proposal,
  type ProposalHandle,
  type ProposalOutcome,
  type ProposalTimes,
  type RestoredProposal,
} from './proposal.ts';

/** The driver, which sends and stores commands. */
export interface ProposalsListener {
  /** There is something to send or to store, or the list has changed. */
  changed(): void;
  /** The store of the outbox has failed for good. */
  failed(error: RaftError): void;
}

export class Proposals<Result> {
  readonly #clock: Pick<Clock, 'now' | 'wallTime'>;
  readonly #limits: ProposalLimits;
  readonly #newSession: (opened: Index) => SessionId;
  /** Null until there is something to send, and again after the group has forgotten the session. */
  #session: SessionId | null = null;
  /**
   * The session is from an earlier run, which may have sent more commands in it than the outbox knows. So this run only
   * ends what is stored, and has a session of its own for all else.
   */
  #isSessionRestored: boolean;
  /** This run has to apply all committed entries before it goes on with a restored session. */
  #isBehind: boolean;
  /** Commands with a sequence are sent, or will be when their sequence is durable in the outbox. */
  readonly #queue: ProposalQueue<Result> = new ProposalQueue();
  readonly #outboxQueue: OutboxQueue<Result>;
  /** The proposals from an earlier run, as they were when this one began. */
  readonly restored: readonly RestoredProposal<Result>[];
  /** Those of closed tabs, which other replicas send. */
  readonly #left = new Set<Proposals<Result>>();
  /** The upgrades among the proposals without an outcome, in order. */
  readonly #upgrades = new Set<Proposal<Result>>();
  /** By payload: why a placeholder was sent instead. See `CommandVersions`. */
  readonly refusals: WeakMap<Uint8Array, RaftError> = new WeakMap();
  #list: readonly RestoredProposal<Result>[] = [];
  #listedAt = -1;
  meter: ProposalMeter | null = null;
  /** Another replica may take over the proposals, and then this. */
  listener: ProposalsListener = { changed: () => undefined, failed: () => undefined };

  /**
   * @param newSession names a new session, given a committed index
   * @param outbox stores commands; null when it is off and empty
   */
  constructor(
    newSession: (opened: Index) => SessionId,
    clock: Pick<Clock, 'now' | 'wallTime'>,
    limits: ProposalLimits,
    outbox: Outbox | null = null,
  ) {
    this.#clock = clock;
    this.#newSession = newSession;
    this.#limits = limits;
    this.#outboxQueue = new OutboxQueue({
      queue: this.#queue,
      outbox,
      changed: () => this.listener.changed(),
      failed: (error) => this.listener.failed(error),
    });
    const { session, commands } = this.#outboxQueue.restore(({ payload, time: wallTime, expires }) =>
      this.#newProposal(payload, 0, wallTime, expires === null ? null : expires - wallTime),
    );
    this.restored = commands;
    this.#session = session;
    this.#isSessionRestored = this.#isBehind = session !== null;
  }

  /** @param expiresInMs milliseconds after `wallTime`; null for never */
  #newProposal(payload: Uint8Array, time: number, wallTime: number, expiresInMs: number | null): Proposal<Result> {
    const expiry =
      expiresInMs === null ? null : { now: this.#clock.now() + expiresInMs, wallTime: wallTime + expiresInMs };
    const proposal = new Proposal<Result>({ payload, time, wallTime, expiry, owner: this });
    if (isUpgrade(payload)) {
      this.#upgrades.add(proposal);
      proposal.whenSettled(() => this.#upgrades.delete(proposal));
    }
    return proposal;
  }

  /** The first pending upgrade to a version above `running`. */
  firstUpgrade(running: number): ProposalHandle | null {
    for (const upgrade of this.#upgrades) if (versionOf(upgrade.payload) > running) return upgrade;
    return null;
  }

  /**
   * Returns a copy of a pending upgrade in a session of its own. The upgrade can no longer be withdrawn.
   * @param opened an index that is known to be committed
   */
  sendAhead(upgrade: ProposalHandle, opened: Index): ProposalBatch {
    for (const proposal of this.#upgrades) if (proposal === upgrade) proposal.isSentAhead = true;
    return { session: this.#newSession(opened), sequence: 1, known: 0, payloads: [upgrade.payload] };
  }

  /** The last sequence that has an outcome. */
  get settledTo(): number {
    return this.#queue.settledTo;
  }

  /** Lets go of an outbox that holds nothing, and that another tab may take. Returns false for any other outbox. */
  leaveOutbox(): boolean {
    return this.#outboxQueue.leaveOutbox();
  }

  /** Keeps commands in another outbox, which is empty. */
  moveTo(outbox: Outbox): void {
    this.#outboxQueue.moveTo(outbox);
    this.listener.changed();
  }

  get pending(): number {
    return this.#queue.length;
  }

  /** All proposals without an outcome, in order. The same array until it changes. */
  get list(): readonly RestoredProposal<Result>[] {
    if (this.#left.size === 0) return this.#queue.list;
    const { changes } = this;
    if (this.#listedAt !== changes) {
      this.#list = inOrder([this.#queue.list, ...[...this.#left].map(({ list }) => list)]);
      this.#listedAt = changes;
    }
    return this.#list;
  }

  /** Counts changes to `list`. */
  get changes(): number {
    return [...this.#left].reduce((sum, { changes }) => sum + changes, this.#queue.changes);
  }

  /** Lists the proposals of a closed tab with ours, until the returned function is called. */
  include(left: Proposals<Result>): () => void {
    this.#left.add(left);
    this.#queue.changes++;
    return () => {
      if (!this.#left.delete(left)) return;
      // The count does not go back.
      this.#queue.changes += left.changes + 1;
    };
  }

  /** The session that commands are sent in; null while there is nothing to send. */
  get session(): SessionId | null {
    return this.#session;
  }

  get isAwaitingOutcome(): boolean {
    return this.#queue.isAwaitingOutcomes;
  }

  /**
   * Adds a command; `settle` is called once, later, with its outcome.
   * @param payload the result of `encodePayload`
   * @param time the group's time now; 0 if that is not known
   * @param expiresInMs milliseconds after which the command is withdrawn if it was not sent; null for never
   * @throws RaftError TOO_LARGE, BUSY
   */
  add(
    payload: Uint8Array,
    time: number,
    settle: (outcome: ProposalOutcome<Result>) => void,
    expiresInMs: number | null = null,
  ): ProposalHandle {
    checkRoom(this.#limits, payload.byteLength, this.#queue);
    const proposal = this.#newProposal(payload, time, this.#clock.wallTime(), expiresInMs);
    this.meter?.proposed(proposal);
    proposal.whenSettled(settle);
    this.#queue.push(proposal);
    this.#outboxQueue.add(proposal);
    this.listener.changed();
    return proposal;
  }

  /** See `ProposalHandle.withdraw`. */
  withdraw(proposal: ProposalHandle, error: RaftError): boolean {
    if (proposal instanceof Proposal && proposal.isSentAhead) return false;
    const withdrawn = this.#queue.takeUnassigned(proposal);
    if (withdrawn === undefined) return false;
    this.#upgrades.delete(withdrawn);
    this.#outboxQueue.withdraw(withdrawn, () => withdrawn.settle({ kind: 'failed', error }));
    return true;
  }

  /** Withdraws expired commands that were not sent. Called before commands are sent. */
  expire(): void {
    if (!this.#queue.mayExpire) return;
    const [now, wallTime] = [this.#clock.now(), this.#clock.wallTime()];
    const expired = this.#queue.unassigned.filter(
      ({ expiry }) => expiry !== null && (expiry.now <= now || expiry.wallTime <= wallTime),
    );
    const message = 'the command expired before it could be sent';
    for (const proposal of expired) this.withdraw(proposal, new RaftError('EXPIRED', message));
  }

  /** There are commands to send, and no session for them. */
  get wantsSession(): boolean {
    return this.#session === null && this.pending > 0;
  }

  /** @param opened an index that is known to be committed */
  openSession(opened: Index): void {
    this.#session = this.#newSession(opened);
  }

  /** Our state was not the group's. The session goes on if the group has all of it that took effect here. */
  fallBehind(): void {
    this.#isBehind = this.#session !== null;
  }

  /** There are commands to send in the session of an earlier run, and this run has to catch up with the group first. */
  get wantsToContinue(): boolean {
    return this.#isBehind && this.pending > 0;
  }

  /**
   * Everything that was committed before this run is applied. So commands that took effect have their outcomes, and a
   * session that the group has forgotten is known to be lost, before this run sends commands in it. A recovered group
   * may have lost commands whose outcome this member knew. Those behind them can take effect in a new session only.
   * @param last the last command of the session that took effect in the group
   */
  continueSession(last: number): void {
    this.#isBehind = false;
    if (last < this.#queue.settledTo) this.#leaveSession();
  }

  /** Assigns sequences to the commands in the outbox that have none. */
  assignSequences(): void {
    if (this.#session !== null && !this.#isSessionRestored) this.#outboxQueue.assignSequences(this.#session);
  }

  /**
   * Stores new commands, and changes that a caller, or a command to be sent, waits for.
   * @param areSentSafe whether this member is writing all that was sent to its log, and commits it without others: then
   *   the outbox need not store it as well
   */
  flush(areSentSafe = false, isTick = false): void {
    this.#outboxQueue.flush(areSentSafe && this.#queue.hasSentAll, isTick);
  }

  /** Withdraws expired commands, and stores all changes of the outbox. See `flush`. */
  tick(areSentSafe = false): void {
    this.expire();
    this.flush(areSentSafe, true);
  }

  /** The next commands to send, up to a number of bytes, but at least one; null when all are in flight. */
  nextBatch(maxBytes: number): ProposalBatch | null {
    if (this.#session === null || this.#isBehind) return null;
    return this.#queue.nextBatch(this.#session, maxBytes, this.#outboxQueue);
  }

  /** The batch from `nextBatch` was sent: its commands may take effect from now on. */
  batchSent({ payloads }: ProposalBatch): void {
    for (const proposal of this.#queue.sent(payloads.length)) this.meter?.sent(proposal);
  }

  ended(proposal: ProposalTimes, outcome: ProposalOutcome<unknown>): void {
    this.meter?.ended(proposal, outcome);
  }

  /** Sends the commands from this sequence on again; by default all that have no outcome. */
  rewind(sequence?: number): void {
    this.#queue.rewind(sequence);
  }

  /** An entry was applied. Settles the proposal if the entry carries one of this member's commands. */
  observe({ session, sequence, verdict }: EntryEffect<Result>, index: Index): void {
    if (session !== this.#session) return;
    if (verdict.kind === 'early') {
      this.rewind();
      return;
    }
    if (verdict.kind === 'forgotten') {
      // All entries since these were sent were applied here, or a snapshot told their outcomes: none took effect.
      this.#leaveSession();
      return;
    }
    if (verdict.kind === 'repeated' || sequence !== this.#queue.settledTo + 1) return;
    this.#settle({ index, verdict });
  }

  /**
   * A snapshot replaced the state: looks up the outcomes of this member's commands in its sessions. If the session is
   * forgotten, their outcomes are unknown, and to send the commands again could do them twice.
   */
  recover(memory: SessionMemory<Result>): void {
    const session = this.#session;
    if (session === null) return;
    while (this.#queue.assignedLength > 0) {
      const outcome = memory.outcomeOf(session, this.#queue.settledTo + 1);
      if (outcome === null) break;
      this.#settle(outcome);
    }
    if (!memory.isForgotten(session)) return;
    this.#outboxQueue.displaceUnsent();
    const message = "this member's session expired, so the command's outcome is unknown: check the state";
    for (let lost = this.#queue.settle(); lost !== undefined; lost = this.#queue.settle()) {
      this.#outboxQueue.forget(lost);
      lost.settle({ kind: 'failed', error: new RaftError('SESSION_FORGOTTEN', message, { outcome: 'unknown' }) });
    }
    this.#leaveSession();
  }

  #settle({ index, verdict }: KnownOutcome<Result>): void {
    const proposal = this.#queue.settle();
    if (proposal === undefined) return;
    this.#outboxQueue.forget(proposal);
    if (verdict.kind === 'applied') {
      proposal.settle({ kind: 'applied', result: verdict.result, index });
    } else if (verdict.reason.startsWith('NotInForce:')) {
      const message = 'the command was written for a machine version that the group does not run';
      const error = this.refusals.get(proposal.payload) ?? new RaftError('VERSION_NOT_IN_FORCE', message);
      proposal.settle({ kind: 'failed', error });
    } else {
      const { reason, cause, isForbidden = false } = verdict;
      const error = isForbidden
        ? new RaftError('NOT_ALLOWED', reason)
        : new RaftError('REJECTED', `the machine rejected the command: ${reason}`, {
            forPeople: reasonForPeople(reason, cause),
            cause,
          });
      proposal.settle({ kind: 'failed', error });
    }
    if (this.#isSessionRestored && this.#queue.assignedLength === 0) this.#endSession();
  }

  /**
   * The group has forgotten this member's session. Commands in flight cannot take effect in it any more. So all
   * commands without an outcome start over in a new session, and can be withdrawn until they are sent.
   */
  #leaveSession(): void {
    this.#endSession();
    this.#outboxQueue.dropSession();
  }

  #endSession(): void {
    this.#queue.restart();
    this.#session = null;
    this.#isSessionRestored = this.#isBehind = false;
    this.#outboxQueue.endSession();
  }

  /**
   * Ends all proposals. Those that were never sent are not done, unless the outbox keeps them for another run.
   * @param comesBack whether there may be another run
   */
  failAll(error: (outcome: Outcome) => RaftError, comesBack = true): void {
    const { assigned, unassigned } = this.#queue.clear();
    const unsent = [...this.#outboxQueue.takeWithdrawn(), ...unassigned];
    // The sequences of sent commands are never used again.
    this.#endSession();
    for (const proposal of assigned) proposal.settle({ kind: 'failed', error: error('unknown') });
    for (const proposal of unsent) {
      const left = comesBack ? this.#outboxQueue.leave(proposal) : 'not-kept';
      const reason = error(left === 'not-kept' && !proposal.isSentAhead ? 'not-done' : 'unknown');
      proposal.settle({ kind: 'failed', error: left === 'kept' ? keptInOutbox(reason) : reason });
    }
  }

  /** Ends the proposals that this run cannot finish. Those in the outbox can wait for another run. */
  failWhatCannotWait(error: (outcome: Outcome) => RaftError): void {
    if (!this.#outboxQueue.isInUse) {
      this.failAll(error);
      return;
    }
    const ended = this.#queue.unassigned.filter(({ outboxNumber }) => outboxNumber === null);
    for (const proposal of ended) proposal.withdraw(error('not-done'));
  }
}

/**
 * Creates the proposals of one run of a member. A new session has 64 random bits, so that no two runs of any member
 * share one, unless a run continues an earlier session from its outbox.
 * @param device the browser or process that signs the commands; null for a machine without people
 */
export function newProposals<Result>(
  random: Random,
  clock: Pick<Clock, 'now' | 'wallTime'>,
  limits: ProposalLimits,
  outbox: Outbox | null = null,
  device: HostId | null = null,
): Proposals<Result> {
  const owner = device === null ? '' : `${device}.`;
  const part = (): string => random.below(0x1_0000_0000).toString(16).padStart(8, '0');
  return new Proposals((opened) => sessionId(`${owner}${part()}${part()}`, opened), clock, limits, outbox);
}
