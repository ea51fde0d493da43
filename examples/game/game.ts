import { defineMachine, type MachineDefinition, type PersonId } from 'flotilla';

interface Game {
  /** The two players. The first two people to move take these slots. */
  readonly players: readonly PersonId[];
  /** The squares played so far, in order. The two players alternate. */
  readonly moves: readonly number[];
}

const lines = [
  [0, 1, 2],
  [3, 4, 5],
  [6, 7, 8],
  [0, 3, 6],
  [1, 4, 7],
  [2, 5, 8],
  [0, 4, 8],
  [2, 4, 6],
];

/** Returns whether the player who moved last has won. */
export function isWon({ moves }: Game): boolean {
  const own = moves.filter((_, i) => (moves.length - i) % 2 === 1);
  return lines.some((line) => line.every((field) => own.includes(field)));
}

export const isOver = (game: Game): boolean => isWon(game) || game.moves.length === 9;

export const game: MachineDefinition<Game, number | 'new game', null> = defineMachine({
  name: 'noughts and crosses',
  initial: { players: [], moves: [] },
  // Anyone with an invite can propose a move. `author` is verified, so a player cannot move for the opponent.
  may: 'editor',
  apply(now: Game, command: number | 'new game', { author }) {
    const { players, moves } = now;
    if (command === 'new game') {
      if (!isOver(now)) throw new Error('This game has not ended yet.');
      return { state: { players: players.toReversed(), moves: [] }, result: null };
    }
    const seated = players.length < 2 && !players.includes(author.id) ? [...players, author.id] : players;
    if (isOver(now)) throw new Error('This game is over.');
    if (seated[moves.length % 2] !== author.id) throw new Error('It is not your turn.');
    if (![0, 1, 2, 3, 4, 5, 6, 7, 8].includes(command) || moves.includes(command))
      throw new Error('This field is taken.');
    return { state: { players: seated, moves: [...moves, command] }, result: null };
  },
});
