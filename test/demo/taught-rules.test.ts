/** Holds the course together with the checker's rules, the tasks and the rules that a student can break. */
import { expect, test } from 'vitest';
import { brokenRules } from '../../demo/lab/broken-rules.ts';
import { course, lessons } from '../../demo/lessons/all.ts';
import { election } from '../../demo/lessons/first-lessons.ts';
import { figure7 } from '../../demo/lessons/paper-figures.ts';
import { sourceAddress } from '../../demo/lessons/source-address.ts';
import { ruleStatedAs, splitNote, taughtRules } from '../../demo/lessons/taught-rules.ts';
import { tasks } from '../../demo/tasks/all.ts';
import { notedRules } from '../../toolkit/trace/formats/figure-2/noted-rules.ts';
import { rules } from '../../toolkit/trace/rules.ts';
import { leadersIn } from './lesson-facts.ts';
import { play } from './played-lesson.ts';

/** How the course states each rule. `lessons.long.test.ts` compares these texts with the runs. */
const statements: Readonly<Record<keyof typeof rules, string>> = {
  term: 'term only ever grows',
  leader: 'a term has at most one leader',
  vote: 'votes at most once in a term',
  electionMajority: 'needs votes from a majority',
  commit: 'commit index, the last committed entry, never moves back',
  commitMajority: 'commits an entry only when a majority has stored it',
  appendOnly: 'never deletes or overwrites its own entries',
  conflict: 'deletes entries only when they conflict',
  matching: 'agree on its command, and on everything before it',
  completeness: 'every new leader already has all committed entries',
  counting: 'counts replicas only for entries from its current term',
  entry: 'all apply the same command at each index',
};

test('the course and the checker have the same rules', () => {
  const idsOf = (list: readonly { readonly id: string }[]): string[] => list.map(({ id }) => id).toSorted();
  expect(idsOf(taughtRules)).toEqual(idsOf(Object.values(rules)));
});

test.each(Object.keys(rules) as (keyof typeof rules)[])(
  'a violation of the rule "%s" leads to a question of the course whose explanation states it',
  (name) => {
    const taught = ruleStatedAs(rules[name].rule);
    expect(taught?.id).toBe(rules[name].id);
    const step = course.find(({ id }) => id === taught?.lesson)?.steps[(taught?.step ?? 0) - 1];
    expect(step?.ask?.because).toContain(statements[name]);
  },
);

test.each(Object.entries(notedRules))('a note on %s leads to a step of a lesson', (_, { lesson, step }) => {
  expect(lessons.find(({ id }) => id === lesson)?.steps[step - 1]).toBeDefined();
  expect(splitNote(`\u2068Text. Lesson: lab/#lesson=${lesson}&step=${step}\u2069`)).toEqual({
    text: '\u2068Text.\u2069',
    place: { lesson, step },
  });
});

test('the last step of the election lesson ends with two leaders if the vote is not stored', () => {
  const steps = election.steps
    .slice(-1)
    .map((step) => ({ ...step, setup: { ...step.setup, broken: 'vote-not-stored' } }));
  const terms = play({ ...election, steps }).flatMap(({ shown }) => leadersIn(shown).map(({ term }) => term));
  expect(terms).toEqual([1, 1]);
});

test('each rule that a student can break leads to a step of a lesson', () => {
  const lost = brokenRules.filter(
    ({ taughtIn }) => lessons.find(({ id }) => id === taughtIn.lesson)?.steps[taughtIn.step - 1] === undefined,
  );
  expect(lost).toEqual([]);
});

test('each lesson of the course after the first offers a task or a rule to break, and all offers exist', () => {
  expect(course.filter(({ practice }) => practice === undefined)).toEqual(course.slice(0, 1));
  const offers = [
    ...tasks.map(({ id }) => ({ kind: 'task', id })),
    ...brokenRules.map(({ mutant }) => ({ kind: 'broken-rule', mutant })),
  ];
  expect(offers).toEqual(expect.arrayContaining(lessons.flatMap(({ practice }) => practice ?? [])));
});

test('each lesson and task links its source, and the paper at a page', () => {
  for (const { source } of [...lessons, ...tasks])
    expect(sourceAddress(source)).toMatch(source.startsWith('Raft paper') ? /raft\.pdf#page=\d+$/ : /\w/);
  expect(sourceAddress('Raft paper, section 9')).toMatch(/raft\.pdf$/);
  expect(sourceAddress('My lecture notes')).toBeNull();
});

test('figure 7 labels the followers’ logs as its question names them', () => {
  const labels = play(figure7).flatMap(({ described }) =>
    [...described.members.keys()].map((id) => figure7.logLabels?.[id]),
  );
  expect(labels.slice(0, 7)).toEqual([undefined, '(a)', '(b)', '(c)', '(d)', '(e)', '(f)']);
});
