/** The first lesson. It assumes no knowledge of Raft, and motivates it with a single server. */
import type { ScriptedAction, Lesson } from './lesson.ts';

const write = (key: string, value: string, after?: string | number): ScriptedAction => ({
  kind: 'write',
  member: 'leader',
  key,
  value,
  ...(after !== undefined && { after }),
});
/** Starts the first election early, because elections are the subject of the next lesson. */
const elect: ScriptedAction = { kind: 'time-out', member: 'S1', after: 1000 };

export const basics: Lesson = {
  id: 'basics',
  title: 'Why replicate?',
  about: 'What are a log and a state machine, and why is one server not enough?',
  setup: { seed: 19, members: 1, asInThePaper: true },
  source: 'Raft paper, section 2',
  assumes: [],
  steps: [
    {
      say:
        'The circle is a server. The laptop is a client: a program that sends commands to the server. The client ' +
        'sends x = 1, and the server appends that command to its log, a numbered list on its disk.',
      introduces: ['clients', 'logs'],
      actions: [elect, write('x', '1', 500)],
      until: 2000,
    },
    {
      say:
        'The server applies the commands in log order to its state machine, here a table of variables. The state ' +
        'is shown beside the log. The client sends y = 2, and then it sends x = 3.',
      introduces: ['states'],
      ask: {
        question: 'What is the state afterwards?',
        answers: ['x: 1, y: 2', 'x: 3, y: 2', 'x: 4, y: 2'],
        right: 1,
        because: 'The same commands in the same order always produce the same state (§2).',
      },
      actions: [write('y', '2', 500), write('x', '3', 1500)],
      until: 2500,
    },
    {
      say: 'The only server crashes.',
      ask: {
        question: 'What can the client do now?',
        answers: ['Read, but not write', 'Write, but not read', 'Only wait'],
        right: 2,
        because:
          'No server is left to respond. If the disk is broken too, the data is lost permanently. That is why one ' +
          'server is not enough (§2).',
      },
      actions: [{ kind: 'crash', member: 'S1' }],
      until: 1000,
    },
    {
      say:
        'Start again with three servers, called members. The members elect a leader, which gets a crown. The ' +
        'client sends the same commands to the leader, which copies them into the logs of its followers (the ' +
        'messages marked +1). Equal logs produce equal states.',
      introduces: ['roles'],
      setup: { seed: 19, members: 3, asInThePaper: true },
      actions: [elect, write('x', '1', 'becomes leader'), write('y', '2', 1500), write('x', '3', 1500)],
      until: 6000,
    },
    {
      say: 'The leader crashes. A little later, the client sends y = 4.',
      ask: {
        question: 'Does the service survive?',
        answers: ['Yes, with all its data', 'Yes, but x is lost', 'No, it stops'],
        right: 0,
        because:
          'The other members elect a new leader and continue. Keeping the logs equal despite failures is called ' +
          'consensus, and Raft is an algorithm for it (§2).',
      },
      actions: [{ kind: 'crash', member: 'leader' }, write('y', '4', 'becomes leader')],
      until: 7000,
      speed: 2,
    },
  ],
};
