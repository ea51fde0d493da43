/**
 * The example of docs/internals/simulation.md: a machine with a planted bug, and the corrected one.
 *
 * @module-tag full
 */
import { describe, expect, it } from 'vitest';
import { defineMachine, type MachineDefinition } from 'flotilla';
import { simulate, type SimulateOptions } from 'flotilla/testing';

interface Raffle {
  readonly tickets: readonly string[];
  readonly winner: string | null;
}

/** A winner is drawn with every tenth ticket. */
function raffle(
  draw: (bound: number, random: { below(bound: number): number }) => number,
  pinned?: false,
): MachineDefinition<Raffle, string, number> {
  return defineMachine<Raffle, string, number>({
    name: 'raffle',
    ...(pinned === false && { pinned }),
    initial: { tickets: [], winner: null },
    apply({ tickets, winner }, name, { random }) {
      const sold = [...tickets, name];
      if (sold.length < 10) return { state: { tickets: sold, winner }, result: sold.length };
      return { state: { tickets: [], winner: sold[draw(10, random)] ?? null }, result: 10 };
    },
  });
}

const roll = (bound: number): number => Math.floor(Math.random() * bound);
const planted = raffle(roll, false);
const fixed = raffle((bound, random) => random.below(bound));

function options(
  machine: MachineDefinition<Raffle, string, number>,
  seed: number,
): SimulateOptions<Raffle, string, number> {
  const names = ['ada', 'barbara', 'grace', 'radia'];
  return {
    machine,
    seed,
    members: 3,
    chaosMs: 10_000,
    clients: { count: 3, command: (random) => names[random.below(4)] ?? '' },
  };
}

describe('simulate', () => {
  it('runs a reducer as in a sealed group, where `Math.random` is the same for every member', () => {
    expect(simulate(options(raffle(roll), 1)).violation).toBeNull();
  });

  it('finds a nondeterministic machine, and reports the events that led to the violation', () => {
    const { violation, story } = simulate(options(planted, 1));
    expect(violation?.invariant).toBe('S5');
    expect(violation?.message).toContain('reached a different state');
    expect(story.length).toBeLessThanOrEqual(50);
    expect(story.at(-1)).toContain('S5');
  });

  it('reports no violation for a deterministic machine, and the same report for the same seed', () => {
    for (const seed of [1, 2, 3]) {
      const report = simulate(options(fixed, seed));
      expect(report.violation).toBeNull();
      expect(report.story).toEqual([]);
      expect(report.acknowledged).toBeGreaterThan(10);
      expect(simulate(options(fixed, seed))).toEqual(report);
    }
  });

  it('checks a user-supplied invariant after every command', () => {
    const report = simulate({
      ...options(fixed, 4),
      invariant: ({ tickets }) => (tickets.length < 6 ? null : `${tickets.length} tickets are sold`),
    });
    expect(report.violation?.invariant).toBe('machine');
    expect(report.violation?.message).toContain('6 tickets are sold');
  });

  it('accepts a machine that rejects commands', () => {
    const machine = defineMachine({
      name: 'doorman',
      initial: 0,
      apply(inside: number, by: number) {
        if (inside + by < 0) throw new Error('nobody is inside');
        return { state: inside + by, result: inside + by };
      },
    });
    const command = (random: { below(bound: number): number }): number => random.below(2) * 2 - 1;
    const { violation, acknowledged } = simulate({
      machine,
      seed: 5,
      members: 3,
      chaosMs: 10_000,
      clients: { command },
    });
    expect(violation).toBeNull();
    expect(acknowledged).toBeGreaterThan(10);
  });

  it('with `shrink`, removes irrelevant faults from the report of a violation', { timeout: 60_000 }, () => {
    const machine = raffle((_bound, random) => random.below(10));
    const invariant = ({ winner }: Raffle): string | null => (winner === 'grace' ? 'grace must not win' : null);
    const asked = { ...options(machine, 8), invariant };
    const long = simulate(asked);
    const { story, violation } = simulate({ ...asked, shrink: true });
    expect(violation).toEqual(long.violation);
    expect(story.length).toBeLessThanOrEqual(50);
    expect(story.filter((line) => line.includes('fault '))).toEqual([]);
    expect(story.at(-1)).toContain('grace must not win');
  });

  it.each([
    ['seed', { seed: -1 }],
    ['seed', { seed: 0.5 }],
    ['members', { members: 0 }],
    ['chaosMs', { chaosMs: Number.NaN }],
    ['clients.count', { clients: { count: 0, command: () => 'ada' } }],
  ])('refuses an invalid %s', (name, wrong) => {
    expect(() => simulate({ ...options(fixed, 1), ...wrong })).toThrow(`${name} must be a whole number`);
  });
});
