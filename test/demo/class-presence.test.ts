import type { NodeId } from 'flotilla';
import { expect, test } from 'vitest';
import { uniqueNames, classPresence, shortId } from '../../demo/live/class-presence.ts';

const memberId = 'abcdefghijklmnopqrstuv.0123456789A';
const short = { vote: shortId(memberId), leader: shortId(memberId), voters: [shortId(memberId)] };
const validate = (value: unknown): unknown => classPresence.schema?.['~standard'].validate(value);

const people = (...names: readonly string[]) =>
  names.map((name, i) => ({ member: `${9 - i}` as NodeId, name, namedAt: i }));
const called = (...names: readonly string[]): string[] => [...uniqueNames(people(...names)).values()];

test.each([
  [
    ['Ann', 'Bob', 'Ann', 'Ann'],
    ['Ann', 'Bob', 'Ann 2', 'Ann 3'],
  ],
  [
    ['Ann', 'ann ', 'A\u200bnn', 'Аnn', 'Ánn'],
    ['Ann', 'ann 2', 'A\u200bnn 3', 'Аnn 4', 'Ánn 5'],
  ],
  [
    ['Ann 2', 'Ann', 'Ann', 'Ann 2'],
    ['Ann 2', 'Ann', 'Ann 3', 'Ann 4'],
  ],
  [
    ['Ann', 'Ann (you)', '(you)', ' \n'],
    ['Ann', 'Ann 2', 'Anonymous', 'Anonymous 2'],
  ],
  [
    ['Eli', 'Eil', 'राम', 'रमा'],
    ['Eli', 'Eil', 'राम', 'रमा'],
  ],
  [
    ['Maximilian-Alexander', 'Maximilian-Alexander'],
    ['Maximilian-Alexander', 'Maximilian-Alexand 2'],
  ],
])('the chosen names %j are displayed as %j', (names, expected) => {
  expect(called(...names)).toEqual(expected);
});

test('the first user to choose a name keeps it, regardless of the order in which users are listed', () => {
  const all = people('Ann', 'Ann', 'Ann');
  const names = Object.fromEntries(uniqueNames(all));
  expect(Object.fromEntries(uniqueNames(all.toReversed()))).toEqual(names);
  expect(names).toEqual({ 9: 'Ann', 8: 'Ann 2', 7: 'Ann 3' });
});

test('a presence value from a page of version 0.1 is accepted', () => {
  const sent = { first: 0, messages: [{ to: memberId, kind: 'RequestVote', term: 1, reject: false, count: 0 }] };
  const log = { role: 'leader', term: 1, commit: 2, applied: 2, durable: 2, start: [0, 0], terms: [1, 1] };
  const member = {
    ...log,
    vote: memberId,
    leader: memberId,
    voters: [memberId],
    learners: [],
    timer: null,
    isHidden: false,
  };
  const shown = validate({ name: 'Ann', member, sent, cuts: [], isCutFrom: [] });
  expect(shown).toMatchObject({ value: { name: 'Ann', namedAt: 0, member: { ...member, ...short } } });
});
