import { type AuthoredContext, defineMachine, type MachineDefinition } from 'flotilla';

export const cards: readonly string[] = ['1', '2', '3', '5', '8', '13', '?'];

export interface Round {
  readonly number: number;
  readonly story: string;
  /** In group time. Null once the cards are revealed. */
  readonly endsAt: number | null;
  /** The card of each user who has voted. */
  readonly votes: Readonly<Record<string, string>>;
}

export interface Poker {
  /** The user who starts the rounds. This has nothing to do with the group's leader. */
  readonly host: string | null;
  readonly round: Round | null;
}

export type Command =
  | { op: 'take-over'; from: string | null }
  | { op: 'start'; story: string; seconds: number }
  | { op: 'vote'; round: number; card: string }
  // The timer's command needs no round, because it cannot arrive late.
  | { op: 'reveal'; round?: number };

function play({ host, round }: Poker, command: Command, { author, time }: AuthoredContext): Poker {
  switch (command.op) {
    case 'take-over':
      // Of two users who take over at once, only the first succeeds.
      if (command.from !== host) throw new Error('Somebody else has become the host.');
      return { host: author.id, round };
    case 'start': {
      const { story, seconds } = command;
      if (!(seconds >= 5 && seconds <= 600)) throw new Error('A round takes 5 to 600 seconds.');
      return { host, round: { number: (round?.number ?? 0) + 1, story, endsAt: time + 1000 * seconds, votes: {} } };
    }
    case 'vote':
      if (round?.number !== command.round || time >= (round.endsAt ?? 0)) throw new Error('That round has ended.');
      if (!cards.includes(command.card)) throw new Error('There is no such card.');
      return { host, round: { ...round, votes: { ...round.votes, [author.id]: command.card } } };
    case 'reveal':
      if (command.round !== undefined && command.round !== round?.number) throw new Error('That round has ended.');
      return { host, round: round && { ...round, endsAt: null } };
  }
}

const initial: Poker = { host: null, round: null };

export const poker: MachineDefinition<Poker, Command, null> = defineMachine({
  name: 'planning poker',
  initial,
  may: ({ host }: Poker, { op }: Command, { id }) => op === 'vote' || op === 'take-over' || id === host,
  apply: (state: Poker, command: Command, context) => ({ state: play(state, command, context), result: null }),
  // The round ends even if its host has left.
  due: ({ round }) => (round?.endsAt ? { at: round.endsAt, command: { op: 'reveal' } } : null),
});
