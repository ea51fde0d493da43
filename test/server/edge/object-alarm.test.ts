/** The schedule of an object's alarm, with a new instance of the object for each attempt. */
import { expect, test, vi } from 'vitest';
import type { ObjectAlarm } from '../../../src/server/edge/object-alarm.ts';
import { SimAlarm } from '../../server-simulation/sim-alarm.ts';

function start() {
  const stored = new SimAlarm('board');
  let now = 0;
  const instance = (): ObjectAlarm => stored.newInstance({ wallTime: () => now, random: () => 0 });
  /** Lets the alarm start `onOpen` several times, and returns the seconds before each alarm. */
  const pauses = async (count: number, end: (alarm: ObjectAlarm) => unknown): Promise<number[]> => {
    const seconds: number[] = [];
    while (seconds.length < count && stored.dueAt !== null) {
      seconds.push((stored.dueAt - now) / 1000);
      now = stored.dueAt;
      stored.dueAt = null;
      const alarm = instance();
      await alarm.fired(async () => {
        await alarm.markActive(true);
        await end(alarm);
      });
    }
    return seconds;
  };
  return { stored, instance, pauses };
}

const stall = (alarm: ObjectAlarm): Promise<void> => alarm.postpone();

test('Z7 the pauses double up to six hours, until the work is finished', async () => {
  const { instance, pauses } = start();
  await instance().postpone();
  expect(await pauses(4, stall)).toEqual([20, 40, 80, 160]);
  expect((await pauses(9, stall)).slice(-2)).toEqual([21_600, 21_600]);
  expect(await pauses(2, (alarm) => alarm.markActive(false))).toHaveLength(1);
  await instance().postpone();
  expect(await pauses(1, stall)).toEqual([20]);
});

test('Z7 visits neither lengthen nor reset the pause, and a crash during one is followed up promptly', async () => {
  const { instance, pauses } = start();
  await instance().postpone();
  await pauses(3, stall);
  for (const visited of [instance(), instance()]) {
    await visited.markActive(true);
    await visited.postpone();
  }
  expect(await pauses(1, stall)).toEqual([160]);
  await instance().markActive(true);
  expect(await pauses(1, stall)).toEqual([10]);
});

test('Z7 the alarm backs off if each attempt crashes the object', async () => {
  const { instance, pauses } = start();
  await instance().markActive(true);
  expect(await pauses(9, () => undefined)).toEqual([10, 10, 10, 10, 20, 10, 10, 10, 70]);
});

test('Z7 the alarm only repeats while `onOpen` runs', async () => {
  const { stored, instance } = start();
  const alarm = instance();
  const open = vi.fn();
  await alarm.markActive(true);
  stored.dueAt = null;
  await alarm.fired(open);
  expect([stored.dueAt, open.mock.calls]).toEqual([10_000, []]);
});

test('H15 postponed work and a wake time share the alarm', async () => {
  const { instance, pauses } = start();
  await instance().postpone();
  await instance().wakeRecord.write({ at: 500_000 });
  expect(await pauses(2, stall)).toEqual([20, 40]);
  expect(await pauses(2, (alarm) => alarm.markActive(false))).toEqual([80, 360]);
});

test('H16 the alarm backs off if the object crashes whenever it is woken', async () => {
  const { instance, pauses } = start();
  await instance().wakeRecord.write({ at: 'unknown' });
  const crash = (alarm: ObjectAlarm) => alarm.markActive(false).then(() => alarm.wakeRecord.write({ at: 'unknown' }));
  expect(await pauses(6, crash)).toEqual([10, 10, 10, 10, 20, 40]);
});

test('H15 an alarm opens the namespace only once its wake time has come, and not while it is watched', async () => {
  const stored = new SimAlarm('board');
  let now = 0;
  const alarm = stored.newInstance({ wallTime: () => now, random: () => 0 });
  const open = vi.fn(() => alarm.wakeRecord.write({ at: 'unknown' }));
  await alarm.wakeRecord.write({ at: 10_000 });
  for (; now < 100_000; now += 10_000) {
    await alarm.fired(open);
    expect([open.mock.calls.length, stored.dueAt]).toEqual([now === 0 ? 0 : 1, now + 10_000]);
  }
  await alarm.wakeRecord.write(null);
  expect(stored.dueAt).toBeNull();
});
