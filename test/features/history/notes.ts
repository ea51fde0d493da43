/** The machines and helpers of the tests of the version history. */
import { expect, onTestFinished } from 'vitest';
import { defineMachine, type GroupHistory, type ReducerMachine } from '../../../src/index.ts';
import { openCluster, type VirtualCluster, type VirtualClusterOptions } from '../../../toolkit/testing/index.ts';

/** A string is appended, and a list replaces the notes. */
export type Edit = string | string[];
export type Notes = ReducerMachine<string[], Edit, null>;
type Cluster = VirtualCluster<string[], Edit, null>;
export type Page = Cluster['members'][number];

export const dayMs: number = 24 * 60 * 60 * 1000;

export const rules = {
  name: 'notes',
  initial: [] as string[],
  apply: (state: string[], edit: Edit): { state: string[]; result: null } => ({
    state: Array.isArray(edit) ? edit : [...state, edit],
    result: null,
  }),
};
export const notes: Notes = defineMachine(rules);

export async function openNotes(
  options: Partial<VirtualClusterOptions<string[], Edit, null>> = {},
): Promise<{ cluster: Cluster; a: Page; b: Page }> {
  const cluster = await openCluster({ machine: notes, members: 1, history: true, ...options });
  onTestFinished(() => cluster.close());
  const [a = expect.fail(), b = a] = cluster.members;
  return { cluster, a, b };
}

/** Reads all kept states, oldest first. */
export async function statesOf(
  { history }: { readonly history: GroupHistory<unknown> },
  call: 'read' | 'readRaw' = 'read',
): Promise<unknown[]> {
  const entries = await history.list();
  return (await Promise.all(entries.map((entry) => history[call](entry)))).reverse();
}

/** Commits each edit, and keeps its state. */
export async function keep(page: Page, ...edits: Edit[]): Promise<void> {
  for (const edit of edits) {
    await page.propose(edit);
    await page.group.history.list();
  }
}
