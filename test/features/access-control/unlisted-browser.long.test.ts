/** A browser that the group does not list keeps its work when it rejoins. A removed one loses only its outbox. */
import { describe, expect, test } from 'vitest';
import type { RaftError } from '../../../src/errors.ts';
import { restoreMember } from '../../../src/host/public-api.ts';
import { defineMachine } from '../../../src/machine/define/reducer.ts';
import { hasKeptChanges, keptTableOf } from '../../../src/storage/kept-table-of.ts';
import type { MemoryDatabase } from '../../../src/storage/memory.ts';
import { exportGroup } from '../../../src/storage/write-backup.ts';
import { KeptDatabase } from '../../sync/kept-database.ts';
import { SplitWorld, type User, type WorldOptions } from '../recovery/split-world.ts';
import { Browsers, isRunning, sayings, stopReasonOf } from './browsers.ts';

const machine = defineMachine({
  name: 'list',
  initial: [] as string[],
  may: 'editor',
  apply: (state, item: string) => ({ state: [...state, item], result: state.length }),
});

/** Ann and Ben own a group. While Ben is away, Eve joins with a new link and writes. Ann and Eve are still online. */
async function lateJoiner(options: WorldOptions) {
  const world = new SplitWorld({ ...options, machine });
  const { tabs } = world;
  const ann = await world.user('ann');
  const ben = await world.user('ben');
  const eve = await world.user('eve');
  await ann.open();
  await ben.open();
  await ben.write('shared');
  await tabs.outcome(ann.group.users.setRole(ben.group.me?.id ?? expect.fail(), 'owner'));
  await tabs.outcome(ben.group.barrier());
  const leave = async (...users: User[]): Promise<void> => {
    for (const user of users) {
      user.leave();
      await tabs.pass(15_000);
    }
  };
  const invite = async (owner: User, { isRevoked = false } = {}): Promise<void> => {
    const { invites } = owner.group;
    eve.link = await tabs.outcome(invites.create({ role: 'editor' }));
    if (isRevoked) await tabs.outcome(invites.revoke(invites.list.at(-1)?.id ?? expect.fail()));
  };
  /** Leaves a command in Eve's outbox, and her page open. */
  const queue = async (): Promise<{ failure: Promise<unknown> }> => {
    const group = await eve.open();
    const failure = group.propose('waiting', { timeoutMs: Infinity }).catch((error: unknown) => error);
    await tabs.pass(1000);
    return { failure };
  };
  const stopped = async (): Promise<RaftError | null> => {
    await tabs.until(() => eve.group.status().stopped !== null, 'Eve to stop');
    return eve.group.status().stopped;
  };
  const rejoin = async (owner: User): Promise<readonly string[]> => {
    await invite(owner);
    await eve.open();
    await eve.write('back');
    return world.converge([owner, eve]);
  };
  await leave(ben);
  await invite(ann);
  await eve.open();
  await eve.write('saved');
  return { world, tabs, ann, ben, eve, leave, invite, queue, stopped, rejoin };
}

