/**
 * The people of a group: who is in, with which devices and which role, and by which invites others may come. It is part
 * of the replicated state, beside the sessions: each member changes it by the entries of the log alone, so all have the
 * same. `machine/replicated-machine.ts` calls it with each command; calls about people read it.
 */
import type { Index } from '../core/types.ts';
import { encode } from '../encoding/msgpack.ts';
import { RaftError } from '../errors.ts';
import type { HostId } from '../ids.ts';
import {
  decodeOperation,
  deviceOf,
  encodeOperation,
  type InviteId,
  type InviteTerms,
  type Operation,
  peopleLimits,
  type PersonId,
  type Proof,
  type Successors,
} from './operations.ts';
import { type Author, type Invite, type Moment, PeopleRecords, type Person } from './records.ts';
import { isLess, type PeopleRules, type Right, type Role, standardPeopleRules } from './rules.ts';

/** A person may not do this. The message is for people: it says why, and whom to ask. */
export class NotAllowed extends RaftError {
  constructor(message: string) {
    super('NOT_ALLOWED', message);
  }
}

/** The right that each operation takes. */
const needs: Readonly<Record<Exclude<Operation['kind'], 'begin'>, Right>> = {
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
};

/** What the library does by itself does not show that a person is there (P7). */
const isByHand = ({ kind }: Operation): boolean => kind !== 'secret' && kind !== 'join';

const minuteMs = 60_000;

/** What stands before a command in the log. */
interface CommandHead {
  readonly session: string;
  /** The member that opened the session; in its first command. */
  readonly proposer: string | null;
  readonly isSigned: boolean;
}

/** `void`: the command changes nothing. `past`: nor does any other of its session. `begins`: people begin with it. */
type Standing = 'counts' | 'void' | 'past' | 'begins';

export class PeopleTable extends PeopleRecords {
  readonly rules: PeopleRules;
  /** See `encodeOperation`: code that is loaded without people has it from here. */
  readonly write: typeof encodeOperation = encodeOperation;

  constructor(rules: PeopleRules = standardPeopleRules) {
    super();
    this.rules = rules;
  }

  /** Who proposes commands with a device: null for one that may not. Undefined before people begin. */
  writerOf(device: HostId): Author | null | undefined {
    if (!this.hasBegun) return undefined;
    const author = this.authorOf(device);
    return this.rules.hasRight({ role: author?.role ?? null, right: 'write' }) ? author : null;
  }

  /** Who acts in a session; undefined for a device that is not listed, and before people begin. */
  authorIn(session: string): Author | undefined {
    return this.authorOf(deviceOf(session)) ?? undefined;
  }

  /** Whether the group follows an author who moves it to another version. */
  mayUpgrade(author: Author | undefined): boolean {
    return author === undefined || this.rules.hasRight({ role: author.role, right: 'manage' });
  }

