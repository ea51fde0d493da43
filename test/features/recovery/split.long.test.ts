/** Two users each force a recovery alone. One side survives, and the other yields without losing a command. */
import { describe, expect, test, vi } from 'vitest';
import { seededRandom } from '../../../src/core/random.ts';
import { survivorOf } from '../../../src/features/recovery/survivor.ts';
import type { Generation } from '../../../src/identity/group-generation.ts';
import type { GroupId } from '../../../src/ids.ts';
import { defineMachine } from '../../../src/machine/define/reducer.ts';
import { statelessMachine } from '../../../src/machine/define/stateless-machine.ts';
import { cases, someOf } from '../../cases.ts';
import { hostId, type list } from '../../host/tabs.ts';
import { cloneDisk } from './copies.ts';
import { splitInTwo, SplitWorld, type User } from './split-world.ts';

const platforms = ['browser', 'process'] as const;

describe('the survivor', () => {
  const generation = (ids: string): Generation => ids.split('').map((id) => ({ id: id as GroupId, index: 1, term: 1 }));
  const rival = (ids: string, isFixed = false) => ({ host: hostId(1), generation: generation(ids), isFixed });

  test('M24 is the same for every side, whatever the order in which it has met the others', () => {
    const sides = ['a', 'bz', 'ca', 'cb'];
    for (const ours of sides) {
      const rivals = sides.filter((side) => side !== ours).map((side) => rival(side));
      for (const order of [rivals, rivals.toReversed()]) {
        expect(survivorOf(generation(ours), order)).toEqual(generation('cb'));
      }
    }
  });

  test('M24 stays when the other side recovers again, and is the newest generation of its side', () => {
    expect(survivorOf(generation('azz'), [rival('bx'), rival('b')])).toEqual(generation('bx'));
  });

  test('M24 is the side that continues the generation of a host which will never yield', () => {
    expect(survivorOf(generation('z'), [rival('a', true), rival('ab')])).toEqual(generation('ab'));
  });

  test('is null without a diverged generation', () => {
    expect(survivorOf(generation('ab'), [rival('a'), rival('abc'), rival('ab', true)])).toBeNull();
  });
});

describe.each(someOf(platforms))('a split (%s)', (platform) => {
  test('M24 lasts across reloads without the other side, and no side yields by itself', async () => {
    const { tabs, survivor, other } = await splitInTwo({ platform });
    await tabs.pass(120_000);
    survivor.leave();
    expect((await other.open()).split).toEqual({ isSurvivor: false });
    expect(other.group.state).toEqual(['shared', other.name]);
    other.leave();
    expect((await survivor.open()).split).toEqual({ isSurvivor: true });
  });

  test('M25 ends when both users decide at once, with a copy and the waiting commands of the side that yields', async () => {
    const { world, tabs, survivor, other } = await splitInTwo({ platform });
    other.group.propose('waiting', { timeoutMs: Infinity }).catch(() => undefined);
    const outcomes = await tabs.outcome(
      Promise.allSettled([survivor, other].map(({ group }) => group.yieldToSurvivor())),
    );
    expect(outcomes).toMatchObject([{ reason: { code: 'NOT_RECOVERABLE' } }, { status: 'fulfilled' }]);
    expect(other.group.status().stopped).toMatchObject({ code: 'RECOVERED' });
    await other.open();
    const state = await world.converge([survivor, other]);
    expect(state.slice(0, 2)).toEqual(['shared', survivor.name]);
    expect(new Set([...state.slice(2), ...(await other.lost())])).toEqual(new Set([other.name, 'waiting']));
    expect([survivor.group.split, other.group.split]).toEqual([null, null]);
    other.leave();
    expect((await survivor.open()).split).toBeNull();
  });

  test('M25 keeps the data of a browser that yields while the survivor is away, and sends its outbox later', async () => {
    const { world, tabs, survivor, other } = await splitInTwo({ platform });
    survivor.leave();
    await other.yield();
    other.group.propose('waiting', { timeoutMs: Infinity }).catch(() => undefined);
    await tabs.pass(60_000);
    await other.open();
    expect(other.group).toMatchObject({ state: ['shared', other.name], split: null });
    await tabs.until(() => other.group.status().cause?.kind === 'stale-data', 'the cause');
    await survivor.open();
    expect(await world.converge([survivor, other])).toEqual(['shared', survivor.name, 'waiting']);
    expect(await other.lost()).toEqual([other.name]);
  });

  test('M25 continues its own side if it recovers after yielding, and does not displace the survivor', async () => {
    const { world, tabs, survivor, other } = await splitInTwo({ platform });
    survivor.leave();
    await other.yield();
    await tabs.outcome(other.group.recover({ acceptDataLoss: true }));
    expect(await world.confront(other, survivor)).toEqual([survivor, other]);
    expect(other.group.state).toEqual(['shared', other.name]);
    expect(survivor.group.status().stopped).toBeNull();
  });

  test('M25 loses nothing if the yielding host crashes after any of its writes', async () => {
    for (let writes = 1, hasCrashed = true; hasCrashed; writes++) {
      const { world, tabs, survivor, other } = await splitInTwo({ platform });
      const { disk } = other;
      let count = 0;
      let survivingDisk = disk;
      for (const change of ['set', 'delete'] as const) {
        const write = disk.groups[change].bind(disk.groups) as (...args: unknown[]) => never;
        vi.spyOn(disk.groups, change).mockImplementation((...args: unknown[]) => {
          const result = write(...args);
          if (++count === writes) survivingDisk = cloneDisk(disk);
          return result;
        });
      }
      await tabs.outcome(other.group.yieldToSurvivor());
      if (count < writes) await other.open();
      await tabs.until(() => count >= writes || other.group.status().phase === 'running', 'the crash');
      hasCrashed = count >= writes;
      other.leave();
      other.disk = survivingDisk;
      if ((await other.open()).split !== null) await other.yield();
      expect(await world.converge([survivor, other])).toEqual(['shared', survivor.name]);
      expect(new Set(await other.lost())).toEqual(new Set([other.name]));
      // The yield, the copy and the new member are separate writes.
      if (!hasCrashed) expect(writes).toBeGreaterThan(3);
    }
  });
});

