/**
 * Applies one log entry, in seven phases. Their order is part of the log's meaning, so every release keeps it:
 *
 * - Authentication precedes the version check and deduplication, so that a forged entry can neither halt a member nor
 *   use up the sequence number of a real command.
 * - The version check precedes the time, so that outdated code halts with the state of the previous entry.
 * - The time precedes deduplication. The leader starts its next interval at every entry that it appends, so every exit
 *   after phase 4 has advanced the time, even for a duplicate or a forged command. No earlier exit advances it.
 */
import type { Entry, Index } from '../../core/types.ts';
import { RaftError } from '../../errors.ts';
import type { Author } from '../author.ts';
import { exhausted, isExhaustion, isPinFailure } from '../environment/local-failures.ts';
import { type AppliedCommand, rejectionOf, storedReason } from '../log/committed-command.ts';
import { decodeEntry, type EntryContent, isProposed, isSetting, type Proposed } from '../log/entries.ts';
import { type DecodedHeader, openedAt, type SessionId } from '../log/log-command.ts';
import { type ApplyContext, CommandContext, type CommandOutcome, type CommandResult } from '../machine.ts';
import type { Proof, Validity } from './command-policy.ts';
import type { ReplicatedState } from './replicated-state.ts';
import { dueContext } from './schedule.ts';
import type { SequenceCheck } from './sessions.ts';
import type { Receipt } from '../log/receipt.ts';

/** The effect of applying a log entry, as reported to the entry's proposer. */
export interface EntryEffect<Result> {
  readonly kind: 'effect';
  readonly session: SessionId;
  readonly sequence: number;
  /** The outcome of the proposal, or why it was skipped without effect: `repeated`, `early` or `forgotten`. */
  readonly verdict: CommandOutcome<Result> | Exclude<SequenceCheck, { readonly kind: 'next' }>;
  /** The application command that was applied or rejected; null if the proposal was skipped or is of another kind. */
  readonly command: AppliedCommand | null;
}

/**
 * Reports that this member must halt: it cannot apply an entry, and cannot skip it because other members may have
 * applied it.
 */
export interface CannotApply {
  readonly kind: 'cannot-apply';
  /** UPGRADE_REQUIRED, MACHINE_EXHAUSTED, or the `failure` of a persistent machine. */
  readonly error: RaftError;
}

/** The outcome of a proposal, and the encoded result or rejection reason that is stored in its session. */
interface Outcome<Result> {
  readonly verdict: CommandOutcome<Result>;
  readonly value: Uint8Array;
}

const noResult = { result: undefined as never, value: new Uint8Array(0) };
/**
 * The verdict for a session that was opened before its device was admitted (P5), or before access control was enabled.
 * Such a session is treated as expired.
 */
const staleSession = { kind: 'forgotten' } as const;

export class EntryPhases<State, Command, Result> {
  readonly #state: ReplicatedState<State, Command, Result>;
  /** The session of the previous entry, and its `openedAt`. Consecutive commands usually share a session. */
  #lastSession: SessionId | null = null;
  #lastOpenedAt: Index = 0;

  constructor(state: ReplicatedState<State, Command, Result>) {
    this.#state = state;
  }

