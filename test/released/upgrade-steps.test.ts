/** The files that the commands of `docs/old-releases.md` name. `e2e/sync-adoption.spec.ts` runs those for 0.8.0. */
import { readdirSync, readFileSync } from 'node:fs';
import { decode } from '@msgpack/msgpack';
import { expect, test } from 'vitest';
import { at } from '../../scripts/shared/pages.ts';
import { decompress, type Release } from './archives.ts';

const sections = readFileSync(at('docs/old-releases.md'), 'utf8').split(/^#+ /m);
const from070 = 'Repair a project created by 0.7.0';
const from080 = 'Move a created project to the sync status';

function expandBraces(word: string): string[] {
  const [start = '', choices = '', end = ''] = word.split(/[{}]/);
  return choices.split(',').map((choice) => start + choice + end);
}

function operandsOf(heading: string, command: string): string[] {
  const lines = sections.find((section) => section.startsWith(heading))?.split('\n') ?? [];
  const calls = lines.filter((line) => line.startsWith(`${command} `));
  expect(calls, `${command} in "${heading}"`).not.toEqual([]);
  const words = calls.flatMap((line) => line.slice(command.length + 1).split(' '));
  return words.filter((word) => !word.startsWith('-')).flatMap(expandBraces);
}

const filesOf = (release: Release): string[] => Object.keys(decode(decompress(release, 'project.br')) as object);

test.each([
  ['fece9267', 'git rm', from070],
  ['f9bebdbc', 'git rm', from080],
  ['f9bebdbc', 'git restore', from080],
] as const)('a project of %s has every path that `%s` names', (release, command, heading) => {
  const files = filesOf(release);
  const isMissing = (path: string): boolean => !files.some((file) => `${file}/`.startsWith(`${path}/`));
  expect(operandsOf(heading, command).filter(isMissing)).toEqual([]);
});

test('a project of f9bebdbc gets a copy of every source file that it does not delete, and keeps its rules', () => {
  const [source = ''] = operandsOf(from080, 'cp');
  const folder = source.replace(/^node_modules\/flotilla\/(.*)\/\*$/, '$1');
  const entries = readdirSync(at(folder), { withFileTypes: true });
  expect(
    entries.filter((entry) => !entry.isFile()),
    '`cp` copies no folders',
  ).toEqual([]);

  const handled = [...entries.map(({ name }) => `src/${name}`), ...operandsOf(from080, 'git rm')];
  expect(filesOf('f9bebdbc').filter((file) => file.startsWith('src/') && !handled.includes(file))).toEqual([]);
  expect(operandsOf(from080, 'git restore')).toContain('src/board.ts');
});
