/** Each lesson is played, and each sentence in it compared with what happens. */
import { expect, it } from 'vitest';
import { course, lessons } from '../../demo/lessons/all.ts';
import { splitVote } from '../../demo/lessons/first-lessons.ts';
import { exactlyOnce, sleepingTabs } from '../../demo/lessons/further-lessons.ts';
import { figure8 } from '../../demo/lessons/paper-figures.ts';
import { faultsOf } from './lesson-claims.ts';

it.each(lessons.map((lesson) => [lesson.id, lesson] as const))(
  'the statements in the lesson %s match its simulated run',
  (_, lesson) => {
    expect(faultsOf(lesson)).toEqual([]);
  },
);

it.each([
  [splitVote, 3, 'Three timers expire at the same moment.', 'not so: Three timers expire'],
  [splitVote, 3, 'The member that waits longest stands for election.', 'no check reads: '],
  [exactlyOnce, 3, 'The leader is isolated.', 'not so: leader is isolated'],
  [sleepingTabs, 3, 'It resumes after ten seconds.', 'not so: It resumes after ten seconds'],
  // True at the end of the step, but not in the picture beside the text.
  [figure8, 3, 'Three of five members now have entry 2.', 'not so: Three of five members now have entry 2'],
  [figure8, 1, 'S1 is leader in term 2.', 'not so: S1 is leader in term 2'],
  [figure8, 2, '▲ marks matchIndex.', 'not so: ▲ marks matchIndex'],
])('the lesson checker reports a false or uncheckable statement', (lesson, place, say, fault) => {
  const steps = lesson.steps.map((step, i) => (i === place - 1 ? { ...step, say } : step));
  expect(faultsOf({ ...lesson, steps })).toContainEqual(expect.stringContaining(`${place}. ${fault}`));
});

it('the course follows the sections of the paper, and names the rules that the checker reports', () => {
  const sections = course.map(({ source }) => /^Raft paper, section ([\d.]+)$/.exec(source)?.[1] ?? '');
  expect(sections).not.toContain('');
  expect(sections).toEqual(sections.toSorted());
  for (const name of ['consistency check', 'Log Matching', 'Leader Completeness'])
    expect(JSON.stringify(course)).toContain(name);
});

it('no answer position is correct for more than half of the quiz questions', () => {
  const places = lessons.flatMap(({ steps }) => steps.flatMap(({ ask }) => ask?.right ?? []));
  for (const place of new Set(places)) {
    expect(places.filter((other) => other === place).length).toBeLessThanOrEqual(places.length / 2);
  }
});
