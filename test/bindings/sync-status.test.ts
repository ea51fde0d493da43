/** `useSyncStatus` without a DOM. Its view is tested in e2e/sync-bindings.spec.ts. */
import { createElement } from 'react';
import { renderToString as renderReact } from 'react-dom/server';
import { render } from 'svelte/server';
import { expect, onTestFinished, test } from 'vitest';
import { createSSRApp, effectScope, h, shallowRef } from 'vue';
import { renderToString } from 'vue/server-renderer';
import { trackSync } from '../../src/index.ts';
import * as react from '../../src/react/index.ts';
import * as svelte from '../../src/svelte/index.ts';
import * as vue from '../../src/vue/index.ts';
import { list, type List, signalingUrl, Tabs } from '../host/tabs.ts';

const open = (): Promise<List> => new Promise(() => undefined);

test('every binding renders as blocked on a server', async () => {
  const Page = (): string => react.useSyncStatus(react.useOpenGroup(open)).state;
  expect(renderReact(createElement(Page))).toBe('blocked');

  const setup = () => {
    const sync = vue.useSyncStatus(vue.useOpenGroup(open));
    return () => h('p', { ref: sync.value.show }, sync.value.state);
  };
  expect(await renderToString(createSSRApp({ setup }))).toBe('<p>blocked</p>');

  let state = '';
  const component = (): object => ({ state } = svelte.useSyncStatus(svelte.useOpenGroup(open)).current);
  expect(render(component, { context: new Map() }).head).toBe('');
  expect(state).toBe('blocked');
});

test('the status and `submit` leave a group as soon as the source does', async () => {
  const tabs = new Tabs();
  const group = await tabs.opened(tabs.open(0).create(list, signalingUrl, {}));
  const source = shallowRef<List | null>(group);
  const scope = effectScope();
  onTestFinished(() => scope.stop());
  const sync =
    scope.run(() => vue.useSyncStatus(source, { texts: { opening: () => 'Lädt…' } })) ?? expect.unreachable();
  const { submit } = sync.value;
  submit('first');
  await tabs.until(() => group.state.length === 1 && sync.value.state === 'saved', 'the change to be saved');
  source.value = null;
  expect(sync.value).toMatchObject({ state: 'blocked', notices: [{ text: 'Lädt…' }] });
  expect(submit('second').error?.code).toBe('CLOSED');
  expect(group.pending).toEqual([]);
});

test('`undo` and `redo` follow the source, and do nothing without a group', async () => {
  const tabs = new Tabs();
  const group = await tabs.opened(tabs.open(0).create(list, signalingUrl, {}));
  const source = shallowRef<List | null>(group);
  const scope = effectScope();
  onTestFinished(() => scope.stop());
  const sync = scope.run(() => vue.useSyncStatus(source, { invert: (item) => `no ${item}` })) ?? expect.unreachable();
  const { submit, undo, redo } = sync.value;
  submit('milk');
  await tabs.until(() => sync.value.canUndo && sync.value.state === 'saved', 'the change to be saved');
  undo();
  await tabs.until(() => sync.value.canRedo && sync.value.state === 'saved', 'the undo to be saved');
  source.value = null;
  redo();
  expect(sync.value).toMatchObject({ canUndo: false, canRedo: false });
  expect(group.optimistic).toEqual(['milk', 'no milk']);
});

test('N9 a page that is refused while it opens looks for an update, until the refusal ends', async () => {
  const waiting = { present: 1, signaling: 'connected', reason: 'waiting' } as const;
  const opening = (reason: 'page-outdated' | 'peer-outdated') =>
    ({ status: 'opening', waiting, cause: { kind: 'version-mismatch', reason } }) as const;
  const source = shallowRef(opening('page-outdated'));
  const checkForUpdate = (): Promise<string> => Promise.resolve('next');
  const scope = effectScope();
  onTestFinished(() => scope.stop());
  const sync = scope.run(() => vue.useSyncStatus(source, { checkForUpdate })) ?? expect.unreachable();
  await expect
    .poll(() => sync.value.notices)
    .toMatchObject([
      { text: 'A newer version is available. Reload the page to get it.', actions: [{ label: 'Reload' }] },
    ]);
  source.value = opening('peer-outdated');
  expect(sync.value.notices).toMatchObject([{ text: 'waiting', actions: [] }]);
});

test("React uses the provider's group, keeps its tracker's options, and refuses a missing provider", async () => {
  const tabs = new Tabs();
  const group = await tabs.opened(tabs.open(0).create(list, signalingUrl, {}));
  trackSync(group, { noun: 'menu' });
  const Label = () => react.useSyncStatus().labels.size;
  const { GroupProvider } = react.hooksFor(list);
  expect(renderReact(createElement(GroupProvider, { group }, createElement(Label)))).toBe('Size of the menu');
  expect(() => renderReact(createElement(Label))).toThrow('no <GroupProvider> found');
});

test.each([
  ['a promise', open(), {}, 'group must be an open group'],
  ['an invalid option, before the group opens', null, { describe: 'name' }, 'describe'],
])('refuses %s', (_, source, options, message) => {
  const Page = (): string => react.useSyncStatus(source as never, options as never).state;
  expect(() => renderReact(createElement(Page))).toThrow(message);
});
