/**
 * The access-control table of a group: its users with their devices and roles, and its invites. It is part of the
 * replicated state, next to the sessions, and changes only through log entries, so it is the same on every member.
 * It is the `CommandPolicy` of the apply loop, and `group.users` and `group.invites` read it.
 */
import type { Index } from '../../../core/types.ts';
import { encode } from '../../../encoding/msgpack.ts';
import type { HostId, InviteId, PersonId } from '../../../ids.ts';
import type { Invite, RestrictionKind } from '../../../group/users.ts';
import type { Proof, Moment, CommandHead, CommandPolicy, Validity } from '../../../machine/apply/command-policy.ts';
import {
  checkFounder,
  checkSignIn,
  isAccountId,
  removeAccount,
  requireBackend,
  setAccountRole,
  signIn,
} from './account-operations.ts';
import { eraseUser } from './erase-operations.ts';
import { addInvite, checkInvite } from './invite-operations.ts';
import {
  decodeOperation,
  deviceOf,
  needsAccounts,
  NotAllowed,
  type Operation,
  tableLimits,
  type SignIn,
} from './operations.ts';
import type { Author, Role } from '../../../machine/author.ts';
import { AccessRecords, type UserRecord } from './records.ts';
import { restrictionOf } from './restriction-of.ts';
import { type AccessRules, type Right, standardAccessRules } from './access-rules.ts';
import {
  addUser,
  changeUser,
  join,
  protectBackend,
  removeDevice,
  removeUser,
  requireUser,
  setRole,
} from './user-operations.ts';
import { haltsIn } from '../../../machine/log/disguises.ts';

/** The permission that each operation requires, unless authors apply it to their own user, devices or invites. */
const requiredRights: Readonly<Record<Exclude<Operation['kind'], 'begin'>, Right>> = {
  join: 'take-part',
  name: 'take-part',
  role: 'manage',
  remove: 'manage',
  'remove-device': 'manage',
  invite: 'manage',
  revoke: 'manage',
  'take-over': 'take-part',
  recover: 'take-part',
  secret: 'take-part',
  accounts: 'manage',
  'sign-in': 'manage',
  readmit: 'manage',
  erasures: 'manage',
  erase: 'manage',
};

/**
 * Returns whether an operation counts as user activity, which blocks a takeover (P7). Automatic `secret` and `join`
 * operations do not.
 */
const countsAsActivity = ({ kind }: Operation): boolean => kind !== 'secret' && kind !== 'join';

const minuteMs = 60_000;

export class AccessTable extends AccessRecords implements CommandPolicy {
  readonly canRestore = true;
  /**
   * For each author, the index of her last restriction of each kind, among the entries that this instance has applied.
   * It is local: snapshots omit it, and no rule reads it.
   */
  readonly restrictions: Map<PersonId, Partial<Record<RestrictionKind, Index>>> = new Map();

  constructor(rules: AccessRules = standardAccessRules) {
    super(rules);
  }

  /** Releases before 0.3 cannot restore a table with accounts (P20). */
  get haltsReleasedCode(): boolean {
    return this.backend !== null;
  }

  /** Returns the user of a device if they may write, and null if not. Undefined until access control is enabled. */
  writerOf(device: HostId): Author | null | undefined {
    if (!this.isEnabled) return undefined;
    const author = this.authorOf(device);
    return this.rules.hasRight({ role: author?.role ?? null, right: 'write' }) ? author : null;
  }

  /**
   * Returns the user who owns a session; undefined if its device is not in the table, or access control is not enabled.
   */
  authorIn(session: string): Author | undefined {
    return this.authorOf(deviceOf(session)) ?? undefined;
  }

  /** Returns whether `author` may upgrade the machine version. Without access control (no author), any member may. */
  mayUpgrade(author: Author | undefined): boolean {
    return author === undefined || this.rules.hasRight({ role: author.role, right: 'manage' });
  }

  mayWrite(author: Author | undefined): boolean {
    return author === undefined || this.rules.hasRight({ role: author.role, right: 'write' });
  }

  snapshot(): Uint8Array | null {
    return this.isEnabled ? this.encode() : null;
  }

