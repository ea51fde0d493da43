/**
 * Tests the interactive `SimulatedCluster`: its actions, deterministic replay, and the accuracy of its trace records.
 *
 * @module-tag full
 */
import { expect, test } from 'vitest';
import { seededRandom } from '../../../src/core/random.ts';
import type { NodeId } from '../../../src/core/types.ts';
import { RaftError } from '../../../src/errors.ts';
import {
  type ClusterAction,
  type ClusterActionKind,
  readAction,
  readSetup,
} from '../../../toolkit/simulation/cluster-actions.ts';
import { SimulatedCluster } from '../../../toolkit/simulation/simulated-cluster.ts';
import { lastOf, type MemberPicture, termIn } from '../../../toolkit/trace/picture.ts';
import { Recording } from '../../../toolkit/trace/recording.ts';
import { cases, fullTier } from '../../cases.ts';

const id = (name: string): NodeId => name as NodeId;

/** A cluster with its recording. */
class Lab {
  readonly cluster: SimulatedCluster;
  readonly recording = new Recording();

  constructor(setup: ConstructorParameters<typeof SimulatedCluster>[0] = {}) {
    this.cluster = new SimulatedCluster(setup);
  }

  pass(milliseconds: number): void {
    this.cluster.passTo(this.cluster.now + milliseconds);
    this.recording.add(this.cluster.take(), this.cluster.now);
  }

  act(action: ClusterAction): string | null {
    const reason = this.cluster.act(action);
    this.recording.add(this.cluster.take(), this.cluster.now);
    return reason;
  }

  get members(): readonly MemberPicture[] {
    return [...this.recording.pictureAt(this.cluster.now).members.values()];
  }

  member(name: string): MemberPicture {
    const found = this.members.find((one) => one.id === name);
    if (found === undefined) throw new Error(`there is no ${name}`);
    return found;
  }

  /** Lets time pass until there is a leader, and returns it. */
  untilLed(): NodeId {
    for (let i = 0; i < 100; i++) {
      const leader = this.members.find(({ role, commit, log }) => role === 'leader' && commit === lastOf(log));
      if (leader !== undefined) return leader.id;
      this.pass(500);
    }
    throw new Error('nobody leads');
  }
}

test('a cluster elects a leader and replicates a command to every log', () => {
  const lab = new Lab();
  const leader = lab.untilLed();
  expect(lab.act({ kind: 'write', member: id('n2'), key: 'x', value: '5' })).toBeNull();
  lab.pass(3000);
  for (const member of lab.members) {
    expect(member).toMatchObject({ leader, commit: 2, applied: 2, durable: 2 });
    expect(member.log.entries.at(-1)).toMatchObject({ text: 'x = 5' });
  }
  lab.act({ kind: 'read', member: id('n3'), key: 'x' });
  lab.pass(3000);
  expect(lab.recording.operations).toMatchObject([
    { text: 'x = 5', outcome: 'done', index: 2 },
    { text: 'x?', outcome: 'done', answer: '"5"' },
  ]);
  expect(lab.cluster.judge().verdict).toBe('linearizable');
});

test('a crashed leader is replaced, and becomes a follower after it restarts', () => {
  const lab = new Lab({ members: 3 });
  const first = lab.untilLed();
  lab.act({ kind: 'crash', member: first });
  expect(lab.member(first)).toMatchObject({ condition: 'gone', role: 'follower' });
  lab.pass(1);
  const second = lab.untilLed();
  expect(second).not.toBe(first);
  lab.act({ kind: 'start', member: first });
  lab.pass(10_000);
  expect(lab.member(first)).toMatchObject({ condition: 'running', leader: second });
});

