/**
 * The built-in commands of an access-controlled group, which change the table of users and invites (`access-table.ts`).
 * They share the log with the application's commands, and are signed in the same way.
 */
import { FieldReader } from '../../../encoding/field-reader.ts';
import { decode, encode } from '../../../encoding/msgpack.ts';
import { RaftError } from '../../../errors.ts';
import type { HostId, InviteId, PersonId } from '../../../ids.ts';
import type { Role } from '../../../machine/author.ts';
import type { InviteTerms } from '../../../group/users.ts';
import { isInvite } from '../../../identity/stored-keys.ts';

/** The id of a group secret: its hash, in base64url. The log contains only this hash, never the secret (P11). */
export type SecretName = string & { readonly __brand: 'SecretName' };

/** The replacements for invites that an operation may revoke, as pairs of the old and the new invite id. */
export type Successors = readonly (readonly [ended: InviteId, next: InviteId])[];

export type Operation =
  /**
   * Enables access control, with one user for each listed device and the initial invites. Takes effect only once (P15).
   */
  | {
      readonly kind: 'begin';
      readonly users: readonly { readonly device: HostId; readonly role: Role }[];
      readonly invites: readonly InviteTerms[];
    }
  /**
   * Admits a new device with an invite. Proposed by the member that the device connected to.
   * @param proof the signature of `joinStatement`, made with the invite's key
   */
  | {
      readonly kind: 'join';
      readonly invite: InviteId;
      readonly device: HostId;
      readonly name: string;
      readonly proof: Uint8Array;
    }
  /** Sets the author's display name. */
  | { readonly kind: 'name'; readonly name: string }
  | { readonly kind: 'role'; readonly user: PersonId; readonly role: Role; readonly successors?: Successors }
  /** Removes a user with all their devices. An author who removes themselves leaves the group. */
  | { readonly kind: 'remove'; readonly user: PersonId; readonly successors?: Successors }
  /** Removes one device, for example because it was lost. */
  | { readonly kind: 'remove-device'; readonly device: HostId; readonly successors?: Successors }
  | { readonly kind: 'invite'; readonly invite: InviteTerms }
  | { readonly kind: 'revoke'; readonly invite: InviteId }
  /** Makes the author an owner, if the author may write and no owner has acted for 30 days (P7). */
  | { readonly kind: 'take-over' }
  /** Records that the group was force-recovered before this entry, which makes a secret rotation due. */
  | { readonly kind: 'recover' }
  /** Rotates the group secret to the one with this hash. */
  | { readonly kind: 'secret'; readonly name: SecretName }
  /** Enables accounts, with the author as the group's backend (P20). See `account-switch.ts`. */
  | { readonly kind: 'accounts' }
  /** Records what `authorize` has returned for a user, and adds or moves `device` to that user (P21, P22). */
  | {
      readonly kind: 'sign-in';
      readonly user: PersonId;
      readonly role: Role;
      readonly name: string;
      readonly device: HostId | null;
    }
  /** Lets a removed account sign in again. */
  | { readonly kind: 'readmit'; readonly user: PersonId }
  /** Enables `erase`, after an entry at which releases before 0.4 halt. See `account-switch.ts`. */
  | { readonly kind: 'erasures' }
  /** Removes a user, keeps only a hash of their id, and makes every member discard its history (P40, P41). */
  | { readonly kind: 'erase'; readonly user: PersonId; readonly successors?: Successors };

export type SignIn = Extract<Operation, { kind: 'sign-in' }>;

export type OperationKind = Operation['kind'];

export const tableLimits = {
  users: 10_000,
  devicesOfUser: 32,
  invites: 1000,
  uses: 1_000_000,
  /**
   * The number of removed devices to remember; the oldest are dropped first. `secrets` limits the hashes of group
   * secrets in the same way.
   */
  gone: 10_000,
  secrets: 1000,
  /** The maximum length of a name or label, in UTF-16 code units. */
  text: 100,
  /** The maximum length of an application's user id, in UTF-16 code units. */
  userId: 256,
  /** The latest time that a `Date` can represent, in milliseconds since the Unix epoch. */
  until: 8_640_000_000_000_000,
};

const idForm = /^[\w-]{1,64}$/;
const roleForm = /^[ -~]{1,40}$/;

export const isName = (text: string): text is string => text.length <= tableLimits.text;
export const isRole = (text: string): text is Role => roleForm.test(text);
export const isDevice = (text: string): text is HostId => idForm.test(text);
/** Rejects unpaired surrogates, because UTF-8 would map different ones to the same id. */
export const isUserId = (text: string): text is PersonId =>
  text !== '' && text.length <= tableLimits.userId && !/\p{Cs}/u.test(text);
export const isSecret = (text: string): text is SecretName => idForm.test(text);

/** Returns whether releases before 0.3 reject an operation as malformed. It is valid only once accounts are enabled. */
export const needsAccounts = (operation: Operation): boolean =>
  operation.kind === 'sign-in' || operation.kind === 'readmit' || ('user' in operation && !idForm.test(operation.user));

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
    uses: fields.takeNull() ? null : fields.integer(0, tableLimits.uses),
    until: fields.takeNull() ? null : fields.integer(0, tableLimits.until),
    label: fields.text(isName),
    isForDevice: fields.boolean(),
  };
}

