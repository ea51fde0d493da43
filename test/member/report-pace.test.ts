/** What a command costs beyond its replication, and what must not wait for that saving. */
import { describe, expect, test, vi } from 'vitest';
import type { NodeId } from '../../src/core/types.ts';
import { counter } from '../../src/machines/counter.ts';
import { isUrgent, isWithinPeriod, paceBetween } from '../../src/member/report-pace.ts';
import type { MemberReport } from '../../src/transport/messages.ts';
import { World } from './world.ts';

/** Creates three voters and the learner `d`, which have just begun to commit one command a second. */
function steady() {
  const world = new World(counter());
  const leader = world.elect();
  const [follower = '', other = ''] = world.followers();
  world.join('d');
  world.member(leader).admit('d' as NodeId, 'learner');
  world.clock.pass(10_000);
  const write = (waitMs: number): void => {
    world.propose(leader, { add: 1 });
    world.clock.pass(waitMs);
  };
  write(1000);
  const lag = (of: string, at: string): number => {
    const { members, applied } = world.member(at).status();
    return applied - (members.find(({ id }) => id === of)?.report?.applied ?? 0);
  };
  const unsaved = (name: string): number => world.member(name).status().commit - world.member(name).savedCommit;
  const unwritten = (name: string): number =>
    world.member(name).status().commit - (world.process(name).disk.state?.hardState.commit ?? 0);
  return { world, leader, follower, other, write, lag, unsaved, unwritten };
}

describe('N6 reports', () => {
  test('between voters, and to and from the leader, follow each command', () => {
    const { leader, follower, other, write, lag } = steady();
    for (let i = 0; i < 8; i++) {
      write(150);
      expect([lag(follower, other), lag(leader, 'd'), lag('d', leader), lag(follower, leader)]).toEqual([0, 0, 0, 0]);
    }
  });

  test('between a learner and a follower are sent once per period, and catch up', () => {
    const { world, follower, write, lag } = steady();
    world.sent.length = 0;
    for (let i = 0; i < 12; i++) write(1000);
    const sent = world.sent.filter(({ kind, from, to }) => kind === 'Report' && from === 'd' && to === follower);
    expect(sent.length).toBeLessThanOrEqual(4);
    world.clock.pass(5000);
    expect([lag('d', follower), lag(follower, 'd')]).toEqual([0, 0]);
  });

  test('wait for the period under slow heartbeats, even those to the leader', () => {
    const { world, leader, follower } = steady();
    const { configuration, contact } = world.member(follower).components.raft;
    const paceWith = (slowPeriod: number | null): string =>
      paceBetween({ configuration, contact, slowPeriod }, follower as NodeId, leader as NodeId);
    expect([paceWith(null), paceWith(100)]).toEqual(['every-command', 'every-period']);
  });

  test('that follow the commands are still repeated every second period', () => {
    expect([0, 1, 2].map((periodsAgo) => isWithinPeriod('every-command', periodsAgo))).toEqual([true, true, false]);
  });

  test('do not wait for the period with news other than indexes, or with the storing of a configuration', () => {
    const last = { term: 1, commit: 5, applied: 4, lastIndex: 9, savedCommit: 4 } as MemberReport;
    const changes = [{ term: 2 }, { savedCommit: 5 }, { applied: 5 }, { lastIndex: 10 }];
    const urgentWith = (version: number): boolean[] =>
      changes.map((change) => isUrgent({ ...last, ...change }, last, 'every-period', version));
    expect(urgentWith(4)).toEqual([true, false, false, false]);
    expect(urgentWith(5)).toEqual([true, true, true, false]);
  });

  test('are current when their sender has closed', () => {
    const { world, follower, write, lag } = steady();
    for (let i = 0; i < 3; i++) write(150);
    expect(lag(follower, 'd')).toBeGreaterThan(0);
    world.close(follower);
    world.clock.pass(100);
    expect(lag(follower, 'd')).toBe(0);
  });
});

