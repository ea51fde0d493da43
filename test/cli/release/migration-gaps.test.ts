/** Which merges and reverts make `flotilla release` ask for a migration, and which do not. */
import { describe, expect, test } from 'vitest';
import { MemoryHistory } from './histories.ts';

const box = (unit: number, limit: number): string => `const unit = ${unit}; const limit = ${limit};`;
const toCents = 'state * 100';

const branches = (result = toCents): MemoryHistory =>
  new MemoryHistory()
    .add('root', box(1, 5))
    .add('cents', box(100, 5), ['root'], { root: result })
    .add('limit', box(1, 6), ['root']);

describe('a merge', () => {
  test('asks only the branch that lacks a migration, and accepts its answer', () => {
    for (const drafts of [{}, { limit: toCents }]) {
      expect(branches().questions(box(100, 6), ['cents', 'limit'], drafts)).toEqual([
        'limit skipped cents/from-root.ts',
      ]);
    }
  });

  test('asks the migrated branch if its change is given up', () => {
    expect(branches().questions(box(1, 7), ['cents', 'limit'])).toContain('cents reverted cents/from-root.ts');
  });

  test('ignores a stub that converts nothing', () => {
    expect(branches('state').questions(box(100, 6), ['cents', 'limit'])).toEqual([]);
  });

  test('does not ask again for a migration that an earlier merge has repeated', () => {
    const history = branches()
      .add('joined', box(100, 6), ['cents', 'limit'], { limit: toCents })
      .add('late', box(100, 7), ['cents']);
    expect(history.questions(box(100, 8), ['joined', 'late'])).toEqual([]);
  });

  test('asks for a draft that only one branch has, but not for that of another root', () => {
    const history = branches().add('other', box(1, 7), ['root']).add('early', box(2, 2));
    expect(history.questions(box(100, 7), ['limit', 'other'], { other: toCents })).toEqual([
      'limit skipped next/from-other.ts',
    ]);
    expect(history.questions(box(1, 6), ['limit', 'early'], { early: 'state / 2' })).toEqual([]);
  });
});

describe('going back', () => {
  // The rules before the migration, with it, after a later edit, and without the first change.
  test.each([
    ['a constant', box(1, 5), box(100, 5), box(100, 6), box(1, 6)],
    ['a renamed constant', 'let a = 1', 'let a = 100', 'let b = 100', 'let b = 1'],
    ['a factor that was edited since', 'f(x, 1)', 'f(x * 100, 1)', 'f(round(x * 100), 2)', 'f(x, 2)'],
    ['a new statement', 'x => { f(1) }', 'x => { x *= 100; f(1) }', 'x => { x *= 100; f(2) }', 'x => { f(2) }'],
    ['a deleted statement', 'x /= 100; f(1)', 'f(1)', 'f(2)', 'x /= 100; f(2)'],
    [
      'a moved constant',
      box(1, 5),
      box(100, 5),
      'const limit = 6; const unit = 1000;',
      'const limit = 7; const unit = 1;',
    ],
    ['a constant that was exported since', 'let a = 1', 'let a = 100', 'export let a = 1000', 'export let a = 1'],
    ['a property', 'f({ a: 1 })', 'f({ a: 100 })', 'f({ a: 1000 })', 'f({ b: 2, a: 1 })'],
    [
      'a case',
      'switch (x) { case "pay": f(1) }',
      'switch (x) { case "pay": f(100) }',
      'switch (x) { case "pay": f(1000) }',
      'switch (x) { case "tip": f(2); case "pay": f(1) }',
    ],
    ['an order', 'f([a, b])', 'f([b, a])', 'f([b, a, c])', 'f([a, b, c])'],
    [
      'an import',
      'import { a as f } from "u"',
      'import { b as f } from "u"',
      'import { b as f } from "u"; f()',
      'import { a as f } from "u"; f()',
    ],
  ])('notices the revert of %s, and lets the edit before it pass', (_, first, migrated, edited, reverted) => {
    const history = new MemoryHistory().add('a', first).add('b', migrated, ['a'], { a: toCents });
    expect(history.questions(edited, ['b'])).toEqual([]);
    history.add('c', edited, ['b']);
    expect(history.questions(reverted, ['c'])).toEqual(['c reverted b/from-a.ts']);
    expect(history.questions(migrated, ['c'])).toEqual([]);
  });

  test('notices earlier rules if the migration came later than its change', () => {
    const history = branches('state').add('late', box(100, 5), ['cents'], { cents: toCents });
    expect(history.questions(box(1, 5), ['late'])).toEqual(['late reverted late/from-cents.ts']);
  });

  test('asks about code that only the page runs after a revert, but not after an edit', () => {
    const page = (unit: number): string => `// page\nexport const unit = ${unit};`;
    const history = new MemoryHistory().add('a', page(1)).add('b', page(100), ['a'], { a: toCents });
    expect(history.questions(page(1), ['b'])).toEqual([]);
    history.restored.add('b');
    expect(history.questions(page(1), ['b'])).toEqual(['b reverted b/from-a.ts']);
  });

  test('takes a deleted folder for a revert, unless the rules still have its change', () => {
    const history = branches().add('page', box(1, 5), ['root'], { root: toCents });
    expect(history.questions(box(1, 5), ['page'])).toEqual([]);
    history.restored.add('page').add('cents');
    for (const limit of [5, 9])
      expect(history.questions(box(1, limit), ['page'])).toEqual(['page reverted page/from-root.ts']);
    expect(history.questions(box(100, 5), ['cents'])).toEqual([]);
  });
});
