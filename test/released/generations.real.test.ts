/** Today's hosting Worker and commands continue a site that release 0.9.0 has rolled back, in workerd. */
import { cpSync, readdirSync } from 'node:fs';
import { join } from 'node:path';
import { expect, test, vi } from 'vitest';
import { defineMachine } from '../../src/machine/define/reducer.ts';
import { Browser, ended, flotilla, HostedSite, patiently } from '../server/edge/hosted-site.ts';
import { startWorker, workerEntry } from '../server/edge/hosting.ts';
import { withOperator } from '../server/edge/operator.ts';
import type { Workerd } from '../server/edge/workerd.ts';
import { temporaryFolder } from '../server/hosting/fixture.ts';
import { extract, madeBy } from './archives.ts';
import { notesBy } from './server-groups.ts';

vi.setConfig({ testTimeout: 240_000 });

const { id, invite } = (madeBy('0f70c17e') as { readonly site: Readonly<Record<'id' | 'invite', string>> }).site;

function unpack(part: 'data' | 'backup'): string {
  const folder = temporaryFolder();
  extract('0f70c17e', 'site.br', folder);
  return join(folder, part);
}

async function visit(worker: Workerd): Promise<Browser> {
  const browser = await new Browser(notesBy(defineMachine)).open(invite, await worker.address('/signaling'));
  await browser.write('today');
  return browser;
}

test('continues on the stored objects, keeps the generations, and undoes the rollback', async () => {
  const prepare = (data: string): void => cpSync(unpack('data'), data, { recursive: true });
  // The Worker's name is a part of the path of its objects.
  const worker = await startWorker(workerEntry(), { ...withOperator, prepare, config: { name: 'counter' } });
  const browser = await visit(worker);
  expect(browser.items).toEqual(['early', 'after', 'today']);

  const backup = unpack('backup');
  const generations = join(backup, 'generations', id);
  const stored = readdirSync(generations);
  expect(await flotilla(['backup', worker.at('/'), backup, '--keep-days', '30'])).toEqual(ended(0, 'saved: 1'));
  const kept = readdirSync(generations);
  expect(kept).toEqual(expect.arrayContaining(stored));
  expect(kept).toHaveLength(stored.length + 1);

  const replaced = join(generations, stored.find((name) => name.includes('.replaced.')) ?? expect.fail());
  expect(await flotilla(['rollback', worker.at('/'), replaced])).toEqual(ended(0, 'was rolled back'));
  await expect.poll(() => browser.group.status().stopped?.code, patiently).toBe('RECOVERED');
  await browser.write('undone');
  expect(browser.items).toEqual(['early', 'dropped', 'undone']);
});

test('restores the backup with its inventory, in the state after the rollback', async () => {
  const site = await HostedSite.start();
  expect(await site.restore(unpack('backup'), '--moved')).toEqual(ended(0, 'restored: 1,'));
  expect((await visit(site.worker)).items).toEqual(['early', 'after', 'today']);
});
