/** `flotilla release` and `vite build`, from the first day through edits, migrations and accidents. */
import { cpSync } from 'node:fs';
import { describe, expect, test, vi } from 'vitest';
import { at } from '../../../scripts/shared/pages.ts';
import { BoardGroup, idOf, ToolProject, usePackedPackage, withReview } from './tool-project.ts';

vi.setConfig({ testTimeout: 300_000 });
usePackedPackage();

describe('before the first release', () => {
  test('a build works in CI and without Git, warns, and has the fingerprint of the later release', async () => {
    const project = new ToolProject();
    project.env.CI = 'true';
    expect((await project.vite()).output).toContain('not for deployment');
    const built = await project.build();
    expect(await project.refusal()).toContain('would be lost with its checkout');
    expect(await project.refusal('--check')).toContain('has no release');
    expect(await project.release('--dry-run')).toContain(`would release src/board.ts as releases/${idOf(built)}`);
    expect(project.has('releases')).toBe(false);

    project.env.CI = 'false';
    expect(await project.release()).toContain('Keep releases/ safe');
    expect(project.ids()).toEqual([idOf(built)]);
    expect((await project.vite()).output).not.toContain('not for deployment');
  });

  test('the groups of a deployed build halt under other rules, until --first releases its source', async () => {
    const project = new ToolProject();
    const early = await project.build();
    const group = await BoardGroup.open(early, 'abc');
    for (const limit of [2, 1]) {
      project.setLimit(limit);
      await project.release();
    }
    expect(await group.visit(await project.build())).toBe('UPGRADE_REQUIRED');

    project.setLimit(3);
    expect(await project.release('--first')).toContain(idOf(early));
    project.setLimit(1);
    expect(await project.refusedBuild()).toContain('No release joins');
    expect(await group.visit(await project.deploy())).toBe('/abc');
  });
});

test('a new limit, check, default or command needs no handwritten line, and keeps every card', async () => {
  const project = new ToolProject();
  const group = await BoardGroup.open(await project.deploy(), 'abc');
  project.setLimit(1);
  expect(await project.refusedBuild()).toContain('have changed since the release');
  expect(await group.visit(await project.deploy())).toBe('/abc');
  await expect(group.add('d', 'doing')).rejects.toThrow('full');

  project.edit('src/board.ts', 'id: z.string(),', "id: z.string().min(2), colour: z.string().default('white'),");
  project.edit('src/board.ts', 'z.enum(columnIds) })', "z.enum(columnIds), op: z.enum(['add', 'pin']).optional() })");
  expect(await group.visit(await project.deploy())).toBe('/abc');
  project.edit('src/board.ts', 'const initial', '// A comment\r\n\r\nconst   initial');
  expect(await project.release()).toMatch(/is released as 1003-/);
  expect(Object.keys(project.snapshot('releases')).filter((path) => path.includes('from-'))).toEqual([]);
});

test('tests build the working file, but not into dist, and such a build halts in a deployed group', async () => {
  const project = new ToolProject();
  const group = await BoardGroup.open(await project.deploy(), 'abc');
  project.setLimit(1);
  expect(await project.refusedBuild('--mode', 'test')).toContain('must not be left in dist');
  expect(await project.refusedBuild('--mode', 'staging')).toContain('have changed');
  const tested = await project.build('--mode', 'test');
  await expect((await BoardGroup.open(tested, 'a')).add('b', 'doing')).rejects.toThrow('full');
  expect(await group.visit(tested)).toBe('UPGRADE_REQUIRED');
});

test.each(['typescript', 'typescript7'])('a new column stops at a stub until that is right, with %s', async (name) => {
  const project = new ToolProject();
  project.link('typescript', at(`node_modules/${name}`));
  const first = await project.deploy();
  const group = await BoardGroup.open(first, 'abc');
  project.addColumn();
  expect(await project.refusal('--dry-run')).toContain('state.columns.review');
  expect(project.has('releases/next')).toBe(false);
  const stub = `releases/next/from-${idOf(first)}.ts`;
  expect(await project.refusal()).toContain(`Complete ${stub}:\n  - state.columns.review`);

  project.edit(stub, 'export function migrate(', '// Mine\nexport function migrate(');
  expect(await project.refusal()).toContain('is not finished');
  expect(await project.refusedBuild()).toContain('is not finished');
  project.finishStub();
  expect(await project.refusal()).toMatch(/Line \d+: Property 'review' is missing/);
  project.edit(stub, 'return state;', "throw new Error('later');");
  expect(await project.refusal()).toContain('fails for a group that still has the initial state: later');
  project.edit(stub, "throw new Error('later');", withReview);
  project.edit(stub, 'migrateCommand(', 'migrateCommands(');
  expect(await project.refusal()).toContain('It exports `migrateCommands`');
  project.edit(stub, 'migrateCommands(', 'migrateCommand(');
  expect(project.ids()).toHaveLength(1);

  const second = await project.deploy();
  expect(await group.visit(second)).toBe('/abc/');
  expect(project.read(`releases/${idOf(second)}/from-${idOf(first)}.ts`)).toContain('// Mine');
  expect(project.has('releases/next')).toBe(false);
});

