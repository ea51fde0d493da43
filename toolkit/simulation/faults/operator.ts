/**
 * The simulated operator of a group. It makes random membership changes (as faults), restarts members that have
 * stopped, and replaces voters whose stores are lost. It uses the leader's public API, and tolerates refusals.
 */
import { isMember, isVoter, type MembershipStep } from '../../../src/core/configuration.ts';
import type { MembershipOptions, MembershipResult } from '../../../src/core/membership-proposals.ts';
import { isQuorum } from '../../../src/core/quorum.ts';
import type { Configuration, NodeId } from '../../../src/core/types.ts';
import { crashWhen } from './crashes.ts';
import type { AnyGroup, AnyProcess, FaultAction, FaultContext, GroupOperator } from './fault-context.ts';
import type { FaultKind } from './fault-kinds.ts';
import { SimulatedUsers } from './access-control-faults.ts';

const maintainEveryMs = 500;
const maxProcesses = 12;
/** How long the operator waits for the outcome of a request. */
const requestMs = 3000;
/** Random changes leave at least this many voters. */
const minVoters = 2;

const stepKinds = { promote: 'add-voter', demote: 'add-learner', remove: 'remove' } as const;

export interface OperatorOptions {
  /** Whether a member with a lost store rejoins under its old id. Only a mutant sets this. */
  readonly forgetsIncarnation: boolean;
  /** Whether the leader's autopilot chooses the voters. The operator's repairs then only remove lost members. */
  readonly hasAutopilot: boolean;
  /** Whether the autopilot may keep a lost voter until a learner can replace it (V9). */
  readonly hasMinVoters?: boolean;
  /** The number of learners to add at the start of the run. */
  readonly learners: number;
}

export class Operator implements GroupOperator {
  readonly #group: AnyGroup;
  readonly #options: OperatorOptions;
  /** Requests that a busy or frozen process has not handled yet, each with the `Raft` instance that it was sent to. */
  readonly #asked: Set<{ readonly process: AnyProcess; readonly raft: AnyProcess['raft'] }> = new Set();
  #made = 0;
  #isHealing = false;
  /** Voters whose stores are lost. */
  readonly #lost: Set<NodeId> = new Set();
  /** The simulated users; null if the group has no access control. */
  readonly users: SimulatedUsers | null;
  membershipChanges = 0;
  #learnersAdded = 0;

  constructor(group: AnyGroup, options: OperatorOptions) {
    this.#group = group;
    this.#options = options;
    this.#made = group.processes.length;
    this.users = group.hasPeople ? new SimulatedUsers(group) : null;
    this.#maintain();
  }

  /** Switches to the healing phase, in which the operator only makes repairs. */
  heal(): void {
    this.#isHealing = true;
    this.users?.heal();
  }

