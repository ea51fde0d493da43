/**
 * Asks the leader to seal the group, and holds back what must not run unsealed (C35). `Forwarding` calls `send` before
 * it sends commands, and `CommandVersions` calls `prepareUpgrade`. A member asks in one of three cases:
 *
 * - **A new group** is sealed before its first command, which waits for that.
 * - **An upgrade** waits for the lockout, and then carries the seal itself.
 * - **Any other group** is sealed as soon as its leader accepts that. Nothing waits for it.
 *
 * The first two also ask for the strict lockout (C45). A leader of 1.0.0-rc.3 cannot put that in force, and every
 * member rejects it. For the rest of that term, this member asks without it, so the rules run as they do in that
 * release.
 *
 * With access control only an owner asks, because only an owner's lockout takes effect.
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
import {
  haltingPayload,
  sealingUpgrade,
  sealSession,
  strictLockout,
  whenHarmless,
} from '../../machine/log/disguises.ts';
import { portableLocale } from '../../machine/environment/portable-locale.ts';
import type { GroupRegion, Seal } from '../../machine/environment/seal.ts';
import { Backoff } from '../../retry.ts';
import type { AttachedPolicy, CommandSigning } from '../member-policy.ts';
import type { PeerReports } from '../peer-reports.ts';
import { refusalOfRoles } from './pending-upgrades.ts';
import type { ProposalBatch } from './proposal-queue.ts';
import type { Proposals } from './proposals.ts';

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
  /** Whether the lockout is sent alone, because a pending upgrade carries the seal. */
  readonly isForUpgrade: boolean;
  readonly isStrict: boolean;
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
  /** The term whose leader has not put a strict lockout in force. */
  #unstrictIn: Term | null = null;
  /** Why the lockout for the pending upgrade was rejected, until `prepareUpgrade` has reported it. */
  #upgradeRefusal: RaftError | null = null;
  /** Each upgrade with its terms, so that a retry sends the same bytes and can reuse their signature. */
  readonly #upgrades = new WeakMap<Uint8Array, Uint8Array>();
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

  get #mayBeStrict(): boolean {
    const { raft, machine } = this.#init;
    return machine.definition.canBeStrict === true && raft.contact?.term !== this.#unstrictIn;
  }

  /** Whether an upgrade needs no further lockout. */
  get #isReadyForUpgrade(): boolean {
    const { hasLockout, hasStrictLockout } = this.#init.machine.sealing;
    return hasStrictLockout || (hasLockout && !this.#mayBeStrict);
  }

  /** Whether commands wait until the group is sealed. */
  get #isAwaited(): boolean {
    const { seal, unused } = this.#init.machine.sealing;
    if (seal !== null || unused === null || !this.#isSealable) return false;
    // An owner seals a new group at once, so any other user is in an empty group that an earlier release has created.
    return unused === 'restored' || this.#maySeal;
  }

  /** Whether this member's commands wait for a seal that only an owner can send. */
  get needsOwner(): boolean {
    return this.#isAwaited && this.#mayWrite && !this.#maySeal;
  }

  /** The seal under which this member's next command is expected to run, and the number of entries that precede it. */
  get expected(): { readonly seal: Seal | null; readonly entries: number } {
    const { machine } = this.#init;
    if (!this.#isAwaited) return { seal: machine.seal, entries: 0 };
    // The leader puts an entry that sets the first version before the lockout.
    return {
      seal: this.#sealFor(this.#running),
      entries: machine.version === null ? 3 : machine.sealing.hasLockout ? 1 : 2,
    };
  }

  #sealFor(version: number): Seal {
    const { machine, random, region } = this.#init;
    const strictSince = this.#mayBeStrict ? 0 : null;
    if (this.#proposed?.version === version && this.#proposed.strictSince === strictSince) return this.#proposed;
    const word = (): number => random.below(2 ** 32);
    const chosen = this.#proposed ?? { timeZone: 'UTC', locale: 'en-US', ...region?.(), seed: [word(), word()] };
    const options = machine.definition.sealedOptionsOf?.(version) ?? null;
    return (this.#proposed = {
      ...chosen,
      locale: portableLocale(chosen.locale),
      index: 0,
      version,
      options,
      strictSince,
    });
  }

  /**
   * Sends the request that is needed, if any.
   * @returns whether this member's proposals may follow
   */
  send(send: (batch: ProposalBatch) => boolean): boolean {
    const { machine, proposals, hasDue } = this.#init;
    if ((machine.seal !== null && machine.sealing.hasStrictLockout) || !this.#isSealable) return true;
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
    const { raft, machine, proposals, signing, hasDue } = this.#init;
    // A session needs a recent index, and a member that is behind may not know of the seal yet.
    const isCaughtUp = raft.snapshotPoint()?.term === raft.contact?.term;
    if (!isCaughtUp || !this.#maySeal) return null;
    const running = this.#running;
    const isStrict = this.#mayBeStrict;
    if (isAwaited) {
      // A group without entries counts as empty. With access control it has some, and no owner may be online later.
      const isNeeded = proposals.pending > 0 || signing.isActive || hasDue();
      return isNeeded ? { version: running, isForUpgrade: false, isStrict } : null;
    }
    const { hasLockout } = machine.sealing;
    const upgrade = proposals.upgrades.first(running);
    if (upgrade !== undefined) {
      const version = versionOf(upgrade.payload);
      const refusal = machine.stateError ?? this.#upgradeRefusal ?? refusalOfRoles(signing.roles, version);
      return !this.#isReadyForUpgrade && refusal === null ? { version, isForUpgrade: true, isStrict } : null;
    }
    this.#upgradeRefusal = null;
    if (machine.seal !== null) return null;
    // Code that lacks the running version does not know its options.
    if (machine.definition.forProposals(running).version !== running) return null;
    return { version: hasLockout ? running : whenHarmless, isForUpgrade: false, isStrict: false };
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

  #requestFor({ version, isForUpgrade, isStrict }: Goal): Request {
    const { raft, peers, policy } = this.#init;
    const { upstream, contact, configuration } = raft;
    const link = upstream === null ? null : peers.linkTo(upstream);
    // A leader of 1.0.0-rc.3 refuses such a lockout while a voter is away, or an older release is connected to it.
    const members = version === whenHarmless ? [configuration.version, peers.linked.length, peers.departures] : [];
    // A change of the permissions can invalidate a session (P5).
    const circumstances = [version, isForUpgrade, isStrict, contact?.term, policy.revision, ...members].join();
    if (this.#request?.circumstances === circumstances && this.#request.link === link) return this.#request;
    const backoff = new Backoff(firstRetryMs, longestRetryMs);
    return (this.#request = { circumstances, link, backoff, attempt: null, retryAt: null, isAppended: false });
  }

  #newAttempt({ version, isForUpgrade, isStrict }: Goal): Attempt {
    const { id, raft } = this.#init;
    const running = this.#running;
    const terms = isForUpgrade ? undefined : this.#sealFor(running);
    const payloads = [haltingPayload];
    if (isStrict) payloads.push(strictLockout(terms));
    else if (terms !== undefined) payloads.push(sealingUpgrade(running, terms));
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
    if (goal.isStrict && verdict?.kind === 'applied' && machine.outcomeOf(session, 2)?.verdict.kind === 'rejected')
      this.#unstrictIn = raft.contact?.term ?? null;
    const supported = isRejected ? supportedVersionIn(verdict.reason) : null;
    // The versions allow the lockout, but its limit was not raised: 1.0.0-rc.2 leads or serves, behind 1.0.0-rc.3.
    const isBlocked = supported !== null && supported >= goal.version;
    if (isRejected && goal.isForUpgrade) {
      const why = isBlocked
        ? 'the leader or a server runs an older release of Flotilla'
        : `a majority supports only version ${supported ?? this.#running}`;
      this.#upgradeRefusal = upgradeTooEarly(goal.version, why);
    }
    this.#retryIn(request, isBlocked ? slowRetryMs : request.backoff.next(), goal.version !== whenHarmless);
  }

  #retryIn(request: Request, delayMs: number, wakes: boolean): void {
    const { clock, wake } = this.#init;
    request.retryAt = clock.now() + delayMs;
    this.#stopTimer?.();
    this.#stopTimer = wakes && !this.#isStopped ? clock.after(delayMs + 1, wake) : null;
  }

  /**
   * Returns the payload to send for a pending upgrade, the error with which it must be refused, or null while it waits
   * for the lockout. It does not wait for a member's update, because it holds up later commands.
   */
  prepareUpgrade(upgrade: Uint8Array): Uint8Array | RaftError | null {
    const version = versionOf(upgrade);
    // An earlier release may have left such an upgrade in the outbox.
    const refusal = refusalOfRoles(this.#init.signing.roles, version);
    if (refusal !== null) return refusal;
    if (!this.#isSealable) return upgrade;
    if (!this.#maySeal) return new RaftError('NOT_ALLOWED', 'only an owner may upgrade the group');
    if (this.#isReadyForUpgrade) {
      const sealing = this.#upgrades.get(upgrade) ?? sealingUpgrade(version, this.#sealFor(version));
      this.#upgrades.set(upgrade, sealing);
      return sealing;
    }
    return this.#upgradeRefusal;
  }

  stop(): void {
    this.#isStopped = true;
    this.#stopTimer?.();
  }
}
