/**
 * The library's own commands in a group with people: they change the table of people and invites (`table.ts`). They are
 * in the log beside the commands of the application, and are signed like these.
 */
import { FieldReader } from '../encoding/field-reader.ts';
import { decode, encode } from '../encoding/msgpack.ts';
import type { HostId } from '../ids.ts';
import type { Role } from './rules.ts';

/** The permanent id of a user within one group. It is the same on all of the user's devices. */
export type PersonId = string & { readonly __brand: 'PersonId' };

/** The id of an invite: its public key in base64url. The invite link contains the private key. */
export type InviteId = string & { readonly __brand: 'InviteId' };

/** The name of a secret: its hash, as base64url. The log never holds a secret (P11). */
export type SecretName = string & { readonly __brand: 'SecretName' };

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

/** Keys for new invites, each with the one that it takes the place of if that ends. */
export type Successors = readonly (readonly [ended: InviteId, next: InviteId])[];

export type Operation =
  /** People begin: these devices are in, each as a person, and these invites are open (P15). */
  | {
      readonly kind: 'begin';
      readonly people: readonly { readonly device: HostId; readonly role: Role }[];
      readonly invites: readonly InviteTerms[];
    }
  /**
   * A newcomer is let in by an invite. The member that it has met brings this.
   * @param proof made with the key of the invite, over `joinStatement`
   */
  | {
      readonly kind: 'join';
      readonly invite: InviteId;
      readonly device: HostId;
      readonly name: string;
      readonly proof: Uint8Array;
    }
  /** The author shows this name from now on. */
  | { readonly kind: 'name'; readonly name: string }
  | { readonly kind: 'role'; readonly person: PersonId; readonly role: Role; readonly successors?: Successors }
  /** Removes a person with all devices; who names himself leaves. */
  | { readonly kind: 'remove'; readonly person: PersonId; readonly successors?: Successors }
  /** Removes one device: it was lost. */
  | { readonly kind: 'remove-device'; readonly device: HostId; readonly successors?: Successors }
  | { readonly kind: 'invite'; readonly invite: InviteTerms }
  | { readonly kind: 'revoke'; readonly invite: InviteId }
  /** An editor becomes an owner, because no owner is there (P7). */
  | { readonly kind: 'take-over' }
  /** The group was begun anew before this entry. */
  | { readonly kind: 'recover' }
  /** A new secret is in force. */
  | { readonly kind: 'secret'; readonly name: SecretName };

export type OperationKind = Operation['kind'];

export const peopleLimits = {
  people: 10_000,
  devicesOfPerson: 32,
  invites: 1000,
  uses: 1_000_000,
  /** Devices that were removed, and names of secrets: the oldest are forgotten. */
  gone: 10_000,
  secrets: 1000,
  /** Characters of a name and of a label. */
  text: 100,
  /** The last moment that a `Date` can represent, in milliseconds since 1970. */
  until: 8_640_000_000_000_000,
};

const idForm = /^[\w-]{1,64}$/;
const roleForm = /^[ -~]{1,40}$/;

export const isName = (text: string): text is string => text.length <= peopleLimits.text;
export const isRole = (text: string): text is Role => roleForm.test(text);
export const isDevice = (text: string): text is HostId => idForm.test(text);
export const isPerson = (text: string): text is PersonId => idForm.test(text);
export const isInvite = (text: string): text is InviteId => idForm.test(text);
export const isSecret = (text: string): text is SecretName => idForm.test(text);

export const termsFields = ({ id, role, uses, until, label, isForDevice }: InviteTerms): unknown[] => [
  id,
  role,
  uses,
  until,
  label,
  isForDevice,
];

export function readTerms(fields: FieldReader): InviteTerms {
  return {
    id: fields.text(isInvite),
    role: fields.text(isRole),
    uses: fields.takeNull() ? null : fields.integer(0, peopleLimits.uses),
    until: fields.takeNull() ? null : fields.integer(0, peopleLimits.until),
    label: fields.text(isName),
    isForDevice: fields.boolean(),
  };
}

const successorsFields = ({ successors = [] }: { readonly successors?: Successors }): unknown[] =>
  successors.length === 0 ? [] : [successors.flat()];

