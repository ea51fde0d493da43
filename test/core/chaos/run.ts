/**
 * Plays a schedule on a `Cluster`, and checks it after every step. Delivering, writing, applying and calling `ready`
 * are separate steps. A step that is not possible does nothing, so any part of a schedule can be played.
 */
import { fail } from 'node:assert';
import { isJoint, membersOf } from '../../../src/core/configuration.ts';
import type { Transition } from '../../../src/core/membership-proposals.ts';
import type { OfferRules } from '../../../src/core/offer-rules.ts';
import type { RaftOptions } from '../../../src/core/options.ts';
import { type Rules, standardRules } from '../../../src/core/safety-rules.ts';
import type { BulkMessage, Index, Message } from '../../../src/core/types.ts';
import { bytes, Cluster, type Member, node, steps } from '../cluster.ts';
import { SafetyChecker } from '../safety.ts';
import { ConfigurationChecker } from './configuration-checker.ts';

export interface Setup {
  readonly seed: number;
  readonly voters: readonly string[];
  readonly learners: readonly string[];
  /** Replicas that know no configuration until a change adds them. */
  readonly newcomers: readonly string[];
  readonly servers: readonly string[];
  readonly askForOffers: readonly string[];
  /** Whether drivers pass in further events before they call `ready`. Otherwise each step ends with that call. */
  readonly isReadyLate: boolean;
  readonly options: Partial<RaftOptions>;
}

/** The rules that a mutant replaces. */
export interface Broken {
  readonly rules?: Partial<Rules>;
  readonly offerRules?: Partial<OfferRules>;
}

/** A step on the message at `position` in one of the two ordered channels from `from`. `repeat` leaves it there. */
export interface MessageStep {
  readonly kind: 'deliver' | 'repeat' | 'lose';
  readonly member: string;
  readonly from: string;
  readonly isBulk: boolean;
  readonly position: number;
}

type Action =
  | { readonly kind: 'ready' | 'write' | 'read' | 'campaign' | 'forget leader' | 'save commit' | 'snapshot' }
  | { readonly kind: 'crash' | 'leave' }
  | { readonly kind: 'tick' | 'propose' | 'apply'; readonly count: number }
  | { readonly kind: 'rest' | 'slow heartbeats' | 'busy links'; readonly isOn: boolean }
  | { readonly kind: 'transfer' | 'fetch' | 'disconnect'; readonly peer: string }
  | { readonly kind: 'change'; readonly change: string; readonly transition: Transition };

export type Step = MessageStep | (Action & { readonly member: string });

export const isBulk = (message: Message): message is BulkMessage =>
  message.kind === 'AppendEntries' ||
  message.kind === 'InstallSnapshot' ||
  message.kind === 'CommittedEntries' ||
  message.kind === 'CommittedSnapshot';

export const deliveryOf = (message: Message): MessageStep => ({
  kind: 'deliver',
  member: message.to,
  from: message.from,
  isBulk: isBulk(message),
  position: 0,
});

export class Run {
  readonly cluster: Cluster;
  readonly members: readonly Member[];
  readonly safety: SafetyChecker;
  /** The members that have had an input since their last call of `ready`. */
  readonly awaitingReady: Set<Member> = new Set();
  /** The members that have shut down. Their pending writes can still complete. */
  readonly departed: Set<Member> = new Set();
  /** The steps so far, including those of the recovery and one that has failed. */
  readonly played: Step[] = [];
  servedReads = 0;
  readonly #setup: Setup;
  readonly #configurations: ConfigurationChecker = new ConfigurationChecker();
  /** For each unfinished read of each member, the highest index that any member had committed when it began. */
  readonly #reads: Map<Member, Map<number, Index>>;
  #areLinksBusy = false;
  #commands = 0;

