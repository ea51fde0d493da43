/**
 * Implements `group.people` and `group.invites`. Each change is a command in the log, and every member checks its
 * permissions when applying it. This file is loaded only if the machine defines `may`.
 */
import { callOptions, validator, text, integerInRange } from '../../arguments.ts';
import { after, type Clock } from '../../clock.ts';
import type { HostId } from '../../ids.ts';
import { type InviteId, type InviteTerms, isRole, type Operation, peopleLimits, type PersonId } from './operations.ts';
import { ranksBelow, type Role } from './rules.ts';
import type { Author, Invite } from './records.ts';
import type { PeopleTable } from './people-table.ts';
import { nameIn } from '../../group/presence.ts';
import { type CallOptions, callValidators, validateCallOptions } from '../../group/calls.ts';
import { readGroupDate, toGroupDate } from './invite-expiry.ts';

/** The current user of an access-controlled group. */
export interface Me extends Author {
  /** The id of this browser. */
  readonly device: HostId;
}

/** A user, as listed by `People.list`. */
export interface PersonEntry extends Author {
  /** The most recent `name` field of the user's presence value; empty if there was none. */
  readonly name: string;
  /** The user who created the invite that this user joined with; null for the group's initial users. */
  readonly invitedBy: PersonId | null;
  readonly cameBy: InviteId | null;
  /** When the user last changed something, in milliseconds since the Unix epoch, accurate to about a minute. */
  readonly lastSeen: number;
  /** The ids of the user's devices (browsers). */
  readonly devices: readonly HostId[];
}

/** An invite, as listed by `Invites.list`. */
export interface InviteEntry extends Invite {
  /** The invite link, as a URL fragment; null if the invite was created in another browser. */
  readonly link: string | null;
}

/** An invite that was revoked because a user was removed or demoted. */
export interface EndedInvite extends InviteEntry {
  /**
   * The link of the replacement invite, which has the same role and label and the remaining uses and lifetime. Null if
   * there is no replacement: for a device link, an exhausted or expired invite, or one that another owner has just
   * created.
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
  /** A description of the invite's purpose, up to 100 characters. */
  readonly label?: string;
}

const validateRole = validator('a role: up to 40 characters', (given) => typeof given === 'string' && isRole(given));
const validateId = text(64);
const validateInviteOptions = callOptions<NewInviteOptions>({
  ...callValidators,
  role: validateRole,
  uses: integerInRange(1, peopleLimits.uses),
  until: integerInRange(0, peopleLimits.until),
  label: text(peopleLimits.text),
});

/** The maximum number of replacement invites per removal or demotion. Each needs a newly generated key. */
const maxSuccessors = 100;

type RevokingOperation = Extract<Operation, { successors?: unknown }>;

const deviceLinkMs = 10 * 60 * 1000;

/**
 * The delay before a changed presence name is proposed, so that typing a name does not cause a command per keystroke.
 */
const nameDebounceMs = 2000;

/** The access-control dependencies that the host provides to a `Group`. */
export interface PeopleHost {
  readonly device: HostId;
  readonly invites: {
    /** Generates and stores the key of a new invite, and returns the invite's id and link. */
    prepare(
      terms: Pick<Invite, 'role' | 'uses' | 'isForDevice'>,
    ): Promise<{ readonly id: InviteId; readonly link: string }>;
    /** Returns the link of an invite; null if this browser does not have its key. */
    linkOf(id: InviteId): string | null;
    /** Returns the link of a valid invite that grants exactly `role`, or null. See `Invites.linkFor`. */
    linkFor(role: Role): string | null;
    /** Returns whether an invite has expired, as measured in this browser. */
    hasExpired?(id: InviteId): boolean;
  };
}

interface GroupPeopleInit extends PeopleHost {
  readonly table: () => PeopleTable | null;
  readonly act: (operation: Operation, options: CallOptions) => Promise<unknown>;
  readonly clock: Pick<Clock, 'every' | 'now' | 'wallTime'>;
  /** Returns this tab's presence value. */
  readonly presenceValue: () => unknown;
}

/** Returns a getter that caches `make(table)` until the table changes, and returns `none` while there is no table. */
function memoizeByChange<Value>(
  table: () => PeopleTable | null,
  make: (table: PeopleTable) => Value,
  none: Value,
): () => Value {
  let of: PeopleTable | null = null;
  let changes = 0;
  let value = none;
  return () => {
    const now = table();
    if (now === null) return none;
    if (now !== of || now.changes !== changes) value = make(now);
    [of, changes] = [now, now.changes];
    return value;
  };
}

