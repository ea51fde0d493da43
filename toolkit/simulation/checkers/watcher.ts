/**
 * Observes a simulated group from outside: feeds every event to the running hash, the checkers and the trace listener.
 */
import type { Raft } from '../../../src/core/raft.ts';
import type { TraceEvent, TraceListener } from '../../../src/core/trace.ts';
import type { Index, Message, NodeId, PersistentState } from '../../../src/core/types.ts';
import type { RaftError } from '../../../src/errors.ts';
import { isReceiptSession } from '../../../src/machine/log/disguises.ts';
import type { MachineDefinition } from '../../../src/machine/machine.ts';
import { equalBytes } from '../../../src/realms.ts';
import type { Batch } from '../../../src/storage/storage.ts';
import type { MemberMessage } from '../../../src/transport/messages.ts';
import { type MemberProcessView, MemberRun } from '../cluster/member-run.ts';
import type { DiskView } from '../../world/sim-disk.ts';
import { TraceHash } from '../report/trace-hash.ts';
import { AuthorsChecker } from './authors-checker.ts';
import { AgreedState, type AppliedEffect } from './agreed-state.ts';
import { BoundsChecker, type SimulationLimits } from './bounds-checker.ts';
import { PullChecker } from './pull-checker.ts';
import { Invariants } from './invariants.ts';
import { LeadershipChecker } from './leadership-checker.ts';
import { ObservedMachine } from './observed-machine.ts';
import type { Probe, ProbeCounts } from './probes.ts';
import { ReadsChecker } from './reads-checker.ts';
import { RemovalChecker } from './removal-checker.ts';
import { TimeChecker } from './time-checker.ts';
import type { Fail } from './violation.ts';
import { VotersChecker } from './voters-checker.ts';

/** The number of messages of each kind sent during a counting period. */
export type MessageCounts = Map<CountedKind, number>;

/**
 * A message kind for counting. `News` is a commit notification: an append that carries only the commit index and gets
 * no response. `Receipt` is a proposal that carries a receipt instead of commands.
 */
export type CountedKind = MemberMessage['kind'] | 'News' | 'Receipt';

function kindOf(message: MemberMessage): CountedKind {
  if (message.kind === 'Propose' && isReceiptSession(message.session)) return 'Receipt';
  return message.kind === 'AppendEntries' && message.needsNoAnswer === true ? 'News' : message.kind;
}

export interface WatcherInit<State, Command> {
  readonly fail: Fail;
  /** The autopilot's `minVoters`, if any. */
  readonly minVoters?: number | undefined;
  readonly initial: State;
  readonly diskOf: (id: NodeId) => DiskView | null;
  readonly limits: SimulationLimits;
  /** Returns the virtual time, in milliseconds. */
  readonly now: () => number;
  /** Returns a digest of a state. Two digests must be equal only if the states are equal. */
  readonly digest: (state: State) => string;
  /** Formats a command as text. */
  readonly describe: (command: Command) => string;
  /** Receives all trace events of all members, including `Decision` events. */
  readonly listener?: TraceListener;
  /** Called once per command, when the first member applies it. */
  readonly newEffect: (effect: AppliedEffect) => void;
  /** The application's own invariant: returns what is wrong with a state, or null. */
  readonly invariant?: (state: State) => string | null;
  /** Receives human-readable notes about the run. */
  readonly narrator?: (text: string) => void;
}

export class Watcher<State, Command, Result> {
  readonly hash: TraceHash = new TraceHash();
  readonly invariants: Invariants;
  readonly agreedState: AgreedState;
  readonly reads: ReadsChecker;
  readonly leadership: LeadershipChecker;
  readonly bounds: BoundsChecker;
  readonly time: TimeChecker;
  readonly voters: VotersChecker;
  readonly feeding: PullChecker;
  readonly authors: AuthorsChecker;
  readonly #removals: RemovalChecker;
  readonly #init: WatcherInit<State, Command>;
  readonly #texts: CommandTexts = new CommandTexts();
  readonly probes: ProbeCounts = new Map();
  /** The counters for sent messages; null while messages are not being counted. */
  counts: MessageCounts | null = null;
  /** The total number of appends that a link has refused. */
  refusedAppends = 0;

  /** The number of scheduled commands that the group has applied or rejected. */
  dueCommands = 0;

