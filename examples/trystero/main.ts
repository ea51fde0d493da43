import { defineMachine, openFromUrl, type RaftError } from 'flotilla';
import { createTransport } from 'flotilla/transport';
import { joinRoom } from 'trystero';
import { config } from './config.ts';
import { addRoom } from './room-channels.ts';

const machine = defineMachine({
  name: 'guest book',
  initial: [] as readonly string[],
  apply: (notes, note: string) => ({ state: [...notes, note], result: null }),
});

const form = document.querySelector('form')!;
const status = document.querySelector('[role=status]')!;
const problem = document.querySelector('[role=alert]')!;

function fail(error: unknown): never {
  document.body.replaceChildren((error as RaftError).userMessage);
  throw error;
}

// The group opens without waiting for its members, because its public id names the room in which Trystero finds them.
const transport = createTransport();
const group = await openFromUrl({ machine, transport, immediate: true }).catch(fail);
const room = joinRoom(config, group.id, {
  onJoinError({ error }) {
    console.warn(error);
    problem.textContent = 'A connection to another device has failed. If that continues, try another network.';
  },
});
addRoom(transport, room);

function showStatus() {
  const { phase } = group.status();
  status.textContent = group.status().problem ?? 'Send the address of this page to a friend.';
  form.hidden = phase === 'joining';
}
showStatus();
group.on('status', showStatus);

group.subscribe((notes) => {
  const items = notes.map((textContent) => Object.assign(document.createElement('li'), { textContent }));
  document.querySelector('ul')!.replaceChildren(...items);
});

form.onsubmit = (event) => {
  event.preventDefault();
  problem.textContent = '';
  group
    .propose(form.querySelector('input')!.value, { timeoutMs: Infinity })
    .catch((error: unknown) => (problem.textContent = (error as RaftError).userMessage));
  form.reset();
};

// A browser that was removed, or has signed out, shows no more data.
group.on('stopped', ({ userMessage }) => document.body.replaceChildren(userMessage));
