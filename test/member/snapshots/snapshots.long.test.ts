/** Snapshots of running members: taken automatically, restored at startup, and sent to lagging members. */
import { describe, expect, test, vi } from 'vitest';
import { checkState } from '../../../src/core/initial-state.ts';
import { seededRandom } from '../../../src/core/random.ts';
import { RaftError } from '../../../src/errors.ts';
import { defineByteMachine } from '../../../src/machine/define/define-byte-machine.ts';
import type { MachineDefinition } from '../../../src/machine/machine.ts';
import { defineMachine } from '../../../src/machine/define/reducer.ts';
import { World } from '../world.ts';

interface Command {
  add: string;
}

const list = defineMachine({
  name: 'list',
  initial: [] as string[],
  apply: (state, { add }: Command) => ({ state: [...state, add], result: state.length + 1 }),
});

const everyTen = { snapshots: { entries: 10, bytes: 1e9 }, raft: { electionTicks: 20, trailingEntries: 3 } };

type Group = World<string[], Command, number>;

const proposeAll = (group: Group, name: string, count: number, tag = ''): void => {
  const proposals = Array.from({ length: count }, (_, i) => group.propose(name, { add: `${tag}${i}` }));
  group.clock.until(() => proposals.every(({ outcome }) => outcome?.kind === 'applied'), 'the outcomes');
};

const states = ({ processes }: Group): string[][] => [...processes.values()].map(({ member }) => member.state);

const startOf = <State, Command, Result>(group: World<State, Command, Result>, name: string): number =>
  group.process(name).disk.state?.start.index ?? 0;

