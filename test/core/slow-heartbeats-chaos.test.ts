/**
 * Random schedules for a group that a server leads with slow heartbeats (E22) over slow links (E23, W7). Safety may
 * depend on neither, so the links report arbitrary activity, and slow heartbeats are allowed under any configuration.
 */
import { expect, test } from 'vitest';
import { isVoter } from '../../src/core/configuration.ts';
import { seededRandom } from '../../src/core/random.ts';
import { type Rules, standardRules } from '../../src/core/safety-rules.ts';
import type { Index } from '../../src/core/types.ts';
import { mutantTest, PinnedSeeds } from '../pinned-seeds.ts';
import { bytes, ledBy, node } from './cluster.ts';
import { demand, SafetyChecker, withBrokenRule } from './safety.ts';

const names = ['a', 'b', 'c'];

/** Plays one schedule, and returns the numbers of slow heartbeats and of served reads. */
function run(seed: number, rules: Rules = standardRules): { slowHeartbeats: number; reads: number } {
  const random = seededRandom(seed);
  const chance = (perMille: number): boolean => random.below(1000) < perMille;
  let isBusy = false;
  const cluster = ledBy('a', {
    seed,
    rules,
    members: names,
    configuration: { voters: ['a', 'b'], learners: ['c'] },
    options: { electionTicks: 4, heartbeatTicks: 1 },
    optionsOf: { a: { leavesVote: false } },
    links: { isDelivering: () => isBusy, isReceiving: () => isBusy, isTransferring: () => isBusy },
  });
  const safety = new SafetyChecker(cluster);
  const counts = { slowHeartbeats: 0, reads: 0 };
  /** For each unfinished read, the highest index that any member had applied when it began. */
  const pending = new Map(names.map((name) => [name, new Map<number, Index>()]));
  const check = (): void => {
    safety.check();
    for (const [name, reads] of pending) {
      const member = cluster.member(name);
      for (const { context } of member.failedReads.splice(0)) reads.delete(context);
      for (const { context, index } of member.reads.splice(0)) {
        demand(index >= (reads.get(context) ?? Infinity), `${name} served a stale read at ${index}`);
        reads.delete(context);
        counts.reads++;
      }
    }
  };

  for (let i = 0; i < 1500; i++) {
    const name = names[random.below(names.length)] ?? 'a';
    const member = cluster.member(name);
    const { raft } = member;
    if (chance(300)) {
      raft.allowSlowHeartbeats(!chance(10));
      raft.tick();
    } else if (chance(60)) {
      raft.propose(bytes(String(i)));
    } else if (chance(65)) {
      const read = raft.readIndex();
      if (read.accepted) pending.get(name)?.set(read.context, safety.commits);
    } else if (chance(40)) {
      const id = node(chance(200) ? 'b' : 'c');
      raft.proposeMembership([{ kind: isVoter(raft.configuration, id) ? 'add-learner' : 'add-voter', id }]);
    } else if (chance(10)) {
      raft.transferLeadership(node(chance(700) ? 'a' : 'b'), true);
    } else if (chance(6)) {
      member.restart();
      pending.get(name)?.clear();
    } else if (chance(16)) {
      cluster.heal();
      if (chance(600)) cluster.isolate(chance(500) ? (cluster.leader ?? name) : name);
    } else if (chance(17)) {
      isBusy = !isBusy;
    } else if (chance(18)) {
      member.slowDisk = !member.slowDisk;
    } else if (member.disk.queue.length > 0 && chance(600)) {
      member.flush();
    } else if (chance(100)) {
      cluster.settle();
    } else {
      const [message] = cluster.wire.splice(random.below(Math.min(4, Math.max(1, cluster.wire.length))), 1);
      if (message?.kind === 'Heartbeat' && message.slowPeriod !== undefined) counts.slowHeartbeats++;
      if (message !== undefined && !chance(30)) cluster.deliver(message);
    }
    cluster.work(name);
    check();
  }

  isBusy = false;
  cluster.recover();
  for (let i = 0; cluster.leader === undefined && i < 10; i++) {
    // Fetch entries, as drivers do without a leader: a new voter may not know of its promotion yet.
    const source = names[i % names.length] ?? 'a';
    for (const name of names) if (name !== source) cluster.member(name).raft.fetchFrom(node(source), true);
    cluster.tick(40);
  }
  cluster.propose(cluster.leader ?? 'nobody', 'last');
  cluster.tick(40);
  check();
  for (const { commands } of cluster.members.values()) demand(commands.at(-1) === 'last', 'a member is stalled');
  for (const reads of pending.values()) demand(reads.size === 0, 'a read has never ended');
  return counts;
}

const seeds = Array.from({ length: 30 }, (_, i) => i + 1);

test('E22 E23 W7 commits and reads stay safe on random schedules, and the group recovers', () => {
  const results = seeds.map((seed) => {
    try {
      return run(seed);
    } catch (cause) {
      throw new Error(`seed ${seed}`, { cause });
    }
  });
  for (const of of ['slowHeartbeats', 'reads'] as const)
    expect(results.reduce((sum, counts) => sum + counts[of], 0)).toBeGreaterThan(10 * seeds.length);
});

test('Q1 the random schedules detect a stale read by a leader whose stored commit index is behind', mutantTest, () => {
  const runs = withBrokenRule(run, { knowsCommit: () => true }, /stale read/);
  return new PinnedSeeds(import.meta.url).expectDetected('Q1 reads with an outdated commit index', runs);
});
