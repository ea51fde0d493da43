/** The wire codec: every valid frame survives encoding and decoding, and invalid ones are refused. */
import * as fc from 'fast-check';
import { describe, expect, test } from 'vitest';
import { defaultVoterPolicy } from '../../../src/member/member-options.ts';
import type { Entry, NodeId } from '../../../src/core/types.ts';
import { encode } from '../../../src/encoding/msgpack.ts';
import { fullAccess } from '../../../src/identity/derived-keys.ts';
import type { InviteKey } from '../../../src/identity/stored-keys.ts';
import type { GroupId } from '../../../src/ids.ts';
import type { SessionId } from '../../../src/machine/log/log-command.ts';
import { requestErrors } from '../../../src/member/membership/membership-outcomes.ts';
import type { GroupMessage, MembershipRequestRefusal } from '../../../src/transport/messages.ts';
import {
  decodeFrame,
  decodeLinkFrame,
  encodeFrame,
  encodeLinkFrame,
  wireMajor,
} from '../../../src/transport/wire/frame-codec.ts';
import { cases } from '../../cases.ts';

const group = 'GGGGGGGGGGGGGGGGGGGGGG' as GroupId;

const id = fc.string({ minLength: 1, maxLength: 40 }).map((text) => text as NodeId);
const number = fc.maxSafeNat();
const envelope = { from: id, to: id };
const withTerm = { ...envelope, term: number };
const data = fc.uint8Array({ maxLength: 200 });

const appendEntries = fc
  .record({
    ...envelope,
    prevIndex: fc.nat(),
    terms: fc.array(fc.nat(5), { maxLength: 20 }),
    prevTerm: fc.nat(),
    commit: number,
    payloads: fc.array(data, { minLength: 20, maxLength: 20 }),
    needsAnswer: fc.boolean(),
  })
  .map(({ terms, payloads, needsAnswer, ...rest }) => {
    let term = rest.prevTerm;
    const entries = terms.map((step, i): Entry => {
      term += step;
      const kind = (['command', 'empty', 'configuration'] as const)[step] ?? 'command';
      return { index: rest.prevIndex + 1 + i, term, kind, data: payloads[i] ?? new Uint8Array() };
    });
    const append = { kind: 'AppendEntries' as const, ...rest, term, entries };
    return needsAnswer ? append : { ...append, needsNoAnswer: true as const };
  });

const ids = fc.array(id);
const snapshotId = fc.string({ maxLength: 64 });

const installSnapshot = fc
  .record({
    ...envelope,
    index: number,
    terms: fc.tuple(number, number).map(([one, other]) => [Math.min(one, other), Math.max(one, other)] as const),
    id: snapshotId,
    configuration: fc.record({
      version: number,
      voters: ids,
      outgoing: ids,
      learners: ids,
      learnersNext: ids,
      autoLeave: fc.boolean(),
      readers: ids,
      removed: ids,
      banned: ids,
    }),
    offset: fc.nat(),
    data,
    more: fc.nat(),
    checksum: fc.nat({ max: 0xffff_ffff }),
  })
  .map(({ index, terms: [snapshotTerm, term], id, configuration, offset, more, checksum, data: part, ...rest }) => {
    const size = offset + part.byteLength + more;
    const snapshot = { index, term: snapshotTerm, id, configuration, bytes: size, checksum };
    return { kind: 'InstallSnapshot' as const, ...rest, term, snapshot, offset, data: part };
  });

const contact = fc.option(fc.record({ leader: id, term: number, round: number, hops: number }));

const machineName = fc.string({ maxLength: 100 });

const withVote = { ...withTerm, granted: fc.boolean(), removed: fc.boolean() };
const committed = fc.record({ index: fc.integer({ min: 1 }), term: number });

