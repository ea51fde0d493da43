/** A page of the previous release, without WebRTC, in a group on today's server. */
import { expect, onTestFinished, test, vi } from 'vitest';
import { defineMachine } from '../../src/machine/define/reducer.ts';
import { freshDirectory, until, visitor } from '../cli/server-process.ts';
import type { List, list } from '../host/tabs.ts';
import { guardedAt2, listAt } from '../server/backend/backend-machines.ts';
import { createInPage, mount, polling } from '../server/mounted.ts';
import { released } from './released-code.ts';
import { lenient } from './lenient.ts';

const definition = {
  name: 'list',
  initial: [] as string[],
  apply: (state: string[], command: string) => ({ state: [...state, command], result: state.length + 1 }),
};

const open: typeof list = lenient(defineMachine(definition));
const guarded: typeof list = lenient(defineMachine({ ...definition, may: 'editor' }));

async function joinAsReleased(invite: string, machine: typeof list): Promise<List> {
  const database = await released.LevelDatabase.open(freshDirectory());
  const group = await released.joinGroup({ machine, invite, database });
  onTestFinished(() => {
    group.close();
    return database.close();
  });
  await until(group, ({ member }) => member.members.some(({ isSelf, kind }) => isSelf && kind === 'voter'));
  return group;
}

test('U1 U2 presence is relayed with its user to and from a released page, and that of the backend is not', async () => {
  const { flotilla } = await mount();
  const backend = await flotilla.open({ name: 'board', machine: guarded });
  backend.presence.set('backend');
  const old = await joinAsReleased(backend.invite, released.defineMachine({ ...definition, may: 'editor' }));
  old.presence.set('old');
  const page = await (await visitor()).join(guarded, backend.invite);
  page.presence.set('new');
  await expect.poll(() => page.presence.others, polling).toMatchObject([{ user: old.me?.id, value: 'old' }]);
  expect(await old.propose('a')).toBe(1);
  await expect.poll(() => old.presence.others, polling).toMatchObject([{ user: page.me?.id, value: 'new' }]);
  expect(backend.presence.others).toEqual([]);
});

test.each([
  ['follows', listAt(2)],
  ['leads', listAt(2)],
  ['lacks access control', guardedAt2],
])('U4 a backend upgrades while a released voter %s, and the group continues', async (behaviour, machine) => {
  const server = await mount();
  const { invite } = await server.flotilla.open({ name: 'board', machine: open });
  const old = await joinAsReleased(invite, released.defineMachine(definition));
  const job = vi.fn();
  old.runInOneTab(() => void job('old'));
  await expect.poll(() => job.mock.lastCall, polling).toEqual(['old']);
  const backend = await server.flotilla.open({ name: 'board', machine });
  if (behaviour === 'leads') await old.members.transferLeadership(old.memberId);
  await backend.upgrade();
  await until(old, ({ member }) => member.halted?.code === 'UPGRADE_REQUIRED');
  expect(await backend.propose('a')).toBe(1);

  const page = await (await visitor()).join(machine, invite);
  page.runInOneTab(() => void job('new'));
  await expect.poll(() => job.mock.lastCall, polling).toEqual(['new']);
  await server.restart();
  old.close();
  expect(await page.propose('b', { timeoutMs: polling.timeout })).toBe(2);
});

test("U4 a backend does not overrule the voters of a page's group", async () => {
  const { flotilla } = await mount();
  const page = await createInPage(flotilla.address('board'));
  await page.propose('a');
  const backend = await flotilla.open({ name: 'board', machine: listAt(2) });
  await expect(backend.upgrade({ timeoutMs: 900 })).rejects.toThrow();
  expect(await page.propose('b')).toBe(2);
});
