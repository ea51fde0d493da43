/** The public types of `group.users`, `group.invites` and `group.me`. The access-control feature implements them. */
import type { HostId, InviteId, PersonId } from '../ids.ts';
import type { Author, Role } from '../machine/author.ts';
import type { CallOptions } from './calls.ts';

/** The role that an invite grants, and the limits on its use. */
export interface InviteTerms {
  readonly id: InviteId;
  /** The role granted to users who join with the invite. */
  readonly role: Role;
  /** The number of remaining uses; null for unlimited. */
  readonly uses: number | null;
  /** When the invite expires, in milliseconds since the Unix epoch; null for never. */
  readonly until: number | null;
  /** A description of the invite's purpose; empty if there is none. */
  readonly label: string;
  /** Whether the invite is a device link, which adds a device to its creator and grants the creator's role. */
  readonly isForDevice: boolean;
}

export interface Invite extends InviteTerms {
  /** The user who created the invite; null for the group's initial invites. */
  readonly by: PersonId | null;
  /**
   * The user who revoked the invite, directly or by removing or demoting a user, or by removing a device; null if it
   * was not revoked.
   */
  readonly endedBy: PersonId | null;
}

/** Describes a link that has had no effect, because this browser had joined the group before. */
export interface UnusedInvite {
  /**
   * `role`: the link grants a role that the user lacks. `device`: it is another user's device link. `unknown`: this
   * browser's copy of the group does not list the invite, for example because no member has been online since.
   */
  readonly kind: 'role' | 'device' | 'unknown';
  /** What has happened and what to do, for developers. It is also logged as a console warning. */
  readonly message: string;
  /** The same for end users. */
  readonly userMessage: string;
}

/** The current user of an access-controlled group. */
export interface Me extends Author {
  /** The id of this browser. */
  readonly device: HostId;
}

/** A user, as listed by `Users.list`. */
export interface UserEntry extends Author {
  /** The most recent `name` field of the user's presence value; empty if there was none. */
  readonly name: string;
  /**
   * The user who created the invite that this user joined with. Null for the group's initial users, and for users who
   * joined with one of its initial invites.
   */
  readonly invitedBy: PersonId | null;
  /** The id of the invite that this user joined with. Null for the group's initial users. */
  readonly cameBy: InviteId | null;
  /** When the user last sent a command, in milliseconds since the Unix epoch, accurate to about a minute. */
  readonly lastSeen: number;
  /** The ids of the user's devices (browsers). */
  readonly devices: readonly HostId[];
}

/** An invite, as listed by `Invites.list`. */
export interface InviteEntry extends Invite {
  /** The invite link, as a URL fragment. Null unless this browser created the invite and still stores its key. */
  readonly link: string | null;
}

/** An invite that was revoked because a user was removed or demoted, or a device was removed. */
export interface EndedInvite extends InviteEntry {
  /**
   * The link of the replacement invite, which has the same role and label and the remaining uses and lifetime. Null if
   * there is no replacement: when the caller is not (or no longer) an owner, and for a device link, an expired invite,
   * an invite that another owner has just created, or one older than the newest 100 valid invites.
   */
  readonly newLink: string | null;
}

/** Options of `Invites.create`. */
export interface NewInviteOptions extends CallOptions {
  /** The role granted to users who join with the invite. Default: `editor`. */
  readonly role?: Role;
  /** How many times the invite can be used. Default: unlimited. */
  readonly uses?: number;
  /** When the invite expires, in milliseconds since the Unix epoch. Default: never. */
  readonly until?: number;
  /** A description of the invite's purpose, 1 to 100 characters. Default: none. */
  readonly label?: string;
}

/** An id from `Users.list`, or the application's user id of an account. */
export type UserId = PersonId | (string & NonNullable<unknown>);

/**
 * Manages the users of an access-controlled group. Each change is applied at most once, and its promise resolves when
 * it has taken effect in this tab. Methods reject with a RaftError: NOT_ALLOWED, whose message gives the reason, or any
 * error of `propose`. The last owner cannot be removed or demoted.
 *
 * The sync status shows a call of `setRole`, `remove` or `removeDevice` while it waits, and keeps its failure, also
 * across a reload. With `timeoutMs: Infinity`, a call waits for as long as the group is open.
 */
