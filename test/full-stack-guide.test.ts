import { execFileSync } from 'node:child_process';
import { readFileSync } from 'node:fs';
import { join } from 'node:path';
import { expect, test } from 'vitest';
import { at } from '../scripts/shared/pages.ts';
import { files } from './full-stack-guide.ts';

test('the full-stack guide shows every file of examples/auction as it is', () => {
  const cwd = at('examples/auction');
  const names = execFileSync('git', ['ls-files', ':!README.md'], { cwd, encoding: 'utf8' }).trim().split('\n');
  expect(files).toEqual(new Map(names.map((name) => [name, readFileSync(join(cwd, name), 'utf8')])));
});
