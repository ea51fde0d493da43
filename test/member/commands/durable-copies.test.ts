/** How the leader counts disks, and how that count travels, with peer reports and links that the test controls. */
import { expect, test } from 'vitest';
import { DurableCopies, type DurableCopiesInit } from '../../../src/member/commands/durable-copies.ts';
import type { Copies } from '../../../src/transport/messages.ts';
import { ledBy, node } from '../../core/cluster.ts';

const leader = node('a.1');
const follower = node('b.1');

/** Runs `DurableCopies` with a minimum of 2 at one member of a pair. */
function start(id = leader, second = follower) {
  const cluster = ledBy(leader, { members: [leader, second] });
  cluster.replicate(leader, 'x', 'y');
  const { raft } = cluster.member(id);
  const other = id === leader ? second : leader;
  const world = {
    link: {} as object | null | undefined,
    report: { isInMemory: false } as object | undefined,
    ownReport: { isInMemory: false },
    isLinkFull: false,
    appliedIndex: raft.lastIndex,
    minDurableCopies: 2 as number | null,
    acknowledged: 0,
  };
  const sent: Copies[] = [];
  const proposals = { pending: 0, acknowledge: (index: number) => (world.acknowledged = index) };
  const peers = {
    linked: [other],
    linkTo: (to: string) => (to === other ? world.link : undefined),
    reportOf: () => world.report,
    get ownReport() {
      return world.ownReport;
    },
  };
  const transport = { send: (_: string, message: Copies) => !world.isLinkFull && sent.push(message) > 0 };
  const init = { id, raft, peers, transport, proposals, machine: world, applier: world };
  const copies = new DurableCopies(init as unknown as DurableCopiesInit);
  /** Changes the world, and returns the messages that are sent in response. */
  const update = (change: Partial<typeof world> = {}): Copies[] => {
    Object.assign(world, change);
    copies.update();
    return sent.splice(0);
  };
  const receive = (index: number, available: number | null): void =>
    copies.receive({ kind: 'Copies', from: other, to: id, index, available });
  return { cluster, raft, copies, world, proposals, update, receive };
}

test.each([
  ['the leader is in memory', { ownReport: { isInMemory: true } }],
  ['the follower is in memory', { report: { isInMemory: true } }],
  ['the follower has not reported its storage', { report: undefined }],
])('D15 a pair has only one disk if %s', (_, change) => {
  expect(start().update(change)).toMatchObject([{ index: 0, available: 1 }]);
});

test('D15 the disk of an offline follower does not count', () => {
  const { copies, update } = start();
  update({ link: null });
  expect(copies.available).toBe(1);
});

test('D15 two members of one host have one disk', () => {
  expect(start(leader, node('a.2')).update()).toMatchObject([{ index: 0, available: 1 }]);
});

test("D15 the leader's disk counts only once its write is durable", () => {
  const { cluster, raft, update } = start();
  const index = raft.lastIndex;
  cluster.withSlowDisk(leader);
  cluster.replicate(leader, 'z');
  expect(update({ appliedIndex: index + 1 })).toMatchObject([{ index, available: 2 }]);
});

test('the leader sends a count once, and again after a change, a request or a reconnect', () => {
  const { update, receive } = start();
  update({ appliedIndex: 1, isLinkFull: true });
  expect(update({ isLinkFull: false })).toMatchObject([{ index: 1, available: 2 }]);
  expect(update()).toEqual([]);
  expect(update({ appliedIndex: 2 })).toMatchObject([{ index: 2, available: 2 }]);
  expect(update({ report: undefined })).toMatchObject([{ index: 2, available: 1 }]);
  receive(0, null);
  expect(update()).toHaveLength(1);
  expect(update({ link: {} })).toHaveLength(1);
});

test('a follower requests the count once per link, and again only while commands wait', () => {
  const { raft, copies, proposals, update } = start(follower);
  update({ isLinkFull: true });
  expect(update({ isLinkFull: false })).toMatchObject([{ available: null }]);
  copies.tick(raft.baselineTicks);
  expect(update()).toEqual([]);
  proposals.pending = 1;
  copies.tick(raft.baselineTicks - 1);
  expect(update()).toEqual([]);
  copies.tick(1);
  expect(update()).toHaveLength(1);
  expect(update({ link: {} })).toHaveLength(1);
});

test('D15 a follower acknowledges what is both counted and applied, and ignores a count without a link', () => {
  const { copies, world, update, receive } = start(follower);
  receive(2, 2);
  update({ appliedIndex: 1 });
  expect(world.acknowledged).toBe(1);
  update({ link: undefined });
  receive(3, 2);
  update({ appliedIndex: 3 });
  expect([world.acknowledged, copies.available]).toEqual([2, 0]);
});

test.each([
  { minDurableCopies: 2, appliedIndex: 3, lagsAt: 2 },
  { minDurableCopies: 2, appliedIndex: 2, lagsAt: null },
  { minDurableCopies: 3, appliedIndex: 3, lagsAt: null },
  { minDurableCopies: null, appliedIndex: 3, lagsAt: null },
])('reports a lag only if enough disks are connected and behind: %o', ({ lagsAt, ...change }) => {
  const { copies, update, receive } = start(follower);
  receive(2, 2);
  update(change);
  expect(copies.lagsAt).toBe(lagsAt);
});
