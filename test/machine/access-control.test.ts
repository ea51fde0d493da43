/** Machines that define `may`, and the replicated state of an access-controlled group. */
import { expect, test } from 'vitest';
import type { NodeId } from '../../src/core/types.ts';
import type { HostId, PersonId } from '../../src/ids.ts';
import { defineByteMachine } from '../../src/machine/define/define-byte-machine.ts';
import { encodeCommand, encodePayload, encodeUpgrade, type SessionId } from '../../src/machine/log/log-command.ts';
import type { MachineDefinition } from '../../src/machine/machine.ts';
import { defineMachine } from '../../src/machine/define/reducer.ts';
import { ReplicatedMachine } from '../../src/machine/replicated-machine.ts';
import { type Operation, encodeOperation } from '../../src/features/access-control/table/operations.ts';
import { AccessTable } from '../../src/features/access-control/table/access-table.ts';
import { callEntry } from './log.ts';

const counter = defineMachine({
  name: 'counter',
  initial: 0,
  may: (state, add: number, { role }) => role === 'owner' || state + add < 10,
  apply: (state, add: number, { author }) => ({ state: state + add, result: author.id }),
});

/** The same counter as a byte machine. */
const byteCounter = defineByteMachine<number>({
  name: 'counter',
  may: (state, [add = 0], { role }) => role === 'owner' || state + add < 10,
  create: () => {
    let sum = 0;
    return {
      get state() {
        return sum;
      },
      apply: ([add = 0], { author }) => {
        sum += add;
        return new TextEncoder().encode(author.id);
      },
      snapshot: () => [Uint8Array.of(sum)],
      restore: ([section]) => void ([sum = 0] = section ?? []),
    };
  },
});

class Counter<Command = number, Result = PersonId> extends ReplicatedMachine<number, Command, Result> {
  readonly #machine: MachineDefinition<number, Command, Result>;
  index = 0;

  constructor(machine = counter as unknown as MachineDefinition<number, Command, Result>) {
    super(machine, undefined, new AccessTable());
    this.#machine = machine;
  }

  begin(): void {
    const users = [
      { device: 'A' as HostId, role: 'owner' },
      { device: 'B' as HostId, role: 'editor' },
      { device: 'C' as HostId, role: 'reader' },
    ];
    this.does('', { kind: 'begin', users, invites: [] }, 'none');
  }

  /** Applies a payload from `device` as the first command of a new session. */
  #apply(device: string, payload: Uint8Array, proof: Parameters<Counter['apply']>[1]): unknown {
    const index = ++this.index;
    const session = `${device}.${index}@${index.toString(36)}` as SessionId;
    const entry = callEntry(payload, {
      index,
      sequence: 1,
      session,
      proposer: `${device}.1` as NodeId,
      versionLimit: 1,
    });
    const effect = this.apply(entry, proof);
    return effect?.kind === 'effect' ? { session, verdict: effect.verdict } : effect;
  }

  adds(device: string, add: Command): unknown {
    return this.#apply(device, encodeCommand(this.#machine, add), 'device');
  }

  does(device: string, operation: Operation, proof: Parameters<Counter['apply']>[1] = 'device'): unknown {
    const body = encodeOperation(operation);
    return this.#apply(device, encodePayload({ kind: 'access-control', version: 1, body }), proof);
  }

  upgrades(device: string): unknown {
    return this.#apply(device, encodeUpgrade({ version: 9 }), 'device');
  }
}

const applied = (result: unknown) => ({ verdict: { kind: 'applied', result } });
const forbidden = { verdict: { kind: 'rejected', isForbidden: true } };

test('P15 no command takes effect before access control is enabled, and afterwards each has an author', () => {
  const machine = new Counter();
  expect(machine.adds('A', 1)).toMatchObject({ verdict: { kind: 'forgotten' } });
  machine.begin();
  expect(machine.adds('A', 1)).toMatchObject(applied('A'));
  expect(machine.adds('B', 1)).toMatchObject(applied('B'));
  expect(machine.state).toBe(2);
});