const messages: fc.Arbitrary<GroupMessage> = fc.oneof(
  fc.record({
    kind: fc.constant('RequestVote'),
    ...withTerm,
    lastIndex: number,
    lastTerm: number,
    transfer: fc.boolean(),
    roundTrip: number,
  }),
  fc.record({ kind: fc.constant('RequestPreVote'), ...withTerm, lastIndex: number, lastTerm: number, time: number }),
  fc.record({ kind: fc.constant('RequestVoteResponse'), ...withVote }),
  fc.record({ kind: fc.constant('RequestVoteResponse'), ...withVote, committed }),
  fc.record({ kind: fc.constant('RequestPreVoteResponse'), ...withVote, time: number }),
  fc.record({ kind: fc.constant('RequestPreVoteResponse'), ...withVote, committed, time: number }),
  appendEntries,
  fc.tuple(appendEntries, contact, number).map(([{ from, to, term, prevIndex, prevTerm, entries }, of, question]) => ({
    kind: 'CommittedEntries' as const,
    question,
    from,
    to,
    term,
    prevIndex,
    prevTerm,
    entries,
    contact: of,
  })),
  fc.record({
    kind: fc.constant('Fetch'),
    ...withTerm,
    commit: number,
    held: fc.option(fc.record({ id: snapshotId, offset: number })),
    room: number,
    insists: fc.boolean(),
    question: number,
  }),
  fc.record({ kind: fc.constant('FetchRefused'), ...withTerm, instead: fc.option(id) }),
  fc.record({
    kind: fc.constant('AppendEntriesResponse'),
    ...withTerm,
    index: number,
    conflict: fc.option(fc.record({ index: number, term: number })),
  }),
  fc.record({ kind: fc.constant('Heartbeat'), ...withTerm, commit: number, round: number, roundTrip: number }),
  fc.record({ kind: fc.constant('HeartbeatResponse'), ...withTerm, round: number }),
  installSnapshot,
  installSnapshot.map((message) => ({ ...message, kind: 'CommittedSnapshot' as const })),
  installSnapshot.map(({ term: _term, ...message }) => ({ ...message, kind: 'SnapshotCopy' as const })),
  fc.record({
    kind: fc.constant('CopySnapshot'),
    ...envelope,
    after: number,
    held: fc.option(fc.record({ id: snapshotId, offset: number })),
  }),
  fc.record({
    kind: fc.constant('InstallSnapshotResponse'),
    ...withTerm,
    snapshotIndex: number,
    snapshotId: snapshotId,
    offset: number,
  }),
  fc.record({
    kind: fc.constant('TimeoutNow'),
    ...withTerm,
    commit: number,
    needs: fc.option(number),
    vote: fc.option(number),
  }),
  fc.record({ kind: fc.constant('ReadIndex'), ...withTerm, context: number }),
  fc.record({ kind: fc.constant('ReadIndexResponse'), ...withTerm, context: number, index: fc.option(number) }),
  fc
    .record({
      kind: fc.constant('Propose'),
      ...envelope,
      proposer: id,
      session: id.map((text) => text as string as SessionId),
      known: fc.nat(),
      more: fc.integer({ min: 1, max: 1000 }),
      payloads: fc.array(data),
    })
    .map(({ more, ...rest }) => ({ ...rest, sequence: rest.known + more })),
  fc.record({
    kind: fc.constant('ProposeRefused'),
    ...envelope,
    session: id.map((text) => text as string as SessionId),
    sequence: fc.integer({ min: 1, max: 2 ** 52 }),
    reason: fc.constantFrom('not-leader', 'busy', 'early'),
  }),
  fc.record({
    kind: fc.constant('Report'),
    ...withTerm,
    role: fc.constantFrom('follower', 'pre-candidate', 'candidate', 'leader'),
    leader: fc.option(id),
    commit: number,
    applied: number,
    lastIndex: number,
    savedCommit: number,
    lastTerm: number,
    versionLimit: fc.nat({ max: 0xffff }),
    votersToSpare: fc.option(fc.nat()),
    isHidden: fc.boolean(),
    isPhone: fc.boolean(),
    wallTime: number,
    isInMemory: fc.constantFrom(true as const, undefined),
    voterPolicy: fc.constantFrom(undefined, null, defaultVoterPolicy),
  }),
  fc.record({
    kind: fc.constant('Presence'),
    ...envelope,
    run: number,
    version: number.filter((n) => n > 0),
    ttlMs: fc.integer({ min: 1000, max: 300_000 }),
    value: fc.option(data),
  }),
  fc.record({
    kind: fc.constant('ChangeRequest'),
    ...envelope,
    number,
    request: fc.oneof(
      fc.record({ kind: fc.constantFrom('promote', 'demote', 'remove', 'transfer'), id }),
      fc.record({ kind: fc.constantFrom('ban', 'unban'), prefix: id }),
    ),
    expected: fc.option(number),
  }),
  fc.record({
    kind: fc.constant('ChangeRefused'),
    ...envelope,
    number,
    reason: fc.constantFrom(...(Object.keys(requestErrors) as MembershipRequestRefusal[])),
  }),
  fc.record({ kind: fc.constant('Join'), member: id, machine: machineName }),
  fc.record({ kind: fc.constant('JoinRefused'), reason: fc.constant('full') }),
  fc.record({ kind: fc.constant('JoinRefused'), reason: fc.constant('other-machine'), machine: machineName }),
);

