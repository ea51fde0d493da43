/** The hooks that Vue and Svelte share, in Vue's effect scopes. Svelte needs a browser: see e2e/bindings.spec.ts. */
import { render } from 'svelte/server';
import { expect, expectTypeOf, onTestFinished, test, vi } from 'vitest';
import { createSSRApp, effectScope, h, nextTick, shallowRef } from 'vue';
import { renderToString } from 'vue/server-renderer';
import { joinGroup } from '../../src/index.ts';
import * as svelte from '../../src/svelte/index.ts';
import * as vue from '../../src/vue/index.ts';
import { list, type List, Tabs } from '../host/tabs.ts';

function mount<Result extends object>(setup: () => Result): Result & { readonly unmount: () => void } {
  const scope = effectScope();
  const unmount = (): void => scope.stop();
  onTestFinished(unmount);
  return { ...(scope.run(setup) ?? expect.unreachable()), unmount };
}

async function twoMembers() {
  const tabs = new Tabs();
  const [leader, group] = (await tabs.gather(2)).groups;
  if (leader === undefined || group === undefined) throw new Error('no group');
  return { tabs, leader, group };
}

test('a command that is proposed just before the unmount resolves, and the group then closes', async () => {
  const { tabs, group } = await twoMembers();
  const { pending, status, unmount } = mount(() => {
    const opened = vue.useOpenGroup(() => Promise.resolve(group));
    return { pending: vue.usePending(opened), status: vue.useConnection(opened) };
  });
  await tabs.until(() => status.value?.phase === 'running', 'the group to open');
  const result = group.propose('last');
  expect(pending.value).toMatchObject([{ command: 'last' }]);
  unmount();
  expect(await tabs.outcome(result)).toBe(1);
  await tabs.until(() => group.status().stopped !== null, 'the group to close');
});

test('a new key hides the previous group at once, and an unmount aborts the opening', async () => {
  const { tabs, group } = await twoMembers();
  const key = shallowRef('first');
  const open = vi.fn((_: vue.OpeningProgress) => new Promise<List>(() => undefined)).mockResolvedValueOnce(group);
  const { state, unmount } = mount(() => ({ state: vue.useReplicated(vue.useOpenGroup(open, key)) }));
  await tabs.until(() => state.value !== undefined, 'the group to open');
  key.value = 'second';
  expect(state.value).toBeUndefined();
  await tabs.until(() => group.status().stopped !== null, 'the group to close');
  const signal = open.mock.calls[1]?.[0].signal;
  expect(signal?.aborted).toBe(false);
  unmount();
  expect(signal?.aborted).toBe(true);
});

test('a selector follows the state and its own dependencies, and keeps an equal value', async () => {
  const { tabs, group } = await twoMembers();
  const length = shallowRef(1);
  const { items } = mount(() => ({
    items: vue.useReplicated(group, {
      select: (state) => state.slice(0, length.value),
      isEqual: (one, other) => one.join() === other.join(),
    }),
  }));
  expect(items.value).toEqual([]);
  await tabs.outcome(group.propose('a'));
  const before = items.value;
  await tabs.outcome(group.propose('b'));
  expect(before).toEqual(['a']);
  expect(items.value).toBe(before);
  length.value = 2;
  expect(items.value).toEqual(['a', 'b']);
});

test('the rendered state stays until the group has caught up, or has an optimistic command', async () => {
  const { tabs, group } = await twoMembers();
  const initial = ['rendered'];
  const setup = () => ({
    state: vue.useReplicated(group, { initial }),
    optimistic: vue.useReplicated(group, { initial, optimistic: true }),
  });
  const { state, optimistic } = mount(setup);
  await nextTick();
  expect(optimistic.value).toEqual(initial);
  const result = group.propose('own');
  await tabs.until(() => optimistic.value.includes('own'), 'the optimistic state', 0);
  expect(state.value).toEqual(initial);
  await tabs.outcome(result);
  await tabs.until(() => state.value.includes('own'), 'the group to catch up');
  expect(mount(setup).state.value).toEqual(['own']);
});

test('presence that is set while the group opens is published afterwards', async () => {
  const { tabs, leader, group } = await twoMembers();
  const { all, set, update } = mount(() => vue.usePresence(vue.useOpenGroup(() => Promise.resolve(group))));
  set({ name: 'Ann', x: 1 });
  update({ x: 2 });
  expect(all.value).toEqual([]);
  await tabs.until(() => leader.presence.others.length > 0, 'the value to arrive');
  expect(all.value).toMatchObject([{ value: { name: 'Ann', x: 2 } }]);
});

