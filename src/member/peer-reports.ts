/**
 * What the members of a group know of each other: who is linked, the version of the machine in their code, and their
 * last reports. Each sends its own when that has changed. By the voters' versions a leader decides which may run.
 */
import type { Clock } from '../clock.ts';
import { isMember, isVoter, type MemberKind, memberKind, membersOf } from '../core/configuration.ts';
import { quorumIndex } from '../core/quorum.ts';
import type { Raft } from '../core/raft.ts';
import type { NodeId } from '../core/types.ts';
import { areOfOneHost } from '../ids.ts';
import { anyVersion } from '../machine/log-command.ts';
import type { MemberReport, PageFacts, Report, VoterPolicy } from '../transport/messages.ts';
import { defaultVoterPolicy } from './member-options.ts';
import type { Storage } from '../storage/storage.ts';
import { minorWithPeople, type Transport } from '../transport/transport.ts';

/** What the local member knows about one member of the group. */
export interface PeerStatus {
  readonly id: NodeId;
  /** The member's kind, which determines whether it votes. */
  readonly kind: MemberKind;
  readonly isSelf: boolean;
  /** Whether a connection to the member is open. A frozen tab can still appear connected. */
  readonly connected: boolean;
  /** The machine version of the member's code; null while disconnected, since it may reconnect with another version. */
  readonly machineVersion: number | null;
  /** The latest status report received from the member; null before the first. */
  readonly report: MemberReport | null;
}

/** Differences between wall clocks up to this are ignored, in milliseconds. */
const maxClockOffsetMs = 60_000;

/** Milliseconds against the monotonic clock: beyond that the wall clock was set, or the computer slept. */
const clockStepMs = 1000;

/** Leaders with an earlier minor version of the wire format have no `VersionGuard`. */
const minorWithVersionGuard = 4;

/** A comparison of this member's wall clock with another's. */
interface ClockComparison {
  /** Milliseconds by which this member's clock is ahead. */
  readonly offsetMs: number;
  /** Our wall clock minus our monotonic clock at that moment. When that changes, the comparison is void. */
  readonly ownBase: number;
}

interface LinkedPeer {
  /** The version that the member's host told when the link was opened. */
  readonly machineVersion: number;
  /** The minor version of the wire format that it speaks. */
  readonly minor: number;
  /** The last report of this member that was sent over the link; null before the first. */
  lastReport: MemberReport | null;
  /**
   * Its report from before this member knew it as one. Reports overtake the log, which a newcomer has not yet, and none
   * comes again while the group rests.
   */
  earlyReport?: MemberReport;
  /** The wall clock in its last report, minus our monotonic clock at that moment. */
  clockBase?: number;
}

/** What counts for a member without a page, or before its first report. */
export const visiblePage: PageFacts = { isHidden: false, isPhone: false };

export interface PeersInit {
  readonly id: NodeId;
  readonly raft: Raft;
  /** `version` is the one that the group runs. */
  readonly machine: { readonly version: number | null };
  /** The version of the machine in this member's code. */
  readonly machineVersion: number;
  /** The newest version in it whose groups have no people; `anyVersion` when no version has any. */
  readonly withoutPeople: number;
  readonly clock: Pick<Clock, 'now' | 'wallTime'>;
  /** See `MemberReport`. */
  readonly votersToSpare: () => number | null;
  /** What is known of our own page. */
  readonly page: () => PageFacts;
  readonly storage: Pick<Storage, 'durability'>;
  /** Null when the application decides who votes. */
  readonly voterPolicy: VoterPolicy | null;
}

/** What the parts of a member have that deal with others. */
export interface PeerParts {
  /** This member. */
  readonly id: NodeId;
  readonly raft: Raft;
  readonly transport: Transport;
  readonly peers: Peers;
}