  constructor(init: WatcherInit<State, Command>) {
    this.#init = init;
    this.invariants = new Invariants(init.fail, init.diskOf);
    this.reads = new ReadsChecker(init.fail, () => this.invariants.committed);
    this.leadership = new LeadershipChecker(init.fail, init.limits.raft, init.diskOf, init.now);
    this.bounds = new BoundsChecker(init.fail, init.limits);
    this.time = new TimeChecker(init.fail, init.now);
    this.voters = new VotersChecker(init.fail, init.minVoters);
    this.feeding = new PullChecker(init.fail);
    this.authors = new AuthorsChecker(init.fail);
    this.#removals = new RemovalChecker(init.fail, init.diskOf);
    this.agreedState = new AgreedState(init.digest(init.initial));
  }

  get wantsDetails(): boolean {
    return this.#init.listener !== undefined;
  }

  /** Counts one hit of a coverage probe. */
  reached(probe: Probe): void {
    this.probes.set(probe, (this.probes.get(probe) ?? 0) + 1);
  }

  /** Wraps a machine so that the checkers see every command that it applies. */
  observed(
    machine: MachineDefinition<State, Command, Result>,
    runOf: () => MemberRun,
  ): MachineDefinition<State, Command, Result> {
    const { digest, describe, newEffect, fail } = this.#init;
    const textOf = (command: Command | null): string =>
      command === null ? 'an unreadable command' : describe(command);
    return new ObservedMachine(machine, ({ body, command, context, state, isRejected }) => {
      const run = runOf();
      this.time.applied(run.id, context);
      this.authors.applied(run, context);
      const known = this.agreedState.effects.length;
      const text = this.#texts.textOf(run.effects, body, () => textOf(command()));
      const effect = { index: context.index, command: text, digest: digest(state) };
      const wrong = this.agreedState.applied(run, effect);
      if (wrong !== null) fail(wrong.invariant, wrong.message);
      if (this.agreedState.effects.length === known) return;
      // A scheduled command is no client's operation.
      if (context.isDue) this.dueCommands++;
      else newEffect(effect);
      if (!isRejected) this.#checkState(state, effect);
    });
  }

