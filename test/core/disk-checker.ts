/**
 * Checks that the disks protect every committed entry. A wrong commit loses data only after further crashes and an
 * unlucky election, which random schedules rarely produce. These checks fail at the commit itself.
 *
 * They share no code with the core's quorum and offer logic, and read neither offers nor a leader's progress.
 */
import { fail } from 'node:assert';
import { decodeConfiguration } from '../../src/core/configuration.ts';
import type { Configuration, Entry, Index, NodeId, PersistentState, TimeoutNow } from '../../src/core/types.ts';
import { type Cluster, shape } from './cluster.ts';

function isQuorum({ voters, outgoing }: Configuration, counts: (id: NodeId) => boolean): boolean {
  return [voters, outgoing].every((ids) => ids.length === 0 || 2 * ids.filter(counts).length > ids.length);
}

const isPair = ({ voters, outgoing }: Configuration): boolean => voters.length === 2 && outgoing.length === 0;

/** Returns whether a disk has a committed entry, in its log or in its snapshot. */
function holds({ start, entries }: PersistentState, { index, term }: Entry): boolean {
  return index <= start.index || entries[index - start.index - 1]?.term === term;
}

function isUpToDate(candidate: PersistentState, voter: PersistentState): boolean {
  const own = candidate.entries.at(-1) ?? candidate.start;
  const other = voter.entries.at(-1) ?? voter.start;
  return own.term === other.term ? own.index >= other.index : own.term > other.term;
}

export class DiskChecker {
  readonly #cluster: Cluster;
  readonly #committed: readonly Entry[];
  /** The votes that departing leaders have granted in advance (W4). A message can arrive at any later time. */
  readonly #votes: TimeoutNow[] = [];
  /** The committed membership changes, newest first. */
  readonly #changes: { readonly entry: Entry; readonly configuration: Configuration }[] = [];
  #decoded = 0;
  /** What `checkElections` last saw. Each write replaces a disk's state. */
  #checked = { commits: 0, votes: 0, disks: new Map<string, PersistentState>() };

  /** @param committed the entries that any member has committed, which the caller keeps up to date */
  constructor(cluster: Cluster, committed: readonly Entry[]) {
    this.#cluster = cluster;
    this.#committed = committed;
  }

  recordVote(message: TimeoutNow): void {
    if (message.vote !== null) this.#votes.push(message);
  }

  /**
   * Checks an entry that `follower` has committed before its leader. It must be on the disks of a quorum of the last
   * configuration before it (R28), or on those of a server that leads two voters and of that learner (W9).
   */
  checkCopies(index: Index, follower: NodeId, leader: NodeId | undefined): void {
    const entry = this.#committed[index - 1];
    if (entry === undefined) return;
    const change = this.#committedChanges().find((earlier) => earlier.entry.index < index);
    const configuration = change?.configuration ?? this.#cluster.firstConfiguration;
    const hasCopy = (id: NodeId): boolean => holds(this.#diskOf(id), entry);
    if (isQuorum(configuration, hasCopy)) return;
    const isOnServer = leader !== undefined && this.#cluster.isServer(leader) && hasCopy(leader);
    const isLearner = configuration.learners.includes(follower) && !configuration.readers.includes(follower);
    if (isPair(configuration) && isOnServer && isLearner && hasCopy(follower)) return;
    fail(`an early commit has too few copies: ${follower} commits ${index} in [${shape(configuration)}]`);
  }

  /** Checks that no member without the last committed entry could be elected if all members crashed now. */
  checkElections(): void {
    const entry = this.#committed.at(-1);
    if (entry === undefined || !this.#hasChanged()) return;
    for (const { id, disk } of this.#cluster.members.values()) {
      if (holds(disk.state, entry)) continue;
      const way = this.#wayToWin(id, entry);
      if (way !== null) fail(`a committed entry can be lost: ${id} lacks ${entry.index}, and can be elected ${way}`);
    }
  }

  #hasChanged(): boolean {
    const checked = this.#checked;
    let hasChanged = checked.commits !== this.#committed.length || checked.votes !== this.#votes.length;
    checked.commits = this.#committed.length;
    checked.votes = this.#votes.length;
    for (const { id, disk } of this.#cluster.members.values()) {
      if (checked.disks.get(id) === disk.state) continue;
      checked.disks.set(id, disk.state);
      hasChanged = true;
    }
    return hasChanged;
  }

  /** Describes how a member could win an election without receiving `entry`. Returns null if it cannot. */
  #wayToWin(id: NodeId, entry: Entry): string | null {
    const disk = this.#diskOf(id);
    for (const { to, from, term, needs } of this.#votes) {
      // The vote is for the term after `term`, whose leader must have every entry up to that term.
      const isUsable = to === id && disk.hardState.term <= term;
      if (isUsable && entry.term <= term && (needs ?? 0) < entry.index)
        return `by the vote that ${from} sent in advance`;
    }
    for (const configuration of this.#configurationsOf(disk)) {
      if (!configuration.voters.includes(id) && !configuration.outgoing.includes(id)) continue;
      if (isPair(configuration) && disk.hardState.mayLeadAlone === true) return `alone in [${shape(configuration)}]`;
      if (isQuorum(configuration, (voter) => isUpToDate(disk, this.#diskOf(voter))))
        return `in [${shape(configuration)}]`;
    }
    return null;
  }

  /**
   * Returns the configurations in which a member could campaign after a restart: the one at its stored commit index,
   * and each later one in its log that it could learn to be committed.
   */
  #configurationsOf(disk: PersistentState): Configuration[] {
    const configurations: Configuration[] = [];
    for (const { entry, configuration } of this.#committedChanges()) {
      if (!holds(disk, entry)) continue;
      configurations.push(configuration);
      if (entry.index <= disk.hardState.commit) return configurations;
    }
    return [...configurations, this.#cluster.firstConfiguration];
  }

  #committedChanges(): readonly { readonly entry: Entry; readonly configuration: Configuration }[] {
    for (const entry of this.#committed.slice(this.#decoded)) {
      const configuration = entry.kind === 'configuration' ? decodeConfiguration(entry.data, entry.index) : null;
      if (configuration !== null) this.#changes.unshift({ entry, configuration });
    }
    this.#decoded = this.#committed.length;
    return this.#changes;
  }

  #diskOf(id: NodeId): PersistentState {
    return this.#cluster.member(id).disk.state;
  }
}
