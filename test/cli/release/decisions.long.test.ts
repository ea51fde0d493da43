/** When `flotilla release` releases, asks for a migration, or refuses. The `.real` tests run the packed command. */
import { describe, expect, test, vi } from 'vitest';
import { draftOf, LedgerProject, toCents } from './ledger-project.ts';

async function released(): Promise<{ project: LedgerProject; first: string }> {
  const project = new LedgerProject();
  return { project, first: await project.freeze() };
}

describe('the rules', () => {
  test('get no release while they are unchanged, but a lost index is written again', async () => {
    const { project, first } = await released();
    project.remove('releases/index.ts');
    await project.release({ dryRun: true });
    expect(project.has('releases/index.ts')).toBe(false);
    await project.release();
    expect(await project.check()).toBe(first);
  });

  test('get a successor after an edit, except in a check or a dry run', async () => {
    const { project, first } = await released();
    project.set('limit', 6);
    expect(await project.refusal({ check: true })).toContain('have changed');
    await project.release({ dryRun: true });
    expect(project.ids()).toEqual([first]);
    expect(await project.release()).toContain('Not checked, because TypeScript is not installed');
    expect(await project.head()).toMatchObject({ version: 1002, parents: [{ id: first }] });
  });

  test.each(['CI', 'NETLIFY'])('get no release that would be lost with its checkout (%s)', async (variable) => {
    const project = new LedgerProject();
    vi.stubEnv(variable, 'true');
    expect(await project.refusal()).toContain('would be lost');
    expect(await project.refusal({ first: true })).toContain('would be lost');
    expect(project.ids()).toEqual([]);
  });

  test('fail the checks until their first release, which must be committed', async () => {
    const project = new LedgerProject();
    expect(await project.refusal({ check: true })).toContain('has no release');
    expect(await project.refusal({ checkFolder: project.at('releases') })).toContain('has no release');
    expect(await project.release()).toMatch(/their groups halt[^]*Keep releases\/ safe/);
    expect(await project.check()).toBe(await project.firstId());
  });

  test('may read the clock unless they have `pinned: false`', async () => {
    const project = new LedgerProject();
    project.edit(project.file, 'result: null', 'result: Date.now()');
    project.edit(project.file, 'name:', 'pinned: false, name:');
    expect(await project.refusal()).toContain('differs at each replay');
    project.edit(project.file, 'pinned: false, ', '');
    expect(await project.release()).toContain('Released');
  });

  test('of two machines cannot share a folder', async () => {
    const project = new LedgerProject();
    project.configure({}, { export: 'other' });
    expect(await project.refusal()).toContain('share a folder');
  });
});

test('without a configuration of Vite, each suggested command names the file', async () => {
  const { project } = await released();
  project.remove('vite.config.mjs');
  expect(await project.refusal()).toContain('name the file of your machine');
  project.set('limit', 6);
  expect(await project.refusal({ check: true }, project.file)).toContain('Run `npx flotilla release src/rules.ts` on');
  expect(await project.release({}, project.file)).toContain('run `npx flotilla release src/rules.ts --draft`');
  project.remove('releases/index.ts');
  expect(await project.refusal({ checkFolder: project.at('releases') })).toContain('release MACHINE_FILE`');
});