test('a partitioned minority commits nothing, and its command is committed once after the partition heals', () => {
  const lab = new Lab();
  const leader = lab.untilLed();
  const other = lab.members.find(({ id: one }) => one !== leader)?.id ?? leader;
  expect(lab.recording.records.filter(({ name }) => name === 'Links')).toEqual([]);
  lab.act({ kind: 'part', side: [leader, other] });
  expect(lab.recording.pictureAt(lab.cluster.now).links.size).toBe(12);
  lab.act({ kind: 'write', member: leader, key: 'x', value: 'lost' });
  lab.pass(20_000);
  expect(lab.member(leader).commit).toBe(1);
  lab.act({ kind: 'heal-all' });
  expect(lab.recording.pictureAt(lab.cluster.now).links.size).toBe(0);
  lab.pass(20_000);
  // The command is retried at the new leader, and appears once in each log.
  const texts = lab.members.map(({ log }) => log.entries.map(({ text }) => text).filter((text) => text === 'x = lost'));
  expect(texts).toEqual(Array(5).fill(['x = lost']));
  expect(lab.cluster.judge().verdict).toBe('linearizable');
});

test('an in-flight message can be dropped, delayed or duplicated', () => {
  const lab = new Lab({ members: 2 });
  lab.untilLed();
  const next = () => {
    for (;;) {
      const [flight] = lab.recording.flights(lab.cluster.now).filter(({ msg }) => msg.kind === 'Heartbeat');
      if (flight !== undefined) return flight;
      lab.pass(10);
    }
  };
  const arrivals = (round: unknown) =>
    lab.recording.records.filter((record) => {
      const message = record.name === 'ReceiveHeartbeat' && 'msg' in record ? record.msg : undefined;
      return message?.round === round;
    }).length;

  const dropped = next();
  expect(lab.act({ kind: 'drop', flight: dropped.id })).toBeNull();
  expect(lab.act({ kind: 'drop', flight: dropped.id })).toBe('the message is not in flight');
  lab.pass(900);
  expect(arrivals(dropped.msg.round)).toBe(0);

  const late = next();
  lab.act({ kind: 'delay', flight: late.id, ms: 500 });
  lab.pass(late.due - lab.cluster.now);
  expect(arrivals(late.msg.round)).toBe(0);
  lab.pass(500);
  expect(arrivals(late.msg.round)).toBe(1);

  const twice = next();
  lab.act({ kind: 'repeat', flight: twice.id });
  lab.pass(900);
  expect(arrivals(twice.msg.round)).toBe(2);
});

test('a member that loses its disk is replaced by a new member, which the autopilot promotes to voter', () => {
  const lab = new Lab({ members: 3, autopilot: true });
  const leader = lab.untilLed();
  const lost = lab.members.find(({ id: one }) => one !== leader)?.id ?? leader;
  lab.act({ kind: 'wipe', member: lost });
  expect(lab.act({ kind: 'start', member: lost })).toBe('its disk is lost');
  expect(lab.member(lost)).toMatchObject({ condition: 'gone', troubles: ['disk lost'], log: { entries: [] } });
  lab.pass(120_000);
  expect(lab.member('n4')).toMatchObject({ condition: 'running', leader });
  expect(lab.member('n4').voters).toContain('n4');
  expect(lab.member('n4').voters).not.toContain(lost);
});

const kinds: readonly ClusterActionKind[] = [
  'write',
  'read',
  'crash',
  'leave',
  'start',
  'freeze',
  'wake',
  'hide',
  'show',
  'fill-disk',
  'free-disk',
  'time-out',
  'snapshot',
  'transfer',
  'promote',
  'demote',
  'add',
  'cut',
  'heal',
  'part',
  'heal-all',
  'slow',
  'lossy',
];

/** Plays random actions, and calls back after each. */
function playRandomly(seed: number, then: (lab: Lab) => void): Lab {
  const random = seededRandom(seed);
  const lab = new Lab({ seed, members: 1 + random.below(5), snapshotEntries: 4, autopilot: random.below(2) === 0 });
  for (let i = 0; i < 60; i++) {
    const ids = lab.members.map((member) => member.id);
    const some = (): NodeId => ids[random.below(ids.length)] ?? id('n1');
    const kind = kinds[random.below(ids.length < 7 ? kinds.length : 16)] ?? 'add';
    const action = { kind, member: some(), from: some(), to: some(), side: [some(), some()], key: 'x', value: `${i}` };
    lab.act({ ...action, ms: 100 + random.below(900), loss: random.below(30) } as unknown as ClusterAction);
    lab.pass(random.below(4000));
    then(lab);
  }
  return lab;
}

