import { openFromUrl } from 'flotilla';
import { list } from './list.ts';

const signaling = new URLSearchParams(location.search).get('signaling') ?? 'ws://127.0.0.1:8787';
const group = await openFromUrl({ machine: list, signaling });

const items = document.querySelector('ul');
group.subscribe((state) => {
  items?.replaceChildren(...state.map((item) => Object.assign(document.createElement('li'), { textContent: item })));
});

const input = document.querySelector('input');
document.querySelector('form')?.addEventListener('submit', (event) => {
  event.preventDefault();
  if (input === null) return;
  // Without a quorum, the command stays pending until there is one.
  void group.propose(input.value, { timeoutMs: Infinity });
  input.value = '';
});

// A browser that was removed, or has signed out, shows no more data.
group.on('stopped', ({ userMessage }) => document.body.replaceChildren(userMessage));
