import { readFileSync } from 'node:fs';
import { expect, test } from 'vitest';
import { serverMutants } from '../mutants/mutants.ts';

test.each(serverMutants)('each edit of the server mutant $name matches the source once', ({ edits }) => {
  expect(edits).not.toEqual([]);
  for (const { file, right, wrong } of edits) {
    const source = readFileSync(new URL(`../../../${file}`, import.meta.url), 'utf8');
    expect(source.split(right).length - 1, `occurrences of \`${right}\` in ${file}`).toBe(1);
    expect(wrong).not.toBe(right);
  }
});
