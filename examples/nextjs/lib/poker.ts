/** The state machine of a board. Browsers, server rendering and the SQL mirror all run it. */
import { defineMachine, developmentMode } from 'flotilla';

export const cards = ['1', '2', '3', '5', '8', '13', '21', '?'];

export interface Round {
  readonly story: string;
  /** Each user's card, by user id. */
  readonly votes: Readonly<Record<string, string>>;
  readonly isRevealed: boolean;
}

export type Command =
  | { readonly op: 'start'; readonly story: string }
  // `story` is the one that the user saw, so that a command that was made offline cannot count for a later one.
  | { readonly op: 'vote'; readonly card: string; readonly story?: string }
  | { readonly op: 'reveal'; readonly story?: string };

const initial: Round = { story: '', votes: {}, isRevealed: false };

export const poker = developmentMode(
  defineMachine({
    name: 'planning-poker',
    initial,
    // A facilitator reveals only after voting, so as not to follow the others. A `reader` can propose nothing.
    may: (round: Round, { op }: Command, { id, role }) =>
      op === 'vote' || (role === 'facilitator' && (op === 'start' || id in round.votes)),
    apply(round: Round, command: Command, { author }) {
      if (command.op !== 'start' && (command.story ?? round.story) !== round.story) {
        throw new Error('That round has ended.');
      }
      switch (command.op) {
        case 'start':
          return { state: { ...initial, story: String(command.story).slice(0, 200) }, result: null };
        case 'vote':
          if (!cards.includes(command.card)) throw new Error('There is no such card.');
          if (round.isRevealed) throw new Error('The cards are already revealed.');
          return { state: { ...round, votes: { ...round.votes, [author.id]: command.card } }, result: null };
        case 'reveal':
          return { state: { ...round, isRevealed: true }, result: null };
      }
    },
  }),
);
