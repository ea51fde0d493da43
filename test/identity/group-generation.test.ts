/** Generations of a force-recovered group: how two of them are ordered, and which entries a recovery loses. */
import { expect, test } from 'vitest';
import type { GroupId } from '../../src/ids.ts';
import { type Generation, isLostBy, relationOf } from '../../src/identity/group-generation.ts';

/** Creates one recovery per letter. The first retained 5 entries of term 2, the second 10, and so on. */
const generation = (letters: string): Generation =>
  Array.from(letters, (letter, i) => ({ id: letter.repeat(22) as GroupId, index: 5 * (i + 1), term: 2 }));

test.each([
  ['', '', 'same'],
  ['ab', 'ab', 'same'],
  ['', 'ab', 'later'],
  ['ab', 'a', 'earlier'],
  ['a', 'b', 'apart'],
  ['ab', 'acd', 'apart'],
])('M22 relative to the recovery history %j, the history %j is classified as %s', (ours, theirs, relation) => {
  expect(relationOf(generation(ours), generation(theirs))).toBe(relation);
});

test('M22 a recovery loses the entries after its last entry, ordered by term and then index', () => {
  const [recovery = expect.fail()] = generation('a');
  const entries = [1, 2, 3].flatMap((term) => [4, 5, 6].map((index) => ({ term, index })));
  const lost = entries.filter((entry) => isLostBy(recovery, entry)).map(({ term, index }) => `${term}:${index}`);
  expect(lost).toEqual(['2:6', '3:4', '3:5', '3:6']);
});
