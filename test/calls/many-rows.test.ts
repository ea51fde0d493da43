/** The work that a change causes while many rows call a hook, in Vue and in Svelte's build for browsers. */
import { flushSync, tick } from 'svelte';
import { SvelteMap } from 'svelte/reactivity';
import { assert, describe, expect, onTestFinished, test, vi } from 'vitest';
import { effectScope, nextTick, shallowReactive, watchEffect } from 'vue';
import * as errors from '../../src/errors.ts';
import { trackSync } from '../../src/index.ts';
import * as svelte from '../../src/svelte/index.ts';
import * as vue from '../../src/vue/index.ts';
import { type List, Tabs } from '../host/tabs.ts';

/** Imports a build for browsers, which has no types. The builds for Node run no effects. */
const clientBuild = vi.hoisted(
  () =>
    <Module>(path: string): Promise<Module> =>
      import(/* @vite-ignore */ `../../node_modules/svelte/src/${path}`) as Promise<Module>,
);
vi.mock('svelte', () => clientBuild<object>('index-client.js'));
vi.mock('svelte/reactivity', () => clientBuild<object>('reactivity/index-client.js'));
vi.mock('svelte/store', () => clientBuild<object>('store/index-client.js'));

/** What a compiled component calls. */
const compiled = await clientBuild<{
  effect_root(run: () => void): () => void;
  push(props: object, hasRunes: boolean): void;
  pop(): void;
  render_effect(run: () => void): void;
}>('internal/client/index.js');

interface Framework {
  /** Mounts a component, which renders with the function that `setup` returns. Returns a function that unmounts it. */
  mount(setup: () => () => void): () => void;
  settle(): Promise<void>;
  props<Value>(): Map<string, Value>;
  select<Part>(group: () => List, select: (state: string[]) => Part): () => Part;
  users(group: List): () => unknown;
}

const inSvelte: Framework = {
  mount: (setup) =>
    compiled.effect_root(() => {
      compiled.push({}, true);
      compiled.render_effect(setup());
      compiled.pop();
    }),
  settle: tick,
  props: () => new SvelteMap(),
  select(group, select) {
    const part = svelte.useReplicated(group, { select, optimistic: true });
    return () => part.current;
  },
  users(group) {
    const users = svelte.useUsers(group);
    return () => users.current;
  },
};

const inVue: Framework = {
  mount(setup) {
    const scope = effectScope();
    scope.run(() => watchEffect(setup()));
    return () => scope.stop();
  },
  settle: nextTick,
  props: () => shallowReactive(new Map()),
  select(group, select) {
    const part = vue.useReplicated(group, { select, optimistic: true });
    return () => part.value;
  },
  users(group) {
    const { users } = vue.useUsers(group);
    return () => users.value;
  },
};

async function openList(): Promise<{ readonly tabs: Tabs; readonly group: List }> {
  const tabs = new Tabs();
  const [group] = (await tabs.gather(1)).groups;
  assert(group);
  return { tabs, group };
}

async function mountRows(framework: Framework, count: number, hook: (row: number) => () => unknown) {
  const rows = Array.from({ length: count }, (_, row) => {
    const render = vi.fn<(shown: unknown) => void>();
    const unmount = framework.mount(() => {
      const get = hook(row);
      return () => render(get());
    });
    onTestFinished(unmount);
    return { render, unmount, shown: () => render.mock.lastCall?.[0] };
  });
  await framework.settle();
  return rows;
}

