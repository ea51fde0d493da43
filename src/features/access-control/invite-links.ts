/**
 * Builds invite links from the keys that this browser holds: those of invites created here, and the one it joined with.
 * The group stores only public keys, so a link cannot be rebuilt from the group's data. `AccessControl` has one
 * `InviteLinks` per group.
 */
import { toBase64Url } from '../../encoding/base64url.ts';
import type { Credentials } from '../../identity/derived-keys.ts';
import type { GroupKeys, InviteKey } from '../../identity/stored-keys.ts';
import { encodeInvite } from '../../identity/invite.ts';
import { inviteKeys, newInviteKey, readOnlyLinkKeys, roomInviteKey } from './keys/invite-key.ts';
import type { GroupRoom } from '../../identity/group-room.ts';
import type { GroupId, HostId, RandomBytes, InviteId } from '../../ids.ts';
import type { InviteTerms, Invite } from '../../group/users.ts';
import type { Role } from '../../machine/author.ts';
import { ranksBelow } from './table/access-rules.ts';
import type { AccessTable } from './table/access-table.ts';
import type { GroupRecord } from '../../storage/database.ts';

type CreatedInvite = GroupKeys['made'][number];
type ChangeKeys = (change: (keys: GroupKeys) => GroupKeys) => Promise<void>;

const withId = async (group: GroupId, key: InviteKey): Promise<CreatedInvite> => ({
  id: toBase64Url((await inviteKeys(group, key)).publicKey) as InviteId,
  key,
});

const newInvite = (group: GroupId, random: RandomBytes): Promise<CreatedInvite> => withId(group, newInviteKey(random));

/** Derives the invite that anyone who knows the room's name can use. */
export const roomInvite = async (group: GroupId, room: GroupRoom): Promise<CreatedInvite> =>
  withId(group, await roomInviteKey(group, room));

/** Generates the keys that a group's creator stores for its first two invites: one for editors and one for readers. */
export async function firstKeys(group: GroupId, random: RandomBytes): Promise<GroupKeys> {
  const made = [await newInvite(group, random), await newInvite(group, random)];
  return { cameBy: null, made, secrets: [] };
}

export const openTo = (id: string, role: Role): InviteTerms => ({
  id: id as InviteId,
  role,
  uses: null,
  until: null,
  label: '',
  isForDevice: false,
});

/**
 * Returns the invites that exist when access control is enabled: the editor and reader invites of a new group, or the
 * full and read-only links of an older one, plus an editor invite for each room. The log records their roles, and a
 * group that an earlier release has upgraded has `owner` for its full link.
 */
export async function firstInvites(
  { group, keys, rooms = [] }: GroupRecord,
  credentials: Credentials,
): Promise<readonly InviteTerms[]> {
  const inRooms = await Promise.all(rooms.map((room) => roomInvite(group, room)));
  const named = inRooms.map(({ id }) => openTo(id, 'editor'));
  const [editors, readers] = keys?.made ?? [];
  if (editors !== undefined && readers !== undefined) {
    return [openTo(editors.id, 'editor'), openTo(readers.id, 'reader'), ...named];
  }
  const readOnly = await readOnlyLinkKeys(credentials);
  return [
    ...named,
    openTo(toBase64Url(credentials.writerPublicKey), 'editor'),
    openTo(toBase64Url(readOnly.publicKey), 'reader'),
  ];
}

/** The terms of an invite that decide the form of its link. */
type LinkTerms = Pick<InviteTerms, 'role' | 'uses' | 'isForDevice'>;

export interface InviteLinksInit {
  readonly record: GroupRecord;
  readonly credentials: Credentials;
  readonly device: HostId;
  readonly random: RandomBytes;
  readonly store: ChangeKeys;
  readonly table: () => AccessTable | null;
  /** Returns whether an invite still admits new devices: it is not revoked, expired or used up. */
  readonly isOpen: (invite: Invite) => boolean;
}

export class InviteLinks {
  readonly #init: InviteLinksInit;
  /** The keys of the invites created in this browser, oldest first. */
  #created: ReadonlyMap<InviteId, InviteKey>;
  #joinedWith: CreatedInvite | null = null;

  constructor(init: InviteLinksInit) {
    this.#init = init;
    this.#created = byId(init.record.keys?.made ?? []);
  }

  /** Derives the id of the invite that this browser joined with, so that its terms can be looked up. */
  async restore(): Promise<void> {
    const { group, keys } = this.#init.record;
    // If the key cannot be imported, its link is never offered. The failure is reported when joining needs the key.
    if (keys?.cameBy) this.#joinedWith = await withId(group, keys.cameBy).catch(() => null);
  }

