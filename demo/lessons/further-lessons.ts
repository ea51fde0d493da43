/** The lessons on what Flotilla adds to the paper. Most of it is in Ongaro’s dissertation. */
import type { Lesson } from './lesson.ts';

const five = { seed: 7, members: 5 } as const;
const three = { seed: 7, members: 3 } as const;
const elected = { say: 'Five members elect a leader.', until: 'Entry 1 is committed', speed: 2 } as const;

export const preVote: Lesson = {
  id: 'pre-vote',
  title: 'A follower that returns',
  about: 'Why does a member ask before it stands for election?',
  setup: five,
  source: 'Ongaro’s dissertation, section 9.6',
  steps: [
    elected,
    {
      say: 'One follower is cut off, and its timer runs out again and again. Flotilla adds pre-votes to the paper: before a new term, a member asks who would vote for it.',
      ask: {
        question: 'What happens to the follower’s term?',
        answers: ['It stays as it is', 'It grows each time', 'It begins again at 0'],
        right: 0,
        because:
          'No other member answers, so it begins no new term. Without pre-votes, as in the paper, it would be in term 3 now.',
      },
      deeds: [{ kind: 'part', side: ['follower'] }],
      until: 12_000,
      speed: 5,
    },
    {
      say: 'The cut is healed.',
      ask: {
        question: 'What does the leader do?',
        answers: ['It steps down for a new election', 'It leads on'],
        right: 1,
        because:
          'The follower is still in term 1, and follows again. Without pre-votes, as in the paper, its later term would end this leadership.',
      },
      deeds: [{ kind: 'heal-all' }],
      until: 5000,
    },
  ],
};

export const checkQuorum: Lesson = {
  id: 'check-quorum',
  title: 'A leader without followers',
  about: 'What does a leader do when no follower answers?',
  setup: five,
  source: 'Ongaro’s dissertation, section 6.2',
  steps: [
    elected,
    {
      say: 'The leader is cut off. In the paper it leads on until it hears of a later term. In Flotilla it also steps down when no majority answers.',
      ask: {
        question: 'Is there a moment with more than one leader?',
        answers: ['No', 'Yes, for a short time', 'Yes, until the cut is healed'],
        right: 1,
        because:
          'For 1.8 seconds there are two leaders, and only the new one can commit entries. Then the old leader steps down (§6.2).',
      },
      deeds: [{ kind: 'part', side: ['leader'] }],
      until: 6000,
    },
  ],
};

export const exactlyOnce: Lesson = {
  id: 'exactly-once',
  title: 'Once, not twice',
  about: 'The answer got lost. Should the client try again?',
  setup: { ...three, seed: 9 },
  source: 'Ongaro’s dissertation, section 6.3',
  steps: [
    { ...elected, say: 'Three members elect a leader.' },
    {
      say: 'A client adds 1 to a list, through a follower.',
      deeds: [{ kind: 'append', member: 'follower', key: 'list', value: '1' }],
      until: 700,
      speed: 0.25,
    },
    {
      say: 'The leader crashes before it has answered. The follower sends the command again, to the new leader.',
      ask: {
        question: 'What is in the list in the end?',
        answers: ['1', '1 and 1', 'Nothing'],
        right: 0,
        because:
          'The log has the command twice. Each command has a number, so the second time it has no effect (§6.3).',
      },
      deeds: [{ kind: 'crash', member: 'leader' }],
      until: 'receives success',
    },
    { say: 'A client reads the list.', deeds: [{ kind: 'read', member: 'follower', key: 'list' }], until: 'reads' },
  ],
};

export const transfer: Lesson = {
  id: 'transfer',
  title: 'Handing over',
  about: 'How does a leader leave without a gap?',
  setup: five,
  source: 'Ongaro’s dissertation, section 3.10',
  steps: [
    elected,
    {
      say: 'The leader hands over to a follower.',
      ask: {
        question: 'How long is there no leader?',
        answers: ['0.2 seconds', 'At least 3 seconds: an election timeout', 'There is always one'],
        right: 0,
        because:
          'The leader makes sure that the follower has the whole log, and tells it to stand for election at once: ★ (§3.10).',
      },
      deeds: [{ kind: 'transfer', member: 'follower' }],
      until: 'becomes leader in term 2',
      speed: 0.25,
    },
  ],
};

export const sleepingTabs: Lesson = {
  id: 'sleeping-tabs',
  title: 'Tabs that sleep',
  about: 'What is different when members are browser tabs?',
  setup: three,
  source: 'docs/guides/multi-tab.md',
  steps: [
    { ...elected, say: 'Three members elect a leader.' },
    {
      say: 'The leader is frozen, as browsers do it with pages in the background: it keeps its memory, and does nothing. The others elect a new leader.',
      deeds: [{ kind: 'freeze', member: 'leader' }],
      until: 'becomes leader in term 2',
      speed: 2,
    },
    {
      say: 'The old leader wakes after 4 seconds. At this moment, a client asks it for x.',
      ask: {
        question: 'May it answer at once?',
        answers: ['No: it has to ask the others first', 'Yes: it still leads'],
        right: 0,
        because:
          'It still believes that it leads term 1, because nothing told it that it slept. So it asks the others first, and learns about term 2.',
      },
      deeds: [
        { kind: 'wake', member: 'frozen' },
        { kind: 'read', member: 'old leader', key: 'x' },
      ],
      until: 'reads',
      speed: 0.5,
    },
  ],
};
