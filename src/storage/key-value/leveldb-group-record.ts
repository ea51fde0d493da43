/** The encoding of a `GroupRecord` in LevelDB. New fields are appended, and are optional when a record is read. */
import { orInvalid } from '../../arguments.ts';
import { FieldReader } from '../../encoding/field-reader.ts';
import { generationFields, readGeneration } from '../../identity/group-generation.ts';
import { type GroupKeys, isGroupSecret, maxSecrets, isInviteKey, isInvite } from '../../identity/stored-keys.ts';
import { readRooms, roomFields } from '../../identity/group-room.ts';
import { isAccessSecret } from '../../identity/derived-keys.ts';
import { incarnationFields, readIncarnations } from '../../identity/cloned-store.ts';
import { noticeFields, readNotices } from '../../identity/sign-out-notice.ts';
import { isGroupId, isHostId, isMemberId, type PersonId } from '../../ids.ts';
import type { GroupRecord, Replacement, Sighting } from '../database.ts';
import { erasureMarkFields, readErasureMark } from '../erasure-mark.ts';
import { groupTimesFields, readGroupTimes } from '../group-times.ts';
import { digestFields, encodeRecord, readDigest } from '../record-format.ts';
import { isAuthorship, isCopyCause, readRetainedLog, type ReplacedMember, retainedLogFields } from '../retained-log.ts';
import { knownSideFields, readKnownSide } from '../../identity/known-side.ts';
import { pendingYieldFields, readPendingYield } from '../../identity/pending-yield.ts';
import { readRival, readRivalMarks, rivalFields, rivalMarkFields } from '../../identity/rival.ts';

const maxTextLength = 4096;

const isText = (text: string): text is string => text.length <= maxTextLength;

/**
 * Encodes a group's record.
 * @throws RaftError INVALID_ARGUMENT
 */
export function encodeGroup(record: GroupRecord): Uint8Array {
  const { group, member, signaling, access, machine, room, seen = {}, store, generation = [], rooms = [] } = record;
  const { openings = [], isCopy = false, keys, times, name = null, usedAt, isRelaxed = false } = record;
  const sightings = Object.entries(seen).map(([id, { point, ...sighting }]) => [
    ...[id, sighting.name, sighting.at, sighting.isSameBrowser],
    ...incarnationFields(point === undefined ? [] : [point]),
  ]);
  const fields: unknown[] = [group, member, signaling, machine, access, room ?? null, sightings, store ?? null];
  fields.push(generationFields(generation), roomFields(rooms), incarnationFields(openings), isCopy);
  fields.push(keys === undefined ? null : groupKeysFields(keys), times === undefined ? null : groupTimesFields(times));
  fields.push(name, usedAt === undefined ? null : Math.floor(usedAt), isRelaxed);
  // `kept` has a list of its own, because a sighting ends with a variable number of fields.
  fields.push(Object.values(seen).map(({ kept = null }) => kept));
  fields.push(Object.values(seen).map(({ isServer = false }) => isServer));
  fields.push((record.retainedLogs ?? []).map(retainedLogFields));
  fields.push(record.formerAddresses ?? []);
  const { account = null, staleLog, origin, idleTime } = record;
  fields.push(account, staleLog === undefined ? null : [staleLog.member, staleLog.recoveries]);
  fields.push(record.isIncomplete === true ? true : null);
  const ledTerms = Object.values(seen).map(({ ledTerm = null }) => ledTerm);
  fields.push(ledTerms.some((term) => term !== null) ? ledTerms : null);
  fields.push(record.timeOffset ?? null);
  fields.push(origin === undefined ? null : [origin.group, origin.serverKey]);
  fields.push(record.reportedRecoveries ?? null);
  fields.push(idleTime === undefined ? null : [idleTime.index, idleTime.lastTime, idleTime.elapsedMs]);
  fields.push(record.signOuts === undefined ? null : noticeFields(record.signOuts));
  const electedTerms = Object.values(seen).map(({ electedIn = null }) => electedIn);
  fields.push(electedTerms.some((term) => term !== null) ? electedTerms : null);
  fields.push(record.memberSince === undefined ? null : Object.entries(record.memberSince));
  const { rivals = [], yielded, lost } = record;
  fields.push(rivals.length === 0 ? null : rivals.map(rivalFields));
  fields.push(yielded === undefined ? null : [yielded.member, ...generationFields(yielded.generation)]);
  fields.push(lost === undefined ? null : [lost.isComplete, lost.indexes]);
  // The list of keys cannot grow, because it ends with optional fields.
  fields.push(keys?.isUnlisted === true ? true : null);
  fields.push(record.spareStores ?? null);
  const { replaced, decided = null } = record;
  fields.push(replaced === undefined ? null : replacedFields(replaced), decided);
  fields.push(record.erasure === undefined ? null : erasureMarkFields(record.erasure));
  fields.push(record.hasErasedWork === true ? true : null);
  fields.push(record.divergentState ?? null);
  fields.push(replacementFields(record.lastDivergence), replacementFields(record.lastReplayDifference));
  fields.push(record.dismissedReplacements ?? null);
  const hasRivalMarks = rivals.some(({ rejected, isOutsider }) => rejected !== undefined || isOutsider);
  fields.push(hasRivalMarks ? rivals.map(rivalMarkFields) : null);
  fields.push(record.unreceivedLinks?.length ? record.unreceivedLinks : null);
  fields.push(keys?.isLeaving === true ? true : null);
  fields.push(record.sides?.length ? record.sides.map(knownSideFields) : null);
  fields.push(record.yielding === undefined ? null : pendingYieldFields(record.yielding));
  fields.push(record.replayedThrough ?? null);
  fields.push(record.isCreator === true ? true : null);
  while (fields.at(-1) === null) fields.pop();
  // Reject a record that could not be read back, as it would later be reported as corrupt.
  orInvalid(() => readGroup(new FieldReader(fields)), 'invalid group record: ');
  return encodeRecord(fields);
}