test('a command that a waiting one does not fit, and a loss that begins after the stub, are named', async () => {
  const project = new ToolProject();
  await project.release();
  project.edit('src/board.ts', 'id: z.string(),', 'id: z.string(), by: z.string(),');
  expect(await project.refusal()).toContain('command.by');
  project.finishStub();
  project.edit(project.stub, 'return command;', 'return undefined;');
  project.edit('src/board.ts', ", 'doing']", ']');
  project.edit('src/board.ts', ', doing: []', '');
  expect(await project.refusal()).toContain('state.columns.doing: the new state has no place');
});

test('a revert restores the release from Git, and asks where the cards of the lost column go', async () => {
  const project = new ToolProject();
  const first = await project.deploy();
  project.commit();
  const group = await BoardGroup.open(first, 'abc');
  project.addColumn();
  await project.refusal();
  project.finishStub(withReview);
  expect(await project.release()).toContain('Commit releases/ now');
  await group.visit(await project.build());
  await group.add('r', 'review');
  project.commit();
  expect(await project.release()).not.toContain('Commit');
  expect(await group.visit(first)).toBe('UPGRADE_REQUIRED');

  project.git('revert', '--no-edit', 'HEAD');
  const commit = project.git('rev-parse', 'HEAD');
  expect(await project.refusedBuild()).toContain('was deleted');
  expect(await project.refusal()).toMatch(
    /Restored releases\/1002-[^]*state\.columns\.review: the new state has no place/,
  );
  project.finishStub(
    'const { todo, doing, review } = state.columns; return { columns: { todo: [...todo, ...review], doing } };',
  );
  project.edit(
    project.stub,
    'return command;',
    "return { ...command, to: command.to === 'review' ? 'todo' : command.to };",
  );
  expect(await group.visit(await project.deploy())).toBe('r/abc');
  expect([project.git('rev-parse', 'HEAD'), project.git('diff', '--cached')]).toEqual([commit, '']);
});

test('two deployed branches are joined, despite the conflict in the index', async () => {
  const project = new ToolProject();
  const first = await project.deploy();
  project.commit();
  const [left, right] = [await BoardGroup.open(first, 'abc'), await BoardGroup.open(first, 'abc')];
  project.git('branch', 'other');
  project.edit('src/board.ts', "'full'", "'The column is full.'");
  const reworded = await project.deploy();
  await left.visit(reworded);
  project.commit();

  project.git('switch', 'other');
  project.addColumn();
  await project.refusal();
  project.finishStub(withReview);
  await right.visit(await project.deploy());
  await right.add('r', 'review');
  project.commit();

  expect(() => project.git('merge', 'main')).toThrow();
  expect(project.read('releases/index.ts')).toContain('<<<<<<<');
  await project.refusal();
  expect(project.stub).toContain(idOf(reworded));
  project.finishStub(withReview);
  const merged = await project.deploy();
  expect([await left.visit(merged), await right.visit(merged)]).toEqual(['/abc/', '/abc/r']);
});

test("a stub is not applied past a colleague's release, but --from passes a migration that fails", async () => {
  const project = new ToolProject();
  const first = await project.deploy();
  const group = await BoardGroup.open(first, 'abc');
  await project.refusal('--draft');
  const stale = { [project.stub]: project.read(project.stub).replace(/.*TODO.*/, '') };
  project.finishStub("if (state.columns.doing.length > 0) throw new Error('wrong'); return state;");
  expect(await group.visit(await project.deploy())).toBe('MIGRATION_FAILED');

  project.write(stale);
  expect(await project.refusal()).toContain('which is not the newest release');
  expect(await project.refusal('--from', '7')).toContain(`earlier releases: ${idOf(first)}`);
  await project.release('--from', '1001');
  expect(await group.visit(await project.build())).toBe('/abc');
});

test('a run that is interrupted at any point is completed by the next', async () => {
  const project = new ToolProject();
  await project.release();
  project.addColumn();
  await project.refusal();
  project.finishStub(withReview);
  const before = project.snapshot('releases');
  await project.release();
  const after = project.snapshot('releases');
  const id = project.ids()[1] ?? '';

  // After the folder has its name, but before the index is written and the stub is deleted.
  project.write(before);
  await project.release();
  expect(project.snapshot('releases')).toEqual(after);
  // While the folder is written. No process has such a high id.
  project.write(before);
  cpSync(project.at(`releases/${id}/board.ts`), project.at('releases/.scratch-99999999/board.ts'));
  project.remove(`releases/${id}`);
  await project.release();
  expect(project.snapshot('releases')).toEqual(after);
});

test('refuses to rename the machine, to remove `may`, or to ignore a handwritten migration', async () => {
  const project = new ToolProject();
  project.edit('src/board.ts', "name: 'board',", "name: 'board', may: 'editor',");
  await project.release();
  const released = project.read('src/board.ts');
  const refusalOf = (from: string, to: string): Promise<string> => {
    project.write({ 'src/board.ts': released.replace(from, to) });
    return project.refusal();
  };
  expect(await refusalOf("'board'", "'kanban'")).toContain('The machine was called "board"');
  expect(await refusalOf("may: 'editor',", '')).toContain('cannot remove `may`');
  expect(await refusalOf('const machine', 'const board')).toContain('has no `export const machine');
  expect(await refusalOf('limit = 3', 'limit = JSON.parse("")')).toContain('does not load in Node');
  expect(await refusalOf('initial,', 'initial, version: 2, migrate: () => initial,')).toContain(
    'never calls the conversions',
  );
  expect(project.ids()).toHaveLength(1);
});
