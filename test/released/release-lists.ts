/** A list that a released Flotilla has deployed, and the releases of a project that has then adopted it. */
import type { defineMachine } from '../../src/machine/define/reducer.ts';
import { type ListMachine, type ListOptions, plain, release } from '../machine/releases/lists.ts';

/** The reducer drops padding, so that large commands fill the log and not the state. */
const rulesOf = (label: string, options: ListOptions): ListOptions => ({
  apply: (items, item) => ({ state: [...items, `${label}:${item.trim()}`], result: label }),
  ...options,
});

export interface ListProject {
  /** The machine without a fingerprint, as a build of Flotilla defines it. */
  readonly deployedBy: (define: typeof defineMachine) => ListMachine;
  /** The first release, and a branch with the same number. */
  readonly first: ListMachine;
  readonly rival: ListMachine;
  /** The first release, as a build of Flotilla defines it. */
  readonly firstBy: (define: typeof defineMachine) => ListMachine;
  readonly merged: ListMachine;
}

export function listProject(options: ListOptions = {}): ListProject {
  const adopted = plain('0', rulesOf('0', options));
  const first = release('a', 1001, [adopted], rulesOf('a', options));
  const rival = release('b', 1001, [adopted], rulesOf('b', options));
  const merged = release('f', 1002, [rival, first], rulesOf('f', options));
  const deployed = adopted.definedBy as Parameters<typeof defineMachine<string[], string, string>>[0];
  const firstBy: ListProject['firstBy'] = (define) =>
    define({ ...(first.definedBy as typeof deployed), previous: define(deployed) });
  return { deployedBy: (define) => define(deployed), first, firstBy, rival, merged };
}
