/** C1: how calls of `propose` end, in virtual time. Each ends in exactly one of three ways. */
import { afterEach, beforeEach, describe, expect, test } from 'vitest';
import { RaftError } from '../../src/errors.ts';
import { defineMachine } from '../../src/machine/define/reducer.ts';
import { Groups, hasEnded, turns } from './groups.ts';

const list = defineMachine({
  name: 'list',
  initial: [] as readonly string[],
  apply(state, add: string) {
    if (add === 'bad') throw new Error('it is not your turn');
    if (add === 'fault') throw new TypeError('x is undefined');
    return { state: [...state, add], result: state.length + 1 };
  },
});

const groups = (): Groups<readonly string[], string, number> => new Groups(list);

describe('C1 a call of propose', () => {
  test('resolves with the result, as does `settled`', async () => {
    const world = groups();
    const call = world.group('a').propose('x');
    expect(await world.value(call)).toBe(1);
    expect(await world.value(call.settled)).toBe(1);
  });

  test('that the machine rejects fails as not-done, and `settled` rejects with the same error', async () => {
    const world = groups();
    const call = world.group('a').propose('bad');
    expect(await world.error(call)).toMatchObject({ code: 'REJECTED', outcome: 'not-done', settled: null });
    expect(await world.error(call.settled)).toBe(await world.error(call));
  });

  test.each([
    ['bad', 'Error: it is not your turn', 'it is not your turn'],
    ['fault', 'TypeError: x is undefined', 'the app could not complete this action'],
  ])('that the machine rejects has both a developer message and a `userMessage` text: %s', async (...given) => {
    const [command, reason, userMessage] = given;
    const world = groups();
    const error = await world.error(world.group('a').propose(command));
    expect(error).toMatchObject({ message: `the machine rejected the command: ${reason}`, userMessage });
    expect(error).toMatchObject({ retry: 'after-change' });
  });

  test('with an oversized command fails with TOO_LARGE as not-done', async () => {
    const world = groups();
    const call = world.group('a').propose('x'.repeat(2_000_000));
    expect(await world.error(call)).toMatchObject({ code: 'TOO_LARGE', outcome: 'not-done', settled: null });
    expect(await world.error(call.settled)).toMatchObject({ code: 'TOO_LARGE' });
    expect(world.group('a').pending).toEqual([]);
  });

  test('that times out before the command was sent is certainly not done: the command is withdrawn', async () => {
    const world = groups();
    const { followers } = world.gather();
    const [follower = ''] = followers;
    world.refuses = ({ kind }) => kind === 'Propose';
    const call = world.group(follower).propose('x', { timeoutMs: 1000 });
    const error = await world.error(call);
    expect(error).toMatchObject({ code: 'TIMEOUT', outcome: 'not-done', settled: null });
    expect(await world.error(call.settled)).toBe(error);
    world.refuses = () => false;
    expect(await world.value(world.group(follower).propose('y'))).toBe(1);
    expect(world.group(follower).state).toEqual(['y']);
  });

  test('that times out after the command was sent is unknown; `settled` ends with the outcome', async () => {
    const world = groups();
    const { leader, followers } = world.gather();
    for (const name of followers) world.isolate(name);
    const call = world.group(leader).propose('x', { timeoutMs: 500 });
    const error = await world.error(call);
    expect(error).toMatchObject({ code: 'TIMEOUT', outcome: 'unknown' });
    if (!(error instanceof RaftError)) throw new Error('no RaftError');
    expect(error.settled).toBe(call.settled);
    expect(await hasEnded(call.settled)).toBe(false);
    expect(world.group(leader).pending).toMatchObject([{ command: 'x', phase: 'sent' }]);

    world.heal();
    expect(await world.value(call.settled)).toBe(1);
    // It can be awaited any number of times.
    expect(await error.settled).toBe(1);
    expect(world.group(leader).pending).toEqual([]);
    await world.until(() => followers.every((name) => world.group(name).state.length === 1), 'all to have it');
    world.clock.pass(5000);
    for (const name of ['a', 'b', 'c']) expect(world.group(name).state).toEqual(['x']);
  });

  test('that is aborted rejects immediately: as not-done if unsent, otherwise as unknown with `settled`', async () => {
    const world = groups();
    const controller = new AbortController();
    const early = world.group('a').propose('early', { signal: controller.signal });
    controller.abort(new Error('no longer wanted'));
    expect(await hasEnded(early)).toBe(true);
    expect(await world.error(early)).toMatchObject({
      code: 'ABORTED',
      outcome: 'not-done',
      cause: { message: 'no longer wanted' },
    });

    const { leader } = world.gather();
    const next = new AbortController();
    const sent = world.group(leader).propose('sent', { signal: next.signal });
    world.clock.settle();
    next.abort();
    expect(await hasEnded(sent)).toBe(true);
    expect(await world.error(sent)).toMatchObject({ code: 'ABORTED', outcome: 'unknown' });
    expect(await world.value(sent.settled)).toBe(1);
    expect(world.group(leader).state).toEqual(['sent']);
    const never = world.group(leader).propose('never', { signal: next.signal });
    expect(await world.error(never)).toMatchObject({ code: 'ABORTED', outcome: 'not-done', settled: null });
    expect(world.group(leader).pending).toEqual([]);
  });

  test('that outlives its leader is applied exactly once under the next leader', async () => {
    const world = groups();
    const { leader, followers } = world.gather();
    const [follower = ''] = followers;
    world.loses = ({ kind }) => kind === 'AppendEntries';
    const call = world.group(follower).propose('x');
    world.clock.pass(10);
    world.close(leader);
    world.loses = () => false;
    expect(await world.value(call)).toBe(1);
    expect(world.group(follower).state).toEqual(['x']);
  });

  test('C2 that is pending when the group closes fails as not-done if unsent, otherwise as unknown', async () => {
    const world = groups();
    const { leader, followers } = world.gather();
    const [follower = ''] = followers;
    world.isolate(leader);
    world.refuses = ({ kind }) => kind === 'Propose';
    const sent = world.group(leader).propose('sent');
    const unsent = world.group(follower).propose('unsent');
    const ends = Promise.all([world.error(sent), world.error(unsent)]);
    world.clock.settle();
    world.group(leader).close();
    world.group(follower).close();

    const [error, notSent] = await world.value(ends);
    expect(error).toMatchObject({ code: 'CLOSED', outcome: 'unknown' });
    expect(error).toMatchObject({ settled: sent.settled });
    expect(await world.error(sent.settled)).toMatchObject({ code: 'CLOSED', outcome: 'unknown', settled: null });
    expect(notSent).toMatchObject({ code: 'CLOSED', outcome: 'not-done', settled: null });
    expect(await world.error(world.group(leader).propose('late'))).toMatchObject({
      code: 'CLOSED',
      outcome: 'not-done',
    });
    expect(world.group(leader).pending).toEqual([]);
  });

  test('C2 that is pending when the store fails has an unknown outcome', async () => {
    const world = groups();
    const { leader } = world.gather();
    world.process(leader).faults.failingWrites = 1;
    const call = world.group(leader).propose('x');
    expect(await world.error(call)).toMatchObject({ code: 'STORAGE_FAILED', outcome: 'unknown' });
    expect(await world.error(call.settled)).toMatchObject({ code: 'STORAGE_FAILED', outcome: 'unknown' });
  });
});

