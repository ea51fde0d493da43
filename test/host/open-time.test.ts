/** C18: when and where a page stores the time since the last command. `open-time.long.test.ts` runs whole groups. */
import { expect, test } from 'vitest';
import { RaftError } from '../../src/errors.ts';
import type { OpeningGroup } from '../../src/host/feature.ts';
import { OpenTime } from '../../src/host/open-time.ts';
import type { IdleTime } from '../../src/storage/database.ts';
import { VirtualClock } from '../../toolkit/world/virtual-clock.ts';

const closed = new RaftError('CLOSED', 'closed');
const idleFor = (elapsedMs: number): IdleTime => ({ index: 1, lastTime: 1, elapsedMs });

function open(idleTime: IdleTime | null, { isSecondary = false, hasLocalStorage = true } = {}) {
  const clock = new VirtualClock();
  const writes: string[] = [];
  const database = { updateGroup: () => Promise.resolve(writes.push('store')) };
  const unloadTimes = { set: () => hasLocalStorage && writes.push('localStorage') > 0 };
  const group = { record: {}, platform: { clock, database, unloadTimes } } as unknown as OpeningGroup;
  const timeEstimate = { idleTime };
  const member = { components: { timeEstimate }, lastCommandAt: 1, due: { at: null as number | null } };
  const openTime = new OpenTime(group, () => ({ isSecondary, member }));
  return { clock, writes, member, timeEstimate, openTime };
}

test.each([
  ['a primary tab writes', idleFor(9000), false, ['store']],
  ['a secondary tab does not write', idleFor(9000), true, []],
  ['a busy group does not write', idleFor(100), false, []],
  ['a member that catches up does not write', null, false, []],
])('C18 %s periodically', (_, idleTime, isSecondary, expected) => {
  const { clock, writes, openTime } = open(idleTime, { isSecondary });
  openTime.start();
  clock.pass(6000);
  expect(writes).toEqual(expected);
});

test.each(['command', 'due time'])('C18 a new %s ends a long interval, and later changes postpone no write', (kind) => {
  const { clock, writes, member, timeEstimate, openTime } = open(idleFor(86_400_000));
  openTime.start();
  clock.pass(60_000);
  expect(writes).toEqual([]);
  timeEstimate.idleTime = idleFor(2000);
  for (let i = 0; i < 5; i++) {
    if (kind === 'command') member.lastCommandAt++;
    else member.due.at = 1;
    openTime.onGroupChanged();
    clock.pass(1100);
  }
  expect(writes).toEqual(['store']);
});

test('C18 status changes do not postpone the hourly write of an idle group', () => {
  const { clock, writes, openTime } = open(idleFor(86_400_000));
  openTime.start();
  clock.pass(2_000_000);
  openTime.onGroupChanged();
  clock.pass(2_000_000);
  expect(writes).toEqual(['store']);
});

test.each([
  [closed.code, true, ['localStorage']],
  [closed.code, false, ['store']],
  ['RECOVERED', true, []],
] as const)('C18 a group that ends with %s (localStorage: %s) writes to %j', (code, hasLocalStorage, expected) => {
  const { clock, writes, openTime } = open(idleFor(9000), { hasLocalStorage });
  openTime.start();
  openTime.close(new RaftError(code, 'ended'));
  clock.pass(6000);
  expect(writes).toEqual(expected);
});

test('C18 a group that closes before it has started writes nothing', () => {
  const { clock, writes, openTime } = open(idleFor(9000));
  openTime.close(closed);
  openTime.start();
  openTime.onGroupChanged();
  clock.pass(6000);
  expect(writes).toEqual([]);
});
