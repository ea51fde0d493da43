/** `usePredictions`: its store follows `group.predict`, and asks no more often than necessary. */
import { describe, expect, expectTypeOf, onTestFinished, test, vi } from 'vitest';
import { effectScope, nextTick } from 'vue';
import type { AnyGroup } from '../../src/bindings/group-stores.ts';
import { predictionStore } from '../../src/bindings/prediction-store.ts';
import { seededRandom } from '../../src/core/random.ts';
import { defineMachine } from '../../src/index.ts';
import * as react from '../../src/react/index.ts';
import * as svelte from '../../src/svelte/index.ts';
import * as vue from '../../src/vue/index.ts';
import { openCluster } from '../../toolkit/testing/index.ts';
import { someOf } from '../cases.ts';

const seats = defineMachine({
  name: 'seats',
  initial: [] as number[],
  apply(taken, seat: number) {
    if (taken.includes(seat)) throw new Error('Taken');
    return { state: [...taken, seat], result: taken.length };
  },
});

/** Returns a follower that still receives the leader's commands, but whose own commands wait. */
async function mutedFollower() {
  const cluster = await openCluster({ machine: seats });
  const leader = await cluster.untilLeader();
  const [late = expect.unreachable(), third = expect.unreachable()] = cluster.members.filter((it) => it !== leader);
  await cluster.cut(late, leader);
  await cluster.cut(late, third);
  const { group } = late;
  const take = (seat: number): void => void group.propose(seat, { timeoutMs: Infinity }).catch(() => undefined);
  return { cluster, leader, group, take, store: predictionStore(group as AnyGroup) };
}

test("another user's command changes a prediction, although `pending` stays the same", async () => {
  const { cluster, leader, group, take } = await mutedFollower();
  const scope = effectScope();
  onTestFinished(() => scope.stop());
  const reasons = scope.run(() =>
    vue.usePredictions(group, (all) => all.flatMap(({ prediction }) => prediction.error?.userMessage ?? [])),
  );
  await nextTick();
  const none = reasons?.value;
  take(1);
  await leader.propose(2);
  await cluster.advance(100);
  expect(reasons?.value).toBe(none);
  expect(none).toEqual([]);
  await leader.propose(1);
  await cluster.advance(100);
  expect(reasons?.value).toEqual(['Taken']);
});

test('a further command predicts only itself, for any number of components', async () => {
  const { cluster, group, take, store } = await mutedFollower();
  for (let seat = 0; seat < 100; seat++) take(seat);
  const before = store.getSnapshot();
  const predict = vi.spyOn(group, 'predict');
  await cluster.advance(100);
  expect(store.getSnapshot()).toBe(before);
  take(0);
  const after = predictionStore(group as AnyGroup).getSnapshot();
  expect(store.getSnapshot()).toBe(after);
  expect(predict).toHaveBeenCalledTimes(1);
  expect(after[0]).toBe(before[0]);
  expect(after[100]).toMatchObject({ command: 0, prediction: { kind: 'rejected' } });
});

test("without pending commands, other users' commands leave the list as it is", async () => {
  const { cluster, leader, group, store } = await mutedFollower();
  const empty = store.getSnapshot();
  await leader.propose(1);
  await cluster.advance(100);
  expect(group.state).toEqual([1]);
  expect(store.getSnapshot()).toBe(empty);
});

describe.each([0, 3])('with a minimum durability of %i', (minDurableCopies) => {
  test.each(someOf([1, 2]))('a subscriber always has the results of `group.predict` (seed %i)', async (seed) => {
    const random = seededRandom(seed);
    const cluster = await openCluster({ machine: seats, seed, outbox: true, minDurableCopies });
    const anyMember = () => cluster.members[random.below(3)] ?? expect.unreachable();
    const { group } = anyMember();
    const store = predictionStore(group as AnyGroup);
    let shown = store.getSnapshot();
    store.subscribe(() => (shown = store.getSnapshot()));
    const withdrawals: AbortController[] = [];
    const kinds = new Set<string>();
    for (let step = 0; step < 200; step++) {
      const action = random.below(20);
      if (action === 0) await cluster.isolate(anyMember());
      else if (action === 1) await cluster.heal();
      else if (action < 8) withdrawals.at(-1 - random.below(6))?.abort();
      else {
        const withdrawal = new AbortController();
        withdrawals.push(withdrawal);
        const seat = Math.floor(step / 4) + random.below(3);
        const options = { timeoutMs: Infinity, signal: withdrawal.signal };
        (action < 15 ? group : anyMember().group).propose(seat, options).catch(() => undefined);
      }
      await cluster.advance(1 + random.below(2) * random.below(200));
      const expected = group.pending.map((entry) => [entry.id, entry.command, group.predict(entry)]);
      expect(shown.map(({ id, command, prediction }) => [id, command, prediction])).toEqual(expected);
      for (const { prediction } of shown) kinds.add(prediction.kind);
    }
    expect([...kinds]).toEqual(expect.arrayContaining(['applied', 'rejected']));
  });
});

test('the hooks have the types of the machine', async () => {
  const { group } = await mutedFollower();
  type Predicted = readonly react.PredictedCommand<number, number>[];
  const { usePredictions } = react.hooksFor(seats);
  // The compiler checks this component. It never runs.
  expectTypeOf(() => {
    expectTypeOf(usePredictions()).toEqualTypeOf<Predicted>();
    expectTypeOf(usePredictions((all) => all[0]?.prediction.result)).toEqualTypeOf<number | undefined>();
    expectTypeOf(react.usePredictions<number, number>()).toEqualTypeOf<Predicted>();
    expectTypeOf(vue.usePredictions(group).value).toEqualTypeOf<Predicted>();
    expectTypeOf(svelte.usePredictions(group, (all) => all.length).current).toBeNumber();
  }).toBeFunction();
});
