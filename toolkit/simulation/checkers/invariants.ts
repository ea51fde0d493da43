/**
 * The Raft safety invariants (listed in docs/internals/simulation.md), checked at every transition of every member. The
 * checker sees all members and disks at once, and is written from the definitions, not from the core's code.
 */
import { decodeConfiguration, isOnlyVoter, isVoter, membersOf } from '../../../src/core/configuration.ts';
import type { Raft } from '../../../src/core/raft.ts';
import { isPair } from '../../../src/core/two-voters.ts';
import { isQuorum } from '../../../src/core/quorum.ts';
import type { TraceEvent } from '../../../src/core/trace.ts';
import type { AppendEntriesResponse, Configuration, Entry, Index, NodeId, Term } from '../../../src/core/types.ts';
import type { Batch } from '../../../src/storage/storage.ts';
import type { MemberMessage } from '../../../src/transport/messages.ts';
import type { MemberRun } from '../cluster/member-run.ts';
import type { DiskView } from '../../world/sim-disk.ts';
import { exclusionFault, quorumsMeet } from './configuration-checker.ts';
import { EarlyCommitChecker } from './early-commits.ts';
import type { Fail } from './violation.ts';

interface KnownEntry {
  readonly term: Term;
  /** The term of the preceding entry; null until it has been observed. */
  prevTerm: Term | null;
  readonly hash: number;
}

export class Invariants {
  readonly #fail: Fail;
  readonly #diskOf: (id: NodeId) => DiskView | null;
  readonly #leaders: Map<Term, NodeId> = new Map();
  /** The member instance that was leader in each term. */
  readonly #leading: Map<Term, MemberRun> = new Map();
  /** The candidate that each member voted for in each term, keyed by `member term`. */
  readonly #votes: Map<string, NodeId> = new Map();
  /** For each term, the vote that the departing leader of a two-voter group cast in advance for its successor (W4). */
  readonly #lastVotes: Map<Term, { readonly giver: NodeId; readonly candidate: NodeId }> = new Map();
  /** Every distinct entry ever written at each log index. */
  readonly #entries: KnownEntry[][] = [];
  /** The term of the committed entry at each log index. */
  readonly #committed: Term[] = [0];
  /** For each log index, the term in which it was committed. */
  readonly #committedIn: Term[] = [0];
  readonly #configurations: Map<Index, Configuration> = new Map();
  #newestConfiguration: Configuration | null = null;
  /** The versions of all configurations that were ever applied, in ascending order. */
  readonly #versions: Index[] = [];
  leaderChanges = 0;
  readonly earlyCommits: EarlyCommitChecker;
  /** The ids of all past and present members. An id is never reused (M10). */
  readonly everMembers: Set<NodeId> = new Set();

  constructor(fail: Fail, diskOf: (id: NodeId) => DiskView | null) {
    this.#fail = fail;
    this.#diskOf = diskOf;
    this.earlyCommits = new EarlyCommitChecker(fail, diskOf);
  }

  /** The last index that is known to be committed. */
  get committed(): Index {
    return this.#committed.length - 1;
  }

  /** Returns the term of the committed entry at `index`. */
  committedTermAt(index: Index): Term | undefined {
    return this.#committed[index];
  }

  /** The newest configuration that any member has applied. */
  get configuration(): Configuration | null {
    return this.#newestConfiguration;
  }

  /** Records entries of an initial log as committed before the run started. */
  given(entries: readonly Entry[]): void {
    for (const { term } of entries.slice(this.committed)) {
      this.#committed.push(term);
      this.#committedIn.push(term);
    }
  }

  started({ id, raft }: MemberRun): void {
    this.#checkConfiguration(id, raft.configuration);
    // A sole voter commits an entry by persisting it, and may have crashed before the commit was traced.
    const newest = this.#newestConfiguration;
    if (newest !== null && isOnlyVoter(newest, id)) this.#record(raft, raft.commit, raft.term);
  }

