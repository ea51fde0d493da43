/** Tests that lessons draw only what has been introduced, and that the drawn clients follow the run. */
import { readFileSync } from 'node:fs';
import { expect, test } from 'vitest';
import { lessons } from '../../demo/lessons/all.ts';
import { basics } from '../../demo/lessons/basics.ts';
import { election, partition } from '../../demo/lessons/first-lessons.ts';
import { notationAt } from '../../demo/lessons/lesson.ts';
import { requestsAt } from '../../demo/view/client-requests.ts';
import { fullNotation, type NotationPart } from '../../demo/view/notation.ts';
import { play } from './played-lesson.ts';

const plan = readFileSync(new URL('../../demo/lecture/index.html', import.meta.url), 'utf8');
const ofLecture = [...plan.matchAll(/#lesson=([\w-]+)/g)].flatMap(([, id]) => lessons.filter((one) => one.id === id));

test.each([
  ['menu', lessons],
  ['lecture', ofLecture],
])('in the order of the %s, a lesson assumes only what an earlier one has introduced', (_, course) => {
  const known = new Set<NotationPart>();
  for (const lesson of course) {
    const unexplained = [...(lesson.assumes ?? fullNotation)].filter((part) => !known.has(part));
    expect({ [lesson.id]: unexplained }).toEqual({ [lesson.id]: [] });
    for (const part of notationAt(lesson, lesson.steps.length, true)) known.add(part);
  }
});

const wordFor: Readonly<Record<NotationPart, string>> = {
  clients: 'client',
  roles: 'leader',
  terms: 'term',
  timers: 'timer',
  votes: 'vote',
  heartbeats: 'heartbeat',
  quorum: 'outline',
  logs: 'log',
  states: 'state',
  commitment: 'dashed',
  'commit-index': 'commit index',
  'entry-stages': 'applied',
  progress: 'matchIndex',
  conflicts: 'conflict',
  snapshots: 'snapshot',
  'no-ops': 'no-op',
  linearizability: 'linearizable',
  'space-time': 'diagram',
};

test('a text names each part of the drawing that it introduces', () => {
  for (const { say, ask, introduces = [] } of lessons.flatMap(({ steps }) => steps)) {
    for (const part of introduces) expect([say, ...(ask?.answers ?? [])].join(' ')).toContain(wordFor[part]);
    for (const part of ask?.introduces ?? []) expect(ask?.because).toContain(wordFor[part]);
  }
});

test('a step that mentions a client draws one', () => {
  const undrawn = lessons.flatMap((lesson) =>
    lesson.steps.filter(({ say }, i) => /client/i.test(say) && !notationAt(lesson, i, false).has('clients')),
  );
  expect(undrawn).toEqual([]);
});

test('a part appears with the text that explains it, and a lesson without `assumes` shows everything', () => {
  expect([...notationAt(basics, 0, true)]).toEqual(['clients', 'logs']);
  expect([false, true].map((isExplained) => notationAt(election, 0, isExplained).has('terms'))).toEqual([false, true]);
  const { assumes: _, ...plain } = election;
  expect(notationAt(plain, 0, false)).toEqual(fullNotation);
});

test('clients show the responses that they have at that moment, also after a rewind', () => {
  const drawn = play(partition).map(({ recording, end }) =>
    requestsAt(recording.operations, end - 1).map(({ member, text, status }) => `${member} ${text} ${status}`),
  );
  expect(drawn).toEqual([
    [],
    ['S1 x = old waiting'],
    ['S1 x = old waiting', 'S3 x = new waiting'],
    ['S1 x = old unknown', 'S3 x = new done'],
  ]);
});
