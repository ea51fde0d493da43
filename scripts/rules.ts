/**
 * `npm run rules`: prints the tests of each protocol rule in docs/internals. A test belongs to the rules that its title
 * begins with; a known bug of another project is tested where a title names one of its threads. Fails when a rule has
 * no test, or shares its id with another rule or with an invariant of the simulator.
 */
import { globSync, readdirSync, readFileSync } from 'node:fs';
import ts from 'typescript';
import { findDuplicates, readInvariantIds, readRules, type Rule } from './rules/rule-ids.ts';
import { command } from './shared/command-line.ts';

const description = `Prints each protocol rule of docs/internals with its page and its tests.
Fails when a rule has none, or a test names a rule that is not there.
Also fails when an id is defined twice, even as an invariant in docs/internals/simulation.md.`;

const { check: isCheck = false } = command('npm run rules --', description)
  .option('--check', 'prints only what is wrong')
  .parse()
  .opts();

interface Test {
  readonly file: string;
  readonly title: string;
  readonly ids: ReadonlySet<string>;
}

function testFiles(): string[] {
  const roots = ['test', 'toolkit/testing', 'e2e'];
  return roots
    .flatMap((root) => readdirSync(root, { recursive: true, encoding: 'utf8' }).map((name) => `${root}/${name}`))
    .filter((name) => /\.(test|spec)\.ts$|acceptance\.ts$/.test(name))
    .sort();
}

/** The rule ids that a title begins with. */
function idsOf(title: string): string[] {
  return (/^(?:[A-Z]\d+ )+/.exec(title)?.[0] ?? '').split(' ').filter((id) => id !== '');
}

function testsIn(file: string): Test[] {
  const text = readFileSync(file, 'utf8');
  // Most files name no rule and no issue, and need not be parsed.
  if (!/['"`][A-Z]\d+ |\w#\d|openraft/.test(text)) return [];
  const source = ts.createSourceFile(file, text, ts.ScriptTarget.Latest, true);
  const tests: Test[] = [];
  const visit = (node: ts.Node, outer: readonly string[]): void => {
    const call = ts.isCallExpression(node) ? asTest(node) : null;
    if (call === null) {
      ts.forEachChild(node, (child) => visit(child, outer));
      return;
    }
    if (call.isGroup) {
      call.body.forEach((child) => visit(child, [...outer, call.title]));
      return;
    }
    const titles = call.title.startsWith('%s') ? namesOfRows(call.rows, source) : [call.title];
    for (const title of titles) {
      const ids = new Set([...outer, title].flatMap(idsOf));
      tests.push({ file, title: [...outer, title].join(' › ').replaceAll(/%[sij]/g, '…'), ids });
    }
  };
  visit(source, []);
  return tests;
}

interface Call {
  readonly title: string;
  readonly isGroup: boolean;
  readonly body: readonly ts.Node[];
  /** The table of `test.each(rows)`. */
  readonly rows: ts.Expression | undefined;
}

/**
 * Recognizes `test(title, ...)`, `describe(title, ...)`, `test.each(rows)(title, ...)` and the like; null for any other
 * call.
 */
function asTest(node: ts.CallExpression): Call | null {
  const [title, ...body] = node.arguments;
  if (title === undefined || !ts.isStringLiteralLike(title)) return null;
  const callee = ts.isCallExpression(node.expression) ? node.expression : undefined;
  const name = /^(test|describe|accept)\b/.exec((callee ?? node).expression.getText())?.[1];
  if (name === undefined) return null;
  return { title: title.text, isGroup: name === 'describe', body, rows: callee?.arguments[0] };
}

/** The first string of each row: of a literal table, or of a named one in the same file. */
function namesOfRows(rows: ts.Expression | undefined, source: ts.SourceFile): string[] {
  if (rows === undefined) return [];
  if (ts.isIdentifier(rows)) {
    for (const statement of source.statements.filter(ts.isVariableStatement)) {
      const found = statement.declarationList.declarations.find(({ name }) => name.getText() === rows.text);
      if (found !== undefined) return namesOfRows(found.initializer, source);
    }
    return [];
  }
  if (!ts.isArrayLiteralExpression(rows)) return [];
  return rows.elements.flatMap((row) => {
    const first = ts.isArrayLiteralExpression(row) ? row.elements[0] : row;
    return first !== undefined && ts.isStringLiteralLike(first) ? [first.text] : [];
  });
}

function isTestOf({ id, threads }: Rule): (test: Test) => boolean {
  return ({ ids, title }) => ids.has(id) || threads.some((thread) => mentions(title, thread));
}

function mentions(title: string, thread: string): boolean {
  const at = title.indexOf(thread);
  return at >= 0 && !/\d/.test(title[at + thread.length] ?? '');
}

// `head` closes the pipe when it has seen enough.
process.stdout.on('error', () => process.exit());

const rules = globSync('docs/internals/**/*.md')
  .flatMap((page) => readRules(readFileSync(page, 'utf8')).map((rule) => ({ ...rule, page })))
  .toSorted((a, b) => a.id.localeCompare(b.id, 'en', { numeric: true }));
const invariantIds = readInvariantIds(readFileSync('docs/internals/simulation.md', 'utf8'));
const tests = testFiles().flatMap(testsIn);
const problems = findDuplicates(rules, invariantIds);
for (const rule of rules) {
  const found = tests.filter(isTestOf(rule));
  if (found.length === 0) problems.push(`${rule.id} has no test: ${rule.text}`);
  if (isCheck) continue;
  console.log(`\n${rule.id} (${rule.page}) ${rule.text}`);
  for (const { file, title } of found) console.log(`  ${file}: ${title}`);
}
const ids = new Set(rules.map(({ id }) => id));
for (const test of tests) {
  for (const id of test.ids) if (!ids.has(id)) problems.push(`${test.file}: ${test.title}: there is no rule ${id}`);
}
for (const problem of problems) console.error(problem);
if (problems.length > 0) process.exitCode = 1;
