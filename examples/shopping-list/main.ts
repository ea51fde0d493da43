import { createGroup, hasInvite, joinGroup } from 'flotilla';
import { list } from './list.ts';

const signaling = new URLSearchParams(location.search).get('signaling') ?? 'ws://127.0.0.1:8787';
const group = hasInvite(location.href)
  ? await joinGroup({ machine: list, invite: location.href })
  : await createGroup({ machine: list, signaling });
location.hash = group.invite;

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
