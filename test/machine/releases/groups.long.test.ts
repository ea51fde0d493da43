/** Whole groups whose pages are deployed with edits, forks and rollbacks, in virtual time. */
import { describe, expect, onTestFinished, test } from 'vitest';
import { z } from 'zod';
import { contextOf } from '../../../src/host/feature-context.ts';
import { earlierCommands } from '../../../toolkit/devtools/earlier-commands.ts';
import { openCluster, type VirtualCluster, type VirtualMember } from '../../../toolkit/testing/index.ts';
import { someOf } from '../../cases.ts';
import { fork, type ListMachine, plain, release } from './lists.ts';

type Cluster = VirtualCluster<string[], string, string>;
type Page = VirtualMember<string[], string, string>;

async function open(options: Parameters<typeof openCluster<string[], string, string>>[0]) {
  const cluster = await openCluster(options);
  onTestFinished(() => cluster.close());
  const [first = expect.fail(), second = first] = cluster.members;
  return { cluster, first, second };
}

/** Reloads a page with other code, and asks for an upgrade as an application does. The opening may fail by a halt. */
async function deploy(cluster: Cluster, page: Page, machine: ListMachine): Promise<void> {
  const failure: unknown = await page.reload({ machine }).catch((error: unknown) => error);
  if (page.isOpen) page.group.upgrade({ timeoutMs: Infinity }).catch(() => undefined);
  else expect(failure).toMatchObject({ code: 'UPGRADE_REQUIRED' });
  await cluster.advance(10_000);
}

const isHalted = (page: Page): boolean =>
  !page.isOpen || page.group.status().member.halted?.code === 'UPGRADE_REQUIRED';

async function expectHalt(page: Page): Promise<void> {
  expect(isHalted(page)).toBe(true);
  if (page.isOpen)
    await expect(page.propose('wrong')).rejects.toMatchObject({ code: 'UPGRADE_REQUIRED', outcome: 'not-done' });
}

const setups = [
  { server: false, may: undefined },
  { server: false, may: 'editor' },
  { server: true, may: undefined },
  { server: true, may: 'editor' },
] as const;

describe.each(someOf(setups))('with a server: $server, and `may`: $may', ({ server, may }) => {
  const { root, a, b, merged } = fork(may && { may });

  test.each([false, true])(
    'C21 another branch and a rollback halt, and a merge continues (snapshot: %s)',
    async (hasSnapshot) => {
      const { cluster, first, second } = await open({ machine: root, members: 2, server, outbox: true });
      await first.propose('x');
      for (const page of [second, first]) await deploy(cluster, page, b);
      if (server)
        await cluster.server.run(async (flotilla) => (await flotilla.open({ name: 'test', machine: b })).upgrade());
      await first.propose('y');
      await cluster.untilConverged();
      if (hasSnapshot) for (const page of [first, second]) await cluster.wait(page.group.snapshot());

      for (const wrong of [a, root, plain('0', { ...(may && { may }), version: 1002 })]) {
        for (const page of [first, second]) await deploy(cluster, page, wrong);
        for (const page of [first, second]) await expectHalt(page);
      }

      for (const page of [second, first]) await deploy(cluster, page, merged);
      await second.propose('z');
      await cluster.join({ machine: merged });
      await cluster.untilConverged();
      for (const { group } of cluster.members) {
        expect(group.state.filter((item) => item.includes(':')).map((item) => item.slice(-1))).toEqual(['x', 'y', 'z']);
        expect(group.state.slice(0, 4)).toEqual(['1', '1:x', '1>b', 'b:y']);
      }
    },
  );

  test('C21 a newcomer with an edit never writes, and the group keeps working', async () => {
    const { cluster, first } = await open({ machine: b, members: 2, server });
    await first.propose('x');
    await cluster.join({ machine: a }).catch(() => undefined);
    await cluster.advance(30_000);
    await expectHalt(cluster.members.at(-1) ?? expect.fail());
    await first.propose('y');
    expect(first.group.state).toEqual(['b', 'b:x', 'b:y']);
  });
});

test('C21 a second tab with an edit halts, also after it has taken over, and leaves the store whole', async () => {
  const { a, b } = fork();
  const { cluster, first, second } = await open({ machine: b, members: 2, tabs: 2 });
  await first.propose('x');
  await deploy(cluster, second, a);
  await expectHalt(second);
  await first.close();
  await cluster.advance(60_000);
  await expectHalt(second);
  await deploy(cluster, second, b);
  expect(second.group.state).toEqual(['b', 'b:x']);
});

