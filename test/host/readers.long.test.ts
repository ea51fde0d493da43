/** What a malicious host with a read-only invite can do with the messages that learners may send. */
import * as fc from 'fast-check';
import { expect, test } from 'vitest';
import type { Message } from '../../src/core/types.ts';
import { GroupLinks } from '../../src/host/group-links.ts';
import { decodeInvite } from '../../src/identity/invite.ts';
import type { GroupId, NodeId } from '../../src/ids.ts';
import type { GroupMessage } from '../../src/transport/messages.ts';
import type { PeerLink } from '../../src/transport/transport.ts';
import { encodeFrame } from '../../src/transport/wire/frame-codec.ts';
import { type Intruder, intruder, type List, list, signalingUrl, Tabs } from './tabs.ts';

interface Scene {
  readonly tabs: Tabs;
  readonly groups: readonly List[];
  readonly reader: Intruder;
}

/** Creates a group of three members, and a read-only host that is connected to all three. */
async function withReader(): Promise<Scene> {
  const tabs = new Tabs();
  const { groups } = await tabs.gather(3);
  const [first] = groups as [List];
  const reader = await intruder(tabs, first.readOnlyInvite);
  await tabs.until(() => reader.links.length === groups.length, 'the links');
  const join = encodeFrame(first.id, { kind: 'Join', member: reader.member, machine: list.name });
  for (const link of reader.links) link.send(join, 'control');
  const isIn = ({ members }: List): boolean => members.list.some(({ id }) => id === reader.member);
  await tabs.until(() => groups.every(isIn), 'the reader to be in');
  return { tabs, groups, reader };
}

type MessageBody<M extends Message = Message> = M extends Message ? Omit<M, 'from' | 'to'> : never;

/** Sends a message to every member. */
function say({ groups, reader: { member: from, links } }: Scene, body: MessageBody): void {
  const group = groups[0]?.id;
  for (const link of links) {
    const to = group === undefined ? undefined : link.admissionTo(group)?.member;
    if (group === undefined || to === undefined) continue;
    const message: Message = { ...body, from, to };
    link.send(encodeFrame(group, message), 'control');
  }
}

const termsOf = ({ groups }: Scene): number[] => groups.map((group) => group.status().member.term);

/** Numbers that are typical for a small group, and others far from them. */
const number = fc.oneof(fc.nat(12), fc.maxSafeNat());

/** Every kind of Raft message that a learner sends. */
const saying: fc.Arbitrary<MessageBody> = fc.oneof(
  fc.record({
    kind: fc.constant('AppendEntriesResponse' as const),
    term: number,
    index: number,
    conflict: fc.option(fc.record({ index: number, term: number })),
  }),
  fc.record({ kind: fc.constant('HeartbeatResponse' as const), term: number, round: number }),
  fc.record({
    kind: fc.constant('InstallSnapshotResponse' as const),
    term: number,
    snapshotIndex: number,
    snapshotId: fc.string({ maxLength: 8 }),
    offset: number,
  }),
  fc.record({ kind: fc.constant('ReadIndex' as const), term: number, context: number }),
  fc.record({
    kind: fc.constant('Fetch' as const),
    term: number,
    commit: number,
    held: fc.option(fc.record({ id: fc.string({ maxLength: 8 }), offset: number })),
    room: fc.constant(0),
    insists: fc.boolean(),
    question: fc.nat(),
  }),
  fc.record({ kind: fc.constant('FetchRefused' as const), term: number, instead: fc.constant(null) }),
);

test("M18 no message of a reader raises a member's term or stops a member", async () => {
  const scene = await withReader();
  const { tabs, groups } = scene;
  const before = termsOf(scene);
  let proposed = 0;
  for (const batch of await fc.sample(fc.array(saying, { minLength: 1, maxLength: 40 }), { numRuns: 50 })) {
    for (const body of batch) say(scene, body);
    await tabs.pass(20);
    const group = groups[proposed % groups.length];
    expect(await tabs.outcome(group?.propose('x') ?? Promise.reject(new Error()))).toBe(++proposed);
  }
  expect(termsOf(scene)).toEqual(before);
  expect(scene.reader.state).toMatchObject({ refusals: [], isClosed: false });
  await tabs.until(() => groups.every(({ state }) => state.length === proposed), 'all to follow');
});

