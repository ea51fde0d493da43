/** Mounts the documented Vue and Svelte components, or creates the groups that they join from another tab. */
import { mount, unmount } from 'svelte';
import { fromStore, writable } from 'svelte/store';
import InSvelte from 'virtual:readme/Bound.svelte';
import InVue from 'virtual:readme/Bound.vue';
import { h, render } from 'vue';
import { captureInvite, createGroup, type Group } from '../../src/index.ts';
import { machine } from './count-machine.ts';

/** Shows the group of an invite, or with null unmounts the component. */
type Show = (invite: string | null) => void;

declare global {
  var bindings: {
    readonly create: (signaling: string) => Promise<Group<{ count: number }, string, null>>;
    readonly vue: Show;
    readonly svelte: Show;
  };
}

const fixed = { rendered: { count: -1 }, name: 'Ann' };
const shown = fromStore(writable(''));
const props = {
  ...fixed,
  get id() {
    return shown.current;
  },
};
let component: object | undefined;

/** Follows an invite link as a router does, and returns the id for the route. */
function follow(invite: string): string {
  history.pushState(null, '', invite);
  return captureInvite()?.group ?? '';
}

globalThis.bindings = {
  create: (signaling) => createGroup({ machine, signaling, iceServers: [] }),
  vue: (invite) => render(invite === null ? null : h(InVue, { ...fixed, id: follow(invite) }), document.body),
  svelte(invite) {
    if (invite !== null) shown.current = follow(invite);
    component ??= mount(InSvelte, { target: document.body, props });
    if (invite === null) void unmount(component);
  },
};
