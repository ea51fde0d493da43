/** The same component with `useSyncStatus` in each framework. The test decides how each opening ends. */
import { createElement, type ReactElement, StrictMode } from 'react';
import { createRoot } from 'react-dom/client';
import { mount, unmount } from 'svelte';
import { createApp, h } from 'vue';
import { createGroup, defineMachine, type Group, RaftError } from '../../src/index.ts';
import * as react from '../../src/react/index.ts';
import type { SyncStatusResult } from '../../src/sync/types.ts';
import * as vue from '../../src/vue/index.ts';
import InSvelte from './sync-bindings.svelte';

type Seats = Group<number, string, null>;

declare global {
  var syncBindings: Record<'react' | 'vue' | 'svelte', (target: Element) => () => void> & {
    readonly succeed: (signaling: string) => Promise<Seats>;
    readonly fail: () => void;
    readonly outcomes: string[];
  };
}

const machine = defineMachine({
  name: 'seats',
  initial: 1,
  apply(free: number, _guest: string) {
    if (free === 0) throw new Error('No seat is left.');
    return { state: free - 1, result: null };
  },
});

let settle: (group: Promise<Seats>) => void;
const open = (): Promise<Seats> => new Promise((resolve) => void (settle = resolve));

let firstSubmit: SyncStatusResult<string>['submit'] | undefined;

/** Always calls the first `submit`, which must follow the component's group. */
function send(submit: SyncStatusResult<string>['submit']): void {
  firstSubmit ??= submit;
  syncBindings.outcomes.push(firstSubmit('Ann').error?.code ?? 'accepted');
}

function InReact(): ReactElement {
  const { state, submit, show } = react.useSyncStatus(react.useOpenGroup(open), {
    noun: 'list',
    describe: (guest) => guest,
  });
  const button = createElement('button', { id: 'send', onClick: () => send(submit) }, state);
  return createElement('div', null, createElement('div', { ref: show }), button);
}

function setup(): () => unknown {
  const sync = vue.useSyncStatus(vue.useOpenGroup(open), { noun: 'list', describe: (guest) => guest });
  return () => [
    h('div', { ref: sync.value.show }),
    h('button', { id: 'send', onClick: () => send(sync.value.submit) }, sync.value.state),
  ];
}

globalThis.syncBindings = {
  react(target) {
    const root = createRoot(target);
    root.render(createElement(StrictMode, null, createElement(InReact)));
    return () => root.unmount();
  },
  vue(target) {
    const app = createApp({ setup });
    app.mount(target);
    return () => app.unmount();
  },
  svelte(target) {
    const component = mount(InSvelte, { target, props: { open, send } });
    return () => void unmount(component);
  },
  succeed(signaling) {
    const group = createGroup({ machine, signaling, iceServers: [], outbox: true });
    settle(group);
    return group;
  },
  fail: () => settle(Promise.reject(new RaftError('STORAGE_IN_USE', 'the store is locked'))),
  outcomes: [],
};