  get #configuration(): Configuration | null {
    return this.#group.watcher.invariants.configuration;
  }

  /** Whether there is nothing left to repair. */
  get isRepaired(): boolean {
    const configuration = this.#configuration;
    if (configuration === null || configuration.outgoing.length > 0) return false;
    if (this.users?.isRepaired === false) return false;
    return [...this.#lost].every((id) => !isMember(configuration, id));
  }

  #maintain(): void {
    this.#group.queue.after(maintainEveryMs, () => {
      this.#restart();
      if (this.#isHealing) this.#disconnectRemoved();
      this.#addLearners();
      this.#replaceLost();
      this.#maintain();
    });
  }

  /** Restarts processes whose member has stopped with an error, as a user would. */
  #restart(): void {
    for (const process of this.#group.processes) {
      if (process.stoppedBy !== null && !process.isGone) process.start();
    }
  }

  /** Lets the members disconnect those that were removed, as their hosts would. */
  #disconnectRemoved(): void {
    const { processes } = this.#group;
    for (const process of processes) for (const peer of processes) process.endIfRefusedBy(peer);
  }

  /** Proposes the next of the planned initial learners, if any remain. */
  #addLearners(): void {
    if (this.#learnersAdded >= this.#options.learners || this.#isHealing) return;
    const newcomer = this.#idle() ?? this.#newProcess();
    if (newcomer === null) return;
    const before = this.membershipChanges;
    this.#propose(this.#group.leader, [{ kind: 'add-learner', id: newcomer.id }]);
    this.#learnersAdded += this.membershipChanges - before;
  }

  /** Returns whether the group can survive the loss of this process's store. */
  canLose(process: AnyProcess): boolean {
    const configuration = this.#configuration;
    if (configuration === null || configuration.outgoing.length > 0 || this.#lost.size > 0) return false;
    const { leader } = this.#group;
    if (leader?.raft?.configuration.version !== configuration.version) return false;
    if (process.isGone || !isVoter(configuration, process.id) || configuration.voters.length < 3) return false;
    if (this.#isAsking || this.#group.processes.some(hasUnappliedChange)) return false;
    if (configuration.voters.some((id) => this.#group.watcher.voters.resigned.has(id))) return false;
    // Count only voters that have applied the newest configuration; the rest still need a quorum of the previous one.
    const goesOn = (id: NodeId): boolean => {
      const { isRunning = false, raft = null } = this.#group.process(id) ?? {};
      return isRunning && id !== process.id && raft?.configuration.version === configuration.version;
    };
    return isQuorum(configuration, goesOn);
  }

  /** Handles a lost store: retires the process, and starts a new one to be made a member instead. */
  lost(process: AnyProcess): void {
    if (this.#options.forgetsIncarnation) {
      process.disk.wipe();
      process.start();
      return;
    }
    process.isLost = true;
    // The process finds the damaged store, and must refuse to start from it.
    if (!process.disk.isEvicted) process.start();
    process.isGone = true;
    this.#lost.add(process.id);
    this.#newProcess();
  }

  #newProcess(): AnyProcess | null {
    if (this.#group.processes.filter(({ isGone }) => !isGone).length >= maxProcesses) return null;
    const number = ++this.#made;
    // With the autopilot, every third process is a second tab of the previous browser.
    const isTab = this.#options.hasAutopilot && number % 3 === 0;
    const process = this.#group.addProcess(isTab ? `n${number - 1}.${number}` : this.#group.nameOf(number));
    process.start();
    return process;
  }

  /** Takes the next step in replacing a lost voter: adds a learner, and later swaps it for the lost voter. */
  #replaceLost(): void {
    const configuration = this.#group.leader?.raft?.configuration;
    if (configuration === undefined) return;
    if (this.#isHealing && configuration.outgoing.length > 0 && !configuration.autoLeave) {
      this.#ask(this.#group.leader, (member) => member.leaveJoint());
      return;
    }
    for (const id of [...this.#lost]) {
      const newest = this.#configuration;
      if (newest !== null && !isMember(newest, id) && newest.outgoing.length === 0) this.#lost.delete(id);
      if (!isMember(configuration, id)) continue;
      const learner = configuration.learners.find((one) => this.#mayReplaceVoter(configuration, one));
      const isSafe = configuration.voters.length > minVoters;
      if (this.#options.hasAutopilot) {
        if (!isVoter(configuration, id)) this.#propose(this.#group.leader, [{ kind: 'remove', id }]);
        else if (this.#options.hasMinVoters === true && learner === undefined) this.#addNewcomer();
      } else if (learner !== undefined) {
        this.#propose(this.#group.leader, [
          { kind: 'remove', id },
          { kind: 'add-voter', id: learner },
        ]);
      } else if (isSafe && this.#isHealing) {
        this.#propose(this.#group.leader, [{ kind: 'remove', id }]);
      } else {
        this.#addNewcomer();
      }
      return;
    }
  }

  #addNewcomer(): void {
    const newcomer = this.#idle() ?? this.#newProcess();
    if (newcomer !== null) this.#propose(this.#group.leader, [{ kind: 'add-learner', id: newcomer.id }]);
  }

  /** Returns whether a learner is running and may vote. Readers and the members of removed devices may not. */
  #mayReplaceVoter({ readers }: Configuration, id: NodeId): boolean {
    const mayVote = this.#group.leader?.member?.policy.membership.mayVote(id) === true;
    return mayVote && !readers.includes(id) && this.#group.process(id)?.isRunning === true;
  }

  /** Returns a running process that has never been a member; null if there is none. */
  #idle(): AnyProcess | null {
    const { everMembers } = this.#group.watcher.invariants;
    const isIdle = ({ id, isGone, isRunning }: AnyProcess): boolean => isRunning && !isGone && !everMembers.has(id);
    return this.#group.processes.find(isIdle) ?? null;
  }

  #propose(process: AnyProcess | null, steps: readonly MembershipStep[], options: MembershipOptions = {}): void {
    this.#ask(process, (member) => member.proposeMembership(steps, options));
  }

  /**
   * Changes one member. Beside an autopilot, it sends a request as `group.members` does (V12). Otherwise it asks the
   * core directly, which must be safe with any voters.
   */
  #change(kind: keyof typeof stepKinds, id: NodeId): void {
    const { leader: process, queue } = this.#group;
    if (process === null || !this.#options.hasAutopilot) {
      this.#propose(process, [{ kind: stepKinds[kind], id }]);
      return;
    }
    const asked = { process, raft: process.raft };
    this.#asked.add(asked);
    process.run(() => {
      const { member } = process;
      if (member?.stopped !== null) return;
      const cancel = member.requestChange({ kind, id }, null, (outcome) => {
        this.#asked.delete(asked);
        if (outcome.kind === 'done') this.membershipChanges++;
      });
      queue.after(requestMs, () => {
        if (process.member === member) process.run(() => cancel('TIMEOUT', 'the operator has given up'));
      });
    });
  }

  #ask(process: AnyProcess | null, question: (member: NonNullable<AnyProcess['member']>) => MembershipResult): void {
    if (process === null) return;
    const asked = { process, raft: process.raft };
    this.#asked.add(asked);
    process.run(() => {
      this.#asked.delete(asked);
      const { member } = process;
      if (member?.stopped !== null) return;
      if (question(member).accepted) this.membershipChanges++;
    });
  }

  /** Whether a requested change is still queued in a busy or frozen process. */
  get #isAsking(): boolean {
    return [...this.#asked].some(({ process, raft }) => process.raft === raft);
  }

  /** The faults that change the membership or transfer leadership, by kind. */
  readonly changes: Readonly<Partial<Record<FaultKind, FaultAction>>> = {
    add: () => {
      const newcomer = this.#idle() ?? this.#newProcess();
      if (newcomer === null) return null;
      // M10: a removed id is never added again, however often an operator tries.
      for (const id of this.#configuration?.removed ?? []) {
        this.#propose(this.#group.leader, [{ kind: 'add-learner', id }]);
      }
      this.#propose(this.#group.leader, [{ kind: 'add-learner', id: newcomer.id }]);
      return newcomer;
    },
    promote: (context) => {
      const { learners = [] } = this.#configuration ?? {};
      const id = learners[context.choose(Math.max(1, learners.length))];
      if (id === undefined) return null;
      this.#change('promote', id);
      return this.#group.process(id);
    },
    demote: (context) => this.#changeVoter(context, 'demote'),
    remove: (context) => this.#changeVoter(context, 'remove'),
    'remove-leader': () => {
      const { leader } = this.#group;
      if (leader === null || !this.#isDispensable(leader.id)) return null;
      this.#change('remove', leader.id);
      return leader;
    },
    replace: (context) => {
      const { learners = [], voters = [] } = this.#configuration ?? {};
      const [come] = learners;
      const go = voters[context.choose(Math.max(1, voters.length))];
      if (come === undefined || go === undefined || this.#lost.size > 0) return null;
      const transition = (['auto', 'joint', 'joint-explicit'] as const)[context.choose(3)] ?? 'auto';
      const steps: MembershipStep[] = [
        { kind: 'add-voter', id: come },
        { kind: context.choose(2) === 0 ? 'remove' : 'add-learner', id: go },
      ];
      const { leader } = this.#group;
      this.#propose(leader, steps, { transition });
      if (context.choose(2) === 0) crashWhileChanging(context, leader);
      context.after(1_000 + context.choose(4_000), () => {
        this.#ask(this.#group.leader, (member) => member.leaveJoint());
      });
      return this.#group.process(go);
    },
    'two-operators': (context) => {
      const newcomer = this.#idle() ?? this.#newProcess();
      const believers = this.#group.processes.filter(({ raft }) => raft?.role === 'leader');
      if (newcomer === null || believers.length === 0) return null;
      const ifVersion = context.choose(2) === 0 ? (this.#configuration?.version ?? 0) : null;
      const options: MembershipOptions = { ifVersion };
      for (const believer of believers) {
        this.#propose(believer, [{ kind: 'add-learner', id: newcomer.id }], options);
        const { voters = [] } = believer.raft?.configuration ?? {};
        const id = voters[context.choose(Math.max(1, voters.length))];
        if (id !== undefined && this.#isDispensable(id)) this.#propose(believer, [{ kind: 'remove', id }], options);
      }
      return believers[0] ?? null;
    },
    transfer: (context) => {
      const { leader } = this.#group;
      const { voters = [] } = leader?.raft?.configuration ?? {};
      const target = voters[context.choose(Math.max(1, voters.length))];
      if (leader === null || target === undefined) return null;
      const isWanted = context.choose(2) === 0;
      leader.run(() => {
        if (leader.member?.stopped === null) leader.member.transferLeadership(target, isWanted);
      });
      return leader;
    },
    'removed-returns': (context) => {
      const configuration = this.#configuration;
      const removed = this.#group.processes.find((one) => one.isRemoved && !one.isRunning && !one.isLost);
      if (configuration === null || removed === undefined) return null;
      removed.isGone = false;
      removed.start();
      removed.isGone = true;
      context.later(() => removed.crash({ reached: (pending) => pending, isAnnounced: true }));
      return removed;
    },
  };

  #changeVoter(context: FaultContext, kind: 'remove' | 'demote'): AnyProcess | null {
    const { voters = [] } = this.#configuration ?? {};
    const id = voters[context.choose(Math.max(1, voters.length))];
    if (id === undefined || !this.#isDispensable(id)) return null;
    const process = this.#group.process(id);
    if (kind === 'demote' && context.choose(2) === 0) this.#resign(process);
    else this.#change(kind, id);
    return process;
  }

  /** Lets a voter give up its vote, as in a sign-out that is then refused for another reason (V10). */
  #resign(process: AnyProcess | null): void {
    if (process === null) return;
    this.#group.watcher.voters.resigned.add(process.id);
    process.run(() => {
      if (process.member?.stopped === null) process.member.resign();
    });
  }

  /** Returns whether the voter `id` can be removed or demoted: another voter remains, and no store is lost. */
  #isDispensable(id: NodeId): boolean {
    const configuration = this.#configuration;
    if (configuration === null || this.#lost.size > 0) return false;
    const left = configuration.voters.filter((voter) => voter !== id);
    return left.length >= minVoters - 1 && configuration.voters.length > minVoters - 1;
  }
}

/** Crashes the leader once its latest entry has reached another disk, so that the change may or may not commit. */
function crashWhileChanging(context: FaultContext, leader: AnyProcess | null): void {
  const index = leader?.raft?.lastIndex ?? 0;
  const isElsewhere = ({ id, disk }: AnyProcess): boolean => id !== leader?.id && disk.lastIndex >= index;
  crashWhen(context, leader, () => context.group.processes.some(isElsewhere));
}

/** Returns whether a process's log has an unapplied configuration change, which could still shrink the group. */
function hasUnappliedChange({ raft }: AnyProcess): boolean {
  if (raft === null) return false;
  for (let index = raft.appliedIndex + 1; index <= raft.lastIndex; index++) {
    if (raft.entryAt(index)?.kind === 'configuration') return true;
  }
  return false;
}
