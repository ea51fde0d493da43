/** Mounts the documented Svelte and plain JavaScript examples on one shared group. */
import { mount } from 'svelte';
import Counter from 'virtual:readme/Counter.svelte';
import showPlainly from 'virtual:readme/plain.js';
import { createGroup, defineMachine } from '../../src/index.ts';

const machine = defineMachine({
  name: 'examples',
  initial: 0,
  apply: (count: number, _command: unknown) => ({ state: count + 1, result: count + 1 }),
});

const signaling = new URLSearchParams(location.search).get('signaling') ?? '';
const group = await createGroup({ machine, signaling });

function section(id: string): HTMLElement {
  const found = document.getElementById(id);
  if (found === null) throw new Error(`no section ${id}`);
  return found;
}

mount(Counter, { target: section('svelte'), props: { group } });
showPlainly(group, section('plain'));