describe('a migration', () => {
  test.each([
    ['a new field', 'total: 0,', 'total: 0, debt: 0,', 'state.debt: a stored state does not fit'],
    ['a dropped field', 'total: 0,', '', 'state.total: the new state has no place'],
    ['conversions that no release calls', 'name:', 'version: 2, migrate: (state) => state, name:', 'Move them here'],
  ])('is required for %s', async (_, text, replacement, question) => {
    const { project, first } = await released();
    project.edit(project.file, text, replacement);
    expect(await project.refusal()).toContain(question);
    project.finishDraft(first, toCents);
    expect(await project.release()).toContain('Released');
  });

  test('is released for unchanged rules only once it is finished and works', async () => {
    const { project, first } = await released();
    await project.refusal({ draft: true });
    expect(await project.refusal()).toContain('is not finished');
    project.finishDraft(first, 'return;');
    expect(await project.refusal()).toContain('returns no state');
    project.edit(draftOf(first), 'return;', toCents);
    await project.release();
    expect([...(await project.head()).conversions.keys()]).toEqual([first]);
  });

  test('that an interrupted run has released is deleted, but another one from that parent is refused', async () => {
    const { project, first } = await released();
    const second = await project.freezeMigration(first);
    project.write({ [draftOf(first)]: project.read('src/to-cents.ts').replace('100', '1000') });
    expect(await project.refusal()).toContain('not the newest release');
    project.edit(draftOf(first), '1000', '100');
    await project.release();
    expect(await project.check()).toBe(second);
  });

  test('leaves the working files that it imports in place', async () => {
    const { project, first } = await released();
    project.write({
      'src/convert.ts': `export function convert(state) { ${toCents} }`,
      [draftOf(first)]: "import { convert } from '../../src/convert.ts'; export const migrate = convert;",
    });
    await project.release();
    expect(project.drafts).toEqual([]);
    expect(project.has('src/convert.ts')).toBe(true);
  });

  test('is skipped by the parent of `--from`, which comes first', async () => {
    const { project, first } = await released();
    const second = await project.freezeMigration(first);
    expect(await project.refusal({ from: second })).toContain('one of the earlier releases');
    await project.refusal({ from: '1001' });
    project.finishDraft(first, toCents);
    await project.release({ from: first });
    expect((await project.head()).parents).toMatchObject([{ id: first }, { id: second }]);
  });

  test('needs its reverse if a value in a JSON file goes back, but not if another one changes', async () => {
    const project = new LedgerProject();
    project.edit(project.file, /const unit[^]*= 5;/, "import data from './data.json';\nconst { unit, limit } = data;");
    const save = (unit: number, limit: number) => project.write({ 'src/data.json': JSON.stringify({ unit, limit }) });
    save(1, 5);
    const first = await project.freeze();
    save(100, 5);
    await project.freezeMigration(first);
    save(100, 6);
    expect(await project.release()).toContain('Released');
    save(1, 6);
    expect(await project.refusal()).toContain('these groups have passed this migration');
  });

  test('is restored after the revert of its commit, and needs its reverse', async () => {
    const { project, first } = await released();
    project.commit();
    const second = await project.freezeMigration(first);
    project.commit();
    project.git('revert', '--no-edit', 'HEAD');
    expect(await project.refusal()).toContain('these groups have passed this migration');
    expect(project.drafts).toEqual([draftOf(second)]);
  });
});

describe('a merge', () => {
  test('joins both branches, although one of them has the working rules', async () => {
    const { project, first } = await released();
    const limits = new Map<string, number>();
    for (const limit of [6, 7]) {
      project.set('limit', limit);
      limits.set(await project.freeze({ version: 1002, parents: [first] }), limit);
    }
    const heads = project.ids().slice(1);
    project.set('limit', limits.get(heads[0] ?? '') ?? expect.unreachable());
    await project.release();
    expect(await project.head()).toMatchObject({ version: 1003, parents: heads.map((id) => ({ id })) });
  });

  test('asks the branch that has not passed the migration of the other one', async () => {
    const { project, first } = await released();
    project.set('limit', 6);
    const euros = await project.freeze({ version: 1002, parents: [first] });
    project.set('unit', 100);
    const cents = await project.freezeMigration(first);
    expect(await project.refusal()).toContain(`${cents}/to-cents.ts: other groups pass this migration`);
    expect(project.drafts).toEqual([draftOf(euros)]);
    project.finishDraft(euros, toCents);
    await project.release();
    expect([...(await project.head()).conversions.keys()]).toEqual([euros]);
  });

  test('takes a migration that another file defines for a real one', async () => {
    const { project, first } = await released();
    project.write({
      'src/convert.ts': `export function migrate(state) { ${toCents} }`,
      'src/step.ts': "export { migrate } from './convert.ts';",
    });
    await project.freeze({ version: 1002, parents: [first], conversions: 'src/step.ts' });
    project.set('limit', 6);
    await project.freeze({ version: 1002, parents: [first] });
    expect(await project.refusal()).toContain('step.ts: other groups pass this migration');
  });

  test('asks both branches if a draft is older than the merge', async () => {
    const { project, first } = await released();
    project.set('limit', 6);
    const euros = await project.freeze({ version: 1002, parents: [first] });
    await project.refusal({ draft: true });
    project.finishDraft(euros, 'return { ...state, total: -state.total };');
    project.set('unit', 100);
    const cents = await project.freezeMigration(first);
    const output = await project.refusal();
    expect(output).toContain(`Correct ${draftOf(euros)}:\n  - releases/${cents}/to-cents.ts: other groups pass`);
    expect(output).toContain(`Complete ${draftOf(cents)}:\n  - ${draftOf(euros)}: other groups pass`);
  });
});

