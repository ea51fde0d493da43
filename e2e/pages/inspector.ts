/** A counter application with the inspector panel attached to its group. */
import { createGroup, defineMachine } from '../../src/index.ts';
import { inspect } from '../../toolkit/devtools/index.ts';

const machine = defineMachine({ name: 'counter', initial: 0, apply: (n: number) => ({ state: n + 1, result: n + 1 }) });
const group = await createGroup({ machine });
const button = document.createElement('button');
button.textContent = '+1';
button.onclick = () => void group.propose('+1');
document.querySelector('main')?.append(button, inspect(group));
