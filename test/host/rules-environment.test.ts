/** Which environment each kind of the application's code gets in an open group. */
import { expect, test } from 'vitest';
import { z } from 'zod';
import { defineMachine } from '../../src/index.ts';
import { currentSeal } from '../../src/machine/environment/rules-scope.ts';
import { signalingUrl, Tabs } from './tabs.ts';

const RealDate = Date;
const realRandom = Math.random;
const isPinned = (): boolean => Math.random !== realRandom;

test('C33 listeners, `due` and loggers see the real globals between the commands of a batch', async () => {
  const seen = new Set<string>();
  const record = (caller: string): void =>
    void seen.add(`${caller} ${isPinned() || Date !== RealDate ? 'pinned' : 'real'}`);
  const machine = defineMachine({
    name: 'counter',
    initial: 0,
    apply: (sum, add: number) => {
      record('apply');
      if (add < 0) throw new Error('refused');
      if (add > 100) throw new RangeError('Maximum call stack size exceeded');
      return { state: sum + add, result: null };
    },
    due: () => (record('due'), null),
  });
  const tabs = new Tabs();
  const log = (): void => record('logger');
  const logger = { debug: log, info: log, warn: log, error: log };
  const group = await tabs.outcome(tabs.open(0).create(machine, signalingUrl, { logger }));
  group.subscribe(() => record('listener'));
  group.on('halted', () => record('halted'));

  const outcomes = [1, -1, 2, 3, 101].map((add) => group.propose(add).finally(() => record('caller')));
  await tabs.outcome(Promise.allSettled(outcomes));
  await tabs.until(() => seen.has('halted real') || seen.has('halted pinned'), 'the halt');

  const real = ['caller', 'due', 'halted', 'listener', 'logger'].map((caller) => `${caller} real`);
  expect([...seen].toSorted()).toEqual(['apply pinned', ...real]);
});

test('C33 the schema runs under the seal wherever an open group reads or writes a command', async () => {
  let unsealed = 0;
  let calls = 0;
  const command = z.number().refine(() => {
    calls++;
    if (!currentSeal()) unsealed++;
    return true;
  });
  const machine = defineMachine({
    name: 'sum',
    initial: 0,
    command,
    apply: (sum, add) => ({ state: sum + add, result: null }),
  });
  const tabs = new Tabs();
  const group = await tabs.outcome(tabs.open(0).create(machine, signalingUrl, {}));
  await tabs.outcome(group.propose(1));
  unsealed = calls = 0;

  const proposed = group.propose(2);
  expect([group.pending.length, group.optimistic]).toEqual([1, 3]);
  await tabs.outcome(proposed);
  expect(group.log(10).flatMap((entry) => entry.command ?? [])).toEqual([1, 2]);

  expect(calls).toBeGreaterThan(4);
  expect(unsealed).toBe(0);
});
