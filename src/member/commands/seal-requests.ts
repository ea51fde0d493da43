/**
 * Asks the leader to seal the group, and holds back what must not run unsealed (C35). `Forwarding` calls `send` before
 * it sends commands, and `CommandVersions` calls `prepareUpgrade`. A member asks in one of three cases:
 *
 * - **A new group** is sealed before its first command, which waits for that.
 * - **An upgrade** waits for the fence, and then carries the seal itself.
 * - **Any other group** is sealed once that halts nobody, which the leader decides. Nothing waits for it.
 *
 * With access control only an owner asks, because 1.0.0-rc.2 halts only at an owner's fence.
 */
import type { Clock } from '../../clock.ts';
import type { Raft } from '../../core/raft.ts';
import type { Random } from '../../core/random.ts';
import type { NodeId, Term } from '../../core/types.ts';
import { RaftError } from '../../errors.ts';
import { hostOf } from '../../ids.ts';
import { supportedVersionIn, upgradeTooEarly } from '../../machine/apply/group-version.ts';
import { isCommand, versionOf } from '../../machine/log/log-command.ts';
import { isUpgrade } from '../../machine/log/entries.ts';
import type { ReplicatedMachine } from '../../machine/replicated-machine.ts';
import { haltingPayload, sealingUpgrade, sealSession, whenHarmless } from '../../machine/log/disguises.ts';
import type { GroupRegion, Seal } from '../../machine/environment/seal.ts';
import { Backoff } from '../../retry.ts';
import type { AttachedPolicy, CommandSigning } from '../member-policy.ts';
import type { MembershipRequests } from '../membership/membership-requests.ts';
import type { PeerReports } from '../peer-reports.ts';
import type { ProposalBatch } from './proposal-queue.ts';
import type { Proposals } from './proposals.ts';

/** Why commands wait for the seal: a leader or a server runs 1.0.0-rc.2, or no owner has sent it. */
export type SealObstacle =
  | { readonly kind: 'outdated'; readonly member: NodeId; readonly isServer: boolean }
  | { readonly kind: 'needs-owner' };

export interface SealRequestsInit {
  readonly id: NodeId;
  readonly raft: Raft;
  readonly clock: Pick<Clock, 'now' | 'after'>;
  readonly random: Random;
  readonly machine: ReplicatedMachine<unknown, unknown, unknown>;
  readonly peers: PeerReports;
  readonly proposals: Pick<Proposals<unknown>, 'pending' | 'upgrades' | 'list'>;
  readonly signing: CommandSigning;
  readonly policy: Pick<AttachedPolicy, 'revision'>;
  readonly membership: () => Pick<MembershipRequests, 'add'>;
  readonly isReadOnly: () => boolean;
  /** Returns whether the machine has scheduled a command. */
  readonly hasDue: () => boolean;
  /** See `MemberInit.region`. */
  readonly region: (() => GroupRegion) | undefined;
  /** Makes the driver process an event. */
  readonly wake: () => void;
}

/** What this member asks for. */
interface Goal {
  /** The machine version that needs the seal, or `whenHarmless`. */
  readonly version: number;
  /** Whether the fence is sent alone, because a pending upgrade carries the seal. */
  readonly isForUpgrade: boolean;
}

/** One session that is sent until it has been applied. */
interface Attempt {
  readonly batch: ProposalBatch;
  signed: readonly Uint8Array[] | null;
}

/** The attempts at one goal. */
interface Request {
  /** Identifies the goal, and whatever may change the leader's answer. */
  readonly circumstances: string;
  readonly link: object | null;
  readonly backoff: Backoff;
  attempt: Attempt | null;
  /** When to send next, on the monotonic clock; null before the first time. */
  retryAt: number | null;
  /** Whether this member leads and has appended the seal, so that every later entry of its term follows it. */
  isAppended: boolean;
}

const firstRetryMs = 200;
const longestRetryMs = 2000;
/** The delay after a rejection, and after a refusal of a seal that nothing waits for. Each rejection is a log entry. */
const slowRetryMs = 30_000;