  /** The person did something. */
  #saw(id: PersonId, { time: seen, wallTime: lastSeen }: Moment): void {
    const person = this.persons.get(id);
    if (person === undefined) return;
    this.persons.set(id, { ...person, seen, lastSeen });
    if (Math.abs(lastSeen - person.lastSeen) > minuteMs) this.changes++;
  }

  /**
   * What a command can do, before its number is looked at (P2, P5, P15).
   * @param opened the index that was committed when its session was opened
   * @param isAwaited whether people are to begin; null where this is unknown, without the code of the application
   */
  standingOf(
    { session, proposer, isSigned }: CommandHead,
    isOfPeople: boolean,
    opened: Index,
    proof: Proof,
    isAwaited: boolean | null,
  ): Standing {
    if (!this.hasBegun) {
      if (isOfPeople) return isAwaited === false ? 'void' : 'begins';
      if (isSigned) return 'void';
      return isAwaited === true ? 'past' : 'counts';
    }
    const id = deviceOf(session);
    const device = this.device(id);
    if (device === null || !this.rules.isSessionOfNow({ opened, since: device.since })) return 'past';
    const isOfDevice = this.rules.isOfDevice({ isProven: proof !== 'none' });
    return isOfDevice && (proposer?.startsWith(`${id}.`) ?? true) ? 'counts' : 'void';
  }

  /**
   * Notes that a person proposes a command of the application, or an upgrade.
   * @throws NotAllowed when this takes another role
   */
  admit(author: Author, right: Right, at: Moment): void {
    this.#saw(author.id, at);
    this.check(author.role, right);
  }

  /**
   * Does what a command of the library says, see `act`.
   * @returns the result, and its form in the replicated state
   * @throws NotAllowed, RangeError for bytes that are no operation
   */
  run(body: Uint8Array, author: Author, at: Moment, proof: Proof): { result: unknown; value: Uint8Array } {
    const operation = decodeOperation(body);
    if (operation.kind === 'join' && proof !== 'device-and-invite') {
      throw new NotAllowed('the newcomer does not have the key of this invite');
    }
    if (isByHand(operation)) this.#saw(author.id, at);
    const result = this.act(operation, author, at);
    return { result, value: result === undefined ? new Uint8Array(0) : encode(result) };
  }

  /** Begins with what a command says, if it says that. Returns whether people have begun. */
  beginWith(body: Uint8Array, at: Moment): boolean {
    try {
      const operation = decodeOperation(body);
      if (operation.kind === 'begin') this.begin(operation, at);
    } catch {
      // Every member ignores what is no beginning.
    }
    return this.hasBegun;
  }

  /** @throws NotAllowed in a group that has people */
  begin({ people, invites }: Omit<Extract<Operation, { kind: 'begin' }>, 'kind'>, at: Moment): void {
    const first = people.slice(0, peopleLimits.people);
    const owners = first.filter(({ role }) => role === 'owner').length;
    if (!this.rules.mayBegin({ hasBegun: this.hasBegun, owners })) {
      throw new NotAllowed('people begin once, and with an owner');
    }
    for (const { device, role } of first) {
      this.#letIn(device, { role, name: '', cameBy: null, invitedBy: null }, at);
    }
    for (const terms of invites.slice(0, peopleLimits.invites)) {
      this.openings.set(terms.id, { ...terms, isForDevice: false, by: null, endedBy: null });
    }
    this.isSecretDue = this.rules.isSecretDue('begin');
    this.changes++;
  }

  #letIn(device: HostId, person: Pick<Person, 'role' | 'name' | 'cameBy' | 'invitedBy'>, at: Moment): void {
    const [wasRemoved, isTaken] = [this.gone.has(device), this.persons.has(device as string as PersonId)];
    const isFirst = this.rules.isFirstDevice({ wasRemoved, isTaken });
    const id = (isFirst ? device : `${device}-${at.index}`) as PersonId;
    this.persons.set(id, { id, ...person, seen: at.time, lastSeen: at.wallTime, lessSince: null });
    this.setDevice(device, { person: id, since: at.index });
    this.gone.delete(device);
  }

  /**
   * Does what a person asks, wholly or not at all.
   * @returns what the call resolves with, as plain data
   * @throws NotAllowed
   */
  act(operation: Operation, author: Author, at: Moment): unknown {
    if (operation.kind === 'begin') {
      this.begin(operation, at);
      return undefined;
    }
    const isOwn =
      (operation.kind === 'remove' && operation.person === author.id) ||
      (operation.kind === 'remove-device' && this.devices.get(operation.device)?.person === author.id) ||
      (operation.kind === 'invite' && operation.invite.isForDevice) ||
      (operation.kind === 'revoke' && this.openings.get(operation.invite)?.by === author.id);
    this.check(author.role, isOwn ? 'take-part' : needs[operation.kind]);
    const result = this.#do(operation, author, at);
    this.changes++;
    return result;
  }

  /**
   * P14. Whether the person with a device may begin the group anew, as far as we know.
   * @param hasNews whether the device may have known more of the group than we do
   */
  mayRecover(device: HostId, hasNews = false): boolean {
    const person = this.persons.get(this.devices.get(device)?.person ?? ('' as PersonId));
    const wasMore = this.gone.has(device) || (person?.lessSince ?? null) !== null;
    return this.rules.mayRecover({ role: person?.role ?? null, wasMore, hasNews });
  }

  /** @throws NotAllowed when this takes another role */
  check(role: Role | null, right: Right): void {
    if (this.rules.hasRight({ role, right })) return;
    const owners = [...this.persons.values()].filter((person) => person.role === 'owner').map(({ name }) => name);
    const named = owners.filter((name) => name !== '').slice(0, 3);
    const whom = named.length === 0 ? 'an owner of the group' : named.join(' or ');
    throw new NotAllowed(
      `${role === null ? 'who is not in the group' : `the role ${role}`} may not do this: ask ${whom}`,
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
        return this.#setRole(operation, author, at);
      case 'remove':
        return this.#remove(this.#known(operation.person), author, at, operation.successors);
      case 'remove-device':
        return this.#removeDevice(operation, author, at);
      case 'invite':
        this.#addInvite(operation.invite, author);
        return undefined;
      case 'revoke': {
        const invite = this.openings.get(operation.invite);
        if (invite === undefined) throw new NotAllowed('there is no such invite');
        this.openings.set(invite.id, { ...invite, endedBy: invite.endedBy ?? author.id });
        return undefined;
      }
      case 'take-over': {
        const seen = Math.max(...[...this.persons.values()].map((one) => (one.role === 'owner' ? one.seen : 0)));
        if (!this.rules.mayTakeOver({ role: author.role, silentMs: at.time - seen })) {
          throw new NotAllowed('an editor may take over when no owner did anything for 30 days');
        }
        this.#change(author.id, { role: 'owner', lessSince: null });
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

  #known(id: PersonId): Person {
    const person = this.persons.get(id);
    if (person === undefined) throw new NotAllowed('there is no such person in the group');
    return person;
  }

  #change(id: PersonId, change: Partial<Pick<Person, 'name' | 'role' | 'lessSince'>>): void {
    const person = this.persons.get(id);
    if (person !== undefined) this.persons.set(id, { ...person, ...change });
  }

  /**
   * The invite, if it lets newcomers in now.
   * @throws NotAllowed which says why not, and whom to ask
   */
  checkInvite(id: InviteId, at: Omit<Moment, 'index'>): Invite {
    const invite = this.openings.get(id);
    if (invite === undefined) throw new NotAllowed('this invite is not known in the group: ask for a new one');
    const { by, uses, until, endedBy, isForDevice } = invite;
    const [ender, maker] = [endedBy, by].map((one) => (one === null ? undefined : this.persons.get(one)));
    if (endedBy !== null || !this.rules.letsIn({ usesLeft: uses, until, ...at })) {
      const whom = maker === undefined || maker.name === '' ? 'the person who sent it' : maker.name;
      const how = uses === 0 ? 'was used up' : `was valid until ${isoDate(until)}`;
      const why = endedBy === null ? how : `was ended${ender?.name ? ` by ${ender.name}` : ''}`;
      throw new NotAllowed(`this invite ${why}: ask ${whom} for a new one`);
    }
    if (isForDevice && maker === undefined) throw new NotAllowed('who made this invite is not in the group any more');
    return invite;
  }

  #join({ invite: id, device, name }: Extract<Operation, { kind: 'join' }>, at: Moment): Role {
    const invite = this.checkInvite(id, at);
    const { by, uses, role, isForDevice } = invite;
    if (this.devices.has(device)) throw new NotAllowed('this browser is in the group already');
    const person = isForDevice && by !== null ? this.#known(by) : null;
    if (person !== null) {
      if (this.devicesOf(person.id).length >= peopleLimits.devicesOfPerson) {
        throw new NotAllowed(`a person has at most ${peopleLimits.devicesOfPerson} devices: remove one first`);
      }
      this.setDevice(device, { person: person.id, since: at.index });
      this.gone.delete(device);
    } else {
      if (this.persons.size >= peopleLimits.people) throw new NotAllowed('the group is full');
      this.#letIn(device, { role, name, cameBy: id, invitedBy: by }, at);
    }
    if (uses !== null) this.openings.set(id, { ...invite, uses: uses - 1 });
    return person?.role ?? role;
  }

  #setRole(
    { person, role, successors }: Extract<Operation, { kind: 'role' }>,
    author: Author,
    at: Moment,
  ): readonly InviteId[] {
    const { id, role: before, lessSince } = this.#known(person);
    if (before === 'owner' && role !== 'owner') this.#checkOwners('become less');
    this.#change(id, { role, lessSince: role === 'owner' ? null : isLess(role, before) ? at.index : lessSince });
    return this.#endInvites(before, role, author, at, successors);
  }

  /** P6. */
  #checkOwners(what: string): void {
    const owners = [...this.persons.values()].filter(({ role }) => role === 'owner').length;
    if (!this.rules.mayLoseOwner({ owners })) {
      throw new NotAllowed(`the last owner cannot ${what}: make somebody else an owner first`);
    }
  }

  /**
   * Ends the invites that give more than is left to a person (P8). Returns those that were open. An owner gets new ones
   * in their place, with the terms that are left of them.
   */
  #endInvites(
    before: Role,
    left: Role | null,
    author: Author,
    at: Moment,
    successors: Successors = [],
  ): readonly InviteId[] {
    const { id: endedBy } = author;
    const ended = [...this.openings.values()].filter((invite) => {
      const maker = invite.isForDevice && invite.by !== null ? this.persons.get(invite.by) : undefined;
      const { role } = maker ?? invite;
      return invite.endedBy === null && invite.uses !== 0 && this.rules.endsInvite({ role, before, left });
    });
    for (const invite of ended) this.openings.set(invite.id, { ...invite, endedBy });
    const next = new Map(successors);
    const role = this.persons.get(endedBy)?.role ?? null;
    for (const { id: before, isForDevice, ...terms } of this.rules.hasRight({ role, right: 'manage' }) ? ended : []) {
      const id = next.get(before);
      const { uses: usesLeft, until } = terms;
      if (id === undefined || isForDevice || !this.rules.letsIn({ usesLeft, until, ...at })) continue;
      if (!this.openings.has(id)) this.#addInvite({ ...terms, id, isForDevice }, author);
    }
    return ended.map(({ id }) => id);
  }

  #remove({ id, role }: Person, author: Author, at: Moment, successors?: Successors): readonly InviteId[] {
    const isLeaving = id === author.id;
    if (role === 'owner') this.#checkOwners(isLeaving ? 'leave' : 'be removed');
    for (const device of this.devicesOf(id)) this.#drop(device, at.index);
    this.persons.delete(id);
    this.isSecretDue ||= this.rules.isSecretDue(isLeaving ? 'leave' : 'removal');
    return isLeaving ? [] : this.#endInvites(role, null, author, at, successors);
  }

  #removeDevice(
    { device: id, successors }: Extract<Operation, { kind: 'remove-device' }>,
    author: Author,
    at: Moment,
  ): readonly InviteId[] {
    const device = this.devices.get(id);
    if (device === undefined) throw new NotAllowed('there is no such device in the group');
    const person = this.#known(device.person);
    // A person without devices could do nothing.
    if (this.devicesOf(person.id).length === 1) return this.#remove(person, author, at, successors);
    this.#drop(id, at.index);
    this.isSecretDue ||= this.rules.isSecretDue('removal');
    return this.#endInvites(person.role, null, author, at, successors);
  }

  #drop(device: HostId, index: Index): void {
    const { name = '' } = this.persons.get(this.devices.get(device)?.person ?? ('' as PersonId)) ?? {};
    this.deleteDevice(device);
    this.gone.set(device, { index, name });
    const [oldest] = this.gone.keys();
    if (this.gone.size > peopleLimits.gone && oldest !== undefined) this.gone.delete(oldest);
  }

  #addInvite(terms: InviteTerms, author: Author): void {
    if (this.openings.has(terms.id)) throw new NotAllowed('there is an invite with this key already');
    // One link for a device at a time: those who may do nothing else cannot fill the table.
    const before = this.invites.filter(({ by, isForDevice }) => terms.isForDevice && isForDevice && by === author.id);
    for (const { id } of before) this.openings.delete(id);
    if (this.openings.size >= peopleLimits.invites) {
      const over = [...this.openings.values()].find(({ endedBy, uses }) => endedBy !== null || uses === 0);
      if (over === undefined) throw new NotAllowed('the group has too many invites: revoke some first');
      this.openings.delete(over.id);
    }
    this.openings.set(terms.id, { ...terms, by: author.id, endedBy: null });
  }
}

/** The day, in the same words on every member: reasons are a part of the replicated state. */
const isoDate = (time: number | null): string => new Date(time ?? 0).toISOString().slice(0, 10);
