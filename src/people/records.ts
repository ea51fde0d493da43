/**
 * What a group knows of its people: plain records, and their form in snapshots. `table.ts` changes them.
 */
import type { Index } from '../core/types.ts';
import { FieldReader } from '../encoding/field-reader.ts';
import { decode, encode } from '../encoding/msgpack.ts';
import type { HostId } from '../ids.ts';
import {
  type InviteId,
  type InviteTerms,
  isDevice,
  isInvite,
  isName,
  isPerson,
  isRole,
  isSecret,
  type PersonId,
  readTerms,
  type SecretName,
  termsFields,
} from './operations.ts';
import type { Role } from './rules.ts';

/** The user who proposed a command, authenticated by the signature of one of their devices. */
export interface Author {
  /** The user's id, which is stable across tabs, restarts and devices. */
  readonly id: PersonId;
  readonly role: Role;
}

export interface Person extends Author {
  /** The name that they showed last; empty for none. */
  readonly name: string;
  /** Who made the invite by which they came; null for those with whom the people began. */
  readonly invitedBy: PersonId | null;
  readonly cameBy: InviteId | null;
  /** When they last did something, in the group's time, */
  readonly seen: number;
  /** and in milliseconds since 1970. */
  readonly lastSeen: number;
  /** The last entry that gave them a lesser role; null for none since they were made an owner. */
  readonly lessSince: Index | null;
}

export interface Device {
  readonly person: PersonId;
  /** The entry that let it in. */
  readonly since: Index;
}

/** What is kept of a device that was removed. */
interface Gone {
  /** The entry that did it. */
  readonly index: Index;
  /** The name of the person. */
  readonly name: string;
}

export interface Invite extends InviteTerms {
  /** The user who created the invite; null for the group's initial invites. */
  readonly by: PersonId | null;
  /** The user who revoked the invite, directly or by removing a user who may know it; null if it was not revoked. */
  readonly endedBy: PersonId | null;
}

/** The place of a command in the log. */
export interface Moment {
  readonly index: Index;
  /** The group's time, see `ApplyContext`. */
  readonly time: number;
  readonly wallTime: number;
}

const tableVersion = 1;
/** A list of records, each with fields. */
const maxDepth = 4;

export class PeopleRecords {
  protected persons: Map<PersonId, Person> = new Map();
  #devices: Map<HostId, Device> = new Map();
  /** An index of `#devices` by person, in the same order. */
  #devicesByPerson: Map<PersonId, readonly HostId[]> = new Map();
  /** Devices that were removed, and are not back. */
  protected gone: Map<HostId, Gone> = new Map();
  protected openings: Map<InviteId, Invite> = new Map();
  /** The names of all secrets that the group had, in order. */
  secrets: readonly SecretName[] = [];
  /** Whether the leader has to make a new secret (P10). */
  isSecretDue = false;
  /** The last entry that noted a recovery of the group; -1 for none. */
  recoveryNotedAt: Index = -1;
  /** Counts changes that an application shows. */
  changes = 0;

  protected get devices(): ReadonlyMap<HostId, Device> {
    return this.#devices;
  }

  protected setDevice(id: HostId, device: Device): void {
    this.#unindex(id);
    this.#devices.set(id, device);
    this.#devicesByPerson.set(device.person, [...this.devicesOf(device.person), id]);
  }

  protected deleteDevice(id: HostId): void {
    this.#unindex(id);
    this.#devices.delete(id);
  }

