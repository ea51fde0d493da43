/** The hooks never render needlessly, or with a group or a value that belongs to another key or has been closed. */
import { act, Activity, createElement, Fragment, type ReactNode, StrictMode, useEffect } from 'react';
import { createRoot } from 'react-dom/client';
import { assert, describe, expect, test, vi } from 'vitest';
import {
  GroupProvider,
  type OpenGroupResult,
  useConnection,
  useOpenGroup,
  usePresence,
  useReplicated,
} from '../../src/react/index.ts';
import { RecordingLogger } from '../features/logging/recording-logger.ts';
import { list, type List, listCalled, signalingUrl, Tabs } from '../host/tabs.ts';
import { collectWarnings } from '../warnings.ts';

vi.stubGlobal('IS_REACT_ACT_ENVIRONMENT', true);
vi.stubGlobal('window', { HTMLIFrameElement: vi.fn() });

/** Creates a React root on a minimal fake DOM, which is enough because the components render no elements. */
function newRenderer(): (node: ReactNode) => Promise<void> {
  const element = { nodeType: 1, tagName: 'DIV', addEventListener: vi.fn(), removeEventListener: vi.fn() };
  const root = createRoot({ ...element, ownerDocument: { ...element, nodeType: 9, defaultView: window } } as never);
  return (node) =>
    act(() => {
      root.render(node);
      return Promise.resolve();
    });
}

async function newGroup(...items: readonly string[]): Promise<List> {
  const tabs = new Tabs();
  const [group] = (await tabs.gather(1)).groups;
  if (group === undefined) throw new Error('no group');
  for (const item of items) await tabs.outcome(group.propose(item));
  return group;
}

