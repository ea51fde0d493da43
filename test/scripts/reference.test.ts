/** How the generated parts of the manual render the code. `npm run check:api` finds those that are out of date. */
import { readFileSync } from 'node:fs';
import ts from 'typescript';
import { expect, test } from 'vitest';
import { commandPage } from '../../scripts/reference/command-page.ts';
import { markdownOf, tableOf } from '../../scripts/reference/doc-comment.ts';
import { describe, signatureOf } from '../../scripts/reference/signatures.ts';
import { pathsBelow } from '../../scripts/shared/paths-below.ts';

function render(source: string): string[] {
  const [node = expect.unreachable()] = ts.createSourceFile('a.d.ts', source, ts.ScriptTarget.Latest, true).statements;
  return [signatureOf(node), ...describe(node)];
}

test('a function has its signature, its comment and its tags', () => {
  const source = `/**
     * Opens it.
     * @param id the group
     * @throws RaftError CLOSED
     */
    export declare function open(id: string): void;`;
  expect(render(source)).toEqual([
    '`open(id: string): void`',
    'Opens it.',
    '`id`: the group',
    '**Throws** RaftError CLOSED',
  ]);
});

test('the comments inside a declaration become a list', () => {
  const source = `type Kind =
    /** It votes. */
    | 'voter'
    | {
      /** Its source. */
      readonly from: string;
    };`;
  expect(render(source)).toEqual([
    '`type Kind = | … | { … }`',
    "- `'voter'`\n\n  It votes.",
    '- `from: string`\n\n  Its source.',
  ]);
});

test("a comment's paths become links from the generated page", () => {
  const comment = 'See `docs/glossary.md` in this package, [it](docs/errors.md#diverged), <b> and `<b>`.';
  expect(markdownOf(comment, 'docs/reference/group.md')).toBe(
    'See [Glossary](../glossary.md), [it](../errors.md#diverged), &lt;b> and `<b>`.',
  );
  expect(markdownOf(comment, 'docs/errors.md')).toContain('[it](#diverged)');
});

test('a line break or a bar stays within its cell', () => {
  expect(tableOf(['A'], [['`a | b`\nc']])).toBe('| A |\n| --- |\n| `a \\| b` c |\n');
});

test('the options of a command become a table, also if their descriptions are wrapped', () => {
  const help = 'Usage: run [options]\n\nOptions:\n  --port <n>  the port\n              to use\n  -h, --help  help\n';
  expect(commandPage(new Map([['run', help]])).slice(-3)).toEqual([
    '## run',
    '`run [options]`',
    '| Option | Description |\n| --- | --- |\n| `--port <n>` | the port to use |',
  ]);
});

test('no page of the manual has a handwritten table of options, which would go out of date', () => {
  const pages = pathsBelow('docs').filter((name) => /^(?!internals|reference).*\.md$/.test(name));
  const table = /(?<!<!-- prettier-ignore -->)\n\| Option +\|/;
  expect(pages.filter((name) => table.test(readFileSync(`docs/${name}`, 'utf8')))).toEqual([]);
});
