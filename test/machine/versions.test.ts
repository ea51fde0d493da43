/** Upgrading a group from one machine version to the next, with members that run older or newer code. */
import { describe, expect, test } from 'vitest';
import type { Entry } from '../../src/core/types.ts';
import { encodePayload, encodeUpgrade } from '../../src/machine/log/log-command.ts';
import type { MachineDefinition } from '../../src/machine/machine.ts';
import { decodePlain } from '../../src/machine/data/plain-data.ts';
import { defineMachine } from '../../src/machine/define/reducer.ts';
import { ReplicatedMachine } from '../../src/machine/replicated-machine.ts';
import { callEntry, commandEntry } from './log.ts';

/** The state of version 1 is a number. */
const first = defineMachine({
  name: 'score',
  initial: 0,
  apply: (state, { add }: { add: number }) => ({ state: state + add, result: state + add }),
});

interface Score {
  readonly points: number;
  readonly moved: string;
}

/** The state of version 2 is an object, and each addition counts double. */
const begun: Score = { points: 0, moved: 'begun here' };

const second = defineMachine({
  name: 'score',
  version: 2,
  initial: begun,
  apply: (state, command: { add: number } | { reset: true }) => {
    const points = 'reset' in command ? 0 : state.points + 2 * command.add;
    return { state: { ...state, points }, result: points };
  },
  migrate: (state, from) => ({ points: state, moved: `from ${from}` }),
  previous: first,
});

/** Version 3 has the same state shape as version 2. */
const third = defineMachine({
  name: 'score',
  version: 3,
  initial: second.initial,
  apply: (state: Score, command: { add: number }, { version }) => {
    const points = state.points + (version < 3 ? 2 : 3) * command.add;
    return { state: { ...state, points }, result: points };
  },
});

const add = (index: number, machine: MachineDefinition<unknown, unknown, unknown> = first): Entry =>
  commandEntry(machine, { add: 1 }, { index });
const move = (index: number, machine: { version: number }): Entry => callEntry(encodeUpgrade(machine), { index });
const upgradeRequired = (version: number): object => ({
  kind: 'cannot-apply',
  error: expect.objectContaining({
    code: 'UPGRADE_REQUIRED',
    message: expect.stringContaining(`runs version ${version} `) as string,
  }) as unknown,
});
const restored = <State, Command, Result>(
  definition: MachineDefinition<State, Command, Result>,
  from: { snapshot(): Iterable<Uint8Array> },
): ReplicatedMachine<State, Command, Result> => {
  const machine = new ReplicatedMachine(definition);
  machine.restore([...from.snapshot()]);
  return machine;
};
const bytes = (machine: { snapshot(): Iterable<Uint8Array> }): string[] =>
  [...machine.snapshot()].map((section) => Buffer.from(section).toString('hex'));

