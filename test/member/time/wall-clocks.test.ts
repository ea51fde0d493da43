/** Detection of a wrong wall clock by comparison with other members. */
import { describe, expect, test } from 'vitest';
import type { NodeId } from '../../../src/core/types.ts';
import { counter } from '../../../src/machines/counter.ts';
import { World } from '../world.ts';

const day = 86_400_000;

/** Runs a group with the given clock errors, and returns each member's `clockOffsetMs`. */
function offsets(names: readonly string[], wrong: Readonly<Record<string, number>>): (number | null)[] {
  const world = new World(counter(), names);
  for (const [name, offset] of Object.entries(wrong)) world.wallOffsets.set(name, offset);
  world.elect();
  world.clock.pass(1000);
  return names.map((name) => world.member(name).status().clockOffsetMs);
}

describe('a wall clock', () => {
  test('that is far off is reported only on its own member', () => {
    const [a, ...others] = offsets(['a', 'b', 'c', 'd'], { a: day });
    expect(a).toBeGreaterThan(day - 1000);
    expect(a).toBeLessThan(day + 1000);
    expect(others).toEqual([null, null, null]);
    const [b] = offsets(['a', 'b', 'c'], { a: -day });
    expect(b).toBeLessThan(1000 - day);
  });

  test('that differs in a group of two is reported on both members', () => {
    expect(offsets(['a', 'b'], { a: day })).toEqual([expect.any(Number), expect.any(Number)]);
  });

  test('is not reported if it is only slightly off, or if there is no other member', () => {
    expect(offsets(['a', 'b', 'c'], { a: 50_000, b: -5000 })).toEqual([null, null, null]);
    expect(offsets(['a'], { a: day })).toEqual([null]);
  });

  test('is not compared with the clocks of readers, because one host can pose as many readers', () => {
    const world = new World(counter());
    const leader = world.elect();
    const readers = ['r1', 'r2', 'r3', 'r4', 'r5'] as NodeId[];
    for (const reader of readers) world.member(leader).admit(reader, 'reader');
    world.clock.until(() => world.member('a').configuration.readers.length === readers.length, 'the readers to be in');
    for (const from of readers) {
      const { member, id: to } = world.process('a');
      member.peerConnected(from, 1);
      const report = { role: 'follower', term: 1, leader: null, commit: 0, applied: 0, lastIndex: 0 } as const;
      const more = {
        savedCommit: 0,
        lastTerm: 0,
        versionLimit: 1,
        votersToSpare: null,
        isHidden: false,
        isPhone: false,
      };
      member.receive({ kind: 'Report', from, to, ...report, ...more, wallTime: 0 });
    }
    world.clock.pass(1000);
    expect(world.member('a').status().clockOffsetMs).toBeNull();
  });

  test('is no longer reported after it is corrected, and a status change is emitted', () => {
    const world = new World(counter());
    world.wallOffsets.set('a', day);
    world.elect();
    world.clock.pass(1000);
    expect(world.member('a').status().clockOffsetMs).not.toBeNull();
    const { statusChanges } = world.process('a');
    world.wallOffsets.set('a', 0);
    world.clock.pass(1000);
    expect(world.member('a').status().clockOffsetMs).toBeNull();
    expect(world.process('a').statusChanges).toBeGreaterThan(statusChanges);
  });
});
