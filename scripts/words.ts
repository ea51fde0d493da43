/**
 * `npm run check:words`: checks the prose of the repository. It fails when a comment or a page names a file that does
 * not exist, when a comment is wider than 120 columns, which the formatter does not check, and when a shell block has a
 * comment.
 */
import { execFileSync } from 'node:child_process';
import { existsSync, readdirSync, readFileSync } from 'node:fs';
import { join } from 'node:path';
import { shellComments } from './shared/shell-comments.ts';

const comment = /\/\*[\s\S]*?\*\/|(?<=^|\s)\/\/.*$/gm;
/** The end of a path is enough: comments and pages write `core/log.ts`, or `log.ts`. */
const fileName = /(?<![\w:/@.*+-])\w[\w.-]*(?:\/[\w.-]+)*\.(?:tsx?|md)\b/g;
const wideComment = /^(?=.{121})[ \t]*(?:\/\/|\/?\*).*/gmu;

/** The pages that build an example, and name files relative to its folder. */
const projects: Readonly<Record<string, string>> = {
  'docs/guides/existing-project.md': 'templates/shared',
  'docs/server/full-stack.md': 'examples/auction',
  'docs/guides/getting-started.md': 'templates/shared',
  'docs/guides/migrations.md': 'examples/board',
  'docs/guides/releases.md': 'examples/board',
  'docs/guides/several-lists.md': 'templates/shared',
  'docs/guides/vite.md': 'examples/board',
  'docs/upgrading.md': 'templates/shared',
};

/** The files that a page tells its reader to create, or to change in a project of an earlier release. */
const readersFiles: Readonly<Record<string, readonly string[]>> = {
  'docs/guides/determinism.md': ['src/local-zone.ts'],
  'docs/guides/several-lists.md': ['src/render.ts'],
  'docs/guides/testing.md': ['deployment.config.ts', 'deployment/board.spec.ts'],
  'docs/upgrading.md': ['src/Devices.tsx', 'src/Members.tsx'],
  'CHANGELOG.md': ['src/lost-work.tsx'],
};

const listed = (folder: string): string[] =>
  readdirSync(folder, { recursive: true, encoding: 'utf8' }).map((name) => `${folder}/${name}`);

const sources = ['src', 'toolkit', 'signaling-server', 'demo', 'scripts', 'bench', 'e2e', 'test']
  .flatMap(listed)
  .filter((path) => /\.tsx?$/.test(path) && !/\/(node_modules|dist)\//.test(path));
const pages = [...readdirSync('.'), ...listed('docs')].filter((path) => path.endsWith('.md'));

for (const path of [...sources, ...pages]) {
  const text = readFileSync(path, 'utf8');
  const isPage = path.endsWith('.md');
  const comments = (text.match(comment) ?? []).join('\n');
  for (const [line] of isPage ? [] : text.matchAll(wideComment)) {
    process.exitCode = 1;
    console.error(`${path} has a comment beyond 120 columns: ${line.trim()}`);
  }
  for (const [named] of (isPage ? text : comments).matchAll(fileName)) {
    if (
      readersFiles[path]?.includes(named) === true ||
      existsSync(join(projects[path] ?? '', named)) ||
      [...sources, ...pages].some((each) => `/${each}`.endsWith(`/${named}`))
    )
      continue;
    process.exitCode = 1;
    console.error(`${path} names ${named}, which does not exist`);
  }
}

// This includes the READMEs of the examples and templates, which `flotilla create` copies.
const markdown = execFileSync('git', ['ls-files', '-z', '--cached', '--others', '--exclude-standard', '*.md']);
for (const path of String(markdown).split('\0').filter(existsSync)) {
  for (const line of shellComments(readFileSync(path, 'utf8'))) {
    process.exitCode = 1;
    console.error(`${path} has a comment in a shell block. Move it into the prose or a table: ${line}`);
  }
}
