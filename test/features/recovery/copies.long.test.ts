/** Cloned and rolled-back stores: the state that members show, and what happens to their acknowledged commands. */
import { describe, expect, test } from 'vitest';
import { cloneRules } from '../../../src/identity/cloned-store.ts';
import { defineMachine } from '../../../src/machine/define/reducer.ts';
import { list } from '../../host/tabs.ts';
import { cloneDisk, Laptops } from './copies.ts';
import { watermarkRules } from '../../../src/features/recovery/clone-detection.ts';

const commandsOf = (laptops: Laptops['all']): unknown[] => laptops.map(({ group }) => group?.state);
const isRunning = ({ group }: Laptops['all'][number]): boolean => group?.status().phase === 'running';

describe('a cloned or rolled-back store', () => {
  test('I1 I3 I4 rejoins automatically under a new member id, and reports no conflict if no command is lost', async () => {
    const world = new Laptops();
    const [a, b, c] = await world.gather(3);
    if (!a || !b || !c) return expect.fail();
    const old = c.copy();
    for (const command of ['x', 'y']) expect(await world.propose(a, command)).toBe(true);
    await world.pass(1000);
    await old.open();
    await world.tabs.until(() => isRunning(old) && old.group?.state.length === 2, 'the copy to follow');
    expect(await world.propose(old, 'z')).toBe(true);
    expect(await world.propose(c, 'zz')).toBe(true);
    await world.tabs.until(() => old.group?.state.length === 4, 'all');
    expect(commandsOf([a, b, c])).toEqual(Array.from({ length: 3 }, () => ['x', 'y', 'z', 'zz']));
    expect(old.group?.memberId).not.toBe(c.group?.memberId);
    expect([...old.lostCommands, ...c.lostCommands]).toEqual([]);
  });

  test.each([
    ['notices a rollback by one of steady commands', 'before', false],
    ['does not take a crash before the commit index is stored for a rollback', 'after', true],
  ] as const)('I2 each voter %s', async (_, diskOf, keepsId) => {
    for (const absent of [0, 1]) {
      const world = new Laptops();
      const laptops = await world.gather(3);
      const [a = expect.fail(), , c = expect.fail()] = laptops;
      const id = c.group?.memberId;
      for (const command of ['x', 'y']) {
        await world.propose(a, command);
        await world.pass(1000);
      }
      const before = cloneDisk(c.disk);
      await world.propose(a, 'z');
      await world.pass(150);
      const disks = { before, after: cloneDisk(c.disk) };
      // As in a crash, the peers get no last report.
      for (const { links } of laptops.slice(0, 2))
        world.tabs.network.disconnect(links ?? expect.fail(), c.links ?? expect.fail());
      for (const laptop of [c, laptops[absent]]) laptop?.close();
      c.disk = disks[diskOf];
      await c.open();
      await world.pass(5000);
      expect(c.group?.status().cause?.kind !== 'stale-data' && c.group?.memberId === id).toBe(keepsId);
    }
  });

  test('I4 repeats the report of lost commands until an application has received it', async () => {
    const world = new Laptops();
    const [a = expect.fail()] = await world.gather(1);
    a.close();
    const clone = a.copy();
    await clone.open();
    await world.propose(clone, 'lost');
    clone.close();
    await a.open();
    for (const command of ['x', 'y', 'z']) await world.propose(a, command);
    // This page closes before the application gets its group.
    const host = clone.start();
    const [record = expect.fail()] = await host.groups();
    const unseen = await world.tabs.opened(host.open(list, record));
    await world.tabs.until(() => unseen.status().conflicts.length > 0 && unseen.state.length === 3, 'the report');
    for (let visit = 0; visit < 2; visit++) {
      clone.close();
      await clone.open();
      await world.pass(3000);
      expect(clone.lostCommands).toEqual(['lost']);
    }
  });

  test("I4 reports an error that interrupts the fetching of the group's state, and rejoins when it ends", async () => {
    const world = new Laptops();
    const [a, , c] = await world.gather(3);
    if (!a || !c) return expect.fail();
    const old = c.copy();
    await world.propose(a, 'x');
    await world.pass(1000);
    const next = defineMachine<string[], string, number>({
      name: list.name,
      version: 2,
      previous: list,
      initial: [],
      apply: (state, command) => ({ state: [...state, command], result: state.length + 1 }),
      migrate: (before) => {
        const state = before as string[];
        if (state.at(-1) === 'x') throw new Error('unexpected state');
        return state;
      },
    });
    const host = old.start();
    const [record = expect.fail()] = await host.groups();
    const group = old.show(await world.tabs.opened(host.open(next, record)));
    const codes: string[] = [];
    group.on('halted', ({ code }) => codes.push(code));
    await world.tabs.until(() => codes.length > 0, 'the error');
    expect(codes).toEqual(['MIGRATION_FAILED']);
    expect(group.status().member.halted?.code).toBe('MIGRATION_FAILED');
    await world.propose(a, 'y');
    await world.tabs.until(() => isRunning(old), 'the copy to rejoin');
    expect(group.state).toEqual(['x', 'y']);
    expect(group.status().member.halted).toBeNull();
    // The original mistakes the copy for a newer tab, and offers it the store. It must not do so in a loop.
    expect(c.disk.groups.get(group.id)?.openings?.length).toBeLessThanOrEqual(3);
  });

  test('I5 when two clones diverge, the one with fewer commands rejoins, and retains and reports its lost commands', async () => {
    const world = new Laptops();
    const [a] = await world.gather(1);
    if (!a) return expect.fail();
    await world.propose(a, 'old');
    a.close();
    const b = a.copy();
    await a.open();
    for (const command of ['a1', 'a2', 'a3']) await world.propose(a, command);
    a.close();
    await b.open();
    await world.propose(b, 'b1');
    await a.open();
    await world.tabs.until(() => b.lostCommands.length > 0 && isRunning(b), 'the one with less to yield');
    expect(b.lostCommands).toEqual(['b1']);
    await world.tabs.until(() => b.group?.state.length === 4, 'the state');
    expect(commandsOf([a, b])).toEqual(Array.from({ length: 2 }, () => ['old', 'a1', 'a2', 'a3']));
    const kept = await b.openRetainedGroup();
    expect(kept.state).toEqual(['old', 'b1']);
    expect(kept.status().phase).toBe('running');
    expect(await world.propose(b, 'b1')).toBe(true);
    await world.tabs.until(() => a.group?.state.length === 5, 'what was proposed again');
  });

  test('I5 exactly one of two clones keeps the member id, although both commit while they connect', async () => {
    const world = new Laptops();
    const [a = expect.fail()] = await world.gather(1);
    const id = a.group?.memberId;
    a.close();
    const clones = [a, a.copy()];
    world.tabs.delayMs = 100;
    for (const clone of clones) {
      await world.pass(25);
      await clone.open();
    }
    for (let i = 0; i < 100; i++) {
      for (const { group } of clones) group?.propose('x').catch(() => undefined);
      await world.pass(20);
    }
    await world.pass(20_000);
    expect(clones.map(isRunning)).toEqual([true, true]);
    expect(clones.filter(({ group }) => group?.memberId === id)).toHaveLength(1);
  });

  test.each([
    ['the first', 'then reaches'],
    ['the second', 'cannot reach'],
  ])('I5 after a tie, %s clone keeps the id if the second %s the leader', async (winner) => {
    const world = new Laptops({ autopilot: false });
    const { network } = world.tabs;
    const [leader = expect.fail()] = await world.gather(1);
    const first = await world.join(leader);
    const id = first.group?.memberId;
    await world.pass(3000);
    first.close();
    await world.pass(100);
    const second = first.copy();
    await first.open();
    await world.pass(3000);
    await second.open();
    const pair = [leader.links ?? expect.fail(), second.links ?? expect.fail()] as const;
    network.disconnect(...pair);
    await world.pass(1000);
    if (winner === 'the first') network.connect(...pair);
    await world.pass(10_000);
    const keepers = [first, second].filter(({ group }) => group?.memberId === id).map(({ name }) => name);
    expect(keepers).toEqual([(winner === 'the first' ? first : second).name]);
  });

  test.each(['the lagging voter only', 'both'])(
    'I6 when a rolled-back and a lagging voter lose commits, the third retains and reports them if it meets %s',
    async (peers) => {
      const world = new Laptops();
      const [a, b, c] = await world.gather(3);
      if (!a || !b || !c) return expect.fail();
      await world.propose(a, 'old');
      await world.pass(1000);
      const backup = cloneDisk(c.disk);
      const asleep = cloneDisk(b.disk);
      b.close();
      for (const command of ['x', 'y', 'z']) expect(await world.propose(a, command)).toBe(true);
      for (const laptop of [a, c]) laptop.close();
      [b.disk, c.disk] = [asleep, backup];
      for (const laptop of [b, c]) await laptop.open();
      expect(await world.propose(b, 'after')).toBe(true);
      await world.tabs.outcome(b.group?.members.transferLeadership(b.group.memberId) ?? expect.fail());
      await a.open();
      if (peers === 'both') {
        // The rollback is detected too, so two of the three voters have stopped, and the group needs a forced recovery.
        await world.tabs.until(() => [a, c].every(({ group }) => group?.status().cause?.kind === 'stale-data'), 'both');
        await world.tabs.until(() => b.group?.status().quorum.reached === false, 'the loss of the quorum');
        await world.tabs.outcome(b.group?.recover({ acceptDataLoss: true }) ?? expect.fail());
        for (const laptop of [a, b, c]) laptop.close();
        for (const laptop of [b, a, c]) await laptop.open();
      } else {
        world.tabs.network.disconnect(a.links ?? expect.fail(), c.links ?? expect.fail());
      }
      await world.tabs.until(
        () => a.lostCommands.length > 0 && [a, c].every(({ group }) => group?.state.length === 2),
        'the one who remembers to follow',
      );
      expect(a.lostCommands).toEqual(['x', 'y', 'z']);
      expect(commandsOf([a, b, c])).toEqual(Array.from({ length: 3 }, () => ['old', 'after']));
      expect((await a.openRetainedGroup()).state).toEqual(['old', 'x', 'y', 'z']);
    },
  );

  test('I4 I7 when a cloned voter enables two leaders, every acknowledged command survives or is reported as lost', async () => {
    const world = new Laptops();
    const [a, b, c] = await world.gather(3);
    if (!a || !b || !c) return expect.fail();
    await world.propose(a, 'old');
    await world.pass(1000);
    // Simulate a power loss, so that no member gives up its vote in a graceful shutdown.
    const disks = [a, b, c].map(({ disk }) => cloneDisk(disk));
    const twin = c.copy();
    for (const laptop of [a, b, c]) laptop.close();
    [a, b, c].forEach((laptop, i) => (laptop.disk = disks[i] ?? laptop.disk));
    const sides = [
      [a, c],
      [b, twin],
    ] as const;
    for (const [one, other] of sides) {
      for (const laptop of [one, other]) await laptop.open();
      for (const command of [1, 2]) expect(await world.propose(one, `${one.name}: ${command}`)).toBe(true);
      await world.pass(1000);
      for (const laptop of [one, other]) laptop.close();
    }
    for (const laptop of world.all) await laptop.open();
    await world.pass(5000);
    // Both clones of the third member have stopped voting, so a forced recovery is needed. The leader of the later term
    // survives.
    const [[leader], outdated] = isRunning(a) ? sides : ([sides[1], sides[0]] as const);
    expect(world.all.filter(isRunning)).toEqual([leader]);
    expect(await world.recover(leader.group)).toBe(true);
    const isOne = async (): Promise<boolean> => {
      for (const laptop of world.all) if (laptop.group?.status().phase === 'stopped') await laptop.open();
      return world.all.every((laptop) => isRunning(laptop) && laptop.group?.state.length === 3);
    };
    await world.tabs.until(isOne, 'all to be in one group');
    const saidBy = ({ name }: { readonly name: string }): readonly string[] =>
      [1, 2].map((command) => `${name}: ${command}`);
    expect(commandsOf(world.all)).toEqual(world.all.map(() => ['old', ...saidBy(leader)]));
    for (const laptop of outdated) {
      expect(laptop.lostCommands).toEqual(saidBy(outdated[0]));
      expect((await laptop.openRetainedGroup()).state).toEqual(['old', ...saidBy(outdated[0])]);
    }
  });

  test('I3 a rolled-back leader reports stale data as soon as a peer connects, without any new command', async () => {
    const world = new Laptops();
    const [a] = await world.gather(1);
    if (!a) return expect.fail();
    const backup = cloneDisk(a.disk);
    const b = await world.join(a);
    await world.propose(a, 'later');
    await world.pass(3000);
    for (const laptop of [b, a]) laptop.close();
    a.disk = backup;
    await a.open();
    await world.pass(1000);
    expect(isRunning(a)).toBe(true);
    await b.open();
    await world.tabs.until(() => !isRunning(a), 'it to know better');
    expect(a.group?.status().noLeader).toContain("this browser's data is out of date");
    expect(a.group?.status().cause).toEqual({ kind: 'stale-data' });
  });

  test('I3 a rolled-back store that no member can admit stays in the joining phase until it is force-recovered', async () => {
    const world = new Laptops({ autopilot: false });
    const [a] = await world.gather(1);
    if (!a) return expect.fail();
    const b = await world.join(a);
    await world.propose(a, 'old');
    const backup = cloneDisk(a.disk);
    await world.propose(a, 'later');
    await world.pass(3000);
    a.close();
    a.disk = backup;
    await a.open();
    await world.tabs.until(() => a.group?.status().phase === 'joining', 'the copy to be found');
    expect(a.group?.status()).toMatchObject({ quorum: { reached: false } });
    expect(a.group?.status().noLeader).toContain("this browser's data is out of date");
    expect(a.group?.status().cause).toEqual({ kind: 'stale-data' });
    expect(a.group?.state).toEqual(['old']);
    a.close();
    b.close();
    await a.open();
    expect(a.group?.status().phase).toBe('joining');
    expect(a.group?.state).toEqual(['old']);
    await world.tabs.outcome(a.group?.recover({ acceptDataLoss: true }) ?? expect.fail());
    await a.open();
    expect(await world.propose(a, 'recovered')).toBe(true);
  });
});

test('I2 isPast accepts watermarks from the history of a store, and rejects those that only a clone can have reached', () => {
  const first = cloneRules.withOpening([], 0, 1, 7);
  const second = cloneRules.withOpening(first, 5, 1, 3);
  const [{ mark } = expect.fail(), { mark: later } = expect.fail()] = second;
  expect(later).toBeGreaterThan(mark);
  const isPast = (point: { mark: number; commit: number }): boolean => watermarkRules.isPast(second, 9, point);
  expect(isPast({ mark, commit: 5 })).toBe(true);
  expect(isPast({ mark, commit: 6 })).toBe(false);
  expect(isPast({ mark: later, commit: 9 })).toBe(true);
  expect(isPast({ mark: later, commit: 10 })).toBe(false);
  expect(isPast({ mark: later + 1, commit: 0 })).toBe(false);
  // This incarnation is older than all retained incarnations.
  expect(isPast({ mark: mark - 1, commit: 1 })).toBe(true);
});