describe('C27 a tab that has the release writes beside a halted tab of its browser', () => {
  const { root, a, b } = fork();
  const a2 = release('a2', 1003, [a]);

  test.each([
    ['a primary of the same number', a, true],
    ['a primary of a higher number', a2, true],
    ['a newcomer of a higher number', a2, false],
  ])('%s', async (_, wrong, isPrimary) => {
    const { cluster, first, second } = await open({ machine: b, members: 2, tabs: 2 });
    await first.propose('x');
    if (isPrimary) await first.close();
    await deploy(cluster, second, wrong);
    await first.reopen();
    await cluster.advance(10_000);
    await expectHalt(second);
    expect(await first.propose('y')).toBe('b:y');
  });

  test('a release that has not adopted the machine', async () => {
    const { cluster, first, second } = await open({ machine: plain('0'), members: 2, tabs: 2 });
    await first.propose('x');
    await deploy(cluster, second, root);
    await expectHalt(second);
    expect(await first.propose('y')).toBe('0:y');
  });

  test('two halted tabs stop passing the lock, and the browser keeps its vote', async () => {
    const { cluster, first, second } = await open({ machine: b, members: 4, tabs: 2 });
    const [, , third = expect.fail(), fourth = expect.fail()] = cluster.members;
    await first.propose('x');
    await Promise.all([third.close(), fourth.close()]);
    await deploy(cluster, third, a);
    await deploy(cluster, fourth, root);
    const replicas = (): unknown[] => [third, fourth].map(({ group }) => group.control.replica().member.id);
    const settled = replicas();
    await cluster.advance(60_000);
    expect(replicas()).toEqual(settled);
    expect(second.group.status().member.members).toMatchObject([{ connected: true }, { connected: true }]);
  });
});

describe('C27 a newer tab gets the store back each time that an outdated tab has preempted it', () => {
  /** Freezes a tab for long enough to lose the lock, but not its links. */
  async function preempt(cluster: Cluster, page: Page): Promise<void> {
    const primaries = cluster.members.filter((tab) => isPrimary(tab)).length;
    const frozen = await page.freeze();
    await cluster.advance(4000);
    expect(cluster.members.filter((tab) => isPrimary(tab)).length).toBe(primaries + 1);
    await frozen.undo();
  }
  const isPrimary = ({ group }: Page): boolean => contextOf(group).replicas.isPrimary();
  const handwritten = plain('0');
  const { root, a } = fork();

  describe.each(someOf([3, 2]))('of %i tabs', (tabs) => {
    test.each([
      ['a handwritten version', handwritten, plain('a', { version: 2, previous: handwritten })],
      ['a release that has adopted the machine', handwritten, release('a', 1001, [handwritten])],
      ['a later release', root, a],
    ])('after the upgrade to %s', async (_, older, newer) => {
      const { cluster, first, second } = await open({ machine: older, members: tabs, tabs });
      await first.propose('x');
      await deploy(cluster, second, newer);
      await expectHalt(first);
      for (let i = 0; i < 4; i++) {
        await preempt(cluster, second);
        expect(await second.propose(`${i}`)).toBe(`a:${i}`);
      }
    });
  });

  test('when other browsers upgrade the group later', async () => {
    const machine = release('a', 1001, [handwritten]);
    const { cluster, first, second } = await open({ machine: handwritten, members: 6, tabs: 2 });
    const other = cluster.members.at(-1) ?? expect.fail();
    await first.propose('x');
    for (const page of cluster.members.slice(1)) await page.reload({ machine });
    await cluster.advance(10_000);
    await preempt(cluster, second);
    await cluster.advance(10_000);
    await cluster.wait(other.group.upgrade());
    await cluster.advance(1000);
    expect([isPrimary(second), await second.propose('y')]).toEqual([true, 'a:y']);
  });

  test.each([1, 2000])('before the upgrade from the handwritten version %i', async (version) => {
    const previous = plain('0', { version });
    const { cluster, first, second } = await open({ machine: previous, members: 2, tabs: 2 });
    await first.propose('x');
    await second.reload({ machine: plain('a', { version: version + 1, previous }) });
    await cluster.advance(10_000);
    await preempt(cluster, second);
    expect(isHalted(first)).toBe(false);
    await cluster.wait(second.group.upgrade());
    expect(await second.propose('y')).toBe('a:y');
  });
});

