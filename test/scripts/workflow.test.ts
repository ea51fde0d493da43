import { existsSync, readFileSync } from 'node:fs';
import { expect, test } from 'vitest';
import { pathsBelow } from '../../scripts/shared/paths-below.ts';

const script = readFileSync('.ci/run', 'utf8');
const [fullTier = ''] = /^run_part\(\).*?^\}/ms.exec(script) ?? [];

test('the GitHub workflow and `.ci/run full` both run every part', () => {
  const parts = [...fullTier.matchAll(/^ +([\w-]+)\)$/gm)].map(([, part]) => part);
  expect(script).toContain(`all_parts=(${parts.join(' ')})`);
  const started = [...script.matchAll(/^ *run_parts (.+)$/gm)].flatMap(([, names = '']) => names.split(' '));
  expect(new Set(started)).toEqual(new Set(parts));
  expect(readFileSync('.github/workflows/ci.yml', 'utf8')).toContain(`part: [${parts.join(', ')}]`);
});

test.each([
  ['unit', 'vite.config.ts'],
  ['e2e', 'e2e/playwright.config.ts'],
])('the full tier runs every project of `npm run %s`', (runner, config) => {
  const { scripts } = JSON.parse(readFileSync('package.json', 'utf8')) as { scripts: { test: string } };
  const commands = [...scripts.test.split('&&'), ...fullTier.split('\n')];
  const unfiltered = commands.filter((command) => command.includes(`npm run ${runner} `) && !command.includes('test/'));
  const started = [...unfiltered.join(' ').matchAll(/--project (\w+)/g)].map(([, name]) => name);
  const projects = [...readFileSync(config, 'utf8').matchAll(/\bname: '(\w+)',\s+(?:include|grep)/g)];
  expect(projects).not.toEqual([]);
  expect(new Set(started)).toEqual(new Set(projects.map(([, name]) => name)));
});

test('the full tier runs the tags and the cases that the gate omits', () => {
  const filters = [...fullTier.matchAll(/--tagsFilter ('.*?'|\S+)/g)].map(([, filter]) => filter);
  expect(filters).toEqual(["'!mutant'"]);
  // `npm test` omits the tag `full`, so other steps must run its projects.
  for (const project of ['unit', 'page'])
    expect(fullTier).toMatch(new RegExp(`npm run unit -- --project ${project} (?!.*test/)`));
  expect(script).toMatch(/^run_full\(\) \{\n +export CASES=all\b/m);

  // `npm run mutants` finds a test file by its seeds.
  expect(fullTier).toContain('step npm run mutants\n');
  const withMutants = pathsBelow('test')
    .filter((path) => path.endsWith('.test.ts'))
    .filter((path) => /^import .*\bmutantTest\b/m.test(readFileSync(`test/${path}`, 'utf8')));
  expect(withMutants).not.toEqual([]);
  expect(withMutants.filter((path) => !existsSync(`test/${path.replace(/test\.ts$/, 'seeds.json')}`))).toEqual([]);
});
