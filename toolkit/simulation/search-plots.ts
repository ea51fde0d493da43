/**
 * Scripted action sequences for `searchHarm`. Independent random actions rarely produce alternating leaders, or a vote
 * that is lost between two elections.
 */
import type { Random } from '../../src/core/random.ts';
import type { NodeId } from '../../src/core/types.ts';
import type { ClusterAction } from './cluster-actions.ts';
import { mutantNamed } from './mutants/all.ts';
import type { SimulatedCluster } from './simulated-cluster.ts';

/** The time that a starting process needs to connect to all others, in milliseconds. */
export const linkedMs = 450;
/** The time that a new member needs to be admitted and to catch up, in milliseconds. */
const admittedMs = 2500;
/** An upper bound on the duration of a disk write, in milliseconds. */
const diskMs = 50;

export function pick<Item>(random: Random, list: readonly Item[]): Item | undefined {
  return list[random.below(Math.max(1, list.length))];
}

class Plot {
  readonly #random: Random;
  readonly #cluster: SimulatedCluster;
  readonly #hopMs: number;
  #writes = 0;

  constructor(random: Random, cluster: SimulatedCluster) {
    this.#random = random;
    this.#cluster = cluster;
    this.#hopMs = cluster.setup.latencyMs[1] + diskMs;
  }

  #do(...actions: readonly ClusterAction[]): void {
    for (const action of actions) this.#cluster.act(action);
  }

  #wait(milliseconds: number): void {
    this.#cluster.passTo(this.#cluster.now + milliseconds);
  }

  #start(member: NodeId): void {
    if (this.#cluster.status(member) !== null) return;
    this.#do({ kind: 'start', member });
    this.#wait(linkedMs);
  }

  /** Makes `member` campaign, up to twice: its first attempt may be in a term that another member has won. */
  #elect(member: NodeId): void {
    for (let attempt = 0; attempt < 2 && this.#cluster.status(member)?.role !== 'leader'; attempt++) {
      this.#do({ kind: 'time-out', member });
      this.#wait(2 * this.#hopMs);
    }
  }

  #write(member: NodeId): void {
    this.#do({ kind: 'write', member, key: 'x', value: `${member.slice(1)}${++this.#writes}` });
  }

  /** Makes two members lead in turn, as in figure 8 of the Raft paper. Some of their entries reach no other member. */
  duel(one: NodeId, other: NodeId): void {
    for (const [turn, member] of [one, other, one, other].entries()) {
      this.#do({ kind: 'heal-all' });
      this.#start(member);
      this.#elect(member);
      const isAlone = this.#random.below(4) < (turn < 2 ? 3 : 1);
      if (isAlone) this.#do({ kind: 'part', side: [member] });
      if (isAlone || this.#random.below(2) === 0) this.#write(member);
      this.#wait(isAlone ? diskMs : 6 * this.#hopMs);
      this.#do({ kind: 'crash', member });
    }
  }

  /** Elects two rival leaders with the votes of `voter`, which crashes or receives stale messages in between. */
  rivals(one: NodeId, other: NodeId, voter: NodeId): void {
    this.#do({ kind: 'heal-all' });
    for (const member of [one, other, voter]) this.#start(member);
    this.#do({ kind: 'part', side: [other] });
    this.#elect(one);
    if (this.#random.below(3) === 0) this.#sendOldCopies(one);
    else this.#forget(voter, one);
    this.#do({ kind: 'heal-all' }, { kind: 'part', side: [one] });
    this.#elect(other);
    this.#write(other);
    this.#wait(3 * this.#hopMs);
    this.#do({ kind: 'heal-all' });
    this.#write(one);
    this.#do({ kind: 'read', member: one, key: 'x' });
    this.#wait(3 * this.#hopMs);
  }

  /**
   * Adds two voters and partitions off old voters that have missed the change, so that both configurations may elect a
   * leader (figure 10).
   */
  split(leader: NodeId, ...others: readonly NodeId[]): void {
    this.#do({ kind: 'heal-all' });
    this.#elect(leader);
    this.#write(leader);
    const before = this.#cluster.members;
    this.#do({ kind: 'add' }, { kind: 'add' });
    this.#wait(admittedMs);
    const [one, other] = this.#cluster.members.filter((member) => !before.includes(member));
    if (one === undefined || other === undefined) return;
    if (this.#random.below(2) === 0) this.#do({ kind: 'voters', voters: [leader, ...others, one, other] });
    else this.#do({ kind: 'promote', member: one }, { kind: 'promote', member: other });
    const voters = (): number => this.#cluster.status(leader)?.configuration.voters.length ?? 0;
    for (let i = 0; i < 4 * this.#hopMs && voters() < others.length + 3; i++) this.#wait(1);
    this.#do({ kind: 'part', side: others });
    const rivals = [others[0] ?? leader, one];
    this.#do(...rivals.map((member) => ({ kind: 'time-out', member }) as const));
    this.#wait(3 * this.#hopMs);
    for (const member of rivals) this.#write(member);
    this.#wait(4 * this.#hopMs);
  }

  /**
   * Crashes the voter, in half of the cases just after it receives an entry, and restarts it with the leader isolated.
   */
  #forget(voter: NodeId, leader: NodeId): void {
    const before = this.#cluster.status(voter)?.lastIndex ?? 0;
    if (this.#random.below(2) === 0) {
      this.#write(leader);
      for (let i = 0; i < this.#hopMs && this.#cluster.status(voter)?.lastIndex === before; i++) this.#wait(2);
    }
    const { setup } = this.#cluster;
    const losesDisk = setup.broken !== null && mutantNamed(setup.broken).forgetsIncarnation === true;
    this.#do({ kind: losesDisk ? 'wipe' : 'crash', member: voter });
    this.#wait(2 * this.#hopMs);
    this.#do({ kind: 'part', side: [leader] });
    this.#start(voter);
  }

  /** Delivers duplicates of old messages after newer messages. */
  #sendOldCopies(leader: NodeId): void {
    this.#write(leader);
    this.#wait(5);
    const { flights } = this.#cluster;
    this.#do(...flights.map((flight) => ({ kind: 'repeat', flight }) as const));
    const copies = this.#cluster.flights.filter((flight) => !flights.includes(flight));
    this.#do(...copies.map((flight) => ({ kind: 'delay', flight, ms: 4 * this.#hopMs }) as const));
    this.#write(leader);
    this.#wait(6 * this.#hopMs);
  }
}

export function playPlot(random: Random, cluster: SimulatedCluster): void {
  const rest = [...cluster.members];
  const [one, other, voter] = [0, 1, 2].map(() => rest.splice(random.below(rest.length), 1)[0]);
  if (one === undefined || other === undefined) return;
  const plot = new Plot(random, cluster);
  const isOfMembers = mutantNamed(cluster.setup.broken ?? '').breaks.startsWith('M');
  if (isOfMembers && cluster.members.length === 3 && voter !== undefined) plot.split(one, other, voter);
  else if (voter === undefined || random.below(2) === 0) plot.duel(one, other);
  else plot.rivals(one, other, voter);
}
