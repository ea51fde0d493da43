/**
 * The current task of a class. The task and its completion count are replicated state, so they outlive any page and
 * late joiners see them. The list of students who are working on it is presence, which ends with each page.
 */
import type { Present } from 'flotilla';
import { uniqueNames, type ClassPresence, type DemoGroup, shortId } from './class-presence.ts';
import type { Table } from './machine.ts';

const taskKey = 'task';
const countKey = (task: string): string => `${task}: done`;
const byMe = (group: DemoGroup): string => ` by ${shortId(group.memberId)}`;

/** Sets a task for all; null ends it. */
export async function setTask(group: DemoGroup, task: string | null): Promise<void> {
  if (task !== null) await group.propose({ op: 'set', key: taskKey, value: task + byMe(group) });
  else if (taskIn(group.getSnapshot()) !== null) await group.propose({ op: 'delete', key: taskKey });
}

/** The id of the task that is set. */
export function taskIn(table: Table): string | null {
  const task = table[taskKey];
  return task === undefined ? null : String(task).replace(/ by .*/, '');
}

/** Whether this member has set the task. Its page counts, and all others do the task. */
export const isOwnTask = (table: Table, group: DemoGroup): boolean => String(table[taskKey]).endsWith(byMe(group));

/** How many have done a task. */
export const countOf = (table: Table, task: string): number => Number(table[countKey(task)] ?? 0);

/** Each page counts itself once. The command is sent again until it is done, and has an effect once. */
export function countDone(group: DemoGroup, task: string): void {
  group.propose({ op: 'add', key: countKey(task), amount: 1 }).catch(() => undefined);
}

export interface ClassProgress {
  readonly done: number;
  /** Those who have done it, also if they have left, and those who are at it. */
  readonly of: number;
  /** Who of them is here. */
  readonly names: readonly string[];
}

export function progressIn(table: Table, present: readonly Present<ClassPresence>[], task: string): ClassProgress {
  const called = uniqueNames(present.map(({ member, value: { name, namedAt } }) => ({ member, name, namedAt })));
  const players = present.filter(({ value }) => value.task?.id === task);
  const names = players.flatMap(({ member, value }) => (value.task?.isDone === true ? (called.get(member) ?? []) : []));
  // A name may come before the count.
  const done = Math.max(names.length, countOf(table, task));
  return { done, of: done + players.length - names.length, names };
}
