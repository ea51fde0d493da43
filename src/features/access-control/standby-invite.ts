/**
 * Tracks the invite that this browser presents for admission. A browser that opens an invite while it is already a
 * member retains it as a standby invite: the group may have removed the browser while it was offline, and it then
 * rejoins with that invite.
 */
import { type GroupKeys, type InviteKey, wasRemoved, withLeaving } from '../../identity/stored-keys.ts';
import type { KeyStore } from './key-store.ts';
import type { ReplicaView } from './replica-view.ts';

const asMember = ({ isSpare: _isSpare, isUnlisted, ...keys }: GroupKeys): GroupKeys =>
  isUnlisted === true ? { ...keys, isOut: false } : keys;

export class StandbyInvite {
  readonly #replica: ReplicaView;
  readonly #store: KeyStore;
  #key: InviteKey | null;
  #isHeld: boolean;
  /** Whether the store marks this browser as unlisted. A later recovery can bring its admission back. */
  #isUnlisted: boolean;
  /** Whether a read is in flight to confirm that this browser is still a member. */
  #isCheckingMembership = false;
  #isRejoining = false;

  constructor(replica: ReplicaView, store: KeyStore, stored: GroupKeys | undefined) {
    this.#replica = replica;
    this.#store = store;
    this.#key = stored?.cameBy ?? null;
    this.#isHeld = stored?.isSpare === true;
    this.#isUnlisted = stored?.isUnlisted === true;
  }

  /**
   * The key of the invite that this browser joins or rejoins with. Null if it created the group, or joined with a link
   * that has no invite key.
   */
  get key(): InviteKey | null {
    return this.#key;
  }

  /** Whether this browser was removed and is rejoining with its standby invite. */
  get isRejoining(): boolean {
    return this.#isRejoining;
  }

  /**
   * Persists that the group no longer admits this browser.
   * @param isUnlisted whether the group merely does not list it. That never overrides an earlier removal.
   * @returns the stored keys, if any. See `isRejoining` for whether the browser holds a standby invite.
   */
  async recordRemoval(isUnlisted: boolean): Promise<GroupKeys | undefined> {
    let stored: GroupKeys | undefined;
    let rejoins = this.#isHeld;
    this.#isHeld = false;
    await this.#store.update(({ isSpare = false, ...keys }) => {
      // The standby invite may have been opened in another tab, so take its key from the store.
      if (isSpare) this.#key = keys.cameBy;
      rejoins ||= isSpare;
      stored = {
        ...withLeaving(keys, !rejoins && keys.isLeaving === true),
        isOut: !rejoins || keys.isOut === true,
        isUnlisted: isUnlisted && !wasRemoved(keys),
      };
      return stored;
    });
    this.#isRejoining = rejoins;
    return stored;
  }

  /** Persists a removal that an empty member has learned of. It has presented its newest invite, and cannot rejoin. */
  recordRefusal(): Promise<void> {
    return this.#store.update((keys) => ({ ...keys, isOut: true, isUnlisted: false, isSpare: false }));
  }

  /** Discards the standby invite and the unlisted mark once a linearizable read confirms this browser's membership. */
  reconcile(): void {
    const replica = this.#replica;
    if (!(this.#isHeld || this.#isUnlisted) || this.#isCheckingMembership || !replica.canRead) return;
    this.#isCheckingMembership = true;
    replica.member.read(({ kind }) => {
      this.#isCheckingMembership = false;
      if (kind !== 'ready' || replica.role === null) return;
      this.#isHeld = false;
      this.#isUnlisted = false;
      // If the write fails, the check is repeated when the group is reopened.
      this.#store.update(asMember).catch(() => undefined);
    });
  }
}