describe('a group', () => {
  test('starts at the newest machine version that a majority of its voters supports, not that of the first command', () => {
    for (const machine of [first, second]) {
      const replica = new ReplicatedMachine(second);
      replica.apply(commandEntry(machine, { add: 1 }, { index: 1, versionLimit: 1 }));
      expect([replica.version, replica.state.points]).toEqual([1, machine === first ? 1 : 0]);
    }
    const old = new ReplicatedMachine(first);
    expect(old.apply(commandEntry(first, { add: 1 }, { index: 1, versionLimit: 2 }))).toEqual(upgradeRequired(2));
  });

  test('rejects an upgrade on every member if a majority of its voters lacks that version', () => {
    const old = new ReplicatedMachine(first);
    const newer = new ReplicatedMachine(second);
    const tooEarly = {
      kind: 'rejected',
      reason: expect.stringMatching(/version 2 until a majority of the voters/) as string,
    };
    for (const machine of [old, newer]) {
      machine.apply(add(1));
      const effect = machine.apply(callEntry(encodeUpgrade(second), { index: 2, versionLimit: 1 }));
      expect(effect).toMatchObject({ verdict: tooEarly });
      expect(machine.version).toBe(1);
    }
    expect(bytes(newer)).toEqual(bytes(old));
    newer.apply(move(3, second));
    // A later drop of the version limit, as when a voter leaves, does not undo the upgrade.
    const again = newer.apply(callEntry(encodeUpgrade(second), { index: 4, versionLimit: 1 }));
    expect([again, newer.version]).toMatchObject([{ verdict: { kind: 'applied' } }, 2]);
  });

  test('runs the version of the first command if a majority has it', () => {
    const one = new ReplicatedMachine(first);
    const two = new ReplicatedMachine(second);
    expect([one.version, two.version]).toEqual([null, null]);
    for (const machine of [one, two]) machine.apply(add(1));
    expect([one.version, two.version]).toEqual([1, 1]);
    expect(bytes(two)).toEqual(bytes(one));

    const newer = new ReplicatedMachine(second);
    newer.apply(add(1, second));
    expect([newer.version, newer.state]).toEqual([2, { points: 2, moved: 'begun here' }]);
    expect(new ReplicatedMachine(first).apply(add(1, second))).toEqual(upgradeRequired(2));
  });

  test('applies commands with its active machine version, even on members with newer code', () => {
    const old = new ReplicatedMachine(first);
    const newer = new ReplicatedMachine(second);
    for (const index of [1, 2, 3]) expect(newer.apply(add(index))).toEqual(old.apply(add(index)));
    expect(bytes(newer)).toEqual(bytes(old));
    // Each application sees the state in the shape of its own code version.
    expect(old.state).toBe(3);
    expect(newer.state).toEqual({ points: 3, moved: 'from 1' });
    expect(newer.state).toBe(newer.state);
  });

  test('upgrades at the upgrade entry: newer code continues, and older code halts exactly there', () => {
    const old = new ReplicatedMachine(first);
    const newer = new ReplicatedMachine(second);
    for (const machine of [old, newer]) machine.apply(add(1));
    expect(newer.apply(move(2, second))).toMatchObject({ verdict: { kind: 'applied' } });
    expect(newer.apply(add(3, second))).toMatchObject({ verdict: { kind: 'applied', result: 3 } });
    expect(newer.state).toEqual({ points: 3, moved: 'from 1' });

    const before = bytes(old);
    expect(old.apply(move(2, second))).toEqual(upgradeRequired(2));
    expect(bytes(old)).toEqual(before);

    // The same member after a reload with newer code.
    const reloaded = restored(second, old);
    reloaded.apply(move(2, second));
    reloaded.apply(add(3, second));
    expect(bytes(reloaded)).toEqual(bytes(newer));
  });

  test('accepts commands of the old version after an upgrade, and ignores repeated upgrades', () => {
    const machine = new ReplicatedMachine(second);
    machine.apply(add(1));
    machine.apply(move(2, second));
    expect(machine.apply(add(3, first))).toMatchObject({ verdict: { result: 3 } });
    expect(machine.apply(move(4, second))).toMatchObject({ verdict: { kind: 'applied' } });
    expect(machine.apply(callEntry(encodeUpgrade(first), { index: 5 }))).toMatchObject({
      verdict: { kind: 'applied' },
    });
    expect([machine.version, machine.state]).toEqual([2, { points: 3, moved: 'from 1' }]);
  });

  test('rejects a command of a newer version than it runs, identically on every member', () => {
    const old = new ReplicatedMachine(first);
    const newer = new ReplicatedMachine(second);
    for (const machine of [old, newer]) {
      machine.apply(add(1));
      const effect = machine.apply(add(2, second));
      expect(effect).toMatchObject({
        verdict: { kind: 'rejected', reason: expect.stringMatching(/for machine version 2.*runs 1/) as string },
      });
    }
    expect(bytes(newer)).toEqual(bytes(old));
  });

  test('keeps its version if the state cannot be migrated', () => {
    const broken = defineMachine({
      name: 'score',
      version: 2,
      initial: { points: 0 },
      apply: (state, _: { add: number }) => ({ state, result: 0 }),
      migrate: () => {
        throw new Error('no');
      },
      previous: first,
    });
    const machine = new ReplicatedMachine(broken);
    machine.apply(add(1));
    expect(machine.apply(move(2, broken))).toMatchObject({ verdict: { kind: 'rejected', reason: 'Error: no' } });
    expect([machine.version, machine.state]).toEqual([1, { points: 0 }]);
    expect(machine.apply(add(3))).toMatchObject({ verdict: { result: 2 } });
  });
});

describe('a snapshot', () => {
  test('of a newer version is refused', () => {
    const newer = new ReplicatedMachine(second);
    newer.apply(add(1));
    newer.apply(move(2, second));
    const old = new ReplicatedMachine(first);
    old.apply(add(1));
    expect(() => old.restore([...newer.snapshot()])).toThrow(expect.objectContaining({ code: 'UPGRADE_REQUIRED' }));
    expect([old.state, old.version]).toEqual([1, 1]);
  });

  test('taken by newer code before the upgrade can be restored by older code', () => {
    const newer = new ReplicatedMachine(second);
    newer.apply(add(1));
    const old = restored(first, newer);
    expect([old.state, old.version]).toEqual([1, 1]);
  });

  test('of an empty group contains no version', () => {
    const machine = restored(second, new ReplicatedMachine(second));
    expect(machine.version).toBeNull();
    machine.apply(add(1));
    expect([machine.version, machine.state]).toEqual([1, { points: 1, moved: 'from 1' }]);
  });

  test('of a version that the code no longer includes is migrated on restore, and never migrated twice', () => {
    const alone = defineMachine({
      name: 'score',
      version: 2,
      initial: second.initial,
      // Behaves like version 1 until the upgrade, but on the state shape of version 2.
      apply: (state, command: { add: number }, { version }) => {
        const points = state.points + (version < 2 ? 1 : 2) * command.add;
        return { state: { ...state, points }, result: points };
      },
      migrate: (state, from): Score => ({ points: state as number, moved: `from ${from}` }),
    });
    const old = new ReplicatedMachine(first);
    old.apply(add(1));
    const machine = restored(alone, old);
    expect(machine.state).toEqual({ points: 1, moved: 'from 1' });
    expect(machine.apply(add(2))).toMatchObject({ verdict: { result: 2 } });
    // Older code cannot read the migrated state, and newer code does not migrate it again.
    expect(() => restored(first, machine)).toThrow(expect.objectContaining({ code: 'UPGRADE_REQUIRED' }));
    const again = restored(second, machine);
    again.apply(move(3, second));
    again.apply(add(4, second));
    expect(again.state).toEqual({ points: 4, moved: 'from 1' });
  });
});

