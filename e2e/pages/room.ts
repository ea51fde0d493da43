/** Opens a group with the documented room example, and shows its counter. */
import enter from 'virtual:readme/room.js';
import { defineMachine } from '../../src/index.ts';

const machine = defineMachine({
  name: 'examples',
  initial: 0,
  apply: (count: number, _command: unknown) => ({ state: count + 1, result: count + 1 }),
});

const signaling = new URLSearchParams(location.search).get('signaling');
const group = await enter(machine, signaling ?? undefined);
group.subscribe((count) => document.querySelector('output')?.replaceChildren(String(count)));
document.querySelector('button')?.addEventListener('click', () => void group.propose('+1'));
