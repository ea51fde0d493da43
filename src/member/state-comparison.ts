/**
 * Compares the states of the replicas of a group (C7). Two builds with the same version of a machine may apply a
 * command in different ways, and nothing else would notice.
 *
 * Every replica computes digests at the same indexes, tells its own to its upstream, and is answered with that of the
 * group. The leader decides which one that is: its own, unless more voters agree on another. So of two members the one
 * that follows differs. A replica that is fed by another than the leader asks that one, which has asked before.
 *
 * When the group rests, the state is hashed as it is; while it is busy, at round indexes that lie further apart the
 * larger the state is. Members of earlier releases, and those without the application's code, tell nothing and answer
 * nothing: that is never a difference.
 *
 * A replica that differs does not count while it waits for the group's state. If no member supplies that, it counts
 * again: when the members with the other state have left, its own becomes that of the group, as it would by a reload.
 */
import type { Index, NodeId } from '../core/types.ts';
import { RaftError } from '../errors.ts';
import { sessionId } from '../machine/log-command.ts';
import type { ReplicatedMachine } from '../machine/replicated-machine.ts';
import type { DigestWork } from '../machine/state-digest.ts';
import type { GroupDigest, StateDigest } from '../transport/messages.ts';
import { type Applier, comparedEvery } from './applier.ts';
import type { Forwarding } from './forwarding.ts';
import type { PeerParts } from './peer-reports.ts';
import type { Snapshots } from './snapshots.ts';

/** Ticks without a new entry after which the group rests. */
const ticksUntilRest = 4;

/**
 * So much hashing takes 0.05 ms of the 50 that a tick has, so it is a thousandth of what a page may do, however large
 * the state is and however often the group comes to rest.
 */
const stepsInTick = 2048;

/** How many digests are remembered: the others may be some behind. */
const maxKnown = 8;

/** So many election timeouts the leader waits for the digests of the other voters: hidden pages are slow. */
const patience = 4;

/** Election timeouts for which a replica that differs waits for the group's state before it counts again. */
const supplyTimeouts = 6;

type Point = Pick<GroupDigest, 'index' | 'form' | 'digest'>;
type Told = Pick<StateDigest, 'index' | 'form' | 'digest'>;

export interface StateComparisonInit extends PeerParts {
  readonly machine: Pick<ReplicatedMachine<unknown, unknown, unknown>, 'digest'>;
  readonly applier: Pick<Applier<unknown, unknown, unknown>, 'outgrown' | 'diverged' | 'isStarting' | 'appliedIndex'>;
  readonly snapshots: Pick<Snapshots, 'copies'>;
  readonly forwarding: Pick<Forwarding<unknown>, 'receive'>;
  readonly electionTicks: number;
  /**
   * This replica's state is not that of the group.
   * @param isStored whether that may come from its store, and not from its code
   */
  readonly diverged: (error: RaftError, isStored: boolean) => void;
}

export class StateComparison {
  readonly #init: StateComparisonInit;
  #computing: { readonly index: Index; readonly form: number; readonly work: DigestWork } | null = null;
  /** The machine here has no digests. */
  #isMute = false;
  /** Our last digests, the newest last. */
  #own: Point[] = [];
  /** Those of the group. */
  readonly #ofGroup: Point[] = [];
  /** The last digest that each linked replica has told. */
  readonly #told: Map<NodeId, Told> = new Map();
  /** The link over which the newest digest was told. */
  #toldOver: object | null = null;
  #every = comparedEvery;
  #applied: Index = 0;
  #ticksAtRest = 0;
  /** What the leader is deciding on, and for how long it has waited for the other voters. */
  #deciding: { readonly index: Index; ticks: number } = { index: 0, ticks: 0 };
  /** The state here was that of the group in this run: from then on only the code can make a difference. */
  #hasAgreed = false;
  /** Replicas that have told another digest than the group's, with the link over which they did. */
  readonly #differing = new Map<NodeId, object | null>();
  /** How long this replica has waited for the group's state, and how often it has asked for a new comparison. */
  #waiting = { ticks: 0, retries: 0 };

  constructor(init: StateComparisonInit) {
    this.#init = init;
  }

  /** A digest is being computed. */
  get isBusy(): boolean {
    return this.#computing !== null;
  }