  /** Records the time of a user's latest action. */
  #recordActivity(id: PersonId, { time: seen, wallTime: lastSeen }: Moment): void {
    const user = this.usersById.get(id);
    if (user === undefined) return;
    this.usersById.set(id, { ...user, seen, lastSeen });
    if (Math.abs(lastSeen - user.lastSeen) > minuteMs) this.changes++;
  }

  /**
   * Classifies a command before its sequence number is checked: is it signed by its device (P2), is its session newer
   * than the device's admission (P5), and does it enable access control (P15)?
   */
  classify(
    { session, proposer, isSigned }: CommandHead,
    isSystem: boolean,
    opened: Index,
    proof: Proof,
    isRequired: boolean | null,
  ): Validity {
    // P18: a forced recovery carries the whole table into its generation.
    if (isSystem && proof === 'recovery') return 'replaces';
    if (!this.isEnabled) {
      if (isSystem) return isRequired === false ? 'invalid' : 'enables';
      if (isSigned) return 'invalid';
      return isRequired === true ? 'stale-session' : 'valid';
    }
    const id = deviceOf(session);
    const device = this.device(id);
    if (device === null || !this.rules.isSessionOfNow({ opened, since: device.since })) return 'stale-session';
    // P20, P40: these entries exist only to halt releases before 0.3 and 0.4, respectively.
    const halts = haltsIn(session);
    if (halts.accounts && this.authorOf(id)?.role === 'owner') return 'invalid';
    if (halts.erasures && device.user === this.backend) return 'invalid';
    const isOfDevice = this.rules.isOfDevice({ isProven: proof !== 'none' });
    return isOfDevice && (proposer?.startsWith(`${id}.`) ?? true) ? 'valid' : 'invalid';
  }

  /**
   * Records the author's activity, then checks their permission for an application command or an upgrade.
   * @throws NotAllowed if the author's role lacks `right`
   */
  authorize(author: Author, right: Right, at: Moment): void {
    this.#recordActivity(author.id, at);
    this.check(author.role, right);
  }

  /**
   * Decodes and applies an access-control operation. See `act`.
   * @returns the result, and its encoding for the session table
   * @throws NotAllowed if the operation is rejected; RangeError if `body` is malformed
   */
  applySystem(body: Uint8Array, author: Author, at: Moment, proof: Proof): { result: unknown; value: Uint8Array } {
    const operation = decodeOperation(body);
    if (this.backend === null && needsAccounts(operation)) throw new NotAllowed('this user is not in the group');
    // Releases before 0.4 reject these before they record any activity.
    if (operation.kind === 'erase' || operation.kind === 'erasures') requireBackend(this, author);
    if (operation.kind === 'accounts') checkFounder(this, author);
    if (operation.kind === 'join' && proof !== 'device-and-invite') {
      throw new NotAllowed('this invite link could not be verified: ask for a new one');
    }
    if (countsAsActivity(operation)) this.#recordActivity(author.id, at);
    const result = this.act(operation, author, at);
    return { result, value: result === undefined ? new Uint8Array(0) : encode(result) };
  }

  isAutomatic(body: Uint8Array): boolean {
    const { kind } = decodeOperation(body);
    return kind === 'recover' || kind === 'secret' || kind === 'join';
  }

  /** Enables access control if `body` is a valid `begin` operation. Returns whether access control is now enabled. */
  enableWith(body: Uint8Array, at: Moment): boolean {
    try {
      const operation = decodeOperation(body);
      if (operation.kind === 'begin') this.enable(operation, at);
    } catch {
      // Every member ignores a malformed or invalid `begin` operation.
    }
    return this.isEnabled;
  }

  /**
   * Enables access control with the initial users and invites.
   * @throws NotAllowed if it is already enabled, or none of the users is an owner
   */
  enable({ users, invites }: Omit<Extract<Operation, { kind: 'begin' }>, 'kind'>, at: Moment): void {
    const first = users.slice(0, tableLimits.users);
    const owners = first.filter(({ role }) => role === 'owner').length;
    if (!this.rules.mayEnable({ isEnabled: this.isEnabled, owners })) {
      throw new NotAllowed('access control can be enabled only once, and needs at least one owner');
    }
    for (const { device, role } of first) {
      addUser(this, device, { role, name: '', cameBy: null, invitedBy: null }, at);
    }
    for (const terms of invites.slice(0, tableLimits.invites)) {
      this.invitesById.set(terms.id, { ...terms, isForDevice: false, by: null, endedBy: null });
    }
    this.isSecretDue = this.rules.isSecretDue('begin');
    this.changes++;
  }

  /**
   * Checks the author's permission and applies an operation atomically.
   * @returns the value that the author's call resolves with, as plain data
   * @throws NotAllowed
   */
  act(operation: Operation, author: Author, at: Moment): unknown {
    if (operation.kind === 'begin') {
      this.enable(operation, at);
      return undefined;
    }
    const isOwn =
      (operation.kind === 'remove' && operation.user === author.id) ||
      (operation.kind === 'remove-device' && this.devices.get(operation.device)?.user === author.id) ||
      (operation.kind === 'invite' && operation.invite.isForDevice) ||
      (operation.kind === 'revoke' && this.invitesById.get(operation.invite)?.by === author.id);
    this.check(author.role, isOwn ? 'take-part' : requiredRights[operation.kind]);
    const restriction = restrictionOf(this, operation, author, at);
    const result = this.#do(operation, author, at);
    if (restriction !== null)
      this.restrictions.set(author.id, { ...this.restrictions.get(author.id), [restriction]: at.index });
    this.changes++;
    return result;
  }

  /**
   * Returns whether the user of `device` may force a recovery (P14). That needs the role `owner` or `server`, or
   * `hasUnknownEntries`. Returns false for a user that this table lists as removed or demoted.
   * @param hasUnknownEntries whether the device may have entries that this member lacks, in which its user may have
   *   become an owner
   */
  mayRecover(device: HostId, hasUnknownEntries = false): boolean {
    const user = this.usersById.get(this.devices.get(device)?.user ?? ('' as PersonId));
    // P24: only a server's recovery preserves the removals and demotions of accounts.
    if (this.backend !== null) return user?.id === this.backend || user?.role === 'server';
    const wasDemoted = this.removedDevices.has(device) || (user?.demotedAt ?? null) !== null;
    const role = user !== undefined && this.isServer(user) ? 'server' : (user?.role ?? null);
    return this.rules.mayRecover({ role, wasDemoted, hasUnknownEntries });
  }

  /** Returns whether a user has the role `server`, or has joined with it and was then granted another role. */
  isServer({ role, cameBy }: Pick<UserRecord, 'role' | 'cameBy'>): boolean {
    return role === 'server' || (cameBy !== null && this.invite(cameBy)?.role === 'server');
  }

  /** Throws `NotAllowed`, naming the owners to ask, unless `role` has the permission `right`. */
  check(role: Role | null, right: Right): void {
    if (this.rules.hasRight({ role, right })) return;
    const owners = [...this.usersById.values()].filter((user) => user.role === 'owner').map(({ name }) => name);
    const named = owners.filter((name) => name !== '').slice(0, 3);
    const whom = named.length === 0 ? 'an owner of the group' : named.join(' or ');
    throw new NotAllowed(
      `${role === null ? 'a user outside the group' : `the role ${role}`} may not do this: ask ${whom}`,
    );
  }

  /** See `checkInvite` in `invite-operations.ts`. */
  checkInvite(id: InviteId, at: Omit<Moment, 'index'>): Invite {
    return checkInvite(this, id, at);
  }

  /** See `checkSignIn` in `account-operations.ts`. */
  checkSignIn(operation: SignIn): boolean {
    return checkSignIn(this, operation);
  }

  #do(operation: Exclude<Operation, { kind: 'begin' }>, author: Author, at: Moment): unknown {
    switch (operation.kind) {
      case 'join':
        return join(this, operation, at);
      case 'name':
        changeUser(this, author.id, { name: operation.name });
        return undefined;
      case 'role':
        protectBackend(this, operation.user);
        return isAccountId(this, operation.user)
          ? setAccountRole(this, operation, author, at)
          : setRole(this, operation, author, at);
      case 'remove':
        protectBackend(this, operation.user);
        return isAccountId(this, operation.user) && operation.user !== author.id
          ? removeAccount(this, operation, author, at)
          : removeUser(this, requireUser(this, operation.user), author, at, operation.successors);
      case 'accounts':
        this.backend = author.id;
        return undefined;
      case 'sign-in':
        requireBackend(this, author);
        signIn(this, operation, author, at);
        return undefined;
      case 'readmit': {
        requireBackend(this, author);
        const account = this.accounts.get(operation.user);
        if (account !== undefined) this.accounts.set(operation.user, { ...account, removedAt: null });
        return undefined;
      }
      case 'erasures':
        this.erasedAt ??= 0;
        return undefined;
      case 'erase':
        if (this.erasedAt === null) throw new NotAllowed('the server has lost the start of this erasure: repeat it');
        return eraseUser(this, operation, author, at);
      case 'remove-device':
        return removeDevice(this, operation, author, at);
      case 'invite':
        if (operation.invite.isForDevice && this.accounts.has(author.id)) {
          throw new NotAllowed('an account needs no device link: sign in on the other device');
        }
        addInvite(this, operation.invite, author);
        return undefined;
      case 'revoke': {
        const invite = this.invitesById.get(operation.invite);
        if (invite === undefined) throw new NotAllowed('this invite does not exist in the group');
        this.invitesById.set(invite.id, { ...invite, endedBy: invite.endedBy ?? author.id });
        return undefined;
      }
      case 'take-over': {
        if (this.backend !== null) throw new NotAllowed("this group belongs to the application's backend");
        const seen = Math.max(...[...this.usersById.values()].map((one) => (one.role === 'owner' ? one.seen : 0)));
        if (!this.rules.mayTakeOver({ role: author.role, silentMs: at.time - seen })) {
          throw new NotAllowed(
            'only an editor can take over, and only after all owners have been inactive for 30 days',
          );
        }
        changeUser(this, author.id, { role: 'owner', demotedAt: null });
        return undefined;
      }
      case 'recover':
        this.recoveryNotedAt = at.index;
        this.isSecretDue ||= this.rules.isSecretDue('recovery');
        return undefined;
      case 'secret':
        this.rotateSecret(operation.name, at.index);
        return undefined;
    }
  }
}
