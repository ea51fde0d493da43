/** C18: the measurement that the tabs of a browser leave in `localStorage` when they unload. */
import { afterEach, beforeEach, expect, test, vi } from 'vitest';
import { unloadTimes } from '../../src/browser/unload-times.ts';
import type { GroupId } from '../../src/ids.ts';

const group = 'group' as GroupId;
const time = { index: 5, lastTime: 100, elapsedMs: 9000 };
const items = new Map<string, string>();

beforeEach(() => {
  items.clear();
  vi.stubGlobal('localStorage', {
    getItem: (key: string) => items.get(key) ?? null,
    setItem: (key: string, value: string) => items.set(key, value),
    removeItem: (key: string) => items.delete(key),
  });
});

afterEach(() => void vi.unstubAllGlobals());

test.each([
  ['keeps a measurement if another tab has a shorter one', { elapsedMs: 10 }, 9000],
  ['stores a longer measurement', { elapsedMs: 9500 }, 9500],
  ['stores a measurement from another group time', { lastTime: 200, elapsedMs: 10 }, 10],
  ['stores a measurement from a later command with the same group time', { index: 6, elapsedMs: 10 }, 10],
])('C18 %s', (_, change, elapsedMs) => {
  unloadTimes.set(group, time);
  expect(unloadTimes.set(group, { ...time, ...change })).toBe(true);
  expect(unloadTimes.get(group)?.elapsedMs).toBe(elapsedMs);
});

test('deletes one group at a time, and leaves no item after the last', () => {
  const other = 'other' as GroupId;
  for (const id of [group, other]) unloadTimes.set(id, time);
  unloadTimes.delete(group);
  expect([unloadTimes.get(group), unloadTimes.get(other)]).toEqual([undefined, time]);
  unloadTimes.delete(other);
  expect(items.size).toBe(0);
});

test.each(['text', '{}', '[["group",{"elapsedMs":"1"}]]'])('ignores the malformed item %s', (text) => {
  items.set('flotilla.idle-times', text);
  expect(unloadTimes.get(group)).toBeUndefined();
});

test('reports a failed write, so that the caller can use its store instead', () => {
  vi.stubGlobal('localStorage', undefined);
  expect(unloadTimes.set(group, time)).toBe(false);
});