test('C21 a halted voter of the same number gives no snapshot or digest, and does not stop the group', async () => {
  const { a, b } = fork();
  const snapshots = { threshold: 4, trailingEntries: 0 };
  const { cluster, first, second } = await open({ machine: b, members: 3, snapshots });
  await first.propose('x');
  await deploy(cluster, second, a);
  const { snapshots: taken } = second.group.control.replica().member.components;
  await first.reload();
  for (let i = 0; i < 12; i++) await first.propose(`${i}`);
  const newcomer = await cluster.join({ machine: b });
  await cluster.advance(30_000);
  expect([newcomer.group.state, newcomer.group.status().member.halted]).toEqual([first.group.state, null]);
  expect(taken.attempt).toBeNull();
});

test('C19 a merge reports no replay difference where another branch has started the group', async () => {
  const { a, b, merged } = fork();
  const { cluster, first } = await open({ machine: a, members: 1 });
  await deploy(cluster, await cluster.join({ machine: b }), b);
  await expectHalt(first);
  await deploy(cluster, first, merged);
  expect(first.group.status().member.replayDifference).toBeUndefined();
});

test('P41 an erasure completes beside a halted page, which continues after the merge', async () => {
  const { a, b, merged } = fork({ may: 'editor' });
  const { cluster, first } = await open({ machine: b, members: 1, server: true });
  await first.propose('x');
  await deploy(cluster, first, a);
  await cluster.server.run(async (flotilla) => {
    await using group = await flotilla.open({ name: 'test', machine: b });
    await group.users.erase('eve');
    await group.propose('y');
  });
  await deploy(cluster, first, merged);
  expect(first.group.state).toEqual(['b', 'b:x', 'b:y', 'b>f']);
});

test('C22 `commands` decodes the commands of each release with its own schema', async () => {
  const root = release('1', 1001);
  const a = release('a', 1002, [root], { command: z.string().max(1) });
  const b = release('b', 1002, [root]);
  const { cluster, first } = await open({ machine: b, members: 1 });
  await first.propose('long');
  await deploy(cluster, first, release('f', 1003, [a, b]));
  const oldest = await cluster.wait(first.group.commands({ from: 1 }).next());
  expect(oldest.value).toMatchObject({ kind: 'applied', command: 'long', result: 'b:long', version: 1002 });
});

test('C21 a forced recovery by other code keeps the log, which the right code then opens', async () => {
  const { a, b } = fork();
  const { cluster, first, second } = await open({ machine: b, members: 3 });
  await first.propose('x');
  await cluster.untilConverged();
  for (const page of cluster.members.filter((member) => member !== second)) await page.crash();
  await deploy(cluster, second, a);
  await cluster.wait(second.group.recover({ acceptDataLoss: true })).catch(() => undefined);
  await deploy(cluster, second, a);
  await expectHalt(second);
  await deploy(cluster, second, b);
  expect(second.group.state).toEqual(['b', 'b:x']);
});

test('C21 a backend and its change feed halt on the wrong branch, and continue after the merge', async () => {
  const { root, a, b, merged } = fork({ may: 'editor' });
  const { cluster } = await open({ machine: root, members: 1, server: true });
  const { server } = cluster;
  async function write(machine: ListMachine): Promise<string> {
    await server.restart({ machines: () => machine });
    return server.run(async (flotilla) => {
      await using group = await flotilla.open({ name: 'test', machine });
      await group.upgrade();
      return await group.propose('x');
    });
  }
  const readFeed = (machine: ListMachine): Promise<string[]> =>
    server.run(async (flotilla) => {
      const results: string[] = [];
      for await (const change of flotilla.changes({
        name: 'test',
        machine,
        feed: 'f',
        after: null,
        resync: () => undefined,
      })) {
        if (results.push(change.result) === 2) break;
      }
      return results;
    });
  await write(root);
  await write(b);
  await expect(write(a)).rejects.toMatchObject({ code: 'UPGRADE_REQUIRED' });
  await expect(readFeed(a)).rejects.toMatchObject({ code: 'UPGRADE_REQUIRED' });
  expect(await write(merged)).toBe('f:x');
  expect(await readFeed(merged)).toEqual(['1:x', 'b:x']);
});

