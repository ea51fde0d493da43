/**
 * The records of the access-control table (users, devices and invites), and their encoding in snapshots.
 * Only `access-table.ts` and its `*-operations.ts` change them, in the apply loop.
 */
import type { Index } from '../../../core/types.ts';
import { keyedHash } from '../../../encoding/keyed-hash.ts';
import { FieldReader } from '../../../encoding/field-reader.ts';
import { decode, encode } from '../../../encoding/msgpack.ts';
import type { HostId, InviteId, PersonId } from '../../../ids.ts';
import { isInvite } from '../../../identity/stored-keys.ts';
import {
  isDevice,
  isName,
  isUserId,
  isRole,
  isSecret,
  readTerms,
  type SecretName,
  tableLimits,
  termsFields,
} from './operations.ts';
import type { Author, Role } from '../../../machine/author.ts';
import type { Invite } from '../../../group/users.ts';
import type { AccessRules } from './access-rules.ts';

export interface UserRecord extends Author {
  /** The user's latest display name; empty if there is none. */
  readonly name: string;
  /** The user who created the invite that this user joined with; null for the initial users and the initial invites. */
  readonly invitedBy: PersonId | null;
  readonly cameBy: InviteId | null;
  /** The group time of the user's last action, in milliseconds. */
  readonly seen: number;
  /** The leader's wall-clock time of the user's last action, in milliseconds since the Unix epoch. */
  readonly lastSeen: number;
  /**
   * The index of the entry that last demoted the user; null if there was none, or the user has become an owner since.
   */
  readonly demotedAt: Index | null;
}

export interface Device {
  readonly user: PersonId;
  /** The index of the entry that admitted the device. */
  readonly since: Index;
}

/** The record of a removed device. */
interface RemovedDevice {
  /** The index of the entry that removed the device. */
  readonly index: Index;
  /** The display name of the device's user at the time of the removal. */
  readonly name: string;
}

/** What the group remembers about a user of the application, even before they join and after they leave. */
export interface AccountRecord {
  /** The user's role; null until `authorize` or an owner has given one. */
  readonly role: Role | null;
  /** The role that `authorize` returned last; null if the user has never signed in. */
  readonly authorizedRole: Role | null;
  /** The display name that `authorize` returned last. */
  readonly authorizedName: string;
  /** The index of the entry that removed the user; null unless they are removed. */
  readonly removedAt: Index | null;
}

/** The format of the encoded table. Accounts add one to it, and two fields. Erasures add another one, and one field. */
const tableVersion = 1;
/** The maximum nesting depth of the encoded table, which contains lists of records. */
const maxDepth = 4;
const erasedPrefix = 'erased:';

export class AccessRecords {
  readonly rules: AccessRules;
  usersById: Map<PersonId, UserRecord> = new Map();
  #devices: Map<HostId, Device> = new Map();
  /** An index of `#devices` by user, in the same order. */
  #devicesByUser: Map<PersonId, readonly HostId[]> = new Map();
  /** The devices that were removed and have not rejoined, limited to the latest `tableLimits.gone`. */
  removedDevices: Map<HostId, RemovedDevice> = new Map();
  invitesById: Map<InviteId, Invite> = new Map();
  accounts: Map<PersonId, AccountRecord> = new Map();
  /** The user of the application's backend; null unless the group uses accounts. */
  backend: PersonId | null = null;
  /** The index of the last erasure; 0 before the first, and null until erasures are enabled. */
  erasedAt: Index | null = null;
  /**
   * The hashes of the group's secrets, oldest first; the last is the current one. Limited to `tableLimits.secrets`.
   */
  secrets: readonly SecretName[] = [];
  /** Whether the leader must rotate the group secret, for example after a removal (P10). */
  isSecretDue = false;
  /** The current secret is known to be newer than all removals up to this index. Not encoded: `restore` infers it. */
  #secretFollows: Index = -1;
  /** The index of the last `recover` operation, which records a forced recovery; -1 if there was none. */
  recoveryNotedAt: Index = -1;
  /**
   * Incremented when the table changes, so that caches can be invalidated. An update of only a user's activity times
   * counts only if `lastSeen` moves by more than a minute at once.
   */
  changes = 0;

  constructor(rules: AccessRules) {
    this.rules = rules;
  }

  get devices(): ReadonlyMap<HostId, Device> {
    return this.#devices;
  }

  setDevice(id: HostId, device: Device): void {
    this.#unindex(id);
    this.#devices.set(id, device);
    this.#devicesByUser.set(device.user, [...this.devicesOf(device.user), id]);
  }