export class SealRequests {
  readonly #init: SealRequestsInit;
  /** The seal that this member proposes. Its region and seed are chosen once, because predictions use them. */
  #proposed: Seal | null = null;
  #request: Request | null = null;
  /** The term in which a leader has not raised the limit of a fence. That shows its release even without a link. */
  #outdatedIn: Term | null = null;
  /** Why the fence for the pending upgrade was rejected, until `prepareUpgrade` has reported it. */
  #upgradeRefusal: RaftError | null = null;
  /** Each upgrade with its terms, so that a retry sends the same bytes and can reuse their signature. */
  readonly #upgrades = new WeakMap<Uint8Array, Uint8Array>();
  /** The request that an outdated leader hand over, for the pending upgrade; null if none was made. */
  #transfer: { readonly term: Term; hasEnded: boolean } | null = null;
  #stopTimer: (() => void) | null = null;
  #isStopped = false;

  constructor(init: SealRequestsInit) {
    this.#init = init;
  }

  get #isSealable(): boolean {
    const { region, machine } = this.#init;
    return region !== undefined && machine.definition.sealedOptionsOf !== undefined;
  }

  /** The machine version that the group runs, or will start with. */
  get #running(): number {
    const { machine, peers } = this.#init;
    return machine.version ?? (peers.leadersVersionLimit || machine.definition.version);
  }

  get #mayWrite(): boolean {
    const { id, raft, isReadOnly } = this.#init;
    return !isReadOnly() && !raft.configuration.readers.includes(id);
  }

  get #maySeal(): boolean {
    const { signing } = this.#init;
    return this.#mayWrite && (!signing.isActive || signing.author?.role === 'owner');
  }

  /** The linked member of 1.0.0-rc.2 that prevents a seal: a log-only member, which cannot halt, or the leader. */
  get outdatedPeer(): NodeId | null {
    if (!this.#isSealable) return null;
    const { raft, peers } = this.#init;
    const leader = raft.contact?.leader;
    return peers.unsealable.find((id) => peers.isAlwaysOn(id)) ?? peers.unsealable.find((id) => id === leader) ?? null;
  }

  /** Why the group cannot be sealed or upgraded now, as far as that is another member's release; otherwise null. */
  get outdated(): Extract<SealObstacle, { kind: 'outdated' }> | null {
    const { raft, peers } = this.#init;
    const member = this.outdatedPeer ?? (raft.contact?.term === this.#outdatedIn ? raft.contact.leader : null);
    return member === null ? null : { kind: 'outdated', member, isServer: peers.isAlwaysOn(member) };
  }

  /** Whether commands wait until the group is sealed. */
  get #isAwaited(): boolean {
    const { machine, peers } = this.#init;
    const { seal, unused } = machine.sealing;
    if (seal !== null || unused === null || !this.#isSealable) return false;
    if (unused === 'restored') return true;
    // An owner seals a new group at once, so any other user is in an empty group that an earlier release has created.
    const outdated = this.outdatedPeer;
    if (outdated === null) return this.#maySeal;
    // A page of that release leads and has these rules, so they were written to run unsealed.
    return peers.isAlwaysOn(outdated) || (peers.machineVersionOf(outdated) ?? 0) < this.#running;
  }

  /** Why commands wait for the seal; null if they do not, or only until the leader has committed it. */
  get obstacle(): SealObstacle | null {
    if (!this.#isAwaited || !this.#mayWrite) return null;
    return this.outdated ?? (this.#maySeal ? null : { kind: 'needs-owner' });
  }

  /** The seal under which this member's next command is expected to run, and the number of entries that precede it. */
  get expected(): { readonly seal: Seal | null; readonly entries: number } {
    const { machine } = this.#init;
    if (!this.#isAwaited) return { seal: machine.seal, entries: 0 };
    // The leader puts an entry that sets the first version before the fence.
    return {
      seal: this.#sealFor(this.#running),
      entries: machine.version === null ? 3 : machine.sealing.isFenced ? 1 : 2,
    };
  }

  #sealFor(version: number): Seal {
    const { machine, random, region } = this.#init;
    if (this.#proposed?.version === version) return this.#proposed;
    const word = (): number => random.below(2 ** 32);
    const chosen = this.#proposed ?? { timeZone: 'UTC', locale: 'en-US', ...region?.(), seed: [word(), word()] };
    const options = machine.definition.sealedOptionsOf?.(version) ?? null;
    return (this.#proposed = { ...chosen, index: 0, version, options });
  }

  /**
   * Sends the request that is needed, if any.
   * @returns whether this member's proposals may follow
   */
  send(send: (batch: ProposalBatch) => boolean): boolean {
    const { machine, proposals, hasDue } = this.#init;
    if (machine.seal !== null || !this.#isSealable) return true;
    const isAwaited = this.#isAwaited;
    const goal = this.#goal(isAwaited);
    if (goal === null) this.#request = null;
    // The signatures of one session are made at a time.
    else if (!this.#ask(goal, send)) return false;
    if (!isAwaited || this.#request?.isAppended === true) return true;
    // The library's own operations do not run the rules, and one of them may make this user an owner.
    return !hasDue() && !proposals.list.some(({ payload }) => isCommand(payload) || isUpgrade(payload));
  }

  #goal(isAwaited: boolean): Goal | null {
    const { raft, machine, peers, proposals, signing, hasDue } = this.#init;
    // A session needs a recent index, and a member that is behind may not know of the seal yet.
    const isCaughtUp = raft.snapshotPoint()?.term === raft.contact?.term;
    if (!isCaughtUp || !this.#maySeal || this.outdatedPeer !== null) return null;
    const running = this.#running;
    // A group without entries counts as empty. With access control it has some, and no owner may be online later.
    if (isAwaited)
      return proposals.pending > 0 || signing.isActive || hasDue() ? { version: running, isForUpgrade: false } : null;
    const { isFenced, unused } = machine.sealing;
    const upgrade = proposals.upgrades.first(running);
    if (upgrade !== undefined) {
      const needsFence = !isFenced && machine.stateError === null && this.#upgradeRefusal === null;
      return needsFence ? { version: versionOf(upgrade.payload), isForUpgrade: true } : null;
    }
    this.#upgradeRefusal = null;
    // Code that lacks the running version does not know its options.
    if (unused !== null || machine.definition.forProposals(running).version !== running) return null;
    if (isFenced) return { version: running, isForUpgrade: false };
    const mayBeHarmless = peers.unsealable.length === 0 && this.#outdatedIn !== raft.contact?.term;
    return mayBeHarmless ? { version: whenHarmless, isForUpgrade: false } : null;
  }

  /** Sends an attempt if one is due. Returns false while it is being signed. */
  #ask(goal: Goal, send: (batch: ProposalBatch) => boolean): boolean {
    const { id, raft, clock, proposals, signing } = this.#init;
    const request = this.#requestFor(goal);
    this.#readOutcome(goal, request);
    const isOptional = goal.version === whenHarmless;
    const now = clock.now();
    if (request.retryAt !== null) {
      // An idle page sends nothing, which could wake a server.
      if (request.isAppended || (isOptional && proposals.pending === 0)) return true;
      if (now < request.retryAt) return true;
    }
    const attempt = (request.attempt ??= this.#newAttempt(goal));
    if (attempt.signed === null) {
      const signed = signing.sign(attempt.batch);
      if (signed.length < attempt.batch.payloads.length) return false;
      attempt.signed = signed;
    }
    const isSent = send({ ...attempt.batch, payloads: attempt.signed });
    request.isAppended = isSent && raft.upstream === id && !goal.isForUpgrade;
    this.#retryIn(request, isOptional ? slowRetryMs : request.backoff.next(), !isOptional && !request.isAppended);
    return true;
  }

  #requestFor({ version, isForUpgrade }: Goal): Request {
    const { raft, peers, policy } = this.#init;
    const { upstream, contact, configuration } = raft;
    const link = upstream === null ? null : peers.linkTo(upstream);
    const members = version === whenHarmless ? [configuration.version, peers.linked.length, peers.departures] : [];
    // A change of the permissions can invalidate a session (P5).
    const circumstances = [version, isForUpgrade, contact?.term, policy.revision, ...members].join();
    if (this.#request?.circumstances === circumstances && this.#request.link === link) return this.#request;
    const backoff = new Backoff(firstRetryMs, longestRetryMs);
    return (this.#request = { circumstances, link, backoff, attempt: null, retryAt: null, isAppended: false });
  }

  #newAttempt({ version, isForUpgrade }: Goal): Attempt {
    const { id, raft } = this.#init;
    const running = this.#running;
    const payloads = isForUpgrade
      ? [haltingPayload]
      : [haltingPayload, sealingUpgrade(running, this.#sealFor(running))];
    const session = sealSession(hostOf(id), version, raft.appliedIndex);
    return { batch: { session, sequence: 1, known: 0, payloads }, signed: null };
  }

  /** Ends an attempt that has been applied without reaching its goal. */
  #readOutcome(goal: Goal, request: Request): void {
    if (request.attempt === null) return;
    const { raft, machine } = this.#init;
    const { session, payloads } = request.attempt.batch;
    const verdict = machine.outcomeOf(session, 1)?.verdict;
    const isRejected = verdict?.kind === 'rejected';
    if (!isRejected && machine.lastOf(session) < payloads.length && !machine.isForgotten(session)) return;
    request.attempt = null;
    request.isAppended = false;
    const supported = isRejected ? supportedVersionIn(verdict.reason) : null;
    const isOutdated = supported !== null && supported >= goal.version;
    if (isOutdated) this.#outdatedIn = raft.contact?.term ?? null;
    if (isRejected && goal.isForUpgrade) {
      const why = isOutdated ? outdatedLeader : `a majority supports only version ${supported ?? this.#running}`;
      this.#upgradeRefusal = upgradeTooEarly(goal.version, why);
    }
    this.#retryIn(request, isOutdated ? slowRetryMs : request.backoff.next(), goal.version !== whenHarmless);
  }

  #retryIn(request: Request, delayMs: number, wakes: boolean): void {
    const { clock, wake } = this.#init;
    request.retryAt = clock.now() + delayMs;
    this.#stopTimer?.();
    this.#stopTimer = wakes && !this.#isStopped ? clock.after(delayMs + 1, wake) : null;
  }

  /**
   * Returns the payload to send for a pending upgrade, the error with which it must be refused, or null while it waits
   * for the fence or for another leader. It does not wait for a member's update, because it holds up later commands.
   */
  prepareUpgrade(upgrade: Uint8Array): Uint8Array | RaftError | null {
    if (!this.#isSealable) return upgrade;
    const version = versionOf(upgrade);
    if (!this.#maySeal) return new RaftError('NOT_ALLOWED', 'only an owner may upgrade the group');
    if (this.outdatedPeer !== null)
      return this.#replacesLeader(version) ? null : upgradeTooEarly(version, outdatedLeader);
    if (this.#init.machine.sealing.isFenced) {
      const sealing = this.#upgrades.get(upgrade) ?? sealingUpgrade(version, this.#sealFor(version));
      this.#upgrades.set(upgrade, sealing);
      return sealing;
    }
    return this.#upgradeRefusal;
  }

  /** Returns a voter that can upgrade the group to `version`, if only the page that leads prevents that. */
  successorFor(version: number): NodeId | undefined {
    const { id, raft, peers } = this.#init;
    if (this.outdated?.isServer !== false) return undefined;
    const canUpgrade = (voter: NodeId): boolean =>
      !peers.unsealable.includes(voter) && (peers.machineVersionOf(voter) ?? 0) >= version;
    const voters = raft.configuration.voters.filter(canUpgrade);
    return voters.includes(id) ? id : voters[0];
  }

  /** Asks an outdated leader once to hand over. Returns whether it may still do so. */
  #replacesLeader(version: number): boolean {
    const { raft, membership, wake } = this.#init;
    const successor = this.successorFor(version);
    if (successor === undefined) return false;
    if (this.#transfer?.term === raft.term) {
      const { hasEnded } = this.#transfer;
      if (hasEnded) this.#transfer = null;
      return !hasEnded;
    }
    const transfer = { term: raft.term, hasEnded: false };
    this.#transfer = transfer;
    try {
      membership().add({ kind: 'transfer', id: successor }, null, () => {
        transfer.hasEnded = true;
        wake();
      });
    } catch (error) {
      if (!(error instanceof RaftError)) throw error;
      transfer.hasEnded = true;
    }
    wake();
    return true;
  }

  stop(): void {
    this.#isStopped = true;
    this.#stopTimer?.();
  }
}

/** Completes the message of `upgradeTooEarly`. */
export const outdatedLeader = 'the leader or a server runs Flotilla 1.0.0-rc.2, and must be updated first';
