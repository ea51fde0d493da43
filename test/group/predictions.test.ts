/** `group.predict`: the expected outcome of a command, from its proposal until after it has settled. */
import { act, createElement } from 'react';
import { createRoot } from 'react-dom/client';
import { assert, expect, onTestFinished, test, vi } from 'vitest';
import { defineMachine } from '../../src/index.ts';
import { hooksFor } from '../../src/react/index.ts';
import { openCluster } from '../../toolkit/testing/index.ts';

let runs = 0;
const definition = {
  name: 'seats',
  initial: [] as readonly string[],
  apply(taken: readonly string[], seat: string) {
    runs++;
    if (taken.includes(seat)) throw new Error(`Seat ${seat} is taken.`);
    return { state: [...taken, seat], result: taken.length };
  },
};
const seats = defineMachine(definition);
const forever = { timeoutMs: Infinity };

async function open(options: { machine?: typeof seats; members?: number; tabs?: number } = {}) {
  const cluster = await openCluster({ machine: seats, outbox: true, ...options });
  onTestFinished(() => cluster.close());
  const [ann] = cluster.members;
  const bob = cluster.members.at(-1);
  assert(ann && bob);
  const propose = (seat: string, signal = new AbortController().signal) => {
    const proposed = bob.group.propose(seat, { ...forever, signal });
    proposed.catch(() => undefined);
    return proposed;
  };
  return { cluster, ann, bob, propose };
}

test('predicts offline, and returns the final outcomes once they are known', async () => {
  const { cluster, ann, bob, propose } = await open();
  const outage = await bob.offline();
  const calls = ['a', 'a', 'b'].map((seat) => propose(seat));
  const rejected = { kind: 'rejected', error: { code: 'REJECTED', userMessage: 'Seat a is taken.' } };
  expect(calls.map((call) => bob.group.predict(call))).toMatchObject([{ result: 0 }, rejected, { result: 1 }]);
  for (const seat of ['a', 'c']) await ann.propose(seat, forever);
  await outage.undo();
  await cluster.wait(Promise.allSettled(calls));
  expect(calls.map((call) => bob.group.predict(call))).toMatchObject([rejected, rejected, { result: 2 }]);
});

test('takes predictions and the optimistic state from the two trials, without running the reducer again', async () => {
  const { bob, propose } = await open();
  runs = 0;
  const calls = ['a', 'a', 'b'].map((seat) => propose(seat));
  const { pending } = bob.group;
  expect(runs).toBe(6);
  const predictions = calls.map((call) => bob.group.predict(call));
  pending.forEach((entry, i) => expect(bob.group.predict(entry)).toBe(predictions[i]));
  expect([bob.group.optimistic, runs]).toEqual([['a', 'b'], 6]);
});

test('predicts the commands of the outbox after a reload', async () => {
  const { cluster, ann, bob, propose } = await open();
  const outage = await bob.offline();
  const closed = bob.group;
  const old = propose('a');
  void propose('a');
  await cluster.advance(1000);
  await bob.reload();
  const predictions = () => bob.group.restored.map((entry) => bob.group.predict(entry));
  expect(predictions()).toMatchObject([{ result: 0 }, { kind: 'rejected' }]);
  expect([closed.predict(old).kind, bob.group.predict(old).kind]).toEqual(['unknown', 'unknown']);
  await ann.propose('b', forever);
  await outage.undo();
  await cluster.wait(propose('c'));
  expect(predictions()).toMatchObject([{ result: 1 }, { kind: 'rejected' }]);
});

test('predicts a missing permission in a second tab', async () => {
  const machine = defineMachine({ ...definition, may: () => false });
  const { bob, propose } = await open({ machine, members: 2, tabs: 2 });
  expect(bob.group.predict(propose('a')).error?.code).toBe('NOT_ALLOWED');
});

test('returns the result of a command that waits for more disks', async () => {
  const { cluster, ann, bob } = await open({ members: 2 });
  await cluster.wait(ann.group.setMinDurableCopies(2));
  await cluster.advance(2000);
  await bob.freeze();
  const held = ann.group.propose('a', { timeoutMs: 2000 });
  await expect(cluster.wait(held)).rejects.toMatchObject({ code: 'TIMEOUT' });
  expect([ann.group.state, ann.group.predict(held)]).toEqual([['a'], { kind: 'applied', result: 0 }]);
});

test('reports a call that is refused at once, and rejects an argument that is no proposal', async () => {
  const { bob, propose } = await open();
  expect(bob.group.predict(propose((() => 1) as never)).error?.code).toBe('INVALID_ARGUMENT');
  expect(() => bob.group.predict('a' as never)).toThrow('the promise that `propose` returned');
});

test('a component shows a refusal until the conflicting command is withdrawn', async () => {
  const { cluster, bob, propose } = await open();
  await bob.offline();
  await cluster.advance(30_000);
  vi.stubGlobal('IS_REACT_ACT_ENVIRONMENT', true);
  vi.stubGlobal('window', { HTMLIFrameElement: vi.fn() });
  onTestFinished(() => void vi.unstubAllGlobals());
  const { GroupProvider, useGroup, usePending, useReplicated } = hooksFor(seats);
  let shown: string[] = [];
  function Saving(): null {
    const group = useGroup();
    useReplicated();
    shown = usePending().map((entry) => group.predict(entry).error?.userMessage ?? 'Saving');
    return null;
  }
  const element = { nodeType: 1, tagName: 'DIV', addEventListener: vi.fn(), removeEventListener: vi.fn() };
  const root = createRoot({ ...element, ownerDocument: { ...element, nodeType: 9, defaultView: window } } as never);
  const step = (action: () => unknown) =>
    act(() => {
      action();
      return cluster.advance(100);
    });
  await step(() => root.render(createElement(GroupProvider, { group: bob.group }, createElement(Saving))));
  const first = new AbortController();
  await step(() => [propose('a', first.signal), propose('a')]);
  expect(shown).toEqual(['Saving', 'Seat a is taken.']);
  await step(() => first.abort());
  expect(shown).toEqual(['Saving']);
  await step(() => root.unmount());
});

const general = 'the app could not complete this action';

test.each([
  [{ message: 'Not enough gold.', missing: 3 }, 'Not enough gold.'],
  ['Not enough gold.', 'Not enough gold.'],
  [{ missing: 3 }, general],
  [{ message: { missing: 3 } }, general],
  [[{}, {}], general],
  [Object.create(null), general],
  [new Error('[object Object]'), general],
  [null, general],
  [undefined, general],
])('a reducer that throws %o tells its user "%s"', async (thrown: unknown, userMessage) => {
  const apply = (): never => {
    throw thrown;
  };
  const { cluster, bob, propose } = await open({
    machine: defineMachine<readonly string[], string, number>({ ...definition, apply }),
  });
  const call = propose('a');
  expect(bob.group.predict(call)).toMatchObject({ error: { userMessage } });
  await expect(cluster.wait(call)).rejects.toMatchObject({ code: 'REJECTED', userMessage });
});
