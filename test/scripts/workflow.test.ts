import { readFileSync } from 'node:fs';
import { expect, test } from 'vitest';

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
