/** Reads, barriers and waiting for an index, in virtual time. */
import { describe, expect, test } from 'vitest';
import { lock } from '../../src/machines/lock.ts';
import { defineMachine } from '../../src/machine/define/reducer.ts';
import { Groups, hasEnded } from './groups.ts';

const list = defineMachine({
  name: 'list',
  initial: [] as readonly string[],
  apply: (state, add: string) => ({ state: [...state, add], result: state.length + 1 }),
});

type List = Groups<readonly string[], string, number>;

const groups = (...rest: [names?: string[], options?: ConstructorParameters<typeof Groups>[2]]): List =>
  new Groups(list, ...rest);

test('group.time() gives the remaining duration of a lock, even when the wall clock is wrong', async () => {
  const world = new Groups(lock());
  const { leader, followers } = world.gather();
  const group = world.group(followers[0] ?? '');
  expect(group.time()).toBe(world.clock.wallTime());
  const held = await world.value(group.propose({ op: 'acquire', name: 'door', owner: 'ann', ttlMs: 10_000 }));
  if (held.kind !== 'held') throw new Error(held.kind);
  world.clock.wallOffset += 365 * 86_400_000;
  world.clock.pass(4000);
  for (const each of [group, world.group(leader)]) {
    expect(held.until - each.time()).toBeGreaterThanOrEqual(5900);
    expect(held.until - each.time()).toBeLessThan(6100);
  }
});

describe('a read', () => {
  test('Q5 Q6 on a lagging follower waits until it reflects everything committed before the read', async () => {
    const world = groups();
    const { leader, followers } = world.gather();
    const [behind = ''] = followers;
    world.loses = ({ to, kind }) => to === behind && kind === 'AppendEntries';
    await world.value(world.group(leader).propose('x'));
    expect(world.group(behind).state).toEqual([]);
    expect(await world.value(world.group(behind).read((state) => state.length, { consistency: 'local' }))).toEqual({
      value: 0,
      index: 1,
    });

    const read = world.group(behind).read((state) => state.length);
    world.clock.pass(200);
    expect(await hasEnded(read)).toBe(false);
    world.loses = () => false;
    expect(await world.value(read)).toEqual({ value: 1, index: 2 });
  });

  test('returns a value that matches its index during concurrent writes', async () => {
    const world = groups();
    const { leader, followers } = world.gather();
    const [follower = ''] = followers;
    for (let i = 0; i < 200; i++) {
      const write = world.group(leader).propose(String(i));
      const { value, index } = await world.value(world.group(follower).read());
      // The first entry is the leader's no-op.
      expect(value).toHaveLength(index - 1);
      await world.value(write);
    }
  });

  test('Q1 waits for a leader, and ends by timeout or abort as not done', async () => {
    const world = groups();
    const { leader } = world.gather();
    world.isolate(leader);
    await world.until(() => world.group(leader).status().member.role !== 'leader', 'the leader to step down');
    const timed = await world.error(world.group(leader).read(undefined, { timeoutMs: 1000 }));
    expect(timed).toMatchObject({ code: 'TIMEOUT', outcome: 'not-done' });
    const controller = new AbortController();
    const aborted = world.group(leader).read((state) => state, { signal: controller.signal });
    world.clock.pass(100);
    controller.abort('enough');
    expect(await world.error(aborted)).toMatchObject({ code: 'ABORTED', cause: 'enough' });
    for (const consistency of ['linearizable', 'local'] as const) {
      const late = world.group(leader).read(undefined, { consistency, signal: controller.signal });
      expect(await world.error(late)).toMatchObject({ code: 'ABORTED' });
    }
    const patient = world.group(leader).read((state) => state.length);
    world.heal();
    expect(await world.value(patient)).toMatchObject({ value: 0 });
  });

  test('C2 ends when the group is closed; later reads fail', async () => {
    const world = groups();
    const group = world.group('a');
    const open = Promise.all([world.error(group.read()), world.error(group.barrier()), world.error(group.waitFor(5))]);
    group.close();
    for (const error of await world.value(open)) expect(error).toMatchObject({ code: 'CLOSED', outcome: 'not-done' });
    for (const consistency of ['linearizable', 'local'] as const) {
      expect(await world.error(group.read(undefined, { consistency }))).toMatchObject({ code: 'CLOSED' });
    }
  });

  test('whose selector throws ends with that error, and the member continues', async () => {
    const world = groups();
    world.gather();
    const mistake = new Error('a mistake');
    const fail = (): never => {
      throw mistake;
    };
    expect(await world.error(world.group('a').read(fail))).toBe(mistake);
    expect(await world.error(world.group('a').read(fail, { consistency: 'local' }))).toBe(mistake);
    expect(await world.value(world.group('a').propose('x'))).toBe(1);
  });

  test('with an unknown consistency is refused', async () => {
    const world = groups();
    const options = { consistency: 'eventual' as never };
    expect(await world.error(world.group('a').read(undefined, options))).toMatchObject({ code: 'INVALID_ARGUMENT' });
  });
});

describe('a barrier', () => {
  test('reflects everything that was committed before it', async () => {
    const world = groups();
    const { leader, followers } = world.gather();
    const [follower = ''] = followers;
    await world.value(world.group(leader).propose('x'));
    const index = await world.value(world.group(follower).barrier());
    expect(index).toBe(2);
    expect(world.group(follower).state).toEqual(['x']);
  });
});

describe('waiting for an index', () => {
  test('resolves when the local replica has applied the index, or immediately if it already has', async () => {
    const world = groups();
    const { leader, followers } = world.gather();
    const [follower = ''] = followers;
    const waiting = world.group(follower).waitFor(3);
    await world.value(world.group(leader).propose('x'));
    world.clock.pass(500);
    expect(await hasEnded(waiting)).toBe(false);
    await world.value(world.group(leader).propose('y'));
    expect(await world.value(waiting)).toBe(3);
    expect(world.group(follower).state).toEqual(['x', 'y']);
    expect(await world.group(follower).waitFor(2)).toBe(3);
  });

  test('ends by timeout, by abort, and with an error for an invalid index', async () => {
    const world = groups();
    world.gather();
    const group = world.group('a');
    expect(await world.error(group.waitFor(9, { timeoutMs: 50 }))).toMatchObject({ code: 'TIMEOUT' });
    expect(await world.error(group.waitFor(9, { signal: AbortSignal.abort() }))).toMatchObject({ code: 'ABORTED' });
    for (const index of [-1, 0.5, NaN]) {
      expect(await world.error(group.waitFor(index))).toMatchObject({ code: 'INVALID_ARGUMENT' });
    }
    expect(await world.error(group.barrier({ timeoutMs: -1 }))).toMatchObject({ code: 'INVALID_ARGUMENT' });
  });
});