  /** The invite of the full link from before access control was enabled. Null if the group has always had roles. */
  get #original(): Invite | null {
    const { credentials, table } = this.#init;
    return table()?.invite(toBase64Url(credentials.writerPublicKey) as InviteId) ?? null;
  }

  get isOldFullLinkOpen(): boolean {
    return this.#original?.endedBy === null;
  }

  /**
   * Returns whether a link with these terms would grant more than they say. Every link contains the old read-only link.
   * Unless it is a reader's, it also contains the full secret, and so the old full link.
   */
  async exposesOldLink({ role, uses, until, isForDevice }: LinkTerms & Pick<InviteTerms, 'until'>): Promise<boolean> {
    const { credentials, table } = this.#init;
    const original = this.#original;
    if (original === null) return false;
    const isLimited = uses !== null || until !== null;
    const hasFullSecret = credentials.kind === 'full' && (role !== 'reader' || isForDevice);
    const grantsLess = isLimited || (role !== 'owner' && role !== original.role);
    if (original.endedBy === null && hasFullSecret && grantsLess) return true;
    const readOnly = toBase64Url((await readOnlyLinkKeys(credentials)).publicKey) as InviteId;
    return isLimited && table()?.invite(readOnly)?.endedBy === null;
  }

  #link(key: InviteKey, { role, uses, isForDevice }: LinkTerms): string {
    const { record, credentials } = this.#init;
    const { group, signaling } = record;
    // The full secret without a key is the old full link, so a reader could strip the key and join with its role.
    const hidesSecret = role === 'reader' && !isForDevice && this.isOldFullLinkOpen;
    const access = hidesSecret ? credentials.readOnlyAccess : record.access;
    return encodeInvite({ group, access, signaling, key, ...(uses !== null && { hasLimitedUses: true }) });
  }

  /** Creates and stores the key of a new invite. The key admits nobody until the invite is committed. */
  async prepare(terms: LinkTerms): Promise<{ readonly id: InviteId; readonly link: string }> {
    const { record, random, store } = this.#init;
    const invite = await newInvite(record.group, random);
    await store((keys) => {
      // Refresh the cache from the stored list, because another tab may have added invites.
      const made = [...keys.made, invite];
      this.#created = byId(made);
      return { ...keys, made };
    });
    return { id: invite.id, link: this.#link(invite.key, terms) };
  }

  /** Returns the link of an invite; null if it was created in another browser, or the group does not list it. */
  linkOf(id: InviteId): string | null {
    const key = this.#created.get(id);
    const invite = this.#init.table()?.invite(id);
    return key && invite ? this.#link(key, invite) : null;
  }

  /**
   * Returns the link of a valid invite that grants exactly `role`: the newest one created in this browser, or else the
   * one that this browser joined with. Returns null if there is none, or if our own role is lower than `role`.
   */
  linkFor(role: Role): string | null {
    const { isOpen, record, credentials } = this.#init;
    const table = this.#init.table();
    if (table === null || ranksBelow(this.#role, role)) return null;
    const held = [...(this.#joinedWith === null ? [] : byId([this.#joinedWith])), ...this.#created];
    for (const [id, key] of held.reverse()) {
      const invite = table.invite(id);
      if (invite?.role === role && !invite.isForDevice && isOpen(invite)) return this.#link(key, invite);
    }
    const isOriginal = role === 'editor' && this.#original?.role === role && this.isOldFullLinkOpen;
    return isOriginal && this.#cameWithoutKey && credentials.kind === 'full' ? encodeInvite(record) : null;
  }

  get #cameWithoutKey(): boolean {
    return (this.#init.record.keys?.cameBy ?? null) === null;
  }

  get #role(): Role | null {
    const { table, device } = this.#init;
    return table()?.authorOf(device)?.role ?? null;
  }

  /**
   * The link for `Group.invite`: a valid editor invite if this browser holds one and may share it. Otherwise it falls
   * back to the link that this browser joined with (which may be revoked or expired), to the full link from
   * before access control, or to `readOnlyInvite`.
   */
  get invite(): string {
    const { record, table } = this.#init;
    const role = this.#role;
    const joinedWithOwnRole = role !== null && role !== 'owner' && role !== 'server' ? this.#joinedAs(role) : null;
    const link = this.linkFor('editor') ?? joinedWithOwnRole ?? this.#joinedAs('editor');
    if (link !== null) return link;
    // A browser that joined without an invite key shares the group's secret, unless that grants more than its own role.
    const mayShare = table()?.isEnabled !== true || !ranksBelow(role, this.#original?.role ?? 'owner');
    return this.#cameWithoutKey && mayShare ? encodeInvite(record) : this.readOnlyInvite;
  }

  /**
   * The link for `Group.readOnlyInvite`. Without a valid reader invite, it falls back to the group's read-only secret.
   * That link admits readers to a group created without access control until an owner revokes it. Any other group
   * refuses it with INVITE_ENDED.
   */
  get readOnlyInvite(): string {
    const { record, credentials } = this.#init;
    return this.linkFor('reader') ?? encodeInvite({ ...record, access: credentials.readOnlyAccess });
  }

  /**
   * Returns the link that this browser joined with if it grants exactly `role`. Returns null otherwise, for a device
   * link, or if our own role is lower than `role`. A revoked or expired link is returned too, so that its recipient
   * gets an error that explains why.
   */
  #joinedAs(role: Role): string | null {
    if (this.#joinedWith === null || ranksBelow(this.#role, role)) return null;
    const invite = this.#init.table()?.invite(this.#joinedWith.id);
    return invite?.role === role && !invite.isForDevice ? this.#link(this.#joinedWith.key, invite) : null;
  }
}

const byId = (invites: readonly CreatedInvite[]): Map<InviteId, InviteKey> =>
  new Map(invites.map(({ id, key }) => [id, key]));