describe('D18 the commit index', () => {
  test('waits for the next of steady commands, and at most 1.5 s', () => {
    const { world, follower, write, unwritten } = steady();
    write(1000);
    expect(unwritten(follower)).toBe(1);
    world.clock.pass(700);
    expect(unwritten(follower)).toBe(0);
  });

  test('is stored soon after a lone command, and after a burst', () => {
    const { world, follower, write, unwritten } = steady();
    world.clock.pass(5000);
    write(400);
    expect(unwritten(follower)).toBe(0);
    for (const waitMs of [50, 50, 400]) write(waitMs);
    expect(unwritten(follower)).toBe(0);
  });

  test('D19 is a hint that survives a crash, and that a power cut loses without losing a command', () => {
    const { world, follower, write, unsaved, unwritten } = steady();
    write(5000);
    expect([unwritten(follower), unsaved(follower)]).toEqual([0, 1]);
    const { disk, storage, member } = world.process(follower);
    const { commit } = member.status();
    storage.crash(() => 0);
    member.retire();
    expect(disk.state?.hardState.commit).toBe(commit);
    storage.losePower();
    expect([disk.state?.hardState.commit, disk.state?.entries.at(-1)?.index]).toEqual([commit - 1, commit]);
    world.reopen(follower);
    world.clock.until(() => world.member(follower).status().applied >= commit, 'the follower to apply the command');
  });

  test.each(['closes', 'is hidden'])('D14 D19 is synced when the page %s after the hint was written', (event) => {
    const { world, follower, write } = steady();
    write(5000);
    const { disk, member } = world.process(follower);
    const { commit } = member.status();
    if (event === 'closes') world.close(follower);
    else world.hidden.add(follower);
    world.clock.pass(400);
    disk.losePower();
    expect(disk.state?.hardState.commit).toBe(commit);
  });

  describe('D19 after a hint that did not fit', () => {
    function refused() {
      const group = steady();
      const { faults } = group.world.process(group.follower);
      group.write(100);
      faults.quota = 0;
      group.world.clock.pass(5000);
      expect(group.unwritten(group.follower)).toBe(1);
      faults.quota = Infinity;
      return group;
    }

    test('is still stored when the page closes', () => {
      const { world, follower, unwritten } = refused();
      world.close(follower);
      world.clock.pass(400);
      expect(unwritten(follower)).toBe(0);
    });

    test('is stored with later writes, which complete in order', () => {
      const { world, leader, follower, write, unwritten } = refused();
      world.diskDelay = () => 50;
      write(10);
      // The read makes the follower check its store with an empty batch, which even a full store accepts.
      world.member(leader).read(() => undefined);
      world.clock.pass(5000);
      expect(world.member(follower).stopped).toBeNull();
      expect(unwritten(follower)).toBe(0);
    });
  });

  test('D19 is written once, and stops the member if the store fails', () => {
    const { world, follower, write } = steady();
    const { storage, faults, member } = world.process(follower);
    write(100);
    const writes = vi.spyOn(storage, 'write');
    world.clock.pass(5000);
    expect(writes).toHaveBeenCalledOnce();
    write(100);
    faults.failingWrites = 1;
    world.clock.pass(5000);
    expect(member.stopped).toMatchObject({ code: 'STORAGE_FAILED' });
  });

  test('does not wait in a hidden page', () => {
    const { world, follower, write, unsaved } = steady();
    world.hidden.add(follower);
    write(400);
    expect(unsaved(follower)).toBe(0);
  });

  test('W8 M20 does not wait if it covers a new configuration', () => {
    const { world, leader, follower, unsaved } = steady();
    world.member(leader).proposeMembership([{ kind: 'remove', id: 'd' as NodeId }]);
    world.clock.pass(400);
    expect([unsaved(leader), unsaved(follower), world.member(follower).isConfigurationDurable]).toEqual([0, 0, true]);
  });
});
