/**
 * Tracks what this member knows about its peers: which are connected, the machine version of their code, and their
 * latest status reports. Each member sends its own report when it changes. The leader uses the voters' versions to
 * decide which machine version the group may run.
 */
import type { Clock } from '../clock.ts';
import { isMember, isVoter, type MemberKind, memberKind, membersOf } from '../core/configuration.ts';
import { quorumIndex } from '../core/quorum.ts';
import type { Raft } from '../core/raft.ts';
import type { Configuration, NodeId } from '../core/types.ts';
import { haveSameHost } from '../ids.ts';
import { isLogOnly } from '../machine/log-command.ts';
import type { MemberReport, PageFacts, Report, VoterPolicy } from '../transport/messages.ts';
import { type Capability, supports, wireMinor } from '../transport/wire-minors.ts';
import { defaultVoterPolicy, withoutMinVoters } from './member-options.ts';
import {
  haveSameFields,
  isUrgent,
  isWithinPeriod,
  paceBetween,
  type ReportPace,
  reportPeriodMs,
} from './report-pace.ts';
import type { Storage } from '../storage/storage.ts';
import type { Transport } from '../transport/transport.ts';

/** What the local member knows about one member of the group. */
export interface PeerStatus {
  readonly id: NodeId;
  /** The member's kind, which determines whether it votes. */
  readonly kind: MemberKind;
  readonly isSelf: boolean;
  /** Whether a connection to the member is open. A frozen tab can still appear connected. */
  readonly connected: boolean;
  /**
   * The machine version of the member's code; 65,535 for a log-only member, such as a server. Null while disconnected,
   * since the member may reconnect with another version.
   */
  readonly machineVersion: number | null;
  /** The member's latest status report; null if none has been received. Learners send reports only to voters. */
  readonly report: MemberReport | null;
}

/** Clock skew up to this many milliseconds is not reported. */
const maxClockOffsetMs = 60_000;

/**
 * A shift of the wall clock against the monotonic clock by this many milliseconds means a clock change or system sleep.
 */
const clockStepMs = 1000;

/** A comparison of this member's wall clock with another's. */
interface ClockComparison {
  /** Milliseconds by which this member's clock is ahead. */
  readonly offsetMs: number;
  /**
   * Our wall clock minus our monotonic clock when the comparison was made. If that changes, the comparison is stale.
   */
  readonly ownBase: number;
}

interface LinkedPeer {
  /** The machine version that the peer announced when the link opened. */
  readonly machineVersion: number;
  /** The peer's minor version of the wire format. */
  readonly minor: number;
  readonly isGuest: boolean;
  /** The last report that we sent to the peer over this link; null if a new one must be sent. */
  lastReport: MemberReport | null;
  /** The period in which that report was sent. */
  reportedIn?: number;
  /**
   * A report that arrived before our configuration included the peer. It is retained because reports can overtake the
   * log, and are not resent while the group is idle.
   */
  earlyReport?: MemberReport;
  /**
   * The wall clock in the peer's last report minus our monotonic clock on receipt, in milliseconds. Absent until then.
   */
  clockBase?: number;
}

/** The page facts assumed for a member that has no page, or has not sent a report yet. */
export const visiblePage: PageFacts = { isHidden: false, isPhone: false };

export interface PeerReportsInit {
  readonly id: NodeId;
  readonly raft: Raft;
  /** The replicated machine. Its `version` is the one that the group runs; null before the first command. */
  readonly machine: { readonly version: number | null };
  /** The version of the machine in this member's code. */
  readonly machineVersion: number;
  /** The newest machine version in this code that has no access control; `anyVersion` if the machine never uses it. */
  readonly newestWithoutAccessControl: number;
  readonly clock: Pick<Clock, 'now' | 'wallTime'>;
  /**
   * Returns how many more voters can fail before the quorum is lost; null unless this member is a leader with a quorum.
   */
  readonly votersToSpare: () => number | null;
  /** Returns whether this member's page is hidden, and whether it runs on a phone. */
  readonly page: () => PageFacts;
  readonly storage: Pick<Storage, 'durability'>;
  /** The configured policy for promoting and demoting voters; null if the application chooses the voters. */
  readonly voterPolicy: VoterPolicy | null;
  readonly isGuest?: boolean | undefined;
  /** See `MemberInit.isOwner`. */
  readonly isOwner?: (() => boolean) | undefined;
}

