/**
 * The access-control table of a group: its users with their devices and roles, and its invites. It is part of the
 * replicated state, next to the sessions, and changes only through log entries, so it is the same on every member.
 * It is the `CommandPolicy` of the apply loop, and `group.people` and `group.invites` read it.
 */
import type { Index } from '../../core/types.ts';
import { encode } from '../../encoding/msgpack.ts';
import { RaftError } from '../../errors.ts';
import type { HostId, InviteId, PersonId } from '../../ids.ts';
import type { InviteTerms, Invite } from '../../group/people.ts';
import type { Proof, Moment, CommandHead, CommandPolicy, Validity } from '../../machine/command-policy.ts';
import { haltSessionMark } from '../../machine/compatibility.ts';
import {
  decodeOperation,
  deviceOf,
  needsAccounts,
  type Operation,
  peopleLimits,
  type SignIn,
  type Successors,
} from './operations.ts';
import type { Author, Role } from '../../machine/author.ts';
import { type AccountRecord, PeopleRecords, type Person } from './records.ts';
import { ranksBelow, type PeopleRules, type Right, standardPeopleRules } from './rules.ts';

/**
 * The error for an operation that access control rejects. Its message is for end users: it says why, and whom to ask.
 */
export class NotAllowed extends RaftError {
  constructor(message: string) {
    super('NOT_ALLOWED', message);
  }
}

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
};

const newAccount: AccountRecord = { role: null, authorizedRole: null, authorizedName: '', removedAt: null };

/**
 * Returns whether an operation counts as user activity, which blocks a takeover (P7). Automatic `secret` and `join`
 * operations do not.
 */
const isUserActivity = ({ kind }: Operation): boolean => kind !== 'secret' && kind !== 'join';

const minuteMs = 60_000;

export class PeopleTable extends PeopleRecords implements CommandPolicy {
  readonly rules: PeopleRules;
  readonly canRestore = true;

  constructor(rules: PeopleRules = standardPeopleRules) {
    super();
    this.rules = rules;
  }

  /** Released code cannot restore a table with accounts (P20). */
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

  snapshot(): Uint8Array | null {
    return this.isEnabled ? this.encode() : null;
  }

  /** Records the time of a user's latest action. */
  #recordActivity(id: PersonId, { time: seen, wallTime: lastSeen }: Moment): void {
    const person = this.persons.get(id);
    if (person === undefined) return;
    this.persons.set(id, { ...person, seen, lastSeen });
    if (Math.abs(lastSeen - person.lastSeen) > minuteMs) this.changes++;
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
    // P20: this entry exists only to halt released code.
    if (session.includes(haltSessionMark) && this.authorOf(id)?.role === 'owner') return 'invalid';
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
    if (operation.kind === 'accounts') this.#checkFounder(author);
    if (operation.kind === 'join' && proof !== 'device-and-invite') {
      throw new NotAllowed('this invite link could not be verified: ask for a new one');
    }
    if (isUserActivity(operation)) this.#recordActivity(author.id, at);
    const result = this.act(operation, author, at);
    return { result, value: result === undefined ? new Uint8Array(0) : encode(result) };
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
  enable({ people, invites }: Omit<Extract<Operation, { kind: 'begin' }>, 'kind'>, at: Moment): void {
    const first = people.slice(0, peopleLimits.people);
    const owners = first.filter(({ role }) => role === 'owner').length;
    if (!this.rules.mayEnable({ isEnabled: this.isEnabled, owners })) {
      throw new NotAllowed('access control can be enabled only once, and needs at least one owner');
    }
    for (const { device, role } of first) {
      this.#addPerson(device, { role, name: '', cameBy: null, invitedBy: null }, at);
    }
    for (const terms of invites.slice(0, peopleLimits.invites)) {
      this.invitesById.set(terms.id, { ...terms, isForDevice: false, by: null, endedBy: null });
    }
    this.isSecretDue = this.rules.isSecretDue('begin');
    this.changes++;
  }

