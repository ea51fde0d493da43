/** A call that directly follows the end of a group behaves as it does after a pause. */
import { act, createElement, type ReactNode, StrictMode } from 'react';
import { createRoot } from 'react-dom/client';
import { assert, beforeEach, describe, expect, onTestFinished, test, vi } from 'vitest';
import { effectScope, nextTick, shallowRef } from 'vue';
import { createGroup, forgetGroup, listGroups, openGroup, openRoom, type TabOptions } from '../../src/index.ts';
import * as react from '../../src/react/index.ts';
import { createTransport } from '../../src/transport/custom/custom-transport.ts';
import * as vue from '../../src/vue/index.ts';
import { list, type List } from '../host/tabs.ts';
import { openPage } from './page.ts';

beforeEach(openPage);

const common = { machine: list, iceServers: [], webrtc: 'bare', tabLinks: false } as const;
const memory = { ...common, storage: 'memory' } as const;

async function create(options: TabOptions = {}): Promise<List> {
  const group = await createGroup({ ...common, ...options });
  onTestFinished(() => group.close());
  return group;
}

const isInMemory = (group: List): boolean => group.status().durability === 'memory';

test.each<[string, (trial: List) => unknown]>([
  ['close', (trial) => trial.close()],
  [
    'close during another call',
    (trial) => {
      const listed = listGroups();
      trial.close();
      return listed;
    },
  ],
  ['closeWhenSettled', (trial) => Promise.all([trial.propose('last'), trial.closeWhenSettled()])],
])('a new group does not inherit memory storage after %s', async (_, end) => {
  const ended = end(await create(memory));
  expect(isInMemory(await create())).toBe(false);
  await ended;
});

test('a closed room passes on no options', async () => {
  const room = await openRoom({ ...memory, name: 'trial', tabLinks: true });
  room.close();
  expect(isInMemory(await create())).toBe(false);
});

test('an aborted call passes on no options', async () => {
  const abort = new AbortController();
  const trial = createGroup({ ...memory, signal: abort.signal });
  abort.abort();
  const next = create();
  await expect(trial).rejects.toMatchObject({ code: 'ABORTED' });
  expect(isInMemory(await next)).toBe(false);
});

test.each<TabOptions>([{ member: 'tab' }, { storage: 'memory' }])(
  '`forgetGroup` finds a group with %o that has just been closed',
  async (options) => {
    const group = await create(options);
    group.close();
    await forgetGroup(group.id);
    expect((await listGroups(options)).map(({ id }) => id)).not.toContain(group.id);
  },
);

test('`forgetGroup` finds a stored group just after a group in memory has been closed', async () => {
  const stored = await create();
  stored.close();
  (await create(memory)).close();
  await forgetGroup(stored.id);
  expect((await listGroups()).map(({ id }) => id)).not.toContain(stored.id);
});

test('the last group in memory is gone at once', async () => {
  (await create(memory)).close();
  expect(await listGroups({ storage: 'memory' })).toEqual([]);
});

test.each(['tab', 'browser'] as const)(
  'the member of a %s reopens, and is forgotten, with other options',
  async (member) => {
    const first = await create({ member, transport: createTransport() });
    await first.propose('x');
    first.close();
    const second = await openGroup({ ...common, id: first.id, member, durability: 'relaxed' });
    expect([second.memberId, second.state]).toEqual([first.memberId, ['x']]);
    await second.propose('y');
    second.close();
    await forgetGroup(first.id, { member });
  },
);

/** Mounts a component, and returns a function that gives it a new key, which makes it call `open`. */
type Mount = (open: () => Promise<List>) => (key: number) => Promise<void>;

const inReact: Mount = (open) => {
  vi.stubGlobal('IS_REACT_ACT_ENVIRONMENT', true);
  vi.stubGlobal('window', { HTMLIFrameElement: vi.fn() });
  const element = { nodeType: 1, tagName: 'DIV', addEventListener: vi.fn(), removeEventListener: vi.fn() };
  const root = createRoot({ ...element, ownerDocument: { ...element, nodeType: 9, defaultView: window } } as never);
  const render = (node: ReactNode): Promise<void> =>
    act(() => {
      root.render(node);
      return Promise.resolve();
    });
  onTestFinished(() => render(null));
  function App(): null {
    react.useOpenGroup(open);
    return null;
  }
  return (key) => render(createElement(StrictMode, null, createElement(App, { key })));
};

const inVue: Mount = (open) => {
  const scope = effectScope();
  onTestFinished(() => scope.stop());
  const current = shallowRef(0);
  scope.run(() => vue.useOpenGroup(open, current));
  return (key) => {
    current.value = key;
    return nextTick();
  };
};

describe.each([
  ['React', inReact],
  ['Vue', inVue],
])('in %s', (_, mount) => {
  /** Shows a group in memory, and returns the group that replaces it. */
  async function replaceTrial(next: (trial: List) => Promise<List>): Promise<List> {
    let trial: List | undefined = undefined;
    const calls: Promise<List>[] = [];
    const show = mount(() => {
      const call = trial === undefined ? createGroup(memory) : next(trial);
      calls.push(call);
      return call;
    });
    await show(0);
    trial = await calls[0];
    await trial?.propose('x');
    await show(1);
    expect(calls).toHaveLength(2);
    assert(calls[1]);
    return calls[1];
  }

  test('a group does not inherit the options of the group that it replaces', async () => {
    expect(isInMemory(await replaceTrial(() => createGroup(common)))).toBe(false);
  });

  test('a remount with the same options keeps the host', async () => {
    expect((await replaceTrial(({ id }) => openGroup({ ...memory, id }))).state).toEqual(['x']);
  });
});
