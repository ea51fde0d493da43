import { openFromUrl, type RaftError } from 'flotilla';
import { beats, type Command, game, hashOf, isOver, type Move, moves, type Round, type Secret } from './game.ts';

const signaling = 'ws://127.0.0.1:8787';

const showConnection = (text = '') => (document.querySelector('#connection')!.textContent = text);

function fail(error: unknown): never {
  document.body.replaceChildren((error as RaftError).userMessage);
  throw error;
}

const group = await openFromUrl({
  machine: game,
  signaling,
  waiting: ({ reason }) => showConnection(reason),
}).catch(fail);
showConnection(group.status().problem);
group.on('status', () => showConnection(group.status().problem));

const status = document.querySelector('[role=status]')!;
const again = document.querySelector<HTMLButtonElement>('#again')!;

async function send(command: Command) {
  try {
    await group.propose(command, { timeoutMs: Infinity });
  } catch (error) {
    status.textContent = (error as RaftError).userMessage;
  }
}

/** Proposes only the hash of the move. The move itself stays in this browser, where it survives a reload. */
function commit(move: Move) {
  if (group.me === null) return;
  const secret = { move, salt: crypto.randomUUID() };
  const hash = hashOf(group.me.id, secret);
  localStorage.setItem(`move ${hash}`, JSON.stringify(secret));
  void send({ op: 'commit', hash });
}

/** Reveals the move once the opponent has committed too. Every member can read a command, even a rejected one. */
function reveal(round: Round) {
  const me = round.find(({ user }) => user === group.me?.id);
  if (me === undefined || round.length < 2) return;
  const key = `move ${me.hash}`;
  const stored = localStorage.getItem(key);
  if (me.move !== null) localStorage.removeItem(key);
  else if (stored !== null) void send({ op: 'reveal', ...(JSON.parse(stored) as Secret) });
}

function describe(round: Round): string {
  const me = round.find(({ user }) => user === group.me?.id);
  const opponent = round.find((player) => player !== me);
  if (me === undefined) {
    if (round.length === 2) return 'Two others are playing.';
    return opponent === undefined ? 'Choose a move.' : 'Your opponent has chosen. Choose a move.';
  }
  if (!me.move || !opponent?.move) return 'Waiting for your opponent.';
  if (me.move === opponent.move) return 'It is a draw.';
  return `You have ${beats(me.move, opponent.move) ? 'won' : 'lost'}: ${me.move} against ${opponent.move}.`;
}

for (const move of moves) {
  const button = document.createElement('button');
  button.textContent = move;
  button.onclick = () => commit(move);
  document.querySelector('div')!.append(button);
}
again.onclick = () => send({ op: 'restart' });
document.querySelector('a')!.href = group.invite;

group.subscribe((round) => {
  status.textContent = describe(round);
  again.hidden = !isOver(round);
  reveal(round);
});

// A browser that was removed, or has signed out, shows no more data.
group.on('stopped', ({ userMessage }) => document.body.replaceChildren(userMessage));
