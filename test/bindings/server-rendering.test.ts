/** No binding opens a group during server rendering, wherever it is called. */
import { createPinia, defineStore } from 'pinia';
import { createElement, StrictMode } from 'react';
import { renderToString as renderReact } from 'react-dom/server';
import { render } from 'svelte/server';
import { expect, onTestFinished, test, vi } from 'vitest';
import { type App, type Component, createSSRApp, effectScope, nextTick, onServerPrefetch } from 'vue';
import { renderToString } from 'vue/server-renderer';
import * as react from '../../src/react/index.ts';
import * as svelte from '../../src/svelte/index.ts';
import * as vue from '../../src/vue/index.ts';

type Open = () => Promise<never>;

const nothing = (): null => null;
const storeOf = (open: Open) => defineStore('group', () => ({ opened: vue.useOpenGroup(open) }));

async function renderVue(component: Component, before?: (app: App) => unknown): Promise<void> {
  const app = createSSRApp(component).use(createPinia());
  await before?.(app);
  await renderToString(app);
}

const places: Readonly<Record<string, (open: Open) => unknown>> = {
  'a React component': (open) => {
    const Page = (): string => react.useOpenGroup(open).status;
    return renderReact(createElement(StrictMode, null, createElement(Page)));
  },
  'a Svelte component': (open) => render((): object => svelte.useOpenGroup(open), { context: new Map() }).head,
  'a Vue setup': (open) => renderVue({ setup: () => ({ opened: vue.useOpenGroup(open) }), render: nothing }),
  'a Vue setup, after an await': (open) =>
    renderVue({ setup: () => Promise.resolve().then(() => ({ opened: vue.useOpenGroup(open) })), render: nothing }),
  'a Vue render function': (open) => renderVue({ render: () => vue.useOpenGroup(open).value.status }),
  'a Pinia store of onServerPrefetch': (open) =>
    renderVue({ setup: () => onServerPrefetch(() => storeOf(open)()), render: nothing }),
  'a Pinia store of a router guard': (open) => renderVue({ render: nothing }, () => storeOf(open)()),
  'a Vue plugin': (open) => renderVue({ render: nothing }, (app) => app.use(() => vue.useOpenGroup(open))),
  'an effect scope of a module': (open) => {
    vi.stubEnv('NODE_ENV', 'production');
    onTestFinished(() => void vi.unstubAllEnvs());
    effectScope().run(() => vue.useOpenGroup(open));
    return renderVue({ render: nothing });
  },
};

test.each(Object.entries(places))('%s opens no group on a server', async (_, renderPage) => {
  const open = vi.fn(() => new Promise<never>(() => undefined));
  await renderPage(open);
  await nextTick();
  expect(open).not.toHaveBeenCalled();
});

test('a Pinia store opens its group in a page that has also loaded the server renderer', async () => {
  vi.stubGlobal('document', {});
  onTestFinished(() => void Reflect.deleteProperty(globalThis, 'document'));
  const open = vi.fn(() => new Promise<never>(() => undefined));
  const pinia = createPinia();
  createSSRApp({ render: nothing }).use(pinia);
  storeOf(open)(pinia);
  await nextTick();
  expect(open).toHaveBeenCalledOnce();
});