test('P4 a reader cannot write regardless of `may`, and an editor is bound by `may` and cannot upgrade the group', () => {
  const machine = new Counter();
  machine.begin();
  expect(machine.adds('C', 1)).toMatchObject(forbidden);
  expect(machine.adds('B', 10)).toMatchObject(forbidden);
  // The forbidden upgrade has no effect, so members with older code keep running.
  expect(machine.upgrades('B')).toMatchObject(forbidden);
  expect(machine.state).toBe(0);
});

test('P4 a byte machine also has its commands checked by `may`, and receives the author', () => {
  const machine = new Counter(byteCounter);
  machine.begin();
  expect(machine.adds('B', Uint8Array.of(5))).toMatchObject(applied(new TextEncoder().encode('B')));
  expect(machine.adds('B', Uint8Array.of(5))).toMatchObject(forbidden);
  expect(machine.adds('C', Uint8Array.of(1))).toMatchObject(forbidden);
  expect(machine.adds('A', Uint8Array.of(5))).toMatchObject(applied(new TextEncoder().encode('A')));
  expect(machine.state).toBe(10);
});

test('a byte machine of a later version must declare in `mayFrom` which version introduced `may`', () => {
  const options = { name: 'counter', version: 3, may: 'editor', create: (): never => expect.fail() };
  for (const mayFrom of [undefined, 4]) {
    expect(() => defineByteMachine({ ...options, ...(mayFrom && { mayFrom }) })).toThrow('needs `mayFrom`');
  }
  const create = byteCounter.create.bind(byteCounter);
  const machine = defineByteMachine({ ...options, mayFrom: 2, create: create as never });
  expect([1, 2, 3].map((version) => machine.hasPeople?.(version))).toEqual([false, true, true]);
});

test('the outcome of a forbidden command survives a snapshot restore', () => {
  const machine = new Counter();
  machine.begin();
  const refused = machine.adds('C', 1) as { readonly session: SessionId };
  const other = new Counter();
  other.restore(machine.snapshot());
  expect(machine.policy.snapshot()).not.toBeNull();
  expect(other.policy.snapshot()).toEqual(machine.policy.snapshot());
  const outcome = other.outcomeOf(refused.session, 1);
  expect(outcome).toMatchObject(forbidden);
  expect(outcome?.verdict).toHaveProperty('reason', 'the role reader may not do this: ask an owner of the group');
});

test('a snapshot of an access-controlled group is refused by a machine without `may`', () => {
  const machine = new Counter();
  machine.begin();
  const without = defineMachine({
    name: 'counter',
    initial: 0,
    apply: (state, add: number) => ({ state, result: add }),
  });
  const other = new ReplicatedMachine(without);
  expect(() => other.restore(machine.snapshot())).toThrow(expect.objectContaining({ code: 'UPGRADE_REQUIRED' }));
});

test('a machine without `may` ignores signed commands and access-control operations, as older releases do', () => {
  const without = defineMachine({
    name: 'counter',
    initial: 0,
    apply: (state, add: number) => ({ state: state + add, result: add }),
  });
  const machine = new ReplicatedMachine(without);
  const body = encodeOperation({ kind: 'recover' });
  const signed = Uint8Array.of(3, ...new Uint8Array(96), ...encodeCommand(without, 1));
  for (const payload of [encodePayload({ kind: 'access-control', version: 1, body }), signed]) {
    expect(machine.apply(callEntry(payload, { index: 1, versionLimit: 1 }))).toBeNull();
  }
  expect(machine.apply(callEntry(encodeCommand(without, 1), { index: 1 }))).toMatchObject(applied(1));
});

test('a machine version must define `may` if its previous version does', () => {
  const apply = (state: number) => ({ state, result: null });
  const later = { name: 'counter', version: 2, initial: 0, previous: counter, apply };
  expect(() => defineMachine(later)).toThrow(expect.objectContaining({ code: 'INVALID_ARGUMENT' }));
  expect(() => defineMachine({ ...later, may: 5 as unknown as string })).toThrow('may must be a function, or a role');
  const machine = defineMachine({ ...later, may: 'owner' });
  expect([machine.hasPeople?.(1), machine.hasPeople?.(2)]).toEqual([true, true]);
});
