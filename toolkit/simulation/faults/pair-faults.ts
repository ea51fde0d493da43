/**
 * Faults that target the protocol rules for two voters (W1 to W8). Random faults rarely reach these cases: the two
 * voters must be partitioned, and the next event must follow within milliseconds.
 */
import type { MembershipStep } from '../../../src/core/configuration.ts';
import { isPair } from '../../../src/core/two-voters.ts';
import type { Configuration, NodeId } from '../../../src/core/types.ts';
import { restartLater } from './crashes.ts';
import { type AnyProcess, type FaultActions, type FaultContext, when } from './fault-context.ts';
import { change, cut } from './network-faults.ts';

/** The silence, in election timeouts, after which the leader of a two-voter group commits alone. */
const silentAfter = 2.5;
/** The duration of a partition in election timeouts: long enough for each side to elect a leader if it could. */
const apartFor = 6;
/** The time, in milliseconds, within which a departing leader's final messages arrive. */
const lastWordsMs = 200;

function propose(leader: AnyProcess, step: MembershipStep): void {
  leader.run(() => {
    if (leader.member?.stopped === null) leader.member.proposeMembership([step]);
  });
}

/** Cuts a process off for long enough that both sides would elect a leader if they could. */
function isolate(context: FaultContext, alone: AnyProcess): void {
  const milliseconds = apartFor * context.group.electionMs;
  const later = (undo: () => void): void => {
    context.later(undo, milliseconds);
  };
  cut({ ...context, later }, (from, to) => from === alone || to === alone);
}

/**
 * Tests W1: demotes one of three voters, and isolates the leader before the followers learn that the change is
 * committed.
 */
function shrinkToTwo(context: FaultContext, leader: AnyProcess, voters: readonly NodeId[]): AnyProcess | null {
  const others = voters.filter((id) => id !== leader.id);
  const chosen = others[context.choose(others.length)];
  // Demote a lost voter first: two voters of which one is lost could never elect a leader again.
  const id = others.find((other) => context.group.process(other)?.isLost === true) ?? chosen;
  if (id === undefined) return null;
  propose(leader, { kind: 'add-learner', id });
  return when(
    context,
    leader,
    ({ raft }) => raft !== null && isPair(raft.configuration),
    () => isolate(context, leader),
  );
}

/** Partitions the two voters. In half of the cases the cut is one-way: the follower receives, but cannot respond. */
function partTwo(context: FaultContext, leader: AnyProcess, other: NodeId): AnyProcess {
  const { group, choose, later } = context;
  const undo: (() => void)[] = [];
  const isOneWay = choose(2) === 0;
  cut({ ...context, later: (end) => undo.push(end) }, (from, to) =>
    isOneWay ? from.id === other && to === leader : [from, to].every(({ id }) => id === leader.id || id === other),
  );
  const meet = (): void => {
    for (const each of undo) each();
  };
  later(meet, apartFor * group.electionMs);
  const learner = leader.raft?.configuration.learners[0];
  if (learner !== undefined && choose(2) === 0) takeInThird(context, leader, learner);
  else leaveAlone(context, leader, isOneWay ? null : group.process(other), meet);
  return leader;
}

/**
 * Tests W2 and W6 by promoting a third voter. Either the leader is isolated at that moment and commits alone only
 * afterwards, or it is isolated once the third member is a voter, and restarts before its store records the commit.
 */
function takeInThird(context: FaultContext, leader: AnyProcess, id: NodeId): void {
  const { group, choose, after, later } = context;
  const third = group.process(id);
  if (choose(5) > 1) {
    propose(leader, { kind: 'add-voter', id });
    isolate(context, leader);
    return;
  }
  after(silentAfter * group.electionMs, () => {
    group.slowDown(leader.name, 10);
    later(() => group.slowDown(leader.name, 1));
    propose(leader, { kind: 'add-voter', id });
    when(
      context,
      third,
      ({ raft }) => raft?.configuration.voters.includes(id) === true,
      () => {
        isolate(context, leader);
        leader.crash({ reached: () => 0, isAnnounced: false, isPowerCut: true });
        leader.start();
      },
    );
  });
}

/**
 * Tests W4 and W5: the leader leaves while it commits alone, or just after reconnecting over a slow link, while the
 * follower still lacks committed entries. The leader may restart while isolated.
 */
function leaveAlone(context: FaultContext, leader: AnyProcess, other: AnyProcess | null, meet: () => void): void {
  const { group, choose, after } = context;
  const share = choose(101);
  const leave = (): void => {
    leader.leave({ reached: (pending) => Math.floor((pending * share) / 100) });
    after(lastWordsMs + group.network.latencyMs, () => {
      isolate(context, leader);
      restartLater(context, leader);
    });
  };
  after(silentAfter * group.electionMs, () => {
    if (other === null) {
      leave();
      return;
    }
    change(context, [group.network.path(leader.name, other.name)], { maxDelay: lastWordsMs });
    meet();
    when(context, leader, ({ disk }) => disk.hardState.mayLeadAlone !== true, leave);
  });
}

/** Tests W8: the leader leaves as soon as it has applied a configuration, before its disk has the commit index. */
function leaveAfterChange(
  context: FaultContext,
  leader: AnyProcess,
  { version, banned }: Configuration,
): AnyProcess | null {
  const prefix = 'nobody';
  propose(leader, { kind: banned.includes(prefix) ? 'unban' : 'ban', prefix });
  return when(
    context,
    leader,
    ({ raft }) => raft !== null && raft.configuration.version > version,
    () => {
      leader.leave({ reached: () => 0 });
      restartLater(context, leader);
    },
  );
}

export const pairFaults: FaultActions = {
  'part-two': (context) => {
    const leader = context.pick('leader');
    const configuration = leader?.raft?.configuration;
    if (leader === null || configuration === undefined || configuration.outgoing.length > 0) return null;
    const { voters } = configuration;
    if (voters.length === 3) return shrinkToTwo(context, leader, voters);
    const other = voters.find((id) => id !== leader.id);
    if (!isPair(configuration) || other === undefined) return null;
    return context.choose(6) === 0 ? leaveAfterChange(context, leader, configuration) : partTwo(context, leader, other);
  },
};
