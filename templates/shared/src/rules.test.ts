import { checkMachine } from 'flotilla/machines';
import { checkMachineHistory, openCluster, runChaos } from 'flotilla/testing';
import { expect, test, vi } from 'vitest';
import { options } from './group.ts';
import { apply, type Command, freeSeats, initial, machine, maxSeats } from './rules.ts';

const join = (id: string, seats: number): Command => ({ op: 'join', id, name: `Guest ${id}`, seats });
const remove = (id: string): Command => ({ op: 'remove', id });
const run = (...commands: Command[]) => commands.reduce((state, command) => apply(state, command).state, initial);

test('refuses a guest until enough seats are free', () => {
  expect(() => run(join('a', maxSeats), join('b', 1))).toThrow('not enough free seats');
  expect(run(join('a', maxSeats), remove('a'), join('b', 1)).guests).toMatchObject([{ id: 'b' }]);
});

test('refuses a duplicate, and a change to a missing guest', () => {
  expect(() => run(join('a', 1), join('a', 1))).toThrow('already signed up');
  expect(() => run(remove('a'))).toThrow('not on the list');
});

test('the reducer is deterministic', () => {
  const warn = vi.spyOn(console, 'warn'); // names a dependence on the browser, or on a variable outside the state
  expect(checkMachine(machine, [join('a', 1), join('b', 2), remove('a')]).divergences).toEqual([]);
  expect(warn).not.toHaveBeenCalledWith(expect.stringContaining('not deterministic'));
});

test('no seat is taken twice during random faults', { timeout: 60_000 }, async () => {
  const seed = Number(process.env.SEED ?? 1); // another seed tries other faults
  const group = await openCluster({ machine, seed, hosted: 'server' in options });
  const { history } = await runChaos(group, {
    machine,
    seed,
    durationMs: 10_000, // of virtual time
    command({ state, random, id }) {
      const guest = state.guests[random.below(maxSeats)];
      return guest ? remove(guest.id) : join(String(id), 1 + random.below(3));
    },
    invariant: (state) => freeSeats(state) >= 0,
  });
  const { verdict, explanation } = checkMachineHistory(history);
  expect(verdict, explanation).toBe('linearizable');
});
