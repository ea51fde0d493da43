import { describe, expect, expectTypeOf, test } from 'vitest';
import type { MachineDefinition } from '../../src/machine/machine.ts';
import { keyValue, lock, lockOf, queue } from '../../src/machines/index.ts';
import { World } from '../member/world.ts';

/** Proposes commands with a duration of 5 seconds, and returns the states shortly before and after its end. */
function aroundExpiry<State, Command, Result>(
  machine: MachineDefinition<State, Command, Result>,
  ...commands: NoInfer<Command>[]
): State[] {
  const world = new World(machine);
  const leader = world.elect();
  for (const command of commands) world.propose(leader, command);
  return [4900, 1000].map((ms) => {
    world.clock.pass(ms);
    return world.member(leader).state;
  });
}

describe.each([true, false])('in an idle group with autoExpire: %s', (autoExpire) => {
  test('a lock passes to its waiter only with the option', () => {
    const acquire = { op: 'acquire', name: 'door', ttlMs: 5000, wait: true } as const;
    const states = aroundExpiry(
      lock('lock', { autoExpire }),
      { ...acquire, owner: 'ann' },
      { ...acquire, owner: 'ben' },
    );
    expect(states.map((state) => lockOf(state, 'door')?.owner)).toEqual(['ann', autoExpire ? 'ben' : 'ann']);
  });

  test('a lease ends only with the option', () => {
    const states = aroundExpiry(keyValue('values', { autoExpire }), { op: 'grant', ttlMs: 5000 });
    expect(states.map(({ leases }) => leases.size)).toEqual([1, autoExpire ? 0 : 1]);
  });

  test('an item is requeued only with the option', () => {
    const states = aroundExpiry(queue('work', { autoExpire }), { op: 'push', body: 1 }, { op: 'take', leaseMs: 5000 });
    expect(states.map(({ waiting }) => waiting.size)).toEqual([0, autoExpire ? 1 : 0]);
  });
});

test('the factories ignore the index that `map` and `Array.from` pass', () => {
  const names = ['edit', 'publish'];
  for (const machines of [names.map(lock), names.map(queue), names.map(keyValue), Array.from(names, lock)]) {
    expect(machines).toMatchObject(names.map((name) => ({ name, hasDue: undefined })));
  }
  expectTypeOf(names.map(queue<string>)).toEqualTypeOf([queue<string>()]);
  expectTypeOf(names.map(keyValue)).toEqualTypeOf([keyValue<unknown>()]);
});

test.each([true, 'autoExpire', { autoExpire: 1 }, { autoexpire: true }])('the options %j are refused', (options) => {
  expect(() => lock('lock', options as never)).toThrow(expect.objectContaining({ code: 'INVALID_ARGUMENT' }));
});
