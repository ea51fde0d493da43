/** Tests counting the students who have solved the class's current task. */
import type { NodeId, Present } from 'flotilla';
import { expect, test } from 'vitest';
import { progressIn } from '../../demo/live/class-tasks.ts';
import type { ClassPresence } from '../../demo/live/class-presence.ts';

const present = (member: string, name: string, task?: ClassPresence['task']): Present<ClassPresence> => ({
  member: member as NodeId,
  isSelf: false,
  value: { name, namedAt: 0, member: null, sent: { first: 0, messages: [] }, cuts: [], isCutFrom: [], task },
  since: 0,
  updated: 0,
});

const playing = { id: 'slow', isDone: false };
const done = { id: 'slow', isDone: true };

test('progress counts only students who are working on the current task', () => {
  const all = [
    present('1', 'Ada'),
    present('2', 'Ben', playing),
    present('3', 'Cem', { id: 'two-gone', isDone: true }),
  ];
  expect(progressIn({ task: 'slow' }, all, 'slow')).toEqual({ done: 0, of: 1, names: [] });
});

test('students who finished and left are still counted, and duplicate names are numbered', () => {
  const all = [present('1', 'Ann', done), present('2', 'Ann', done), present('3', 'Ben', playing)];
  const table = { task: 'slow', 'slow: done': 4 };
  expect(progressIn(table, all, 'slow')).toEqual({ done: 4, of: 5, names: ['Ann', 'Ann 2'] });
});
