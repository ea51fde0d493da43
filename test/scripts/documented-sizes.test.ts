/** The manual states the download sizes that `npm run check:size` compares with the build. */
import { readFileSync } from 'node:fs';
import { expect, test } from 'vitest';
import {
  documentedPages,
  documentedSingleFileKb,
  documentedTemplateKb,
} from '../../scripts/shared/download/documented.ts';

const pages = [documentedPages['peer-to-peer'], documentedPages.accounts];

/** Returns the numbers in each match of `row` in a file. */
function numbersIn(file: string, row: RegExp): number[][] {
  const matches = readFileSync(file, 'utf8').matchAll(row);
  return [...matches].map(([text]) => (text.match(/\d+/g) ?? []).map(Number));
}

test('the README states the checked download size of a peer-to-peer page', () => {
  expect(numbersIn('README.md', /^\| Download[^|]*\|[^|]*/gm)).toEqual([[documentedPages['peer-to-peer'].kB]]);
});

test('the README compares that download with the size of Yjs in docs/guides/performance.md', () => {
  const [yjs] = numbersIn('docs/guides/performance.md', /(?<=^\| Yjs [^|]*\| )\d+ kB/gm);
  expect(numbersIn('README.md', /(?<=^\| Download[^|]*\|[^|]*\| )\d+ kB with Yjs/gm)).toEqual([yjs]);
});

test('docs/guides/performance.md states the checked download sizes', () => {
  expect(numbersIn('docs/guides/performance.md', /\| \d+ +\| \d+ kB +\| \d+ +\|$/gm)).toEqual([
    ...pages.map(({ requests, kB, rounds }) => [requests, kB, rounds]),
    [1, documentedSingleFileKb, 1],
  ]);
});

test("docs/guides/performance.md states the checked size of the React template's site", () => {
  expect(numbersIn('docs/guides/performance.md', /whole site is \d+ kB/g)).toEqual([[documentedTemplateKb]]);
});
