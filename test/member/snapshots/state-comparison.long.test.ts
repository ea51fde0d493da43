/** Members that run other code than their group, with the same version of the machine (C7). */
import { describe, expect, test } from 'vitest';
import type { NodeId } from '../../../src/core/types.ts';
import { statelessMachine } from '../../../src/machine/define/stateless-machine.ts';
import { defineByteMachine } from '../../../src/machine/define/define-byte-machine.ts';
import type { MachineDefinition } from '../../../src/machine/machine.ts';
import { defineMachine } from '../../../src/machine/define/reducer.ts';
import type { MemberOptions } from '../../../src/member/member-options.ts';
import { World } from '../world.ts';

type Code = MachineDefinition<number, number, number>;
type Group = World<number, number, number>;

const counting = (by: number): Code =>
  defineMachine({
    name: 'sum',
    initial: 0,
    apply: (sum, add: number) => ({ state: sum + by * add, result: sum + by * add }),
  });
const right = counting(1);
const divergent = counting(2);

const founded = (names = ['a', 'b', 'c'], options: Partial<MemberOptions> = {}): Group =>
  new World<number, number, number>(right, names, options);

function reopenWith(group: Group, name: string, code: Code): void {
  group.close(name);
  group.code.set(name, code);
  group.reopen(name);
}

function done(group: Group, name: string, add = 1): void {
  const proposal = group.propose(name, add);
  group.clock.until(() => proposal.outcome !== null, 'the outcome');
  expect(proposal.outcome).toMatchObject({ kind: 'applied' });
}

const errorOf = (group: Group, name: string): string | null => group.member(name).status().halted?.code ?? null;
const diverged = (group: Group): string[] =>
  [...group.processes.keys()].filter((name) => errorOf(group, name) === 'DIVERGED');

/** Lets the group become idle, so that all members reach the same index and compare their states. */
function rest(group: Pick<Group, 'clock'>): void {
  group.clock.pass(2000);
}

function lead(group: Group, name: string): void {
  if (group.elect() !== name) group.member(group.elect()).transferLeadership(name as NodeId);
  group.clock.until(() => group.leader === name, `${name} to lead`);
  group.elect();
}

describe('C7 a member whose state has diverged from the group', () => {
  test('reports DIVERGED once the group is idle, and stops applying commands', () => {
    const group = founded();
    group.elect();
    const [name = ''] = group.followers();
    reopenWith(group, name, divergent);
    group.elect();
    rest(group);
    done(group, group.elect());
    group.clock.until(() => diverged(group).length > 0, 'the difference to be noticed');
    expect(diverged(group)).toEqual([name]);
    expect(group.member(name).status().halted?.message).toContain('different code under the same version');
    const { state } = group.member(name);
    done(group, group.elect(), 5);
    group.clock.pass(5000);
    expect(group.member(name).state).toBe(state);
    expect(() => group.propose(name, 1)).toThrow(expect.objectContaining({ code: 'DIVERGED' }));
    expect(diverged(group)).toEqual([name]);
  });

  test('is taken to be the follower when two members disagree', () => {
    const group = founded(['a', 'b']);
    group.elect();
    reopenWith(group, 'a', divergent);
    lead(group, 'b');
    rest(group);
    done(group, 'a');
    group.clock.until(() => diverged(group).length > 0, 'the difference to be noticed');
    group.clock.pass(10_000);
    expect(diverged(group)).toEqual(['a']);
  });

  test('is taken to be the leader when the other members agree, and loses leadership', () => {
    const group = founded();
    group.elect();
    reopenWith(group, 'a', divergent);
    lead(group, 'a');
    rest(group);
    done(group, 'b');
    group.clock.until(() => diverged(group).length > 0, 'the difference to be noticed');
    expect(diverged(group)).toEqual(['a']);
    group.clock.until(() => group.leader !== 'a' && group.leader !== null, 'another leader');
    done(group, 'b');
    group.clock.pass(10_000);
    expect(diverged(group)).toEqual(['a']);
  });

  test('is detected under continuous writes', () => {
    const group = founded();
    group.elect();
    const [name = ''] = group.followers();
    reopenWith(group, name, divergent);
    const leader = group.elect();
    group.clock.every(20, () => {
      for (let i = 0; i < 20; i++) group.propose(leader, 1);
    });
    group.clock.until(() => diverged(group).length > 0, 'the difference to be noticed');
    expect(diverged(group)).toEqual([name]);
  });

  test('is detected under continuous writes, even if hashing the state takes several ticks', () => {
    const large = (by: number): MachineDefinition<{ readonly sum: number }, number, number> =>
      defineMachine({
        name: 'large',
        initial: { sum: 0, texts: Array.from({ length: 10 }, () => 'x'.repeat(4000)) },
        apply: (state, add: number) => ({ state: { ...state, sum: state.sum + by * add }, result: 0 }),
      });
    const group = new World(large(1));
    group.elect();
    const [name = ''] = group.followers();
    group.close(name);
    group.code.set(name, large(2));
    group.reopen(name);
    const leader = group.elect();
    group.clock.every(20, () => {
      for (let i = 0; i < 100; i++) group.propose(leader, 1);
    });
    group.clock.until(() => group.member(name).status().halted?.code === 'DIVERGED', 'the difference to be noticed');
    expect(group.member(leader).status().halted).toBeNull();
  });

  test('can become the leader when it is the only member left', () => {
    const group = founded(['a', 'b']);
    group.elect();
    reopenWith(group, 'a', divergent);
    lead(group, 'b');
    done(group, 'b', 3);
    group.clock.until(() => diverged(group).length > 0, 'the difference to be noticed');
    group.close('b');
    group.clock.until(() => group.leader === 'a', 'the one that is left to lead');
    reopenWith(group, 'a', right);
    group.clock.until(() => group.leader === 'a', 'it to lead again');
    done(group, 'a');
    expect(group.member('a').state).toBe(4);
  });
});

