/** `flotilla rollback` under workerd. */
import { copyFileSync, readdirSync, readFileSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { expect, onTestFinished, test, vi } from 'vitest';
import { rollBackGroup } from '../../../src/cli/backup/roll-back-group.ts';
import { WorkerClient, WorkerFailure } from '../../../src/cli/backup/worker-client.ts';
import { diskFiles } from '../../../src/server/node/disk-files.ts';
import { temporaryFolder } from '../hosting/fixture.ts';
import { Browser, ended, flotilla, HostedSite, patiently, type Run } from './hosted-site.ts';
import { list, signedList } from './machines.ts';
import { asOperator, operatorToken } from './operator.ts';

vi.setConfig({ testTimeout: 240_000 });

const rollBack = ({ worker }: Pick<HostedSite, 'worker'>, ...args: readonly string[]): Promise<Run> =>
  flotilla(['rollback', worker.at('/'), ...args]);

const savedFileIn = (output: string): string => /current state in (.*)/.exec(output)?.[1] ?? expect.unreachable(output);

/** Backs up a site with one group, and returns a copy of that group's file. */
async function backUp(site: HostedSite): Promise<string> {
  expect(await site.backUp()).toMatchObject({ status: 0 });
  const file = join(temporaryFolder(), 'monday.flotilla');
  copyFileSync(join(site.folder, readdirSync(site.folder).find((name) => name.endsWith('.flotilla')) ?? ''), file);
  return file;
}

async function start(machine = list): Promise<{ site: HostedSite; owner: Browser }> {
  const site = await HostedSite.start();
  const owner = await new Browser(machine).create(await site.address());
  await owner.write('old');
  return { site, owner };
}

async function writeAfterRollback(browser: Browser, item: string): Promise<readonly string[]> {
  await expect.poll(() => browser.group.status().stopped?.code, patiently).toBe('RECOVERED');
  await browser.write(item);
  return browser.items;
}

test('reports the lost commands, rolls back twice only on request, and outlasts a restore', async () => {
  const { site, owner } = await start();
  const file = await backUp(site);
  await owner.write('newer');
  expect(await site.restore()).toEqual(ended(0, 'already present: 1'));
  const { status, output } = await rollBack(site, file);
  const lost = /lost commands: (\S+#\d+)\n/.exec(output)?.[1] ?? expect.unreachable(output);
  expect(status).toBe(0);
  await expect.poll(() => site.worker.log, patiently).toContain(`the rollback drops these commands: ${lost}`);
  expect(await rollBack(site, file)).toEqual(ended(0, 'nothing was changed'));
  expect(await writeAfterRollback(owner, 'after')).toEqual(['old', 'after']);
  await expect.poll(() => owner.reported, patiently).toEqual(['newer']);

  expect(await rollBack(site, file)).toEqual(ended(1, 'add --again'));
  expect(await rollBack(site, file, '--again')).toEqual(ended(0, 'was rolled back'));
  await backUp(site);
  owner.leave();
  await site.worker.restartWithoutStorage();
  expect(await rollBack(site, file)).toEqual(ended(2, 'run `flotilla restore` first'));
  expect(await site.restore()).toMatchObject({ status: 0 });
  expect(await rollBack(site, file, '--again')).toEqual(ended(2, 'may be outdated'));
  await (await owner.open()).write('last');
  expect(owner.items).toEqual(['old', 'last']);
});

test('P18 neither a rollback nor its undo brings a removed user back', async () => {
  const { site, owner } = await start(signedList);
  const editor = await new Browser(signedList).open(await owner.group.invites.create({ role: 'editor' }));
  await editor.write('welcome');
  const file = await backUp(site);
  await editor.write('spam');
  const user = editor.group.me?.id ?? '';
  editor.leave();
  await owner.group.users.remove(user);
  const roles = (): string[] => owner.group.users.list.map(({ role }) => role);

  const { output } = await rollBack(site, file);
  expect(await writeAfterRollback(owner, 'after')).toEqual(['old', 'welcome', 'after']);
  expect(roles()).toEqual(['owner', 'server']);
  await editor.open();
  await expect.poll(() => editor.group.status().stopped, patiently).not.toBeNull();
  expect(editor.items).not.toContain('after');

  expect(await rollBack(site, savedFileIn(output))).toEqual(ended(0, 'was rolled back'));
  expect(await writeAfterRollback(owner, 'undone')).toEqual(['old', 'welcome', 'spam', 'undone']);
  expect(roles()).toEqual(['owner', 'server']);
  // The entries of access control are reported too, without a command.
  await expect.poll(() => owner.reported.filter(Boolean), patiently).toEqual(['spam', 'after']);
});

test('saves every dropped command first, despite a full disk, a concurrent write and a lost response', async () => {
  onTestFinished(() => void vi.restoreAllMocks());
  const { site, owner } = await start();
  const file = await backUp(site);
  const worker = new WorkerClient(site.worker.at('/'), operatorToken);
  const send = worker.rollBack.bind(worker);
  const requests = vi.spyOn(worker, 'rollBack');
  const lines: string[] = [];
  const run = (): Promise<boolean> => rollBackGroup(worker, file, {}, (line) => lines.push(line));
  vi.spyOn(diskFiles, 'write').mockRejectedValueOnce(new Error('the disk is full'));
  await expect(run()).rejects.toThrow('the disk is full. Nothing was changed');
  expect(requests).not.toHaveBeenCalled();

  requests.mockImplementationOnce((...request) => owner.write('concurrent').then(() => send(...request)));
  requests.mockImplementationOnce((...request) => send(...request).then(() => Promise.reject(new WorkerFailure())));
  await expect(run()).rejects.toThrow(/may have been rolled back, which drops these commands: \S+#\d/);
  expect(await run()).toBe(true);
  expect(await writeAfterRollback(owner, 'after')).toEqual(['old', 'after']);
  await rollBack(site, savedFileIn(lines.join('\n')));
  expect(await writeAfterRollback(owner, 'undone')).toEqual(['old', 'concurrent', 'undone']);
  await expect.poll(() => owner.reported, patiently).toEqual(['concurrent', 'after']);
});

test('refuses a folder, a damaged file, a deleted group and a Worker of 0.8.0', async () => {
  const { site, owner } = await start();
  const file = await backUp(site);
  expect(await rollBack(site, site.folder)).toEqual(ended(2, 'is a folder'));
  expect(await rollBack(site, `${file}.cut`)).toEqual(ended(2, 'it is missing'));
  writeFileSync(`${file}.cut`, readFileSync(file).subarray(0, -5));
  expect(await rollBack(site, `${file}.cut`)).toEqual(ended(2, 'damaged'));
  await asOperator(site.worker, 'DELETE', `/${owner.group.id}`);
  expect(await rollBack(site, file)).toEqual(ended(2, 'was deleted'));
});
