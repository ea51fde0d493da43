/** The lessons on what Flotilla adds to the paper. Most of it is in Ongaro’s dissertation. */
import { basicNotation, type Lesson } from './lesson.ts';

const five = { seed: 7, members: 5 } as const;
const three = { seed: 7, members: 3 } as const;
const elected = { say: 'Five members elect a leader.', until: 'Entry 1 is committed', speed: 2 } as const;

export const preVote: Lesson = {
  id: 'pre-vote',
  title: 'Pre-Vote',
  about: 'How does Pre-Vote keep a returning follower from disrupting the cluster?',
  setup: five,
  source: 'Ongaro’s dissertation, section 9.6',
  assumes: [...basicNotation, 'no-ops', 'timers', 'space-time'],
  steps: [
    { ...elected, say: 'Five members elect a leader. In Flotilla, a new leader always appends a no-op (·).' },
    {
      say:
        'One follower is isolated, and its election timer expires repeatedly. Flotilla adds Pre-Vote to the ' +
        'paper: before a member increments its term, it checks that a majority would vote for it (the messages ' +
        'marked “?”). While it asks, it is a pre-candidate: it has not voted for itself yet.',
      ask: {
        question: 'What happens to the follower’s term?',
        answers: ['It stays the same', 'It increases each time', 'It resets to 0'],
        right: 0,
        because:
          'No other member responds, so the follower does not start a new term. Without Pre-Vote, as in the ' +
          'paper, it would be in term 3 by now.',
      },
      actions: [{ kind: 'part', side: ['follower'] }],
      until: 12_000,
      speed: 5,
    },
    {
      say: 'The partition heals.',
      ask: {
        question: 'What does the leader do?',
        answers: ['It steps down for a new election', 'It remains leader'],
        right: 1,
        because:
          'The follower is still in term 1 and rejoins without an election. Without Pre-Vote, its higher term ' +
          'would force the leader to step down.',
      },
      actions: [{ kind: 'heal-all' }],
      until: 5000,
    },
  ],
};

export const checkQuorum: Lesson = {
  id: 'check-quorum',
  title: 'CheckQuorum',
  about: 'What does a leader do when no follower responds?',
  setup: five,
  source: 'Ongaro’s dissertation, section 6.2',
  assumes: [...basicNotation, 'no-ops', 'timers', 'space-time'],
  steps: [
    elected,
    {
      say:
        'The leader is isolated. In the paper, it remains leader until it sees a higher term. With CheckQuorum, ' +
        'which Flotilla uses, it also steps down when a majority stops responding.',
      ask: {
        question: 'Is there ever more than one leader?',
        answers: ['No', 'Yes, for a short time', 'Yes, until the partition heals'],
        right: 1,
        because:
          'For 1.8 seconds there were two leaders, and only the new one could commit entries. Then the old leader ' +
          'stepped down (§6.2).',
      },
      actions: [{ kind: 'part', side: ['leader'] }],
      until: 6000,
    },
  ],
};

export const exactlyOnce: Lesson = {
  id: 'exactly-once',
  title: 'Exactly-once commands',
  about: 'The response was lost. Is it safe for the client to retry?',
  setup: { ...three, seed: 9 },
  source: 'Ongaro’s dissertation, section 6.3',
  assumes: [...basicNotation, 'no-ops', 'states', 'clients'],
  steps: [
    { ...elected, say: 'Three members elect a leader.' },
    {
      say: 'A client appends 1 to a list, through a follower.',
      actions: [{ kind: 'append', member: 'follower', key: 'list', value: '1' }],
      until: 700,
      speed: 0.25,
    },
    {
      say: 'The leader crashes before it responds. The follower retries the command with the new leader.',
      ask: {
        question: 'What does the list contain at the end?',
        answers: ['1', '1 and 1', 'Nothing'],
        right: 0,
        because:
          'The log contains the command twice. Each command has a sequence number, so the duplicate is detected ' +
          'and has no effect (§6.3).',
      },
      actions: [{ kind: 'crash', member: 'leader' }],
      until: 'receives success',
    },
    { say: 'A client reads the list.', actions: [{ kind: 'read', member: 'follower', key: 'list' }], until: 'reads' },
  ],
};

export const transfer: Lesson = {
  id: 'transfer',
  title: 'Leadership transfer',
  about: 'How can a leader step down without a long outage?',
  setup: five,
  source: 'Ongaro’s dissertation, section 3.10',
  assumes: [...basicNotation, 'no-ops', 'timers', 'space-time'],
  steps: [
    elected,
    {
      say: 'The leader transfers leadership to a follower.',
      ask: {
        question: 'How long is there no leader?',
        answers: ['0.2 seconds', 'At least 3 seconds: an election timeout', 'There is always a leader'],
        right: 0,
        because:
          'The leader brings the follower’s log up to date, then sends TimeoutNow (★), which starts an election ' +
          'immediately (§3.10).',
      },
      actions: [{ kind: 'transfer', member: 'follower' }],
      until: 'becomes leader in term 2',
      speed: 0.25,
    },
  ],
};

export const sleepingTabs: Lesson = {
  id: 'sleeping-tabs',
  title: 'Frozen tabs',
  about: 'What is different when members are browser tabs?',
  setup: three,
  source: 'docs/guides/multi-tab.md',
  assumes: [...basicNotation, 'no-ops', 'timers', 'clients'],
  steps: [
    { ...elected, say: 'Three members elect a leader.' },
    {
      say:
        'The leader is frozen, as a browser freezes a background tab: it keeps its memory but does not run. The ' +
        'other members elect a new leader.',
      actions: [{ kind: 'freeze', member: 'leader' }],
      until: 'becomes leader in term 2',
      speed: 2,
    },
    {
      say: 'The old leader resumes after 4 seconds. At that moment, a client asks it to read x.',
      ask: {
        question: 'Can it respond immediately?',
        answers: ['No: it must confirm its leadership first', 'Yes: it is still the leader'],
        right: 0,
        because:
          'It could not detect that it was frozen, so it still considered itself the leader of term 1. When it ' +
          'tried to confirm this with a majority, it learned of term 2.',
      },
      actions: [
        { kind: 'wake', member: 'frozen' },
        { kind: 'read', member: 'old leader', key: 'x' },
      ],
      until: 'reads',
      speed: 0.5,
    },
  ],
};