/** Left out by who needs no new invites, and by earlier code. */
function readSuccessors(fields: FieldReader): { readonly successors?: Successors } {
  if (fields.remaining === 0) return {};
  const successors = fields.record((all) => {
    const pairs: [InviteId, InviteId][] = [];
    while (all.remaining > 0) pairs.push([all.text(isInvite), all.text(isInvite)]);
    return pairs;
  });
  return { successors };
}

export function encodeOperation(operation: Operation): Uint8Array {
  return encode([operation.kind, ...fieldsOf(operation)]);
}

function fieldsOf(operation: Operation): readonly unknown[] {
  switch (operation.kind) {
    case 'begin':
      return [operation.people.map(({ device, role }) => [device, role]), operation.invites.map(termsFields)];
    case 'join':
      return [operation.invite, operation.device, operation.name, operation.proof];
    case 'name':
    case 'secret':
      return [operation.name];
    case 'role':
      return [operation.person, operation.role, ...successorsFields(operation)];
    case 'remove':
      return [operation.person, ...successorsFields(operation)];
    case 'remove-device':
      return [operation.device, ...successorsFields(operation)];
    case 'invite':
      return termsFields(operation.invite);
    case 'revoke':
      return [operation.invite];
    case 'take-over':
    case 'recover':
      return [];
  }
}

const readers: {
  readonly [Kind in OperationKind]: (fields: FieldReader) => Omit<Extract<Operation, { kind: Kind }>, 'kind'>;
} = {
  begin: (fields) => ({
    people: fields.list((all) =>
      all.record((person) => ({ device: person.text(isDevice), role: person.text(isRole) })),
    ),
    invites: fields.list((all) => all.record(readTerms)),
  }),
  join: (fields) => ({
    invite: fields.text(isInvite),
    device: fields.text(isDevice),
    name: fields.text(isName),
    proof: fields.bytes(signatureBytes),
  }),
  name: (fields) => ({ name: fields.text(isName) }),
  role: (fields) => ({ person: fields.text(isPerson), role: fields.text(isRole), ...readSuccessors(fields) }),
  remove: (fields) => ({ person: fields.text(isPerson), ...readSuccessors(fields) }),
  'remove-device': (fields) => ({ device: fields.text(isDevice), ...readSuccessors(fields) }),
  invite: (fields) => ({ invite: readTerms(fields) }),
  revoke: (fields) => ({ invite: fields.text(isInvite) }),
  'take-over': () => ({}),
  recover: () => ({}),
  secret: (fields) => ({ name: fields.text(isSecret) }),
};

const signatureBytes = 64;

/** Lists in a list, each with a record. */
const maxDepth = 4;
const maxParts = 200_000;

const isKind = (text: string): text is OperationKind => Object.hasOwn(readers, text);

/** @throws RangeError for bytes that `encodeOperation` does not write, or that are above a limit */
export function decodeOperation(bytes: Uint8Array): Operation {
  const fields = new FieldReader(decode(bytes, maxDepth, maxParts));
  const kind = fields.text(isKind);
  const operation = { kind, ...readers[kind](fields) } as Operation;
  if (fields.remaining > 0) throw new RangeError('more follows the operation');
  return operation;
}

/**
 * What the key of an invite signs to let a device into this group. The empty text stands in the place of a generation,
 * which a newcomer does not know.
 */
export function joinStatement(
  group: string,
  { device, name }: Pick<Extract<Operation, { kind: 'join' }>, 'device' | 'name'>,
): Uint8Array {
  return encode(['flotilla join', group, '', device, name]);
}

/** Where a command stands: its session, and its number there. */
export interface CommandPlace {
  readonly session: string;
  readonly sequence: number;
}

/** What a device signs (P2). Without the generation, others could bring back a command that was told to be lost. */
export function commandStatement(
  group: string,
  generation: string,
  { session, sequence }: CommandPlace,
  payload: Uint8Array,
): Uint8Array {
  return encode(['flotilla command', group, generation, session, sequence, payload]);
}

/** The name of a session of a group with people begins with the device that opened it. */
export const deviceOf = (session: string): HostId => session.slice(0, Math.max(0, session.indexOf('.'))) as HostId;

/**
 * What is proven of a command: that its device has signed it; for a join, also that the invite's key has; or that it is
 * the entry with which a recovery carries rights over (P18).
 */
export type Proof = 'none' | 'device' | 'device-and-invite' | 'recovery';
