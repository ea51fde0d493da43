/** Tests which duplicate groups the multi-week simulation tolerates. */
import { expect, test } from 'vitest';
import type { GroupId } from '../../../src/ids.ts';
import { DuplicateGroups } from '../year/duplicate-groups.ts';

const original = 'original' as GroupId;
const duplicate = 'duplicate' as GroupId;

type Step = readonly [now: number, members: 'online' | 'offline', stored: readonly GroupId[]];

function isTolerated(...steps: readonly Step[]): boolean {
  const duplicates = new DuplicateGroups();
  for (const [now, members, stored] of steps) {
    const disks = [new Map(stored.map((id) => [id, null]))];
    duplicates.observe({ now, original, isOriginalOnline: members === 'online', disks });
  }
  return duplicates.isUnavoidable(duplicate);
}

test('tolerates a group that a new visitor creates while all members are offline', () => {
  expect(isTolerated([0, 'offline', [duplicate]], [5000, 'online', [duplicate, original]])).toBe(true);
});

test('tolerates a group that is created at the moment when the first member comes online', () => {
  expect(isTolerated([0, 'offline', []], [25, 'online', [duplicate]])).toBe(true);
});

test('rejects a group that is created while a member is online, even after that member has left', () => {
  expect(isTolerated([0, 'offline', []], [1000, 'online', [duplicate]], [5000, 'offline', [duplicate]])).toBe(false);
});

test('rejects a group that is created by a browser that has stored the original group', () => {
  expect(isTolerated([0, 'offline', [original, duplicate]])).toBe(false);
});
