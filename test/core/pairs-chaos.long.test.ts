/**
 * Scenarios for groups of two voters (rules W1 to W6), in which the leader departs at a delicate moment. The seed
 * chooses the order of the steps around that moment.
 */
import { expect, test } from 'vitest';
import { type Random, seededRandom } from '../../src/core/random.ts';
import { type Rules, standardRules } from '../../src/core/safety-rules.ts';
import { mutantTest, PinnedSeeds } from '../pinned-seeds.ts';
import { bytes, Cluster, ledBy, type Member, node } from './cluster.ts';
import { allAsk, SafetyChecker, withBrokenRule } from './safety.ts';

const names = ['a', 'b', 'c'];

/** Options that make `a` act like a server process: it does not hand over its vote on shutdown. */
const process = { a: { leavesVote: false } };

const seeds = Array.from({ length: 30 }, (_, i) => i + 1);

function named<Result>(seed: number, play: (seed: number) => Result): Result {
  try {
    return play(seed);
  } catch (error) {
    throw new Error(`seed ${seed}`, { cause: error });
  }
}

const pinned = new PinnedSeeds(import.meta.url);

/** Runs one random step: completes a disk task, applies entries, or delivers one of the four oldest messages. */
function goOn(cluster: Cluster, member: Member, random: Random): void {
  const next = random.below(8);
  if (next === 0) member.flushOne();
  else if (next === 1) member.apply();
  else cluster.deliver(...cluster.wire.splice(random.below(Math.max(1, Math.min(4, cluster.wire.length))), 1));
  cluster.work(member.id);
}

/** A scenario: its name, all members, the initial voters, the membership change, and the first seed to try. */
type Moment = readonly [string, readonly string[], readonly string[], string, number];

const moments: readonly Moment[] = [
  ['second voter is added', ['a', 'b'], ['a'], 'voter b', 250],
  ['third voter is demoted', names, names, 'learner c', 130],
  ['second voter is replaced', names, ['a', 'b'], 'voter c, learner b', 1],
  ['other voter reconnects', ['a', 'b'], ['a', 'b'], '', 60],
];

/**
 * Runs a scenario in which `a` changes the voters, or is partitioned from `b` for a while. Just as that takes effect,
 * `a` shuts down or crashes and then restarts, or it transfers leadership.
 */
function leaveDuringChange(
  seed: number,
  [, members, voters, change]: Moment,
  rules: Rules = standardRules,
  offers = {},
): void {
  const random = seededRandom(seed);
  const learners = members.filter((name) => !voters.includes(name));
  const options = { electionTicks: 3, heartbeatTicks: 1, preVote: false };
  const optionsOf = seed % 2 === 0 ? process : {};
  const cluster = new Cluster({
    seed,
    members,
    configuration: { voters, learners },
    options,
    optionsOf,
    rules,
    offers,
  });
  const safety = new SafetyChecker(cluster);
  const first = cluster.member('a');
  const step = (member: Member): void => {
    if (member === first && random.below(8) === 0) first.raft.propose(bytes('during'));
    goOn(cluster, member, random);
    safety.check();
  };
  cluster.campaign('a');
  cluster.tick(4);
  first.slowDisk = random.below(4) > 0;
  first.slowMachine = random.below(3) === 0;
  let version = 0;
  if (change === '') {
    cluster.isolate('b');
    for (let i = random.below(16); i > 0; i--) {
      first.raft.tick();
      step(first);
    }
    if (random.below(2) === 0) {
      first.restart();
      first.raft.campaign();
    }
    cluster.heal();
  } else version = cluster.change('a', change);
  cluster.work('a');
  for (let i = 0; i < 40 && first.raft.configuration.version < version; i++) step(first);
  for (let i = random.below(change === '' ? 16 : 4); i > 0; i--) step(first);
  if (random.below(4) === 0) {
    // `a` is partitioned at that moment and stays leader as long as it may, while the others hold elections.
    cluster.isolate('a');
    for (const name of members) if (name !== 'a') first.raft.reportUnreachable(node(name));
    if (first.raft.role === 'leader') first.raft.propose(bytes('cut off'));
    cluster.work('a');
    cluster.tick(8);
    safety.check();
    cluster.heal();
  }

  // `a` crashes (0), transfers leadership (1), or shuts down gracefully.
  const end = random.below(6);
  if (end === 1) first.raft.transferLeadership(node(members[1] ?? 'b'), true);
  else if (end > 1) first.raft.leave();
  cluster.work('a');
  // TimeoutNow overtakes the entries, and a closed link loses its undelivered messages.
  const reached = members.filter(() => random.below(2) > 0);
  cluster.deliver(...cluster.take(({ kind, to }) => kind === 'TimeoutNow' || reached.includes(to)));
  cluster.take();
  for (let i = random.below(first.disk.tasks.length + 1); i > 0; i--) first.flushOne();
  if (random.below(3) === 0) {
    cluster.tick(8, ...members.slice(1));
    cluster.member('b').raft.propose(bytes('meanwhile'));
    cluster.settle();
  }
  first.slowDisk = first.slowMachine = false;
  if (end !== 1) {
    first.restart();
    cluster.take(({ to }) => to === 'a');
  }

  const last = members.at(-1) ?? 'b';
  cluster.member(last).raft.campaign();
  cluster.work(last);
  for (let i = 0; i < 24; i++) {
    const member = cluster.member(members[random.below(members.length)] ?? 'a');
    if (random.below(6) === 0) member.raft.tick();
    if (random.below(12) === 0) {
      member.raft.leave();
      cluster.work(member.id);
      member.restart();
    }
    step(member);
  }
  cluster.tick(40);
  for (let i = 0; cluster.leader === undefined && i < 10; i++) {
    // Fetch entries, as drivers do without a leader: a new voter may not know of its promotion yet.
    const asked = members[i % members.length] ?? 'a';
    for (const name of members) if (name !== asked) cluster.member(name).raft.fetchFrom(node(asked), true);
    cluster.tick(40);
  }
  cluster.propose(cluster.leader ?? 'nobody', 'last');
  cluster.tick(5);
  safety.check();
  for (const { commands } of cluster.members.values()) expect(commands.at(-1)).toBe('last');
}

