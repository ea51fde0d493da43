/**
 * Proposals: the implementation of `group.propose` and `group.upgrade`. There are two promises. The one for the call
 * ends within its timeout; the other, `settled`, ends when the outcome of the command is known. A call ends in one of
 * three ways (C1): the command was done, and this is its result; it was certainly not done; or the outcome is unknown.
 * An unknown command keeps its place and is sent again until it has an outcome, even if no caller waits for it.
 */
import { callOptions, milliseconds } from '../arguments.ts';
import { RaftError } from '../errors.ts';
import type { MachineDefinition } from '../machine/machine.ts';
import { convertPayload } from '../machine/command-conversion.ts';
import { decodeCommand } from '../machine/log-command.ts';
import { inOrder, type ProposalHandle, type ProposalOutcome, type RestoredProposal } from '../member/proposal.ts';
import type { Member } from '../member/member.ts';
import type { Operation } from '../people/operations.ts';
import { type CallEnd, type CallOptions, callReaders, type Calls } from './calls.ts';
import { checkMayPropose, type Replica } from './replica.ts';
import { type Followed, Upgrade } from './upgrade.ts';

/** Options of `group.propose`. */
export interface CommandOptions extends CallOptions {
  /**
   * Deadline for sending the command, in milliseconds from the call. If the command is still unsent by then, because
   * this tab is offline or there is no leader, it is withdrawn and fails with EXPIRED. Time during which the tab is
   * closed counts too. Default: no deadline.
   */
  readonly expiresInMs?: number;
}

const readOptions = callOptions<CommandOptions>({ ...callReaders, expiresInMs: milliseconds });

/** The promise returned by `group.propose`. It resolves with the command's result, or rejects on error or timeout. */
export interface Proposed<Result> extends Promise<Result> {
  /**
   * A promise of the command's final outcome. It has no timeout, so it is still usable after the call has timed out. It
   * rejects with the outcome `unknown` only if this tab can never learn the outcome. It never causes an unhandled
   * rejection.
   */
  readonly settled: Promise<Result>;
}

/** A proposed command whose outcome is not yet known. See `group.pending`. */
export interface PendingCommand<Command, Result> {
  /** A local id that increases in proposal order and is stable while the command is pending. */
  readonly id: number;
  /** The proposed command, after parsing by the machine's schema. Frozen. */
  readonly command: Command;
  /** `waiting`: not sent yet, so it can still be withdrawn. `sent`: it may be applied and cannot be withdrawn. */
  readonly phase: 'waiting' | 'sent';
  /** Whether the command is persisted in the outbox, and therefore survives a page reload. */
  readonly isKept: boolean;
  /** A promise of the command's final outcome. See `Proposed.settled`. */
  readonly settled: Promise<Result>;
}

/** The part of a pending command that its proposal does not hold. */
interface Own<Result> {
  readonly id: number;
  readonly settled: Promise<Result>;
}

export interface ProposingInit<Command, Result> {
  readonly replica: () => Replica<unknown, Command, Result>;
  readonly machine: MachineDefinition<unknown, Command, Result>;
  readonly calls: Calls;
  /** A command was proposed: from now on the user has something to lose. */
  readonly proposed: () => void;
  /** Called when the list of pending commands may have changed. */
  readonly changed: () => void;
}

export class Proposing<Command, Result> {
  readonly #init: ProposingInit<Command, Result>;
  readonly #own = new WeakMap<ProposalHandle, Own<Result>>();
  readonly #entries = new WeakMap<ProposalHandle, PendingCommand<Command, Result>>();
  #lastId = 0;
  #restored: readonly RestoredProposal<Result>[] = [];
  /** Proposals that closed tabs left without an outcome. */
  restored: readonly PendingCommand<Command, Result>[] = [];
  #list: readonly PendingCommand<Command, Result>[] = [];
  #listOf: readonly ProposalHandle[] = [];

  constructor(init: ProposingInit<Command, Result>) {
    this.#init = init;
  }

  /** Called with the proposals that a closed tab left. */
  adopt(restored: readonly RestoredProposal<Result>[]): void {
    for (const proposal of restored) {
      const { promise: settled, resolve, reject } = deferred<Result>();
      // The application need not handle this rejection.
      settled.catch(() => undefined);
      proposal.whenSettled((ending) => {
        if (ending.kind === 'applied') resolve(ending.result);
        else reject(ending.error);
      });
      this.#own.set(proposal, { id: ++this.#lastId, settled });
    }
    this.#restored = inOrder([this.#restored, restored]);
    this.restored = this.#restored.flatMap((proposal) => this.#entryOf(proposal) ?? []);
  }

