/**
 * Draws a cluster and its schedule from a seed. Uniform choices would spend nearly all steps far from any bug, so:
 *
 * - Each seed omits most kinds of events, and favours a few (Groce et al., "Swarm Testing", 2012).
 * - Some disks, state machines and channels are slow throughout, and others stall for a while.
 * - Events cluster after offers, elections and membership changes, and a stalled channel prolongs such a moment.
 * - Clients read while a follower has committed more than a leader, because only then can a read be stale.
 */
import { isVoter, membersOf } from '../../../src/core/configuration.ts';
import { type Random, seededRandom } from '../../../src/core/random.ts';
import type { TraceEvent } from '../../../src/core/trace.ts';
import type { Member } from '../cluster.ts';
import { deliveryOf, type Run, type Setup, type Step } from './run.ts';

function pick<Item>(random: Random, items: readonly Item[]): Item {
  const item = items[random.below(items.length)];
  if (item === undefined) throw new Error('there is nothing to pick');
  return item;
}

export function drawSetup(seed: number): Setup {
  const random = seededRandom(seed, 1);
  const names = ['a', 'b', 'c', 'd', 'e'].slice(0, pick(random, [3, 3, 4, 4, 4, 5]));
  const voters = names.slice(0, pick(random, [1, 2, 2, 2, 3, 3, 3, 3, 3, 5]));
  const others = names.slice(voters.length);
  const newcomers = random.below(4) === 0 ? others.splice(-1) : [];
  const askingPercent = pick(random, [0, 60, 100, 100, 100, 100]);
  return {
    seed,
    voters,
    learners: others,
    newcomers,
    servers: pick(random, [[], [], ['a'], ['a'], ['a', 'b'], names]),
    askForOffers: names.filter(() => random.below(100) < askingPercent),
    isReadyLate: random.below(3) === 0,
    options: {
      electionTicks: 4,
      heartbeatTicks: 1,
      preVote: random.below(3) > 0,
      termSpread: pick(random, [1, 1, 4]),
      repeatsReads: random.below(2) === 0,
      maxMessageBytes: pick(random, [1, 1, 10_000]),
      maxInflightMessages: pick(random, [1, 2, 2, 3, 4, 64]),
      maxCommittedBytes: pick(random, [1, 10_000]),
      trailingEntries: random.below(2),
      snapshotPartBytes: pick(random, [500, 10_000]),
      snapshotTimeoutTicks: 12,
    },
  };
}

/** The relative frequency of each kind of event, before a seed scales it. */
const weights = {
  propose: 8,
  change: 8,
  read: 3,
  tick: 4,
  stall: 6,
  isolate: 1.5,
  resume: 3,
  campaign: 1,
  depose: 1,
  transfer: 1,
  crash: 1.5,
  leave: 1.5,
  disconnect: 1.5,
  lose: 1,
  reorder: 1,
  snapshot: 1,
  fetch: 0.5,
  'save commit': 0.5,
  rest: 0.5,
  'slow heartbeats': 1,
  'busy links': 0.5,
};

type EventKind = keyof typeof weights;

function drawEventKinds(random: Random): EventKind[] {
  // With few kinds of faults, a leader lasts long enough to have many entries and changes in progress.
  const enabledPercent = pick(random, [10, 25, 50]);
  const factorOf = (kind: EventKind): number => {
    if (kind === 'propose' || kind === 'resume') return pick(random, [1, 4]);
    if (kind === 'change') return pick(random, [0, 2, 4]);
    return random.below(100) < enabledPercent ? pick(random, [2, 4, 12]) : 0;
  };
  return (Object.keys(weights) as EventKind[]).flatMap((kind) =>
    Array.from({ length: Math.round(weights[kind] * factorOf(kind)) }, () => kind),
  );
}

/** Returns whether the group is about to be in a state that lasts only a few steps. */
function isDelicate(event: TraceEvent): boolean {
  if (!('message' in event)) {
    const { name, role } = event;
    return role === 'leader' && (name === 'BecomeLeader' || name === 'ChangeConf' || name === 'ApplyConfChange');
  }
  const { message } = event;
  return message.kind === 'TimeoutNow' || (message.kind === 'AppendEntries' && message.offered !== undefined);
}

const channel = (from: string, to: string, isBulk: boolean): string => `${from}>${to}${isBulk ? ' bulk' : ''}`;

