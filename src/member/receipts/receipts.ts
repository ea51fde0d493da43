/**
 * Lets the log decide which state is the group's: the one that its authors were shown. This file connects the three
 * parts, and is what the rest of the member calls:
 *
 * - `ReceiptSender` sends a receipt after each result.
 * - `HeldReceipt` appends it on the leader.
 * - `ReceiptCheck` compares it on every member, and stops one that differs.
 */
import type { Clock } from '../../clock.ts';
import type { Index, NodeId } from '../../core/types.ts';
import { RaftError } from '../../errors.ts';
import { haveSameHost } from '../../ids.ts';
import { editHint } from '../../machine/machine.ts';
import type { StoredDigest } from '../../storage/storage.ts';
import type { AttachedPolicy } from '../member-policy.ts';
import type { PeerDeps } from '../peer-reports.ts';
import { Alarm } from './alarm.ts';
import { HeldReceipt, type HeldReceiptInit } from './held-receipt.ts';
import { type Contradiction, ReceiptCheck, type ReceiptCheckInit } from './receipt-check.ts';
import { receiptAt, voids } from './receipt-log.ts';
import { ReceiptSender, type ReceiptSenderInit } from './receipt-sender.ts';
import type { ReplayCheck } from '../snapshots/replay-check.ts';

type ReplayDifference = ReplayCheck['difference'];

export interface ReceiptsInit
  extends
    PeerDeps,
    Pick<ReceiptCheckInit, 'machine' | 'isEnabled' | 'isPersistent' | 'session' | 'isRunning'>,
    Pick<ReceiptSenderInit, 'send' | 'wake'>,
    Pick<HeldReceiptInit, 'append'> {
  readonly clock: Pick<Clock, 'now' | 'after'>;
  readonly policy: Pick<AttachedPolicy, 'signing' | 'membership'>;
  /** The digest that an earlier instance has stored. */
  readonly stored: StoredDigest | null;
  readonly isReadOnly: () => boolean;
  /** Stops the member, unless it has stopped, and asks for the state that the receipt names. */
  readonly stop: (error: RaftError, contradiction: Contradiction) => void;
  /** Lets a member that was not running continue with its own state. */
  readonly resume: () => void;
}

const userMessage =
  'This browser gets another result than the saved one, and is waiting for it. Ask somebody who has it to open this page.';

/** What a developer should look for after a divergence. */
export const divergenceCauses: string =
  'run `checkMachine`, and look for a built-in that this browser lacks, and for a reducer that sorts with a random ' +
  'comparator, changes a variable of its module, ' +
  'depends on the time zone or the locale with `utc: false`, or calls `Date.now()` or `Math.random()` with ' +
  '`pinned: false`. Also check that `initial` is the same at every ' +
  'load, and that no tab runs different code under the same version, such as an edited reducer';

export class Receipts {
  readonly #init: ReceiptsInit;
  readonly #alarm: Alarm;
  readonly check: ReceiptCheck;
  readonly sender: ReceiptSender;
  readonly held: HeldReceipt;
  /** The error and the status of the last stop. Both stay the same until it ends. */
  #stopped: { readonly error: RaftError; readonly difference: ReplayDifference } | null = null;

  constructor(init: ReceiptsInit) {
    const { id, raft, peers, policy, isReadOnly } = init;
    const alarm = new Alarm(init.clock, init.wake);
    const mayWrite = (member: NodeId): boolean =>
      !raft.configuration.readers.includes(member) && policy.membership.mayVote(member);
    const isBackend = (): boolean => peers.linked.some((peer) => peers.isAlwaysOn(peer) && haveSameHost(peer, id));
    this.#init = init;
    this.#alarm = alarm;
    this.held = new HeldReceipt({ ...init, alarm, mayWrite });
    this.check = new ReceiptCheck({
      ...init,
      alarm,
      isAuthority: () => isBackend() && this.mayOverrule,
      contradicted: (contradiction) => this.#stop(contradiction),
    });
    this.sender = new ReceiptSender({
      ...init,
      alarm,
      check: this.check,
      signing: policy.signing,
      stored: unloggedDigest(init),
      mayWrite: () => !isReadOnly() && mayWrite(id) && policy.signing.author !== null,
    });
  }

  /** Whether this member may make its state the group's. With roles, only an owner may. */
  get mayOverrule(): boolean {
    const { id, raft, policy, isReadOnly } = this.#init;
    const { author } = policy.signing;
    return (
      !isReadOnly() && !raft.configuration.readers.includes(id) && (author === undefined || author?.role === 'owner')
    );
  }

  /**
   * Returns whether another member's snapshot may lack a result that this browser has shown, although no receipt will
   * say so: because the result has none yet, or because the snapshot skips one that overrules.
   * @param overruledAt the last such receipt before the snapshot
   */
  mayLoseResult(overruledAt: Index): boolean {
    const { check, sender } = this;
    if (sender.hasStoredDigest || check.hasUnconfirmedResult) return true;
    return check.isActive && (check.hasStoredCommand || (check.hadState && overruledAt > this.#init.raft.appliedIndex));
  }

  /** See `MemberStatus.replayDifference`. Defined while this member is stopped. */
  get difference(): ReplayDifference | undefined {
    return this.check.contradiction === null ? undefined : this.#stopped?.difference;
  }

  #stop(contradiction: Contradiction): void {
    if (this.#stopped === null || this.#init.isRunning()) {
      const error = stopError(contradiction);
      this.#stopped = {
        error,
        difference: { index: contradiction.receipt.index, message: error.message, isRefused: true },
      };
    }
    this.#init.stop(this.#stopped.error, contradiction);
  }

  /** Makes this member's state the group's, and lets it run. Requires `mayOverrule`. */
  accept(): void {
    this.check.accept();
    this.sender.replaced();
    this.advance();
  }

  /** Called after each event. */
  advance(): void {
    const { check, sender, held } = this;
    if (check.mustResume) this.#init.resume();
    check.mustResume = false;
    sender.advance();
    if (check.isAwaited) held.release();
    held.advance();
    check.answer();
  }

  /** Sends what this member owes, as its last messages. */
  leave(): void {
    this.sender.advance();
    this.held.share();
  }

  stop(): void {
    this.#alarm.stop();
  }
}

/** Returns the stored digest if it is that of a state of the group's rules, and the stored log has no later receipt. */
function unloggedDigest({ id, raft, stored }: ReceiptsInit): StoredDigest | null {
  if (stored === null || stored.index === 0 || stored.substitute !== 0) return null;
  for (let position = raft.lastIndex; position > Math.max(stored.index, raft.startIndex); position--) {
    if (voids(receiptAt(raft, position), stored.index, id)) return null;
  }
  return stored.index < raft.startIndex ? null : stored;
}

function stopError({ receipt }: Contradiction): RaftError {
  const problem = `this tab's state at entry ${receipt.index} differs from the one that its author has saved`;
  const wait = 'it waits for a member that has that state. If nobody has it, call `group.acceptReplay()`';
  return new RaftError('DIVERGED', `${problem}: ${wait}. To find the cause, ${divergenceCauses}${editHint}`, {
    userMessage,
  });
}
