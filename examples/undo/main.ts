import { openFromUrl, type RaftError } from 'flotilla';
import { type Change, plan } from './plan.ts';

const signaling = 'ws://127.0.0.1:8787';
const days = ['Friday', 'Saturday', 'Sunday'];

const showConnection = (text: string | null) => (document.querySelector('#connection')!.textContent = text);

function fail(error: unknown): never {
  document.body.replaceChildren((error as RaftError).userMessage);
  throw error;
}

const group = await openFromUrl({
  machine: plan,
  signaling,
  waiting: ({ reason }) => showConnection(reason),
}).catch(fail);
showConnection(group.status().noLeader);
group.on('status', ({ noLeader }) => showConnection(noLeader));

/** The undo and redo stacks of this tab. */
const undo: Change[] = [];
const redo: Change[] = [];

async function send(change: Change | undefined, back: Change[]) {
  const status = document.querySelector('[role=status]')!;
  if (change === undefined) return;
  try {
    status.textContent = '';
    back.push(await group.propose(change));
  } catch (error) {
    status.textContent = (error as RaftError).userMessage;
  }
}

const inputs = days.map((day) => {
  const label = document.createElement('label');
  const name = document.createElement('span');
  const input = document.createElement('input');
  name.textContent = day;
  input.onchange = () => {
    redo.length = 0;
    void send({ day, text: input.value }, undo);
  };
  label.append(name, input);
  return label;
});
document.querySelector('form')!.append(...inputs);
document.querySelector<HTMLButtonElement>('#undo')!.onclick = () => send(undo.pop(), redo);
document.querySelector<HTMLButtonElement>('#redo')!.onclick = () => send(redo.pop(), undo);
document.querySelector('a')!.href = group.invite;

group.subscribe((state) => {
  inputs.forEach((label, i) => (label.querySelector('input')!.value = state[days[i]!]?.text ?? ''));
});

// A browser that was removed, or has signed out, shows no more data.
group.on('stopped', ({ userMessage }) => document.body.replaceChildren(userMessage));