/** The dependencies shared by all components that communicate with other members. */
export interface PeerDeps {
  /** The id of the local member. */
  readonly id: NodeId;
  readonly raft: Raft;
  readonly transport: Transport;
  readonly peers: PeerReports;
}

export class PeerReports {
  readonly #init: PeerReportsInit;
  readonly #linked: Map<NodeId, LinkedPeer> = new Map();
  /** The disconnected members that closed their link gracefully. */
  readonly #left: Set<NodeId> = new Set();
  readonly #reports: Map<NodeId, MemberReport> = new Map();
  readonly #clocks: Map<NodeId, ClockComparison> = new Map();
  /** The fields of a report are positional, and only servers read its policy, so it has no `minVoters`. */
  readonly #reportedPolicy: VoterPolicy | null;
  /** The policy that a log-only member last adopted from a peer. It stays in effect after that peer disconnects. */
  #adoptedPolicy: VoterPolicy | null = null;
  /** The configuration and the value of `changes` for which that policy was chosen. */
  #adoptedFor: { readonly configuration: Configuration; readonly changes: number } | null = null;
  /** The value of `#clockBase` at the last tick; null before the first. */
  #lastClockBase: number | null = null;
  /** The cached `majorityVersion`, with the inputs for which it was computed. */
  #majority: {
    readonly configuration: Configuration;
    readonly changes: number;
    readonly isAlone: boolean;
    readonly version: number;
  } | null = null;
  /** The newest machine version among the connected backends, and the value of `changes` at that time. */
  #newestBackend: { readonly changes: number; readonly version: number } | null = null;
  /** How far our wall clock is ahead of the peers' median, in milliseconds; null unless the skew exceeds one minute. */
  clockOffsetMs: number | null = null;
  /** Incremented whenever a link or a peer's report changes, so that `ChangeNotifier` can detect changes of `list`. */
  changes = 0;
  /** The number of links that have closed so far. */
  departures = 0;

  constructor(init: PeerReportsInit) {
    this.#init = init;
    this.#reportedPolicy = withoutMinVoters(init.voterPolicy);
  }

  /** Records that a link to `peer` has opened, or has replaced an earlier link. */
  connected(peer: NodeId, machineVersion: number, minor: number = wireMinor, isGuest = false): void {
    this.#linked.set(peer, { machineVersion, minor, isGuest, lastReport: null });
    this.#left.delete(peer);
    this.changes++;
  }

  /**
   * Records that the link to `peer` has closed.
   * @param hasLeft true if the peer closed the link gracefully, for example because its page closed
   */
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
      // See `hasLaterVoter`.
      if (this.#init.raft.isRemoved) this.changes++;
      return;
    }
    // Ignore readers' clocks: one read-only invite can bring in enough members to skew the median.
    if (!configuration.readers.includes(from))
      this.#clocks.set(from, { offsetMs: this.#init.clock.wallTime() - wallTime, ownBase: this.#clockBase });
    this.#reports.set(from, report);
    this.changes++;
  }

  /** Returns the latest report from the member `id`; null before the first. */
  reportOf(id: NodeId): MemberReport | null {
    const known = this.#reports.get(id);
    if (known !== undefined) return known;
    const early = this.#linked.get(id)?.earlyReport;
    return early !== undefined && isMember(this.#init.raft.configuration, id) ? early : null;
  }

  /**
   * For a member that has applied its own removal: whether a report proves that a later configuration is committed.
   * Only voters report to a removed member, so a sender that has applied the removal, and was no voter then, has been
   * promoted since. A quorum of the earlier voters stored that change, and with it the commit of the removal (M20).
   */
  get hasLaterVoter(): boolean {
    const { configuration } = this.#init.raft;
    return [...this.#linked].some(([id, { earlyReport }]) => {
      const report = this.#reports.get(id) ?? earlyReport;
      return !isVoter(configuration, id) && report !== undefined && report.applied >= configuration.version;
    });
  }

  /** Returns whether `id` is a connected member that has not yet sent a report over its current link. */
  isAwaitingReportOf(id: NodeId): boolean {
    const linked = this.#linked.get(id);
    return linked !== undefined && linked.clockBase === undefined && isMember(this.#init.raft.configuration, id);
  }

  /**
   * The current wall-clock time of this member and, estimated from their reports, of connected peers, in milliseconds.
   */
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
    const { isHidden, isPhone } = page();
    const hasOlderPeers = this.#hasOlderPeers || undefined;
    return {
      role: raft.role,
      term: raft.term,
      leader: raft.contact?.leader ?? null,
      commit: raft.commit,
      applied: raft.appliedIndex,
      lastIndex: raft.lastIndex,
      savedCommit: raft.durableCommit,
      lastTerm: raft.lastTerm,
      versionLimit: this.versionLimit,
      votersToSpare: votersToSpare(),
      isHidden,
      isPhone,
      isInMemory: storage.durability === 'memory' || undefined,
      voterPolicy: hasOlderPeers ? this.#reportedPolicy : this.#ownVoterPolicy,
      hasOlderPeers,
    };
  }

  get #hasOlderPeers(): boolean {
    for (const peer of this.#linked.values()) if (!supports(peer, 'slowHeartbeats')) return true;
    return false;
  }

  /** Whether all connected replicas, and those connected to them, support slow heartbeats (E22). */
  get supportSlowHeartbeats(): boolean {
    for (const id of this.#linked.keys()) if (this.reportOf(id)?.hasOlderPeers === true) return false;
    return !this.#hasOlderPeers;
  }

  get #ownVoterPolicy(): VoterPolicy | null | undefined {
    const { id, voterPolicy } = this.#init;
    return this.isAlwaysOn(id) || voterPolicy === defaultVoterPolicy ? undefined : this.#reportedPolicy;
  }

  /**
   * The policy by which this member chooses voters as the leader; null if it leaves the voters unchanged. A log-only
   * member has no application to configure it. It adopts the policy of the connected peer with the newest machine
   * version, and has none until a peer that runs the application has sent a report.
   */
  get voterPolicy(): VoterPolicy | null {
    const { id, voterPolicy } = this.#init;
    if (!this.isAlwaysOn(id)) return voterPolicy;
    const { configuration } = this.#init.raft;
    if (this.#adoptedFor?.changes === this.changes && this.#adoptedFor.configuration === configuration)
      return this.#adoptedPolicy;
    this.#adoptedFor = { changes: this.changes, configuration };
    const applications = [...this.#linked].filter(([peer]) => !this.isAlwaysOn(peer) && this.reportOf(peer) !== null);
    const [first] = applications.sort(
      ([one, { machineVersion }], [other, { machineVersion: otherVersion }]) =>
        otherVersion - machineVersion || (one < other ? -1 : 1),
    );
    if (first === undefined) return this.#adoptedPolicy;
    const theirs = this.reportOf(first[0])?.voterPolicy;
    return (this.#adoptedPolicy = theirs === undefined ? defaultVoterPolicy : theirs);
  }

  /** Whether this member's page is hidden. Always false outside browsers. */
  get isHidden(): boolean {
    return this.#init.page().isHidden;
  }

  /**
   * The highest machine version that this member would allow as the leader: the highest of `majorityVersion`, the
   * group's current version and that of an owning backend. 0 if there is none.
   */
  get versionLimit(): number {
    const { machine } = this.#init;
    return Math.max(this.majorityVersion, machine.version ?? 0, this.#ownersVersion);
  }

  /**
   * The newest machine version of this server's backend, if that owns the group; otherwise 0 (U4). The voters' versions
   * do not matter then: a halted voter still votes and stores the log, and the server can lead under any version.
   */
  get #ownersVersion(): number {
    if (this.#init.isOwner?.() !== true) return 0;
    const { changes } = this;
    if (this.#newestBackend?.changes !== changes) {
      const versions = this.#backends.map((id) => this.machineVersionOf(id) ?? 0);
      this.#newestBackend = { changes, version: Math.max(0, ...versions) };
    }
    return this.#newestBackend.version;
  }

  /** The connected replicas of this server's backend. They have no vote, but run the machine without a page. */
  get #backends(): readonly NodeId[] {
    const { id: self } = this.#init;
    return this.isAlwaysOn(self) ? this.linked.filter((id) => haveSameHost(id, self) && !this.isAlwaysOn(id)) : [];
  }

  /** Returns whether `id` is connected with an older machine version than the group runs, and therefore halts. */
  isOutdated(id: NodeId): boolean {
    return (this.machineVersionOf(id) ?? Infinity) < (this.#init.machine.version ?? 0);
  }

  /** The `versionLimit` that the leader last reported; 0 without a leader, or before its first report. */
  get leadersVersionLimit(): number {
    return this.#leaderReport()?.versionLimit ?? 0;
  }

  /** Whether this member is connected to the leader, but has not received a report from it yet. */
  get isAwaitingLeader(): boolean {
    const { leader } = this.#init.raft;
    return leader !== null && this.linkTo(leader) !== null && this.#leaderReport() === null;
  }

  /** How many more voters can fail before the quorum is lost, as reported by the leader; null if unknown. */
  get votersToSpare(): number | null {
    const report = this.#leaderReport();
    // A membership change arrives up to a tick before the report that accounts for it.
    return report === null || report.applied < this.#init.raft.configuration.version ? null : report.votersToSpare;
  }

  /** Returns the values that the leader reports; null without a leader, or before its first report. */
  #leaderReport(): Pick<MemberReport, 'applied' | 'versionLimit' | 'votersToSpare'> | null {
    const { id, raft, votersToSpare } = this.#init;
    const { leader } = raft;
    if (leader === null) return null;
    if (leader !== id) return this.reportOf(leader);
    return { applied: raft.appliedIndex, versionLimit: this.versionLimit, votersToSpare: votersToSpare() };
  }

  get #clockBase(): number {
    const { clock } = this.#init;
    return clock.wallTime() - clock.now();
  }

  /** Updates `clockOffsetMs` by comparing this member's wall clock with the clocks in the peers' latest reports. */
  tick(): void {
    const ownBase = this.#clockBase;
    // If our wall clock jumped, send every peer a new report.
    if (Math.abs(ownBase - (this.#lastClockBase ?? ownBase)) >= clockStepMs) {
      for (const linked of this.#linked.values()) linked.lastReport = null;
    }
    this.#lastClockBase = ownBase;
    const offsets = [...this.#clocks]
      .filter(([id, clock]) => this.#linked.has(id) && Math.abs(clock.ownBase - ownBase) < clockStepMs)
      .map(([, { offsetMs }]) => offsetMs);
    const offset = Math.round(medianNearZero(offsets));
    this.clockOffsetMs = Math.abs(offset) > maxClockOffsetMs ? offset : null;
  }

  /**
   * Sends this member's report to the connected peers whose copy is outdated. Voters report to all members, and to
   * removed members, which shut down once their removal is durable. Learners report only to voters, to avoid quadratic
   * traffic. New indexes wait as long as `paceWith` allows.
   * @param which `first` skips the peers that have a report of this term and configuration; `last` lets nothing wait
   */
  sendReport(transport: Transport, which: 'first' | 'due' | 'last' = 'due'): void {
    const { id: from, clock, raft } = this.#init;
    const { configuration } = raft;
    if (!isMember(configuration, from)) return;
    // A report in the period of a slow heartbeat shares its frame.
    const period = raft.slowPeriod ?? Math.floor(clock.now() / reportPeriodMs);
    let report: MemberReport | undefined;
    const isVoting = isVoter(configuration, from);
    const needsIt = (to: NodeId): boolean =>
      isVoter(configuration, to) ||
      (isVoting && (configuration.learners.includes(to) || configuration.removed.includes(to)));
    for (const [to, linked] of this.#linked) {
      const last = linked.lastReport;
      const applied = Math.min(raft.appliedIndex, configuration.version);
      if ((which === 'first' && last?.term === raft.term && last.applied >= applied) || !needsIt(to)) continue;
      report ??= this.ownReport;
      if (last !== null && haveSameFields(report, last)) continue;
      const pace = this.paceWith(to);
      if (which === 'last' && pace === 'every-change') continue;
      const mayWait = last !== null && which !== 'last' && isWithinPeriod(pace, period - (linked.reportedIn ?? 0));
      if (mayWait && !isUrgent(report, last, pace, configuration.version)) continue;
      linked.reportedIn = period;
      const wallTime = Math.max(0, Math.floor(clock.wallTime()));
      if (transport.send(to, { kind: 'Report', from, to, ...report, wallTime }, 'control')) linked.lastReport = report;
    }
  }

  /** Returns how soon this member and `peer` learn of each other's indexes. */
  paceWith(peer: NodeId): ReportPace {
    const { id, raft } = this.#init;
    const isEarlierRelease = !this.supports(peer, 'pacedReports');
    return isEarlierRelease && raft.slowPeriod === null ? 'every-change' : paceBetween(raft, id, peer);
  }

  /** Whether a connected replica runs a release before 0.5, which expects the commit index to be stored soon. */
  get hasUnpacedPeers(): boolean {
    for (const peer of this.#linked.values()) if (!supports(peer, 'pacedReports')) return true;
    return false;
  }

  /** Whether the pages of all connected peers are hidden. A page that has not sent a report counts as visible. */
  get areAllHidden(): boolean {
    for (const id of this.#linked.keys()) {
      if (!this.isAlwaysOn(id) && this.reportOf(id)?.isHidden !== true) return false;
    }
    return true;
  }

  /** The ids of all connected replicas, including those outside the configuration. */
  get linked(): readonly NodeId[] {
    return [...this.#linked.keys()];
  }

  /** Returns a token for the current link to `id`, which changes with each reconnection; null if disconnected. */
  linkTo(id: NodeId): object | null {
    return this.#linked.get(id) ?? null;
  }

  /** Returns whether `id` is this member or is connected to it. */
  isConnected(id: NodeId): boolean {
    return id === this.#init.id || this.#linked.has(id);
  }

  /** Returns whether `id` is an always-on, log-only member, such as a server. False for a disconnected peer. */
  isAlwaysOn(id: NodeId): boolean {
    return isLogOnly(this.machineVersionOf(id));
  }

  /** Returns whether `id` has declared itself a guest (V15). False for a disconnected peer. */
  isGuest(id: NodeId): boolean {
    return (id === this.#init.id ? this.#init : this.#linked.get(id))?.isGuest === true;
  }

  /** Returns whether `id` has no persistent storage. False for a peer that has not sent a report. */
  isInMemory(id: NodeId): boolean {
    const { id: own, storage } = this.#init;
    return id === own ? storage.durability === 'memory' : this.reportOf(id)?.isInMemory === true;
  }

  /** Returns whether `id` is connected and its release has `capability`. */
  supports(id: NodeId, capability: Capability): boolean {
    const peer = this.#linked.get(id);
    return peer !== undefined && supports(peer, capability);
  }

  /** Returns whether `id` is connected and its release lacks `capability`. Like `supports`, false if it is offline. */
  lacks(id: NodeId, capability: Capability): boolean {
    const peer = this.#linked.get(id);
    return peer !== undefined && !supports(peer, capability);
  }

  /**
   * Returns whether a member has closed its link gracefully, and no other tab of its browser is connected that could
   * take it over.
   */
  hasLeft(id: NodeId): boolean {
    return this.#left.has(id) && !this.linked.some((peer) => haveSameHost(peer, id));
  }

  /** Returns the machine version of a replica's code; null if the replica is disconnected. */
  machineVersionOf(id: NodeId): number | null {
    return id === this.#init.id ? this.#init.machineVersion : (this.#linked.get(id)?.machineVersion ?? null);
  }

  /**
   * The newest machine version that a majority of the voters supports (both majorities in a joint configuration); 0 if
   * no majority is connected. A disconnected voter supports no version. A log-only voter supports any version that
   * another voter or its backend has. If its release predates access control, it supports only versions without `may`,
   * because those never enable access control (P15). If only log-only members vote, they support the versions of the
   * connected learners with write access.
   *
   * A server that may lead two voters alone (W6) does not count the other voter while that is disconnected. It does not
   * need that voter, and cannot demote it until a page has reported a `voterPolicy`, so its backend would be blocked.
   */
  get majorityVersion(): number {
    const { id, raft } = this.#init;
    const { configuration } = raft;
    const { changes } = this;
    const isAlone = this.isAlwaysOn(id) && raft.electsItself;
    let known = this.#majority;
    if (known?.configuration !== configuration || known.changes !== changes || known.isAlone !== isAlone) {
      const voters = configuration.voters.filter((voter) => !isAlone || this.isConnected(voter));
      const version = this.#computeMajorityVersion({ ...configuration, voters });
      known = this.#majority = { configuration, changes, isAlone, version };
    }
    return known.version;
  }

  #computeMajorityVersion(configuration: Configuration): number {
    if (configuration.voters.length === 0) return 0;
    const versionOf = (id: NodeId): number => {
      const predatesAccessControl = this.isAlwaysOn(id) && this.lacks(id, 'accessControl');
      return predatesAccessControl ? this.#init.newestWithoutAccessControl : (this.machineVersionOf(id) ?? 0);
    };
    const { voters, outgoing, learners, readers } = configuration;
    const deciding = [...voters, ...outgoing, ...this.#backends];
    // Under some voter policies, no page ever votes (V8).
    if (deciding.every((id) => this.isAlwaysOn(id))) deciding.push(...learners.filter((id) => !readers.includes(id)));
    const versions = deciding.map(versionOf).filter((version) => !isLogOnly(version));
    return Math.min(Math.max(0, ...versions), quorumIndex(configuration, versionOf));
  }

  /** Returns the status of every member, sorted by id. Depends only on the configuration, `changes` and `ownReport`. */
  list(): PeerStatus[] {
    const configuration = this.#init.raft.configuration;
    return membersOf(configuration).map((id) => {
      const kind = memberKind(configuration, id) ?? 'voter';
      const isSelf = id === this.#init.id;
      const machineVersion = this.machineVersionOf(id);
      const report = isSelf ? this.ownReport : this.reportOf(id);
      return { id, kind, isSelf, connected: this.isConnected(id), machineVersion, report };
    });
  }
}

/**
 * Returns the median. Of two middle values it picks the one nearer to 0, so that one peer's wrong clock does not make a
 * correct clock appear skewed.
 */
function medianNearZero(values: readonly number[]): number {
  const sorted = [...values].sort((a, b) => a - b);
  const low = sorted[Math.ceil(sorted.length / 2) - 1] ?? 0;
  const high = sorted[Math.floor(sorted.length / 2)] ?? 0;
  return Math.abs(low) < Math.abs(high) ? low : high;
}
