/**
 * `npm run check:paths`: fails if a configuration names a path that matches no file. The tools ignore such a path, so
 * moving a file would silently take it out of a lint rule, an import rule or a test run.
 */
import { execFileSync } from 'node:child_process';
import { existsSync, readFileSync } from 'node:fs';
import { createRequire } from 'node:module';
import { posix } from 'node:path';
import type { IConfiguration } from 'dependency-cruiser';
import ts from 'typescript';
import { areas } from './guards/areas.ts';
import { unmatchedExpressions, unmatchedGlobs } from './paths/unmatched.ts';

const listing = execFileSync('git', ['ls-files', '-z', '--cached', '--others', '--exclude-standard']);
const files = String(listing).split('\0').filter(existsSync);

/** The folders that exist only after an installation, a build or a test run. */
const generated = /\b(node_modules|dist|test-results)\b/;

const readJson = (file: string): unknown => ts.parseConfigFileTextToJson(file, readFileSync(file, 'utf8')).config;

/** Returns the strings in all properties of these names, at any depth. */
function valuesOf(config: unknown, ...names: readonly string[]): string[] {
  if (typeof config !== 'object' || config === null) return [];
  return Object.entries(config).flatMap(([name, value]) =>
    names.includes(name) ? (value as string | string[]) : valuesOf(value, ...names),
  );
}

function knipGlobs(): string[] {
  const { workspaces } = readJson('.knip.json') as { readonly workspaces: object };
  return Object.entries(workspaces).flatMap(([folder, workspace]) =>
    valuesOf(workspace, 'entry', 'project').map((glob) => posix.join(folder, glob.replace(/!$/, ''))),
  );
}

/** Omits the expressions that name modules instead of files, and those that refer to another match. */
function importRuleExpressions(): string[] {
  const { forbidden } = createRequire(import.meta.url)('../.dependency-cruiser.cjs') as IConfiguration;
  return valuesOf(forbidden, 'path', 'pathNot').filter(
    (source) => !/node:|virtual:|^@|playwright\/types|\$1/.test(source),
  );
}

/** A Vitest filter is the start of a path. */
const filterGlob = (filter: string): string => `${filter}*`;

function check(config: string, patterns: readonly string[], findUnmatched = unmatchedGlobs): void {
  const unmatched = [...new Set(patterns)].flatMap((pattern) => findUnmatched(pattern, files));
  for (const path of new Set(unmatched)) {
    if (generated.test(path)) continue;
    process.exitCode = 1;
    console.error(`${config} names ${path}, which matches no file. Correct or remove it.`);
  }
}

for (const config of ['.oxlintrc.json', '.oxfmtrc.json', 'tsconfig.json', 'tsconfig.build.json']) {
  check(config, valuesOf(readJson(config), 'files', 'ignorePatterns', 'include', 'exclude'));
}
check('.knip.json', knipGlobs());
check('.dependency-cruiser.cjs', importRuleExpressions(), unmatchedExpressions);
check('scripts/guards/areas.ts', [...valuesOf(areas, 'sources'), ...valuesOf(areas, 'tests').map(filterGlob)]);
const ciFilters = readFileSync('.ci/run', 'utf8').match(/\btest\/\S+/g) ?? [];
check('.ci/run', ciFilters.map(filterGlob));