test.each(moments)(
  'W4 W6 each term has one leader and no commit is lost when the leader departs just as the %s',
  (...moment) => {
    const first = moment[4];
    for (let seed = first; seed < first + 60; seed++) named(seed, () => leaveDuringChange(seed, moment));
  },
);

test.each(moments)('R28 W9 no early commit is lost when the leader departs just as the %s', (...moment) => {
  for (const seed of seeds) named(seed, () => leaveDuringChange(seed, moment, standardRules, allAsk));
});

const unsafe = /different entries|another entry|conflicts with a committed entry|two leaders|lacks|can be lost/;

test.each<[string, string, Partial<Rules>]>([
  ['W1 commits alone too early', 'third voter is demoted', { mayDecideAlone: ({ isOtherSilent }) => isOtherSilent }],
  ['W4 takes over without the committed entries', 'other voter reconnects', { maySucceed: () => true }],
  [
    'W4 counts a vote that was not handed over',
    'other voter reconnects',
    { mayCountLastVote: ({ isNextTerm }) => isNextTerm },
  ],
  ['W5 hands over its vote but still uses it', 'other voter reconnects', { mayLeaveVote: () => true }],
])('the random search detects the broken rule "%s" in the scenario "%s"', mutantTest, (rule, name, broken) => {
  const moment = moments.find(([title]) => title === name) ?? expect.fail();
  const play = (seed: number, rules: Rules): void => leaveDuringChange(seed, moment, rules);
  return pinned.expectDetected(rule, withBrokenRule(play, broken, unsafe));
});

test('W6 a leader that demotes the unreachable second voter is re-elected alone after a crash at any point', () => {
  for (let seed = 1; seed <= 150; seed++) {
    const random = seededRandom(seed);
    const cluster = ledBy('a', { seed, members: ['a', 'b'], isSilent: true, options: { electionTicks: 4 } });
    cluster.tick(2);
    cluster.isolate('a');
    cluster.tick(12, 'a');
    const leader = cluster.member('a');
    leader.slowDisk = true;
    leader.slowMachine = random.below(2) === 0;
    cluster.change('a', 'learner b');
    for (let i = random.below(30); i > 0; i--) {
      if (random.below(4) === 0) leader.raft.tick();
      goOn(cluster, leader, random);
    }
    leader.slowDisk = leader.slowMachine = false;
    leader.restart();
    cluster.tick(20, 'a');
    expect(leader.raft.role, `seed ${seed}`).toBe('leader');
  }
});
