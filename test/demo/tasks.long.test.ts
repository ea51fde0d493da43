/**
 * Runs every scripted solution and near miss of each task.
 *
 * @module-tag full
 */
import { describe, expect, it } from 'vitest';
import { tasks } from '../../demo/tasks/all.ts';
import { Student, ways } from './task-ways.ts';

describe.each(tasks.map((task) => [task.id, task] as const))('the task %s', (id, task) => {
  const { right = {}, wrong = {} } = ways[id] ?? {};

  it.each(Object.entries(right))('is solved when %s', (_, way) => {
    const student = new Student(task);
    way(student);
    expect(student.isDone, student.described).toBe(true);
  });

  it.each(Object.entries(wrong))('is not solved when %s', (_, way) => {
    const student = new Student(task);
    way(student);
    expect(student.isDone, student.described).toBe(false);
  });

  it('is not solved by its initial scenario or by waiting', () => {
    const student = new Student(task);
    const [member] = student.picture.members.keys();
    student.wait(1000);
    // A read counts as the student's first action, but does not affect the cluster.
    if (member !== undefined) student.act({ kind: 'read', member, key: 'x' });
    student.wait(20_000);
    expect(student.isDone, student.described).toBe(false);
  });

  it('is no longer solved after rewinding and taking a different action', () => {
    const student = new Student(task);
    Object.values(right)[0]?.(student);
    student.returnTo(task.from - 1);
    const [member] = student.picture.members.keys();
    if (member !== undefined) student.act({ kind: 'read', member, key: 'x' });
    student.wait(5000);
    expect(student.isDone, student.described).toBe(false);
  });
});
