/** P42: each deployment that a group without strict rules allows, in pages and in a backend. */
import { describe, expect, onTestFinished, test } from 'vitest';
import { type ApplyContext, defineMachine, type MachineDefinition } from '../../src/index.ts';
import { openCluster } from '../../toolkit/testing/index.ts';
import { cases, someOf } from '../cases.ts';
import { lenient } from '../released/lenient.ts';

type List = MachineDefinition<string[], string, null>;

const apply = (list: string[], item: string, { author }: ApplyContext) => ({
  state: [...list, `${item} ${author?.role ?? 'anonymous'}`],
  result: null,
});

/** Defines the newest of `versions`, with the others in its chain of `previous`. */
function machineWith(versions: readonly number[], mayFrom: number): List {
  const version = versions.at(-1) ?? 1;
  const previous = versions.length > 1 && { previous: machineWith(versions.slice(0, -1), mayFrom) };
  const options = { name: 'list', version, initial: [] as string[], apply, ...previous };
  return lenient(version >= mayFrom ? defineMachine({ ...options, may: 'editor' }) : defineMachine(options));
}

/** The versions that each deployment after version 1 includes. The group upgrades after each. */
const histories = {
  'a version without `previous`': [[2]],
  '`previous` removed after the upgrade': [[1, 2], [2]],
  'two versions without `previous`': [[2], [3]],
  'the oldest of three versions removed': [[1, 2], [2, 3], [3]],
  'the middle version removed': [
    [1, 2],
    [1, 3],
  ],
};

const variants = [1, 2, 3, Infinity].flatMap((mayFrom) =>
  [false, true].map((hasSnapshots) => ({ mayFrom, hasSnapshots })),
);

const all = Object.entries(histories);

describe.each(all.slice(0, cases(all.length)))('P42 %s', (_, deployments) => {
  test.each(variants)(
    'keeps the state in pages: `may` from $mayFrom, snapshots $hasSnapshots',
    async ({ mayFrom, hasSnapshots }) => {
      const settings = hasSnapshots ? { snapshots: { entries: 3, bytes: 1e6 }, raft: { trailingEntries: 0 } } : {};
      const cluster = await openCluster({ machine: machineWith([1], mayFrom), members: 3, settings });
      onTestFinished(() => cluster.close());
      const { members } = cluster;
      const [owner = expect.fail()] = members;
      const write = async (): Promise<string[]> => {
        for (const member of members) await member.propose(member.name);
        await cluster.untilConverged();
        return owner.state();
      };
      let expected = await write();
      for (const versions of deployments) {
        for (const member of members) await member.close();
        for (const member of members) await member.reload({ machine: machineWith(versions, mayFrom) });
        for (const member of members) expect(await member.read()).toEqual(expected);
        await cluster.wait(owner.group.upgrade());
        const next = await write();
        expect(next.slice(0, -members.length)).toEqual(expected);
        expected = next;
      }
    },
  );

  test.each(someOf([1, 2, Infinity]))('keeps the state in a backend and its feed: `may` from %d', async (mayFrom) => {
    const cluster = await openCluster({ machine: machineWith([1], mayFrom), members: 1, server: { keepVote: true } });
    onTestFinished(() => cluster.close());
    const [page = expect.fail()] = cluster.members;
    await page.propose('0');
    let expected = await page.state();
    await page.close();
    for (const versions of deployments) {
      const machine = machineWith(versions, mayFrom);
      await cluster.server.restart({ machines: () => machine });
      expected = await cluster.server.run(async (flotilla) => {
        const group = await flotilla.open({ name: 'test', machine });
        expect((await group.read()).value).toEqual(expected);
        for await (const { command } of flotilla.changes({
          name: 'test',
          machine,
          after: null,
          feed: `v${versions.join('')}`,
        })) {
          expect(command).toBe('0');
          break;
        }
        await group.upgrade();
        await group.propose('backend');
        group.close();
        return group.state;
      });
    }
    expect(expected).toHaveLength(1 + deployments.length);
  });
});
