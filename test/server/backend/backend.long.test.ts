import { expect, test, vi } from 'vitest';
import { Group } from '../../../src/group/group.ts';
import type { GroupId } from '../../../src/ids.ts';
import { createServer } from '../../../src/server/index.ts';
import { NodeServer } from '../../../src/server/node/node-server.ts';
import { list, listCalled } from '../../host/tabs.ts';
import { temporaryFolder } from '../hosting/fixture.ts';
import { until, visitor } from '../../cli/server-process.ts';
import { guarded, listAt } from './backend-machines.ts';
import { createInPage, mount, type Mounted, polling } from '../mounted.ts';

const board = { name: 'board', machine: list };

test('creates a group that pages join by invite, without authorization and without being seen', async () => {
  const authorize = vi.fn(() => true);
  const { flotilla, log } = await mount({ authorize });
  const group = await flotilla.open(board);
  expect(group).toBeInstanceOf(Group);
  expect(await group.propose('backend')).toBe(1);
  expect(group.status()).toMatchObject({ phase: 'running', quorum: { reached: true } });
  expect(authorize).not.toHaveBeenCalled();

  const page = await (await visitor()).join(list, group.invite);
  await page.propose('page');
  const second = await flotilla.open({ ...board, machine: listAt(2) });
  expect(second.state).toEqual(['backend', 'page']);
  await until(page, ({ server }) => server?.isHosted === true);
  await page.propose('later');
  expect(page.members.list).toHaveLength(2);
  expect((await page.diagnose()).peers).toHaveLength(1);
  expect((await group.diagnose()).peers).toHaveLength(1);
  expect(log).toEqual([]);
});

test('handles share a replica, and closing one ends only its own calls and listeners', async () => {
  const { flotilla } = await mount();
  const [one, other] = await Promise.all([
    flotilla.open(board),
    flotilla.open({ ...board, machine: listCalled('list') }),
  ]);
  expect(other.memberId).toBe(one.memberId);
  const onState = vi.fn();
  const onStopped = vi.fn();
  one.on('state', onState);
  one.on('stopped', onStopped);
  const next = one.commands().next();
  one.close();
  await one[Symbol.asyncDispose]();
  await other.propose('a');
  expect(await next).toMatchObject({ done: true });
  await expect(one.propose('b')).rejects.toMatchObject({ code: 'CLOSED', outcome: 'not-done' });
  await expect(one.read()).rejects.toMatchObject({ code: 'CLOSED' });
  expect([one.status().phase, onState.mock.calls.length, onStopped.mock.calls.length]).toEqual(['stopped', 0, 1]);

  other.close();
  const third = await flotilla.open(board);
  expect([third.memberId, third.state]).toEqual([one.memberId, ['a']]);
  await flotilla.close();
  expect(third.status().stopped).toMatchObject({ code: 'CLOSED' });
  await expect(flotilla.open(board)).rejects.toMatchObject({ code: 'CLOSED' });
});

test.each([list, guarded])(
  '`closeWhenSettled` waits for the commands of its handle, and of no other (%#)',
  async (machine) => {
    const { flotilla } = await mount();
    const one = await flotilla.open({ ...board, machine });
    const busy = await flotilla.open({ ...board, machine });
    await expect(one.closeWhenSettled({ timeoutMs: -1 })).rejects.toMatchObject({ code: 'INVALID_ARGUMENT' });
    const keepBusy = (): Promise<unknown> => busy.propose('busy').then(keepBusy);
    const refusal = keepBusy().catch((error: unknown) => error);
    const saving = one
      .propose('a')
      .then(() => one.propose('b'))
      .then(() => one.propose('c'));
    await one.closeWhenSettled({ timeoutMs: Infinity });
    expect(busy.state.filter((item) => item !== 'busy')).toEqual(['a', 'b', 'c']);
    await saving;
    expect([one.status().phase, busy.status().phase]).toEqual(['stopped', 'running']);
    await busy.closeWhenSettled({ timeoutMs: 1 });
    expect(await refusal).toMatchObject({ code: 'CLOSED', outcome: 'not-done' });
  },
);

test('concurrent creators get one group, and the namespace refuses any other', async () => {
  const { flotilla } = await mount({ maxGroups: 1 });
  const { backend } = flotilla instanceof NodeServer ? flotilla : expect.fail();
  const missing = expect(flotilla.open({ ...board, create: false })).rejects.toMatchObject({ code: 'NO_SUCH_GROUP' });
  const groups = await Promise.all([flotilla.open(board), backend.open(board, {}), backend.open(board, {})]);
  await missing;
  expect(new Set(groups.map(({ id }) => id)).size).toBe(1);
  expect(new Set(groups.map(({ memberId }) => memberId)).size).toBe(3);
  expect((await createInPage(flotilla.address('board'))).status().server?.problem).toMatch(
    /only group of this namespace/,
  );
  expect((await createInPage(flotilla.address('other'))).status().server?.problem).toBeNull();
});

