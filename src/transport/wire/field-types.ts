/**
 * The wire types of message properties. A `Form` defines how one property is encoded as frame fields, and how it is
 * decoded and validated. `frame-formats.ts` assigns a form to every property.
 */
import type {
  CommittedEntry,
  ConflictHint,
  Entry,
  EntryKind,
  HeldSnapshot,
  LeaderContact,
  NodeId,
  Snapshot,
  Term,
} from '../../core/types.ts';
import { configurationFields, readConfiguration } from '../../encoding/configuration.ts';
import type { FieldReader } from '../../encoding/field-reader.ts';
import { OverLimit } from '../../encoding/msgpack.ts';
import { type Generation, generationFields, readGeneration } from '../../identity/group-generation.ts';
import { noticeFields, readNotices, type SignOutNotice } from '../../identity/sign-out-notice.ts';
import { type KnownSide, knownSideFields, readKnownSide } from '../../identity/known-side.ts';
import { readRival, readRivalMarks, type Rival, rivalFields, rivalMarkFields } from '../../identity/rival.ts';
import { isFullAccess } from '../../identity/derived-keys.ts';
import { isInviteKey } from '../../identity/stored-keys.ts';
import type { Point } from '../../identity/cloned-store.ts';
import { isSignalingAddress } from '../../identity/invite.ts';
import { type GroupRoom, readRooms, roomFields } from '../../identity/group-room.ts';
import { type GroupId, isGroupId } from '../../ids.ts';
import { maxVersion } from '../../machine/log/log-command.ts';
import { type LinkedVoter, maxLinkedVoters, type MembershipRequest, type VoterPolicy } from '../messages.ts';
import type { RoomOffer } from '../transport.ts';

export interface Form<Value> {
  /** Appends the fields that encode `value`, a property of `message`. If absent, the value is written as one field. */
  readonly write?: (fields: unknown[], value: Value, message: never) => void;
  /**
   * Reads and validates a value, and throws if it is invalid. Returns undefined for an absent optional property.
   * @param message the properties decoded so far, which may constrain this one
   */
  readonly read: (fields: FieldReader, message: never) => Value;
}

export const integer: Form<number> = { read: (fields) => fields.integer() };
export const boolean: Form<boolean> = { read: (fields) => fields.boolean() };
export const bytes: Form<Uint8Array> = { read: (fields) => fields.bytes() };
export const integerOrNull: Form<number | null> = { read: (fields) => fields.integerOrNull() };

export const integerFrom = (min: number, max: number = Number.MAX_SAFE_INTEGER): Form<number> => ({
  read: (fields) => fields.integer(min, max),
});

export const exactBytes = (length: number): Form<Uint8Array> => ({
  read: (fields) => {
    const value = fields.bytes(length);
    if (value.byteLength !== length)
      throw new RangeError(`expected a frame field of ${length} bytes, got ${value.byteLength}`);
    return value;
  },
});

export const bytesUpTo = (length: number): Form<Uint8Array> => ({
  read: (fields) => fields.bytes(length),
});

export const bytesOrNull = (length: number): Form<Uint8Array | null> => ({
  read: (fields) => fields.bytesOrNull(length),
});

export const textOf = <Text extends string>(isValid: (text: string) => text is Text): Form<Text> => ({
  read: (fields) => fields.text(isValid),
});

export const textOrNull = <Text extends string>(isValid: (text: string) => text is Text): Form<Text | null> => ({
  read: (fields) => fields.textOrNull(isValid),
});

const atMostChars =
  (limit: number) =>
  (text: string): text is string =>
    text.length <= limit;

export const textUpTo = (length: number): Form<string> => textOf(atMostChars(length));

function readOneOf<Item>(items: readonly Item[], fields: FieldReader): Item {
  const item = items[fields.integer(0, items.length - 1)];
  if (item === undefined) throw new RangeError('the frame has an unknown enum value');
  return item;
}

/** A string enum, encoded as the value's index in `items`. */
export const oneOf = <Item extends string>(items: readonly Item[]): Form<Item> => ({
  write: (fields, item) => fields.push(items.indexOf(item)),
  read: (fields) => readOneOf(items, fields),
});

function readList<Item>(fields: FieldReader, item: () => Item): Item[] {
  const length = fields.integer(0, fields.remaining);
  const items: Item[] = [];
  for (let i = 0; i < length; i++) items.push(item());
  return items;
}

