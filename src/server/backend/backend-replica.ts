/**
 * A backend's replica of one group. It is a secondary tab of the server: it has the namespace's host key, lives in
 * memory, and never acquires the store's lock, so it never votes and is not in the configuration.
 */
import type { Clock } from '../../clock.ts';
import { RaftError } from '../../errors.ts';
import { tableOf } from '../../features/access-control/member/access-policy.ts';
import { allowingRecovery, type CallOptions, unlessAborted } from '../../group/calls.ts';
import type { FeatureContext } from '../../host/feature-context.ts';
import type { AnyGroup, AnyMachine } from '../../host/feature.ts';
import type { Host } from '../../host/host.ts';
import type { OpeningOptions } from '../../host/opening-options.ts';
import type { StoreLocks } from '../../host/platform.ts';
import { identityOf } from '../../identity/host-keys.ts';
import { signalingOf } from '../../identity/invite.ts';
import { type HostId, hostOf, type PersonId } from '../../ids.ts';
import type { OwnerCaller } from '../namespaces/owner-calls.ts';
import type { FoundGroup } from '../namespaces/backend-calls.ts';
import { AwaitedRecovery } from './awaited-recovery.ts';
import { openBackendHost } from './backend-host.ts';
import { ReplicaDatabase } from './replica-database.ts';
import type { EndedInvite } from '../../group/users.ts';
import { Erasure } from './erasure.ts';
import { supplySnapshot } from './snapshot-supply.ts';

export interface BackendReplicaInit {
  readonly clock: Clock;
  readonly owner: OwnerCaller;
  readonly name: string;
  readonly machine: AnyMachine;
  readonly options: OpeningOptions<unknown>;
  readonly connect: () => WebSocket;
  /** Returns the namespace's address for pages. Throws while that is not known. */
  readonly address: () => string;
}

/** How often a replica without a link or a quorum asks the owner about its group. */
const checkMs = 500;

const lockedForever: StoreLocks = {
  take: () => Promise.resolve(null),
  waitFor: (_group, signal) => new Promise((resolve) => signal.addEventListener('abort', () => resolve(null))),
  preempt: () => undefined,
};

/**
 * The replica runs until its group stops or `close` is called, which is final. Meanwhile it checks itself every
 * `checkMs`, one check at a time:
 *
 * - If it has no link, it looks its group up at the owner, and closes if the group was deleted, or restored with
 *   another host key.
 * - If it has a write pending and no quorum, it requests a recovery. A replica that only reads never does.
 *
 * Its record has a stand-in for the server's address until `requireAddress` succeeds.
 */
export class BackendReplica {
  readonly group: AnyGroup;
  readonly #init: BackendReplicaInit;
  readonly #host: Host;
  readonly #database: ReplicaDatabase;
  readonly #stopChecking: () => void;
  readonly #isOwned: boolean;
  #owesSnapshot: boolean;
  #isChecking = false;
  #hasAddress = false;
  /** The number of operations that wait for a recovery before they are proposed. */
  #delayedWrites = 0;

  private constructor(
    init: BackendReplicaInit,
    host: Host,
    database: ReplicaDatabase,
    group: AnyGroup,
    { isOwned, wantsSnapshot }: FoundGroup,
  ) {
    this.#owesSnapshot = wantsSnapshot === true;
    this.#database = database;
    this.#isOwned = isOwned;
    this.group = group;
    this.#init = init;
    this.#host = host;
    this.#stopChecking = init.clock.every(checkMs, () => void this.#check());
    group.on('stopped', (reason) => this.close(reason));
  }

  /**
   * Starts an empty replica, which then catches up from the server's member.
   * @throws RaftError WRONG_MACHINE; INVALID_ARGUMENT for a machine that cannot start
   */
  static async open(init: BackendReplicaInit, found: FoundGroup): Promise<BackendReplica> {
    const { clock, owner, name, machine, options, connect } = init;
    const { hostKey, isOwned, restoredIndex } = found;
    const database = new ReplicaDatabase(await identityOf(hostKey), { clock, owner, name, group: found.record.group });
    const record = await database.initialize(found);
    const feature =
      restoredIndex === undefined
        ? undefined
        : (context: FeatureContext) => new AwaitedRecovery(context, database, found);
    const shared = { database, durability: 'strict', locks: lockedForever } as const;
    const host = await openBackendHost({ database, shared, clock, connect, feature, isGuest: !isOwned });
    try {
      // This replica is in memory, and could lock no outbox.
      const group = await host.open(machine, record, { ...options, outbox: false });
      return new BackendReplica(init, host, database, group, found);
    } catch (error) {
      host.close();
      throw error;
    }
  }

  /** Aborted, with RECOVERED, if a recovery replaces the entries that are visible now. Undefined if none can. */
  get historyReplaced(): AbortSignal | undefined {
    const features = this.#awaitsRecovery ? this.#host.internals().groups.get(this.group.id)?.features : undefined;
    return features?.find((feature) => feature instanceof AwaitedRecovery)?.historyReplaced;
  }

  get #hasPeer(): boolean {
    return (this.#host.replicaOf(this.group.id)?.member.components.peers.linked.length ?? 0) > 0;
  }