describe.each(['browser', 'process'] as const)('a %s', (platform) => {
  test.each([false, true])(
    'P44 that joined after the point of a recovery keeps its commands (opens a revoked link first: %s)',
    async (isRevoked) => {
      const { tabs, ann, ben, eve, leave, invite, queue, stopped, rejoin } = await lateJoiner({ platform });
      await leave(eve, ann);
      await ben.continueAlone();
      const { failure } = await queue();
      await ben.open();
      expect(await stopped()).toMatchObject({ code: 'REMOVED' });
      const { problem } = eve.group.status();
      expect(problem).toMatch(/restored.*still saved here.*new invite link/);
      expect(await tabs.outcome(failure)).toMatchObject({ code: 'REMOVED', outcome: 'unknown', userMessage: problem });
      if (isRevoked) {
        await invite(ben, { isRevoked });
        await eve.open();
        expect(await stopped()).toMatchObject({ code: 'INVITE_ENDED' });
      }
      expect(await rejoin(ben)).toEqual(['shared', 'ben', 'waiting', 'back']);
      expect(await eve.lost()).toEqual(['saved']);
    },
  );

  test('P44 that was removed never sends its outbox, and keeps no copy of what the group has', async () => {
    const { tabs, ann, eve, leave, queue, stopped, rejoin } = await lateJoiner({ platform });
    const user = eve.group.me?.id ?? expect.fail();
    await leave(eve);
    await tabs.outcome(ann.group.users.remove(user));
    await leave(ann);
    const { failure } = await queue();
    await ann.open();
    expect(await stopped()).toMatchObject({ code: 'REMOVED', userMessage: 'Your access has been removed.' });
    expect(await tabs.outcome(failure)).toMatchObject({ code: 'REMOVED', outcome: 'not-done' });
    expect(await rejoin(ann)).toEqual(['shared', 'saved', 'back']);
    expect(await eve.database.groups()).toHaveLength(1);
  });

  test.each([false, true])('P44 that rejoins loses its kept changes only if it was removed (%s)', async (isRemoved) => {
    const { tabs, ann, ben, eve, leave, stopped, rejoin } = await lateJoiner({ platform, Database: KeptDatabase });
    const { id, me } = eve.group;
    await keptTableOf(eve.database)?.write([{ group: id, put: { id: 'row', time: 0 } }]);
    await leave(eve);
    if (isRemoved) await tabs.outcome(ann.group.users.remove(me?.id ?? expect.fail()));
    else {
      await leave(ann);
      await ben.continueAlone();
      await ben.open();
    }
    await eve.open();
    await stopped();
    expect(await hasKeptChanges(eve.database, id)).toBe(true);
    await rejoin(isRemoved ? ann : ben);
    expect(await hasKeptChanges(eve.database, id)).toBe(!isRemoved);
  });

  test('P44 whose removal a recovery has lost keeps its saved commands, but not its outbox', async () => {
    const { tabs, ann, ben, eve, leave, queue, stopped, rejoin } = await lateJoiner({ platform });
    const user = eve.group.me?.id ?? expect.fail();
    await leave(eve);
    await tabs.outcome(ann.group.users.remove(user));
    await leave(ann);
    await queue();
    await ann.open();
    await stopped();
    await leave(eve, ann);
    await ben.continueAlone();
    const { failure } = await queue();
    await ben.open();
    await stopped();
    expect(await tabs.outcome(failure)).toMatchObject({ code: 'REMOVED', outcome: 'not-done' });
    expect(await rejoin(ben)).toEqual(['shared', 'ben', 'back']);
    expect(await eve.lost()).toEqual(['saved']);
  });

  test('P44 that is removed while it follows a recovery never sends its outbox', async () => {
    const { world, tabs, ann, ben, eve, leave, queue, stopped, rejoin } = await lateJoiner({ platform });
    const user = eve.group.me?.id ?? expect.fail();
    await ben.open();
    await world.converge([ann, ben, eve]);
    await leave(eve, ben, ann);
    await ben.continueAlone();
    await queue();
    await ben.open();
    expect(await stopped()).toMatchObject({ code: 'RECOVERED' });
    await tabs.outcome(ben.group.users.remove(user));
    await eve.open();
    expect(await stopped()).toMatchObject({ code: 'INVITE_ENDED' });
    expect(await rejoin(ben)).toEqual(['shared', 'saved', 'ben', 'back']);
  });
});

test('P44 a rejoin keeps lost commands that are only in a snapshot', async () => {
  const options = { snapshots: { trailingEntries: 0 } };
  const { tabs, ann, ben, eve, leave, stopped, rejoin } = await lateJoiner({ options });
  await tabs.outcome(eve.group.snapshot());
  await leave(eve, ann);
  await ben.continueAlone();
  await ben.open();
  await eve.open();
  await stopped();
  await rejoin(ben);
  const [copy] = await tabs.outcome(eve.group.listCopies());
  expect(copy).toMatchObject({ commands: [], isComplete: false });
  const record = (await eve.database.group(copy?.id ?? expect.fail())) ?? expect.fail();
  expect((await tabs.outcome(eve.host.open(machine, record))).state).toEqual(['shared', 'saved']);
});