test(
  "random actions violate no invariant, and the trace records match each member's status",
  { timeout: 120_000 },
  () => {
    for (let seed = 1; seed <= cases(5); seed++) {
      const lab = playRandomly(seed, ({ cluster, members }) => {
        expect(cluster.violation).toBeNull();
        for (const member of members) {
          const status = cluster.status(member.id);
          if (status === null) continue;
          const { role, term, vote, leader, commit, applied, durable, startIndex, lastIndex, configuration } = status;
          expect(member).toMatchObject({ role, term, vote, commit, applied, durable, voters: configuration.voters });
          if (role !== 'leader') expect([leader, null]).toContain(member.leader);
          expect([member.log.start.index, lastOf(member.log)]).toEqual([startIndex, lastIndex]);
          const progress = [...status.progress].map(([of, { state, match, next }]) => [of, { state, match, next }]);
          expect(new Map(member.progress)).toEqual(new Map(progress as never));
        }
      });
      expect(lab.cluster.judge().verdict).toBe('linearizable');
      const again = SimulatedCluster.play(lab.cluster.run, lab.cluster.now);
      expect(again.hash).toBe(lab.cluster.hash);
    }
  },
);

test('a run can be replayed up to an earlier time, and continued from there without its later actions', () => {
  const lab = new Lab({ members: 3 });
  const leader = lab.untilLed();
  const at = lab.cluster.now;
  lab.act({ kind: 'crash', member: leader });
  lab.pass(20_000);
  const other = SimulatedCluster.play(lab.cluster.run, at - 1);
  other.passTo(lab.cluster.now);
  expect(other.status(leader)).toMatchObject({ role: 'leader', term: 1 });
  const before = lab.recording.pictureAt(at - 1).members.get(leader);
  expect(before).toMatchObject({ condition: 'running', role: 'leader' });
});

test(
  'disabling a safety rule violates an invariant, and the run continues until a committed entry is lost',
  fullTier,
  () => {
    const lab = new Lab({ members: 3, broken: 'mayVoteInTerm = true', latencyMs: [10, 300] });
    const members = ['n1', 'n2', 'n3'].map(id);
    for (let i = 0; i < 200 && lab.cluster.harm === null; i++) {
      for (const member of members) lab.act({ kind: 'time-out', member });
      lab.pass(700);
      for (const member of members) lab.act({ kind: 'write', member, key: 'x', value: `${i}` });
    }
    expect(lab.cluster.violation?.invariant).toMatch(/^S/);
    expect(lab.cluster.harm?.message).toMatch(/^“x = \d+” was committed as entry \d+, and is lost/);
    expect(lab.cluster.act({ kind: 'add' })).toBeNull();
  },
);

test('invalid actions and setups are rejected with a descriptive error', () => {
  expect(() => readAction({ kind: 'explode' })).toThrow(RaftError);
  expect(() => readAction({ kind: 'toString' })).toThrow('unknown action kind toString');
  expect(() => readAction({ kind: 'crash' })).toThrow('member must be a string');
  expect(() => readAction({ kind: 'part', side: Array(99).fill('n1') })).toThrow('side must be a list');
  expect(readAction({ kind: 'crash', member: 'n1', other: 1 })).toEqual({ kind: 'crash', member: 'n1' });
  expect(() => readSetup({ members: 10 })).toThrow('members must be a whole number from 1 to 9');
  expect(() => readSetup({ heartbeatTicks: 30 })).toThrow('heartbeatTicks must be below');
  expect(() => readSetup({ latencyMs: [9, 1] })).toThrow('latencyMs must be');
  expect(() => new SimulatedCluster({ broken: 'nonsense' })).toThrow('the name of a known bug');
  expect(termIn({ start: { index: 3, term: 1 }, entries: [] }, 3)).toBe(1);
});