  propose(command: Command, options: CommandOptions): Proposed<Result> {
    return this.#call<Result>(options, (settle, settled, { expiresInMs = Infinity }) => {
      const expiry = expiresInMs === Infinity ? null : expiresInMs;
      const replica = this.#init.replica();
      checkMayPropose(replica);
      const proposal = replica.member.propose(command, settle, expiry);
      this.#init.proposed();
      this.#own.set(proposal, { id: ++this.#lastId, settled });
      return proposal;
    });
  }

  /**
   * Waits until the leader accepts an upgrade to the version of this code, then proposes it. An upgrade is not a
   * command, so no list of commands contains it.
   */
  upgrade(options: CallOptions): Proposed<void> {
    const { replica, calls } = this.#init;
    return this.#call(options, (settle: (outcome: ProposalOutcome<void>) => void) => {
      checkMayPropose(replica());
      return new Upgrade(replica, calls, settle);
    });
  }

  /** Proposes a command of the library, in a group with people. It is in no list of commands. */
  act(operation: Operation, options: CallOptions): Proposed<unknown> {
    return this.#call(options, (settle: (outcome: ProposalOutcome<unknown>) => void) =>
      (this.#init.replica().member as Member<unknown, Command, unknown>).act(operation, settle),
    );
  }

  /** @param make proposes; it must call `settle` once, after it has returned, with the outcome for `settled` */
  #call<Value>(
    given: CommandOptions,
    make: (
      settle: (outcome: ProposalOutcome<Value>) => void,
      settled: Promise<Value>,
      options: CommandOptions,
    ) => Followed,
  ): Proposed<Value> {
    const { calls, changed } = this.#init;
    const outcome = deferred<Value>();
    const call = deferred<Value>();
    const settled = outcome.promise;
    // The caller handles the rejection of the call instead.
    settled.catch(() => undefined);
    let proposal: Followed | null = null;
    let callEnded = (): void => undefined;
    const settle = (ending: ProposalOutcome<Value>): void => {
      callEnded();
      if (ending.kind === 'applied') {
        outcome.resolve(ending.result);
        call.resolve(ending.result);
      } else {
        outcome.reject(ending.error);
        call.reject(withHandle(ending.error, settled));
      }
    };
    const giveUp = ({ code, reason, cause }: CallEnd): void => {
      // A timeout leaves a kept command in the outbox, which is for that. An abort says that it is not wanted.
      const mayWithdraw = code === 'ABORTED' || proposal?.outboxState === 'not-kept';
      const withdrawn = new RaftError(code, `${reason}; the command was not sent`, { cause });
      if (mayWithdraw && proposal?.withdraw(withdrawn) === true) {
        changed();
        return;
      }
      const isSent = (proposal?.sequence ?? null) !== null;
      const where = isSent ? 'was sent and may still be applied' : 'is in the outbox and will be sent later';
      const message = `${reason}; the command ${where}: await \`settled\` for the outcome`;
      call.reject(new RaftError(code, message, { outcome: 'unknown', cause, settled }));
    };
    try {
      const options = readOptions(given);
      callEnded = calls.watch(options, giveUp);
      proposal = make(settle, settled, options);
      changed();
    } catch (cause) {
      callEnded();
      outcome.reject(cause);
      call.reject(cause);
    }
    return Object.assign(call.promise, { settled });
  }

  /** In the order of proposing. The same list until it changes. */
  get pending(): readonly PendingCommand<Command, Result>[] {
    const { proposals } = this.#init.replica().member;
    if (proposals !== this.#listOf) {
      this.#listOf = proposals;
      this.#list = proposals.flatMap((proposal) => this.#entryOf(proposal) ?? []);
    }
    return this.#list;
  }

  /** The same object until its phase or `isKept` changes; null for a proposal that is not a command. */
  #entryOf(proposal: ProposalHandle): PendingCommand<Command, Result> | null {
    const own = this.#own.get(proposal);
    const known = this.#entries.get(proposal);
    const phase = proposal.sequence === null ? 'waiting' : 'sent';
    const isKept = proposal.outboxState === 'kept';
    if (known?.phase === phase && known.isKept === isKept) return known;
    const read = known ?? decodeInOwnVersion(this.#init.machine, proposal.payload);
    if (own === undefined || read === null) return null;
    const entry: PendingCommand<Command, Result> = { ...own, command: read.command, phase, isKept };
    this.#entries.set(proposal, entry);
    return entry;
  }
}

/** A command from an outbox may have an earlier version. It keeps that form if it cannot be migrated. */
function decodeInOwnVersion<Command>(
  machine: MachineDefinition<unknown, Command, unknown>,
  payload: Uint8Array,
): { readonly command: Command } | null {
  const converted = convertPayload(machine, payload, machine.version);
  return decodeCommand(machine, converted instanceof RaftError ? payload : converted);
}

interface Deferred<Value> {
  readonly promise: Promise<Value>;
  readonly resolve: (value: Value) => void;
  readonly reject: (error: unknown) => void;
}

function deferred<Value>(): Deferred<Value> {
  let resolve: Deferred<Value>['resolve'] = () => undefined;
  let reject: Deferred<Value>['reject'] = () => undefined;
  const promise = new Promise<Value>((onValue, onError) => {
    resolve = onValue;
    reject = onError;
  });
  return { promise, resolve, reject };
}

/** An error with an unknown outcome carries the promise that will know it. */
function withHandle(error: RaftError, settled: Promise<unknown>): RaftError {
  if (error.outcome === 'not-done') return error;
  const { code, message, forPeople, cause } = error;
  return new RaftError(code, message, { outcome: 'unknown', forPeople, cause, settled });
}