test('M24 three sides agree on one survivor, and end with one state', async () => {
  const world = new SplitWorld();
  const [, ...users] = await world.meet(['ann', 'ben', 'eve']);
  for (const user of users) await user.continueAlone();
  const [survivor, ...others] = await world.confront(...users);
  await world.tabs.pass(5000);
  for (const user of others) await user.yield();
  expect(await world.converge(users)).toEqual(['shared', survivor.name]);
  for (const user of others) expect(await user.lost()).toEqual([user.name]);
  await world.tabs.until(() => survivor.group.split === null, 'the end of the split');
});

test('M24 a third browser that has joined the other side yields separately, and keeps its own commands', async () => {
  const { world, tabs, creator, survivor, other } = await splitInTwo();
  survivor.leave();
  await creator.open();
  await tabs.until(() => creator.group.status().stopped !== null, 'the creator to step down');
  await creator.open();
  await world.converge([creator, other]);
  await creator.write('third');
  await survivor.open();
  await other.yield();
  await world.converge([survivor, other]);
  await tabs.until(() => creator.group.split?.isSurvivor === false && survivor.group.split !== null, 'the split', 50);
  await creator.yield();
  expect(await world.converge([survivor, other, creator])).toEqual(['shared', survivor.name]);
  expect((await creator.lost()).toSorted()).toEqual([other.name, 'last', 'third'].toSorted());
});

test('M24 a newcomer that has only heard of the other side joins the survivor without a question', async () => {
  const { world, survivor, other } = await splitInTwo();
  const { id } = other.group;
  const generation = other.disk.groups.get(id)?.generation ?? expect.fail();
  survivor.leave();
  other.leave();
  const newcomer = await world.user('newcomer');
  await newcomer.open();
  await newcomer.database.updateGroup(id, { generation });
  await newcomer.open();
  await survivor.open();
  expect(await world.converge([survivor, newcomer])).toEqual(['shared', survivor.name]);
});

test('M25 a secondary tab can yield, and the other tabs of its browser stop', async () => {
  const { world, tabs, survivor, other } = await splitInTwo();
  const second = await other.openTab(1);
  const third = await other.openTab(2);
  expect(second.split).toEqual({ isSurvivor: false });
  await tabs.outcome(second.yieldToSurvivor());
  const reopened = await other.openTab(3);
  await tabs.until(() => [other.group, third].every((tab) => tab.status().stopped?.code === 'RECOVERED'), 'the stop');
  await tabs.until(() => reopened.status().phase === 'running', 'the new member', 50);
  expect(reopened.state).toEqual(await world.converge([survivor]));
  expect(await tabs.outcome(reopened.listCopies())).toMatchObject([{ commands: [other.name], isComplete: true }]);
});

