/** A game whose state depends on the last digit of every function that engines may round as they like. */
import { defineMachine, type Group, type ReducerMachine } from '../../src/index.ts';
import { portableMath } from '../../src/machine/environment/portable-math.ts';

interface Point {
  readonly x: number;
  readonly y: number;
}

export interface Ship extends Point {
  /** The heading and the distance of each move, and what every function returns for them. */
  readonly log: readonly string[];
}

export type Game = Group<Ship, Point, null>;

const functions = Math as unknown as Record<string, (...operands: number[]) => number>;

/** Sails halfway to the target. */
export function sail(ship: Ship, target: Point): Ship {
  const heading = Math.atan2(target.y - ship.y, target.x - ship.x);
  const distance = Math.hypot(target.x - ship.x, target.y - ship.y) / 2;
  const results = Object.keys(portableMath).flatMap((name) => [
    functions[name]?.(heading / 4, distance),
    functions[name]?.(distance, heading),
  ]);
  const log = [...ship.log, [heading, distance, ...results].join()];
  return { x: ship.x + distance * Math.cos(heading), y: ship.y + distance * Math.sin(heading), log };
}

export const ships: ReducerMachine<Ship, Point, null> = defineMachine({
  name: 'ships',
  initial: { x: 0, y: 0, log: [] },
  apply: (ship, target: Point) => ({ state: sail(ship, target), result: null }),
});

export const targets: readonly Point[] = Array.from({ length: 60 }, (_, i) => ({ x: (i * 7) % 23, y: (i * 5) % 17 }));