  #unindex(id: HostId): void {
    const person = this.#devices.get(id)?.person;
    if (person === undefined) return;
    const others = this.devicesOf(person).filter((device) => device !== id);
    if (others.length === 0) this.#devicesByPerson.delete(person);
    else this.#devicesByPerson.set(person, others);
  }

  /** Whether the group has people: before that, no device is listed, and nothing is signed. */
  get hasBegun(): boolean {
    return this.persons.size > 0;
  }

  get people(): readonly Person[] {
    return [...this.persons.values()];
  }

  get invites(): readonly Invite[] {
    return [...this.openings.values()];
  }

  person(id: PersonId): Person | null {
    return this.persons.get(id) ?? null;
  }

  device(id: HostId): Device | null {
    return this.devices.get(id) ?? null;
  }

  devicesOf(person: PersonId): readonly HostId[] {
    return this.#devicesByPerson.get(person) ?? [];
  }

  /** Who acts with a device; null for one that is not listed. */
  authorOf(device: HostId): Author | null {
    const person = this.persons.get(this.devices.get(device)?.person ?? ('' as PersonId));
    return person === undefined ? null : { id: person.id, role: person.role };
  }

  /** Whether a device was removed, and not let in again. */
  wasRemoved(device: HostId): boolean {
    return this.gone.has(device);
  }

  /** Returns the devices that were removed by the entries at the selected indexes. @internal */
  removedBy(isSelected: (index: Index) => boolean): readonly HostId[] {
    return [...this.gone].flatMap(([device, { index }]) => (isSelected(index) ? [device] : []));
  }

  /** The index of the entry that removed a device; null if it was not removed, or has rejoined. */
  removedAt(device: HostId): Index | null {
    return this.gone.get(device)?.index ?? null;
  }

  /** Who was removed, or made less, by the entries that a recovery has lost. */
  namesLost(isLost: (index: Index) => boolean): readonly string[] {
    const gone = [...this.gone.values()].filter(({ index }) => isLost(index));
    const less = this.people.filter(({ lessSince }) => lessSince !== null && isLost(lessSince));
    return [...new Set([...gone, ...less].map(({ name }) => name || 'a person without a name'))];
  }

  invite(id: InviteId): Invite | null {
    return this.openings.get(id) ?? null;
  }

  encode(): Uint8Array {
    return encode([
      tableVersion,
      [...this.persons.values()].map(({ id, role, name, invitedBy, cameBy, seen, lastSeen, lessSince }) => [
        id,
        role,
        name,
        invitedBy,
        cameBy,
        seen,
        lastSeen,
        lessSince,
      ]),
      [...this.devices].map(([id, { person, since }]) => [id, person, since]),
      [...this.gone].map(([id, { index, name }]) => [id, index, name]),
      [...this.openings.values()].map((invite) => [...termsFields(invite), invite.by, invite.endedBy]),
      this.secrets,
      this.isSecretDue,
      this.recoveryNotedAt,
    ]);
  }

  /**
   * Restores what `encode` wrote, completely or not at all.
   * @throws RangeError for bytes that `encode` does not write
   */
  restore(bytes: Uint8Array): void {
    const fields = new FieldReader(decode(bytes, maxDepth));
    fields.integer(tableVersion, tableVersion);
    const people = fields.list((all) => all.record(readPerson));
    const devices = fields.list((all) =>
      all.record((one) => {
        const id = one.text(isDevice);
        return [id, { person: one.text(isPerson), since: one.integer() }] as const;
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
        by: one.textOrNull(isPerson),
        endedBy: one.textOrNull(isPerson),
      })),
    );
    const secrets = fields.list((all) => all.text(isSecret));
    const isSecretDue = fields.boolean();
    const recoveryNotedAt = fields.integer(-1);
    this.persons = new Map(people.map((person) => [person.id, person]));
    this.#devices = new Map();
    this.#devicesByPerson = new Map();
    for (const [id, device] of devices) this.setDevice(id, device);
    this.gone = new Map(gone);
    this.openings = new Map(invites.map((invite) => [invite.id, invite]));
    this.secrets = secrets;
    this.isSecretDue = isSecretDue;
    this.recoveryNotedAt = recoveryNotedAt;
    this.changes++;
  }
}

function readPerson(fields: FieldReader): Person {
  return {
    id: fields.text(isPerson),
    role: fields.text(isRole),
    name: fields.text(isName),
    invitedBy: fields.textOrNull(isPerson),
    cameBy: fields.textOrNull(isInvite),
    seen: fields.integer(),
    lastSeen: fields.integer(),
    // Left out by code that did not name what a recovery has lost.
    lessSince: fields.remaining > 0 ? fields.integerOrNull() : null,
  };
}