export class GroupPeople {
  readonly people: People;
  readonly invites: Invites;
  readonly #init: GroupPeopleInit;
  readonly #me: () => Me | null;
  /**
   * The name that this tab last proposed. It is not proposed again, so tabs with different names do not keep
   * overwriting each other.
   */
  #named: string | null = null;
  #isNaming = false;

  constructor(init: GroupPeopleInit) {
    this.#init = init;
    const { table, device } = init;
    const find = (people: PeopleTable): Me | null => {
      const author = people.authorOf(device);
      return author && { ...author, device };
    };
    this.#me = memoizeByChange<Me | null>(table, find, null);
    this.invites = new Invites(init);
    this.people = new People(init, this.invites);
  }

  get me(): Me | null {
    return this.#me();
  }

  /**
   * Proposes this tab's presence name as the user's name, after a delay, if it is new. Called after each group change.
   */
  changed(): void {
    const { clock, presenceValue } = this.#init;
    if (this.#isNaming || !this.#isNameNew(nameIn(presenceValue()))) return;
    this.#isNaming = true;
    after(clock, nameDebounceMs, () => {
      this.#isNaming = false;
      const name = nameIn(presenceValue());
      if (!this.#isNameNew(name)) return;
      this.#named = name;
      // A failure is harmless: other members still see the name through presence.
      this.#init.act({ kind: 'name', name }, {}).catch(() => undefined);
    });
  }

  #isNameNew(name: string | null): name is string {
    const { me } = this;
    return name !== null && me !== null && name !== this.#named && this.#init.table()?.person(me.id)?.name !== name;
  }
}

/**
 * Manages the users of an access-controlled group. Each change is applied at most once, and its promise resolves when
 * it has taken effect in this tab. Methods reject with a RaftError: NOT_ALLOWED, which lists the owners to contact, or
 * any error of `propose`.
 */
export class People {
  readonly #init: GroupPeopleInit;
  readonly #invites: Invites;
  readonly #list: () => readonly PersonEntry[];

  constructor(init: GroupPeopleInit, invites: Invites) {
    this.#init = init;
    this.#invites = invites;
    const describe = (table: PeopleTable): readonly PersonEntry[] =>
      table.people.map(({ id, role, name, invitedBy, cameBy, lastSeen }) => ({
        id,
        role,
        name,
        invitedBy,
        cameBy,
        lastSeen,
        devices: table.devicesOf(id),
      }));
    this.#list = memoizeByChange(init.table, describe, []);
  }

  /** All users of the group, online or offline. The array is referentially stable until it changes. */
  get list(): readonly PersonEntry[] {
    return this.#list();
  }

  /**
   * Changes a user's role. A demotion revokes the invites that grant more than the new role, as the user may know them.
   * @returns the revoked invites, with replacement links
   */
  async setRole(person: PersonId, role: Role, options: CallOptions = {}): Promise<readonly EndedInvite[]> {
    return this.#revokeAndReplace(
      { kind: 'role', person: validateId(person, 'person'), role: validateRole(role, 'role') },
      options,
    );
  }

  /**
   * Removes a user and all their devices. All invites are revoked and replaced, since the user may know them. Removing
   * yourself leaves the group and revokes nothing.
   * @returns the revoked invites, with replacement links
   */
  async remove(person: PersonId, options: CallOptions = {}): Promise<readonly EndedInvite[]> {
    return this.#revokeAndReplace({ kind: 'remove', person: validateId(person, 'person') }, options);
  }

  /**
   * Removes one device, for example a lost phone. Users can remove their own devices, and owners can remove any. All
   * invites are revoked; they are replaced if the caller is an owner.
   * @returns the revoked invites, with replacement links
   */
  async removeDevice(device: HostId, options: CallOptions = {}): Promise<readonly EndedInvite[]> {
    return this.#revokeAndReplace({ kind: 'remove-device', device: validateId(device, 'device') }, options);
  }

  /** Creates a single-use link that adds another device to the current user. It expires after ten minutes. */
  async linkDevice(options: CallOptions = {}): Promise<string> {
    const terms = { role: 'reader', uses: 1, label: '', isForDevice: true };
    return this.#invites.add(terms, (groupDate) => groupDate + deviceLinkMs, validateCallOptions(options));
  }