describe.for([
  ['Vue', inVue],
  ['Svelte', inSvelte],
] as const)('%s', ([, framework]) => {
  test('a change evaluates the selector of an unchanged row once, and renders only the changed row', async () => {
    const { group } = await openList();
    const select = vi.fn((state: string[], row: number) => state[row]);
    const rows = await mountRows(framework, 50, (row) =>
      framework.select(
        () => group,
        (state) => select(state, row),
      ),
    );
    vi.clearAllMocks();
    void group.propose('a').catch(() => undefined);
    await framework.settle();
    expect(select.mock.calls.filter(([, row]) => row > 0)).toHaveLength(49);
    expect(select.mock.calls.filter(([, row]) => row === 0).length).toBeLessThanOrEqual(2);
    expect(rows.flatMap(({ render }) => render.mock.calls)).toEqual([['a']]);
  });

  test('a change reads the state at most once for each further row', async () => {
    const readsWith = async (count: number): Promise<number> => {
      const { group } = await openList();
      await mountRows(framework, count, (row) =>
        framework.select(
          () => group,
          (state) => state[row],
        ),
      );
      const reads = vi.spyOn(group.control.observables.optimistic, 'value', 'get');
      void group.propose('a').catch(() => undefined);
      await framework.settle();
      return reads.mock.calls.length;
    };
    expect((await readsWith(101)) - (await readsWith(1))).toBe(100);
  });

  test('the shared subscription lasts until the last row is unmounted, and starts again with the next', async () => {
    const { tabs, group } = await openList();
    const length = () =>
      framework.select(
        () => group,
        (state) => state.length,
      );
    const [first, second] = await mountRows(framework, 2, length);
    first?.unmount();
    await tabs.outcome(group.propose('a'));
    await framework.settle();
    expect([first?.shown(), second?.shown()]).toEqual([0, 1]);

    second?.unmount();
    const reads = vi.spyOn(group.control.observables.optimistic, 'value', 'get');
    await tabs.outcome(group.propose('b'));
    expect(reads).not.toHaveBeenCalled();

    const [third] = await mountRows(framework, 1, length);
    await tabs.outcome(group.propose('c'));
    await framework.settle();
    expect(third?.shown()).toBe(3);
  });

  test('a row that moves to another group follows that one, and the other rows stay', async () => {
    const one = await openList();
    const other = await openList();
    const props = framework.props<List>();
    const rows = await mountRows(framework, 2, (row) =>
      framework.select(() => props.get(String(row)) ?? one.group, String),
    );
    props.set('0', other.group);
    await framework.settle();
    await one.tabs.outcome(one.group.propose('one'));
    await other.tabs.outcome(other.group.propose('other'));
    await framework.settle();
    expect(rows.map(({ shown }) => shown())).toEqual(['other', 'one']);
  });

  test('a read sees a new prop and a new command at once', async () => {
    const { group } = await openList();
    const props = framework.props<string>().set('separator', '-');
    let get = (): unknown => undefined;
    const [row] = await mountRows(
      framework,
      1,
      () =>
        (get = framework.select(
          () => group,
          (state) => ['start', ...state].join(props.get('separator')),
        )),
    );
    void group.propose('a').catch(() => undefined);
    expect(get()).toBe('start-a');
    await framework.settle();
    props.set('separator', '+');
    expect(get()).toBe('start+a');
    await framework.settle();
    expect(row?.shown()).toBe('start+a');
  });

  test('a command causes no work in the rows that show users', async () => {
    const readsWith = async (count: number): Promise<number> => {
      const { tabs, group } = await openList();
      await mountRows(framework, count, () => framework.users(group));
      const reads = vi.spyOn(group, 'me', 'get');
      await tabs.outcome(group.propose('a'));
      await framework.settle();
      return reads.mock.calls.length;
    };
    expect(await readsWith(50)).toBe(await readsWith(1));
  });
});

test("Svelte keeps a row's value while its selector throws, until the update has ended", async () => {
  const { group } = await openList();
  function select(state: string[]): string {
    if (state.length > 0) throw new Error('the item is gone');
    return 'item';
  }
  let get = (): unknown => undefined;
  await mountRows(inSvelte, 1, () => {
    get = inSvelte.select(() => group, select);
    return () => null;
  });
  void group.propose('a').catch(() => undefined);
  flushSync();
  expect(get()).toBe('item');
  await vi.waitFor(() => expect(get).toThrow('the item is gone'));
});

test('a further subscriber of the sync status does not compute it again', async () => {
  const { group } = await openList();
  const sync = trackSync(group);
  onTestFinished(sync.subscribe(() => undefined));
  sync.getSnapshot();
  // Each computation counts the pending commands.
  const reads = vi.spyOn(group, 'pending', 'get');
  for (let row = 0; row < 50; row++) {
    const unsubscribe = sync.subscribe(() => undefined);
    sync.getSnapshot();
    unsubscribe();
  }
  expect(reads).not.toHaveBeenCalled();
});

test('a row that shows the sync status creates no error, whose stack trace would be most of its cost', async () => {
  const { group } = await openList();
  const created = vi.spyOn(errors, 'RaftError');
  onTestFinished(() => created.mockRestore());
  const [row] = await mountRows(inVue, 1, () => {
    const sync = vue.useSyncStatus(group);
    return () => sync.value.canUndo;
  });
  expect(row?.shown()).toBe(false);
  expect(created).not.toHaveBeenCalled();
});
