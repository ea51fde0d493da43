/** Which commands of a new page reach a group whose release has no schema, and when `flotilla release` asks. */
import { openCluster } from 'flotilla/testing';
import { assert, expect, onTestFinished, test } from 'vitest';
import type { RaftError } from '../../../src/errors.ts';
import type { MachineDefinition } from '../../../src/machine/machine.ts';
import { fullTier } from '../../cases.ts';
import { draftOf, LedgerProject, toCents } from './ledger-project.ts';

type Ledger = MachineDefinition<{ total: number }, { euros: number }, null>;

const question = 'from `revertCommand`';

async function released(prepare = (project: LedgerProject): void => project.installTypeScript()) {
  const project = new LedgerProject();
  project.edit(project.file, 'command: schema,', '');
  prepare(project);
  const first = await project.freeze();
  return { project, first, deployed: await build(project) };
}

async function build(project: LedgerProject): Promise<Ledger> {
  const index = `${project.at(`releases/index.${project.file.slice(-2)}`)}?releases=${project.ids().length}`;
  return ((await import(/* @vite-ignore */ index)) as { machine: Ledger }).machine;
}

/** Pays from a tab with the newest release, while another tab blocks the upgrade. Returns the total, or the error. */
async function payFromNewTab(project: LedgerProject, deployed: Ledger): Promise<unknown> {
  const cluster = await openCluster({ machine: deployed, members: 2 });
  onTestFinished(() => cluster.close());
  const [oldTab, newTab] = cluster.members;
  assert(oldTab && newTab);
  await oldTab.propose({ euros: 1 });
  await newTab.reload({ machine: await build(project) });
  return newTab.propose({ euros: 2 }, { timeoutMs: Infinity }).then(
    async () => (await oldTab.read()).total,
    (error: unknown) => (error as RaftError).code,
  );
}

test('C23 commands of equal types cross several releases in a row', async () => {
  const { project, deployed } = await released();
  for (const limit of [6, 7]) {
    project.set('limit', limit);
    await project.release();
  }
  expect(await payFromNewTab(project, deployed)).toBe(3);
});

test('equal types are no part of the fingerprint, and change no existing release', fullTier, async () => {
  const { project, first, deployed } = await released();
  project.set('limit', 6);
  const unmarked = await project.freeze({ version: 1002, parents: [first] });
  const index = project.read('releases/index.ts');
  await project.release();
  expect(project.read('releases/index.ts')).toBe(index);
  expect(await payFromNewTab(project, deployed)).toBe('VERSION_NOT_IN_FORCE');

  project.remove(`releases/${unmarked}`);
  project.remove('releases/index.ts');
  await project.release();
  expect(await project.head()).toMatchObject({ id: unmarked, parents: [{ id: first, sameCommands: true }] });
});

test.for([
  ['another type', '{ euros: number }', '{ euros: number; note?: string }'],
  ['a type with `any`', '{ euros: number; note: any }', '{ euros: number; note: any }'],
] as const)('commands of %s need the conversion', fullTier, async ([, before, after]) => {
  const { project } = await released((it) => {
    it.installTypeScript();
    it.write({ 'src/payment.ts': `export type Payment = ${before};` });
  });
  project.write({ 'src/payment.ts': `export type Payment = ${after};` });
  project.set('limit', 6);
  expect(await project.refusal()).toContain(question);
});

test('a migration needs the conversion despite equal types, and its stub sends nothing', fullTier, async () => {
  const { project, first, deployed } = await released();
  project.set('unit', 100);
  project.write({ [draftOf(first)]: `export function migrate(state: any) { ${toCents} }` });
  expect(await project.refusal()).toContain(question);
  project.remove(draftOf(first));
  expect(await project.refusal({ draft: true })).toContain(question);
  project.finishDraft(first, toCents);
  await project.release();
  expect(await payFromNewTab(project, deployed)).toBe('VERSION_NOT_IN_FORCE');
});

test('JavaScript needs the conversion at each release, which is no migration to reverse', fullTier, async () => {
  const { project, deployed } = await released((it) => {
    const rules = it.read(it.file).replaceAll(/import type.*| as Payment\[\]|: Payment|: unknown/g, '');
    it.file = 'src/rules.js';
    it.write({ [it.file]: rules });
    it.configure({});
  });
  for (const limit of [6, 5]) {
    project.set('limit', limit);
    const output = await project.refusal();
    expect(output).toContain(question);
    expect(output).not.toContain('have passed this migration');
    const stub = project.drafts.join();
    project.edit(stub, /.*TODO.*\n/, '');
    project.edit(stub, 'return undefined;', 'return command;');
    await project.release();
  }
  expect(await payFromNewTab(project, deployed)).toBe(3);
});