describe('a member', () => {
  test('K8 takes a snapshot after the configured number of entries, and retains trailing entries', () => {
    const group = new World(list, ['a', 'b', 'c'], everyTen);
    const leader = group.elect();
    proposeAll(group, leader, 50);
    group.clock.until(() => [...group.processes.keys()].every((name) => startOf(group, name) > 20), 'compacted logs');
    for (const { disk } of group.processes.values()) {
      const { start, entries, snapshot } = disk.state ?? {};
      expect(entries?.[0]?.index).toBe((start?.index ?? 0) + 1);
      expect(snapshot?.index ?? 0).toBeGreaterThanOrEqual((start?.index ?? 0) + 3);
    }
  });

  test('K8 takes a snapshot after the configured number of bytes, or the size of the last snapshot if that is larger', () => {
    const group = new World(list, ['a', 'b', 'c'], {
      snapshots: { entries: 1e9, bytes: 10_000 },
      raft: { electionTicks: 20, trailingEntries: 0 },
    });
    const leader = group.elect();
    const { storage } = group.process(leader);
    const taken: number[] = [];
    const write = storage.write.bind(storage);
    storage.write = (batch, done) => {
      if (batch.snapshot) taken.push(batch.snapshot.bytes);
      write(batch, done);
    };
    // Write ten times the limit. The state grows, and so does the interval between snapshots.
    for (let i = 0; i < 100; i++) proposeAll(group, leader, 1, 'x'.repeat(1000));
    group.clock.pass(1000);
    expect(taken[0]).toBeGreaterThan(9_000);
    expect(taken[0]).toBeLessThan(30_000);
    for (const [i, bytes] of taken.slice(1).entries()) expect(bytes).toBeGreaterThan(1.5 * (taken[i] ?? 0));
    expect(taken.length).toBeGreaterThan(2);
    expect(taken.length).toBeLessThan(6);
  });

  test('restarts from its snapshot and the entries after it', () => {
    const group = new World(list, ['a', 'b', 'c'], everyTen);
    const leader = group.elect();
    proposeAll(group, leader, 47);
    group.clock.pass(1000);
    const [follower = ''] = group.followers();
    group.close(follower);
    group.reopen(follower);
    group.clock.until(() => group.member(follower).state.length === 47, 'the state');
    expect(group.member(follower).state).toEqual(group.member(leader).state);
  });

  test('K3 K6 that lags behind the compacted log receives a snapshot, and continues from it', () => {
    const group = new World(list, ['a', 'b', 'c'], everyTen);
    const leader = group.elect();
    const [behind = ''] = group.followers();
    group.isolate(behind);
    proposeAll(group, leader, 200, 'x'.repeat(5000));
    group.clock.until(() => startOf(group, leader) > 100, 'a log that begins later');
    group.heal();
    group.clock.until(() => group.member(behind).state.length === 200, 'the state');
    proposeAll(group, behind, 5, 'later');
    expect(group.member(behind).state).toEqual(group.member(leader).state);
    group.close(behind);
    group.reopen(behind);
    group.clock.until(() => group.member(behind).state.length === 205, 'the state after a restart');
  });

  test('reports its progress in status().loading and status().download while it receives a snapshot', () => {
    const group = new World(list, ['a', 'b', 'c'], everyTen);
    const leader = group.elect();
    const behind = [...group.processes.keys()].find((name) => name !== leader) ?? '';
    group.isolate(behind);
    proposeAll(group, leader, 30, 'x'.repeat(20_000));
    group.heal();
    const shown: (number | null)[] = [];
    const received = new Set<number>();
    group.clock.until(() => {
      const { loading, download, applied } = group.member(behind).status();
      if (download) {
        expect(download.totalBytes).toBe(group.process(leader).disk.state?.snapshot?.bytes);
        received.add(download.receivedBytes);
      }
      if (loading !== shown.at(-1)) shown.push(loading);
      return applied >= 30;
    }, 'the state');
    const shares = shown.filter((share) => share !== null);
    expect(shares.length).toBeGreaterThan(5);
    expect(shares).toEqual(shares.toSorted((one, other) => one - other));
    expect(shown.at(-1)).toBeNull();
    expect([...received].slice(0, 3)).toEqual([0, 60 * 1024, 120 * 1024]);
    expect(group.member(behind).status().download).toBeNull();
  });

  test('K5 takes no snapshot of its own while a received snapshot is being persisted', () => {
    const group = new World(list, ['a', 'b', 'c'], everyTen);
    const leader = group.elect();
    const [behind = ''] = group.followers();
    proposeAll(group, leader, 5);
    group.clock.until(() => group.member(behind).state.length === 5, 'the state of the one that will be behind');
    group.isolate(behind);
    proposeAll(group, leader, 60);
    group.clock.until(() => startOf(group, leader) > 40, 'a log that begins later');
    const { storage, member } = group.process(behind);
    const stage = storage.stage.bind(storage);
    const write = storage.write.bind(storage);
    const own: number[] = [];
    const received: number[] = [];
    storage.stage = (part, done) => {
      // Only a received snapshot has a known size from the start.
      (part.snapshot.bytes === undefined ? own : received).push(part.snapshot.index);
      stage(part, done);
    };
    // Request a local snapshot while the slow batch that installs the received snapshot is in flight.
    storage.write = (batch, done) => {
      if (batch.snapshot) member.takeSnapshot();
      write(batch, done);
      if (batch.snapshot) group.clock.after(1, () => member.takeSnapshot());
    };
    group.diskDelay = () => 500;
    group.heal();
    group.clock.until(() => group.member(behind).state.length === 65, 'the state');
    expect(received.length).toBeGreaterThan(0);
    expect(own.filter((index) => index < Math.min(...received))).toEqual([]);
  });

  test('C3 learns the outcomes of its commands from a snapshot', () => {
    const group = new World(list, ['a', 'b', 'c'], everyTen);
    const leader = group.elect();
    const [proposer = ''] = group.followers();
    group.clock.until(() => group.member(proposer).status().applied > 0, 'a follower that is up to date');
    // The commands reach the leader, but all messages to the proposer are lost.
    group.loses = ({ to }) => to === proposer;
    const proposals = ['p', 'q', 'r'].map((add) => group.propose(proposer, { add }));
    group.clock.until(() => group.member(leader).state.length === 3, 'their effect');
    proposeAll(group, leader, 60);
    group.clock.until(() => startOf(group, leader) > 30, 'a log that begins later');
    expect(proposals.map(({ outcome }) => outcome)).toEqual([null, null, null]);
    group.loses = () => false;
    group.clock.until(() => proposals.every(({ outcome }) => outcome !== null), 'the outcomes');
    expect(proposals.map(({ outcome }) => outcome)).toMatchObject([
      { kind: 'applied', result: 1 },
      { kind: 'applied', result: 2 },
      { kind: 'applied', result: 3 },
    ]);
    expect(group.member(proposer).state.filter((item) => 'pqr'.includes(item))).toEqual(['p', 'q', 'r']);
  });
});