test('only the survivor can dismiss a split, which returns when the sides meet after reopening', async () => {
  const { tabs, survivor, other } = await splitInTwo();
  for (const { group } of [survivor, other]) group.dismissSplit();
  expect(other.group.split).not.toBeNull();
  await other.open();
  await tabs.pass(60_000);
  expect(survivor.group.split).toBeNull();
  other.leave();
  expect((await survivor.open()).split).toBeNull();
  await other.open();
  await tabs.until(() => survivor.group.split !== null, 'the split');
});

test('`yieldToSurvivor` changes nothing without a split', async () => {
  const world = new SplitWorld();
  const user = await world.user('ann');
  await expect((await user.open()).yieldToSurvivor()).rejects.toMatchObject({ code: 'NOT_RECOVERABLE' });
  await user.write('still open');
});

test('M24 the side with a log-only member survives, because that member cannot yield', async () => {
  const { world, tabs, survivor: byId, other } = await splitInTwo();
  byId.leave();
  const server = await world.user('server');
  await server.open(statelessMachine as unknown as typeof list);
  await tabs.until(() => other.group.split?.isSurvivor === true, 'the server to decide');
  await byId.open();
  await tabs.until(() => byId.group.split?.isSurvivor === false, 'the other side to agree');
  expect([other.group.yieldState, byId.group.yieldState]).toEqual([null, 'possible']);
  await expect(other.group.yieldSide()).rejects.toMatchObject({ code: 'NOT_RECOVERABLE' });
  await byId.yield();
  expect(await world.converge([other, byId])).toEqual(['shared', other.name]);
});

describe('with access control', () => {
  const machine = defineMachine({
    name: 'list',
    initial: [] as string[],
    may: 'editor',
    apply: (state, command: string) => ({ state: [...state, command], result: state.length + 1 }),
  });
  const idOf = ({ group }: User) => group.me?.id ?? expect.fail();

  async function owners(seed: number, names: readonly string[]) {
    const world = new SplitWorld({ seed, machine });
    const users = await world.meet(names, async ([creator = expect.fail(), ...others]) => {
      for (const user of others) await world.tabs.outcome(creator.group.users.setRole(idOf(user), 'owner'));
      await world.tabs.until(() => others.every(({ group }) => group.me?.role === 'owner'), 'the roles');
    });
    return { world, tabs: world.tabs, users: users.slice(1) };
  }

  test('M25 the copy has the signed commands of the side that yields, whose removals are repeated', async () => {
    const { world, tabs, users } = await owners(1, ['ann', 'ben', 'eve']);
    const [ann = expect.fail(), ben = expect.fail(), eve = expect.fail()] = users;
    await eve.open();
    await tabs.until(() => eve.group.me !== null, 'the stored table');
    const removed = idOf(eve);
    eve.leave();
    for (const user of [ann, ben]) await user.continueAlone();
    const [survivor, other] = await world.confront(ann, ben);
    await tabs.outcome(other.group.users.remove(removed));
    await other.yield();
    expect(await world.converge([survivor, other])).toEqual(['shared', survivor.name]);
    await tabs.until(() => !survivor.group.users.list.some(({ id }) => id === removed), 'the removal');
    const [{ id } = expect.fail()] = await tabs.outcome(other.group.listCopies());
    const copy = await tabs.outcome(other.host.open(machine, other.disk.groups.get(id) ?? expect.fail()));
    await tabs.outcome(copy.barrier());
    expect(copy.state).toEqual(['shared', other.name]);
  });

  test.each([1, 2, 3, 4])('P14 nobody is asked to yield to an owner whom they have demoted (seed %i)', async (seed) => {
    const { tabs, users } = await owners(seed, ['ann', 'ben']);
    const [ann = expect.fail(), ben = expect.fail()] = users;
    await ben.continueAlone();
    await ann.continueAlone();
    await ann.open();
    await ann.write('before the demotion');
    const demoted = ann.group.users.list.find(({ id }) => ben.disk.groups.get(ann.group.id)?.member.startsWith(id));
    await tabs.outcome(ann.group.users.setRole(demoted?.id ?? expect.fail(), 'editor'));
    await ben.open();
    await tabs.pass(5000);
    expect([ann.group.split, ben.group.split]).toEqual([null, { isSurvivor: false }]);
  });
});

