/**
 * Members of an access-controlled group that were offline during changes, over real connections: removed, invited
 * again, or returning with a stale store.
 */
import { afterAll, expect, test } from 'vitest';
import { createSignalingServer } from '../../signaling-server/index.ts';
import type { Group } from '../../src/group/group.ts';
import type { Host } from '../../src/host/host.ts';
import { defineMachine } from '../../src/machine/define/reducer.ts';
import { makeIdentity } from '../../src/identity/host-keys.ts';
import { openNodeHost } from '../../src/node/index.ts';
import type { PersonId } from '../../src/ids.ts';
import { MemoryDatabase } from '../../src/storage/memory.ts';

const page = defineMachine({
  name: 'page',
  initial: [] as readonly string[],
  may: 'editor',
  apply: (lines: readonly string[], text: string) => ({ state: [...lines, text], result: lines.length }),
});

type Page = Group<readonly string[], string, number>;

const signaling = await createSignalingServer({ port: 0 });
const disks = new Map<string, MemoryDatabase>();
const open = new Map<string, Host>();
afterAll(async () => {
  for (const host of open.values()) host.close();
  await signaling.close();
});

const polling = { timeout: 60_000 };

/** Opens a user's host with its previously stored data. */
async function laptop(name: string): Promise<Host> {
  const database = disks.get(name) ?? new MemoryDatabase(await makeIdentity());
  disks.set(name, database);
  const host = await openNodeHost({ database, iceServers: [] });
  open.set(name, host);
  return host;
}

function shut(...names: readonly string[]): void {
  for (const name of names) open.get(name)?.close();
}

async function enter(name: string, invite: string): Promise<Page> {
  return (await laptop(name)).join(page, invite);
}

async function userOf(group: Page): Promise<PersonId> {
  await expect.poll(() => group.me?.id ?? null, polling).not.toBeNull();
  return group.me?.id ?? ('' as PersonId);
}

test('a removed owner cannot take over the group by recovering from a stale store, and sees a conflict', async () => {
  const ann: Page = await (await laptop('ann')).create(page, signaling.url);
  const { invite } = ann;
  const ben = await enter('ben', invite);
  const cleo = await enter('cleo', invite);
  const user = await userOf(ben);
  await userOf(cleo);
  await ann.users.setRole(user, 'owner');
  expect(await ben.propose('all are here')).toBe(0);
  await expect.poll(() => cleo.state.length, polling).toBe(1);
  shut('ben');

  const [ended] = await ann.users.remove(user, { timeoutMs: 60_000 });
  const link = ended?.newLink ?? expect.fail();
  const dora = await enter('dora', link);
  await userOf(dora);
  expect(await dora.propose('new here')).toBe(1);
  shut('ann', 'cleo', 'dora');

  const alone = await enter('ben', invite);
  await alone.recover({ acceptDataLoss: true });
  shut('ben');
  const taken = await enter('ben', invite);
  expect(await taken.propose('mine again')).toBe(1);

  const back = await Promise.all([enter('ann', invite), enter('cleo', invite), enter('dora', link)]);
  const [first] = back;
  await expect.poll(() => taken.status().conflicts, polling).toContain(first.id);
  expect(await first.propose('we go on')).toBe(2);
  for (const group of back) {
    await expect.poll(() => group.state, polling).toEqual(['all are here', 'new here', 'we go on']);
    expect(group.status().stopped).toBeNull();
  }
  shut('ann', 'ben', 'cleo', 'dora');
});

test('a user removed while offline rejoins with a new invite on the first attempt, and the group admits more after a restart', async () => {
  const fay: Page = await (await laptop('fay')).create(page, signaling.url);
  const gil = await enter('gil', fay.invite);
  const user = await userOf(gil);
  expect(await gil.propose('hello')).toBe(0);
  shut('gil');
  await fay.users.remove(user, { timeoutMs: 60_000 });
  expect(await fay.propose('without him')).toBe(1);
  const { invite } = fay;
  const again = await enter('gil', invite);
  await expect.poll(() => [again.status().stopped, again.me?.id === user], polling).toEqual([null, false]);
  expect(await again.propose('back', { timeoutMs: 60_000 })).toBe(2);
  await expect.poll(() => fay.members.list.filter(({ kind }) => kind === 'voter').length, polling).toBe(2);
  shut('gil', 'fay');

  const left = await enter('fay', invite);
  if (!left.status().quorum.reached) {
    await left.recover({ acceptDataLoss: true });
    shut('fay');
  }
  const restarted = left.status().stopped === null ? left : await enter('fay', invite);
  // Until it has caught up, the group may return an invite from before the removal.
  await expect.poll(() => restarted.state.length, polling).toBe(3);
  const hal = await enter('hal', restarted.invite);
  await userOf(hal);
  expect(await hal.propose('in the new generation', { timeoutMs: 60_000 })).toBe(3);
});