const short = { snapshots: { entries: 10, bytes: 1e9 }, raft: { trailingEntries: 3 } };

describe('C7 after a reload with the right code', () => {
  test('the member gets the state of the group, even if it had stored a diverged snapshot', () => {
    const group = founded(['a', 'b', 'c'], short);
    group.elect();
    const [name = ''] = group.followers();
    reopenWith(group, name, divergent);
    const leader = group.elect();
    // Drop the digests until the member has stored a snapshot of its diverged state.
    group.loses = ({ kind }) => kind === 'GroupDigest';
    for (let i = 0; i < 30; i++) done(group, leader);
    group.clock.until(() => (group.process(name).disk.state?.snapshot?.index ?? 0) > 20, 'a snapshot');
    group.clock.until(() => group.member(name).state === 60, 'the state of its code');
    reopenWith(group, name, right);
    group.clock.until(() => group.member(name).state > 30, 'the wrong state');
    group.loses = () => false;
    done(group, leader);
    group.clock.until(() => group.member(name).state === 31 && diverged(group).length === 0, 'the state of the group');
    done(group, name);
    expect(group.member(name).state).toBe(32);
    group.clock.pass(10_000);
    expect(diverged(group)).toEqual([]);
  });

  test('members converge after a rolling reload in which each replayed its log to a different state', () => {
    const group = founded(['a', 'b']);
    group.elect();
    for (let i = 0; i < 5; i++) done(group, 'a');
    // Users load the new page one after the other.
    for (const name of ['b', 'a']) {
      reopenWith(group, name, divergent);
      group.elect();
      done(group, name);
      group.clock.pass(5000);
    }
    reopenWith(group, 'b', divergent);
    group.elect();
    done(group, 'b');
    group.clock.pass(5000);
    expect(diverged(group)).toEqual([]);
    expect(group.member('a').state).toBe(group.member('b').state);
  });

  test('a diverged member restores the state of the group from a snapshot that it stored meanwhile', () => {
    const group = founded(['a', 'b', 'c'], short);
    group.elect();
    const [name = ''] = group.followers();
    reopenWith(group, name, divergent);
    const leader = group.elect();
    done(group, leader);
    group.clock.until(() => diverged(group).length > 0, 'the difference to be noticed');
    for (let i = 0; i < 30; i++) done(group, leader);
    group.clock.until(() => (group.process(name).disk.state?.snapshot?.index ?? 0) > 20, 'a snapshot');
    reopenWith(group, name, right);
    group.clock.until(() => group.member(name).state === 31, 'the state of the group');
    group.clock.pass(10_000);
    expect(diverged(group)).toEqual([]);
  });
});

