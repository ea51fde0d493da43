/** Tests the lecture plan: its durations and its links. */
import { readFileSync } from 'node:fs';
import { expect, test } from 'vitest';
import { lessons } from '../../demo/lessons/all.ts';
import { tasks } from '../../demo/tasks/all.ts';

const plan = readFileSync(new URL('../../demo/lecture/index.html', import.meta.url), 'utf8');
const all = (pattern: RegExp): string[] => [...plan.matchAll(pattern)].map(([, found = '']) => found);

test('each section of the lecture states its duration, and the total is 45 minutes', () => {
  const minutes = all(/<data value="(\d+)">\1 min<\/data>/g).map(Number);
  expect(minutes).toHaveLength(all(/<(section) id=/g).length);
  expect(minutes.reduce((sum, each) => sum + each)).toBe(45);
});

test('all lessons and tasks of the lecture exist', () => {
  const idsOf = (list: readonly { readonly id: string }[]): string[] => list.map(({ id }) => id);
  expect(all(/#lesson=([\w-]+)/g)).toHaveLength(9);
  expect(idsOf(lessons)).toEqual(expect.arrayContaining(all(/#lesson=([\w-]+)/g)));
  expect(all(/#task=([\w-]+)/g)).toHaveLength(2);
  expect(idsOf(tasks)).toEqual(expect.arrayContaining(all(/#task=([\w-]+)/g)));
});

test('the lecture opens with the first lesson, and teaches the election restriction before figure 8', () => {
  const taught = all(/#lesson=([\w-]+)/g);
  expect(taught[0]).toBe(lessons[0]?.id);
  expect(taught.slice(0, taught.indexOf('figure-8'))).toContain('up-to-date');
});