describe('a store that exceeds its quota', () => {
  test('is compacted, and the refused writes are retried in order', () => {
    const group = new World(list, ['a', 'b', 'c'], everyTen);
    const leader = group.elect();
    proposeAll(group, leader, 30);
    group.clock.until(() => startOf(group, leader) > 0, 'a snapshot');
    const before = startOf(group, leader);
    group.process(leader).faults.refusals = 1;
    proposeAll(group, leader, 40, 'more');
    expect(startOf(group, leader)).toBeGreaterThan(before);
    group.clock.until(() => states(group).every((state) => state.length === 70), 'the same states');
    expect(group.member(leader).stopped).toBeNull();
    group.close(leader);
    group.reopen(leader);
    group.clock.until(() => group.member(leader).state.length === 70, 'the state after a restart');
  });

  test('and stays full stops its member with QUOTA_EXCEEDED, while the group continues', () => {
    const group = new World(list, ['a', 'b', 'c'], everyTen);
    const leader = group.elect();
    proposeAll(group, leader, 30);
    const [full = '', other = ''] = group.followers();
    group.process(full).faults.refusals = 2;
    proposeAll(group, other, 5, 'more');
    group.clock.until(() => group.member(full).stopped !== null, 'the end of the member');
    expect(group.member(full).stopped).toMatchObject({ code: 'QUOTA_EXCEEDED' });
    proposeAll(group, other, 5, 'still');
    expect(group.member(leader).state).toHaveLength(40);
  });
});

describe('stores that are full now and then', () => {
  test.each(Array.from({ length: 15 }, (_, i) => i + 1))(
    'D8 lose nothing that was acknowledged, and stop their member when they stay full (%i)',
    (seed) => {
      const random = seededRandom(seed);
      const group = new World(list, ['a', 'b', 'c'], everyTen);
      group.diskDelay = () => random.below(30);
      group.networkDelay = () => 1 + random.below(20);
      group.elect();
      const names = [...group.processes.keys()];
      const drawn = (): string => names[random.below(names.length)] ?? 'a';
      const acknowledged: string[] = [];
      let refused = 0;
      for (let round = 0; round < 40; round++) {
        const proposer = drawn();
        for (let n = random.below(12); n > 0; n--) {
          const add = `${round}.${n}`;
          group.member(proposer).propose({ add }, ({ kind }) => {
            if (kind === 'applied') acknowledged.push(add);
          });
        }
        if (random.below(3) === 0) {
          refused++;
          group.process(drawn()).faults.refusals++;
        }
        group.clock.pass(random.below(200));
        for (const { disk } of group.processes.values()) if (disk.state !== null) checkState(disk.state);
        // After two consecutive quota errors the member stops. Restart it from its disk.
        for (const name of names) {
          const { stopped } = group.member(name);
          if (stopped === null) continue;
          if (stopped.code !== 'QUOTA_EXCEEDED') throw stopped;
          group.close(name);
          group.reopen(name);
        }
      }
      for (const { faults } of group.processes.values()) faults.refusals = 0;
      const last = group.propose(group.elect(), { add: 'last' });
      group.clock.until(() => last.outcome?.kind === 'applied', 'the last command');
      group.clock.until(() => new Set(states(group).map((state) => state.join())).size === 1, 'the same states');
      expect(refused).toBeGreaterThan(4);
      expect(acknowledged.length).toBeGreaterThan(50);
      const [state = []] = states(group);
      expect(acknowledged.filter((add) => !state.includes(add))).toEqual([]);
      expect(new Set(state).size).toBe(state.length);
    },
  );
});

