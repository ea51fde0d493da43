/** A counter application with the inspector panel attached to its group. */
import { createGroup, defineMachine, Table } from '../../src/index.ts';
import { inspect } from '../../toolkit/devtools/index.ts';

const machine = defineMachine({
  name: 'counter',
  initial: { count: 0, notes: new Table(Array.from({ length: 20_000 }, (_, i) => [i, { text: `Note ${i}` }])) },
  apply({ count, notes }, text: string) {
    if (text === '') throw new Error('A note needs <b>text</b>.');
    return { state: { count: count + 1, notes: notes.set(count, { text }) }, result: count + 1 };
  },
});
const group = await createGroup({ machine });
group.presence.set({ name: '<i>Ann</i>' });
const button = document.createElement('button');
button.textContent = '+1';
button.onclick = () => void group.propose('+1');
document.querySelector('main')?.append(button, inspect(group));
Object.assign(globalThis, { propose: (text: string) => group.propose(text).catch(() => null) });
