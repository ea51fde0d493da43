import { createGroup, hasInvite, joinGroup, type RaftError } from 'flotilla';
import { game, isOver, isWon } from './game.ts';

const signaling = 'ws://127.0.0.1:8787';

const group = hasInvite(location.href)
  ? await joinGroup({ machine: game, invite: location.href })
  : await createGroup({ machine: game, signaling });

const status = document.querySelector('[role=status]')!;
const again = document.querySelector<HTMLButtonElement>('#again')!;
const fields = Array.from({ length: 9 }, () => document.createElement('button'));

async function send(command: number | 'new game') {
  try {
    await group.propose(command);
  } catch (error) {
    status.textContent = (error as RaftError).forPeople;
  }
}

fields.forEach((field, i) => (field.onclick = () => send(i)));
document.querySelector('div')!.append(...fields);
again.onclick = () => send('new game');
location.hash = document.querySelector('a')!.href = group.invite;

group.subscribe((now) => {
  fields.forEach((field, i) => {
    const move = now.moves.indexOf(i);
    field.textContent = move < 0 ? '' : move % 2 === 0 ? '×' : '○';
    field.ariaLabel = `Field ${i + 1}${field.textContent}`;
  });
  again.hidden = !isOver(now);
  const mine = now.players.findIndex((id) => id === group.me?.id);
  const isMyTurn = mine < 0 ? now.players.length < 2 : now.moves.length % 2 === mine;
  if (isWon(now)) status.textContent = mine < 0 ? 'It is over.' : isMyTurn ? 'You have lost.' : 'You have won!';
  else if (isOver(now)) status.textContent = 'It is a draw.';
  else status.textContent = isMyTurn ? 'Your turn.' : 'Waiting for your opponent.';
});