test('a failure to open is an outcome, and a wrong argument is an error', async () => {
  const error = new Error('refused');
  const { opened } = mount(() => ({ opened: vue.useOpenGroup(() => Promise.reject(error)) }));
  await expect.poll(() => opened.value).toEqual({ status: 'failed', error });
  expect(() => vue.useReplicated(opened, { selector: String } as never)).toThrow('unknown option');
  for (const source of [undefined, Promise.resolve(), 5]) {
    const { status, unmount } = mount(() => ({ status: vue.useConnection(source as never) }));
    expect(() => status.value).toThrow(expect.objectContaining({ code: 'INVALID_ARGUMENT' }));
    unmount();
  }
});

test('Vue renders the initial state on a server, and opens nothing', async () => {
  const invite = vi.fn(() => '');
  const Child = {
    setup() {
      const group = vue.useGroup<string[]>();
      const state = vue.useReplicated(group, { initial: ['rendered'] });
      const { people: users } = vue.useUsers(group);
      return () => `${state.value.join()} ${users.value.length}`;
    },
  };
  const setup = () => {
    const opened = vue.useOpenGroup(joinGroup, () => ({ machine: list, invite: invite() }), invite);
    const fixed = vue.useOpenGroup(joinGroup, { machine: list, invite: '', storage: 'memory' });
    expectTypeOf(vue.useReplicated(opened).value).toEqualTypeOf<string[] | undefined>();
    expectTypeOf(fixed).toEqualTypeOf(opened);
    vue.provideGroup(opened);
    return () => h(Child);
  };
  expect(await renderToString(createSSRApp({ setup }))).toBe('rendered 0');
  expect(invite).not.toHaveBeenCalled();
});

test('Svelte renders the initial state on a server, and opens nothing', () => {
  const invite = vi.fn(() => '');
  const seen: unknown[] = [];
  const component = (): object => {
    const opened = svelte.useOpenGroup(joinGroup, () => ({ machine: list, invite: invite() }), invite);
    const length = svelte.useReplicated(opened, { initial: () => ['rendered'], select: (state) => state.length });
    expectTypeOf(length.current).toEqualTypeOf<number>();
    svelte.provideGroup(opened);
    const group = svelte.useGroup();
    seen.push(opened.current.status, length.current, svelte.useUsers(group).current.me);
    seen.push(svelte.usePending(group).current, svelte.useConnection(group).current);
    return {};
  };
  expect(render(component, { context: new Map() }).head).toBe('');
  expect(seen).toEqual(['opening', 1, null, [], undefined]);
  expect(invite).not.toHaveBeenCalled();
});

test('a stop keeps the status, and `reopen` opens the group again, also after a failure', async () => {
  const { tabs, leader, group } = await twoMembers();
  const open = vi
    .fn(() => Promise.resolve(leader))
    .mockResolvedValueOnce(group)
    .mockRejectedValueOnce('refused');
  const { opened } = mount(() => ({ opened: vue.useOpenGroup(open) }));
  const reopen = async (): Promise<void> => {
    if (opened.value.status !== 'opening') opened.value.reopen();
    expect(opened.value.status).toBe('opening');
    await tabs.until(() => opened.value.status !== 'opening', 'the outcome');
  };
  await tabs.until(() => opened.value.stopped === null, 'the group to open');
  await tabs.outcome(leader.members.remove(group.memberId));
  await tabs.until(() => opened.value.stopped?.code === 'REMOVED', 'the stop');
  expect(opened.value.status).toBe('open');
  await reopen();
  expect(opened.value.status).toBe('failed');
  await reopen();
  expect(opened.value).toMatchObject({ status: 'open', stopped: null });
});

test('a presence selector shows a local value at once, and keeps an equal list', async () => {
  const { group } = await twoMembers();
  const { flags } = mount(() => ({ flags: vue.usePresence(group, ({ all }) => all.map(({ isSelf }) => isSelf)) }));
  await nextTick();
  expect(flags.value).toEqual([]);
  group.presence.set(1);
  const first = flags.value;
  expect(first).toEqual([true]);
  group.presence.set(2);
  expect(flags.value).toBe(first);
  expectTypeOf(first).toEqualTypeOf<boolean[]>();
});
