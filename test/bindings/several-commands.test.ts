/** Runs the guide's handler that submits several commands, as it is printed. */
import { readFileSync } from 'node:fs';
import { runInThisContext } from 'node:vm';
import { assert, expect, onTestFinished, test } from 'vitest';
import { effectScope, nextTick } from 'vue';
import { defineMachine, trackSync } from '../../src/index.ts';
import { useReplicated } from '../../src/vue/index.ts';
import { openCluster } from '../../toolkit/testing/index.ts';

const machine = defineMachine({
  name: 'room',
  initial: { left: 'Ann', right: 'Ben' },
  apply: (room, seats: { left?: string; right?: string }) => ({ state: { ...room, ...seats }, result: null }),
});

test("the guide's handler swaps two seats under Vue", async () => {
  const guide = readFileSync('docs/guides/vue-and-svelte.md', 'utf8');
  const code = /^## Several commands in one handler$.*?^```js$(.*?)^```$/ms.exec(guide)?.[1];
  assert(code);
  const setup = runInThisContext(`(group, useReplicated, trackSync) => { ${code}; return swapSeats; }`) as (
    ...names: unknown[]
  ) => () => void;
  const cluster = await openCluster({ machine, members: 1, seed: 1 });
  const { group } = await cluster.untilLeader();
  const scope = effectScope();
  onTestFinished(() => {
    scope.stop();
    return cluster.close();
  });
  const swapSeats = scope.run(() => setup(group, useReplicated, trackSync));
  assert(swapSeats);
  await nextTick();
  swapSeats();
  await cluster.advance(2000);
  expect(group.state).toEqual({ left: 'Ben', right: 'Ann' });
});