describe('deployed rules without a release', () => {
  test('keep the id of their build with `--first`', async () => {
    const { project, first } = await released();
    project.set('limit', 6);
    await project.release({ first: true });
    expect(project.ids()).toEqual([first, await project.firstId()].sort());
  });

  test('keep their version with `--adopt`, which works only once', async () => {
    const project = new LedgerProject();
    await project.release({ adopt: true });
    expect(await project.head()).toMatchObject({ version: 1, adopted: true });
    project.set('limit', 6);
    expect(await project.refusal({ adopt: true })).toContain('only one machine can be adopted');
    expect(project.ids()).toHaveLength(1);
  });
});

describe('an adoption', () => {
  const secondMachine = "export const other = defineMachine({ name: 'other', initial: 0, apply: () => ({}) });\n";

  test('freezes only the named one of two configured machines', async () => {
    const project = new LedgerProject();
    project.write({ [project.file]: project.read(project.file) + secondMachine });
    project.configure({}, { export: 'other', folder: 'others' });
    expect(await project.refusal({ adopt: true })).toContain('Name the machine to adopt');
    await project.release({ adopt: true, export: 'other' });
    expect([project.ids().length, project.ids('others').length]).toEqual([0, 1]);
  });

  test('without the plugin does not guess between two exports, and asks for a plugin for the named one', async () => {
    const project = new LedgerProject();
    project.edit(project.file, 'export const machine', `${secondMachine}export const ledger`);
    project.configure();
    await expect(project.release({ adopt: true }, project.file)).rejects.toThrow('Add --export');
    const output = await project.release({ adopt: true, export: 'ledger' }, project.file);
    expect(output).toContain("releases('src/rules.ts', { export: 'ledger' })");
  });
});

describe('a new shape that shows only in the types', () => {
  async function withField(field: string): ReturnType<typeof released> {
    const { project, first } = await released();
    project.installTypeScript();
    project.edit('src/payment.ts', ' }', `; ${field} }`);
    return { project, first };
  }

  test('fails the check', async () => {
    const { project } = await withField('note?: string');
    expect(await project.refusal({ check: true })).toContain('state.payments[].note');
  });

  test('needs a migration of the state and the commands, which must keep the stored values', async () => {
    const { project, first } = await withField('tags: string[]');
    expect(await project.refusal()).toMatch(/state\.payments\[\]\.tags[^]*command\.tags/);
    expect(project.read(draftOf(first))).toContain('may already have the new shape');
  });

  test('needs a migration if an optional field of an item is renamed', async () => {
    const project = new LedgerProject();
    project.installTypeScript();
    project.edit('src/payment.ts', ' }', '; note?: string }');
    await project.freeze();
    project.edit('src/payment.ts', 'note', 'remark');
    expect(await project.refusal()).toContain('state.payments[].note: the new state has no place');
  });

  test('is compared with each branch of a merge, after the migration of that branch', async () => {
    const { project, first } = await released();
    project.installTypeScript();
    project.set('limit', 6);
    const one = await project.freeze({ version: 1002, parents: [first] });
    project.set('limit', 7);
    const other = await project.freeze({ version: 1003, parents: [first] });
    project.edit('src/payment.ts', ' }', '; note: string }');
    project.write({ [draftOf(one)]: "export const migrateCommand = () => ({ euros: 0, note: '' });" });
    const [forOne, forOther] = (await project.refusal()).split(`Complete ${draftOf(other)}`);
    expect(forOne).not.toContain('command.note');
    expect(forOther).toContain('command.note');
  });

  test('is refused with a migration that does not compile', async () => {
    const { project, first } = await withField('note?: string');
    project.write({ [draftOf(first)]: 'export const migrateCommand = (old: object) => ({ euros: Number(old.sum) });' });
    expect(await project.refusal()).toContain("Line 1: Property 'sum' does not exist");
  });

  test('is reported as unchecked if the compiler crashes', async () => {
    const { project } = await released();
    project.install('typescript', {}, '');
    project.edit('src/payment.ts', 'number', 'string');
    expect(await project.release()).toContain('Not checked, because TypeScript could not compare');
  });
});