export class Peers {
  readonly #init: PeersInit;
  readonly #linked: Map<NodeId, LinkedPeer> = new Map();
  /** Members that closed their last link themselves. */
  readonly #left: Set<NodeId> = new Set();
  readonly #reports: Map<NodeId, MemberReport> = new Map();
  readonly #clocks: Map<NodeId, ClockComparison> = new Map();
  /** What `voterPolicy` said when the application's code was last here. */
  #followedPolicy: VoterPolicy | null = null;
  /** `#clockBase` at the last tick. */
  #lastClockBase: number | null = null;
  /** See `MemberStatus`. */
  clockOffsetMs: number | null = null;
  /** Counts changes, so that the driver notices them. */
  changes = 0;
  /** Counts the links that were closed. */
  departures = 0;

  constructor(init: PeersInit) {
    this.#init = init;
  }

  /** A link to a member has opened, or replaced an earlier one. */
  connected(peer: NodeId, machineVersion: number, minor: number = minorWithVersionGuard): void {
    this.#linked.set(peer, { machineVersion, minor, lastReport: null });
    this.#left.delete(peer);
    this.changes++;
  }

  /** @param hasLeft whether the other end closed the link: its page is gone */
  disconnected(peer: NodeId, hasLeft: boolean): void {
    this.#linked.delete(peer);
    if (hasLeft) this.#left.add(peer);
    this.changes++;
    this.departures++;
  }

  receive({ kind: _kind, from, to: _to, wallTime, ...report }: Report): void {
    const configuration = this.#init.raft.configuration;
    const linked = this.#linked.get(from);
    if (linked !== undefined) linked.clockBase = wallTime - this.#init.clock.now();
    if (!isMember(configuration, from)) {
      if (linked !== undefined) linked.earlyReport = report;
      return;
    }
    // One read-only invite can bring many members, who could make every clock look wrong: readers do not count.
    if (!configuration.readers.includes(from))
      this.#clocks.set(from, { offsetMs: this.#init.clock.wallTime() - wallTime, ownBase: this.#clockBase });
    this.#reports.set(from, report);
    this.changes++;
  }

