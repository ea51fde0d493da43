import { rmSync } from 'node:fs';
import { expect, test, vi } from 'vitest';
import { tableOf } from '../../../src/features/access-control/member/access-policy.ts';
import { resolveRoom } from '../../../src/features/rooms/resolve-room.ts';
import { newAccess } from '../../../src/identity/derived-keys.ts';
import { randomBytes } from '../../../src/identity/crypto.ts';
import { signalingOf } from '../../../src/identity/invite.ts';
import { NodeServer } from '../../../src/server/node/node-server.ts';
import { newGroupId } from '../../../src/storage/new-member.ts';
import { list } from '../../host/tabs.ts';
import { temporaryFolder } from '../hosting/fixture.ts';
import { until, visitor } from '../../cli/server-process.ts';
import { guarded, guardedAt2, listAt } from './backend-machines.ts';
import { createInPage, mount, type Mounted, polling } from '../mounted.ts';

const board = { name: 'board', machine: list };
const namesOf = ({ flotilla }: Mounted): NodeServer['namespaces'] =>
  flotilla instanceof NodeServer ? flotilla.namespaces : expect.fail();

test("only reads a page's group until an owner grants a role, and can still recover it", async () => {
  const { flotilla } = await mount();
  const host = await visitor();
  const page = await host.create(guarded, signalingOf(flotilla.address('board')));
  await until(page, ({ member }) => member.role === 'follower' && member.leader !== null);
  const group = await flotilla.open({ name: 'board', machine: guarded });
  await expect(group.propose('a')).rejects.toMatchObject({
    code: 'NOT_ALLOWED',
    message: expect.stringMatching(/users\.setRole/) as string,
  });
  const { id, device } = group.me ?? expect.fail();
  await page.users.setRole(id, 'editor');
  await group.barrier();
  expect(await group.propose('a')).toBe(1);
  expect(tableOf(host.replicaOf(page.id)?.member)?.mayRecover(device)).toBe(true);
});

test("P58 cannot add roles to a page's group, and is no owner once its creator has", async () => {
  const { flotilla } = await mount();
  const creator = await visitor();
  const page = await creator.create(list, signalingOf(flotilla.address('board')));
  await until(page, ({ member }) => member.role === 'follower' && member.leader !== null);
  await page.propose('a');
  const { invite } = page;
  page.close();
  const group = await flotilla.open({ name: 'board', machine: guardedAt2 });
  await expect(group.upgrade()).rejects.toMatchObject({ code: 'NOT_ALLOWED' });
  const upgraded = await creator.join(guardedAt2, invite);
  await upgraded.upgrade();
  await upgraded.propose('b');
  await group.barrier();
  expect(group.me?.role).toBe('server');
});

test("a room under a backend's namespace waits for an invite", async () => {
  const { flotilla } = await mount();
  await flotilla.open(board);
  const waiting = vi.fn();
  const key = { id: newGroupId(randomBytes), access: newAccess(randomBytes) };
  const request = { signaling: signalingOf(flotilla.address('board')), wanted: null, waiting };
  resolveRoom(await visitor(), list, key, request).catch(() => undefined);
  const cause = { kind: 'server-refused', reason: 'invite-required' };
  await vi.waitFor(() => expect(waiting).toHaveBeenCalledWith(expect.anything(), cause), polling);
});

test("the server's log is compacted when only the backend writes", async () => {
  const server = await mount();
  const group = await server.flotilla.open(board);
  for (let count = 0; count < 6; count++) await group.propose('x'.repeat(900_000));
  const database = namesOf(server).find('board')?.core.deps.database;
  await vi.waitFor(async () => expect((await database?.committed(group.id))?.state.snapshot).toBeTruthy(), polling);
});