  /**
   * Makes the current user an owner if no owner has sent a command for 30 days. Time during which the group was closed
   * counts only while the group's server, or another user with write access, is online to confirm the date.
   */
  async takeOver(options: CallOptions = {}): Promise<void> {
    await this.#init.act({ kind: 'take-over' }, validateCallOptions(options));
  }

  async #revokeAndReplace(operation: RevokingOperation, options: CallOptions): Promise<readonly EndedInvite[]> {
    const { table, act, invites } = this.#init;
    const call = validateCallOptions(options);
    const isOpen = ({ id, endedBy, isForDevice, uses }: Invite): boolean =>
      endedBy === null && !isForDevice && uses !== 0 && invites.hasExpired?.(id) !== true;
    const isDemotion =
      operation.kind !== 'role' || ranksBelow(operation.role, table()?.person(operation.person)?.role ?? null);
    const open = isDemotion ? (table()?.invites.filter(isOpen).slice(-maxSuccessors) ?? []) : [];
    const made = await Promise.all(open.map(async (invite) => [invite.id, await invites.prepare(invite)] as const));
    const ended = await act({ ...operation, successors: made.map(([id, next]) => [id, next.id]) }, call);
    const next = new Map(made);
    const endedIds = new Set(ended as readonly InviteId[]);
    return this.#invites.list
      .filter(({ id }) => endedIds.has(id))
      .map((invite) => {
        const { id, link = null } = next.get(invite.id) ?? {};
        const isMade = id !== undefined && table()?.invite(id) !== null;
        return { ...invite, newLink: isMade ? link : null };
      });
  }
}

/** Manages the invites of an access-controlled group. Its methods resolve and reject like those of `People`. */
export class Invites {
  readonly #init: GroupPeopleInit;
  readonly #list: () => readonly InviteEntry[];

  constructor(init: GroupPeopleInit) {
    this.#init = init;
    const describe = (table: PeopleTable): readonly InviteEntry[] =>
      table.invites.map((invite) => {
        // A device link is stored with the role `validator`, but grants the role of the person who created it.
        const maker = invite.isForDevice && invite.by !== null ? table.person(invite.by) : null;
        return { ...invite, role: maker?.role ?? invite.role, link: init.invites.linkOf(invite.id) };
      });
    this.#list = memoizeByChange(init.table, describe, []);
  }

  /** All invites, oldest first, including revoked and expired ones. Referentially stable until the list changes. */
  get list(): readonly InviteEntry[] {
    return this.#list();
  }

  /**
   * Returns the link of an open invite that grants exactly `role`: the newest one created in this browser, else the one
   * that this browser joined with. Returns null if there is none, or if `role` is higher than this person's own. Never
   * returns a device link.
   */
  linkFor(role: Role): string | null {
    return this.#init.invites.linkFor(validateRole(role, 'role'));
  }

  /** Creates an invite and returns its link as a URL fragment. Append it to `location.origin + location.pathname`. */
  async create(options: NewInviteOptions = {}): Promise<string> {
    const { role = 'editor', uses = null, until = null, label = '', ...call } = validateInviteOptions(options);
    const { clock } = this.#init;
    const expiry = until === null ? null : (groupDate: number) => toGroupDate(until, groupDate - clock.wallTime());
    return this.add({ role, uses, label, isForDevice: false }, expiry, call);
  }

  /**
   * Creates an invite with the given terms, and returns its link.
   * @param expiry returns `until`, given the group's date; null for an invite that never expires
   * @internal
   */
  async add(
    terms: Omit<InviteTerms, 'id' | 'until'>,
    expiry: ((groupDate: number) => number) | null,
    call: CallOptions,
  ): Promise<string> {
    const { invites, act, table, device, clock } = this.#init;
    const { id, link } = await invites.prepare(terms);
    const start = clock.now();
    const date = expiry && (await readGroupDate((operation) => act(operation, call), table, device, id));
    const until = expiry?.(date ?? Math.floor(clock.wallTime())) ?? null;
    // The command in `readGroupDate` and the one below share the caller's timeout.
    const spentMs = expiry === null ? 0 : Math.floor(clock.now() - start);
    const rest = call.timeoutMs === undefined ? call : { ...call, timeoutMs: Math.max(1, call.timeoutMs - spentMs) };
    await act({ kind: 'invite', invite: { id, ...terms, until } }, rest);
    return link;
  }

  /** Revokes an invite. Users who already joined with it keep their access. */
  async revoke(invite: InviteId, options: CallOptions = {}): Promise<void> {
    await this.#init.act({ kind: 'revoke', invite: validateId(invite, 'invite') }, validateCallOptions(options));
  }
}