  /** See `ReplicatedMachine.apply`. */
  apply(entry: Entry, proof: Proof): EntryEffect<Result> | CannotApply | null {
    if (entry.kind !== 'command') return null;
    const { running, sessions, policy } = this.#state;
    const outdated = running.checkDueSupport() ?? running.checkStrictSupport();
    if (outdated !== null) return cannotApply(outdated);

    // 1. Decode.
    const { version, sealing } = running;
    const decoded = decodeEntry(entry, { version, hasLockout: sealing.hasLockout, lastSession: this.#lastSession });
    if (decoded === null) return null;
    const { head, content } = decoded;
    const { session, sequence, wallTime, versionLimit } = head;

    // 2. Authenticate. Without access control, every ordinary command is valid and has no author.
    const validity = this.#authenticate(head, content, proof);
    if (validity instanceof RaftError) return cannotApply(validity);
    if (validity === 'replaces' && content.kind === 'access-control') return this.#replacePolicy(content.body, head);
    const proposed = validity !== 'invalid' && isProposed(content) ? content : null;
    const check = validity === 'stale-session' ? staleSession : sessions.checkSequence(session, sequence);
    const author = policy.authorIn(session);

    // 3. Check the version, if the entry is going to run. A lockout runs no code of the application (C34).
    const locksOut = proposed?.kind === 'lockout' && proposed.version <= versionLimit && policy.mayUpgrade(author);
    const runs = proposed !== null && check.kind === 'next' && !locksOut;
    const tooNew = runs ? this.#checkVersion(proposed, versionLimit, author) : null;
    if (tooNew !== null) return cannotApply(tooNew);

    // 4. Advance the time. Entries that belong to no proposer's session end here.
    const time = this.#advanceTime(head);
    if (content.kind === 'due') return running.run(() => this.#applyDue(entry, head, time));
    if (content.kind === 'receipt' && validity === 'valid') this.#recordReceipt(entry, head, content.receipt, author);
    if (proposed === null) return null;
    if (validity === 'enables' && proposed.kind === 'access-control') {
      if (policy.enableWith(proposed.body, { index: entry.index, time, wallTime })) running.start(versionLimit);
      return null;
    }

    // 5. Deduplicate: only the next proposal of a session runs.
    if (check.kind !== 'next') return { kind: 'effect', session, sequence, verdict: check, command: null };
    const proposer = sessions.proposer(session) ?? head.proposer;
    if (proposer === null) return null;

    // 6. Run it. If that throws, the proposal is rejected, which is an outcome too.
    const context = locksOut
      ? null
      : new CommandContext(entry, time, wallTime, proposer, running.start(versionLimit), author);
    const outcome =
      context === null
        ? this.#outcomeOf(() => this.#lockOut(proposed, entry.index))
        : running.run(() => this.#outcomeOf(() => this.#run(proposed, context, versionLimit, proof)));
    if (outcome instanceof RaftError) return cannotApply(outcome);

    // 7. Record the outcome in the session, where a proposer that skips this entry by a snapshot finds it.
    const { verdict, value } = outcome;
    const isApplied = verdict.kind === 'applied';
    // If this entry is an erasure, the earlier outcomes go too: any of them may quote the erased data (P41).
    if (policy.erasedAt === entry.index) sessions.dropOutcomes();
    sessions.record(session, proposer, sequence, head.known, time, { index: entry.index, isApplied, value });
    const isCommand = context !== null && proposed.kind === 'command';
    const command = isCommand ? { entry, time, version: context.version, proposer, author, isApplied, value } : null;
    return { kind: 'effect', session, sequence, verdict, command };
  }

  /** Classifies an entry by the group's policy. Returns an error if this code cannot know whether it needs a proof. */
  #authenticate(head: DecodedHeader, content: EntryContent, proof: Proof): Validity | RaftError {
    const { policy, running } = this.#state;
    const { session, versionLimit } = head;
    if (session !== this.#lastSession) this.#lastOpenedAt = openedAt(session);
    this.#lastSession = session;
    const isRequired =
      policy.isEnabled === true ||
      proof === 'recovery' ||
      running.accessControlStart.isRequiredFor(running.version ?? versionLimit, head, content);
    if (isRequired instanceof RaftError) return isRequired;
    return policy.classify(head, content.kind === 'access-control', this.#lastOpenedAt, proof, isRequired);
  }

  #checkVersion(content: Proposed, limit: number, author: Author | undefined): RaftError | null {
    const { policy, running } = this.#state;
    // Every member rejects a setting that its author may not make, so none has to halt.
    if (isSetting(content) && !policy.mayUpgrade(author)) return null;
    return running.checkVersion(content, limit, policy.mayWrite(author));
  }

  /** Returns the new group time: the first command's wall-clock time plus all intervals that leaders measured (C6). */
  #advanceTime({ elapsedMs, wallTime }: DecodedHeader): number {
    const state = this.#state;
    return (state.time = state.time === null ? wallTime : Math.min(state.time + elapsedMs, Number.MAX_SAFE_INTEGER));
  }

  /**
   * Replaces the policy's state with the one that a forced recovery carried into the new generation, because the
   * recovered log may lack the newest permissions (P18).
   */
  #replacePolicy(body: Uint8Array, { versionLimit, wallTime }: DecodedHeader): CannotApply | null {
    const { running, policy } = this.#state;
    const outdated = running.checkRunning(versionLimit);
    if (outdated !== null) return cannotApply(outdated);
    policy.restore(body);
    this.#state.time ??= wallTime;
    running.start(versionLimit);
    return null;
  }

  #recordReceipt({ index }: Entry, { proposer }: DecodedHeader, receipt: Receipt, author: Author | undefined): void {
    const { policy } = this.#state;
    const isAllowed = receipt.sender === 'overruling' ? policy.mayUpgrade(author) : policy.mayWrite(author);
    if (!isAllowed || proposer === null) return;
    this.#state.receipt = { ...receipt, position: index, proposer };
    if (receipt.sender === 'overruling') this.#state.overruledAt = index;
  }

  #lockOut(content: Proposed, index: Index): CommandResult<Result> {
    if (content.kind === 'lockout') this.#state.running.lockOut(content, index);
    return noResult;
  }

