import { expect, test } from 'vitest';
import type { Raft } from '../../../src/core/raft.ts';
import type { NodeId } from '../../../src/core/types.ts';
import type { SessionId } from '../../../src/machine/log/log-command.ts';
import { AcceptedSequences } from '../../../src/member/commands/accepted-sequences.ts';
import { Forwarding } from '../../../src/member/commands/forwarding.ts';
import { GroupClock } from '../../../src/member/time/group-clock.ts';
import { defaultProposalLimits } from '../../../src/member/member-options.ts';
import { newProposals } from '../../../src/member/commands/proposals.ts';
import type { MemberMessage } from '../../../src/transport/messages.ts';
import { counter } from '../../../src/machines/counter.ts';
import { World } from '../world.ts';
import { unsignedCommands } from '../../../src/member/member-policy.ts';

const session = 's' as SessionId;

test('AcceptedSequences recognizes resent commands, and refuses a batch that follows a gap', () => {
  const acceptedSequences = new AcceptedSequences(1);
  expect(acceptedSequences.countAccepted(session, 4, 3, 0)).toBe(0);
  acceptedSequences.markAccepted(session, 4, 7, 3);
  expect(acceptedSequences.countAccepted(session, 4, 3, 0)).toBe(3);
  expect(acceptedSequences.countAccepted(session, 6, 3, 0)).toBe(1);
  expect(acceptedSequences.countAccepted(session, 7, 3, 0)).toBe(0);
  expect(acceptedSequences.countAccepted(session, 8, 3, 0)).toBeNull();
});

test('AcceptedSequences treats commands before the first accepted one as reordered, not as duplicates', () => {
  const acceptedSequences = new AcceptedSequences(1);
  acceptedSequences.markAccepted(session, 5, 7, 2);
  expect(acceptedSequences.countAccepted(session, 3, 2, 0)).toBe(0);
  acceptedSequences.markAccepted(session, 3, 7, 6);
  expect(acceptedSequences.countAccepted(session, 3, 2, 0)).toBe(4);
});

test('AcceptedSequences counts applied commands as accepted, including those of an earlier leader', () => {
  const acceptedSequences = new AcceptedSequences(1);
  expect(acceptedSequences.countAccepted(session, 2, 4, 0)).toBe(3);
  expect(acceptedSequences.countAccepted(session, 9, 4, 0)).toBe(0);
  acceptedSequences.markAccepted(session, 1, 3, 2);
  expect(acceptedSequences.countAccepted(session, 6, 5, 0)).toBe(0);
  expect(acceptedSequences.countAccepted(session, 7, 5, 0)).toBeNull();
});

test('a late command of an expired session does not block later commands of that session', () => {
  const acceptedSequences = new AcceptedSequences(1);
  acceptedSequences.markAccepted(session, 1, 2, 7);
  expect(acceptedSequences.countAccepted(session, 3, 0, 6)).toBeNull();
  expect(acceptedSequences.countAccepted(session, 3, 0, 7)).toBe(0);
});

test('a batch of small commands is capped at the in-flight limit of 4,096', () => {
  const clock = { now: () => 0, wallTime: () => 0 };
  const proposals = newProposals<null>({ below: () => 0 }, clock, defaultProposalLimits);
  for (let i = 0; i < 5000; i++) proposals.add(Uint8Array.of(1, 0, 1), 0, () => undefined);
  proposals.openSession(0);
  expect(proposals.nextBatch(64 * 1024)?.payloads).toHaveLength(4096);
});

test('a leader refuses commands as busy if more than 65,536 would be uncommitted', () => {
  const clock = { now: () => 0, wallTime: () => 0 };
  const log = { role: 'leader', term: 1, commit: 0, lastIndex: 0 };
  const propose = (commands: readonly Uint8Array[]) => {
    log.lastIndex += commands.length;
    return { accepted: true, lastIndex: log.lastIndex };
  };
  const told: MemberMessage[] = [];
  const forwarding = new Forwarding<null>({
    id: 'a' as NodeId,
    raft: Object.assign(log, { propose, mayPassOn: () => false }) as unknown as Raft,
    transport: { send: (_, message) => told.push(message) > 0 },
    leaderTime: { elapsed: (ms) => ms },
    heldReceipt: () => ({ offer: () => undefined, inherit: () => undefined, beforeBatchOf: () => undefined }),
    groupClock: new GroupClock(clock, { time: null }),
    machine: { lastOf: () => 0, isForgotten: (id) => id === '5@1', version: 1 },
    proposals: newProposals<null>({ below: () => 0 }, clock, defaultProposalLimits),
    versions: { prepare: ({ payloads }) => payloads, tick: () => undefined },
    due: { send: () => true },
    seal: { send: () => true },
    peers: { linkTo: () => null },
    isVersionKnown: () => true,
    maxCommandBytes: 1000,
    signing: unsignedCommands,
    versionLimit: () => 1,
    isLogFull: () => false,
    isShortOfDisks: () => false,
    untilCaughtUp: () => undefined,
  });
  const payloads = Array.from({ length: 20_000 }, () => Uint8Array.of(1, 0, 1));
  const route = { from: 'b' as NodeId, to: 'a' as NodeId, proposer: 'b' as NodeId };
  const send = (count: number): void =>
    forwarding.receive({
      kind: 'Propose',
      ...route,
      session: `${count}@1` as SessionId,
      sequence: 1,
      known: 0,
      payloads,
    });
  for (let i = 0; i < 4; i++) send(i);
  expect([log.lastIndex, told]).toMatchObject([60_000, [{ kind: 'ProposeRefused', reason: 'busy' }]]);
  log.commit = 20_000;
  send(4);
  expect([log.lastIndex, told.length]).toEqual([80_000, 1]);
  // A batch of an expired session adds only the one entry that reports the expiry.
  send(5);
  expect(log.lastIndex).toBe(80_001);
});

test("a new member sends the group's first command when the leader's report arrives before the log", () => {
  const world = new World(counter(), ['a'], { autopilot: null });
  world.elect();
  world.loses = ({ kind }) => kind === 'AppendEntries';
  world.join('b');
  world.member('a').admit('b' as NodeId, 'learner');
  world.clock.pass(5000);
  expect(world.sent.filter(({ kind, to }) => kind === 'Report' && to === 'b')).not.toEqual([]);
  world.loses = () => false;
  const proposal = world.propose('b', { add: 1 });
  world.clock.until(() => proposal.outcome !== null, 'an outcome');
  expect(world.member('a').state).toBe(1);
});