test('D8 a member stops with STORAGE_FAILED if its store fails to write a snapshot chunk', () => {
  const group = new World(list, ['a', 'b', 'c'], everyTen);
  const leader = group.elect();
  vi.spyOn(group.process(leader).storage, 'stage').mockImplementation((_part, done) => {
    group.clock.after(2, () => {
      done(new RaftError('STORAGE_FAILED', 'broken'));
    });
  });
  const proposals = Array.from({ length: 20 }, (_, i) => group.propose(leader, { add: String(i) }));
  group.clock.until(() => group.member(leader).stopped !== null, 'the end of the member');
  expect(group.member(leader).stopped).toMatchObject({ code: 'STORAGE_FAILED' });
  expect(proposals.every(({ outcome }) => outcome !== null)).toBe(true);
});

describe('a read', () => {
  test('Q6 from any member sees what was committed before it began', () => {
    const group = new World(list);
    const leader = group.elect();
    for (const name of group.processes.keys()) {
      proposeAll(group, leader, 3, name);
      const before = group.member(leader).state.length;
      let seen = -1;
      group.member(name).read((outcome) => {
        seen = outcome.kind === 'ready' ? group.member(name).state.length : -2;
      });
      group.clock.until(() => seen !== -1, 'the read');
      expect(seen).toBeGreaterThanOrEqual(before);
    }
  });

  test('waits for a leader, and can be canceled', () => {
    const group = new World(list);
    const outcomes: string[] = [];
    const cancel = group.member('a').read(({ kind }) => outcomes.push(kind));
    group.member('b').read(({ kind }) => outcomes.push(kind));
    cancel(new RaftError('ABORTED', 'enough'));
    cancel(new RaftError('ABORTED', 'enough'));
    expect(outcomes).toEqual(['failed']);
    group.clock.until(() => outcomes.length === 2, 'the other read');
    expect(outcomes).toEqual(['failed', 'ready']);
  });
});

describe('a machine whose snapshot() throws', () => {
  const failing = (failures: { left: number }): MachineDefinition<number, Uint8Array, Uint8Array> =>
    defineByteMachine({
      name: 'sum',
      create: () => {
        let sum = 0;
        return {
          get state() {
            return sum;
          },
          apply: (command) => Uint8Array.of((sum += command[0] ?? 0)),
          snapshot() {
            if (failures.left-- > 0) throw new Error('out of luck');
            return [Uint8Array.of(sum & 0xff)];
          },
          restore([section = new Uint8Array()]) {
            sum = section[0] ?? 0;
          },
        };
      },
    });
  const add = (group: World<number, Uint8Array, Uint8Array>, leader: string, count: number, bytes = 1): void => {
    const proposals = Array.from({ length: count }, () => group.propose(leader, new Uint8Array(bytes).fill(1, 0, 1)));
    group.clock.until(
      () => proposals.every(({ outcome }) => outcome !== null) || group.member(leader).stopped !== null,
      'outcomes',
    );
  };

  test('reports SNAPSHOT_FAILED in the status, and the snapshot is retried later', () => {
    const failures = { left: 1 };
    const group = new World(failing(failures), ['a'], everyTen);
    add(group, group.elect(), 12);
    expect(group.member('a').status().snapshotError).toMatchObject({ code: 'SNAPSHOT_FAILED' });
    add(group, 'a', 12);
    group.clock.until(() => startOf(group, 'a') > 0, 'a compacted log');
    expect(group.member('a').status().snapshotError).toBeNull();
  });

  test('stops its member once the log exceeds maxLogBytes', () => {
    const group = new World(failing({ left: Number.POSITIVE_INFINITY }), ['a'], { ...everyTen, maxLogBytes: 10_000 });
    add(group, group.elect(), 20);
    expect(group.member('a').stopped).toBeNull();
    add(group, 'a', 20, 1000);
    expect(group.member('a').stopped).toMatchObject({ code: 'SNAPSHOT_FAILED' });
  });
});
