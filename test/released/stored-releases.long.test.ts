/** The fingerprints, splits and copies that release 0.8.0 has stored. README.md describes the databases. */
import { join } from 'node:path';
import { describe, expect, onTestFinished, test } from 'vitest';
import { LevelDatabase } from '../../src/node/index.ts';
import { Tabs } from '../host/tabs.ts';
import { fork, type ListMachine } from '../machine/releases/lists.ts';
import { temporaryFolder } from '../server/hosting/fixture.ts';
import { extract, madeBy } from './archives.ts';
import { watchLevelDb } from './watch-leveldb.ts';

const { invite } = (madeBy('f9bebdbc') as { readonly split: { readonly invite: string } }).split;
const { root, a, b, merged } = fork();
const isLevelBusy = watchLevelDb();
const survivingState = ['1', '1:shared', '1:ann'];
const yieldedState = ['1', '1:shared', '1:ben'];

async function openStore(tabs: Tabs, path: string) {
  const folder = temporaryFolder();
  extract('f9bebdbc', 'clients.br', folder);
  const database = await LevelDatabase.open(join(folder, path));
  onTestFinished(() => database.close());
  tabs.isDiskBusy = isLevelBusy;
  const host = tabs.hostOn(database, database.host, {});
  onTestFinished(() => host.close());
  return { host, database, open: () => tabs.outcome(host.join(root, invite, { outbox: true })) };
}

describe.each(['logged', 'compacted'])('a %s upgrade', (path) => {
  async function open(tabs: Tabs, machine: ListMachine) {
    const { host } = await openStore(tabs, path);
    const [record = expect.fail('no group is stored')] = await host.groups();
    return tabs.outcome(host.open(machine, record));
  }

  test('C20 keeps its release, from which a merge continues', async () => {
    const tabs = new Tabs();
    const group = await open(tabs, merged);
    await tabs.outcome(group.upgrade());
    await tabs.outcome(group.propose('today'));
    expect(group.state).toEqual(['1', '1:x', '1>a', 'a:y', 'a:z', 'a>f', 'f:today']);
  });

  test('C21 halts another release with the same number', async () => {
    const tabs = new Tabs();
    const group = await open(tabs, b);
    const proposal = tabs.outcome(group.propose('today'));
    await expect(proposal).rejects.toMatchObject({ code: 'UPGRADE_REQUIRED' });
    await expect(proposal).rejects.toThrow(a.fingerprint ?? expect.fail());
  });
});

test.each([
  ['survivor', true, survivingState],
  ['other', false, yieldedState],
])('M24 a side remembers its split while it is alone: %s', async (side, isSurvivor, state) => {
  const group = await (await openStore(new Tabs(), `split/${side}`)).open();
  expect([group.split, group.state]).toEqual([{ isSurvivor }, state]);
});

test.each([
  ['split', []],
  ['yielded', ['1:waiting']],
  ['rejoined', ['1:waiting']],
])('M25 a side that has %s ends in the surviving history, with its outbox and a copy', async (stage, waiting) => {
  const tabs = new Tabs();
  const store = await openStore(tabs, `${stage}/other`);
  if (stage === 'split') await tabs.outcome((await store.open()).yieldToSurvivor());
  const other = await store.open();
  const survivor = await (await openStore(tabs, `${stage}/survivor`)).open();
  await tabs.outcome(other.propose('today', { timeoutMs: Infinity }));
  await tabs.outcome(survivor.barrier());
  for (const group of [survivor, other]) expect(group.state).toEqual([...survivingState, ...waiting, '1:today']);
  await tabs.until(() => !survivor.split && !other.split, 'the end of the split');

  const copies = await tabs.outcome(other.listCopies());
  expect(copies).toMatchObject([{ commands: ['ben'], isComplete: true }]);
  const record = await store.database.group(copies[0]?.id ?? expect.fail());
  const copy = await tabs.outcome(store.host.open(root, record ?? expect.fail('the copy is not stored')));
  expect(copy.state).toEqual(yieldedState);
});
