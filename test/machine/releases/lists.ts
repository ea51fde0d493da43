/** Releases of a list, whose state shows which release has applied each item, and which migrations have run. */
import { z } from 'zod';
import { defineMachine, type MachineOptions, type ReducerMachine } from '../../../src/machine/define/reducer.ts';

export type ListMachine = ReducerMachine<string[], string, string>;
export type ListOptions = Partial<Omit<MachineOptions<string[], string, string>, 'may'>> & { readonly may?: 'editor' };

/** @param label hexadecimal digits */
export const fingerprintOf = (label: string): string => label.padEnd(10, '0');

/** Defines the list without a fingerprint. */
export function plain(label: string, options: ListOptions = {}): ListMachine {
  return defineMachine({
    name: 'list',
    initial: [label],
    command: z.string(),
    apply: (items, item) => ({ state: [...items, `${label}:${item}`], result: `${label}:${item}` }),
    ...(options as object as Partial<MachineOptions<string[], string, string>>),
  });
}

export function release(
  label: string,
  version: number,
  parents: readonly ListMachine[] = [],
  options: ListOptions = {},
): ListMachine {
  const [first, ...merges] = parents.map((previous) => ({
    previous,
    migrate: (items: unknown) => [...(items as string[]), `${previous.initial.join()}>${label}`],
  }));
  return plain(label, { version, fingerprint: fingerprintOf(label), ...first, merges, ...options });
}

/** A root, two branches with the same number, and the release that joins them. */
export function fork(options: ListOptions = {}): Record<'root' | 'a' | 'b' | 'merged', ListMachine> {
  const root = release('1', 1001, [], options);
  const a = release('a', 1002, [root], options);
  const b = release('b', 1002, [root], options);
  return { root, a, b, merged: release('f', 1003, [a, b], options) };
}
