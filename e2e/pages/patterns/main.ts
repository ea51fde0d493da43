/** The page of patterns.spec.ts: one application, written in React, Vue and Svelte. */
import { mount, unmount } from 'svelte';
import { SvelteMap } from 'svelte/reactivity';
import { createApp, h, shallowRef } from 'vue';
import { createGroup } from '../../../src/index.ts';
import InSvelte from './App.svelte';
import InVue from './App.vue';
import { inReact } from './react.tsx';
import { type AppProps, type Edit, effects, type ItemGroup, machine, type Show } from './shared.ts';

declare global {
  var patterns: {
    /** Shows a room. With `other`, the list shows the group of that room instead. */
    readonly show: (room: string, other?: string) => Promise<void>;
    readonly unmount: () => void;
    readonly open: (room: string) => Promise<ItemGroup>;
    readonly edit: (room: string, ...edits: readonly Edit[]) => Promise<unknown>;
    readonly effects: readonly string[];
  };
}

function inSvelte(target: Element): Show {
  const values = new SvelteMap<string | symbol, unknown>();
  const props = new Proxy({}, { get: (_, name) => values.get(name) });
  let component: object | undefined;
  return (given) => {
    for (const [name, value] of Object.entries(given ?? {})) values.set(name, value);
    component ??= mount(InSvelte, { target, props });
    if (given === null) void unmount(component);
  };
}

function inVue(target: Element): Show {
  const props = shallowRef<AppProps | null>(null);
  createApp(() => props.value && h(InVue, { ...props.value })).mount(target);
  return (given) => void (props.value = given);
}

const frameworks = { react: inReact, vue: inVue, svelte: inSvelte };
const show = frameworks[location.search.slice(1) as keyof typeof frameworks](document.querySelector('main') as Element);

const groups = new Map<string, Promise<ItemGroup>>();
const open: AppProps['open'] = (room) => {
  const group = groups.get(room) ?? createGroup({ machine, storage: 'memory', iceServers: [] });
  groups.set(room, group);
  return group;
};

globalThis.patterns = {
  show: async (room, other) => show({ room, open, other: other === undefined ? null : await open(other) }),
  unmount: () => show(null),
  open,
  async edit(room, ...edits) {
    const group = await open(room);
    return Promise.all(edits.map((edit) => group.propose(edit)));
  },
  effects,
};
