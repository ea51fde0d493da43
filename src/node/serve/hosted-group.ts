/**
 * One group that the server has loaded, and its upkeep: the server's member takes the leadership, hands the group over
 * when it grows too large, reports why it cannot commit, and notices when the server has lost its own copy.
 */
import type { Clock } from '../../clock.ts';
import type { GroupStatus } from '../../group/status.ts';
import { areOfOneHost, hostOf } from '../../ids.ts';
import { type AnyGroup, handOver, shouldLead } from '../always-on.ts';
import { type AnyReplica, CatchUp } from './catch-up.ts';
import type { Checkpoint } from './checkpoint.ts';
import type { IndexEntry } from './group-index.ts';

/** Why a group cannot commit on this server. `/readyz` counts the groups by cause. */
export type ProblemCause =
  | 'no-majority'
  | 'needs-restore'
  | 'group-failed'
  /** The browser that registered the group left before it had replicated anything. */
  | 'no-data'
  | 'too-large';

export interface GroupProblem {
  readonly cause: ProblemCause;
  /** For the operator. */
  readonly advice: string;
}

const askAgainMs = 10_000;
/** Pages come and go, and most groups without a quorum have one again a moment later. */
export const stuckMs = 30_000;

export class HostedGroup {
  readonly group: AnyGroup;
  readonly #replica: () => AnyReplica | null;
  readonly #clock: Clock;
  #askedAt = Number.NEGATIVE_INFINITY;
  #noQuorumSince: number | null;
  #catchUp: CatchUp | null = null;
  /** Identifies the last checkpoint that `newCheckpoint` has returned. */
  #checkpointed = '';
  #handingOver: Promise<boolean> | null = null;
  /** The group is too large, or the server is shutting down: its member does not ask for the leadership. */
  isLeaving = false;

  constructor(group: AnyGroup, replica: () => AnyReplica | null, clock: Clock) {
    this.group = group;
    this.#replica = replica;
    this.#clock = clock;
    this.#noQuorumSince = clock.now();
  }

  /** Until this member leads, the group depends on the page that does. So it reacts to each change until then. */
  leadSoon(): void {
    const stop = this.group.on('status', (status) => {
      if (status.member.role === 'leader') stop();
      else this.#leadIfDue(status);
    });
  }

  /** Every page reaches the server, but not every page reaches every other one. */
  #leadIfDue(status: GroupStatus): void {
    const now = this.#clock.now();
    if (this.isLeaving || now - this.#askedAt < askAgainMs || !shouldLead(status, true)) return;
    this.#askedAt = now;
    this.group.members.transferLeadership(this.group.memberId, { timeoutMs: askAgainMs }).catch(() => undefined);
  }

  /** Call about once a second. */
  tick(status: GroupStatus): void {
    this.#noQuorumSince = status.quorum.reached ? null : (this.#noQuorumSince ?? this.#clock.now());
    if (status.quorum.reached) this.#catchUp = null;
    this.#leadIfDue(status);
  }

  /** See `handOver`. Concurrent calls share one attempt. */
  handOver(): Promise<boolean> {
    return (this.#handingOver ??= handOver(this.group)
      .catch(() => false)
      .finally(() => (this.#handingOver = null)));
  }

  /** Whether a page is connected, as a member or not. */
  get hasPeers(): boolean {
    return this.#replica()?.peers?.links[Symbol.iterator]().next().done === false;
  }

  /** Whether the member has no entry yet. */
  get isEmpty(): boolean {
    return this.#replica()?.member.isEmpty ?? true;
  }

  /** Whether the store is a clone or was rolled back, for example with a snapshot of the volume (I3). */
  get isClone(): boolean {
    const replica = this.#replica();
    // The group shows the retired member, while a replica in memory has the links.
    return replica !== null && (replica.isCopy || replica.member.id !== this.group.status().member.id);
  }

  /** Whether the group's members accept a recovery by this server. False if the server has lost its host key (P14). */
  get mayRecover(): boolean {
    const people = this.#replica()?.member.people;
    return people?.hasBegun !== true || people.mayRecover(hostOf(this.group.memberId));
  }

  /**
   * Whether the group waits for a vote that cannot come: that of an earlier member of this server, whose store is lost.
   * In an access-controlled group, browsers only follow a recovery by a server that they know (P14).
   */
  awaitsLostMember({ quorum, member: { id, members } }: GroupStatus, { restore }: IndexEntry): boolean {
    const replica = this.#replica();
    if (quorum.reached || replica === null || replica.member.isEmpty || this.isClone) return false;
    if (!this.mayRecover) return false;
    if (restore === 'awaited' || members.some(({ isSelf, kind }) => isSelf && kind === 'voter')) return false;
    return restore === 'imported' || members.some((peer) => peer.kind === 'voter' && areOfOneHost(peer.id, id));
  }

  /** See `CatchUp.poll`. */
  catchUp(visitors: number): boolean {
    const replica = this.#replica();
    return replica !== null && (this.#catchUp ??= new CatchUp()).poll(replica, visitors, this.#clock.now());
  }

  /** Returns a checkpoint of the applied state if its rights or version have changed since the last call; else null. */
  newCheckpoint(): Omit<Checkpoint, 'generation'> | null {
    const replica = this.#replica();
    if (replica === null) return null;
    const { people, machineVersion: version, appliedIndex: index } = replica.member;
    const key = `${version} ${people?.changes}`;
    if (version === null || key === this.#checkpointed || this.isClone) return null;
    this.#checkpointed = key;
    return { index, version, people: people?.hasBegun === true ? people.encode() : null };
  }

  /** @param data the data directory, for the suggested command */
  problem(status: GroupStatus, { restore }: IndexEntry, data: string): GroupProblem | null {
    if (this.#noQuorumSince === null) return null;
    if (restore === 'awaited') {
      return { cause: 'needs-restore', advice: 'clients are waiting for it, and it has not been restored yet' };
    }
    if (this.#clock.now() - this.#noQuorumSince < stuckMs) return null;
    const recover = `run: flotilla serve --data ${data} --recover ${this.group.id}`;
    if (this.isClone) {
      const advice = `its store is older than what browsers have seen of it. If no other server runs it, ${recover}`;
      return { cause: 'no-majority', advice };
    }
    if (this.isEmpty) {
      return { cause: 'no-data', advice: 'this server has only its invite, and waits for a browser that has its data' };
    }
    const missing = status.quorum.missing.join(', ') || 'none';
    return {
      cause: 'no-majority',
      advice: `it has no quorum (offline voters: ${missing}). If they will not come back, ${recover}`,
    };
  }
}