/** A list of at most `most` items, encoded inline as a count followed by one frame field per item. */
export const listOf = <Item>({ read }: Form<Item>, most: number): Form<readonly Item[]> => ({
  write: (fields, items) => fields.push(items.length, ...items),
  read: (fields, message) => {
    const items = readList(fields, () => read(fields, message));
    if (items.length > most) throw new OverLimit(`the frame has ${items.length} items; the limit is ${most}`);
    return items;
  },
});

/** A list encoded as one nested array. Writing truncates it to `limit` items, and reading rejects a longer list. */
export const arrayUpTo = <Item>(limit: number, { read }: Form<Item>): Form<readonly Item[]> => ({
  write: (fields, items) => fields.push(items.slice(0, limit)),
  read: (fields, message) => {
    const items = fields.list((list) => read(list, message));
    if (items.length > limit)
      throw new RangeError(`a list in the frame has ${items.length} items; the limit is ${limit}`);
    return items;
  },
});

const maxNodeIdLength = 64;
const isNodeId = (text: string): text is NodeId => text.length > 0 && text.length <= maxNodeIdLength;

export const nodeId: Form<NodeId> = textOf(isNodeId);
export const nodeIdOrNull: Form<NodeId | null> = textOrNull(isNodeId);

/** A term that must not exceed the message's own `term`, which is decoded earlier. */
export const termUpToMessageTerm: Form<Term> = {
  read: (fields, { term }: { readonly term: Term }) => fields.integer(0, term),
};

/** An optional flag (`true` or undefined) that is always written, as a boolean. */
export const trueIfSet: Form<true | undefined> = {
  write: (fields, value) => fields.push(value === true),
  read: (fields) => fields.boolean() || undefined,
};

/** An optional flag that is written only if true. Only the last property of a version 1.0 message can use this form. */
export const trueOrNothing: Form<true | undefined> = {
  write: (fields, value) => {
    if (value === true) fields.push(true);
  },
  read: (fields) => (fields.remaining > 0 && fields.boolean() ? true : undefined),
};

/**
 * An optional flag added after version 1.0. It is always written, but may be missing in frames from the first release.
 */
export const trueIfSetOrMissing: Form<true | undefined> = {
  ...trueIfSet,
  read: trueOrNothing.read,
};

/**
 * An optional flag that follows a `trueOrNothing` property, which must be unset whenever this flag is set. If set, it
 * writes `false` for that property and then `true`. The first release ignores it.
 */
export const trueAfterOmittedFlag: Form<true | undefined> = {
  write: (fields, value) => {
    if (value === true) fields.push(false, true);
  },
  read: trueOrNothing.read,
};

/** An optional trailing integer, absent in frames from earlier minor versions. */
export const integerOrNothing: Form<number | undefined> = {
  write: (fields, value) => {
    if (value !== undefined) fields.push(value);
  },
  read: (fields) => (fields.remaining > 0 ? fields.integer() : undefined),
};

/**
 * An optional trailing array of integers, added in wire version 1.5.
 * @param flags the fields to write first, in place of the unset optional flags that precede this property
 */
export const integersAfter = (...flags: readonly false[]): Form<readonly number[] | undefined> => ({
  write: (fields, value) => {
    if (value !== undefined) fields.push(...flags, value);
  },
  read: (fields) => {
    const integers = fields.remaining > 0 ? fields.list((list) => list.integer()) : [];
    return integers.length > 0 ? integers : undefined;
  },
});

/**
 * An optional trailing property that follows other optional ones. Fields are positional, so those that were omitted
 * after the last written one get a placeholder, which is read as unset.
 * @param placeholders the placeholder for each of the preceding optional properties, in order
 */
export function afterOptional<Value>(
  placeholders: Readonly<Record<string, unknown>>,
  form: Form<Value | undefined>,
): Form<Value | undefined> {
  const names = Object.keys(placeholders);
  const values = Object.values(placeholders);
  return {
    read: form.read,
    write: (fields, value, message: Readonly<Record<string, unknown>>) => {
      if (value === undefined) return;
      const written = names.findLastIndex((name) => message[name] !== undefined) + 1;
      fields.push(...values.slice(written), value);
    },
  };
}

/** An optional integer as the last property. Any other value counts as absent, so that later fields can follow. */
export const lastInteger: Form<number | undefined> = {
  ...integerOrNothing,
  read: (fields) => {
    const [value] = fields.rest();
    return Number.isSafeInteger(value) ? (value as number) : undefined;
  },
};

