import { expect, test } from 'vitest';
import { bootstrapConfiguration } from '../../src/core/configuration.ts';
import type { NodeId } from '../../src/core/types.ts';
import { KnownBrowsers, knownAfterMs } from '../../src/host/known-browsers.ts';
import type { GroupRecord } from '../../src/storage/database.ts';

const browser = (name: string): string => name.padEnd(22, '_');
const member = (name: string): NodeId => `${browser(name)}.store` as NodeId;

function open(now: number, record: Pick<GroupRecord, 'memberSince' | 'seen'> = {}) {
  const saved: Readonly<Record<string, number>>[] = [];
  const known = new KnownBrowsers({ clock: { wallTime: () => now }, record, save: (since) => saved.push(since) });
  const review = (...names: string[]): void => known.review(bootstrapConfiguration(names.map(member)));
  return { known, saved, review };
}

test('V14 a browser is known some hours after it became a member, which costs one write', () => {
  const { saved, review } = open(1000);
  review('a');
  review('a');
  expect(saved).toHaveLength(1);
  const record = { memberSince: saved[0] ?? {} };
  expect(open(999 + knownAfterMs, record).known.has(member('a'))).toBe(false);
  expect(open(1000 + knownAfterMs, record).known.has(member('a'))).toBe(true);
  expect(open(1000 + knownAfterMs, record).known.has(member('b'))).toBe(false);
});

test('V14 the sightings of an earlier release count, except for members in memory', () => {
  const sighting = { name: null, at: 0, isSameBrowser: false };
  const { known } = open(knownAfterMs, { seen: { [member('a')]: sighting, [member('b')]: { ...sighting, kept: -1 } } });
  expect([known.has(member('a')), known.has(member('b'))]).toEqual([true, false]);
});

test('V14 a time in the future is corrected', () => {
  const { saved, review } = open(5, { memberSince: { [browser('a')]: 1e15 } });
  review('a');
  expect(saved).toEqual([{ [browser('a')]: 5 }]);
});

test('V14 the list is bounded, and keeps the earliest of the former members', () => {
  const { saved, review } = open(0);
  for (let i = 0; i < 100; i++) review(`v${i}`);
  const last = Object.keys(saved.at(-1) ?? {});
  expect([last.length, last[0], last.at(-1)]).toEqual([65, browser('v0'), browser('v99')]);
});
