/**
 * `npm run api` writes the public API (types and command lines) to docs/api.txt, so that API changes show in a diff.
 * `npm run check:api` fails if that file is out of date. Both fail on a breaking change from a release in
 * `test/released`.
 */
import { readdirSync, readFileSync, writeFileSync } from 'node:fs';
import { brotliCompressSync, brotliDecompressSync } from 'node:zlib';
import { findBreaks } from './api/breaks.ts';
import { currentDeclarations, type Declarations, programOf } from './api/declarations.ts';
import { writeReport } from './api/report.ts';
import { commandLine, flagOption, textOption } from './shared/command-line.ts';

const help = `Usage: npm run api [-- options]

Writes docs/api.txt, and compares it with each release in test/released.

  --check           only compare; fail if docs/api.txt is out of date
  --release <name>  keep what users can call now as test/released/<name>/api.br`;

const { check, release } = commandLine(help, { check: flagOption, release: textOption(null) });

const page = 'docs/api.txt';
const released = 'test/released';
const archiveOf = (name: string): string => `${released}/${name}/api.br`;
/** The releases before 0.8.0, to whose results later releases have added members. */
const extendedReleases = new Set(['9e36701', '3c4d2b2', 'c185246a', 'e52f9690', 'b5a8a54a', '29316d1d', 'fece9267']);

const today = await currentDeclarations();
if (release !== null)
  writeFileSync(archiveOf(release), brotliCompressSync(JSON.stringify({ ...today, name: release })));

const releases = readdirSync(released, { withFileTypes: true })
  .filter((entry) => entry.isDirectory())
  .map(({ name }) => JSON.parse(brotliDecompressSync(readFileSync(archiveOf(name))).toString()) as Declarations);
const program = programOf([today, ...releases]);
const report = writeReport(program, today);

for (const before of releases) {
  const breaks = findBreaks(program, before, today, { freezesResults: !extendedReleases.has(before.name) });
  if (breaks.length === 0) continue;
  process.exitCode = 1;
  console.error(`Programs written against ${before.name} miss:\n  ${breaks.join('\n  ')}`);
}
if (!check) {
  writeFileSync(page, report);
} else if (readFileSync(page, 'utf8') !== report) {
  process.exitCode = 1;
  console.error(`${page} is out of date: renew it with "npm run api", and read the difference`);
}