  /** Checks the application's own invariant. */
  #checkState(state: State, { index, command }: AppliedEffect): void {
    const { invariant, fail } = this.#init;
    if (invariant === undefined) return;
    let wrong: string | null;
    try {
      wrong = invariant(state);
    } catch (error) {
      wrong = `the invariant of the machine has thrown ${String(error)}`;
    }
    if (wrong !== null) fail('machine', `${wrong} (after ${command.slice(0, 80)} at ${index})`);
  }

  /** Passes a readable note to the narrator. */
  note(text: string): void {
    this.#init.narrator?.(text);
  }

  /** Registers the initial log of a bootstrap member with the checkers. */
  given({ entries, hardState }: Pick<PersistentState, 'entries' | 'hardState'>): void {
    for (const entry of entries) this.time.accepted(entry);
    this.invariants.given(entries.slice(0, hardState.commit));
  }

  /** Registers a member that has just started, and returns the checkers' record of this instance. */
  started(id: NodeId, raft: Raft, home: MemberProcessView): MemberRun {
    this.note(`${id} starts, with a log up to ${raft.lastIndex} in term ${raft.term}`);
    const run = new MemberRun(id, raft, home);
    this.invariants.started(run);
    return run;
  }

  /**
   * Records the crash of a process.
   * @param run null if the process had not started its member
   */
  crashed(id: NodeId, run: MemberRun | null): void {
    if (run !== null) this.leadership.crashed(run);
    if (run !== null) this.feeding.crashed(run);
    this.hash.text(`crashed ${id}`);
    this.note(`${id} is down`);
  }

  /** Records that the group has expired the session that a member was using for its commands. */
  forgotten(id: NodeId): void {
    this.hash.text(`forgotten ${id}`);
    this.note(`the session of ${id} has expired`);
    this.reached('session-forgotten');
    this.bounds.forgotten(id);
  }

  stopped(id: NodeId, error: RaftError): void {
    this.hash.text(`stopped ${id} ${error.code}`);
    this.note(`${id} stops by itself: ${error.message}`);
    if (error.code === 'INVARIANT_VIOLATED') this.#init.fail('fatal', `${id} stopped: ${error.message}`);
  }

  /**
   * Fails S22 when a member reports state divergence. All members run the same code, so such a report is a false alarm.
   */
  diverged(id: NodeId, error: RaftError): void {
    this.#init.fail('S22', `${id} reported state divergence: ${error.message}`);
  }

  /** Fails S7 when a member refuses to start from its own undamaged store. */
  refused(id: NodeId, error: RaftError): void {
    this.#init.fail('S7', `${id} refuses to start from its own store: ${error.message}`);
  }

  /** Fails S18 when a member starts although its store was lost or damaged. */
  startedLost(id: NodeId): void {
    this.#init.fail('S18', `${id} restarts although its store was lost`);
  }

  /**
   * Passes a trace event to the listener, the trace hash and all checkers.
   * @param run null while the member is being created
   */
  traced(run: MemberRun | null, event: TraceEvent): void {
    this.#init.listener?.(event);
    if (isDetail(event)) return;
    this.hash.event(event);
    if (event.name === 'SnapshotTaken') this.reached('snapshot-taken');
    else if (event.name === 'SnapshotInstalled') this.#installed(run);
    else if (event.name === 'ReceiveCommittedEntries') this.#fetched(run, event.message);
    if (event.name === 'ReceiveRequestVoteResponse' && event.message.from === event.node) {
      const disk = this.#init.diskOf(event.node);
      if (disk !== null) this.invariants.votedForItself(event.node, disk, event.message.term);
    }
    if (run === null) return;
    this.invariants.traced(run, event);
    this.reads.traced(run, event);
    this.leadership.traced(run, event);
    this.bounds.traced(run, event);
    this.voters.traced(run, event);
    this.time.traced(event);
    if (event.name === 'SendCommittedEntries' && event.message.kind === 'CommittedEntries') {
      this.feeding.answered(run, event.message);
    }
  }

  #installed(run: MemberRun | null): void {
    this.reached('snapshot-installed');
    if (run !== null && run.raft.source !== null) this.reached('snapshot-fetched');
  }

  #fetched(run: MemberRun | null, message: Message): void {
    if (run === null || message.kind !== 'CommittedEntries') return;
    if (message.prevIndex + message.entries.length > run.raft.commit) this.reached('entries-fetched');
  }

  writing(id: NodeId, disk: DiskView, batch: Batch): void {
    this.invariants.writing(id, disk, batch);
  }

  sending(id: NodeId, disk: DiskView, message: MemberMessage): void {
    this.invariants.sending(id, disk, message);
  }

  /** Counts a message that a link has accepted. */
  sent(message: MemberMessage): void {
    if (message.kind === 'GroupDigest') this.reached('states-compared');
    const kind = kindOf(message);
    this.counts?.set(kind, (this.counts.get(kind) ?? 0) + 1);
  }

  /** Counts a message that a full or closed link has refused. */
  unsent(message: MemberMessage): void {
    if (message.kind === 'AppendEntries') this.refusedAppends++;
  }

  /**
   * Checks a member that has just handled a message.
   * @param message the message as it was sent; trace events have it as the member has read it
   * @param commitBefore the member's commit index before it handled the message
   */
  received(run: MemberRun, message: MemberMessage, commitBefore: Index): void {
    this.#removals.received(run, message);
    if (message.kind === 'CommittedEntries' && run.raft.commit > commitBefore) this.feeding.accepted(run, message);
  }

  /** Checks a removed member that starts to shut down permanently. */
  shuttingDown(run: MemberRun): void {
    this.#removals.shuttingDown(run, this.invariants.configuration);
  }

  /** Runs the per-event checks. Called after each event of a member. */
  settled(run: MemberRun): void {
    this.invariants.settled(run);
    this.bounds.settled(run);
    this.feeding.settled(run);
  }

  /** Checks the state of a member that has just restored a snapshot. */
  restored(run: MemberRun, index: Index, state: State): void {
    const wrong = this.agreedState.restored(run, index, this.#init.digest(state));
    if (wrong !== null) this.#init.fail(wrong.invariant, wrong.message);
  }
}

/** Returns whether an event is emitted only when there is a listener. Such events are excluded from the trace hash. */
function isDetail({ name }: TraceEvent): boolean {
  return details.has(name);
}

const details: ReadonlySet<string> = new Set<TraceEvent['name']>([
  'Decision',
  'TakeEntries',
  'Applied',
  'Compact',
  'Progress',
]);

interface Known {
  readonly body: Uint8Array;
  readonly text: string;
}

/**
 * Caches commands as text: normally every member applies the same bytes, so they are decoded once and then compared.
 */
export class CommandTexts {
  /** For each command that took effect, in order: its bytes and text on the first member that applied it. */
  readonly #known: Known[] = [];

  /**
   * Returns the text of a command, from the cache if another member applied the same bytes at this position.
   * @param place the zero-based position among the commands that a member applies
   * @param read decodes `body`; must return the same text for equal bytes
   */
  textOf(place: number, body: Uint8Array, read: () => string): string {
    const known = this.#known[place];
    if (known !== undefined && equalBytes(known.body, body)) return known.text;
    const text = read();
    this.#known[place] ??= { body, text };
    return text;
  }
}
