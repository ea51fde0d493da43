import { afterEach, describe, expect, expectTypeOf, test, vi } from 'vitest';
import { defineMachine } from '../../../src/index.ts';
import {
  type ActionSource,
  type ChaosReport,
  checkMachineHistory,
  openCluster,
  runChaos,
  type VirtualMember,
} from '../../../toolkit/testing/index.ts';
import { fullTier } from '../../cases.ts';

const machine = defineMachine({
  name: 'counter',
  initial: 0,
  apply(count: number, command: string) {
    if (command === 'refuse') throw new Error('not today');
    return { state: count + 1, result: count + 1 };
  },
});

type Member = VirtualMember<number, string, number>;

const run = { machine, seed: 1, durationMs: 1, faults: ['leader isolated'], print: () => undefined } as const;
const click = ({ member, id }: ActionSource<Member>) => member.group.propose(`click ${id}`);
const command = ({ id }: { readonly id: number }): string => `command ${id}`;

afterEach(() => vi.restoreAllMocks());

describe('act', () => {
  test('needs no `command`, and reports what was not checked', async () => {
    const report = await runChaos(await openCluster({ machine }), { ...run, act: click });
    expect(report.actions).toBeGreaterThanOrEqual(3);
    expect(report.history.log.length).toBeGreaterThanOrEqual(report.actions);
    expect(report.leftOut.join('\n')).toMatch(/its calls were not recorded\nno `invariant`/);
    expectTypeOf<ReturnType<typeof runChaos>>().toEqualTypeOf<Promise<ChaosReport>>();
  });

  test('fails with a failed assertion, and starts no further fault', async () => {
    const act = async (source: ActionSource<Member>) => expect(await click(source)).toBeLessThan(3);
    const group = await openCluster({ machine });
    await expect(runChaos(group, { ...run, durationMs: 600_000, act })).rejects.toThrow(
      /seed 1\): action \d+ on member . failed: expected \d+ to be less than 3/,
    );
    expect(group.now()).toBeLessThan(60_000);
  });

  test('explains that a member in memory has no page', async () => {
    const running = runChaos(await openCluster({ machine }), { ...run, act: ({ page }) => page });
    await expect(running).rejects.toThrow('has no `page`: use `member.group`');
  });
});

describe('act', fullTier, () => {
  test.each(['leader killed', 'leader closed', 'leader frozen', 'rolling reloads'] as const)(
    'excuses an assertion that fails because of the fault "%s"',
    async (fault) => {
      const group = await openCluster({ machine });
      const { leftOut } = await runChaos(group, {
        ...run,
        faults: [fault],
        durationMs: 10_000,
        async act(source) {
          const before = source.member.group;
          await click(source);
          await group.advance(400);
          expect(source.member.isAwake && source.member.group === before).toBe(true);
        },
      });
      expect(leftOut[0]).toContain('were interrupted by a fault');
    },
  );

  test('fails with a slow assertion although faults interrupt every action', async () => {
    const group = await openCluster({ machine });
    const running = runChaos(group, {
      ...run,
      faults: ['rolling reloads'],
      durationMs: 10_000,
      async act(source) {
        await click(source);
        await group.advance(30_000);
        throw new Error('the card is missing');
      },
    });
    await expect(running).rejects.toThrow('the card is missing');
  });

  test('fails if an action never ends', async () => {
    const group = await openCluster({ machine });
    group.timeoutMs = 10_000;
    const running = runChaos(group, { ...run, act: () => new Promise(() => undefined) });
    await expect(running).rejects.toThrow('it has not ended 10000 ms after the last fault');
  });

  test('fails if the actions commit nothing, even if `command` does', async () => {
    const idle = runChaos(await openCluster({ machine }), { ...run, command, act: () => undefined });
    await expect(idle).rejects.toThrow('its actions committed no command');
    const refused = runChaos(await openCluster({ machine }), { ...run, act: ({ member }) => member.propose('refuse') });
    await expect(refused).rejects.toThrow(/committed no command.*not today/s);
  });

  test.each([1, 2])('passes beside `command`, with the default faults: seed %i', async (seed) => {
    const group = await openCluster({ machine, seed });
    const { history } = await runChaos(group, {
      machine,
      seed,
      durationMs: 30_000,
      print: run.print,
      command,
      act: click,
    });
    expect(history.calls.some(({ kind }) => kind === 'propose')).toBe(true);
  });

  test("checks the invariant on the actions' commands", async () => {
    const running = runChaos(await openCluster({ machine }), { ...run, act: click, invariant: (count) => count < 3 });
    await expect(running).rejects.toThrow(/invariant fails.*click/s);
  });
});

describe('pages that never stop writing', fullTier, () => {
  /** Runs a chaos test without `act`, while every member always has a command in flight. */
  async function runBusy(prepare: (members: readonly Member[]) => void = () => undefined) {
    const group = await openCluster({ machine });
    group.timeoutMs = 8000;
    let isOver = false;
    const write = async ({ group: page }: Member): Promise<void> => {
      for (let i = 0; !isOver; i++) await page.propose(`write ${i}`, { timeoutMs: Infinity });
    };
    for (const member of group.members) write(member).catch(() => undefined);
    const print = (): void => prepare(group.members);
    return runChaos(group, { ...run, command, print }).finally(() => (isOver = true));
  }

  test('converge', async () => {
    const report = await runBusy();
    expect(checkMachineHistory(report.history).verdict).toBe('linearizable');
    expect(Object.keys(report)).toEqual(['faults', 'operations', 'history']);
  });

  test('fail if one has another state, although it has not halted', async () => {
    const running = runBusy(([member]) => member && vi.spyOn(member.group, 'state', 'get').mockReturnValue(-1));
    await expect(running).rejects.toThrow('waiting until a b c agree');
  });

  test('fail if one cannot read', async () => {
    const running = runBusy(([member]) => member && vi.spyOn(member, 'read').mockRejectedValue(new Error('behind')));
    await expect(running).rejects.toThrow('waiting until a b c agree');
  });
});