export const committedEntry: Form<CommittedEntry | undefined> = {
  write: (fields, committed) => fields.push(committed?.index ?? 0, committed?.term ?? 0),
  read: (fields) => {
    const committed = { index: fields.integer(), term: fields.integer() };
    return committed.index === 0 ? undefined : committed;
  },
};

export const conflictHint: Form<ConflictHint | null> = {
  write: (fields, conflict) => fields.push(conflict === null, conflict?.index ?? 0, conflict?.term ?? 0),
  read: (fields) => {
    const isAccepted = fields.boolean();
    const conflict = { index: fields.integer(), term: fields.integer() };
    return isAccepted ? null : conflict;
  },
};

const entryKinds: readonly EntryKind[] = ['empty', 'command', 'configuration'];

/** The log entries that follow `prevIndex`. Their terms must not decrease, and must not exceed the message's term. */
export const followingEntries: Form<readonly Entry[]> = {
  write: (fields, entries) => {
    fields.push(entries.length);
    for (const { term, kind, data } of entries) fields.push(term, entryKinds.indexOf(kind), data);
  },
  read: (fields, message: { readonly term: Term; readonly prevIndex: number; readonly prevTerm: Term }) => {
    let { prevIndex: index, prevTerm: last } = message;
    return readList(fields, () => {
      index++;
      last = fields.integer(last, message.term);
      return { index, term: last, kind: readOneOf(entryKinds, fields), data: fields.bytes() };
    });
  },
};

/** The maximum length of a snapshot id, in characters. Enough for a 256-bit hash in hexadecimal. */
const maxSnapshotIdLength = 64;
const isSnapshotId = atMostChars(maxSnapshotIdLength);

export const snapshotId: Form<string> = textUpTo(maxSnapshotIdLength);

export const snapshot: Form<Snapshot> = {
  write: (fields, { index, term, id, bytes: size, checksum, configuration }) =>
    fields.push(index, term, id, size, checksum, ...configurationFields(configuration)),
  read: (fields, { term }: { readonly term: Term }) => ({
    index: fields.integer(),
    term: fields.integer(0, term),
    id: snapshotId.read(fields, undefined as never),
    bytes: fields.integer(),
    checksum: fields.integer(0, 0xffff_ffff),
    configuration: readConfiguration(fields, isNodeId),
  }),
};

export const snapshotOffset: Form<number> = {
  read: (fields, message: { readonly snapshot: Snapshot }) => fields.integer(0, message.snapshot.bytes),
};

export const snapshotPart: Form<Uint8Array> = {
  read: (fields, message: { readonly snapshot: Snapshot; readonly offset: number }) =>
    fields.bytes(message.snapshot.bytes - message.offset),
};

/**
 * Creates the form of a nullable value. Null is encoded as one null field, so a value's first field must never be null.
 */
const nullOr = <Value>(
  write: (value: Value) => readonly unknown[],
  read: (fields: FieldReader) => Value,
): Form<Value | null> => ({
  write: (fields, value) => fields.push(...(value === null ? [null] : write(value))),
  read: (fields) => (fields.takeNull() ? null : read(fields)),
});

export const heldSnapshot: Form<HeldSnapshot | null> = nullOr(
  ({ id, offset }) => [id, offset],
  (fields) => ({ id: fields.text(isSnapshotId), offset: fields.integer() }),
);

export const leaderContact: Form<LeaderContact | null> = nullOr(
  ({ leader, term, round, hops }) => [leader, term, round, hops],
  (fields) => ({
    leader: fields.text(isNodeId),
    term: fields.integer(),
    round: fields.integer(),
    hops: fields.integer(),
  }),
);

const requestKinds: readonly MembershipRequest['kind'][] = ['promote', 'demote', 'remove', 'transfer', 'ban', 'unban'];

/** A membership request. A ban prefix is validated like a member id, so it cannot be empty and match all members. */
export const membershipRequest: Form<MembershipRequest> = {
  write: (fields, request) =>
    fields.push(requestKinds.indexOf(request.kind), 'prefix' in request ? request.prefix : request.id),
  read: (fields) => {
    const kind = readOneOf(requestKinds, fields);
    const subject = fields.text(isNodeId);
    return kind === 'ban' || kind === 'unban' ? { kind, prefix: subject } : { kind, id: subject };
  },
};

const isAddress = (text: string): text is string => text.length <= 4096 && isSignalingAddress(text);