describe.each([
  ['without', Fragment],
  ['in', StrictMode],
])('%s StrictMode', (_, Mode) => {
  test('useOpenGroup reports a stop, and reopens with the latest options', async () => {
    const tabs = new Tabs();
    const { groups } = await tabs.gather(2);
    const open = ({ number }: { readonly number: number }) => Promise.resolve(groups[number] ?? expect.fail());
    const seen: OpenGroupResult<string[], string, number, unknown>[] = [];
    function App({ number }: { readonly number: number }): ReactNode {
      seen.push(useOpenGroup(open, { number }));
      return null;
    }
    const render = newRenderer();
    const show = (number: number) => render(createElement(Mode, null, createElement(App, { number })));
    collectWarnings();
    await show(0);
    groups[0]?.close();
    await act(() => tabs.pass(10));
    await show(1);
    const stopped = seen.at(-1);
    assert(stopped?.status === 'open');
    expect(stopped.stopped?.code).toBe('CLOSED');
    await act(() => Promise.resolve().then(stopped.reopen));
    const reopened = seen.at(-1);
    expect(reopened?.status === 'open' && reopened.group === groups[1] && reopened.stopped).toBeNull();
  });

  test('useOpenGroup only returns an open group of the current key', async () => {
    const spare = [await newGroup(), await newGroup(), await newGroup(), await newGroup()];
    const names = new Map<List, string>();
    const open = (name: string): Promise<List> => {
      const group = spare.pop();
      if (group === undefined) throw new Error('opened too often');
      names.set(group, name);
      return Promise.resolve(group);
    };
    const seen = new Set<string>();
    function Board({ name, group }: { readonly name: string; readonly group: List }): ReactNode {
      useEffect(() => void seen.add(`${name}: ${names.get(group)} ${group.status().phase}`), [name, group]);
      return null;
    }
    function App({ name }: { readonly name: string }): ReactNode {
      const opened = useOpenGroup(() => open(name), name);
      return opened.status === 'open' ? createElement(Board, { name, group: opened.group }) : null;
    }
    const render = newRenderer();
    const show = (name: string, mode: 'visible' | 'hidden' = 'visible'): Promise<void> =>
      render(createElement(Mode, null, createElement(Activity, { mode, children: createElement(App, { name }) })));
    await show('kitchen');
    await show('garden');
    await show('garden', 'hidden');
    await show('garden');
    await show('kitchen');
    await render(null);
    expect([...seen]).toEqual(['kitchen: kitchen running', 'garden: garden running']);
    expect([...names.keys()].map((group) => group.status().phase)).toEqual(Array(4).fill('stopped'));
  });

  test('useOpenGroup warns about a machine or an option that changes under the same key', async () => {
    const warnings = collectWarnings();
    const group = await newGroup();
    function App({ machine = list, name = 'kitchen' }): ReactNode {
      const options = { machine, name, iceServers: () => [], outbox: { maxCommands: 1 } };
      useOpenGroup(() => Promise.resolve(group), options);
      return null;
    }
    const render = newRenderer();
    const show = (props: object): Promise<void> => render(createElement(Mode, null, createElement(App, props)));
    await show({});
    await show({});
    expect(warnings).toEqual([]);
    await show({ name: 'garden' });
    await show({ name: 'garden', machine: listCalled('list') });
    expect(warnings).toEqual([expect.stringMatching(/`name`.*`key`/), expect.stringMatching(/`machine`.*reload/)]);
  });

  test('useOpenGroup logs one group, from mount to unmount, to the `logger` option', async () => {
    const warnings = collectWarnings();
    const tabs = new Tabs();
    const logger = new RecordingLogger();
    const host = tabs.open(0);
    const openings: Promise<List>[] = [];
    function App(): ReactNode {
      useOpenGroup(
        (options) => {
          const opening = host.create(list, signalingUrl, options);
          openings.push(opening);
          return opening;
        },
        { logger },
      );
      return null;
    }
    const render = newRenderer();
    await render(createElement(Mode, null, createElement(App)));
    await act(() => tabs.opened(Promise.all(openings)));
    await render(createElement(Mode, null, createElement(App)));
    await render(null);
    await tabs.until(() => logger.names.includes('group.closed'), 'the group to close');
    expect(logger.names.filter((name) => name.startsWith('group.'))).toEqual([
      'group.opened',
      'group.ready',
      'group.closed',
    ]);
    expect(warnings).toEqual([]);
  });

  test('useReplicated does not keep the value of the previous group', async () => {
    const shown: string[] = [];
    function Items(): ReactNode {
      const isEqual = (one: string[], other: string[]): boolean => one.length === other.length;
      shown.push(useReplicated((items: string[]) => items, { isEqual }).join());
      return null;
    }
    const render = newRenderer();
    for (const item of ['kitchen', 'garden']) {
      const group = await newGroup(item);
      shown.length = 0;
      await render(createElement(Mode, null, createElement(GroupProvider, { group } as never, createElement(Items))));
      expect(new Set(shown)).toEqual(new Set([item]));
    }
  });
});

test('useOpenGroup calls the token function of the latest render that names the same server', async () => {
  const group = await newGroup();
  let token = (): string => '';
  const open = (options: { readonly server: string; readonly token: () => string }): Promise<List> => {
    ({ token } = options);
    return Promise.resolve(group);
  };
  function App({ server, text }: { readonly server: string; readonly text: string }): ReactNode {
    useOpenGroup(open, { server, token: () => text });
    return null;
  }
  const render = newRenderer();
  await render(createElement(App, { server: 'a', text: 'old' }));
  await render(createElement(App, { server: 'a', text: 'new' }));
  expect(token()).toBe('new');
  await render(createElement(App, { server: 'b', text: 'for b' }));
  expect(token()).toBe('new');
  await render(null);
});

test('a loop of 1,000 proposals renders once, and not where the selected content is unchanged', async () => {
  const group = await newGroup();
  const renders: unknown[] = [];
  function Count(): ReactNode {
    renders.push(useReplicated((items: string[]) => items.length, { optimistic: true }));
    return null;
  }
  function Status(): ReactNode {
    useConnection(({ phase }) => ({ phase }));
    renders.push(usePresence(({ all }) => all.map(({ isSelf }) => ({ isSelf }))));
    return null;
  }
  group.presence.set(-1);
  await newRenderer()(createElement(GroupProvider, { group } as never, createElement(Count), createElement(Status)));
  await act(() => {
    for (let i = 0; i < 1000; i++) {
      void group.propose('item');
      group.presence.set(i);
    }
    return Promise.resolve();
  });
  expect(renders).toEqual([0, [{ isSelf: true }], 1000]);
});
