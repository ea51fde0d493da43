import { openRoom } from 'flotilla';
import { notesMachine } from './notes.ts';

const group = await openRoom({ machine: notesMachine, name: 'notes' });
group.subscribe((notes) => {
  const items = notes.map((note) => Object.assign(document.createElement('li'), { textContent: note }));
  document.querySelector('ul')!.replaceChildren(...items);
});

const input = document.querySelector('input')!;
document.querySelector('form')!.addEventListener('submit', (event) => {
  event.preventDefault();
  group.propose(new TextEncoder().encode(input.value)).catch(console.error);
  input.value = '';
});
document.querySelector('a')!.href = location.href;

// A browser that was removed, or has signed out, shows no more data.
group.on('stopped', ({ userMessage }) => document.body.replaceChildren(userMessage));
