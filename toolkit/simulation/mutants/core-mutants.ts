/** Mutants that change the behaviour of the core, where replacing one of its safety rules is not enough. */
import { Raft, type RaftInit } from '../../../src/core/raft.ts';
import { type Rules, standardRules } from '../../../src/core/safety-rules.ts';
import type { Ready } from '../../../src/core/effects.ts';
import type { MembershipStep } from '../../../src/core/configuration.ts';
import type { MembershipOptions, MembershipResult } from '../../../src/core/membership-proposals.ts';
import type { ProposeResult } from '../../../src/core/commitment.ts';
import type { RaftOptions } from '../../../src/core/options.ts';
import type { AppendEntries, Configuration, Index, LogStart, Message, NodeId, Term } from '../../../src/core/types.ts';
import { decodeLogCommand, encodeLogCommand } from '../../../src/machine/log/log-command.ts';
import { type Mutant, mutantsOf } from './mutant.ts';

/** Creates wrong rules from the right ones. */
type RulesOf = (rules: Rules) => Partial<Rules>;

function withRules(init: RaftInit, change: RulesOf): RaftInit {
  const rules = { ...standardRules, ...init.rules };
  return { ...init, rules: { ...rules, ...change(rules) } };
}

const unlimited = 2 ** 40;

const withOptions = (options: Partial<RaftOptions>): typeof Raft =>
  class extends Raft {
    constructor(init: RaftInit) {
      super({ ...init, options: { ...init.options, ...options } });
    }
  };

/** Bug: a snapshot carries the configuration from before the last change. */
class ForgetfulSnapshots extends Raft {
  #before: Configuration | null = null;

  override applied(index: Index): void {
    const { configuration } = this;
    super.applied(index);
    if (this.configuration !== configuration) this.#before = configuration;
  }

  override snapshotPoint(): LogStart | null {
    const point = super.snapshotPoint();
    return point && { ...point, configuration: this.#before ?? point.configuration };
  }
}

/** Bug: learners' heartbeat responses count toward the quorum that confirms a read. */
class LearnersCount extends Raft {
  readonly #answers: { of: Term; readonly rounds: Map<NodeId, number>; suffice: (round: number) => boolean };

  constructor(init: RaftInit) {
    const answers = { of: 0, rounds: new Map<NodeId, number>(), suffice: (_round: number): boolean => false };
    super(withRules(init, (rules) => ({ isConfirmed: (of) => rules.isConfirmed(of) || answers.suffice(of.round) })));
    this.#answers = answers;
    answers.suffice = (round) => {
      const { voters, learners } = this.configuration;
      const hasAnswered = (id: NodeId): boolean => id === init.id || (answers.rounds.get(id) ?? 0) >= round;
      return [...voters, ...learners].filter(hasAnswered).length > voters.length / 2;
    };
  }

  override step(message: Message): void {
    if (message.kind === 'HeartbeatResponse' && message.term === this.term) {
      if (this.#answers.of !== this.term) this.#answers.rounds.clear();
      this.#answers.of = this.term;
      this.#answers.rounds.set(message.from, message.round);
    }
    super.step(message);
  }
}

/** Bug: an append whose previous entry is already compacted is treated as a conflict, which truncates the log. */
class PurgedIsConflict extends Raft {
  readonly #mood: { isPurged: boolean };

  constructor(init: RaftInit) {
    const mood = { isPurged: false };
    super(
      withRules(init, (rules) => ({
        isKnownToAgree: (of) => !mood.isPurged && rules.isKnownToAgree(of),
        extendsLog: (of) => mood.isPurged || rules.extendsLog(of),
        isConflict: (of) => (mood.isPurged ? of.ownTerm !== undefined : rules.isConflict(of)),
      })),
    );
    this.#mood = mood;
  }