describe.each(someOf(platforms))('`listCopies` (%s)', (platform) => {
  async function returnAfterRecovery(prepare?: (creator: User, world: SplitWorld) => Promise<void>) {
    const world = new SplitWorld({ platform });
    const [creator = expect.fail(), ann = expect.fail()] = await world.meet(['ann']);
    await ann.continueAlone();
    await creator.open();
    await prepare?.(creator, world);
    await ann.open();
    await world.tabs.until(() => creator.group.status().stopped !== null, 'the creator to step down');
    await creator.open();
    await world.converge([creator, ann]);
    await world.tabs.until(async () => (await creator.group.listCopies()).length > 0, 'the copy');
    return { tabs: world.tabs, creator, ann };
  }

  test('I4 lists the lost commands after every reload, until the copy is forgotten', async () => {
    const { tabs, creator, ann } = await returnAfterRecovery();
    const copies = await tabs.outcome((await creator.open()).listCopies());
    expect(copies).toEqual([{ id: expect.any(String) as string, commands: ['last'], isComplete: true }]);
    expect(await ann.lost()).toEqual([]);
    for (const { id } of copies) await tabs.outcome(creator.host.forget(id));
    expect(await creator.lost()).toEqual([]);
  });

  test('says that it is incomplete if lost commands were compacted', async () => {
    const { tabs, creator } = await returnAfterRecovery(async (user, world) => {
      for (let i = 0; i < 60; i++) await user.write('x'.repeat(100_000));
      await world.tabs.outcome(user.group.snapshot());
    });
    expect(await tabs.outcome(creator.group.listCopies())).toMatchObject([{ isComplete: false }]);
  });

  test('says that it is incomplete for a copy of an earlier release', async () => {
    const { tabs, creator } = await returnAfterRecovery();
    await tabs.pass(1000);
    for (const [id, { lost: _recorded, ...record }] of creator.disk.groups) creator.disk.groups.set(id, record);
    expect(await tabs.outcome(creator.group.listCopies())).toMatchObject([{ commands: [], isComplete: false }]);
  });
});

// Each seed takes seconds, so the gate runs only two.
const seeds = Array.from({ length: cases(24) }, (_, index) => index + 1);

test.each(someOf(seeds))(
  'M25 random recoveries and yields end in one state, and lose no command unreported (seed %i)',
  async (seed) => {
    const random = seededRandom(seed);
    const world = new SplitWorld({ seed, platform: seed % 4 === 0 ? 'process' : 'browser' });
    const { tabs } = world;
    const users = await world.meet(['ann', 'ben', 'eve']);
    const acknowledged = ['shared', 'last'];
    const recover = ({ group }: User) =>
      tabs.outcome(group.recover({ acceptDataLoss: true }), 50).catch(() => undefined);
    async function followAdvice(user: User): Promise<void> {
      if (!user.isOnline || user.group.status().stopped !== null) await user.open();
      else if (user.group.split?.isSurvivor === false) await user.yield();
    }

    for (let step = 0; step < 60; step++) {
      const user = users[random.below(users.length)] ?? expect.fail();
      const action = random.below(10);
      if (!user.isOnline || action < 2) {
        await followAdvice(user);
      } else if (action < 5) {
        const command = `${user.name} ${step}`;
        user.group.propose(command, { timeoutMs: Infinity }).then(
          () => acknowledged.push(command),
          () => undefined,
        );
      } else if (action < 7) {
        await recover(user);
      } else {
        const disk = cloneDisk(user.disk);
        user.leave();
        // A crash has no time for the writes of a closing page.
        if (action === 9) user.disk = disk;
      }
      await tabs.pass(random.below(3) * random.below(2000));
    }

    const isHealthy = ({ group }: User): boolean => group.split === null && group.status().cause === undefined;
    const isDone = (): boolean => users.every((user) => user.isOnline && isHealthy(user));
    for (let round = 1; !isDone(); round++) {
      expect(round).toBeLessThan(20);
      for (const user of users) await followAdvice(user);
      await tabs.pass(35_000);
      // The voters of the surviving side may all have yielded or lost their votes.
      if (round % 5 === 0) await recover(users[random.below(users.length)] ?? expect.fail());
    }
    const state = await world.converge(users);
    expect(new Set(state).size).toBe(state.length);
    const kept = [...state];
    for (const user of users) kept.push(...(await user.lost()));
    expect(acknowledged.filter((command) => !kept.includes(command))).toEqual([]);
  },
);