test('C7 missing digests are not treated as divergence', () => {
  const group = founded();
  group.elect();
  const [name = ''] = group.followers();
  reopenWith(group, name, divergent);
  const leader = group.elect();
  group.loses = ({ kind, to, from }) =>
    (kind === 'StateDigest' || kind === 'GroupDigest') && [to, from].includes(leader as NodeId);
  done(group, leader);
  group.clock.pass(30_000);
  expect(diverged(group)).toEqual([]);
});

test('C7 a log-only leader detects divergence by comparing the digests of the voters', () => {
  const group = founded(['a', 'b', 'm']);
  group.elect();
  reopenWith(group, 'm', statelessMachine as unknown as Code);
  group.elect();
  reopenWith(group, 'b', divergent);
  lead(group, 'm');
  rest(group);
  done(group, 'a');
  group.clock.until(() => diverged(group).length > 0, 'the difference to be noticed');
  group.clock.pass(10_000);
  // On a tie, the digest of the first voter in the configuration wins.
  expect(diverged(group)).toEqual(['b']);
  done(group, 'a');
});

test('C7 a log-only member copies a snapshot from a learner only after the voters have failed to supply one', () => {
  const group = founded(['a', 'b', 'm'], { autopilot: null });
  group.elect();
  reopenWith(group, 'm', statelessMachine as unknown as Code);
  lead(group, 'm');
  const server = group.member('m');
  server.requestChange({ kind: 'demote', id: 'b' as NodeId }, null, () => undefined);
  group.clock.until(() => server.configuration.learners.length > 0, 'the demotion');
  const sources = [0, 1, 2].map((timeouts) => server.components.peerServices.snapshotSources(timeouts).toSorted());
  expect(sources).toEqual([['a'], ['a'], ['a', 'b']]);
});

describe('C7 a byte machine', () => {
  const adding = (by: number, isCompared: boolean): MachineDefinition<number, Uint8Array, Uint8Array> =>
    defineByteMachine({
      name: 'bytes',
      create: () => {
        let sum = 0;
        return {
          get state() {
            return sum;
          },
          apply(command) {
            sum += by * command.byteLength;
            return command;
          },
          snapshot: () => [Uint8Array.of(sum)],
          restore: ([section]) => void (sum = section?.[0] ?? 0),
          ...(isCompared && { digest: () => sum }),
        };
      },
    });

  test.each([true, false])(
    'is checked for divergence only if it implements digest() (implemented: %s)',
    (isCompared) => {
      const group = new World(adding(1, isCompared));
      group.elect();
      const [name = ''] = group.followers();
      group.close(name);
      group.code.set(name, adding(2, isCompared));
      group.reopen(name);
      group.elect();
      rest(group);
      const proposal = group.propose(group.elect(), Uint8Array.of(1));
      group.clock.until(() => proposal.outcome !== null, 'the outcome');
      group.clock.pass(10_000);
      expect([group.member(name).status().halted, group.member(name).state]).toEqual([null, isCompared ? 1 : 2]);
      expect(group.member(name).digest() === null).toBe(!isCompared);
    },
  );
});

test('Z2 an unanswered digest counts as work for a limited time', () => {
  const group = founded();
  const leader = group.elect();
  const { stateComparison } = group.member(leader).components.peerServices;
  done(group, leader);
  rest(group);
  expect(stateComparison.isDeciding).toBe(false);
  const route = { from: group.followers()[0] as NodeId, to: leader as NodeId };
  stateComparison.receivePeerDigest({ kind: 'StateDigest', ...route, index: 1000, form: 1, digest: 0 });
  expect(stateComparison.isDeciding).toBe(true);
  group.clock.pass(8000);
  expect(stateComparison.isDeciding).toBe(false);
});
