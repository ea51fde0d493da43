/**
 * `npm run api` writes the public API (types and command lines) to docs/api.txt, so that API changes show in a diff,
 * and generates the manual's reference and tables. `npm run check:api` fails if one of those files is out of date. Both
 * fail on a breaking change from the previous release, unless the changelog lists it.
 */
import { existsSync, globSync, readdirSync, readFileSync, rmSync, writeFileSync } from 'node:fs';
import { sep } from 'node:path';
import { brotliCompressSync, brotliDecompressSync } from 'node:zlib';
import { findBreaks } from './api/breaks.ts';
import { currentApi, type Declarations, programOf } from './api/declarations.ts';
import { listedNames } from './api/listed-names.ts';
import { writeReport } from './api/report.ts';
import { generatedPages } from './reference/pages.ts';
import { command, nonEmpty } from './shared/command-line.ts';

const { check = false, release = null } = command(
  'npm run api --',
  "Writes docs/api.txt and the manual's reference and tables, and compares the API with the previous release.",
)
  .option('--check', 'only compare; fail if a generated file is out of date')
  .option(
    '--release <name>',
    'make the current API that of the previous release, as test/released/<name>/api.br',
    nonEmpty,
  )
  .parse()
  .opts();

const released = 'test/released';
const archiveOf = (name: string): string => `${released}/${name}/api.br`;
const findArchives = (): string[] => readdirSync(released).map(archiveOf).filter(existsSync);

const { today, documented, help } = await currentApi();
if (release !== null) {
  const earlier = findArchives().filter((archive) => archive !== archiveOf(release));
  writeFileSync(archiveOf(release), brotliCompressSync(JSON.stringify({ ...today, name: release })));
  for (const archive of earlier) rmSync(archive);
}

const [archive, ...others] = findArchives();
if (archive === undefined || others.length > 0) throw new Error(`Exactly one folder of ${released} must have api.br`);
const previous = JSON.parse(brotliDecompressSync(readFileSync(archive)).toString()) as Declarations;
const program = programOf([today, previous, documented]);

const listed = listedNames(readFileSync('CHANGELOG.md', 'utf8'), previous.name);
const unlisted = findBreaks(program, previous, today, listed);
if (unlisted.length > 0) {
  process.exitCode = 1;
  console.error(`These changes break programs of ${previous.name}. Undo each, or name it under "### Breaking changes"`);
  console.error('in the newest entry of CHANGELOG.md, and add its step to docs/upgrading.md:');
  for (const { names, text } of unlisted)
    console.error(`  ${text} (write ${names.map((name) => `\`${name}\``).join(' and ')})`);
}

const generated = generatedPages(program, documented, help).set('docs/api.txt', writeReport(program, today));
const existing = globSync('docs/reference/*').map((path) => path.replaceAll(sep, '/'));
for (const path of new Set([...generated.keys(), ...existing])) {
  const text = generated.get(path);
  if (existsSync(path) && readFileSync(path, 'utf8') === text) continue;
  if (check) {
    process.exitCode = 1;
    console.error(`${path} is out of date: renew it with "npm run api", and read the difference`);
  } else if (text === undefined) {
    rmSync(path);
  } else {
    writeFileSync(path, text);
  }
}
