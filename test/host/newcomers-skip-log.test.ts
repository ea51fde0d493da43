/** `snapshots.newcomersSkipLog`: how many commands a newcomer runs, and what still works without the log. */
import { expect, onTestFinished, test, vi } from 'vitest';
import { developmentMode } from '../../src/features/development/development-mode.ts';
import type { Group } from '../../src/group/group.ts';
import { memberOptions, type OpeningOptions } from '../../src/host/opening-options.ts';
import { defineMachine } from '../../src/machine/reducer.ts';
import { Browsers } from '../features/access-control/browsers.ts';
import { signalingUrl } from './tabs.ts';

type Counter = Group<number, number, number>;
type Options = Pick<OpeningOptions<unknown>, 'settings' | 'snapshots'>;

const skipping = { snapshots: { newcomersSkipLog: true } };

/** Returns a counter that adds `factor` times each command, and the number of times that its reducer has run. */
function counted(factor = 1, name = 'counter') {
  const runs = { count: 0 };
  const apply = (sum: number, n: number) => {
    runs.count++;
    return { state: sum + factor * n, result: sum };
  };
  return { runs, machine: defineMachine({ name, initial: 0, apply }) };
}

async function founded(commands: number, options: Options, { machine } = counted()) {
  const browsers = new Browsers();
  const founder: Counter = await browsers.opened((await browsers.browser(0)).create(machine, signalingUrl, options));
  for (let left = commands; left > 0; left -= 100) {
    await browsers.outcome(Promise.all(Array.from({ length: Math.min(left, 100) }, () => founder.propose(1))));
  }
  const join = async (newcomer = counted()) => {
    const host = await browsers.browser(1);
    const group: Counter = await browsers.outcome(host.join(newcomer.machine, founder.invite, options));
    await browsers.outcome(group.read());
    expect(group.state).toBe(commands);
    return { group, runs: newcomer.runs.count };
  };
  return { browsers, founder, join };
}

const firstOf = async (group: Counter): Promise<unknown> => (await group.commands({ from: 1 }).next()).value;

test('K16 a newcomer runs no command that the snapshot covers, and only the sender can list them', async () => {
  const { browsers, founder, join } = await founded(200, skipping);
  await browsers.outcome(founder.snapshot());
  const { group, runs } = await join();
  expect(runs).toBe(0);
  await expect(firstOf(group)).rejects.toMatchObject({ code: 'COMPACTED' });
  expect(await firstOf(founder)).toMatchObject({ result: 0 });
});

test('K16 a newcomer to a group that was never idle runs fewer than 1,000 commands', async () => {
  const { founder, join } = await founded(2500, skipping);
  expect((await join()).runs).toBeLessThan(1000);
  expect(await firstOf(founder)).toMatchObject({ result: 0 });
});

const { snapshotsForNewcomers, newcomersSkipLog } = memberOptions(skipping, 'full', true);

test.each<[string, Options]>([
  ['the default options', {}],
  ['forNewcomers', { snapshots: { forNewcomers: true } }],
  ['the settings for a server', { settings: { snapshotsForNewcomers, newcomersSkipLog } }],
])('K16 with %s, a newcomer runs every command', async (_, options) => {
  const { browsers, founder, join } = await founded(200, options);
  await browsers.outcome(founder.snapshot());
  const { group, runs } = await join();
  expect(runs).toBe(200);
  expect(await firstOf(group)).toMatchObject({ result: 0 });
});

test('K16 hot reload replays every command in a page that started from the snapshot', async () => {
  vi.stubEnv('NODE_ENV', 'development');
  onTestFinished(() => void vi.unstubAllEnvs());
  const edition = (factor: number) => {
    const { runs, machine } = counted(factor, 'edited counter');
    return { runs, machine: developmentMode(machine) };
  };
  const first = edition(1);
  const { browsers, founder, join } = await founded(100, skipping, first);
  await browsers.outcome(founder.snapshot());
  const { group } = await join(first);
  expect(group.metrics().counters.snapshotsInstalled).toBe(1);
  edition(2);
  expect(group.state).toBe(200);
});
