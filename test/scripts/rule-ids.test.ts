import { readFileSync } from 'node:fs';
import { expect, test } from 'vitest';
import { findDuplicates, readInvariantIds, readRules } from '../../scripts/rules/rule-ids.ts';

const duplicatesIn = (rules: string, invariants = ''): string[] =>
  findDuplicates(readRules(rules), readInvariantIds(invariants));

test('accepts distinct ids, and rows that only cite rules', () => {
  const rules = '| P1  | One. |\n| P10 | Two. |\n| P1 to P10 | Their test. |';
  expect(duplicatesIn(rules, '| S1 Election Safety | See rule P1. |')).toEqual([]);
});

test('refuses a rule id that is defined twice', () => {
  expect(duplicatesIn('| U3 | One. |\n| U3 | Two. |')).toEqual(['U3 is defined as a rule, and again as a rule']);
});

test.each(['S14', 'S15'])('refuses the rule id %s, which an invariant has', (id) => {
  expect(duplicatesIn(`| ${id} | One. |`, '| S14, S15 Outcomes | Two. |')).toEqual([
    `${id} is defined as a rule, and again as an invariant of the simulator`,
  ]);
});

test("finds the invariants in the simulator's documentation", () => {
  const ids = readInvariantIds(readFileSync('docs/internals/simulation.md', 'utf8'));
  expect(ids).toEqual(expect.arrayContaining(['S1', 'S15', 'S25', 'L1', 'L11']));
});