  override step(message: Message): void {
    const isPurged = message.kind === 'AppendEntries' && message.prevIndex < this.startIndex;
    if (!isPurged) {
      super.step(message);
      return;
    }
    this.#mood.isPurged = true;
    super.step(atStart(message, this.startIndex));
    this.#mood.isPurged = false;
  }
}

/** Rewrites an append to start at `prevIndex` with no entries, so that no later entry is known to match. */
function atStart(message: AppendEntries, prevIndex: Index): AppendEntries {
  return { ...message, prevIndex, entries: [], commit: 0 };
}

/** Bug: while the in-flight window is full, the leader sends no append at all, not even an empty probe. */
class MuteWindow extends Raft {
  override ready(): Ready | null {
    const ready = super.ready();
    if (ready === null || this.role !== 'leader') return ready;
    const { progress } = this.status();
    const isQuestion = (message: Message): boolean => {
      const of = progress.get(message.to);
      return message.kind === 'AppendEntries' && message.entries.length === 0 && of?.state === 'replicate' && of.paused;
    };
    return { ...ready, messages: ready.messages.filter((message) => !isQuestion(message)) };
  }
}

/** Bug: only the leader that entered a joint configuration leaves it. */
class JointForEver extends Raft {
  readonly #mood: { isAllowed: boolean };
  #enteredIn: Term = 0;

  constructor(init: RaftInit) {
    const mood = { isAllowed: true };
    super(withRules(init, (rules) => ({ isChangeFree: (of) => mood.isAllowed && rules.isChangeFree(of) })));
    this.#mood = mood;
  }

  override proposeMembership(steps: readonly MembershipStep[], options?: MembershipOptions): MembershipResult {
    const result = super.proposeMembership(steps, options);
    if (result.accepted) this.#enteredIn = this.term;
    return result;
  }

  override applied(index: Index): void {
    this.#by(() => super.applied(index));
  }

  override tick(): void {
    this.#by(() => super.tick());
  }

  /** Runs `action`, allowing it to leave a joint configuration only if this member entered it in the current term. */
  #by(action: () => void): void {
    this.#mood.isAllowed = this.#enteredIn === this.term;
    action();
    this.#mood.isAllowed = true;
  }
}

/** Bug: the log is never compacted. */
class NeverCompacts extends Raft {
  override compact(): Index {
    return this.startIndex;
  }
}

/** Bug: a snapshot transfer never times out, and the leader ignores append responses during it. */
class AwaitsSnapshots extends withOptions({ snapshotTimeoutTicks: unlimited }) {
  override step(message: Message): void {
    const isAnswer = message.kind === 'AppendEntriesResponse' && this.role === 'leader';
    if (isAnswer && this.status().progress.get(message.from)?.state === 'snapshot') return;
    super.step(message);
  }
}

/** Bug: entries pulled from a follower are acknowledged to the leader before they are durable. */
class AcknowledgesFetched extends Raft {
  readonly #early: Message[] = [];

  override step(message: Message): void {
    super.step(message);
    if (message.kind !== 'CommittedEntries' || message.contact?.term !== this.term) return;
    const { from, to, prevIndex, entries, contact } = message;
    if (contact.leader === from || entries.length === 0) return;
    const index = prevIndex + entries.length;
    const { term } = this;
    this.#early.push({ kind: 'AppendEntriesResponse', from: to, to: contact.leader, term, index, conflict: null });
  }

  override hasReady(): boolean {
    return this.#early.length > 0 || super.hasReady();
  }