test('applies pending commands once when the namespace closes and reopens, and stops when it is deleted', async () => {
  const server = await mount();
  const group = await server.flotilla.open(board);
  await group.propose('a');
  const pending = ['b', 'c'].map((command) => group.propose(command));
  const named = namesOf(server).find('board') ?? expect.fail();
  vi.spyOn(named, 'isIdle', 'get').mockReturnValue(true);
  await vi.waitFor(() => expect(namesOf(server).find('board')).not.toBe(named), polling);
  await Promise.all([...pending, group.propose('d')]);
  expect(group.state).toEqual(['a', 'b', 'c', 'd']);

  await server.flotilla.delete({ name: 'board' });
  await until(group, ({ stopped }) => stopped?.code === 'NO_SUCH_GROUP');
  expect((await server.flotilla.open(board)).state).toEqual([]);
});

test('the groups of onOpen do not keep their namespace open, but other handles do', async () => {
  const stopped = vi.fn();
  const server: Mounted = await mount({
    closeAfterMs: 100,
    onOpen: async (name) => (await server.flotilla.open({ name, machine: list })).on('stopped', stopped),
  });
  const group = await server.flotilla.open(board);
  // Three checks of whether the namespace is unused take longer than `closeAfterMs`.
  const checks = vi.spyOn(namesOf(server).find('board') ?? expect.fail(), 'tick');
  await vi.waitFor(() => expect(checks.mock.calls.length).toBeGreaterThan(2), polling);
  expect(stopped).not.toHaveBeenCalled();
  group.close();
  await vi.waitFor(() => expect(namesOf(server).find('board')).toBeNull(), polling);
  expect(stopped).toHaveBeenCalledOnce();
  expect(await namesOf(server).store.activeNames()).toEqual([]);
});

test('a lost group is not created again, and a restore brings back its owner and invites', async () => {
  const backup = { directory: temporaryFolder() };
  const options = { name: 'board', machine: guarded };
  const first = await mount({ backup });
  const group = await first.flotilla.open(options);
  await group.propose('a');
  await namesOf(first).find('board')?.core.deps.backups?.exportNow(group.id);
  await first.flotilla.close();
  rmSync(first.directory, { recursive: true });

  const { flotilla } = await first.restart();
  await expect(flotilla.open(options)).rejects.toMatchObject({ code: 'STORAGE_LOST' });
  await flotilla.restore({ path: backup.directory });
  const restored = await flotilla.open({ ...options, timeoutMs: 60_000 });
  expect([restored.id, restored.state, restored.me?.role]).toEqual([group.id, ['a'], 'owner']);
  expect(await (await (await visitor()).join(guarded, restored.invite)).propose('b')).toBe(2);
  expect((await createInPage(flotilla.address('board'))).status().server?.problem).toMatch(/only group/);
}, 90_000);

/** Restarts the server without the page that created its group. The page remains one of the two voters. */
async function restartWithOfflineVoter(...commands: string[]) {
  const first = await mount({ keepVote: true });
  const browser = await visitor();
  const page = await browser.create(list, signalingOf(first.flotilla.address('board')));
  await until(page, ({ server }) => server?.isHosted === true);
  for (const command of commands) await page.propose(command);
  const { invite } = page;
  await first.flotilla.close();
  page.close();
  return { flotilla: (await first.restart()).flotilla, browser, invite };
}

test('upgrades a group whose other voter is an offline page, and continues when that returns with old code', async () => {
  const { flotilla, browser, invite } = await restartWithOfflineVoter('a');
  const group = await flotilla.open({ name: 'board', machine: listAt(2) });
  expect(group.status().quorum.missing).toHaveLength(1);
  await group.upgrade();
  expect(await group.propose('b')).toBe(2);

  const outdated = await browser.join(list, invite);
  await expect(outdated.barrier({ timeoutMs: Infinity })).rejects.toMatchObject({ code: 'UPGRADE_REQUIRED' });
  expect(await group.propose('c')).toBe(3);
  outdated.close();
  expect(await (await browser.join(listAt(2), invite)).propose('d')).toBe(4);
});

test('writes the first command of a group whose other voter is an offline page', async () => {
  const { flotilla } = await restartWithOfflineVoter();
  const group = await flotilla.open(board);
  expect(group.status().quorum.missing).toHaveLength(1);
  expect(await group.propose('a')).toBe(1);
});
