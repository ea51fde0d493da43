/** The commands that the inspector lists, in real groups. */
import { expect, onTestFinished, test } from 'vitest';
import { defineByteMachine } from '../../../src/machine/define/define-byte-machine.ts';
import { defineMachine } from '../../../src/machine/define/reducer.ts';
import { CommandRecorder } from '../../../toolkit/devtools/command-recorder.ts';
import type { AnyGroup } from '../../../toolkit/devtools/earlier-commands.ts';
import { TestBrowser } from '../../host/browser.ts';
import { Browsers } from '../../features/access-control/browsers.ts';
import { list, signalingUrl, Tabs, hostId } from '../../host/tabs.ts';
import { timers } from '../../machine/timers.ts';
import { guarded } from '../../server/backend/backend-machines.ts';

const author = hostId(0).slice(0, 6);

/** Returns a function that waits for `count` rows, and returns each as one line, oldest first. */
function record(tabs: Tabs, group: object): (count: number) => Promise<string[]> {
  const recorder = new CommandRecorder(group as AnyGroup, () => undefined);
  onTestFinished(() => recorder.close());
  return async (count) => {
    await tabs.until(() => recorder.update().length === count, 'the rows');
    return recorder
      .update()
      .map(({ author, command, outcome, diff }) => {
        const changes = diff?.changes.map(({ path, after }) => `${path} = ${after}`).join() ?? 'unknown';
        return `${author}: ${command} > ${outcome}; ${changes}`;
      })
      .reverse();
  };
}

test('each command of a batch has its own diff, in a secondary tab and after its takeover', async () => {
  const tabs = new Tabs();
  const browser = new TestBrowser(tabs, 0);
  const first = browser.open(0);
  const primary = await tabs.outcome(first.create(list, signalingUrl));
  await tabs.outcome(primary.propose('early'));
  const group = await tabs.outcome(browser.open(1).join(list, primary.invite));
  await tabs.outcome(group.barrier());
  const lines = record(tabs, group);
  const linesOfAnother = record(tabs, group);
  await tabs.outcome(Promise.all([primary.propose('a'), primary.propose('b')]));
  await lines(3);
  first.close();
  await tabs.outcome(group.propose('c', { timeoutMs: Infinity }));
  await tabs.outcome(group.propose('d'));
  const expected = ['early', 'a', 'b', 'c', 'd'].map(
    (item, i) => `${author} (you): "${item}" > ${i + 1}; state[${i}] = "${item}"`,
  );
  expect([await lines(5), await linesOfAnother(5)]).toEqual([expected, expected]);
});

test('retains the newest 50 commands, and lists earlier ones without a diff if the history is incomplete', async () => {
  const tabs = new Tabs();
  const settings = { history: { commands: 2, bytes: 1 << 20 } };
  const group = await tabs.opened(tabs.open(0).create(list, signalingUrl, { settings }));
  for (const item of ['a', 'b', 'c']) await tabs.outcome(group.propose(item));
  const lines = record(tabs, group);
  expect(await lines(2)).toEqual([`${author} (you): "b" > 2; unknown`, `${author} (you): "c" > 3; unknown`]);
  await tabs.outcome(Promise.all(Array.from({ length: 70 }, (_, i) => group.propose(String(i)))));
  expect((await lines(50))[0]).toBe(`${author} (you): "20" > 24; state[23] = "20"`);
});

test('does not show the replay of a nondeterministic reducer', async () => {
  const tabs = new Tabs();
  let outside = 1;
  const machine = defineMachine({ name: 'impure', initial: 0, apply: () => ({ state: outside, result: outside }) });
  const group = await tabs.opened(tabs.open(0).create(machine, signalingUrl));
  await tabs.outcome(group.propose('a'));
  outside = 2;
  expect(await record(tabs, group)(1)).toEqual([`${author} (you): "a" > 1; unknown`]);
});

test('replays earlier commands with the random numbers of the sealed group', async () => {
  const tabs = new Tabs();
  const machine = defineMachine({ name: 'dice', initial: 0, apply: () => ({ state: Math.random(), result: 1 }) });
  const group = await tabs.opened(tabs.open(0).create(machine, signalingUrl));
  await tabs.outcome(group.propose('a'));
  expect(await record(tabs, group)(1)).toEqual([`${author} (you): "a" > 1; state = ${group.state}`]);
});

test('names the authenticated author', async () => {
  const tabs = new Browsers();
  const group = await tabs.outcome((await tabs.browser(0)).create(guarded, signalingUrl));
  group.presence.set({ name: 'Ann' });
  await tabs.until(() => group.me !== null && group.users.list[0]?.name === 'Ann', 'the name');
  await tabs.outcome(group.propose('a'));
  expect(await record(tabs, group)(1)).toEqual(['Ann (owner, you): "a" > 1; state[0] = "a"']);
});

test('shows the bytes, rejections and diffs of a byte machine', async () => {
  const create = () => {
    const apply = ([amount]: Uint8Array): Uint8Array => {
      if (amount === undefined) throw new Error('No amount.');
      machine.state = { sum: machine.state.sum + amount };
      return Uint8Array.of(machine.state.sum);
    };
    const machine = { state: { sum: 0 }, apply, snapshot: () => [], restore: () => undefined };
    return machine;
  };
  const tabs = new Tabs();
  const group = await tabs.opened(tabs.open(0).create(defineByteMachine({ name: 'sum', create }), signalingUrl));
  const lines = record(tabs, group);
  await tabs.outcome(Promise.allSettled([group.propose(Uint8Array.of(16)), group.propose(Uint8Array.of())]));
  expect(await lines(2)).toEqual([
    `${author} (you): Bytes(1) <10> > Bytes(1) <10>; state.sum = 16`,
    `${author} (you): Bytes(0) <> > Error: No amount.; `,
  ]);
});

test('lists a scheduled command, also one from before the inspector was opened', async () => {
  const tabs = new Tabs();
  const group = await tabs.opened(tabs.open(0).create(timers, signalingUrl));
  const lines = record(tabs, group);
  await tabs.outcome(group.propose({ id: 'x', inMs: 100 }));
  const [, line] = await lines(2);
  expect(line).toMatch(/^scheduled: .*"x rang"/);
  expect((await record(tabs, group)(2))[1]).toBe(line);
});