describe('a proposal', () => {
  const versionOf = (call: Uint8Array): number => ((call[1] ?? 0) << 8) | (call[2] ?? 0);

  test('keeps the version of the code that wrote it, whichever version the group runs', () => {
    const machine = new ReplicatedMachine(second);
    expect(versionOf(machine.commands.encodeProposal({ add: 1 }))).toBe(2);
    machine.apply(add(1));
    expect(versionOf(machine.commands.encodeProposal({ add: 1 }))).toBe(2);
    machine.apply(move(2, second));
    expect(versionOf(machine.commands.encodeProposal({ reset: true }))).toBe(2);
  });

  test('is refused while the group runs a version that the code does not contain', () => {
    const machine = new ReplicatedMachine(third);
    machine.apply(commandEntry(second, { add: 1 }, { index: 1 }));
    expect(() => machine.commands.encodeProposal({ add: 1 })).toThrow(
      expect.objectContaining({ code: 'VERSION_NOT_IN_FORCE' }),
    );
    expect(machine.state.points).toBe(2);
    machine.apply(move(2, third));
    machine.apply(callEntry(machine.commands.encodeProposal({ add: 1 }), { index: 3 }));
    expect(machine.state.points).toBe(5);
  });

  test('of an older version is decoded by `commandOf`, which returns null for entries that are not commands', () => {
    const machine = new ReplicatedMachine(second);
    expect(machine.commands.commandOf(add(1))).toEqual({ add: 1 });
    expect(machine.commands.commandOf(move(1, second))).toBeNull();
    expect(machine.commands.commandOf({ index: 1, term: 1, kind: 'empty', data: new Uint8Array() })).toBeNull();
    const noCall = callEntry(Uint8Array.of(9, 9, 9), { index: 1 });
    expect([machine.commands.commandOf(noCall), machine.apply(noCall)]).toEqual([null, null]);
  });

  test('that is damaged has no effect', () => {
    const whole = encodePayload({ kind: 'upgrade', version: 3 });
    const machine = new ReplicatedMachine(first);
    for (const damaged of [whole.subarray(0, 2), Uint8Array.of(...whole, 0), Uint8Array.of(1, 0, 0, 1)]) {
      expect(machine.apply(callEntry(damaged, { index: 1 }))).toBeNull();
    }
  });
});

describe('a chain of versions', () => {
  test('is migrated step by step', () => {
    const steps: string[] = [];
    const later = defineMachine({
      name: 'score',
      version: 5,
      initial: '',
      apply: (state, _: { add: number }) => ({ state, result: 0 }),
      migrate: (state, from) => {
        steps.push(`${JSON.stringify(state)} from ${from}`);
        return 'five';
      },
      previous: second,
    });
    const machine = new ReplicatedMachine(later);
    machine.apply(add(1));
    machine.apply(move(2, later));
    expect(machine.state).toBe('five');
    expect(steps.at(-1)).toBe('{"points":1,"moved":"from 1"} from 2');
    const [, , state] = [...machine.snapshot()];
    expect(decodePlain(state ?? new Uint8Array())).toEqual([0, 'five']);
  });

  test('is refused for versions that do not increase, differing names, or an invalid version, name or initial state', () => {
    const apply = (state: number, _: unknown): { state: number; result: undefined } => ({ state, result: undefined });
    const invalid = expect.objectContaining({ code: 'INVALID_ARGUMENT' }) as Error;
    expect(() => defineMachine({ name: 'score', initial: 0, apply, previous: first })).toThrow(invalid);
    expect(() => defineMachine({ name: 'other', version: 2, initial: 0, apply, previous: first })).toThrow(invalid);
    for (const version of [0, -1, 1.5, 65_536, NaN]) {
      expect(() => defineMachine({ name: 'score', version, initial: 0, apply })).toThrow(invalid);
    }
    for (const name of ['', 'x'.repeat(129)]) expect(() => defineMachine({ name, initial: 0, apply })).toThrow(invalid);
    expect(() =>
      defineMachine({ name: 'score', initial: new Map(), apply: (state) => ({ state, result: 0 }) }),
    ).toThrow(invalid);
  });
});