  constructor(setup: Setup, { rules, offerRules = {} }: Broken = {}) {
    const { seed, voters, learners, newcomers, servers, askForOffers, options } = setup;
    const isBusy = (): boolean => this.#areLinksBusy;
    this.#setup = setup;
    this.cluster = new Cluster({
      seed,
      members: [...voters, ...learners],
      configuration: { voters, learners },
      options,
      optionsOf: Object.fromEntries(servers.map((name) => [name, { leavesVote: false, persistsFirst: true }])),
      rules: { ...standardRules, ...rules },
      offers: {
        offerRequests: { asksForOffers: (id) => askForOffers.includes(id), isRecoverySource: () => true },
        offerRules,
      },
      links: { isDelivering: isBusy, isReceiving: isBusy, isTransferring: isBusy },
      traceDetails: false,
    });
    for (const name of newcomers) this.cluster.join(name);
    this.members = [...this.cluster.members.values()];
    for (const member of this.members) member.slowDisk = member.slowMachine = true;
    this.#reads = new Map(this.members.map((member) => [member, new Map<number, Index>()]));
    this.safety = new SafetyChecker(this.cluster);
  }

  /** @throws Error if a check fails */
  play(step: Step): void {
    const member = this.cluster.member(step.member);
    this.played.push(step);
    if (!this.departed.has(member) || step.kind === 'crash' || step.kind === 'write') this.#perform(member, step);
    else if ('from' in step) this.#takeMessage(step);
    if (this.#setup.isReadyLate && step.kind !== 'ready' && step.kind !== 'leave') {
      this.awaitingReady.add(member);
    } else {
      this.awaitingReady.delete(member);
      this.cluster.work(member.id);
    }
    this.safety.check([member]);
    this.#configurations.check(member);
    this.#checkReads(member);
  }

  messageOf({ member, from, isBulk: wantsBulk, position }: MessageStep): Message | undefined {
    const { wire } = this.cluster;
    return wire.filter((sent) => sent.to === member && sent.from === from && isBulk(sent) === wantsBulk)[position];
  }

  /** Returns the steps that would continue work in progress: the next of each driver, disk, machine and channel. */
  pendingSteps(): Step[] {
    const pending: Step[] = [];
    for (const member of this.members) {
      if (member.disk.tasks.length > 0) pending.push({ kind: 'write', member: member.id });
      if (this.departed.has(member)) continue;
      if (this.awaitingReady.has(member)) pending.push({ kind: 'ready', member: member.id });
      if (member.isBehind) pending.push({ kind: 'apply', member: member.id, count: Infinity });
    }
    const channels: MessageStep[] = [];
    for (const message of this.cluster.wire) {
      const { to, from } = message;
      const bulk = isBulk(message);
      if (channels.some((step) => step.member === to && step.from === from && step.isBulk === bulk)) continue;
      channels.push(deliveryOf(message));
    }
    return [...pending, ...channels];
  }

  /** Ends all faults. Every member must catch up and every read must end, first without and then with a new command. */
  recover(): void {
    for (const { id: member } of this.departed) this.play({ kind: 'crash', member });
    this.play({ kind: 'busy links', member: 'a', isOn: false });
    for (const { id: member } of this.members) this.play({ kind: 'rest', member, isOn: false });
    let leader = this.#converge();
    const before = this.safety.commits;
    for (let attempt = 0; this.safety.commits === before || isJoint(leader.raft.configuration); attempt++) {
      if (attempt === 50) fail(`the group commits nothing: ${JSON.stringify(this.cluster.picture())}`);
      if (isJoint(leader.raft.configuration)) {
        this.play({ kind: 'change', member: leader.id, change: '', transition: 'auto' });
      }
      this.play({ kind: 'propose', member: leader.id, count: 1 });
      // A leadership transfer blocks proposals until it times out.
      if (attempt > 0) this.#tickAll();
      leader = this.#converge();
    }
    const { commands } = leader;
    if (new Set(commands).size < commands.length) fail(`a command was applied twice: ${commands.join()}`);
  }