test('P44 a browser that is admitted again keeps its member when it opens another link', async () => {
  const { ann, ben, eve, leave, stopped, rejoin } = await lateJoiner({});
  const { id } = eve.group.status().member;
  await leave(eve, ann);
  await ben.continueAlone();
  await ben.open();
  await eve.open();
  await stopped();
  await leave(ben);
  await ann.open();
  await eve.open();
  await eve.write('with Ann');
  await rejoin(ann);
  expect(eve.group.status().member.id).toBe(id);
});

test('P44 an imported member is told that it has not joined, and joins with a link', async () => {
  const browsers = new Browsers();
  const [owner = expect.fail()] = await browsers.users(1);
  await browsers.outcome(owner.propose('exported'));
  const chunks: Uint8Array<ArrayBuffer>[] = [];
  for await (const chunk of exportGroup(browsers.databases[0] as MemoryDatabase, owner.id)) chunks.push(chunk.slice());
  const host = await browsers.browser(1);
  const record = await browsers.opened(restoreMember(host, new Blob(chunks), 'member'));
  const imported = await browsers.opened(host.open(sayings, record));
  await browsers.until(() => stopReasonOf(imported) !== null, 'the denial');
  expect(stopReasonOf(imported)?.code).toBe('REMOVED');
  expect(imported.status().problem).toMatch(/has a copy of the data, but has not joined/);
  const joined = await browsers.join(1, owner.invite);
  await browsers.until(() => isRunning(joined), 'the admission');
  expect(await browsers.outcome(joined.propose('joined'))).toBe(2);
  expect(await browsers.outcome(joined.listCopies())).toEqual([]);
});

test('P44 an unlisted browser that can write alone is told so, and follows the recovery with a new link', async () => {
  const { world, tabs, ann, ben, eve, leave, invite, stopped } = await lateJoiner({});
  await tabs.pass(15_000);
  await leave(ann, eve);
  await ben.continueAlone();
  await eve.open();
  await eve.write('alone');
  await ben.open();
  await tabs.until(() => /separate version.*new invite link/.test(eve.group.status().problem ?? ''), 'the problem');
  await invite(ben);
  await leave(ben);
  await tabs.outcome((await eve.open()).barrier());
  await ben.open();
  expect(await stopped()).toMatchObject({ code: 'RECOVERED' });
  await eve.open();
  await eve.write('back');
  expect(await world.converge([ben, eve])).toEqual(['shared', 'ben', 'back']);
  expect(await eve.lost()).toEqual(['saved', 'alone']);
});

test('P44 two tabs that open the new link at once send both outboxes, and keep one copy', async () => {
  const { tabs, ann, ben, eve, leave, invite, queue, stopped } = await lateJoiner({});
  await leave(eve, ann);
  await ben.continueAlone();
  await queue();
  const second = await eve.openTab(1);
  const failure = second.propose('second', { timeoutMs: Infinity }).catch((error: unknown) => error);
  await tabs.until(() => second.pending[0]?.isPersisted === true, 'the outbox');
  await ben.open();
  await stopped();
  expect(await tabs.outcome(failure)).toMatchObject({ outcome: 'unknown' });
  await invite(ben);
  const groups = await Promise.all([eve.openTab(2), eve.openTab(3)]);
  const isSettled = (group: typeof second): boolean => group.state.length === 4 || group.status().stopped !== null;
  await tabs.until(() => groups.every(isSettled), 'both outboxes');
  for (const group of groups) {
    expect(group.status().stopped).toBeNull();
    expect(group.state.toSorted()).toEqual(['ben', 'second', 'shared', 'waiting']);
    expect(await tabs.outcome(group.listCopies())).toMatchObject([{ commands: ['saved'] }]);
  }
});

test("P25 an invite gives its user neither the outbox nor the log of an account's store", async () => {
  const { tabs, ann, ben, eve, leave, queue, stopped, rejoin } = await lateJoiner({});
  await leave(eve, ann);
  await ben.continueAlone();
  await queue();
  await ben.open();
  await stopped();
  await tabs.pass(1000);
  await eve.database.updateGroup(eve.group.id, { account: 'another user' as never });
  expect(await rejoin(ben)).toEqual(['shared', 'ben', 'back']);
  expect(await eve.database.groups()).toHaveLength(1);
});