  #addPerson(device: HostId, person: Pick<Person, 'role' | 'name' | 'cameBy' | 'invitedBy'>, at: Moment): void {
    const wasRemoved = this.removedDevices.has(device);
    const isTaken = this.persons.has(device as string as PersonId);
    const isFirst = this.rules.isFirstDevice({ wasRemoved, isTaken });
    let id = (isFirst ? device : `${device}-${at.index}`) as PersonId;
    while (this.accounts.has(id)) id = `${id}-${at.index}` as PersonId;
    this.persons.set(id, { id, ...person, seen: at.time, lastSeen: at.wallTime, demotedAt: null });
    this.setDevice(device, { person: id, since: at.index });
    this.removedDevices.delete(device);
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
      (operation.kind === 'remove' && operation.person === author.id) ||
      (operation.kind === 'remove-device' && this.devices.get(operation.device)?.person === author.id) ||
      (operation.kind === 'invite' && operation.invite.isForDevice) ||
      (operation.kind === 'revoke' && this.invitesById.get(operation.invite)?.by === author.id);
    this.check(author.role, isOwn ? 'take-part' : requiredRights[operation.kind]);
    const result = this.#do(operation, author, at);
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
    const person = this.persons.get(this.devices.get(device)?.person ?? ('' as PersonId));
    // P24: only a server's recovery preserves the removals and demotions of accounts.
    if (this.backend !== null) return person?.id === this.backend || person?.role === 'server';
    const wasDemoted = this.removedDevices.has(device) || (person?.demotedAt ?? null) !== null;
    const role = person !== undefined && this.isServer(person) ? 'server' : (person?.role ?? null);
    return this.rules.mayRecover({ role, wasDemoted, hasUnknownEntries });
  }

  /** Returns whether a user has the role `server`, or has joined with it and was then granted another role. */
  isServer({ role, cameBy }: Pick<Person, 'role' | 'cameBy'>): boolean {
    return role === 'server' || (cameBy !== null && this.invite(cameBy)?.role === 'server');
  }

  /** Throws `NotAllowed`, naming the owners to ask, unless `role` has the permission `right`. */
  check(role: Role | null, right: Right): void {
    if (this.rules.hasRight({ role, right })) return;
    const owners = [...this.persons.values()].filter((person) => person.role === 'owner').map(({ name }) => name);
    const named = owners.filter((name) => name !== '').slice(0, 3);
    const whom = named.length === 0 ? 'an owner of the group' : named.join(' or ');
    throw new NotAllowed(
      `${role === null ? 'a user outside the group' : `the role ${role}`} may not do this: ask ${whom}`,
    );
  }

  #do(operation: Exclude<Operation, { kind: 'begin' }>, author: Author, at: Moment): unknown {
    switch (operation.kind) {
      case 'join':
        return this.#join(operation, at);
      case 'name':
        this.#change(author.id, { name: operation.name });
        return undefined;
      case 'role':
        this.#protectBackend(operation.person);
        return this.#isAccountId(operation.person)
          ? this.#setAccountRole(operation, author, at)
          : this.#setRole(operation, author, at);
      case 'remove':
        this.#protectBackend(operation.person);
        return this.#isAccountId(operation.person) && operation.person !== author.id
          ? this.#removeAccount(operation, author, at)
          : this.#remove(this.#requirePerson(operation.person), author, at, operation.successors);
      case 'accounts':
        this.backend = author.id;
        return undefined;
      case 'sign-in':
        this.#requireBackend(author);
        this.#signIn(operation, author, at);
        return undefined;
      case 'readmit': {
        this.#requireBackend(author);
        const account = this.accounts.get(operation.person);
        if (account !== undefined) this.accounts.set(operation.person, { ...account, removedAt: null });
        return undefined;
      }
      case 'remove-device':
        return this.#removeDevice(operation, author, at);
      case 'invite':
        if (operation.invite.isForDevice && this.accounts.has(author.id)) {
          throw new NotAllowed('an account needs no device link: sign in on the other device');
        }
        this.#addInvite(operation.invite, author);
        return undefined;
      case 'revoke': {
        const invite = this.invitesById.get(operation.invite);
        if (invite === undefined) throw new NotAllowed('this invite does not exist in the group');
        this.invitesById.set(invite.id, { ...invite, endedBy: invite.endedBy ?? author.id });
        return undefined;
      }
      case 'take-over': {
        if (this.backend !== null) throw new NotAllowed("this group belongs to the application's backend");
        const seen = Math.max(...[...this.persons.values()].map((one) => (one.role === 'owner' ? one.seen : 0)));
        if (!this.rules.mayTakeOver({ role: author.role, silentMs: at.time - seen })) {
          throw new NotAllowed(
            'only an editor can take over, and only after all owners have been inactive for 30 days',
          );
        }
        this.#change(author.id, { role: 'owner', demotedAt: null });
        return undefined;
      }
      case 'recover':
        this.recoveryNotedAt = at.index;
        this.isSecretDue ||= this.rules.isSecretDue('recovery');
        return undefined;
      case 'secret':
        this.secrets = [...this.secrets, operation.name].slice(-peopleLimits.secrets);
        this.isSecretDue = false;
        return undefined;
    }
  }

  /** Throws `NotAllowed` unless `author` is the backend, or may become it: one of the initial owners. */
  #checkFounder({ id, role }: Author): void {
    const isFounder = this.backend === null ? this.persons.get(id)?.cameBy === null : id === this.backend;
    if (!isFounder || role !== 'owner') throw new NotAllowed('only the creator of a group can enable accounts');
  }

  #requireBackend({ id }: Author): void {
    if (id !== this.backend) throw new NotAllowed("only the application's backend may do this");
  }

  /** P24. */
  #protectBackend(id: PersonId): void {
    if (id === this.backend) throw new NotAllowed("the application's backend cannot be removed or demoted");
  }

  /** Returns whether an id is, or can become, that of an account. Ids that are derived from a device cannot (P21). */
  #isAccountId(id: PersonId): boolean {
    const device = id as string as HostId;
    const isDerived = this.persons.has(id) || this.devices.has(device) || this.removedDevices.has(device);
    return this.backend !== null && (this.accounts.has(id) || !isDerived);
  }

  /** Returns the record of an account, or a new one that the caller has to store. */
  #accountFor(id: PersonId): AccountRecord {
    const account = this.accounts.get(id);
    if (account !== undefined) return account;
    if (this.accounts.size < peopleLimits.people) return newAccount;
    throw new NotAllowed(`the group has reached its limit of ${peopleLimits.people} accounts`);
  }

  /**
   * Returns whether a `sign-in` operation would change the table.
   * @throws NotAllowed if the group would reject it
   */
  checkSignIn({ person: id, role, name, device }: SignIn): boolean {
    if (!this.#isAccountId(id)) throw new NotAllowed('this user id belongs to a user who has no account');
    const { removedAt, authorizedRole, authorizedName } = this.#accountFor(id);
    if (removedAt !== null) throw new NotAllowed('this user was removed from the group');
    checkAccountRole(role);
    const owner = device === null ? id : this.devices.get(device)?.person;
    if (owner !== undefined) this.#protectBackend(owner);
    return owner !== id || role !== authorizedRole || (name !== '' && name !== authorizedName);
  }

  #signIn(operation: SignIn, author: Author, at: Moment): void {
    this.checkSignIn(operation);
    const { person: id, role: authorizedRole, name, device } = operation;
    const before = this.#accountFor(id);
    // P22: a role that an owner has set stays until `authorize` returns another role than before.
    const isChanged = before.authorizedRole !== null && before.authorizedRole !== authorizedRole;
    const role = isChanged ? authorizedRole : (before.role ?? authorizedRole);
    const authorizedName = name === '' ? before.authorizedName : name;
    this.#setAccountRole({ kind: 'role', person: id, role }, author, at);
    this.accounts.set(id, { role, authorizedRole, authorizedName, removedAt: null });
    if (authorizedName !== before.authorizedName) this.#change(id, { name });
    if (device === null || this.devices.get(device)?.person === id) return;
    if (!this.persons.has(id)) {
      const times = { seen: at.time, lastSeen: at.wallTime, demotedAt: null };
      this.persons.set(id, { id, role, name: authorizedName, cameBy: null, invitedBy: null, ...times });
    }
    const previous = this.devices.get(device)?.person;
    this.setDevice(device, { person: id, since: at.index });
    this.removedDevices.delete(device);
    if (previous !== undefined && !this.accounts.has(previous) && this.devicesOf(previous).length === 0) {
      this.persons.delete(previous);
    }
    for (const oldest of this.devicesOf(id).slice(0, -peopleLimits.devicesOfPerson)) {
      this.#drop(oldest, at.index);
      this.isSecretDue ||= this.rules.isSecretDue('removal');
    }
  }

  #setAccountRole(operation: Extract<Operation, { kind: 'role' }>, author: Author, at: Moment): readonly InviteId[] {
    const { person: id, role, successors } = operation;
    checkAccountRole(role);
    const before = this.#accountFor(id);
    this.accounts.set(id, { ...before, role });
    if (this.persons.has(id)) return this.#setRole(operation, author, at);
    return this.#revokeKnownInvites(before, role, author, at, successors);
  }

  /** Removes an account until the backend readmits it (P23). */
  #removeAccount(
    { person: id, successors }: Extract<Operation, { kind: 'remove' }>,
    author: Author,
    at: Moment,
  ): readonly InviteId[] {
    const before = this.#accountFor(id);
    const person = this.persons.get(id);
    this.accounts.set(id, { ...before, removedAt: before.removedAt ?? at.index });
    if (person !== undefined) return this.#remove(person, author, at, successors);
    return this.#revokeKnownInvites(before, null, author, at, successors);
  }

  /** Applies P8 to an account that is not in the group. One that has left may still know invites. */
  #revokeKnownInvites(
    { role, authorizedRole, removedAt }: AccountRecord,
    left: Role | null,
    author: Author,
    at: Moment,
    successors?: Successors,
  ): readonly InviteId[] {
    const hasLeft = role !== null && authorizedRole !== null && removedAt === null;
    return hasLeft ? this.#revokeInvites(role, left, author, at, successors) : [];
  }

  #requirePerson(id: PersonId): Person {
    const person = this.persons.get(id);
    if (person === undefined) throw new NotAllowed('this user is not in the group');
    return person;
  }

  #change(id: PersonId, change: Partial<Pick<Person, 'name' | 'role' | 'demotedAt'>>): void {
    const person = this.persons.get(id);
    if (person !== undefined) this.persons.set(id, { ...person, ...change });
  }

  /**
   * Returns the invite if it can be used at the given time.
   * @throws NotAllowed if it is unknown, revoked, expired or used up, or is a device link whose creator is no longer in
   *   the group
   */
  checkInvite(id: InviteId, at: Omit<Moment, 'index'>): Invite {
    const invite = this.invitesById.get(id);
    if (invite === undefined) throw new NotAllowed('this invite is not known in the group: ask for a new one');
    const { by, uses, until, endedBy, isForDevice } = invite;
    const [revoker, maker] = [endedBy, by].map((one) => (one === null ? undefined : this.persons.get(one)));
    if (endedBy !== null || !this.rules.letsIn({ usesLeft: uses, until, ...at })) {
      const whom = maker === undefined || maker.name === '' ? 'the person who sent it' : maker.name;
      const how = uses === 0 ? 'was used up' : `was valid until ${isoDate(until)}`;
      const why = endedBy === null ? how : `was revoked${revoker?.name ? ` by ${revoker.name}` : ''}`;
      throw new NotAllowed(`this invite ${why}: ask ${whom} for a new one`);
    }
    if (isForDevice && maker === undefined)
      throw new NotAllowed('the user who created this device link is no longer in the group');
    return invite;
  }

  #join({ invite: id, device, name }: Extract<Operation, { kind: 'join' }>, at: Moment): Role {
    const invite = this.checkInvite(id, at);
    const { by, uses, role, isForDevice } = invite;
    if (this.devices.has(device)) throw new NotAllowed('this browser is already in the group');
    const person = isForDevice && by !== null ? this.#requirePerson(by) : null;
    if (person !== null) {
      if (this.devicesOf(person.id).length >= peopleLimits.devicesOfPerson) {
        throw new NotAllowed(`a user can have at most ${peopleLimits.devicesOfPerson} devices: remove one first`);
      }
      this.setDevice(device, { person: person.id, since: at.index });
      this.removedDevices.delete(device);
    } else {
      if (this.persons.size >= peopleLimits.people)
        throw new NotAllowed(`the group has reached its limit of ${peopleLimits.people} users`);
      this.#addPerson(device, { role, name, cameBy: id, invitedBy: by }, at);
    }
    if (uses !== null) this.invitesById.set(id, { ...invite, uses: uses - 1 });
    return person?.role ?? role;
  }

  #setRole(
    { person, role, successors }: Extract<Operation, { kind: 'role' }>,
    author: Author,
    at: Moment,
  ): readonly InviteId[] {
    const { id, role: before, demotedAt } = this.#requirePerson(person);
    if (before === 'owner' && role !== 'owner') this.#checkOwners('be demoted');
    this.#change(id, { role, demotedAt: role === 'owner' ? null : ranksBelow(role, before) ? at.index : demotedAt });
    return this.#revokeInvites(before, role, author, at, successors);
  }

  /** Throws `NotAllowed` if there is only one owner, who cannot leave, be removed or be demoted (P6). */
  #checkOwners(what: string): void {
    const owners = [...this.persons.values()].filter(({ role }) => role === 'owner').length;
    if (!this.rules.mayLoseOwner({ owners })) {
      throw new NotAllowed(`the last owner cannot ${what}: make another user an owner first`);
    }
  }

  /**
   * Revokes the invites that grant more than a removed or demoted user's new role (P8), and returns their ids. If the
   * author is still an owner, each revoked invite listed in `successors` is replaced by one with the same remaining
   * terms, except for expired invites and device links.
   */
  #revokeInvites(
    before: Role,
    left: Role | null,
    author: Author,
    at: Moment,
    successors: Successors = [],
  ): readonly InviteId[] {
    const { id: endedBy } = author;
    const ended = [...this.invitesById.values()].filter((invite) => {
      const maker = invite.isForDevice && invite.by !== null ? this.persons.get(invite.by) : undefined;
      const { role } = maker ?? invite;
      return invite.endedBy === null && invite.uses !== 0 && this.rules.endsInvite({ role, before, left });
    });
    for (const invite of ended) this.invitesById.set(invite.id, { ...invite, endedBy });
    const next = new Map(successors);
    const role = this.persons.get(endedBy)?.role ?? null;
    for (const { id: before, isForDevice, ...terms } of this.rules.hasRight({ role, right: 'manage' }) ? ended : []) {
      const id = next.get(before);
      const { uses: usesLeft, until } = terms;
      if (id === undefined || isForDevice || !this.rules.letsIn({ usesLeft, until, ...at })) continue;
      if (!this.invitesById.has(id)) this.#addInvite({ ...terms, id, isForDevice }, author);
    }
    return ended.map(({ id }) => id);
  }

  #remove({ id, role }: Person, author: Author, at: Moment, successors?: Successors): readonly InviteId[] {
    const isLeaving = id === author.id;
    if (role === 'owner') this.#checkOwners(isLeaving ? 'leave' : 'be removed');
    for (const device of this.devicesOf(id)) this.#drop(device, at.index);
    this.persons.delete(id);
    this.isSecretDue ||= this.rules.isSecretDue(isLeaving ? 'leave' : 'removal');
    return isLeaving ? [] : this.#revokeInvites(role, null, author, at, successors);
  }

  #removeDevice(
    { device: id, successors }: Extract<Operation, { kind: 'remove-device' }>,
    author: Author,
    at: Moment,
  ): readonly InviteId[] {
    const device = this.devices.get(id);
    if (device === undefined) throw new NotAllowed('this device is not in the group');
    const person = this.#requirePerson(device.person);
    // Removing a user's last device removes the user, except for an account, which can sign in again.
    const isLast = this.devicesOf(person.id).length === 1;
    if (isLast || id === (person.id as string)) this.#protectBackend(person.id);
    if (isLast && !this.accounts.has(person.id)) return this.#remove(person, author, at, successors);
    this.#drop(id, at.index);
    this.isSecretDue ||= this.rules.isSecretDue('removal');
    return this.#revokeInvites(person.role, null, author, at, successors);
  }

  #drop(device: HostId, index: Index): void {
    const { name = '' } = this.persons.get(this.devices.get(device)?.person ?? ('' as PersonId)) ?? {};
    this.deleteDevice(device);
    this.removedDevices.set(device, { index, name });
    const [oldest] = this.removedDevices.keys();
    if (this.removedDevices.size > peopleLimits.gone && oldest !== undefined) this.removedDevices.delete(oldest);
  }

  #addInvite(terms: InviteTerms, author: Author): void {
    if (this.invitesById.has(terms.id)) throw new NotAllowed('an invite with this key already exists');
    // A new device link replaces the author's previous one, so that users without other permissions cannot fill the
    // table.
    const before = this.invites.filter(({ by, isForDevice }) => terms.isForDevice && isForDevice && by === author.id);
    for (const { id } of before) this.invitesById.delete(id);
    if (this.invitesById.size >= peopleLimits.invites) {
      const over = [...this.invitesById.values()].find(({ endedBy, uses }) => endedBy !== null || uses === 0);
      if (over === undefined)
        throw new NotAllowed(`the group has reached its limit of ${peopleLimits.invites} invites: revoke one first`);
      this.invitesById.delete(over.id);
    }
    this.invitesById.set(terms.id, { ...terms, by: author.id, endedBy: null });
  }
}

function checkAccountRole(role: Role): void {
  if (role === 'server') throw new NotAllowed('an account cannot have the role server');
}

/**
 * Formats a time as a UTC date, independent of the locale, because rejection reasons are part of the replicated state.
 */
const isoDate = (time: number | null): string => new Date(time ?? 0).toISOString().slice(0, 10);