/** A page of branch `b` stores a command while it is cut off, and is rolled back before it has sent it. */
async function rollBackWithOutbox(tabs: number) {
  const { root, b, merged } = fork();
  const { cluster, first } = await open({ machine: root, members: 2 * tabs + 1, tabs, outbox: true });
  const page = cluster.members.at(-1) ?? expect.fail();
  await page.reload({ machine: b });
  const cut = await cluster.isolate(page);
  page.group.propose('typed', { timeoutMs: Infinity }).catch(() => undefined);
  await cluster.advance(1000);
  await page.reload({ machine: root });
  await cut.undo();
  const meanwhile = page.group.propose('meanwhile', { timeoutMs: 60_000 });
  await cluster.advance(20_000);
  // D22: it waits for the earlier command, where that stays in another outbox.
  expect(page.group.status().cause).toEqual(tabs > 1 ? { kind: 'earlier-change', reason: 'other-version' } : undefined);
  await cluster.wait(page.group.sendAnyway());
  await cluster.wait(meanwhile);
  await cluster.advance(60_000);
  return { cluster, first, page, merged };
}

test("C24 a tab's outbox waits through a rollback for the deployment that has its release", async () => {
  const { cluster, first, page, merged } = await rollBackWithOutbox(2);
  expect([page.group.pending.length, page.group.pendingInOtherTabs.getSnapshot()]).toEqual([0, 1]);
  await deploy(cluster, page, merged);
  expect(first.group.state).toEqual(['1', '1:meanwhile', '1:typed']);
});

test("C24 a process, which has only one outbox, reports that command's failure", async () => {
  const { page } = await rollBackWithOutbox(1);
  expect(page.group.restored).toMatchObject([{ command: 'typed' }]);
  await expect(page.group.restored[0]?.settled).rejects.toMatchObject({
    code: 'VERSION_NOT_IN_FORCE',
    outcome: 'not-done',
  });
});

describe.each([
  ['may', { may: 'editor' }],
  ['due', { due: (items: string[]) => (items.at(-1)?.endsWith(':x') ? { at: 0, command: 'due' } : null) }],
] as const)('branches with one number that differ in `%s`', (_, feature) => {
  const root = release('1', 1001);
  const branches = [release('a', 1002, [root], feature), release('b', 1002, [root])] as const;
  const cases = [0, 1].flatMap((side) =>
    [0, 1].flatMap((firstParent) => [true, false].map((isNew) => ({ side, firstParent, isNew }))),
  );

  test.each(someOf(cases))(
    'C22 lose nothing (branch $side, first parent $firstParent, created by it: $isNew)',
    async ({ side, firstParent, isNew }) => {
      const [ours, theirs] = side === 0 ? branches : [branches[1], branches[0]];
      const merged = release('f', 1003, firstParent === 0 ? branches : branches.toReversed(), feature);
      const { cluster, first } = await open({ machine: isNew ? ours : root, members: 1 });
      await deploy(cluster, first, ours);
      await first.propose('x');
      await cluster.advance(1000);
      const { state } = first.group;
      await deploy(cluster, first, theirs);
      await expectHalt(first);
      await first.reload({ machine: merged });
      await first.propose('y');
      await deploy(cluster, first, merged);
      expect(await first.propose('z')).toBe('f:z');
      expect(first.group.state.slice(0, state.length + 1)).toEqual([...state, side === 0 ? 'a:y' : 'b:y']);
    },
  );
});

test('C22 a newcomer with `may` does not enable access control on the server of a branch without it', async () => {
  const root = release('1', 1001);
  const b = release('b', 1002, [root]);
  const { cluster, first } = await open({ machine: b, members: 1, server: true });
  await cluster.join({ machine: release('a', 1002, [root], { may: 'editor' }) }).catch(() => undefined);
  await cluster.advance(30_000);
  const newcomer = await cluster.join({ machine: b });
  await Promise.all([first.propose('x'), newcomer.propose('y')]);
  expect(newcomer.group.state).toHaveLength(3);
});

test('C22 the inspector replays the branch that the group has run', async () => {
  const { root, b, merged } = fork();
  const { cluster, first } = await open({ machine: root, members: 1 });
  await first.propose('x');
  await deploy(cluster, first, b);
  await first.propose('y');
  await deploy(cluster, first, merged);
  await first.propose('z');
  const seen = await earlierCommands(first.group as never, 3, new AbortController().signal);
  expect(
    seen.map(({ committed, states }) => [committed.kind === 'applied' && committed.result, states !== null]),
  ).toEqual([
    ['1:x', true],
    ['b:y', true],
    ['f:z', true],
  ]);
});
