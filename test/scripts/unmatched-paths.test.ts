import { expect, test } from 'vitest';
import { unmatchedExpressions, unmatchedGlobs } from '../../scripts/paths/unmatched.ts';

const files = ['src/index.ts', 'src/core/log.ts', 'src/react/index.ts', 'docs/.vitepress/config.ts'];

test.each<[string, string[]]>([
  ['src/core/**', []],
  ['src/core', []],
  ['docs/**/*.{ts,tsx}', []],
  ['src/presence/**', ['src/presence/**']],
  ['src/{core,presence}/**', ['src/presence/**']],
  ['src/{index,core/{log,term}}.ts', ['src/core/term.ts']],
])('the glob %s has the unmatched alternatives %j', (glob, unmatched) => {
  expect(unmatchedGlobs(glob, files)).toEqual(unmatched);
});

test.each<[string, string[]]>([
  ['^src/[^/]+$', []],
  ['^src/(core|presence)/', ['^src/presence/']],
  ['^(docs|src/((react|vue)/)?index)', ['^src/vue/index']],
])('the expression %s has the unmatched alternatives %j', (source, unmatched) => {
  expect(unmatchedExpressions(source, files)).toEqual(unmatched);
});
