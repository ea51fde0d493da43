/** Tic-tac-toe between two teams. A new player joins the smaller team, and any of its players can make its move. */
import { defineMachine } from 'flotilla';

const lines = ['012', '345', '678', '036', '147', '258', '048', '246'];
const markAt = (position) => (position < 0 ? '' : 'XO'[position % 2]);

export const teamOf = ({ players }, player) => markAt(players.indexOf(player));
export const markIn = ({ moves }, cell) => markAt(moves.indexOf(cell));

const owns = (game, team, line) => line.split('').every((cell) => markIn(game, Number(cell)) === team);
export const winnerOf = (game) => ['X', 'O'].find((team) => lines.some((line) => owns(game, team, line)));

function join(game, { player }) {
  if (teamOf(game, player)) throw new Error('You are in a team already.');
  const state = { ...game, players: [...game.players, player] };
  return { state, result: teamOf(state, player) };
}

function move(game, { player, cell }) {
  if (winnerOf(game)) throw new Error('The game is over.');
  if (teamOf(game, player) !== markAt(game.moves.length)) throw new Error('It is not your turn.');
  if (markIn(game, cell)) throw new Error('That square is taken.');
  return { state: { ...game, moves: [...game.moves, cell] }, result: null };
}

export const machine = defineMachine({
  name: 'tic-tac-toe',
  initial: { players: [], moves: [] },
  apply: (game, command) => (command.op === 'join' ? join(game, command) : move(game, command)),
});