  get #awaitsRecovery(): boolean {
    return this.group.control.replica().awaitsRecovery === true;
  }

  /**
   * Waits until the replica has everything that was committed before this call, or the restored state while the group
   * awaits recovery.
   * @throws RaftError RECOVERED if the server has lost data since this replica was opened; ABORTED
   */
  async catchUp(signal: AbortSignal): Promise<void> {
    const ended = new AbortController();
    const limits = { timeoutMs: Infinity, signal: ended.signal };
    try {
      await unlessAborted(signal, Promise.race([this.group.barrier(limits), this.#untilRestored(ended.signal)]));
    } finally {
      ended.abort(null);
    }
  }

  /** Sends a snapshot, once, if the server has asked for one. After a failure, the server asks the next replica. */
  async supplySnapshot(signal: AbortSignal): Promise<void> {
    const replica = this.#host.replicaOf(this.group.id);
    if (!this.#owesSnapshot || replica === null) return;
    this.#owesSnapshot = false;
    await unlessAborted(signal, supplySnapshot(this.#init.owner, this.#init.name, replica)).catch(() => undefined);
  }

  /** Resolves once the group awaits recovery and the replica has the restored state. */
  async #untilRestored(signal: AbortSignal): Promise<void> {
    for (let isDue = this.#awaitsRecovery; ; isDue = false) {
      if (!isDue) await this.#pause(signal);
      const found = await this.#database.lookUp();
      if (found?.kind !== 'found' || found.restoredIndex === undefined) continue;
      if (!this.#awaitsRecovery) throw new RaftError('RECOVERED', 'the server has restored the group: open it again');
      // A stopped member sends no further entries.
      const { commit } = this.group.status().member;
      const index = found.isRolledBack && commit > 0 ? commit : found.restoredIndex;
      await this.group.waitFor(index, { timeoutMs: Infinity, signal });
      return;
    }
  }

  /** Resolves after `checkMs`, or never if `signal` is aborted first. */
  #pause(signal: AbortSignal): Promise<void> {
    return new Promise((resolve) => {
      if (signal.aborted) return;
      const stopTimer = this.#init.clock.after(checkMs, () => {
        signal.removeEventListener('abort', stopTimer);
        resolve();
      });
      signal.addEventListener('abort', stopTimer);
    });
  }

  /**
   * Puts the server's address into the group's record. Call it before an invite is built.
   * @throws RaftError INVALID_ARGUMENT if the address is not known yet
   */
  requireAddress(): void {
    if (this.#hasAddress || this.group.status().stopped !== null) return;
    const signaling = signalingOf(this.#init.address());
    // The features share this object, and read the address from it whenever they create an invite.
    Object.assign(this.#host.internals().groups.get(this.group.id)?.record ?? {}, { signaling });
    this.#hasAddress = true;
  }

  /**
   * Enables accounts if an operation on `user` needs them, because that user has not joined the backend's group.
   * Returns null if it does not.
   */
  enableAccountsFor(user: PersonId, options: CallOptions): Promise<unknown> | null {
    const table = tableOf(this.#host.replicaOf(this.group.id)?.member);
    if (!this.#isOwned || table?.isEnabled !== true || table.backend !== null) return null;
    // A user who joined by invite has the id of their first device.
    const isNeeded = table.user(user) === null && !table.wasRemoved(user as string as HostId);
    return isNeeded ? this.#enableAccounts(options) : null;
  }

  async #enableAccounts(options: CallOptions): Promise<void> {
    if (this.#awaitsRecovery) {
      this.#delayedWrites++;
      await this.group.barrier(allowingRecovery(options)).finally(() => this.#delayedWrites--);
    }
    await this.#init.owner.call(this.#init.name, 'enableAccounts', this.group.id);
  }

  /** See `Users.erase`. */
  async erase(user: PersonId, options: CallOptions): Promise<readonly EndedInvite[]> {
    const { group } = this;
    if (!this.#isOwned || group.me === null) {
      throw new RaftError('NOT_ALLOWED', 'only a group that the backend has created, with `may`, can erase a user');
    }
    this.#delayedWrites++;
    return new Erasure({ ...this.#init, group, user }).run(options).finally(() => this.#delayedWrites--);
  }

  async #check(): Promise<void> {
    if (this.#isChecking) return;
    const { owner, name } = this.#init;
    const { link, quorum } = this.group.status();
    // A restored server is outside the configuration, so the status does not list its link.
    const isLinked = link.connected.length > 0 || (this.#awaitsRecovery && this.#hasPeer);
    const isWriting = this.group.control.proposing.unsettled + this.#delayedWrites > 0;
    this.#isChecking = true;
    // After a failure, the next check retries.
    if (isWriting && !quorum.reached) await owner.call(name, 'requestRecovery', this.group.id).catch(() => null);
    if (!isLinked) await this.#reconnect();
    this.#isChecking = false;
  }

  /** Stops the replica if its group was deleted. Otherwise reconnects without backoff, because the owner responds. */
  async #reconnect(): Promise<void> {
    const { name } = this.#init;
    const found = await this.#database.lookUp();
    const { stopped, signaling } = this.group.status();
    if (found === null || stopped !== null) return;
    if (found.kind === 'empty' || found.kind === 'missing') {
      this.close(new RaftError('NO_SUCH_GROUP', `the group of the namespace "${name}" was deleted`));
    } else if (found.kind === 'found' && hostOf(found.record.member) !== this.#host.id) {
      this.close(new RaftError('RECOVERED', 'the server has restored the group with another host key: open it again'));
    } else if (signaling === 'connecting') {
      this.#host.internals().groups.connector.recheck?.('online');
    }
  }

  close(reason: RaftError): void {
    this.#stopChecking();
    this.#host.close(reason);
  }
}