const heartbeat = [wireMajor, group, 7, 'a', 'b', 1, 0, 0, false, 4];

describe('a frame', () => {
  test('of every kind is decoded unchanged', async () => {
    await fc.assert(
      fc.property(messages, (message) => {
        expect(decodeFrame(encodeFrame(group, message))).toEqual({ group, message });
      }),
      { numRuns: cases(2000) },
    );
  });

  test('is one array of version, group, kind and fields', () => {
    const message = {
      kind: 'Heartbeat',
      roundTrip: 0,
      from: 'a' as NodeId,
      to: 'b' as NodeId,
      term: 1,
      commit: 0,
      round: 4,
    } as const;
    expect(encodeFrame(group, message)).toEqual(encode(heartbeat));
  });

  test('can hold the 21,845 smallest commands of a 64 KiB batch, or 70,000 entries', () => {
    const route = { from: 'a' as NodeId, to: 'b' as NodeId };
    const payloads = Array.from({ length: 21_845 }, () => Uint8Array.of(1, 0, 1));
    const session = 'AAAAAAAAAAAAAAAAAAAAAA@1' as SessionId;
    const batch = {
      kind: 'Propose',
      ...route,
      proposer: route.from,
      session,
      sequence: 1,
      known: 0,
      payloads,
    } as const;
    expect(decodeFrame(encodeFrame(group, batch)).message).toEqual(batch);
    const entry = { term: 1, kind: 'command', data: new Uint8Array(50) } as const;
    const entries = Array.from({ length: 70_000 }, (_, i): Entry => ({ index: i + 1, ...entry }));
    const append = { kind: 'AppendEntries', ...route, term: 1, prevIndex: 0, prevTerm: 0, commit: 0, entries } as const;
    expect(decodeFrame(encodeFrame(group, append)).message).toMatchObject({ entries: { length: entries.length } });
  });

  test('with extra fields from a later version is decoded, ignoring those fields', () => {
    expect(decodeFrame(encode([...heartbeat, 'new', 42]))).toMatchObject({ message: { kind: 'Heartbeat', commit: 0 } });
  });
});

