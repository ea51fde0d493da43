/** Runs one solution and one near miss of each task. `tasks.long.test.ts` runs all of them. */
import { expect, it, test } from 'vitest';
import { tasks } from '../../demo/tasks/all.ts';
import type { Control } from '../../demo/view/offered-controls.ts';
import { Student, ways } from './task-ways.ts';

test('every task has scripted attempts', () => {
  expect(Object.keys(ways)).toEqual(tasks.map(({ id }) => id));
});

it.each(tasks.map((task) => [task.id, task] as const))(
  'the task %s accepts a correct solution and rejects a near miss',
  (id, task) => {
    for (const isRight of [true, false]) {
      const [[name, way] = []] = Object.entries(ways[id]?.[isRight ? 'right' : 'wrong'] ?? {});
      const student = new Student(task);
      way?.(student);
      expect(student.isDone, `${name}: ${student.described}`).toBe(isRight);
    }
  },
);

/** The controls with which a student can take each kind of action. */
const controlsFor: Readonly<Record<string, readonly Control[]>> = {
  write: ['write'],
  crash: ['crash'],
  start: ['crash'],
  'time-out': ['time-out'],
  part: ['isolate', 'partition'],
  heal: ['isolate', 'links'],
  'heal-all': ['isolate', 'partition'],
  slow: ['links'],
};

it.each(tasks.map((task) => [task.id, task] as const))('the task %s offers the controls of a solution', (id, task) => {
  const student = new Student(task);
  Object.values(ways[id]?.right ?? {})[0]?.(student);
  const missing = student.actions.filter(({ kind }) => !controlsFor[kind]?.some((one) => task.controls?.includes(one)));
  expect(student.isDone).toBe(true);
  expect(missing).toEqual([]);
});