test.each([
  ['entries', {}],
  ['a snapshot', { snapshots: { entries: 2, bytes: 100_000 }, raft: { trailingEntries: 0, snapshotPartBytes: 20 } }],
])("F7 a reader with a term above the leader's receives %s, and can read", async (_, settings) => {
  const tabs = new Tabs();
  const leader = await tabs.opened(tabs.open(0).create(list, signalingUrl, { settings }));
  const invite = decodeInvite(leader.readOnlyInvite);
  const host = tabs.open(1);
  const { memberId } = await tabs.opened(host.join(list, invite));
  await tabs.until(() => leader.members.list.length === 2, 'the reader to be in');
  await tabs.pass(1000);
  const { term } = leader.status().member;
  // Only the reader learns of this term, like a voter that campaigns just before its demotion.
  const refusal = { kind: 'RequestPreVoteResponse', granted: false, removed: false, time: 0 } as const;
  host.replicaOf(leader.id)?.receive({ ...refusal, from: leader.memberId, to: memberId, term: term + 1 });
  await tabs.pass(100);
  host.close();
  await tabs.pass(10_000);
  for (const command of 'abcdef') await tabs.outcome(leader.propose(command));
  await tabs.pass(10_000);

  const reader = await tabs.opened(tabs.open(1).join(list, invite));
  await tabs.outcome(reader.barrier());
  expect(reader.state).toEqual(leader.state);
  expect(reader.status()).toMatchObject({ quorum: { reached: true }, member: { id: memberId, term: term + 1 } });
  expect(leader.status().member.term).toBe(term);
});

test('F4 a reader that sends committed entries, or offers to serve subscribers, is refused and changes no term', async () => {
  const contact = null;
  const forged = { index: 9, term: 9, kind: 'command' as const, data: Uint8Array.of(1) };
  const committed = {
    kind: 'CommittedEntries',
    question: 1,
    term: 9,
    prevIndex: 8,
    prevTerm: 1,
    entries: [forged],
    contact,
  } as const;
  const withRoom = { kind: 'Fetch', term: 1, commit: 0, held: null, room: 8, insists: false, question: 1 } as const;
  for (const body of [committed, withRoom]) {
    const scene = await withReader();
    const before = termsOf(scene);
    say(scene, body);
    await scene.tabs.until(() => scene.reader.state.isClosed, 'the end of its links');
    expect(scene.reader.state.refusals).toContain('read-only');
    expect(termsOf(scene)).toEqual(before);
  }
});

test('a reader that floods members with unsolicited frames is disconnected', async () => {
  const scene = await withReader();
  const { tabs, reader, groups } = scene;
  const report: GroupMessage = {
    ...{ kind: 'Report', from: reader.member, to: reader.member, role: 'follower', term: 1, leader: null },
    ...{
      commit: 0,
      applied: 0,
      lastIndex: 0,
      wallTime: 0,
      savedCommit: 0,
      lastTerm: 1,
      votersToSpare: null,
      isHidden: false,
      isPhone: false,
      versionLimit: 1,
    },
  };
  const frame = encodeFrame(groups[0]?.id ?? ('' as never), report);
  for (let i = 0; i < 20 && !reader.state.isClosed; i++) {
    for (const link of reader.links) for (let j = 0; j < 100; j++) link.send(frame, 'control');
    await tabs.pass(10);
  }
  await tabs.until(() => reader.state.isClosed, 'the end of its links');
  expect(await tabs.outcome(groups[0]?.propose('x') ?? Promise.reject(new Error()))).toBe(1);
});

test('a reader may send one frame for each frame it receives, plus a fixed allowance', () => {
  const clock = { now: () => 0 };
  const peerLinks = new GroupLinks('GGGGGGGGGGGGGGGGGGGGGG' as GroupId, clock);
  const link = { encode: encodeFrame, send: () => true } as unknown as PeerLink;
  const received = (): number => {
    let count = 0;
    while (peerLinks.mayReaderSend(link)) count++;
    return count;
  };
  const unasked = received();
  expect(unasked).toBeGreaterThan(100);
  const from = 'AAAAAAAAAAAAAAAAAAAAAA.IIIIIIIIIII' as NodeId;
  for (let i = 0; i < 5000; i++) peerLinks.sendOver(link, { kind: 'Join', member: from, machine: 'm' }, 'control');
  expect(received()).toBe(5000);
  expect(received()).toBe(0);
});
