/** What a newcomer receives from a group whose log has many admissions. */
import { expect, onTestFinished, test, vi } from 'vitest';
import { RaftError } from '../../src/errors.ts';
import type { Group } from '../../src/group/group.ts';
import { memberOptions, type OpeningOptions } from '../../src/host/opening-options.ts';
import { defineMachine } from '../../src/machine/define/reducer.ts';
import { RecordStorage } from '../../src/storage/record-storage.ts';
import { fullTier, someOf } from '../cases.ts';
import { Browsers } from '../features/access-control/browsers.ts';
import { LedgerHost, numbered } from '../features/persistent-machine/members.ts';
import { signalingUrl, Tabs } from './tabs.ts';

type Counter = Group<number, string, number>;

const timeout = 120_000;
const counter = { name: 'counter', initial: 0, apply: (n: number, _: string) => ({ state: n + 1, result: n + 1 }) };

const forNewcomers = { snapshots: { newcomersSkipLog: false, forNewcomers: true } };

interface Visits {
  readonly command?: string;
  readonly isSigned?: boolean;
  readonly given?: Pick<OpeningOptions<unknown>, 'settings' | 'snapshots'>;
}

/** Creates a group that `visitors` browsers have opened once, each for one command. */
async function visited(visitors: number, { command = '+1', isSigned = false, given = forNewcomers }: Visits = {}) {
  const browsers = new Browsers();
  const machine = isSigned ? defineMachine({ ...counter, may: 'editor' }) : defineMachine(counter);
  const options = { autopilot: false, ...given };
  const founder: Counter = await browsers.opened((await browsers.browser(0)).create(machine, signalingUrl, options));
  let count = 0;
  const enter = async () => {
    const number = ++count;
    let bytes = 0;
    browsers.onFrame = (_at, receiver, frame) => {
      if (receiver === number) bytes += frame.length;
    };
    const host = await browsers.browser(number);
    const group: Counter = await browsers.outcome(host.join(machine, founder.invite, options));
    expect(await browsers.outcome(group.propose(command))).toBe(number);
    return { host, group, bytes };
  };
  while (count < visitors) (await enter()).host.close();
  return { browsers, founder, enter };
}

const firstOf = async (group: Counter): Promise<unknown> => (await group.commands({ from: 1 }).next()).value;

test('K16 after 200 visitors, a newcomer downloads under 100 kB', fullTier, async () => {
  const { founder, enter } = await visited(200);
  const { group, bytes } = await enter();
  expect(bytes).toBeLessThan(100_000);
  await expect(firstOf(group)).rejects.toMatchObject({ code: 'COMPACTED' });
  expect(await firstOf(founder)).toMatchObject({ result: 1 });
});

test('K16 a newcomer gets the users of a group with access control from the snapshot', fullTier, async () => {
  const { founder, enter } = await visited(90, { isSigned: true });
  const { group } = await enter();
  expect(group.metrics().counters.snapshotsInstalled).toBe(1);
  expect(group.users.list.map(({ id }) => id)).toEqual(founder.users.list.map(({ id }) => id));
});

const { snapshotsForNewcomers } = memberOptions(forNewcomers, 'full', true);

test.each<[string, number, Visits]>(
  someOf([
    ['newcomersSkipLog: false alone', 70, { given: { snapshots: { newcomersSkipLog: false } } }],
    ['few visitors', 40, {}],
    ['a log of mostly commands', 70, { command: 'x'.repeat(2000) }],
    ['the setting for a server', 70, { given: { settings: { snapshotsForNewcomers, newcomersSkipLog: false } } }],
  ]),
)('K16 with %s, a newcomer gets every command', { timeout }, async (_, visitors, visits) => {
  const { browsers, founder, enter } = await visited(visitors, visits);
  await browsers.outcome(founder.snapshot());
  expect(await firstOf((await enter()).group)).toMatchObject({ result: 1 });
});

test('K16 a newcomer gets the log if the snapshot cannot be read', { ...fullTier, timeout }, async () => {
  const { browsers, enter } = await visited(70);
  const read = vi.spyOn(RecordStorage.prototype, 'readSnapshot').mockImplementation((_of, _offset, _length, done) => {
    browsers.clock.defer(() => done(new RaftError('STORAGE_CORRUPT', 'damaged')));
  });
  onTestFinished(() => read.mockRestore());
  expect(await firstOf((await enter()).group)).toMatchObject({ result: 1 });
  expect(read).toHaveBeenCalled();
});

test('K16 a persistent machine starts from the snapshot, and keeps it through a crash', { timeout }, async () => {
  const tabs = new Tabs();
  const { invite } = await new LedgerHost(tabs, 0, forNewcomers).create();
  const items = numbered(70);
  for (const [i, item] of items.entries()) {
    const visitor = new LedgerHost(tabs, i + 1, forNewcomers);
    await visitor.add(await visitor.join(invite), item);
    visitor.crash();
  }
  const newcomer = new LedgerHost(tabs, items.length + 1);
  await newcomer.add(await newcomer.join(invite), 'first');
  expect(newcomer.file.calls).not.toContain('apply item 0');
  newcomer.crash();
  await newcomer.add(await newcomer.reopen(), 'second');
  expect(newcomer.file.contents.items).toEqual([...items, 'first', 'second']);
});