/** Names the disk, state machine, driver or channel that a pending step needs. */
const resourceOf = (step: Step): string =>
  'from' in step ? channel(step.from, step.member, step.isBulk) : `${step.kind} ${step.member}`;

export class Scheduler {
  /** The steps so far, including one that has failed. */
  readonly steps: Step[] = [];
  readonly #run: Run;
  readonly #random: Random;
  readonly #eventKinds: readonly EventKind[];
  readonly #slowPercent: number;
  readonly #isSlow: Map<string, boolean> = new Map();
  readonly #stalled: Set<string> = new Set();

  constructor(run: Run, seed: number) {
    this.#run = run;
    this.#random = seededRandom(seed, 2);
    this.#eventKinds = drawEventKinds(this.#random);
    this.#slowPercent = this.#pick([0, 15, 30]);
  }

  /** Draws steps and plays each at once, because the next choice depends on its effects. */
  playAll(): void {
    const { cluster, members, safety } = this.#run;
    const length = this.#pick([150, 200, 250, 400]);
    const stepsPerEvent = this.#pick([3, 6, 12]);
    const burstPercent = this.#pick([0, 15, 50]);
    const readPercent = this.#pick([20, 100, 100]);
    const stallPercent = this.#pick([0, 30, 80]);
    const resumePercent = this.#pick([0, 50, 50]);
    this.#play({ kind: 'campaign', member: 'a' });
    if (this.#chance(80)) this.#settle();
    let seen = cluster.trace.length;
    while (this.steps.length < length) {
      const delicate = cluster.trace.slice(seen).find(isDelicate)?.node;
      const leaders = members.filter(({ raft }) => raft.role === 'leader');
      const serving = leaders.find(({ raft }) => raft.knowsCommit);
      const lagging = leaders.find(({ raft }) => raft.commit < safety.commits);
      const wasLast = lagging !== undefined && this.steps.at(-1)?.member === lagging.id;
      if (wasLast && this.#chance(readPercent)) this.#play({ kind: 'read', member: lagging.id });
      seen = cluster.trace.length;
      if (delicate !== undefined && serving !== undefined && this.#chance(25)) this.#event('propose', leaders);
      if (delicate !== undefined && this.#chance(stallPercent)) this.#setOnePeerApart(delicate);
      if (delicate !== undefined && this.#chance(burstPercent)) {
        for (let i = this.#random.below(3); i >= 0; i--) this.#event(this.#pick(this.#eventKinds), leaders, delicate);
      }
      const pending = this.#run.pendingSteps().filter((step) => !this.#stalled.has(resourceOf(step)));
      // Faults are rarer during an election, so that most elections end.
      const isEventDue = this.#random.below(serving === undefined ? 4 * stepsPerEvent : stepsPerEvent) === 0;
      if (pending.length > 0 && !isEventDue) this.#continue(pending);
      else if (pending.length === 0 && this.#stalled.size > 0 && this.#chance(resumePercent)) this.#stalled.clear();
      else if (pending.length > 0 || this.#chance(65)) this.#event(this.#pick(this.#eventKinds), leaders);
      else this.#passTime(leaders.length > 0);
    }
  }

  #pick<Item>(items: readonly Item[]): Item {
    return pick(this.#random, items);
  }

  #chance(percent: number): boolean {
    return this.#random.below(100) < percent;
  }

  #play(step: Step): void {
    this.steps.push(step);
    this.#run.play(step);
  }

  /** Plays one of the pending steps, but rarely that of a slow resource. */
  #continue(pending: readonly Step[]): void {
    for (;;) {
      const step = this.#pick(pending);
      const resource = resourceOf(step);
      const isSlow = this.#isSlow.get(resource) ?? this.#chance(this.#slowPercent);
      this.#isSlow.set(resource, isSlow);
      if (isSlow && this.#chance(95)) continue;
      this.#play(step.kind === 'apply' && this.#chance(30) ? { ...step, count: 1 } : step);
      return;
    }
  }

  /** Completes all work in progress, without faults. */
  #settle(): void {
    for (let pending = this.#run.pendingSteps(); pending.length > 0; pending = this.#run.pendingSteps()) {
      for (const step of pending) this.#play(step);
    }
  }

  /** Replaces all stalls with one that sets a peer apart: it alone gets entries, gets none, or cannot respond. */
  #setOnePeerApart(member: string): void {
    const peers = this.#run.members.map(({ id }) => id).filter((id) => id !== member);
    const peer = this.#pick(peers);
    const toOthers = peers.filter((id) => id !== peer).map((id) => channel(member, id, true));
    const stalls = this.#pick([toOthers, [channel(member, peer, true)], [channel(peer, member, false)]]);
    this.#stalled.clear();
    for (const resource of stalls) this.#stalled.add(resource);
  }

  #passTime(hasLeader: boolean): void {
    const member = this.#pick(this.#run.members);
    if (this.#run.departed.has(member)) this.#play({ kind: 'crash', member: member.id });
    else this.#play({ kind: 'tick', member: member.id, count: hasLeader ? 1 : 8 });
  }

  /** @param focus the member that half of the events concern; by default a leader */
  #event(kind: EventKind, leaders: readonly Member[], focus?: string): void {
    const { members, cluster } = this.#run;
    const leader = this.#pick(leaders.length > 0 ? leaders : members);
    const member = this.#chance(50) ? this.#pick(members).id : (focus ?? leader.id);
    const peer = this.#pick(members.filter(({ id }) => id !== member)).id;
    switch (kind) {
      case 'propose':
        this.#play({ kind, member: leader.id, count: this.#pick([1, 1, 2, 4]) });
        return;
      case 'change': {
        const transition = this.#pick(['auto', 'auto', 'auto', 'joint', 'joint-explicit'] as const);
        const parts = Array.from({ length: this.#pick([1, 1, 1, 2, 3]) }, () => this.#changeFor(leader));
        this.#play({ kind, member: leader.id, change: parts.join(', '), transition });
        return;
      }
      case 'transfer':
        this.#play({ kind, member: leader.id, peer });
        return;
      case 'tick':
        this.#play({ kind, member, count: this.#pick([1, 1, 4, 8]) });
        return;
      case 'stall': {
        const isBulk = this.#chance(50);
        const channels = [channel(member, peer, isBulk), channel(member, peer, true), channel(peer, member, false)];
        this.#stalled.add(this.#pick([`write ${member}`, `apply ${member}`, ...channels]));
        return;
      }
      case 'isolate':
        for (const { id } of members) {
          for (const isBulk of [false, true])
            this.#stalled.add(channel(member, id, isBulk)).add(channel(id, member, isBulk));
        }
        return;
      case 'resume':
        for (const resource of this.#stalled) if (this.#chance(50)) this.#stalled.delete(resource);
        return;
      case 'depose':
        for (const { id } of members) this.#play({ kind: 'forget leader', member: id });
        this.#play({ kind: 'campaign', member: peer });
        return;
      case 'lose':
      case 'reorder': {
        if (cluster.wire.length === 0) return;
        const step = deliveryOf(this.#pick(cluster.wire));
        if (kind === 'lose') this.#play({ ...step, kind });
        else
          this.#play({
            ...step,
            kind: this.#pick(['deliver', 'repeat'] as const),
            position: this.#random.below(3),
          });
        return;
      }
      case 'disconnect':
      case 'fetch':
        this.#play({ kind, member, peer });
        return;
      case 'rest':
      case 'slow heartbeats':
      case 'busy links':
        this.#play({ kind, member, isOn: this.#chance(70) });
        return;
      default:
        this.#play({ kind, member });
    }
  }

  /** Returns a part of a membership change that alters the role of a random replica. */
  #changeFor({ raft: { configuration } }: Member): string {
    // Most changes keep the group at two or three voters, where the rules for offers and for pairs apply.
    const { members } = this.#run;
    const usual = members.filter(({ id }) => isVoter(configuration, id) === configuration.voters.length > 2);
    const { id } = this.#pick(usual.length > 0 && this.#chance(60) ? usual : members);
    if (this.#chance(3)) return this.#pick([`ban ${id}`, `ban ${id}, learner ${id}`]);
    if (isVoter(configuration, id)) return `${this.#pick(['learner', 'remove'])} ${id}`;
    const isMember = membersOf(configuration).includes(id);
    return `${this.#pick(['voter', 'voter', 'voter', 'voter', 'reader', isMember ? 'remove' : 'learner'])} ${id}`;
  }
}