  override ready(): Ready | null {
    const ready = super.ready();
    return ready && { ...ready, messages: [...this.#early.splice(0), ...ready.messages] };
  }
}

/** Bug: a member pulls entries from the end of its log, and so treats its uncommitted entries as committed. */
class FetchesBehindItsLog extends Raft {
  constructor(init: RaftInit) {
    super(withRules(init, () => ({ followsOwnLog: () => true })));
  }

  override ready(): Ready | null {
    const ready = super.ready();
    const { lastIndex: commit } = this;
    return (
      ready && {
        ...ready,
        messages: ready.messages.map((message) => (message.kind === 'Fetch' ? { ...message, commit } : message)),
      }
    );
  }
}

/** Bug: compaction waits for the replicas that pull entries from this one. */
class KeepsLogForSubscribers extends Raft {
  override compact(index: Index = Number.POSITIVE_INFINITY): Index {
    const needed = [...this.status().subscribers.values()].map(({ commit }) => commit);
    return super.compact(Math.min(index, ...needed));
  }
}

/** Bug: every message is sent twice. */
class SaysEverythingTwice extends Raft {
  override ready(): Ready | null {
    const ready = super.ready();
    return ready === null ? null : { ...ready, messages: ready.messages.flatMap((message) => [message, message]) };
  }
}

/** Bug: the time elapsed since the last command is counted twice. */
class CountsTwice extends Raft {
  override propose(commands: Uint8Array | readonly Uint8Array[]): ProposeResult {
    const list = commands instanceof Uint8Array ? [commands] : commands;
    return super.propose(
      list.map((command) => {
        const logCommand = decodeLogCommand(command);
        return encodeLogCommand({ ...logCommand, elapsedMs: 2 * logCommand.elapsedMs });
      }),
    );
  }
}

/**
 * Each mutant's name, its rows in docs/internals, a description of the bug, and the `Raft` subclass that has
 * it.
 */
const cores: readonly (readonly [string, string, string, typeof Raft])[] = [
  [
    'snapshot-without-last-change',
    'K5 A3',
    'a snapshot right after a change of membership lacks it',
    ForgetfulSnapshots,
  ],
  ['learners-count-for-reads', 'Q8 A8', 'a learner stands in for voters when reads are confirmed', LearnersCount],
  ['purged-entry-is-conflict', 'R1 A13', 'an append after a compacted entry deletes the log', PurgedIsConflict],
  ['window-stays-full', 'R15 B9', 'a full window whose acknowledgements were lost is never probed', MuteWindow],
  ['snapshot-awaited-for-ever', 'K1 K2 B7', 'no acknowledgement ends the sending of a snapshot', AwaitsSnapshots],
  ['campaign-without-pre-votes', 'E8', 'an isolated member begins term after term', withOptions({ preVote: false })],
  ['log-never-compacted', 'K8', 'snapshots are taken, but the log is never compacted', NeverCompacts],
  [
    'window-without-limit',
    'R14',
    'a leader has no limit for appends in flight',
    withOptions({ maxInflightMessages: unlimited, maxInflightBytes: unlimited }),
  ],
  ['messages-without-limit', 'R17', 'an append has no limit', withOptions({ maxMessageBytes: unlimited })],
  ['time-counted-twice', 'C6', 'the time of the group advances faster than real time', CountsTwice],
  ['fetched-entries-acknowledged', 'F3', 'entries that another member sent count as durable', AcknowledgesFetched],
  [
    'fetches-behind-its-log',
    'F1',
    'a member that fetches entries treats its whole log as committed',
    FetchesBehindItsLog,
  ],
  [
    'log-kept-for-subscribers',
    'F6',
    'a replica that pulls entries blocks compaction at its source',
    KeepsLogForSubscribers,
  ],
  ['everything-twice', 'R13', 'every message is sent twice', SaysEverythingTwice],
];

export const mutantsOfCores: readonly Mutant[] = [
  ...mutantsOf(
    'createRaft',
    cores.map(([name, breaks, bug, Core]) => [name, breaks, bug, (init) => new Core(init)]),
  ),
  {
    name: 'joint-for-ever',
    breaks: 'M5 B10',
    bug: 'a joint configuration is left only by the leader that has entered it',
    // The faults must end soon after a `replace`, whose own call of `leaveJoint` would hide the bug.
    showsIn: { members: 3, faults: ['replace'], chaosMs: 5_000, clients: 1, options: { autopilot: null } },
    createRaft: (init) => new JointForEver(init),
  },
];