export interface Users {
  /** All users of the group, online or offline. The array is referentially stable until it changes. */
  get list(): readonly UserEntry[];
  /** The entries of `list` to show as members: all but the group's server or backend, whatever role that has. */
  get people(): readonly UserEntry[];
  /**
   * Changes a user's role. Only owners may call it. A demotion revokes the invites that grant more than the new role,
   * because the user may know them.
   * @param person an id from `list`, or the application's user id of an account, even one that has not joined yet
   * @returns the revoked invites; `EndedInvite.newLink` is the replacement link, if there is one
   */
  setRole(person: UserId, role: Role, options?: CallOptions): Promise<readonly EndedInvite[]>;
  /**
   * Removes a user and all their devices. Owners can remove other users, which revokes every invite that is not used
   * up, because the user may know it. Any user can remove themselves, which leaves the group and revokes nothing.
   * An account that an owner has removed, even before it joined, is refused on every browser until `readmit`.
   * @returns the revoked invites; `EndedInvite.newLink` is the replacement link, if there is one
   */
  remove(person: UserId, options?: CallOptions): Promise<readonly EndedInvite[]>;
  /** Lets a removed account join again, with the role that it had. Only the application's backend may call it. */
  readmit(person: UserId, options?: CallOptions): Promise<void>;
  /**
   * Removes a user, and discards their id and name and all of the group's earlier commands. Delete the user's data from
   * the state first. Resolves when the server's store is free of them, which waits for the change feeds. Only the
   * application's backend may call it. The default timeout is 60 s; after a failure, call it again.
   * @returns the revoked invites, as for `remove`
   */
  erase(person: UserId, options?: CallOptions): Promise<readonly EndedInvite[]>;
  /**
   * Removes one device, for example a lost phone. Users can remove their own devices, and owners can remove any. This
   * revokes every invite that is not used up; only a call by an owner creates replacements.
   *
   * Removing a user's last device removes the user, like `remove`. If it is your own last device, you leave the group
   * and no invite is revoked.
   * @returns the revoked invites; `EndedInvite.newLink` is the replacement link, if there is one
   */
  removeDevice(device: HostId, options?: CallOptions): Promise<readonly EndedInvite[]>;
  /**
   * Creates a single-use link that adds another device to the current user. It expires after ten minutes, or when the
   * user creates another device link. An account signs in on the other device instead, and gets NOT_ALLOWED.
   * So does every user of a group that has gained roles, until an owner has revoked its original links.
   */
  linkDevice(options?: CallOptions): Promise<string>;
  /**
   * Makes the current user an owner, provided that the user has write access and no owner has sent a command for 30
   * days. Time during which the group was closed counts only while the group's server, or another user with write
   * access, is online to confirm the date.
   */
  takeOver(options?: CallOptions): Promise<void>;
}

/** Manages the invites of an access-controlled group. Its methods resolve and reject like those of `Users`. */
export interface Invites {
  /**
   * The group's invites, oldest first, including revoked and expired ones. Only a user's latest device link is listed,
   * and at 1,000 invites a new one displaces the oldest revoked or used-up one. Referentially stable until the list
   * changes.
   */
  get list(): readonly InviteEntry[];
  /**
   * Returns the link of a valid (not revoked, expired or used up) invite that grants exactly `role`: the newest one
   * created in this browser, else the one that this browser joined with. Returns null if there is none, or if `role` is
   * higher than the current user's. Never returns a device link.
   */
  linkFor(role: Role): string | null;
  /**
   * Creates an invite and returns its link as a URL fragment. Append it to `location.origin + location.pathname`. Only
   * owners may call it. While the link from before the group had roles is valid, a link that would grant less than it
   * does is refused with NOT_ALLOWED, unless it is for readers.
   */
  create(options?: NewInviteOptions): Promise<string>;
  /**
   * Revokes an invite. Owners can revoke any invite, and other users only their own. Users who already joined with it
   * keep their access.
   */
  revoke(invite: InviteId, options?: CallOptions): Promise<void>;
}

/** What a user has ended: her personal link, a user or another device, a role, or an invite. */
export type RestrictionKind = 'link' | 'removal' | 'role' | 'invite';
