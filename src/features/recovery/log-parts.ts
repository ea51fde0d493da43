/** The contents of the `LogPart` messages in which a member sends its stored log to a recovery (I10). */
import {
  type Entry,
  entryBytes,
  type Index,
  type LogStart,
  type PersistentState,
  type Snapshot,
} from '../../core/types.ts';
import { configurationFields, readConfiguration } from '../../encoding/configuration.ts';
import { FieldReader } from '../../encoding/field-reader.ts';
import { decode, encode } from '../../encoding/msgpack.ts';
import { type InviteProof, readInviteProof } from '../../identity/stored-keys.ts';
import { isMemberId } from '../../ids.ts';

/** The size at which a part ends. A single entry can be larger. */
export const partBytes: number = 256 * 1024;

export type LogPosition = Pick<Entry, 'index' | 'term'>;

/** A stored log without its data. */
export interface LogOutline {
  readonly start: LogStart;
  readonly snapshot: Snapshot | null;
  readonly commit: Index;
  /** The last entry of each term, in order. */
  readonly termEnds: readonly LogPosition[];
  /** The sender's invite. A server that has lost the sender's `join` cannot verify it in a snapshot (P26). */
  readonly invite?: InviteProof | undefined;
}

export function outlineOf({ start, snapshot = null, hardState, entries }: PersistentState): LogOutline {
  const termEnds = entries.filter(({ term }, i) => term !== entries[i + 1]?.term);
  return { start, snapshot, commit: hardState.commit, termEnds };
}

export const endOf = ({ start, termEnds }: LogOutline): LogPosition => termEnds.at(-1) ?? start;

/**
 * Returns the last index up to which two logs of one generation are known to be equal, or 0. A term has one leader,
 * so logs that both have entries of a term agree as far as both have that term (R2).
 */
export function commonIndex(one: LogOutline, other: LogOutline): Index {
  const ends = new Map([one.start, ...one.termEnds].map(({ term, index }) => [term, index]));
  const shared = [other.start, ...other.termEnds].findLast(({ term }) => ends.has(term));
  return shared === undefined ? 0 : Math.min(shared.index, ends.get(shared.term) ?? 0);
}

const startFields = ({ index, term, configuration }: LogStart): unknown[] => [
  index,
  term,
  ...configurationFields(configuration),
];

const readPosition = (fields: FieldReader): LogPosition => ({ index: fields.integer(), term: fields.integer() });

const readStart = (fields: FieldReader): LogStart => ({
  ...readPosition(fields),
  configuration: readConfiguration(fields, isMemberId),
});

const readSnapshot = (fields: FieldReader): Snapshot => ({
  ...readStart(fields),
  id: fields.text((text): text is string => text.length <= 64),
  bytes: fields.integer(),
  checksum: fields.integer(),
});

export function encodeOutline({ start, snapshot, commit, termEnds, invite }: LogOutline): Uint8Array {
  return encode([
    startFields(start),
    snapshot && [...startFields(snapshot), snapshot.id, snapshot.bytes, snapshot.checksum],
    commit,
    termEnds.map(({ index, term }) => [index, term]),
    ...(invite === undefined ? [] : [invite.invite, invite.proof]),
  ]);
}

/** @throws RangeError for malformed data */
export function decodeOutline(data: Uint8Array): LogOutline {
  const fields = new FieldReader(decode(data));
  const outline = {
    start: fields.record(readStart),
    snapshot: fields.takeNull() ? null : fields.record(readSnapshot),
    commit: fields.integer(),
    termEnds: fields.list((list) => list.record(readPosition)),
    ...(fields.remaining > 0 && { invite: readInviteProof(fields) }),
  };
  const { start, snapshot, commit, termEnds } = outline;
  const isOrdered = termEnds.every(({ index, term }, i) => {
    const before = termEnds[i - 1] ?? start;
    return index > before.index && term >= before.term;
  });
  const covered = snapshot?.index ?? 0;
  if (isOrdered && start.index <= covered && covered <= commit && commit <= endOf(outline).index) return outline;
  throw new RangeError('the outline of a log is inconsistent');
}

/** Encodes the entries from index `first` on that fit into one part. */
export function encodeEntries({ start, entries }: PersistentState, first: Index): Uint8Array {
  const fields: unknown[] = [];
  let bytes = 0;
  for (const entry of entries.slice(Math.max(0, first - start.index - 1))) {
    bytes += entryBytes(entry);
    if (bytes > partBytes && fields.length > 0) break;
    fields.push(entry.kind, entry.data);
  }
  return encode(fields);
}

const isEntryKind = (text: string): text is Entry['kind'] => ['empty', 'command', 'configuration'].includes(text);

/** @throws RangeError for malformed data, or entries that the outline does not have */
export function decodeEntries(data: Uint8Array, first: Index, { termEnds }: LogOutline): Entry[] {
  const fields = new FieldReader(decode(data));
  const entries: Entry[] = [];
  let index = first;
  for (const { index: last, term } of termEnds) {
    for (; index <= last && fields.remaining > 0; index++) {
      entries.push({ index, term, kind: fields.text(isEntryKind), data: fields.bytes().slice() });
    }
  }
  if (fields.remaining > 0 || entries.length === 0) throw new RangeError('the entries do not match their outline');
  return entries;
}
