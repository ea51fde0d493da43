/** Runs one solution and one near miss of each task. `tasks.long.test.ts` runs all of them. */
import { expect, it, test } from 'vitest';
import { tasks } from '../../demo/tasks/all.ts';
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
