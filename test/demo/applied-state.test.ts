/** Tests that the lab shows the real state of each member's state machine, which its log alone does not reveal. */
import { expect, test } from 'vitest';
import { disks, snapshots } from '../../demo/lessons/first-lessons.ts';
import { exactlyOnce } from '../../demo/lessons/further-lessons.ts';
import type { Lesson } from '../../demo/lessons/lesson.ts';
import { play } from './played-lesson.ts';

/** Returns the sorted states of the running members at the end of a step. */
function statesAfter(lesson: Lesson, step: number): readonly string[] {
  const members = [...(play(lesson).at(step)?.shown.members.values() ?? [])];
  return members.flatMap(({ condition, appliedState = '?' }) => (condition === 'running' ? [appliedState] : [])).sort();
}

test('a command that is in the log twice changes the state once', () => {
  expect(statesAfter(exactlyOnce, -1)).toEqual(['list: [1]', 'list: [1]']);
});

test('a member that installs a snapshot has the state of the entries that it never received', () => {
  expect(statesAfter(snapshots, -1)).toEqual(['x: 9', 'x: 9', 'x: 9']);
});

test('a restarted member has an empty state until it learns the commit index', () => {
  expect(statesAfter(disks, 1)).toEqual(['', 'x: 1', 'x: 1']);
  expect(statesAfter(disks, 2)).toEqual(['x: 1', 'x: 1', 'x: 1']);
});
