/**
 * A backend's replica of one group. It is a secondary tab of the server: it has the name's host key, lives in memory,
 * and never acquires the store's lock, so it never votes and is not in the configuration.
 */
import type { Clock } from '../../clock.ts';
import { emptyState } from '../../core/initial-state.ts';
import { RaftError } from '../../errors.ts';
import { tableOf } from '../../features/access-control/access-policy.ts';
import type { AnyGroup, AnyMachine } from '../../host/feature.ts';
import type { Host } from '../../host/host.ts';
import type { OpeningOptions } from '../../host/opening-options.ts';
import type { StoreLocks } from '../../host/platform.ts';
import { type HostIdentity, identityOf } from '../../identity/host-keys.ts';
import { signalingOf } from '../../identity/invite.ts';
import { type GroupId, type HostId, hostOf, type PersonId } from '../../ids.ts';
import type { InviteKeys } from '../hosting/group-index.ts';
import type { GroupChange } from '../../storage/database.ts';
import { MemoryDatabase } from '../../storage/memory.ts';
import { storeNewMember } from '../../storage/new-member.ts';
import type { OwnerCaller } from '../names/owner-calls.ts';
import type { FoundGroup } from '../names/backend-calls.ts';
import { openBackendHost } from './backend-host.ts';

export interface BackendReplicaInit {
  readonly clock: Clock;
  readonly owner: OwnerCaller;
  readonly name: string;
  readonly machine: AnyMachine;
  readonly options: OpeningOptions<unknown>;
  readonly connect: () => WebSocket;
  /** Returns the name's address for pages. Throws while that is not known. */
  readonly address: () => string;
}

/** How often a replica without a link asks the owner whether the group still exists. */
const checkMs = 500;
/** Stands in for the server's address until that is known. The replica never dials an address. */
const unknownAddress = `ws://localhost#${'0'.repeat(43)}`;

const lockedForever: StoreLocks = {
  take: () => Promise.resolve(null),
  waitFor: (_group, signal) => new Promise((resolve) => signal.addEventListener('abort', () => resolve(null))),
  preempt: () => undefined,
};

export class BackendReplica {
  readonly group: AnyGroup;
  readonly #init: BackendReplicaInit;
  readonly #host: Host;
  readonly #stopChecking: () => void;
  readonly #isOwned: boolean;
  #isChecking = false;
  #hasAddress = false;

  private constructor(init: BackendReplicaInit, host: Host, group: AnyGroup, isOwned: boolean) {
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
  static async open(
    init: BackendReplicaInit,
    { hostKey, record: stored, firstVoters, isOwned }: FoundGroup,
  ): Promise<BackendReplica> {
    const { clock, owner, name, machine, options, connect } = init;
    const record = { ...stored, signaling: signalingOf(unknownAddress) };
    const database = new ReplicaDatabase(await identityOf(hostKey), (keys) =>
      owner.call(name, 'storeInviteKeys', { group: record.group, keys }),
    );
    await storeNewMember(database, record, emptyState(firstVoters));
    const shared = { database, durability: 'strict', locks: lockedForever } as const;
    const host = await openBackendHost({ database, shared, clock, connect, isGuest: !isOwned });
    try {
      return new BackendReplica(init, host, await host.open(machine, record, options), isOwned);
    } catch (error) {
      host.close();
      throw error;
    }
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
   * Enables accounts if an operation on `person` needs them, because that user has not joined the backend's group.
   * Returns null if it does not.
   */
  enableAccountsFor(person: PersonId): Promise<unknown> | null {
    const table = tableOf(this.#host.replicaOf(this.group.id)?.member);
    if (!this.#isOwned || table?.isEnabled !== true || table.backend !== null) return null;
    // A user who joined by invite has the id of their first device.
    const isNeeded = table.person(person) === null && !table.wasRemoved(person as string as HostId);
    return isNeeded ? this.#init.owner.call(this.#init.name, 'enableAccounts', this.group.id) : null;
  }

  /** Stops the replica if its group was deleted. Otherwise reconnects without backoff, because the owner responds. */
  async #check(): Promise<void> {
    if (this.#isChecking || this.group.status().link.connected.length > 0) return;
    const { owner, name } = this.#init;
    this.#isChecking = true;
    // After a failure, the next check retries.
    const found = await owner.call(name, 'findGroup', this.group.id).catch(() => null);
    this.#isChecking = false;
    const { stopped, signaling } = this.group.status();
    if (found === null || stopped !== null) return;
    if (found.kind === 'empty' || found.kind === 'missing') {
      this.close(new RaftError('NO_SUCH_GROUP', `the group of the name "${name}" was deleted`));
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

/** An in-memory database that also persists the keys of new invites at the owner. */
class ReplicaDatabase extends MemoryDatabase {
  readonly #persist: (keys: InviteKeys) => Promise<unknown>;

  constructor(identity: HostIdentity, persist: (keys: InviteKeys) => Promise<unknown>) {
    super(identity);
    this.#persist = persist;
  }

  override async updateGroup(group: GroupId, change: GroupChange): Promise<void> {
    const known = new Set((await this.group(group))?.keys?.made.map(({ id }) => id));
    const added = change.keys?.made.filter(({ id }) => !known.has(id)) ?? [];
    if (added.length > 0) await this.#persist(added);
    await super.updateGroup(group, change);
  }
}
