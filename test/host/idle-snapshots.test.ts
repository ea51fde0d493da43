/** The snapshot that an idle member takes: it shortens the next start, and changes nothing else that users can see. */
import { describe, expect, test, vi } from 'vitest';
import { RaftError } from '../../src/errors.ts';
import type { Group } from '../../src/group/group.ts';
import { decodeInvite } from '../../src/identity/invite.ts';
import type { OpeningOptions } from '../../src/host/opening-options.ts';
import type { CommittedCommand } from '../../src/machine/log/committed-command.ts';
import { defineMachine } from '../../src/machine/define/reducer.ts';
import { Browsers } from '../features/access-control/browsers.ts';
import { signalingUrl } from './tabs.ts';

type Counter = Group<{ readonly count: number; readonly text: string }, string, number>;

/** Creates a group whose machine counts the commands, stores the longest, and counts the calls of its reducer. */
async function start(isSigned: boolean, options: OpeningOptions<unknown> = {}) {
  const browsers = new Browsers();
  const calls = { applied: 0 };
  const definition = {
    name: 'counter',
    initial: { count: 0, text: '' },
    apply: ({ count, text }: Counter['state'], command: string) => {
      calls.applied++;
      if (command === 'bad') throw new Error('refused');
      return { state: { count: count + 1, text: command.length > text.length ? command : text }, result: count + 1 };
    },
  };
  const machine = isSigned ? defineMachine({ ...definition, may: 'editor' }) : defineMachine(definition);
  const group: Counter = await browsers.opened((await browsers.browser(0)).create(machine, signalingUrl, options));
  const invite = decodeInvite(group.invite);
  return {
    browsers,
    calls,
    group,
    open: async (number = 0): Promise<Counter> =>
      browsers.opened((await browsers.browser(number)).join(machine, invite, options)),
    write: (to: Counter, count: number) =>
      browsers.outcome(Promise.all(Array.from({ length: count }, (_, i) => to.propose(`${i}`)))),
    pause: async (): Promise<void> => {
      const end = browsers.clock.now() + 4000;
      await browsers.until(() => browsers.clock.now() >= end, 'a pause', 50);
    },
  };
}

async function history(group: Counter, count: number, from = 1): Promise<CommittedCommand<string, number>[]> {
  const commands: CommittedCommand<string, number>[] = [];
  for await (const command of group.commands({ from })) if (commands.push(command) === count) break;
  return commands;
}

const snapshotsOf = (group: Counter): number => group.metrics().counters.snapshotsTaken;

describe.each([false, true])('a group that was idle (signed commands: %s)', (isSigned) => {
  test('K10 opens without applying or verifying its commands again', async () => {
    const { group, write, pause, open, calls } = await start(isSigned);
    await write(group, 200);
    await pause();
    group.close();
    calls.applied = 0;
    const verify = vi.spyOn(crypto.subtle, 'verify');
    const again = await open();
    expect([again.state.count, calls.applied]).toEqual([200, 0]);
    expect(verify.mock.calls.length).toBeLessThan(10);
    verify.mockRestore();
  });

  test('K10 yields the same commands, results and authors after it is opened again', async () => {
    const { browsers, group, write, pause, open } = await start(isSigned);
    await write(group, 70);
    await browsers.outcome(group.propose('bad').catch(() => undefined));
    await pause();
    await write(group, 70);
    await pause();
    expect(snapshotsOf(group)).toBe(2);
    const before = await history(group, 141);
    group.close();
    const again = await open();
    await write(again, 3);
    const [one, other] = await browsers.outcome(Promise.all([history(again, 144), history(again, 141)]));
    expect(other).toEqual(before);
    expect(one.slice(141)).toMatchObject([{ result: 141 }, { result: 142 }, { result: 143 }]);
    expect(again.state.count).toBe(143);
  });
});

test('K10 a returning member still catches up from entries', async () => {
  const { browsers, group, write, pause, open } = await start(false);
  const second = await open(1);
  await open(2);
  await pause();
  second.close();
  await write(group, 1500);
  await pause();
  expect(snapshotsOf(group)).toBe(1);
  const late = await open(1);
  await browsers.until(() => late.state.count === 1500, 'the state');
  expect(late.metrics().counters.snapshotsInstalled).toBe(0);
});

test('K10 a few commands cause no snapshot, and neither do many small commands on a large state', async () => {
  const { browsers, group, write, pause } = await start(false);
  await browsers.outcome(group.propose('x'.repeat(500_000)));
  await pause();
  expect(snapshotsOf(group)).toBe(0);
  for (let round = 0; round < 4; round++) {
    await write(group, 100);
    await pause();
    expect(snapshotsOf(group)).toBe(1);
  }
  await write(group, 1500);
  await pause();
  expect(snapshotsOf(group)).toBe(2);
});

test('the limits of the history also apply to the commands before the stored snapshot', async () => {
  const { browsers, group, write, pause, open } = await start(false, {
    settings: { history: { commands: 10, bytes: 1e6 } },
  });
  await write(group, 100);
  await pause();
  const error: unknown = await history(group, 1).catch((cause: unknown) => cause);
  if (!(error instanceof RaftError) || error.firstIndex === null) throw new Error('no index');
  const { firstIndex } = error;
  group.close();
  const again = await open();
  await expect(browsers.outcome(history(again, 1))).rejects.toMatchObject({ code: 'COMPACTED', firstIndex });
  expect((await history(again, 10, firstIndex)).at(-1)).toMatchObject({ result: 100 });
});