/**
 * A store's incarnation id and commit index, used to detect a cloned store. Added in wire version 1.1: the first
 * release neither sends nor reads it. A missing value is decoded as null.
 */
export const point: Form<Point | null> = {
  write: (fields, value) => fields.push(...(value === null ? [null] : [value.mark, value.commit])),
  read: (fields) =>
    fields.remaining === 0 || fields.takeNull() ? null : { mark: fields.integer(), commit: fields.integer() },
};

/** An optional trailing voter policy, added in wire version 1.2. */
export const voterPolicy: Form<VoterPolicy | null | undefined> = {
  write: (fields, value) => {
    if (value === null) fields.push(null);
    else if (value) fields.push(value.voters, value.votersOfTwo, value.stableMs, value.vanishedMs, value.hiddenMs);
  },
  read: (fields) => {
    if (fields.remaining === 0) return undefined;
    if (fields.takeNull()) return null;
    const voters = fields.integer(1, 9);
    const votersOfTwo = fields.integer(1, 2) === 1 ? 1 : 2;
    return {
      voters,
      votersOfTwo,
      stableMs: fields.integer(),
      vanishedMs: fields.integer(),
      hiddenMs: fields.integer(),
    };
  },
};

const maxUserNames = 8;
const isName = atMostChars(60);

function readAbout(id: GroupId, fields: FieldReader): Pick<RoomOffer, 'about'> {
  if (fields.remaining === 0) return {};
  const members = fields.integer();
  const entries = fields.integer();
  const changedAt = fields.integerOrNull();
  const people = fields.list((list) => list.text(isName)).slice(0, maxUserNames);
  return { about: { id, members, people, changedAt, entries } };
}

/**
 * A room offer. It must be the last property of its frame, because its trailing fields are optional: the group summary
 * was added in wire version 1.1.
 */
export const roomOffer: Form<RoomOffer | null> = nullOr(
  ({ group, access, signaling, about, key, hasRival }) => {
    if (about === undefined) return [group, access, signaling];
    const { members, entries, changedAt, people } = about;
    const names = people.filter(isName).slice(0, maxUserNames);
    const described = [group, access, signaling, members, entries, changedAt, names];
    if (hasRival) return [...described, key ?? null, true];
    return key ? [...described, key] : described;
  },
  (fields) => {
    const group = fields.text(isGroupId);
    const offer = { group, access: fields.text(isFullAccess), signaling: fields.textOrNull(isAddress) };
    const about = readAbout(group, fields);
    const key = fields.remaining > 0 ? fields.textOrNull(isInviteKey) : null;
    const [hasRival] = fields.rest();
    return { ...offer, ...about, ...(key && { key }), ...(hasRival === true && { hasRival }) };
  },
);

export const groupRooms: Form<readonly GroupRoom[]> = {
  write: (fields, rooms) => fields.push(roomFields(rooms)),
  read: (fields) => fields.record(readRooms),
};

export const signOutNotices: Form<readonly SignOutNotice[]> = {
  write: (fields, notices) => fields.push(noticeFields(notices)),
  read: (fields) => fields.record(readNotices),
};

/** One nested array, with three fields for each voter. */
export const linkedVoters: Form<readonly LinkedVoter[]> = {
  write: (fields, voters) =>
    fields.push(voters.flatMap(({ member, tab, machineVersion }) => [member, tab, machineVersion])),
  read: (fields) => {
    const voters = fields.list((of) => ({
      member: of.text(isNodeId),
      tab: of.text(isNodeId),
      machineVersion: of.integer(0, maxVersion),
    }));
    if (voters.length > maxLinkedVoters)
      throw new RangeError(`the frame lists ${voters.length} voters; the limit is ${maxLinkedVoters}`);
    return voters;
  },
};

export const rivalOrNull: Form<Rival | null> = {
  write: (fields, rival) => fields.push(rival && [...rivalMarkFields(rival), ...rivalFields(rival)]),
  read: (fields) => (fields.takeNull() ? null : fields.record((of) => ({ ...readRivalMarks(of), ...readRival(of) }))),
};

export const knownSideOrNothing: Form<KnownSide | undefined> = {
  write: (fields, side) => {
    if (side !== undefined) fields.push(knownSideFields(side));
  },
  read: (fields) => (fields.remaining > 0 ? fields.record(readKnownSide) : undefined),
};

export const generation: Form<Generation> = {
  write: (fields, value) => fields.push(generationFields(value)),
  read: (fields) => fields.record(readGeneration),
};