/**
 * Decodes a group's record, as written by any release.
 * @throws RangeError for malformed fields
 */
export function readGroup(fields: FieldReader): GroupRecord {
  const record = {
    group: fields.text(isGroupId),
    member: fields.text(isMemberId),
    signaling: fields.textOrNull(isText),
    machine: fields.text(isText),
    access: fields.text(isAccessSecret),
  };
  const room = fields.textOrNull(isGroupId);
  const sightings = fields.list((list) => list.record(readSighting));
  const store = fields.textOrNull(isGroupId);
  const generation = fields.record(readGeneration);
  // Records written by version 0.1 end here.
  const rooms = fields.remaining === 0 ? [] : fields.record(readRooms);
  const openings = fields.remaining === 0 ? [] : fields.record(readIncarnations);
  const isCopy = fields.remaining > 0 && fields.boolean();
  const isAbsent = (): boolean => fields.remaining === 0 || fields.takeNull();
  const keys = isAbsent() ? undefined : fields.record(readGroupKeys);
  const times = isAbsent() ? undefined : fields.record(readGroupTimes);
  const name = isAbsent() ? undefined : fields.text(isText);
  const usedAt = isAbsent() ? undefined : fields.integer();
  const isRelaxed = fields.remaining > 0 && fields.boolean();
  const keptIndexes = isAbsent() ? [] : fields.list((list) => (list.takeNull() ? undefined : list.integer(-1)));
  const areServers = isAbsent() ? [] : fields.list((list) => list.boolean());
  const retainedLogs = isAbsent() ? [] : fields.list((list) => list.record(readRetainedLog));
  const formerAddresses = isAbsent() ? [] : fields.list((list) => list.integer());
  const account = isAbsent() ? undefined : (fields.text(isText) as PersonId);
  const staleLog = isAbsent()
    ? undefined
    : fields.record((log) => ({ member: log.text(isMemberId), recoveries: log.integer() }));
  const isIncomplete = !isAbsent() && fields.boolean();
  const ledTerms = isAbsent() ? [] : fields.list((list) => list.integerOrNull());
  const timeOffset = isAbsent() ? undefined : fields.integer(Number.MIN_SAFE_INTEGER);
  const origin = isAbsent()
    ? undefined
    : fields.record((of) => ({ group: of.text(isGroupId), serverKey: of.textOrNull(isText) }));
  const reportedRecoveries = isAbsent() ? undefined : fields.integer();
  const idleTime = isAbsent()
    ? undefined
    : fields.record((of) => ({ index: of.integer(), lastTime: of.integer(), elapsedMs: of.integer() }));
  const signOuts = isAbsent() ? undefined : fields.record(readNotices);
  const electedTerms = isAbsent() ? [] : fields.list((list) => list.integerOrNull());
  const memberSince = isAbsent()
    ? undefined
    : fields.list((list) => list.record((of) => [of.text(isText), of.integer()] as const));
  const rivals = isAbsent() ? [] : fields.list((list) => list.record(readRival));
  const yielded = isAbsent()
    ? undefined
    : fields.record((of) => ({ member: of.text(isMemberId), generation: readGeneration(of) }));
  const lost = isAbsent()
    ? undefined
    : fields.record((of) => ({ isComplete: of.boolean(), indexes: of.list((list) => list.integer()) }));
  const isUnlisted = !isAbsent() && fields.boolean();
  const spareStores = isAbsent() ? undefined : fields.list((list) => list.text(isGroupId));
  const replaced = isAbsent() ? undefined : fields.record(readReplaced);
  const decided = isAbsent() ? undefined : fields.list((list) => list.text(isAuthorship));
  const erasure = isAbsent() ? undefined : fields.record(readErasureMark);
  const hasErasedWork = !isAbsent() && fields.boolean();
  const divergentState = isAbsent() ? undefined : fields.text(isText);
  const lastDivergence = isAbsent() ? undefined : fields.record(readReplacement);
  const lastReplayDifference = isAbsent() ? undefined : fields.record(readReplacement);
  const dismissedReplacements = isAbsent() ? undefined : fields.list((list) => list.text(isText));
  const rivalMarks = isAbsent() ? [] : fields.list((list) => list.record(readRivalMarks));
  const unreceivedLinks = isAbsent() ? undefined : fields.list((list) => list.text(isHostId));
  const isLeaving = !isAbsent() && fields.boolean();
  const sides = isAbsent() ? undefined : fields.list((list) => list.record(readKnownSide));
  const yielding = isAbsent() ? undefined : fields.record(readPendingYield);
  const replayedThrough = isAbsent() ? undefined : fields.integer();
  const isCreator = !isAbsent() && fields.boolean();
  const seen = Object.fromEntries(
    sightings.map(([id, sighting], place) => {
      const kept = keptIndexes[place];
      const isServer = areServers[place];
      const ledTerm = ledTerms[place] ?? null;
      const ofServer = { ...(isServer === true && { isServer }), ...(ledTerm !== null && { ledTerm }) };
      const electedIn = electedTerms[place] ?? null;
      const progress = { ...(kept !== undefined && { kept }), ...(electedIn !== null && { electedIn }) };
      return [id, { ...sighting, ...progress, ...ofServer }];
    }),
  );
  return {
    ...record,
    ...(room !== null && { room }),
    ...(Object.keys(seen).length > 0 && { seen }),
    ...(store !== null && { store }),
    ...(generation.length > 0 && { generation }),
    ...(rooms.length > 0 && { rooms }),
    ...(openings.length > 0 && { openings }),
    ...(isCopy && { isCopy }),
    ...(keys && { keys: { ...keys, ...(isUnlisted && { isUnlisted }), ...(isLeaving && { isLeaving }) } }),
    ...(times && { times }),
    ...(name !== undefined && { name }),
    ...(usedAt !== undefined && { usedAt }),
    ...(isRelaxed && { isRelaxed }),
    ...(retainedLogs.length > 0 && { retainedLogs }),
    ...(formerAddresses.length > 0 && { formerAddresses }),
    ...(account !== undefined && { account }),
    ...(staleLog && { staleLog }),
    ...(isIncomplete && { isIncomplete }),
    ...(timeOffset !== undefined && { timeOffset }),
    ...(origin && { origin }),
    ...(reportedRecoveries !== undefined && { reportedRecoveries }),
    ...(idleTime && { idleTime }),
    ...(memberSince && { memberSince: Object.fromEntries(memberSince) }),
    ...(signOuts && { signOuts }),
    ...(rivals.length > 0 && { rivals: rivals.map((rival, place) => ({ ...rival, ...rivalMarks[place] })) }),
    ...(yielded && { yielded }),
    ...(lost && { lost }),
    ...(spareStores && { spareStores }),
    ...(replaced && { replaced }),
    ...(decided && { decided }),
    ...(erasure && { erasure }),
    ...(hasErasedWork && { hasErasedWork }),
    ...(divergentState !== undefined && { divergentState }),
    ...(lastDivergence && { lastDivergence }),
    ...(lastReplayDifference && { lastReplayDifference }),
    ...(dismissedReplacements && { dismissedReplacements }),
    ...(unreceivedLinks && { unreceivedLinks }),
    ...(sides && { sides }),
    ...(yielding && { yielding }),
    ...(replayedThrough !== undefined && { replayedThrough }),
    ...(isCreator && { isCreator }),
  };
}

