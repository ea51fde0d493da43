/** Test machines with access control, in which every command is checked against `may`. */
import type { PersonId } from '../src/index.ts';
import type { MachineDefinition } from '../src/machine/machine.ts';
import { defineMachine } from '../src/machine/define/reducer.ts';

/** The state of a tic-tac-toe game. The first two users who move become the players. */
export interface Game {
  readonly players: readonly PersonId[];
  /** The player who occupies each cell, by cell number. */
  readonly cells: Readonly<Record<number, PersonId>>;
  readonly moves: number;
}

export const game: MachineDefinition<Game, number, null> = defineMachine({
  name: 'e2e game',
  initial: { players: [], cells: {}, moves: 0 },
  may: ({ players, cells, moves }: Game, cell: number, { id }) => {
    const isOnTurn = players.length < 2 ? !players.includes(id) : players[moves % 2] === id;
    return isOnTurn && cell >= 0 && cell < 9 && cells[cell] === undefined;
  },
  apply: ({ players, cells, moves }, cell: number, { author: { id } }) => ({
    state: { players: [...new Set([...players, id])], cells: { ...cells, [cell]: id }, moves: moves + 1 },
    result: null,
  }),
});

export interface Line {
  readonly by: PersonId;
  readonly text: string;
}

/** A machine that appends each line of text together with its author. Writing requires the editor role. */
export const page: MachineDefinition<readonly Line[], string, number> = defineMachine({
  name: 'e2e page',
  initial: [] as readonly Line[],
  may: 'editor',
  apply: (lines: readonly Line[], text: string, { author: { id } }) => ({
    state: [...lines, { by: id, text }],
    result: lines.length,
  }),
});
