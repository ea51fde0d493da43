/** Follows "Test a deployment" of `docs/guides/testing.md` in a new starter project. */
import { cpSync, mkdirSync, readdirSync, readFileSync, rmSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { freePort } from '../scripts/shared/free-port.ts';
import { at } from '../scripts/shared/pages.ts';
import { type CreatedProject, createProject } from './created-project.ts';
import { expect, test } from './fixtures.ts';

const guide = readFileSync(at('docs/guides/testing.md'), 'utf8');
const section = /^## Test a deployment$.*?^## /ms.exec(guide)?.[0] ?? '';
const [commands = '', configuration = '', spec = ''] = [...section.matchAll(/```\w+\n(.*?)```/gs)].map(
  ([, code]) => code,
);
const [buildOld = '', release = '', buildNew = ''] = commands.split('\n');

let project: CreatedProject;
const pathOf = (file: string): string => join(project.folder, file);
/** In CI, `flotilla release` would only check. */
const run = (line: string): Promise<string> => project.run('env', '-u', 'CI', ...line.split(' '));

function edit(file: string, from: string | RegExp, to: string): void {
  const text = readFileSync(pathOf(file), 'utf8');
  expect(text).toMatch(from instanceof RegExp ? from : new RegExp(from.replaceAll(/\W/g, '\\$&')));
  writeFileSync(pathOf(file), text.replace(from, to));
}

test.describe.configure({ timeout: 600_000 });

test.beforeAll(async () => {
  test.setTimeout(600_000);
  project = await createProject();
  const ports: Record<string, number> = { 4281: await freePort(), 4282: await freePort() };
  const withPorts = (code: string): string => code.replaceAll(/428[12]/g, (port) => String(ports[port]));
  mkdirSync(pathOf('deployment'));
  writeFileSync(pathOf('deployment.config.ts'), withPorts(configuration));
  writeFileSync(pathOf('deployment/board.spec.ts'), withPorts(spec));
  await run(release);
  await run(buildOld);

  edit('src/board.ts', "'done'] as const", "'done', 'review'] as const");
  edit('src/board.ts', "done: { name: 'Done' },", "done: { name: 'Done' }, review: { name: 'Review' },");
  edit('src/board.ts', 'done: [] }', 'done: [], review: [] }');
  await expect(run(release)).rejects.toThrow('state.columns.review');
  cpSync(pathOf('releases'), pathOf('../releases-with-stub'), { recursive: true });
});

test.afterAll(() => project.remove());

/** Releases the new column with a migration that returns these columns, and runs the guide's test. */
async function testDeployment(columns: string): Promise<string> {
  rmSync(pathOf('releases'), { recursive: true });
  cpSync(pathOf('../releases-with-stub'), pathOf('releases'), { recursive: true });
  const stub = `releases/next/${readdirSync(pathOf('releases/next')).find((name) => name.startsWith('from-'))}`;
  edit(stub, /.*TODO.*\n/, '');
  edit(stub, 'return state;', `return { ...state, columns: ${columns} };`);
  await run(release);
  await run(buildNew);
  return run('npx playwright test --config deployment.config.ts');
}

test("the guide's test of a deployment passes with a correct migration @long", async () => {
  const output = await testDeployment('{ ...state.columns, review: [] }');
  expect(output).toContain('1 passed');
});

test("the guide's test of a deployment catches a migration that drops a card @long", async () => {
  const failure = testDeployment('{ ...state.columns, doing: state.columns.doing.slice(1), review: [] }');
  await expect(failure).rejects.toThrow(/toHaveText.*\n +- +"Cook",\n +"Shop",\n +"Swim",/s);
});