const replacementFields = (replacement: Replacement | undefined): unknown[] | null =>
  replacement === undefined ? null : [replacement.key, replacement.at];

const readReplacement = (fields: FieldReader): Replacement => ({ key: fields.text(isText), at: fields.integer() });

function replacedFields({ account, digest, isLateDigest = false, cause }: ReplacedMember): unknown[] {
  return [account ?? null, digest === undefined ? null : digestFields(digest), isLateDigest, ...(cause ? [cause] : [])];
}

function readReplaced(fields: FieldReader): ReplacedMember {
  const account = fields.textOrNull(isText) as PersonId | null;
  const digest = fields.takeNull() ? null : fields.record(readDigest);
  const isLateDigest = fields.boolean();
  const cause = fields.remaining === 0 ? null : fields.text(isCopyCause);
  return { ...(account !== null && { account }), ...(digest && { digest, isLateDigest }), ...(cause && { cause }) };
}

function readSighting(fields: FieldReader): [string, Sighting] {
  const id = fields.text(isText);
  const sighting = { name: fields.textOrNull(isText), at: fields.integer(), isSameBrowser: fields.boolean() };
  const [point] = readIncarnations(fields);
  return [id, point === undefined ? sighting : { ...sighting, point }];
}

/**
 * The number of most recently created invites whose keys are stored. Older invites stay valid, but their links can no
 * longer be shown.
 */
const maxStoredInvites = 100;

const groupKeysFields = ({ cameBy, made, secrets, isOut = false, isSpare = false, lost }: GroupKeys): unknown[] => [
  cameBy,
  made.slice(-maxStoredInvites).flatMap(({ id, key }) => [id, key]),
  secrets.slice(-maxSecrets),
  isOut,
  isSpare,
  ...(lost === undefined ? [] : [lost.recoveredAt, lost.operations]),
];

function readGroupKeys(fields: FieldReader): GroupKeys {
  const cameBy = fields.textOrNull(isInviteKey);
  const made = fields.record((list) => {
    const all: GroupKeys['made'][number][] = [];
    while (list.remaining > 0) all.push({ id: list.text(isInvite), key: list.text(isInviteKey) });
    return all;
  });
  const secrets = fields.list((list) => list.text(isGroupSecret));
  const isOut = fields.boolean();
  const isSpare = fields.remaining > 0 && fields.boolean();
  const lost = fields.remaining > 0 && {
    recoveredAt: fields.integer(),
    operations: fields.list((list) => list.bytes().slice()),
  };
  return { cameBy, made, secrets, ...(isOut && { isOut }), ...(isSpare && { isSpare }), ...(lost && { lost }) };
}