const successorsFields = ({ successors = [] }: { readonly successors?: Successors }): unknown[] =>
  successors.length === 0 ? [] : [successors.flat()];

/**
 * Decodes the optional list of replacement invites. It is absent if there are none, and in entries from earlier
 * releases.
 */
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
      return [operation.users.map(({ device, role }) => [device, role]), operation.invites.map(termsFields)];
    case 'join':
      return [operation.invite, operation.device, operation.name, operation.proof];
    case 'name':
    case 'secret':
      return [operation.name];
    case 'role':
      return [operation.user, operation.role, ...successorsFields(operation)];
    case 'remove':
    case 'erase':
      return [operation.user, ...successorsFields(operation)];
    case 'remove-device':
      return [operation.device, ...successorsFields(operation)];
    case 'invite':
      return termsFields(operation.invite);
    case 'revoke':
      return [operation.invite];
    case 'sign-in':
      return [operation.user, operation.role, operation.name, operation.device];
    case 'readmit':
      return [operation.user];
    case 'accounts':
    case 'erasures':
    case 'take-over':
    case 'recover':
      return [];
  }
}

const decoders: {
  readonly [Kind in OperationKind]: (fields: FieldReader) => Omit<Extract<Operation, { kind: Kind }>, 'kind'>;
} = {
  begin: (fields) => ({
    users: fields.list((all) => all.record((user) => ({ device: user.text(isDevice), role: user.text(isRole) }))),
    invites: fields.list((all) => all.record(readTerms)),
  }),
  join: (fields) => ({
    invite: fields.text(isInvite),
    device: fields.text(isDevice),
    name: fields.text(isName),
    proof: fields.bytes(signatureBytes),
  }),
  name: (fields) => ({ name: fields.text(isName) }),
  role: (fields) => ({ user: fields.text(isUserId), role: fields.text(isRole), ...readSuccessors(fields) }),
  remove: (fields) => ({ user: fields.text(isUserId), ...readSuccessors(fields) }),
  'remove-device': (fields) => ({ device: fields.text(isDevice), ...readSuccessors(fields) }),
  invite: (fields) => ({ invite: readTerms(fields) }),
  revoke: (fields) => ({ invite: fields.text(isInvite) }),
  'take-over': () => ({}),
  recover: () => ({}),
  accounts: () => ({}),
  erasures: () => ({}),
  erase: (fields) => ({ user: fields.text(isUserId), ...readSuccessors(fields) }),
  'sign-in': (fields) => ({
    user: fields.text(isUserId),
    role: fields.text(isRole),
    name: fields.text(isName),
    device: fields.textOrNull(isDevice),
  }),
  readmit: (fields) => ({ user: fields.text(isUserId) }),
  secret: (fields) => ({ name: fields.text(isSecret) }),
};

const signatureBytes = 64;

/** The maximum nesting depth of an encoded operation, which contains lists of records. */
const maxDepth = 4;
const maxParts = 200_000;

const isKind = (text: string): text is OperationKind => Object.hasOwn(decoders, text);

/**
 * Decodes and validates an operation.
 * @throws RangeError if the bytes are malformed or exceed a limit
 */
export function decodeOperation(bytes: Uint8Array): Operation {
  const fields = new FieldReader(decode(bytes, maxDepth, maxParts));
  const kind = fields.text(isKind);
  const operation = { kind, ...decoders[kind](fields) } as Operation;
  if (fields.remaining > 0) throw new RangeError(`unexpected extra fields in the access-control operation "${kind}"`);
  return operation;
}

/**
 * Returns the bytes that an invite's key signs to admit a device to this group. The generation field is empty, because
 * a joining device does not know it.
 */
export function joinStatement(
  group: string,
  { device, name }: Pick<Extract<Operation, { kind: 'join' }>, 'device' | 'name'>,
): Uint8Array {
  return encode(['flotilla join', group, '', device, name]);
}

/** Identifies a command by its session and its sequence number in that session. */
export interface CommandPosition {
  readonly session: string;
  readonly sequence: number;
}

/**
 * Returns the bytes that a device signs for a command (P2). They include the generation, so that a command reported as
 * lost in a forced recovery cannot be replayed afterwards.
 */
export function commandStatement(
  group: string,
  generation: string,
  { session, sequence }: CommandPosition,
  payload: Uint8Array,
): Uint8Array {
  return encode(['flotilla command', group, generation, session, sequence, payload]);
}

/** Returns the device that opened a session. With access control, session ids start with the device id and a dot. */
export const deviceOf = (session: string): HostId => session.slice(0, Math.max(0, session.indexOf('.'))) as HostId;

/**
 * The error for an operation that access control rejects. Its message is for end users: it says why, and whom to ask.
 */
export class NotAllowed extends RaftError {
  constructor(message: string) {
    super('NOT_ALLOWED', message);
  }
}