  /** Applies the command that is due at `time`, if there is one (C10). */
  #applyDue(entry: Entry, head: DecodedHeader, time: number): EntryEffect<Result> | CannotApply | null {
    const { running, policy } = this.#state;
    const { version, dueSource } = running;
    if (version === null || !running.isDueEnabled) return null;
    const { session, sequence, wallTime } = head;
    const hasAuthor = policy.isEnabled === true || running.definition.hasPeople?.(version) === true;
    const context = dueContext(entry, { time, wallTime, version }, hasAuthor);
    const missing = running.checkDueEntry(context);
    if (missing !== null) return cannotApply(missing);
    let dueCommand: Uint8Array | undefined;
    let outcome: Outcome<Result> | RaftError;
    try {
      dueCommand = dueSource.take(context) ?? undefined;
      if (dueCommand === undefined) return null;
      running.sealing.commandApplied();
      outcome = applied(running.instance.apply(dueCommand, context));
    } catch (cause) {
      outcome = this.#rejected(cause);
    }
    if (outcome instanceof RaftError) return cannotApply(outcome);
    const { verdict, value } = outcome;
    const isApplied = verdict.kind === 'applied';
    if (!isApplied) dueSource.rejected(verdict.cause);
    const { proposer, author } = context;
    const command = { entry, time, version, proposer, author, isApplied, value, dueCommand };
    return { kind: 'effect', session, sequence, verdict, command };
  }

  #outcomeOf(run: () => CommandResult<Result>): Outcome<Result> | RaftError {
    try {
      return applied(run());
    } catch (cause) {
      return this.#rejected(cause);
    }
  }

  /** Turns what the machine has thrown into a rejection. Returns an error if this member must halt instead. */
  #rejected(cause: unknown): Outcome<never> | RaftError {
    const { failure } = this.#state.running.instance;
    if (failure) return failure;
    if (isPinFailure(cause)) return cause;
    if (isExhaustion(cause)) return exhausted('applying a command', cause);
    return { verdict: rejectionOf(cause), value: storedReason(cause) };
  }

  /** Runs a proposal. Throws to reject it. */
  #run(content: Proposed, context: ApplyContext, limit: number, proof: Proof): CommandResult<Result> {
    const { running, policy } = this.#state;
    const { author } = context;
    if (author !== undefined) {
      if (content.kind === 'access-control')
        return policy.applySystem(content.body, author, context, proof) as CommandResult<Result>;
      policy.authorize(author, isSetting(content) ? 'manage' : 'write', context);
    }
    const claim = running.identify(content, limit, context);
    switch (content.kind) {
      case 'command':
      case 'access-control':
        return running.applyCommand(content, context);
      case 'seal':
        running.seal(content.terms, context);
        break;
      case 'minimum':
        requireLimit(content.version, limit);
        this.#state.minDurableCopies = content.copies;
        break;
      case 'due-switch':
        requireLimit(content.version, limit);
        running.dueSince = Math.min(content.since, running.dueSince ?? content.since);
        break;
      // A lockout or a halt that gets here has not taken effect, and is the upgrade that it looks like.
      case 'upgrade':
      case 'lockout':
      case 'halt':
        running.upgrade(content, limit, claim, context);
    }
    return noResult;
  }
}

/** Releases before 0.3 (D16) or 0.4 (C12) halt at a setting that they lack only if the leader has raised the limit. */
function requireLimit(version: number, limit: number): void {
  if (version > limit) throw new Error('the leader runs an earlier release of Flotilla: update it');
}

const applied = <Result>({ result, value }: CommandResult<Result>): Outcome<Result> => ({
  verdict: { kind: 'applied', result },
  value,
});

const cannotApply = (error: RaftError): CannotApply => ({ kind: 'cannot-apply', error });