describe('a `settled` that is not awaited', () => {
  const unhandled: unknown[] = [];
  const remember = (reason: unknown): void => {
    unhandled.push(reason);
  };

  beforeEach(() => {
    unhandled.length = 0;
    process.on('unhandledRejection', remember);
  });
  afterEach(() => {
    process.off('unhandledRejection', remember);
  });

  test('causes no unhandled rejection, however the command ends', async () => {
    const world = groups();
    const { leader, followers } = world.gather();
    await world.error(world.group('a').propose('bad'));
    await world.error(world.group('a').propose('x'.repeat(2_000_000)));
    for (const name of followers) world.isolate(name);
    await world.error(world.group(leader).propose('x', { timeoutMs: 100 }));
    expect(world.group(leader).pending).toHaveLength(1);
    world.group(leader).close();
    await turns();
    expect(unhandled).toEqual([]);
  });
});

describe('the list of pending commands', () => {
  test('is in the order of proposing, with phase and outcome, and stays the same object until it changes', async () => {
    const world = groups();
    const { leader, followers } = world.gather();
    const group = world.group(leader);
    const lists: string[] = [];
    group.on('pending', (pending) => lists.push(pending.map(({ command, phase }) => `${command} ${phase}`).join()));
    expect(group.pending).toBe(group.pending);
    for (const name of followers) world.isolate(name);

    const one = group.propose('one');
    const two = group.propose('two');
    const waiting = group.pending;
    expect(waiting).toMatchObject([
      { command: 'one', phase: 'waiting' },
      { command: 'two', phase: 'waiting' },
    ]);
    expect(group.pending).toBe(waiting);
    expect(waiting.map(({ settled }) => settled)).toEqual([one.settled, two.settled]);
    world.clock.settle();
    const sent = group.pending;
    expect(sent.map(({ phase }) => phase)).toEqual(['sent', 'sent']);
    expect(sent.map(({ id }) => id)).toEqual(waiting.map(({ id }) => id));
    world.clock.pass(100);
    expect(group.pending).toBe(sent);
    const three = group.propose('three');
    // Unchanged entries are the same objects.
    expect(group.pending.slice(0, 2)).toEqual(sent);
    expect(group.pending[0]).toBe(sent[0]);

    world.heal();
    expect(await world.value(Promise.all([one, two, three]))).toEqual([1, 2, 3]);
    expect(group.pending).toEqual([]);
    await world.until(() => lists.at(-1) === '', 'the last event');
    expect(lists[0]).toBe('one sent,two sent');
    expect(lists).toContain('one sent,two sent,three sent');
    expect(new Set(lists).size).toBe(lists.length);
  });

  test('shows each command as it was proposed, even if the caller changes the object later', () => {
    const tasks = defineMachine({
      name: 'tasks',
      initial: [] as readonly string[],
      apply: (state, { add }: { add: string }) => ({ state: [...state, add], result: undefined }),
    });
    const world = new Groups(tasks);
    const command = { add: 'as it was' };
    world
      .group('a')
      .propose(command)
      .catch(() => undefined);
    command.add = 'as it is now';
    expect(world.group('a').pending).toMatchObject([{ command: { add: 'as it was' } }]);
  });
});
