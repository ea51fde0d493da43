/**
 * The in-memory database of a backend's replica. The namespace's owner supplies its record and stores its invite keys.
 */
import { Buffer } from 'node:buffer';
import { type Clock, pause } from '../../clock.ts';
import { emptyState } from '../../core/initial-state.ts';
import { throwIfAborted } from '../../group/calls.ts';
import type { Generation } from '../../identity/group-generation.ts';
import type { HostIdentity } from '../../identity/host-keys.ts';
import { signalingOf } from '../../identity/invite.ts';
import type { GroupId } from '../../ids.ts';
import type { GroupChange, GroupRecord } from '../../storage/database.ts';
import { MemoryDatabase } from '../../storage/memory.ts';
import { storeNewMember } from '../../storage/new-member.ts';
import type { FoundGroup, GroupLookup } from '../namespaces/backend-calls.ts';
import type { OwnerCaller } from '../namespaces/owner-calls.ts';

interface ReplicaDatabaseInit {
  readonly clock: Clock;
  readonly owner: OwnerCaller;
  readonly name: string;
  readonly group: GroupId;
}

/** Stands in for the server's address until that is known. The replica never dials an address. */
const unknownAddress = `ws://localhost#${'0'.repeat(43)}`;
const retryMs = 500;

export class ReplicaDatabase extends MemoryDatabase {
  readonly #init: ReplicaDatabaseInit;

  constructor(identity: HostIdentity, init: ReplicaDatabaseInit) {
    super(identity);
    this.#init = init;
  }

  /** Looks the group up at the owner. Resolves to null if the call fails. */
  lookUp(): Promise<GroupLookup | null> {
    const { owner, name, group } = this.#init;
    return owner.call(name, 'findGroup', group).catch(() => null);
  }

  /** Stores the group with an empty log or that of a rolled-back store, and returns its record. */
  async initialize(found: FoundGroup): Promise<GroupRecord> {
    const record = { ...found.record, signaling: signalingOf(unknownAddress), isCreator: found.isOwned };
    const state = found.stored?.state ?? emptyState(found.firstVoters);
    const snapshot = new Uint8Array(Buffer.concat(found.stored?.snapshot ?? []));
    await storeNewMember(this, record, state, (at, length) => Promise.resolve(snapshot.slice(at, at + length)));
    return record;
  }

  /** Waits until the server's member runs, empties the store for its generation, and returns that generation. */
  async renew(signal: AbortSignal): Promise<Generation> {
    for (;;) {
      const found = await this.lookUp();
      throwIfAborted(signal);
      if (found?.kind === 'found' && !found.isRolledBack) return (await this.initialize(found)).generation ?? [];
      await pause(this.#init.clock, retryMs);
    }
  }

  override async updateGroup(group: GroupId, change: GroupChange): Promise<void> {
    const { owner, name } = this.#init;
    const known = new Set((await this.group(group))?.keys?.made.map(({ id }) => id));
    const added = change.keys?.made.filter(({ id }) => !known.has(id)) ?? [];
    if (added.length > 0) await owner.call(name, 'storeInviteKeys', { group, keys: added });
    await super.updateGroup(group, change);
  }
}
