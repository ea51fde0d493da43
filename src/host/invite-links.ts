/**
 * Builds invite links from the keys that this browser holds: those of invites created here, and the one it joined with.
 * The group stores only public keys, so no other browser can show these links. `PeopleAccess` has one per group.
 */
import { toBase64Url } from '../encoding/base64url.ts';
import type { Credentials } from '../identity/derived-keys.ts';
import type { GroupKeys } from '../identity/stored-keys.ts';
import { encodeInvite } from '../identity/invite.ts';
import { type InviteKey, inviteKeys, newInviteKey, readOnlyLinkKeys, roomInviteKey } from '../identity/invite-key.ts';
import type { GroupRoom } from '../identity/room-name.ts';
import type { GroupId, HostId, RandomBytes } from '../ids.ts';
import type { InviteId, InviteTerms } from '../people/operations.ts';
import type { Invite } from '../people/records.ts';
import { isLess, type Role } from '../people/rules.ts';
import type { PeopleTable } from '../people/table.ts';
import type { GroupRecord } from '../storage/database.ts';

type MadeInvite = GroupKeys['made'][number];
type ChangeKeys = (change: (keys: GroupKeys) => GroupKeys) => Promise<void>;

const withId = async (group: GroupId, key: InviteKey): Promise<MadeInvite> => ({
  id: toBase64Url((await inviteKeys(group, key)).publicKey) as InviteId,
  key,
});

const newInvite = (group: GroupId, random: RandomBytes): Promise<MadeInvite> => withId(group, newInviteKey(random));

/** The invite that the name of a room gives. */
export const roomInvite = async (group: GroupId, room: GroupRoom): Promise<MadeInvite> =>
  withId(group, await roomInviteKey(group, room));

/** What the creator of a group stores: the keys of its first two invites, for editors and for readers. */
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
 * The invites with which people begin: those of a new group, or the two links that a group had before it had people.
 * And one for each of its rooms.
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
    openTo(toBase64Url(credentials.writerPublicKey), 'owner'),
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
  readonly people: () => PeopleTable | null;
  /** Whether an invite still admits newcomers. */
  readonly isOpen: (invite: Invite) => boolean;
}

export class InviteLinks {
  readonly #init: InviteLinksInit;
  /** The keys of the invites created in this browser, oldest first. */
  #made: ReadonlyMap<InviteId, InviteKey>;
  #cameBy: MadeInvite | null = null;

  constructor(init: InviteLinksInit) {
    this.#init = init;
    this.#made = byId(init.record.keys?.made ?? []);
  }

  /** Derives the id of the invite that this browser joined with, so that its terms can be looked up. */
  async restore(): Promise<void> {
    const { group, keys } = this.#init.record;
    // A key that cannot be imported is never handed out. The failure is reported when joining needs the key.
    if (keys?.cameBy) this.#cameBy = await withId(group, keys.cameBy).catch(() => null);
  }

  /** Whether the full link from before access control was enabled is still an open invite for owners. */
  get isOldFullLinkOpen(): boolean {
    const { credentials, people } = this.#init;
    return people()?.invite(toBase64Url(credentials.writerPublicKey) as InviteId)?.endedBy === null;
  }

  #link(key: InviteKey, { role, uses, isForDevice }: LinkTerms): string {
    const { record, credentials } = this.#init;
    const { group, signaling } = record;
    // The full secret alone is the old full link: a reader could cut off the key and join as an owner.
    const hidesSecret = role === 'reader' && !isForDevice && this.isOldFullLinkOpen;
    const access = hidesSecret ? credentials.readOnlyAccess : record.access;
    return encodeInvite({ group, access, signaling, key, ...(uses !== null && { hasLimitedUses: true }) });
  }

  /** Creates and stores the key of a new invite. The key admits nobody until the invite is committed. */
  async prepare(terms: LinkTerms): Promise<{ readonly id: InviteId; readonly link: string }> {
    const { record, random, store } = this.#init;
    const invite = await newInvite(record.group, random);
    await store((keys) => {
      // Another tab may have created some.
      const made = [...keys.made, invite];
      this.#made = byId(made);
      return { ...keys, made };
    });
    return { id: invite.id, link: this.#link(invite.key, terms) };
  }

  /** Returns the link of an invite; null if it was created in another browser. */
  linkOf(id: InviteId): string | null {
    const [key, invite] = [this.#made.get(id), this.#init.people()?.invite(id)];
    return key && invite ? this.#link(key, invite) : null;
  }

  /**
   * Returns the link of an open invite that grants exactly `role`: the newest one created here, else the one that this
   * browser joined with. Null if there is none.
   */
  linkFor(role: Role): string | null {
    const { people, isOpen } = this.#init;
    const table = people();
    if (table === null || isLess(this.#role, role)) return null;
    const held = [...(this.#cameBy === null ? [] : byId([this.#cameBy])), ...this.#made];
    for (const [id, key] of held.reverse()) {
      const invite = table.invite(id);
      if (invite?.role === role && !invite.isForDevice && isOpen(invite)) return this.#link(key, invite);
    }
    return null;
  }

  get #role(): Role | null {
    const { people, device } = this.#init;
    return people()?.authorOf(device)?.role ?? null;
  }

  /** See `Group.invite`. */
  get invite(): string {
    const { record, people } = this.#init;
    const role = this.#role;
    const joinedWithOwnRole = role !== null && role !== 'owner' && role !== 'server' ? this.#joinedAs(role) : null;
    const link = this.linkFor('editor') ?? joinedWithOwnRole ?? this.#joinedAs('editor');
    if (link !== null) return link;
    // A browser that has the group's secret itself, and not by a keyed invite, passes it on while it has full rights.
    const holdsSecret = (record.keys?.cameBy ?? null) === null;
    return holdsSecret && (role === 'owner' || people()?.hasBegun !== true)
      ? encodeInvite(record)
      : this.readOnlyInvite;
  }

  /**
   * See `Group.readOnlyInvite`. The last resort is the group's read-only secret. It admits readers to a group that
   * began without access control, until an owner revokes it, and is refused with INVITE_ENDED in any other group.
   */
  get readOnlyInvite(): string {
    const { record, credentials } = this.#init;
    return this.linkFor('reader') ?? encodeInvite({ ...record, access: credentials.readOnlyAccess });
  }

  /** Returns the link that this browser joined with if it grants `role`, also when it has ended: it then says why. */
  #joinedAs(role: Role): string | null {
    if (this.#cameBy === null || isLess(this.#role, role)) return null;
    const invite = this.#init.people()?.invite(this.#cameBy.id);
    return invite?.role === role && !invite.isForDevice ? this.#link(this.#cameBy.key, invite) : null;
  }
}

const byId = (invites: readonly MadeInvite[]): Map<InviteId, InviteKey> =>
  new Map(invites.map(({ id, key }) => [id, key]));
