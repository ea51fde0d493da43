/** Mounts the documented Svelte example, beside a button that changes its group. */
import { mount } from 'svelte';
import Counter from 'virtual:readme/Counter.svelte';
import { createGroup, defineMachine } from '../../src/index.ts';

const machine = defineMachine({
  name: 'examples',
  initial: 0,
  apply: (count: number, _command: unknown) => ({ state: count + 1, result: count + 1 }),
});

const signaling = new URLSearchParams(location.search).get('signaling') ?? '';
const group = await createGroup({ machine, signaling });

mount(Counter, { target: document.body, props: { group } });
document.querySelector('button')?.addEventListener('click', () => void group.propose('+1'));
