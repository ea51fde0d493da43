import { expect, test } from 'vitest';
import { shellComments } from '../../scripts/shared/shell-comments.ts';

const block = (language: string, ...lines: readonly string[]): string =>
  [`\`\`\`${language}`, ...lines, '```', ''].join('\n');

test.each([
  'npx flotilla release  # freezes the rules',
  'npm start #no space',
  '# a whole line',
  `git commit --message "It's done" # that's all`,
])('finds the comment in: %s', (line) => {
  expect(shellComments(block('sh', 'npm ci', line))).toEqual([line]);
});

test.each([
  'curl ws://localhost:8787/g/board#KEY',
  `npx flotilla member 'https://example.org/ #flotilla=2'`,
  'git commit --message "Fix \\"card\\" #2"',
  'echo \\#',
])('finds no comment in: %s', (line) => {
  expect(shellComments(block('sh', line))).toEqual([]);
});

test('reads every shell block, also in a list, and no heading, output or other language', () => {
  const page = [
    block('ini', '# a setting'),
    block('bash', 'npm ci # first'),
    '# A heading\n',
    block('sh', 'npm test # second').replaceAll(/^(?=.)/gm, '   '),
    block('console', '$ npm start # third', '# output'),
  ].join('\n');
  expect(shellComments(page)).toEqual(['npm ci # first', 'npm test # second', '$ npm start # third']);
});
