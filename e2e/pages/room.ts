/** Opens a group with the documented room example, and displays it with the plain JavaScript example. */
import showPlainly from 'virtual:readme/plain.js';
import enter from 'virtual:readme/room.js';
import { defineMachine } from '../../src/index.ts';

const machine = defineMachine({
  name: 'examples',
  initial: 0,
  apply: (count: number, _command: unknown) => ({ state: count + 1, result: count + 1 }),
});

const signaling = new URLSearchParams(location.search).get('signaling');
showPlainly(await enter(machine, signaling ?? undefined), document.body);
