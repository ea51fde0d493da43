import { openFromUrl, type RaftError } from 'flotilla';
import { cards, type Command, poker } from './poker.ts';

const element = (id: string) => document.getElementById(id)!;
const input = (id: string) => element(id) as HTMLInputElement;
const create = (tag: string, textContent: string) => Object.assign(document.createElement(tag), { textContent });

const group = await openFromUrl({
  machine: poker,
  signaling: 'ws://127.0.0.1:8787',
  // Closed tabs keep their votes, so that any three of five browsers can hold the next meeting.
  autopilot: { minVoters: 5 },
  waiting: ({ reason }) => (element('status').textContent = reason),
}).catch((error: unknown) => {
  element('status').textContent = (error as RaftError).userMessage;
  throw error;
});

async function send(command: Command) {
  try {
    element('error').textContent = '';
    await group.propose(command, { timeoutMs: Infinity });
  } catch (error) {
    element('error').textContent = (error as RaftError).userMessage;
  }
}

function setName(name: string) {
  localStorage.setItem('name', name);
  group.presence.set({ name });
}

input('name').value = localStorage.getItem('name') ?? '';
input('name').onchange = () => setName(input('name').value);
setName(input('name').value);

const buttons = cards.map((card) => {
  const button = create('button', card);
  button.onclick = () => send({ op: 'vote', round: group.state.round?.number ?? 0, card });
  return button;
});
element('cards').append(...buttons);
element('take-over').onclick = () => send({ op: 'take-over', from: group.state.host });
element('reveal').onclick = () => send({ op: 'reveal', round: group.state.round?.number ?? 0 });
element('start').onsubmit = (event) => {
  event.preventDefault();
  void send({ op: 'start', story: input('next-story').value, seconds: input('seconds').valueAsNumber });
  input('next-story').value = '';
};

const isOnline = (id: string | null) => group.presence.all.some(({ user }) => id !== null && user === id);

function userRow({ id, name }: { id: string; name: string }) {
  const { host, round } = group.state;
  const card = round?.votes[id] ?? '';
  const notes = [id === host && 'host', !isOnline(id) && 'away'].filter(Boolean).join(', ');
  const row = create('li', `${name || 'Guest'} `);
  row.append(create('small', notes), ' ', create('b', card && round?.endsAt ? 'voted' : card));
  return row;
}

function renderTimer() {
  const endsAt = group.state.round?.endsAt;
  element('timer').textContent = endsAt ? `${Math.max(0, Math.ceil((endsAt - group.time()) / 1000))} s` : '';
}

function render() {
  const { host, round } = group.state;
  const { stopped, problem } = group.status();
  const { me } = group;
  element('status').textContent = problem ?? 'Send the address of this page to your team.';
  element('room').hidden = stopped !== null || me === null;
  if (stopped !== null || me === null) return;
  const isOpen = Boolean(round?.endsAt);
  element('story').textContent = round?.story ?? 'No round yet';
  element('cards').hidden = !isOpen;
  element('reveal').hidden = host !== me.id || !isOpen;
  element('start').hidden = host !== me.id || isOpen;
  element('take-over').hidden = isOnline(host);
  element('users').replaceChildren(...group.users.list.map(userRow));
  for (const button of buttons) button.ariaPressed = String(button.textContent === round?.votes[me.id]);
  renderTimer();
}

group.subscribe(render);
group.presence.subscribe(render);
group.on('status', render);
setInterval(renderTimer, 250);
