import { type AuthoredContext, defineMachine, type MachineDefinition } from 'flotilla';

export interface Quiz {
  /** Counts the questions, so that a delayed buzz cannot count for the next one. */
  readonly round: number;
  readonly question: string;
  /** The deadline, in group time. Null while the buzzer is closed. */
  readonly endsAt: number | null;
  /** The users who have buzzed, in order. */
  readonly buzzes: readonly string[];
}

export type Command =
  | { op: 'ask'; question: string; seconds: number }
  | { op: 'buzz'; round: number }
  | { op: 'close' };

function play(state: Quiz, command: Command, { author, time }: AuthoredContext): Quiz {
  switch (command.op) {
    case 'ask': {
      const { question, seconds } = command;
      if (!(seconds >= 5 && seconds <= 600)) throw new Error('A question takes 5 to 600 seconds.');
      return { round: state.round + 1, question, endsAt: time + 1000 * seconds, buzzes: [] };
    }
    case 'buzz':
      if (command.round !== state.round || time >= (state.endsAt ?? 0)) throw new Error('Your buzz arrived too late.');
      return state.buzzes.includes(author.id) ? state : { ...state, buzzes: [...state.buzzes, author.id] };
    case 'close':
      return { ...state, endsAt: null };
  }
}

const initial: Quiz = { round: 0, question: '', endsAt: null, buzzes: [] };

export const quiz: MachineDefinition<Quiz, Command, null> = defineMachine({
  name: 'quiz',
  initial,
  // The host has created the group, and is therefore its owner.
  may: (_: Quiz, { op }: Command, { role }) => op === 'buzz' || role === 'owner',
  apply: (state: Quiz, command: Command, context) => ({ state: play(state, command, context), result: null }),
  due: ({ endsAt }) => (endsAt === null ? null : { at: endsAt, command: { op: 'close' } }),
});