  /** Whether a linked replica is known to have another state than the group, and so is no source of snapshots. */
  differs(id: NodeId): boolean {
    const link = this.#init.peers.linkTo(id);
    return link !== null && this.#differing.get(id) === link;
  }

  /** Whether this replica's digest has no say in which state is that of the group. */
  get #abstains(): boolean {
    return this.#isMute || (this.#init.applier.diverged !== null && !this.#isUnsupplied);
  }

  get #isUnsupplied(): boolean {
    return this.#waiting.retries > 0 && this.#init.snapshots.copies?.isAwaited === true;
  }

  /** The machine has applied this index, and not the next one. */
  passed(index: Index): void {
    if (index % this.#every === 0) this.#begin(index);
  }

  tick(ticks: number): void {
    const { applier, peers } = this.#init;
    if (applier.outgrown === null) this.#awaitState(ticks);
    if (applier.outgrown !== null || applier.isStarting || peers.linked.length === 0) {
      this.#computing = null;
      return;
    }
    const { appliedIndex } = applier;
    this.#ticksAtRest = appliedIndex === this.#applied ? this.#ticksAtRest + ticks : 0;
    this.#applied = appliedIndex;
    if (this.#ticksAtRest >= ticksUntilRest) this.#begin(appliedIndex);
    this.#compute(ticks * stepsInTick);
    this.#deciding.ticks += ticks;
    this.#settle();
  }

  #awaitState(ticks: number): void {
    const { raft, peers, snapshots, electionTicks, diverged } = this.#init;
    if (snapshots.copies?.isAwaited !== true) return;
    const waiting = this.#waiting;
    waiting.ticks += ticks;
    if (waiting.ticks < supplyTimeouts * electionTicks) return;
    if (raft.role === 'leader' && raft.electsItself && peers.linked.length === 0) {
      snapshots.copies.abandon();
      return;
    }
    if (waiting.ticks < supplyTimeouts * electionTicks * 2 ** waiting.retries) return;
    if (waiting.retries++ === 0) {
      const problem = "this tab's state differs from the group's, and no connected member has supplied the group's";
      const remedy = 'open the group where it was last used; a server that leads it needs the current release';
      diverged(new RaftError('DIVERGED', `${problem}: ${remedy}`), true);
    }
    this.#advanceLog();
  }

  /**
   * Proposes an entry that every member ignores. An idle group needs a new index to compare states again, and for a
   * snapshot that can replace one taken here at the last index.
   */
  #advanceLog(): void {
    const { id: from, raft, transport, forwarding } = this.#init;
    const { upstream: to } = raft;
    if (to === null || raft.configuration.readers.includes(from)) return;
    const batch = { session: sessionId('compare', raft.commit), sequence: 1, known: 0, payloads: [new Uint8Array(0)] };
    const message = { kind: 'Propose', from, to, proposer: from, ...batch } as const;
    if (to === from) forwarding.receive(message);
    else transport.send(to, message, 'bulk');
  }

  #begin(index: Index): void {
    const { machine, peers } = this.#init;
    if (this.#computing !== null || index <= (this.#own.at(-1)?.index ?? 0) || peers.linked.length === 0) return;
    const begun = machine.digest();
    this.#isMute = begun === null;
    if (begun !== null) this.#computing = { index, ...begun };
  }

  #compute(steps: number): void {
    if (this.#computing === null) return;
    const { index, form, work } = this.#computing;
    const digest = work.advance(steps);
    if (digest === null) return;
    this.#computing = null;
    this.#toldOver = null;
    keep(this.#own, { index, form, digest });
    // One step for each command: so the busiest group, with 500 commands in a tick, is done before the next digest is
    // due.
    while (this.#every < work.steps) this.#every *= 2;
    while (this.#every > comparedEvery && this.#every >= 2 * work.steps) this.#every /= 2;
  }

  /** The machine was restored from a snapshot of another member: the digests before may be of another state. */
  restored(): void {
    this.#own = [];
    this.#computing = null;
    this.#hasAgreed = true;
    this.#waiting = { ticks: 0, retries: 0 };
  }

  /** Another replica tells its digest, and asks for that of the group. */
  asked({ from, index, form, digest }: StateDigest): void {
    this.#told.set(from, { index, form, digest });
    this.#settle();
  }

  /** Our upstream tells the digest of the group. */
  answered({ from, index, form, digest }: GroupDigest): void {
    if (from !== this.#init.raft.upstream) return;
    this.#decided({ index, form, digest });
    this.#settle();
  }

  #settle(): void {
    const { id: from, raft, transport, peers } = this.#init;
    if (raft.role === 'leader') this.#decide();
    else this.#ask();
    for (const id of this.#differing.keys()) if (!this.differs(id)) this.#differing.delete(id);
    for (const [to, { index, form, digest }] of this.#told) {
      const known = find(this.#ofGroup, index, form);
      if (known?.digest === digest) this.#differing.delete(to);
      else if (known !== undefined && digest !== null) this.#differing.set(to, peers.linkTo(to));
      if (known !== undefined) transport.send(to, { kind: 'GroupDigest', from, to, ...known }, 'control');
      if (known !== undefined || !peers.isHere(to)) this.#told.delete(to);
    }
  }

  /** A replica without a state passes on what it is asked. */
  get #newest(): Told | undefined {
    if (!this.#isMute) return this.#own.at(-1);
    const { readers } = this.#init.raft.configuration;
    const told = [...this.#told].filter(([id]) => !readers.includes(id)).map(([, point]) => point);
    return told.sort((one, other) => one.index - other.index).at(-1);
  }

  #ask(): void {
    const { id: from, raft, transport, peers } = this.#init;
    const point = this.#newest;
    const to = raft.upstream;
    if (point === undefined || to === null || find(this.#ofGroup, point.index, point.form) !== undefined) return;
    const link = peers.linkTo(to);
    if (link === null || link === this.#toldOver) return;
    const digest = this.#abstains ? null : point.digest;
    if (transport.send(to, { kind: 'StateDigest', from, to, ...point, digest }, 'control')) this.#toldOver = link;
  }

  /** The leader decides, once it knows what enough of the voters have. */
  #decide(): void {
    const { id, raft, peers, applier, electionTicks } = this.#init;
    const point = this.#newest;
    if (point === undefined || find(this.#ofGroup, point.index, point.form) !== undefined) return;
    const { index, form } = point;
    if (this.#deciding.index !== index) this.#deciding = { index, ticks: 0 };
    const supporters = new Map<number, NodeId[]>();
    const count = (voter: NodeId, digest: number): void => {
      supporters.set(digest, [...(supporters.get(digest) ?? []), voter]);
    };
    const own = this.#abstains ? null : point.digest;
    if (own !== null) count(id, own);
    let silent = 0;
    for (const voter of raft.configuration.voters) {
      if (voter === id || !peers.isHere(voter) || peers.isAlwaysOn(voter)) continue;
      const told = this.#told.get(voter);
      if (told?.index !== index || told.form !== form) silent++;
      else if (told.digest !== null) count(voter, told.digest);
    }
    // Of equally many the first counts: our own, or that of the first voter.
    const [most, second] = [...supporters].sort(([, one], [, other]) => other.length - one.length);
    if (most === undefined) return;
    const [digest, [first = id]] = most;
    const lead = most[1].length - (second?.[1].length ?? 0) - silent;
    const isCertain = digest === own ? lead >= 0 : lead > 0;
    if (!isCertain && this.#deciding.ticks < patience * electionTicks) return;
    this.#decided({ index, form, digest });
    // One that can show its state to its user is the better leader.
    if (applier.diverged !== null && first !== id) raft.transferLeadership(first);
  }

  #decided(point: Point): void {
    const { index, form, digest } = point;
    if (find(this.#ofGroup, index, form) === undefined) keep(this.#ofGroup, point);
    const own = find(this.#own, index, form);
    if (own?.digest === digest && this.#isUnsupplied) this.#init.snapshots.copies?.abandon();
    if (own === undefined || this.#init.applier.diverged !== null) return;
    const isStored = !this.#hasAgreed;
    this.#hasAgreed = true;
    if (own.digest === digest) return;
    const message = isStored
      ? `this tab's state diverged from the group's at entry ${index}: loading the group's state`
      : `this tab runs different code from the group: at entry ${index} its state diverged; reload the page`;
    this.#init.diverged(new RaftError('DIVERGED', message), isStored);
  }
}

function find(points: readonly Point[], index: Index, form: number): Point | undefined {
  return points.find((point) => point.index === index && point.form === form);
}

function keep(points: Point[], point: Point): void {
  points.push(point);
  if (points.length > maxKnown) points.shift();
}