  #perform(member: Member, step: Step): void {
    const { raft } = member;
    switch (step.kind) {
      case 'deliver':
      case 'repeat':
      case 'lose': {
        const message = this.#takeMessage(step);
        if (message !== undefined && step.kind !== 'lose') raft.step(message);
        return;
      }
      case 'ready':
        return;
      case 'write':
        member.flushOne();
        return;
      case 'apply':
        member.apply(step.count);
        return;
      case 'tick':
        for (let i = 0; i < step.count; i++) raft.tick();
        return;
      case 'propose':
        for (let i = 0; i < step.count; i++) raft.propose(bytes(String(this.#commands++)));
        return;
      case 'read': {
        const read = raft.readIndex();
        if (read.accepted) this.#reads.get(member)?.set(read.context, this.safety.commits);
        return;
      }
      case 'change':
        if (isJoint(raft.configuration)) raft.leaveJoint();
        else raft.proposeMembership(steps(step.change), { transition: step.transition });
        return;
      case 'campaign':
        raft.campaign();
        return;
      case 'forget leader':
        raft.forgetLeader();
        return;
      case 'transfer':
        raft.transferLeadership(node(step.peer), true);
        return;
      case 'fetch':
        if (step.peer !== member.id) raft.fetchFrom(node(step.peer), true);
        return;
      case 'disconnect':
        if (step.peer !== member.id) raft.reportUnreachable(node(step.peer));
        return;
      case 'save commit':
        raft.saveCommit();
        return;
      case 'snapshot':
        raft.compact();
        if ((raft.snapshotPoint()?.index ?? 0) > (raft.snapshot?.index ?? 0)) member.takeSnapshot();
        return;
      case 'rest':
        raft.rest(step.isOn);
        return;
      case 'slow heartbeats':
        raft.allowSlowHeartbeats(step.isOn);
        return;
      case 'busy links':
        this.#areLinksBusy = step.isOn;
        return;
      case 'leave':
        this.departed.add(member);
        raft.leave();
        return;
      case 'crash':
        this.departed.delete(member);
        this.#reads.get(member)?.clear();
        member.restart();
        return;
    }
  }

  #takeMessage(step: MessageStep): Message | undefined {
    const { wire } = this.cluster;
    const message = this.messageOf(step);
    if (message !== undefined && step.kind !== 'repeat') wire.splice(wire.indexOf(message), 1);
    return message;
  }

  #checkReads(member: Member): void {
    const pending = this.#reads.get(member);
    for (const { context } of member.failedReads.splice(0)) pending?.delete(context);
    for (const { context, index } of member.reads.splice(0)) {
      const committed = pending?.get(context) ?? Infinity;
      if (index < committed) fail(`a stale read: ${member.id} reads at ${index}, after ${committed} was committed`);
      pending?.delete(context);
      this.servedReads++;
    }
  }

  #tickAll(): void {
    for (const { id: member } of this.members) this.play({ kind: 'tick', member, count: 1 });
  }

  /** Runs without faults until all members agree with a leader, and returns that leader. */
  #converge(): Member {
    for (let tick = 0; tick < 1500; tick++) {
      for (let pending = this.pendingSteps(), rounds = 0; pending.length > 0; pending = this.pendingSteps()) {
        if (++rounds > 5000) fail('the messages never end');
        for (const step of pending) this.play(step);
      }
      const leader = this.members.find((member) => this.#isFollowedByAll(member));
      if (leader !== undefined) return leader;
      this.#tickAll();
      if (tick % 8 < 7) continue;
      // Fetch entries, as drivers do without a leader: a new voter may not know of its promotion yet.
      const peer = this.members[Math.floor(tick / 8) % this.members.length]?.id ?? 'a';
      for (const { id: member, raft } of this.members)
        if (raft.upstream === null) this.play({ kind: 'fetch', member, peer });
    }
    return fail(`the group does not recover: ${JSON.stringify(this.cluster.picture())}`);
  }

  #isFollowedByAll(leader: Member): boolean {
    const { role, lastIndex, configuration } = leader.raft;
    if (role !== 'leader' || lastIndex !== this.safety.commits) return false;
    const ids = membersOf(configuration);
    return this.members.every((member) => {
      const { id, raft } = member;
      if (!ids.includes(id)) return raft.role !== 'leader';
      return raft.appliedIndex === lastIndex && !raft.isRemoved && this.#reads.get(member)?.size === 0;
    });
  }
}