  /** The member's last report; null before the first. */
  reportOf(id: NodeId): MemberReport | null {
    const known = this.#reports.get(id);
    if (known !== undefined) return known;
    const early = this.#linked.get(id)?.earlyReport;
    return early !== undefined && isMember(this.#init.raft.configuration, id) ? early : null;
  }

  /** Whether a linked member has not yet sent a report over its present link. */
  isAwaitingReportOf(id: NodeId): boolean {
    const linked = this.#linked.get(id);
    return linked !== undefined && linked.clockBase === undefined && isMember(this.#init.raft.configuration, id);
  }

  /** The present wall clock of this member, and of each linked one as estimated from its last report. */
  get clocks(): ReadonlyMap<NodeId, number> {
    const { id, clock } = this.#init;
    const clocks = new Map([[id, clock.wallTime()]]);
    for (const [peer, { clockBase }] of this.#linked) {
      if (clockBase !== undefined) clocks.set(peer, clockBase + clock.now());
    }
    return clocks;
  }

  get ownReport(): MemberReport {
    const { raft, votersToSpare, page, storage } = this.#init;
    const {
      role,
      term,
      contact,
      commit,
      appliedIndex: applied,
      lastIndex,
      durableCommit: savedCommit,
      lastTerm,
    } = raft;
    const leader = contact?.leader ?? null;
    const replica = { role, term, leader, commit, applied, lastIndex, savedCommit, lastTerm };
    const isInMemory = storage.durability === 'memory' || undefined;
    const report = { versionLimit: this.versionLimit, votersToSpare: votersToSpare(), ...page(), isInMemory };
    return { ...replica, ...report, voterPolicy: this.#ownVoterPolicy };
  }

  get #ownVoterPolicy(): VoterPolicy | null | undefined {
    const { id, voterPolicy } = this.#init;
    return this.isAlwaysOn(id) || voterPolicy === defaultVoterPolicy ? undefined : voterPolicy;
  }

  /**
   * By what this member gives votes when it leads: its application's wish. A process without that code follows the
   * newest code that it has heard of, and changes no votes before.
   */
  get voterPolicy(): VoterPolicy | null {
    const { id, voterPolicy } = this.#init;
    if (!this.isAlwaysOn(id)) return voterPolicy;
    const applications = [...this.#linked].filter(([peer]) => !this.isAlwaysOn(peer) && this.reportOf(peer) !== null);
    const [first] = applications.sort(
      ([one, { machineVersion }], [other, { machineVersion: otherVersion }]) =>
        otherVersion - machineVersion || (one < other ? -1 : 1),
    );
    if (first === undefined) return this.#followedPolicy;
    const theirs = this.reportOf(first[0])?.voterPolicy;
    return (this.#followedPolicy = theirs === undefined ? defaultVoterPolicy : theirs);
  }

  /** Whether our own page is hidden. A process without one may be waited for at any moment. */
  get isHidden(): boolean {
    return this.#init.page().isHidden;
  }

  /** The newest version of the machine that the group might run if this member led; 0 without a majority. */
  get versionLimit(): number {
    const { machine } = this.#init;
    return Math.max(this.majorityVersion, machine.version ?? 0);
  }

  /** The version limit of the leader, as it last reported; 0 without a leader. */
  get leadersVersionLimit(): number {
    return this.#ofLeader()?.versionLimit ?? 0;
  }

  /** Whether this member is linked to the leader, and has had no report of it. */
  get isAwaitingLeader(): boolean {
    const { leader } = this.#init.raft;
    return leader !== null && this.linkTo(leader) !== null && this.#ofLeader() === null;
  }

  /** See `MemberStatus`. */
  get votersToSpare(): number | null {
    return this.#ofLeader()?.votersToSpare ?? null;
  }

  /** Null without a leader, and before its first report. */
  #ofLeader(): Pick<MemberReport, 'versionLimit' | 'votersToSpare'> | null {
    const { id, raft, votersToSpare } = this.#init;
    const { leader } = raft;
    if (leader === null) return null;
    if (leader !== id) return this.reportOf(leader);
    return { versionLimit: this.versionLimit, votersToSpare: votersToSpare() };
  }

  get #clockBase(): number {
    const { clock } = this.#init;
    return clock.wallTime() - clock.now();
  }

  /** Compares this member's wall clock with those in the others' last reports. */
  tick(): void {
    const ownBase = this.#clockBase;
    // After our wall clock was set, the others need a new report.
    if (Math.abs(ownBase - (this.#lastClockBase ?? ownBase)) >= clockStepMs) {
      for (const linked of this.#linked.values()) linked.lastReport = null;
    }
    this.#lastClockBase = ownBase;
    const offsets = [...this.#clocks]
      .filter(([id, clock]) => this.#linked.has(id) && Math.abs(clock.ownBase - ownBase) < clockStepMs)
      .map(([, { offsetMs }]) => offsetMs);
    const offset = Math.round(medianNearZero(offsets));
    const shown = Math.abs(offset) > maxClockOffsetMs ? offset : null;
    if (shown !== this.clockOffsetMs) this.changes++;
    this.clockOffsetMs = shown;
  }

  /**
   * Sends this member's report to the linked members that need it and do not have it. Voters report to all members, and
   * to removed ones, which end when the others know; learners to voters only, or their number would count squared.
   */
  sendReport(transport: Transport): void {
    const { id: from, clock, raft } = this.#init;
    const { configuration } = raft;
    if (!isMember(configuration, from)) return;
    const report = this.ownReport;
    const isVoting = isVoter(configuration, from);
    const needsIt = (to: NodeId): boolean =>
      isVoter(configuration, to) ||
      (isVoting && (configuration.learners.includes(to) || configuration.removed.includes(to)));
    for (const [to, linked] of this.#linked) {
      if (!needsIt(to) || (linked.lastReport !== null && isSame(report, linked.lastReport))) continue;
      const wallTime = Math.max(0, Math.floor(clock.wallTime()));
      if (transport.send(to, { kind: 'Report', from, to, ...report, wallTime }, 'control')) linked.lastReport = report;
    }
  }

  /** Whether no linked page is visible, as far as this member knows: one that has not reported may be. */
  get areAllHidden(): boolean {
    for (const id of this.#linked.keys()) {
      if (!this.isAlwaysOn(id) && this.reportOf(id)?.isHidden !== true) return false;
    }
    return true;
  }

  /** The replicas that are linked to this one, members or not. */
  get linked(): readonly NodeId[] {
    return [...this.#linked.keys()];
  }

  /** Stands for the present link to a replica: another object after each reconnection. */
  linkTo(id: NodeId): object | null {
    return this.#linked.get(id) ?? null;
  }

  /** Whether a member is this one, or linked to it. */
  isHere(id: NodeId): boolean {
    return id === this.#init.id || this.#linked.has(id);
  }

  /** Whether a member runs without the application's code, in a process that is always there. */
  isAlwaysOn(id: NodeId): boolean {
    return this.machineVersionOf(id) === anyVersion;
  }

  /** Whether a linked member understands `RunJobs`. */
  knowsJobs(id: NodeId): boolean {
    return (this.#linked.get(id)?.minor ?? 0) > 0;
  }

  /**
   * Whether a member that is not linked has closed its last link itself, and no other tab of its browser is here, which
   * would go on as that member in a moment.
   */
  hasLeft(id: NodeId): boolean {
    return this.#left.has(id) && !this.linked.some((peer) => areOfOneHost(peer, id));
  }

  /**
   * A voter that should lead during an upgrade to `version`, because the leader is a page of an earlier release. Null
   * if the leader is fit for it, or no other voter is.
   */
  leaderForUpgrade(version: number): NodeId | null {
    const { leader, configuration } = this.#init.raft;
    const hasGuard = (id: NodeId): boolean =>
      (this.#linked.get(id)?.minor ?? minorWithVersionGuard) >= minorWithVersionGuard;
    if (leader === null || hasGuard(leader) || this.isAlwaysOn(leader)) return null;
    return configuration.voters.find((id) => hasGuard(id) && (this.machineVersionOf(id) ?? 0) >= version) ?? null;
  }

  /** The version of the machine in a replica's code; null without a link. */
  machineVersionOf(id: NodeId): number | null {
    return id === this.#init.id ? this.#init.machineVersion : (this.#linked.get(id)?.machineVersion ?? null);
  }

  /**
   * The newest version of the machine that a majority of the voters has, of both halves while joint; 0 without a
   * majority. A voter that is not linked counts as having none. One without the application's code can follow every
   * version, but there must be another that has it. Does it know nothing of people, it can follow only those without
   * `may` (P15).
   */
  get majorityVersion(): number {
    const configuration = this.#init.raft.configuration;
    if (configuration.voters.length === 0) return 0;
    const versionOf = (id: NodeId): number => {
      const isFromBefore = this.isAlwaysOn(id) && (this.#linked.get(id)?.minor ?? minorWithPeople) < minorWithPeople;
      return isFromBefore ? this.#init.withoutPeople : (this.machineVersionOf(id) ?? 0);
    };
    const { voters, outgoing } = configuration;
    const versions = [...voters, ...outgoing].map(versionOf).filter((version) => version !== anyVersion);
    return Math.min(Math.max(0, ...versions), quorumIndex(configuration, versionOf));
  }

  /** All members, in ascending order of ids. */
  list(): PeerStatus[] {
    const configuration = this.#init.raft.configuration;
    return membersOf(configuration).map((id) => {
      const kind = memberKind(configuration, id) ?? 'voter';
      const isSelf = id === this.#init.id;
      const machineVersion = this.machineVersionOf(id);
      const report = isSelf ? this.ownReport : this.reportOf(id);
      return { id, kind, isSelf, connected: this.isHere(id), machineVersion, report };
    });
  }
}

/** The median; of two in the middle the one nearer to 0, so that one wrong clock makes no right one look wrong. */
function medianNearZero(values: readonly number[]): number {
  const sorted = [...values].sort((a, b) => a - b);
  const [low = 0, high = 0] = [sorted[Math.ceil(sorted.length / 2) - 1], sorted[Math.floor(sorted.length / 2)]];
  return Math.abs(low) < Math.abs(high) ? low : high;
}

function isSame(one: MemberReport, other: MemberReport): boolean {
  const names = Object.keys(one) as (keyof MemberReport)[];
  return names.every((name) => one[name] === other[name]);
}