  /** Records that the entries up to `commit` were committed in `term`. */
  #record(raft: Raft, commit: Index, term: Term): void {
    for (let index = this.committed + 1; index <= commit; index++) {
      this.#committed.push(raft.entryAt(index)?.term ?? 0);
      this.#committedIn.push(term);
    }
  }

  traced(run: MemberRun, event: TraceEvent): void {
    switch (event.name) {
      case 'BecomeLeader':
        this.#becameLeader(run, event.state.term);
        break;
      case 'BecomeFollower':
        run.leading = null;
        break;
      case 'Commit':
        this.#committedTo(run, event);
        break;
      case 'BecomeCandidate':
        this.#checkCandidate(run);
        break;
      case 'ChangeConf':
        this.#checkOneChange(run);
        break;
      case 'ApplyConfChange':
        this.#checkConfiguration(run.id, event.configuration);
        break;
      case 'Replicate':
        this.#checkAppendOnly(run, event);
        break;
      default:
        break;
    }
  }

  #becameLeader(run: MemberRun, term: Term): void {
    const { id, raft } = run;
    const other = this.#leaders.get(term);
    if (other !== undefined && other !== id) this.#fail('S1', `${other} and ${id} both lead term ${term}`);
    if (other === undefined) this.leaderChanges++;
    this.#leaders.set(term, id);
    this.#leading.set(term, run);
    run.leading = { term, last: raft.lastIndex };
    // S12: a leader needs the votes of a quorum of its own configuration.
    const left = this.#lastVotes.get(term);
    const goesOnAlone = this.#mayGoOnAlone(id, term) && isPair(raft.configuration);
    const votedFor = (voter: NodeId): boolean =>
      this.#votes.get(`${voter} ${term}`) === id || (left?.giver === voter && left.candidate === id) || goesOnAlone;
    if (!isQuorum(raft.configuration, votedFor)) {
      this.#fail('S12', `${id} leads term ${term} without the votes of a quorum`);
    }
    // S4 (leader completeness): a leader may be elected after the leader of a later term has committed more, so it must
    // hold only the entries committed in earlier terms.
    let owed = this.committed;
    while ((this.#committedIn[owed] ?? 0) >= term) owed--;
    const isCompacted = raft.status().startIndex >= owed;
    if (!isCompacted && raft.entryAt(owed)?.term !== this.#committed[owed]) {
      this.#fail('S4', `${id} leads term ${term} without the committed entry ${owed}`);
    }
  }

  /**
   * Returns whether `id` may become leader of a two-voter group without the other's vote. The last leader may (W6), and
   * so may the successor that it voted for in advance, if a crash or reconnect made the successor campaign again (W4).
   */
  #mayGoOnAlone(id: NodeId, term: Term): boolean {
    const last = Math.max(...[...this.#leaders.keys()].filter((other) => other < term));
    return this.#leaders.get(last) === id || this.#lastVotes.get(last + 1)?.candidate === id;
  }

  /** Checks S11: a member does not campaign while it has a committed but unapplied configuration change. */
  #checkCandidate({ id, raft }: MemberRun): void {
    for (let index = raft.appliedIndex + 1; index <= raft.commit; index++) {
      if (raft.entryAt(index)?.kind !== 'configuration') continue;
      this.#fail('S11', `${id} stands for election under a configuration that it knows to be outdated`);
    }
  }

  #checkAppendOnly({ id, leading }: MemberRun, { state, last }: TraceEvent): void {
    if (leading?.term !== state.term) return;
    if (last < leading.last) this.#fail('S2', `${id} leads term ${state.term} and has shortened its log`);
    leading.last = last;
  }

  #committedTo(run: MemberRun, { role, state }: TraceEvent): void {
    const { id, raft } = run;
    const { commit } = state;
    const term = raft.entryAt(commit)?.term;
    if (role === 'leader' && commit > this.committed) {
      this.#record(raft, commit, state.term);
      // S4: a leader commits only entries of its own term by counting replicas; earlier entries are committed
      // indirectly.
      if (term !== state.term) this.#fail('S4', `${id} commits entry ${commit} of term ${String(term)} by counting`);
      this.#checkDurable(raft, id, commit, term);
    }
    if (role === 'follower' && commit > this.committed) this.#committedEarly(run, commit, state.term);
    if (commit > this.committed) {
      this.#fail('S3', `${id} considers entry ${commit} committed, but no leader has committed it`);
    }
    if (term !== undefined && term !== this.#committed[commit]) {
      this.#fail('S3', `${id} considers entry ${commit} of term ${term} committed, but a different entry was`);
    }
  }

  /** Records a follower's commit on an offer, which then binds later leaders and reads like any other commit. */
  #committedEarly(follower: MemberRun, index: Index, term: Term): void {
    const leader = this.#leading.get(term);
    const configurations = this.#versions.flatMap((version) => this.#configurations.get(version) ?? []);
    if (this.earlyCommits.accepts({ follower, term, leader, index, configurations })) {
      this.#record(follower.raft, index, term);
    }
  }

  #checkDurable(raft: Raft, leader: NodeId, index: Index, term: Term | undefined): void {
    const { configuration } = raft;
    const holds = (id: NodeId): boolean => {
      const disk = this.#diskOf(id);
      return disk !== null && (disk.start.index >= index || disk.termAt(index) === term);
    };
    // W1: in a two-voter group, the leader's own disk is enough to commit.
    const isEnough = isPair(configuration) && isVoter(configuration, leader) && holds(leader);
    if (!isEnough && !isQuorum(configuration, holds)) {
      this.#fail('S6', `${leader} has committed ${index}, which is not on the disks of a quorum`);
    }
    // W2: once the preceding configuration changes apply, no quorum may lack the entry either.
    for (let i = raft.appliedIndex + 1; i < index; i++) {
      const entry = raft.entryAt(i);
      const next = entry?.kind === 'configuration' ? decodeConfiguration(entry.data, i) : null;
      if (next === null || !isQuorum(next, (id) => !holds(id))) continue;
      this.#fail('S6', `${leader} has committed ${index}, and a quorum of the configuration of ${i} lacks it`);
    }
  }

  #checkOneChange({ id, raft }: MemberRun): void {
    let changes = 0;
    for (let index = raft.appliedIndex + 1; index <= raft.lastIndex; index++) {
      if (raft.entryAt(index)?.kind === 'configuration') changes++;
    }
    if (changes > 1) this.#fail('S11', `${id} has ${changes} unapplied changes of membership in its log`);
  }

  #checkConfiguration(id: NodeId, configuration: Configuration): void {
    // A member that has no configuration yet does not take part.
    if (configuration.voters.length === 0) return;
    const known = this.#configurations.get(configuration.version);
    if (known !== undefined) {
      if (JSON.stringify(known) === JSON.stringify(configuration)) return;
      this.#fail('S11', `${id} disagrees with other members about configuration ${configuration.version}`);
    }
    const before = this.#newestConfiguration;
    if (before !== null && configuration.version > before.version && !quorumsMeet(before, configuration)) {
      this.#fail(
        'S11',
        `a majority of ${configuration.voters.join(' ')} and one of ${before.voters.join(' ')} may have nobody in common`,
      );
    }
    const fault = before === null ? null : exclusionFault(before, configuration, this.everMembers);
    if (fault !== null) this.#fail('S19', fault);
    this.#versions.push(configuration.version);
    this.#versions.sort((a, b) => a - b);
    this.#configurations.set(configuration.version, configuration);
    for (const id of membersOf(configuration)) this.everMembers.add(id);
    if (before === null || configuration.version > before.version) this.#newestConfiguration = configuration;
  }

  /** Checks a batch before it is written: term and vote never regress, and no committed entry is truncated (S7). */
  writing(id: NodeId, disk: DiskView, { hardState, start, truncateFrom, entries }: Batch): void {
    if (hardState !== null) {
      const { term, vote } = disk.hardState;
      const isBack = hardState.term < term || (hardState.term === term && vote !== null && hardState.vote !== vote);
      if (isBack) this.#fail('S7', `the persisted term or vote of ${id} regresses`);
    }
    const cut = truncateFrom ?? Number.POSITIVE_INFINITY;
    // An earlier leader may truncate entries that the leader of a later term has committed, on the disk of a member
    // that has not reached that term: the quorum that committed them does not include this disk.
    const newest = entries.at(-1)?.term ?? 0;
    const term = Math.max(disk.hardState.term, newest);
    for (let index = cut; index <= Math.min(disk.lastIndex, this.committed); index++) {
      if ((this.#committedIn[index] ?? 0) > term) continue;
      const isLost = disk.termAt(index) === this.#committed[index] && index > (start?.index ?? 0);
      const isWritten = entries.some((entry) => entry.index === index && entry.term === this.#committed[index]);
      if (isLost && !isWritten) this.#fail('S7', `${id} truncates the committed entry ${index} from its disk`);
    }
    this.#checkMatching(id, disk, start?.index ?? -1, entries);
  }

  /**
   * Checks log matching (S3): entries with the same index and term are equal, and by induction so are all earlier
   * entries.
   */
  #checkMatching(id: NodeId, disk: DiskView, start: Index, entries: readonly Entry[]): void {
    let prevTerm: Term | undefined;
    for (const entry of entries) {
      const { index, term } = entry;
      prevTerm ??= start === index - 1 ? undefined : disk.termAt(index - 1);
      const list = (this.#entries[index] ??= []);
      const known = list.find((one) => one.term === term);
      const hash = hashOf(entry);
      if (known === undefined) {
        list.push({ term, prevTerm: prevTerm ?? null, hash });
      } else {
        const isSame = known.hash === hash;
        const isBehindSame = prevTerm === undefined || known.prevTerm === null || known.prevTerm === prevTerm;
        known.prevTerm ??= prevTerm ?? null;
        if (!isSame || !isBehindSame)
          this.#fail('S3', `${id} has an entry ${index} of term ${term} that violates log matching`);
      }
      prevTerm = term;
    }
  }

  /**
   * Checks an outgoing message: the state that it promises is already durable (S8), and a member votes once per term
   * (S9).
   */
  sending(id: NodeId, disk: DiskView, message: MemberMessage): void {
    switch (message.kind) {
      case 'RequestVote':
        this.#checkVote(id, disk, message.term, id);
        break;
      case 'RequestVoteResponse':
        if (message.granted) this.#checkVote(id, disk, message.term, message.to);
        break;
      case 'AppendEntriesResponse':
        if (disk.hardState.term < message.term)
          this.#fail('S8', `${id} responds in term ${message.term} before that is on disk`);
        if (message.conflict === null) this.#checkAcknowledgement(id, disk, message);
        break;
      case 'TimeoutNow':
        if (message.vote === null) break;
        if (disk.hardState.commit < message.vote) {
          this.#fail('S8', `${id} votes in advance before its disk shows the configuration of ${message.vote}`);
        }
        this.#lastVotes.set(message.term + 1, { giver: id, candidate: message.to });
        break;
      case 'AppendEntries':
      case 'Heartbeat':
      case 'InstallSnapshot':
        if (disk.hardState.term < message.term)
          this.#fail('S8', `${id} leads term ${message.term} before that is on disk`);
        break;
      case 'RequestPreVoteResponse':
      case 'HeartbeatResponse':
        if (!('granted' in message && message.granted) && disk.hardState.term < message.term) {
          this.#fail('S8', `${id} answers in term ${message.term} before that is on disk`);
        }
        break;
      default:
        break;
    }
  }

  /** Checks that an acknowledged entry is durable, and has the same term as the leader's entry at that index. */
  #checkAcknowledgement(id: NodeId, disk: DiskView, { term, index }: AppendEntriesResponse): void {
    if (disk.lastIndex < index) this.#fail('S8', `${id} acknowledges ${index}, and has ${disk.lastIndex} on disk`);
    const leader = this.#leading.get(term);
    if (leader?.leading?.term !== term) return;
    const own = disk.termAt(index);
    const asked = leader.raft.entryAt(index)?.term;
    if (own !== undefined && asked !== undefined && own !== asked) {
      this.#fail(
        'S8',
        `${id} acknowledges ${index}, where it has an entry of term ${own}, and ${leader.id} of ${asked}`,
      );
    }
  }

  #checkVote(id: NodeId, { hardState }: DiskView, term: Term, candidate: NodeId): void {
    const isDurable = hardState.term > term || (hardState.term === term && hardState.vote === candidate);
    if (!isDurable) this.#fail('S8', `${id} votes for ${candidate} in term ${term} before that is on disk`);
    const key = `${id} ${term}`;
    const other = this.#votes.get(key);
    if (other !== undefined && other !== candidate) {
      this.#fail('S9', `${id} votes for ${other} and for ${candidate} in term ${term}`);
    }
    this.#votes.set(key, candidate);
  }

  /** Checks a candidate's vote for itself, which `sending` does not see because it is never sent. */
  votedForItself(id: NodeId, disk: DiskView, term: Term): void {
    this.#checkVote(id, disk, term, id);
  }

  /** Checks a member's commit index, applied index and configuration. Called after each of its events. */
  settled(run: MemberRun): void {
    const { id, raft } = run;
    const { commit, appliedIndex: applied, lastIndex } = raft;
    if (commit < run.commit || applied < run.applied) {
      this.#fail('S10', `the commit or applied index of ${id} has decreased`);
    }
    if (applied > commit || commit > lastIndex) {
      this.#fail('S10', `${id} has applied ${applied}, committed ${commit} and ends at ${lastIndex}`);
    }
    if (applied > run.applied) this.#checkApplied(run);
    run.commit = commit;
    run.applied = applied;
    this.#checkInForce(run);
  }

  /** Checks that the last applied entry is durable, so that a crash cannot undo it (R21). */
  #checkApplied({ id, raft }: MemberRun): void {
    const { appliedIndex: applied } = raft;
    const disk = this.#diskOf(id);
    if (disk === null || disk.start.index >= applied) return;
    const term = disk.termAt(applied);
    const isDurable = term !== undefined && term === (raft.entryAt(applied)?.term ?? term);
    if (isDurable) return;
    this.#fail('S10', `${id} has applied ${applied}, and has ${disk.lastIndex} on disk, of term ${term ?? 'none'}`);
  }

  /** Checks S11: a member's active configuration is the last one that it applied, from the log or from a snapshot. */
  #checkInForce({ id, raft, applied }: MemberRun): void {
    const { version, voters } = raft.configuration;
    if (version === this.#newestConfiguration?.version || voters.length === 0) return;
    const due = this.#versions.findLast((one) => one <= applied) ?? 0;
    if (version < due) this.#fail('S11', `${id} has applied ${applied}, and uses the configuration of ${version}`);
  }
}

function hashOf({ kind, data }: Entry): number {
  let hash = kind.length;
  for (const byte of data) hash = Math.imul(hash ^ byte, 0x01000193);
  return hash;
}