test('opens the only group of pages, and needs an id for one of several', async () => {
  const { flotilla } = await mount();
  const first = await createInPage(flotilla.address('board'));
  await first.propose('a');
  expect((await flotilla.open(board)).state).toEqual(['a']);
  const second = await createInPage(flotilla.address('board'));
  await expect(flotilla.open({ ...board, machine: listAt(2) })).rejects.toThrow(/2 groups: pass the `id`/);
  expect(await (await flotilla.open({ ...board, id: second.id })).propose('b')).toBe(1);
  const id = 'A'.repeat(22) as GroupId;
  await expect(flotilla.open({ ...board, id })).rejects.toMatchObject({ code: 'NO_SUCH_GROUP' });
});

test('upgrades without a page, and never runs the code of another machine or version', async () => {
  const { flotilla } = await mount();
  await (await flotilla.open(board)).propose('a');
  await expect(flotilla.open({ ...board, machine: listCalled('x') })).rejects.toMatchObject({ code: 'WRONG_MACHINE' });
  const newer = await flotilla.open({ ...board, machine: listAt(2) });
  await newer.upgrade();
  await newer.propose('b');
  expect(newer.state).toEqual(['a', 'b']);
  await expect(flotilla.open(board)).rejects.toMatchObject({ code: 'UPGRADE_REQUIRED' });
});

test('owns a group with access control, and has its invites after a restart', async () => {
  const server = await mount();
  const options = { name: 'board', machine: guarded };
  const group = await server.flotilla.open(options);
  expect(group.me?.role).toBe('owner');
  const link = await group.invites.create({ role: 'judge' });
  const { invite } = group;

  const { flotilla } = await server.restart();
  const reopened = await flotilla.open(options);
  expect([reopened.invite, reopened.invites.linkFor('judge')]).toEqual([invite, link]);
  const page = await (await visitor()).join(guarded, invite);
  await page.propose('page');
  await until(page, (status) => status.server?.isHosted === true);
  // The removal rotates the group's secret.
  await reopened.barrier();
  await reopened.users.remove(reopened.users.list.find(({ role }) => role === 'editor')?.id ?? expect.fail());
  await until(page, ({ stopped }) => stopped !== null);
  expect(await reopened.propose('backend')).toBe(2);
  await (await (await visitor()).join(guarded, reopened.invite)).propose('newcomer');
});

test('works before the address is known, and builds no invite without it', async () => {
  await using flotilla = await createServer({ store: { directory: temporaryFolder() } });
  const group = await flotilla.open(board);
  expect(await group.propose('a')).toBe(1);
  expect(() => group.invite).toThrow(/address is not known yet/);
});

test('validates its options', async () => {
  const { flotilla } = await mount();
  for (const wrong of [{ name: 'a b' }, { name: undefined }, { machine: {} }, { create: 1 }, { other: 1 }]) {
    await expect(flotilla.open({ ...board, ...wrong } as never)).rejects.toMatchObject({ code: 'INVALID_ARGUMENT' });
  }
  await expect(flotilla.open({ ...board, signal: AbortSignal.abort() })).rejects.toMatchObject({ code: 'ABORTED' });
});

test('onOpen runs once a namespace has a group, is repeated after an error, and resumes after a restart', async () => {
  const seen: string[] = [];
  const signals: AbortSignal[] = [];
  const onOpen = async (name: string, signal: AbortSignal): Promise<void> => {
    if (signals.push(signal) === 1) throw new Error('no database');
    const group = await server.flotilla.open({ name, machine: list });
    group.subscribe((state) => seen.push(`${name} ${state.join()}`));
  };
  let server = await mount({ onOpen });
  await expect(server.flotilla.open({ name: 'empty', machine: list, create: false })).rejects.toThrow('no group');
  await (await server.flotilla.open(board)).propose('a');
  await vi.waitFor(() => expect(seen).toContain('board a'), polling);
  expect(server.log.map(({ problem }) => problem)).toEqual([expect.stringContaining('no database'), null]);

  seen.length = 0;
  const restarted: Promise<Mounted> = server.restart({ onOpen: (...call) => restarted.then(() => onOpen(...call)) });
  server = await restarted;
  await vi.waitFor(() => expect(seen).toEqual(['board a']), polling);
  expect(signals.map(({ aborted }) => aborted)).toEqual([true, true, false]);
});

test("`snapshot` in the backend resolves once the server's store has the snapshot", async () => {
  const { flotilla } = await mount();
  const group = await flotilla.open(board);
  await group.propose('backend');
  const { applied } = group.status().member;
  expect(await group.snapshot()).toBeGreaterThanOrEqual(applied);
});
