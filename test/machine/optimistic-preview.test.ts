/** Optimistic previews, which apply commands to a copy of the state, across machine versions. */
import { describe, expect, test } from 'vitest';
import { defineMachine } from '../../src/machine/define/reducer.ts';
import { encodeUpgrade } from '../../src/machine/log/log-command.ts';
import { ReplicatedMachine } from '../../src/machine/replicated-machine.ts';
import { alice, callEntry, commandEntry } from './log.ts';

const first = defineMachine({
  name: 'score',
  initial: 0,
  apply: (state, { add }: { add: number }, { random }) => ({ state: state + add, result: random.below(1000) }),
});

const second = defineMachine({
  name: 'score',
  version: 2,
  initial: { points: 0 },
  apply: ({ points }, { add }: { add: number }) => ({ state: { points: points + 2 * add }, result: 0 }),
  migrate: (state) => ({ points: state }),
  revertCommand: (command) => (command.add > 0 ? command : undefined),
  previous: first,
});

const place = { index: 9, term: 1, time: 0, wallTime: 0, proposer: alice };

describe('an optimistic preview', () => {
  test('applies commands with the version that the group runs, and exposes the state migrated to the local version', () => {
    const machine = new ReplicatedMachine(second);
    machine.apply(commandEntry(first, { add: 1 }, { index: 1 }));
    expect(machine.state).toEqual({ points: 1 });
    const preview = machine.preview();
    // No command was previewed yet, so the state is the same object.
    expect(preview.state).toBe(machine.state);
    preview.apply(machine.commands.encodeProposal({ add: 5 }), place);
    expect(preview.state).toEqual({ points: 6 });
    preview.apply(encodeUpgrade(second), place);
    expect(preview.state).toEqual({ points: 6 });
    // A command that cannot be reverted only takes effect after an upgrade.
    expect(preview.apply(machine.commands.encodeProposal({ add: -1 }), place).isCertain).toBe(false);
    expect(preview.state).toEqual({ points: 4 });
    expect(machine.state).toEqual({ points: 1 });

    machine.apply(callEntry(encodeUpgrade(second), { index: 2 }));
    const later = machine.preview();
    later.apply(machine.commands.encodeProposal({ add: 5 }), place);
    expect(later.state).toEqual({ points: 11 });
  });

  test('of an empty group uses the machine version of the first previewed command', () => {
    const machine = new ReplicatedMachine(second);
    const older = machine.preview();
    older.apply(new ReplicatedMachine(first).commands.encodeProposal({ add: 5 }), place);
    expect(older.state).toEqual({ points: 5 });
    const newer = machine.preview();
    newer.apply(machine.commands.encodeProposal({ add: 5 }), place);
    expect(newer.state).toEqual({ points: 10 });
    expect([machine.version, machine.state]).toEqual([null, { points: 0 }]);
  });

  test('leaves the replicated state, its time and its sessions unchanged', () => {
    const times = defineMachine({
      name: 'times',
      initial: [] as readonly number[],
      apply: (state, _command: null, { time }) => ({ state: [...state, time], result: undefined }),
    });
    const machine = new ReplicatedMachine(times);
    machine.apply(commandEntry(times, null, { index: 1, wallTime: 1000 }));
    const before = [...machine.snapshot()].map(String);
    const preview = machine.preview();
    for (const time of [5000, 20]) preview.apply(machine.commands.encodeProposal(null), { ...place, time });
    expect(preview.state).toEqual([1000, 5000, 5000]);
    expect([...machine.snapshot()].map(String)).toEqual(before);
    machine.apply(commandEntry(times, null, { index: 2, elapsedMs: 200 }));
    expect(machine.state).toEqual([1000, 1200]);
  });
});

test('a preview applies a reducer that copies its context into the state, as the log does', () => {
  const copying = defineMachine({
    name: 'copying',
    initial: {},
    apply: (_, __: null, context) => ({ state: { ...context }, result: null }),
  });
  const machine = new ReplicatedMachine(copying);
  const preview = machine.preview();
  expect(preview.apply(machine.commands.encodeProposal(null), place).outcome?.kind).toBe('applied');
  machine.apply(commandEntry(copying, null, { index: 1 }));
  expect(Object.keys(preview.state)).toEqual(Object.keys(machine.state));
});
