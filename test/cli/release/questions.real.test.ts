/** What `flotilla release` asks for although the code or the types fit: merges, reverts, and changed types. */
import { expect, test, vi } from 'vitest';
import { fullTier } from '../../cases.ts';
import { BoardGroup, ToolProject, usePackedPackage } from './tool-project.ts';

vi.setConfig({ testTimeout: 300_000 });
usePackedPackage();

const converting = (method: string): string =>
  `return { columns: { ...state.columns, doing: state.columns.doing.map(({ id }) => ({ id: id.${method}() })) } };`;

/** Releases rules that store capitals, and returns the path of their migration. */
async function storeCapitals(project: ToolProject): Promise<string> {
  project.edit('src/board.ts', '{ id }]', '{ id: id.toUpperCase() }]');
  await project.refusal('--draft');
  project.finishStub(converting('toUpperCase'));
  await project.release();
  const [first, second] = project.ids();
  return `releases/${second}/from-${first}.ts`;
}

/** Leaves `main` with a new limit, and the branch `capitals` with a migration, whose path it returns. */
async function branchOut(project: ToolProject): Promise<string> {
  await project.release();
  project.commit();
  project.git('switch', '--create', 'capitals');
  const migration = await storeCapitals(project);
  project.commit();
  project.git('switch', 'main');
  project.setLimit(4);
  await project.release();
  project.commit();
  return migration;
}

test('a merge asks for the migration of the other branch, and a later revert for its reverse', fullTier, async () => {
  const project = new ToolProject();
  const migration = await branchOut(project);
  const group = await BoardGroup.open(await project.build(), 'abc');
  expect(() => project.git('merge', 'capitals')).toThrow();
  await project.refusal();
  expect(project.read(project.stub)).toContain(`${migration}: other groups pass this migration`);
  project.finishStub(converting('toUpperCase'));
  expect(await group.visit(await project.deploy())).toBe('/ABC');

  project.setLimit(5);
  project.edit('src/board.ts', 'id: id.toUpperCase()', 'id');
  expect(await project.refusal()).toContain(`${migration}: these groups have passed`);
  project.finishStub(converting('toLowerCase'));
  expect(await group.visit(await project.deploy())).toBe('/abc');
});

test('a draft from before a merge does not answer for it, and the other branch is asked too', fullTier, async () => {
  const project = new ToolProject();
  const migration = await branchOut(project);
  await project.refusal('--draft');
  const draft = project.stub;
  project.finishStub(converting('trim'));
  expect(() => project.git('merge', 'capitals')).toThrow();
  const output = await project.refusal();
  expect(output).toContain(`Correct ${draft}:\n  - ${migration}`);
  expect(output).toContain(`  - ${draft}: other groups pass`);

  const id = migration.split('/')[1] ?? '';
  project.edit(draft, 'no other release', id);
  project.finishStub(converting('trim'), `releases/next/from-${id}.ts`);
  expect(await project.release()).toContain('Released');
});

test('the revert of a migration that came without new rules asks for its reverse', fullTier, async () => {
  const project = new ToolProject();
  await project.release();
  project.commit();
  await project.refusal('--draft');
  project.finishStub(converting('toUpperCase'));
  await project.release();
  project.commit();
  project.git('revert', '--no-edit', 'HEAD');
  expect(await project.refusal()).toContain('these groups have passed this migration');
});

const cards = `import { defineMachine } from 'flotilla';
import type { Card } from './card.ts';

export const machine = defineMachine({
  name: 'cards',
  initial: [] as Card[],
  apply: (cards, card: Card) => ({ state: [...cards, card], result: null }),
});
`;

test('a new shape in the types needs a release', fullTier, async () => {
  const project = new ToolProject({ 'src/board.ts': cards, 'src/card.ts': 'export type Card = { text: string };' });
  await project.release();
  project.edit('src/card.ts', 'text', 'readonly text');
  expect(await project.release()).toMatch(/^src\/board.ts is released as 1001-/);
  project.edit('src/card.ts', ' }', '; done?: boolean }');
  expect(await project.refusal()).toContain('from `revertCommand`');
  project.finishStub();
  expect(await project.release()).toMatch(/^Released .*1002-/);

  project.edit('src/card.ts', ' }', '; tags: string[] }');
  project.env.CI = 'true';
  for (const args of [[], ['--check']]) expect(await project.refusal(...args)).toContain('state[].tags');

  project.env.CI = 'false';
  await project.refusal();
  const stub = project.read(project.stub);
  expect(stub).toContain('may already have the new shape');
  expect(stub).toMatch(/function revertCommand.*\n +return undefined;/);
  project.finishStub('return state.map((card) => ({ tags: [], ...card }));');
  project.edit(project.stub, 'return command;', 'return { tags: [], ...command };');
  await project.release();
  expect(await project.release('--check')).toContain('is released as 1003-');
});

test('a comment is no new shape, also beside types that differ between two copies', fullTier, async () => {
  const card = `import type { Table } from 'flotilla';
    declare const brand: unique symbol;
    enum Rank { Low, High }
    enum Kind { Note = 'note' }
    type Part = { rank: Rank; link?: never } | { link: string } | [Kind, Date];
    export interface Card { id: string & { [brand]: true }; parts: Part[]; below: Card[]; byId: Table<string, Part>; more: unknown }`;
  const project = new ToolProject({ 'src/board.ts': cards, 'src/card.ts': card });
  await project.release();
  project.edit('src/card.ts', 'export', '/** A card. */ export');
  expect(await project.release()).toMatch(/^src\/board.ts is released as 1001-/);
});