  deleteDevice(id: HostId): void {
    this.#unindex(id);
    this.#devices.delete(id);
  }

  #unindex(id: HostId): void {
    const user = this.#devices.get(id)?.user;
    if (user === undefined) return;
    const others = this.devicesOf(user).filter((device) => device !== id);
    if (others.length === 0) this.#devicesByUser.delete(user);
    else this.#devicesByUser.set(user, others);
  }

  /** Whether access control is enabled. Until then, the table is empty and commands are not signed. */
  get isEnabled(): boolean {
    return this.usersById.size > 0;
  }

  get users(): readonly UserRecord[] {
    return [...this.usersById.values()];
  }

  get invites(): readonly Invite[] {
    return [...this.invitesById.values()];
  }

  user(id: PersonId): UserRecord | null {
    return this.usersById.get(id) ?? null;
  }

  account(id: PersonId): AccountRecord | null {
    return this.accounts.get(this.storedId(id)) ?? null;
  }

  /** Returns the id under which an erased user's removal is stored. The key differs for each name of a server. */
  hashedId(id: PersonId): PersonId {
    return `${erasedPrefix}${keyedHash(this.backend ?? '', id)}` as PersonId;
  }

  /** The hashed ids of all accounts that were ever erased. Nobody has signed in with such an id. */
  get erasedUsers(): readonly PersonId[] {
    const unused = [...this.accounts].filter(([, { authorizedRole }]) => authorizedRole === null);
    return unused.map(([id]) => id).filter((id) => id.startsWith(erasedPrefix));
  }

  /** Returns the hashed id of an account that was erased and not readmitted, and any other id unchanged. */
  storedId(id: PersonId): PersonId {
    if (this.backend === null) return id;
    const hash = this.hashedId(id);
    return (this.accounts.get(hash)?.removedAt ?? null) === null ? id : hash;
  }

  /** Returns the account that a device belongs to; null for any other device. */
  accountOf(device: HostId): PersonId | null {
    const user = this.#devices.get(device)?.user;
    return user !== undefined && this.accounts.has(user) ? user : null;
  }

  /** Returns the accounts that were removed by the entries at the selected indexes. */
  accountsRemovedBy(isSelected: (index: Index) => boolean): readonly PersonId[] {
    return [...this.accounts].flatMap(([id, { removedAt }]) =>
      removedAt !== null && isSelected(removedAt) ? [id] : [],
    );
  }

  device(id: HostId): Device | null {
    return this.devices.get(id) ?? null;
  }

  devicesOf(user: PersonId): readonly HostId[] {
    return this.#devicesByUser.get(user) ?? [];
  }

  /** Returns the user who owns a device; null if the device is not in the group. */
  authorOf(device: HostId): Author | null {
    const user = this.usersById.get(this.devices.get(device)?.user ?? ('' as PersonId));
    return user === undefined ? null : { id: user.id, role: user.role };
  }

  /** Returns whether a device is among the last `tableLimits.gone` removed devices, and has not rejoined. */
  wasRemoved(device: HostId): boolean {
    return this.removedDevices.has(device);
  }

  /** Makes `name` the current secret, by the entry at `index`. */
  rotateSecret(name: SecretName, index: Index): void {
    this.secrets = [...this.secrets, name].slice(-tableLimits.secrets);
    this.isSecretDue = false;
    this.#secretFollows = index;
  }

  /** Returns whether `secret` is the current one, and is known to have been created after a device's removal. */
  isSecretWithheldFrom(device: HostId, secret: SecretName): boolean {
    return secret === this.secrets.at(-1) && (this.removedAt(device) ?? Infinity) <= this.#secretFollows;
  }

  /** Returns whether a removed device has only made room for another one, which `user` has had ever since (P21). */
  wasEvicted(device: HostId, user: PersonId): boolean {
    return this.devicesOf(user).some((other) => this.device(other)?.since === this.removedAt(device));
  }

  /** Returns the devices that were removed by the entries at the selected indexes. @internal */
  removedBy(isSelected: (index: Index) => boolean): readonly HostId[] {
    return [...this.removedDevices].flatMap(([device, { index }]) => (isSelected(index) ? [device] : []));
  }

  /** Returns the index of the entry that removed a device; null if `wasRemoved` is false for it. */
  removedAt(device: HostId): Index | null {
    return this.removedDevices.get(device)?.index ?? null;
  }

  /** Returns the names of the users whose removal or demotion is in an entry that a forced recovery has lost. */
  namesLost(isLost: (index: Index) => boolean): readonly string[] {
    const gone = [...this.removedDevices.values()].filter(({ index }) => isLost(index));
    const demoted = this.users.filter(({ demotedAt }) => demotedAt !== null && isLost(demotedAt));
    return [...new Set([...gone, ...demoted].map(({ name }) => name || 'an unnamed user'))];
  }

  invite(id: InviteId): Invite | null {
    return this.invitesById.get(id) ?? null;
  }

  encode(): Uint8Array {
    const accounts = [...this.accounts].map(([id, { role, authorizedRole, authorizedName, removedAt }]) => [
      ...[id, role, authorizedRole, authorizedName, removedAt],
    ]);
    const erasure = this.erasedAt === null ? [] : [this.erasedAt];
    return encode([
      tableVersion + (this.backend === null ? 0 : 1) + erasure.length,
      [...this.usersById.values()].map(({ id, role, name, invitedBy, cameBy, seen, lastSeen, demotedAt }) => [
        id,
        role,
        name,
        invitedBy,
        cameBy,
        seen,
        lastSeen,
        demotedAt,
      ]),
      [...this.devices].map(([id, { user, since }]) => [id, user, since]),
      [...this.removedDevices].map(([id, { index, name }]) => [id, index, name]),
      [...this.invitesById.values()].map((invite) => [...termsFields(invite), invite.by, invite.endedBy]),
      this.secrets,
      this.isSecretDue,
      this.recoveryNotedAt,
      ...(this.backend === null ? [] : [this.backend, accounts, ...erasure]),
    ]);
  }

  /**
   * Replaces the table with the output of `encode`. The table is unchanged if this throws.
   * @throws RangeError if the bytes are malformed
   */
  restore(bytes: Uint8Array): void {
    const fields = new FieldReader(decode(bytes, maxDepth));
    const version = fields.integer(tableVersion, tableVersion + 2);
    const hasAccounts = version > tableVersion;
    const users = fields.list((all) => all.record(readUser));
    const devices = fields.list((all) =>
      all.record((one) => {
        const id = one.text(isDevice);
        return [id, { user: one.text(isUserId), since: one.integer() }] as const;
      }),
    );
    const gone = fields.list((all) =>
      all.record((one) => {
        const id = one.text(isDevice);
        return [id, { index: one.integer(), name: one.remaining > 0 ? one.text(isName) : '' }] as const;
      }),
    );
    const invites = fields.list((all) =>
      all.record((one) => ({
        ...readTerms(one),
        by: one.textOrNull(isUserId),
        endedBy: one.textOrNull(isUserId),
      })),
    );
    const secrets = fields.list((all) => all.text(isSecret));
    const isSecretDue = fields.boolean();
    const recoveryNotedAt = fields.integer(-1);
    const backend = hasAccounts ? fields.text(isUserId) : null;
    const accounts = hasAccounts ? fields.list((all) => all.record(readAccount)) : [];
    this.erasedAt = version > tableVersion + 1 ? fields.integer() : null;
    this.accounts = new Map(accounts);
    this.backend = backend;
    this.usersById = new Map(users.map((user) => [user.id, user]));
    this.#devices = new Map();
    this.#devicesByUser = new Map();
    for (const [id, device] of devices) this.setDevice(id, device);
    this.removedDevices = new Map(gone);
    this.invitesById = new Map(invites.map((invite) => [invite.id, invite]));
    this.secrets = secrets;
    this.isSecretDue = isSecretDue;
    this.#secretFollows = isSecretDue ? -1 : Math.max(-1, ...gone.map(([, { index }]) => index));
    this.recoveryNotedAt = recoveryNotedAt;
    this.changes++;
  }
}

function readAccount(fields: FieldReader): readonly [PersonId, AccountRecord] {
  return [
    fields.text(isUserId),
    {
      role: fields.textOrNull(isRole),
      authorizedRole: fields.textOrNull(isRole),
      authorizedName: fields.text(isName),
      removedAt: fields.integerOrNull(),
    },
  ];
}

function readUser(fields: FieldReader): UserRecord {
  return {
    id: fields.text(isUserId),
    role: fields.text(isRole),
    name: fields.text(isName),
    invitedBy: fields.textOrNull(isUserId),
    cameBy: fields.textOrNull(isInvite),
    seen: fields.integer(),
    lastSeen: fields.integer(),
    // Absent in snapshots from earlier releases.
    demotedAt: fields.remaining > 0 ? fields.integerOrNull() : null,
  };
}