describe('N3 a frame is refused', () => {
  const append = (...fields: unknown[]): unknown[] => [wireMajor, group, 5, 'a', 'b', ...fields];
  const bytes = new Uint8Array([1]);

  test.each<[string, unknown]>([
    ['when it is not an array', { version: 1 }],
    ['when it is empty', []],
    ['of another version', [wireMajor + 1, group, 7, 'a', 'b', 1, 0]],
    ['without a group', [wireMajor, 'short', 7, 'a', 'b', 1, 0]],
    ['of an unknown kind', [wireMajor, group, 99, 'a', 'b', 1, 0]],
    ['with a missing field', heartbeat.slice(0, -1)],
    ['with a negative term', [wireMajor, group, 7, 'a', 'b', -1, 0]],
    ['with a fraction for a term', [wireMajor, group, 7, 'a', 'b', 1.5, 0]],
    ['with a term beyond the safe integers', [wireMajor, group, 7, 'a', 'b', 2 ** 53, 0]],
    ['with text for a term', [wireMajor, group, 7, 'a', 'b', '1', 0]],
    ['with null for a term', [wireMajor, group, 7, 'a', 'b', null, 0]],
    ['with a number for a sender', [wireMajor, group, 7, 1, 'b', 1, 0]],
    ['with an overlong sender id', [wireMajor, group, 7, 'a'.repeat(65), 'b', 1, 0]],
    ['with an array inside', [wireMajor, group, 7, ['a'], 'b', 1, 0]],
    ['with entries of a later term than its own', append(2, 0, 0, 0, 1, 3, 1, bytes)],
    ['with entries of decreasing terms', append(2, 0, 0, 0, 2, 2, 1, bytes, 1, 1, bytes)],
    ['with entries older than the one before them', append(5, 7, 4, 0, 1, 3, 1, bytes)],
    ['with a previous entry of a later term', append(2, 7, 3, 0, 0)],
    ['with an unknown kind of entry', append(2, 0, 0, 0, 1, 2, 9, bytes)],
    ['with text for a command', append(2, 0, 0, 0, 1, 2, 1, 'text')],
    ['with half an entry', append(2, 0, 0, 0, 1, 2, 1)],
    ['with fewer entries than it declares', append(2, 0, 0, 0, 4_000_000_000, 2, 1, bytes)],
    ['with a sequence of 0', [wireMajor, group, 16, 'a', 'b', 'p', 's', 0, 0, 1, bytes]],
    [
      'with a sequence number at the safe integer limit',
      [wireMajor, group, 16, 'a', 'b', 'p', 's', 2 ** 53 - 1, 1, 1, bytes],
    ],
    ['with an oversized presence value', [wireMajor, group, 24, 'a', 'b', 1, 1, 1000, new Uint8Array(4097)]],
    ['with a presence value that is not bytes', [wireMajor, group, 24, 'a', 'b', 1, 1, 1000, 'x']],
    ['with a presence TTL above the maximum', [wireMajor, group, 24, 'a', 'b', 1, 1, 300_001, bytes]],
    ['with a presence TTL below the minimum', [wireMajor, group, 24, 'a', 'b', 1, 1, 999, bytes]],
    ['with a presence version of 0', [wireMajor, group, 24, 'a', 'b', 1, 0, 1000, bytes]],
  ])('%s', (_, frame) => expect(() => decodeFrame(encode(frame))).toThrow());

  test('when it exceeds the maximum frame size', () => {
    expect(() => decodeFrame(new Uint8Array(5 * 1024 * 1024))).toThrow('too large');
  });

  test('only by throwing an Error with a message, for random, corrupted or truncated bytes', async () => {
    const valid = messages.map((message) => encodeFrame(group, message));
    const flipped = fc.tuple(valid, fc.array(fc.tuple(fc.nat(), fc.nat(255)), { minLength: 1, maxLength: 5 }));
    const tryDecode = (frame: Uint8Array): void => {
      try {
        decodeFrame(frame);
      } catch (error) {
        expect(error).toBeInstanceOf(Error);
        expect((error as Error).message).not.toBe('');
      }
    };
    await fc.assert(fc.property(fc.uint8Array({ maxLength: 300 }), tryDecode), { numRuns: cases(3000) });
    await fc.assert(
      fc.property(flipped, ([frame, flips]) => {
        const bytes = frame.slice();
        for (const [at, value] of flips) bytes[at % bytes.length] = value;
        tryDecode(bytes);
        tryDecode(frame.subarray(0, (flips[0]?.[0] ?? 0) % frame.length));
      }),
      { numRuns: cases(3000) },
    );
  });
});

test.each([{}, { key: 'K'.repeat(22) as InviteKey }])('an `Offer` frame with `hasRival` and %j round-trips', (more) => {
  const about = { id: group, members: 1, people: [], changedAt: null, entries: 1 };
  const offer = {
    group,
    access: fullAccess(new Uint8Array(32)),
    signaling: null,
    about,
    hasRival: true,
    ...more,
  } as const;
  expect(decodeLinkFrame(encodeLinkFrame({ kind: 'Offer', group, offer }))).toEqual({ kind: 'Offer', group, offer });
});

test('an `Offer` frame without the optional `about` field (version 1.0) round-trips', () => {
  const offer = { group, access: fullAccess(new Uint8Array(32)), signaling: null };
  const frame = encodeLinkFrame({ kind: 'Offer', group, offer });
  expect(decodeLinkFrame(frame)).toEqual({ kind: 'Offer', group, offer });
});
