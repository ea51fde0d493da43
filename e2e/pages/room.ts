/** Opens a group with the documented room example, and shows its counter. */
import enter from 'virtual:readme/room.js';
import { defineMachine } from '../../src/index.ts';

const machine = defineMachine({
  name: 'examples',
  initial: 0,
  apply: (count: number, _command: unknown) => ({ state: count + 1, result: count + 1 }),
});

const query = new URLSearchParams(location.search);
const group = await enter(machine, query.get('signaling') ?? undefined, location.hash === '#host');
group.subscribe((count) => document.querySelector('output')?.replaceChildren(String(count)));
document.querySelector('button')?.addEventListener('click', () => void group.propose('+1'));
