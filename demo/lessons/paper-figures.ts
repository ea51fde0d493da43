/** The figures of the Raft paper (extended version) that show a run, with their own servers, logs and terms. */
import { basicNotation, type Lesson, type ScriptedAction } from './lesson.ts';

/** Only those who are told to stand for election do so. */
const quietSetup = { seed: 8, asInThePaper: true, sendsSingly: true, electionTicks: 200 } as const;

const stands = (member: string, after?: string | number): ScriptedAction => ({
  kind: 'time-out',
  member,
  ...(after !== undefined && { after }),
});
const writes = (member: string, value: string, after?: string): ScriptedAction => ({
  kind: 'write',
  member,
  key: 'x',
  value,
  ...(after !== undefined && { after }),
});
const crashes = (member: string): ScriptedAction => ({ kind: 'crash', member });
const starts = (member: string): ScriptedAction => ({ kind: 'start', member });
const apart = (...side: readonly string[]): ScriptedAction => ({ kind: 'part', side });
const heals: ScriptedAction = { kind: 'heal-all' };

export const figure2: Lesson = {
  id: 'figure-2',
  title: 'Figure 2',
  about: 'The whole algorithm, shown live for one member',
  setup: { ...quietSetup, members: 3 },
  source: 'Raft paper, section 5',
  assumes: [...basicNotation, 'clients', 'states', 'commit-index', 'progress'],
  steps: [
    {
      say:
        'This is figure 2 for one member: its state, and the rules that apply in its current role. Click another ' +
        'member to switch to it. S1 starts an election.',
      actions: [stands('S1', 1000)],
      until: 'S1 becomes leader in term 1',
      speed: 0.5,
    },
    {
      say: 'A client sends x = 1 to S1.',
      actions: [writes('S1', '1')],
      until: 'receives success',
      speed: 0.25,
    },
    {
      say: 'S3 crashes and restarts.',
      ask: {
        question: 'Which state does S3 recover?',
        answers: ['Its term, its vote and its log', 'Its log and commitIndex', 'Nothing'],
        right: 0,
        because:
          'currentTerm, votedFor and the log are persistent. commitIndex and lastApplied are volatile and restart ' +
          'at 0 (figure 2).',
      },
      actions: [
        { ...crashes('S3'), after: 600 },
        { ...starts('S3'), after: 500 },
      ],
      until: 'S3 is back',
    },
  ],
};

export const figure6: Lesson = {
  id: 'figure-6',
  title: 'Figure 6',
  about: 'What does a log contain, and which entries are committed?',
  setup: {
    ...quietSetup,
    members: 5,
    logs: Array.from({ length: 5 }, (_, i) => (i === 3 ? '1x=3 1y=1 |' : '1x=3 1y=1 1y=9 2x=2 |')),
  },
  source: 'Raft paper, section 5.3',
  assumes: [...basicNotation, 'clients', 'commit-index'],
  steps: [
    {
      say:
        'Each entry holds a command and the term in which a leader received it (figure 6). S4 loses its links. S1' +
        ' becomes leader in term 3, and a client sends x = 0.',
      actions: [{ ...apart('S4'), after: 1000 }, stands('S1'), writes('S1', '0', 'S1 becomes leader in term 3')],
      until: 'receives success',
    },
    {
      say:
        'S2 loses its links too. The client sends y = 7 and then sends x = 5. Then S5 loses its links, and the ' +
        'client sends x = 4.',
      ask: {
        question: 'Up to which entry will the log be committed?',
        answers: ['Entry 5', 'Entry 8', 'Entry 7'],
        right: 2,
        because:
          'S1, S3 and S5 have entry 7: three of five. Only S1 and S3 have entry 8. These are the logs of the paper ' +
          '(figure 6).',
      },
      actions: [
        apart('S2'),
        { kind: 'write', member: 'S1', key: 'y', value: '7' },
        writes('S1', '5'),
        { ...apart('S5'), after: 1500 },
        writes('S1', '4'),
      ],
      until: 2500,
    },
    {
      say: 'All links heal. S1 replicates the missing entries and commits entry 8.',
      actions: [heals],
      until: 4000,
    },
  ],
};

export const figure7: Lesson = {
  id: 'figure-7',
  title: 'Figure 7',
  about: 'How does a new leader bring the followers’ logs in line with its own?',
  setup: {
    ...quietSetup,
    members: 7,
    logs: [
      '1 1 1 | 4 4 5 5 6 6 6',
      '1 1 1 | 4 4 5 5 6 6',
      '1 1 1 | 4',
      '1 1 1 | 4 4 5 5 6 6 6 6',
      '1 1 1 | 4 4 5 5 6 6 6 7 7',
      '1 1 1 | 4 4 4 4',
      '1 1 1 | 2 2 2 3 3 3 3 3',
    ],
  },
  source: 'Raft paper, section 5.3',
  assumes: [...basicNotation, 'clients', 'conflicts', 'progress'],
  controls: ['pause'],
  practice: { kind: 'broken-rule', mutant: 'append-without-match' },
  logLabels: { S2: '(a)', S3: '(b)', S4: '(c)', S5: '(d)', S6: '(e)', S7: '(f)' },
  steps: [
    {
      say:
        'S1 is the member at the top of the figure and is about to become leader in term 8. S2 to S7 have the ' +
        'logs (a) to (f). Each entry is a no-op (·), without a command (figure 7).',
      introduces: ['no-ops'],
      ask: {
        question: 'Which of these six logs can occur in Raft?',
        answers: ['All six', 'Only (a) and (b), which are missing entries', 'All but (f)'],
        right: 0,
        because:
          'A follower can have missing entries, extra entries, or both (figure 7). S7 is (f): it was leader in ' +
          'terms 2 and 3, and crashed each time before it committed anything.',
      },
      until: 1000,
    },
    {
      say:
        'S1 starts an election. It needs four of seven votes. A member refuses a candidate if its own log ends ' +
        'in a higher term, or ends in the same term and is longer (§5.4.1). The next lesson shows why.',
      ask: {
        question: 'Which members deny their vote to S1?',
        answers: ['S7, which has the most entries from old terms', 'S4 and S5', 'None'],
        right: 1,
        because:
          'The logs of S4 and S5 are more up to date (§5.4.1). S5 ends with term 7, and S4 has one more entry ' +
          'from term 6. S1 still becomes leader in term 8.',
      },
      actions: [stands('S1')],
      until: 'S1 becomes leader in term 8',
    },
    {
      say:
        'For each follower, S1 decreases nextIndex (△) until the two logs match, then sends the entries after ' +
        'that point (§5.3). A follower answers ✗ while the consistency check fails. Pause and click a message ' +
        'to see what it compares: prevLogIndex and prevLogTerm.',
      ask: {
        question: 'Which members will keep entries that the leader does not have?',
        answers: ['S6 and S7', 'None', 'S4 and S5'],
        right: 2,
        because:
          'S4 and S5 have entry 11, which comes after the leader’s last entry. A follower deletes entries only when' +
          ' they conflict with entries from the leader (figure 2).',
      },
      until: 5000,
    },
    {
      say:
        'A client sends x = 8. S1 replicates it as entry 11, which makes all seven logs identical. Thanks to Log ' +
        'Matching, a single matching entry proves that all entries before it match too (§5.3).',
      actions: [writes('S1', '8')],
      until: 2000,
    },
  ],
};

const setup8 = { ...quietSetup, members: 5, logs: Array.from({ length: 5 }, () => '1x=1 |') };

const a = [stands('S1', 1000), { ...apart('S1', 'S2'), after: 'S1 becomes leader in term 2' }, writes('S1', '2')];
const b = [
  crashes('S1'),
  heals,
  stands('S5'),
  { ...apart('S5'), after: 'S5 becomes leader in term 3' },
  writes('S5', '3'),
];
/** S3 and S4 have voted in term 3, so S1 needs a second attempt. */
const c = [
  crashes('S5'),
  heals,
  starts('S1'),
  stands('S1', 600),
  stands('S1', 600),
  { ...apart('S1', 'S2', 'S3'), after: 'S1 becomes leader in term 4' },
  { ...apart('S1'), after: 1500 },
  writes('S1', '4'),
];
/** The same with term 4 and S5. */
const d = [crashes('S1'), heals, starts('S5'), stands('S5', 600), stands('S5', 600)];

export const figure8: Lesson = {
  id: 'figure-8',
  title: 'Figure 8',
  about: 'An entry is stored on a majority. Why is it not committed?',
  setup: setup8,
  source: 'Raft paper, section 5.4.2',
  assumes: [...basicNotation, 'clients', 'conflicts'],
  practice: { kind: 'task', id: 'build-figure-8' },
  steps: [
    {
      say:
        '(a) S1 becomes leader in term 2. A client sends x = 2 to S1. Because of a partition, only S2 receives ' +
        'entry 2.',
      actions: a,
      until: 3000,
    },
    {
      say:
        '(b) S1 crashes. S5 becomes leader in term 3 with votes from S3 and S4. A client sends x = 3 to S5, and ' +
        'no other member receives it.',
      ask: {
        question: 'Why will S2 deny its vote to S5?',
        answers: ['It still follows S1', 'It has voted for S3', 'Its log is more up to date'],
        right: 2,
        because: 'S2 has an entry from term 2. The last entry of S5 was from term 1 (§5.4.1).',
      },
      actions: b,
      until: 2000,
    },
    {
      say:
        '(c) S5 crashes and S1 restarts. S1 becomes leader in term 4 and replicates entry 2 to S3. Then S1 loses ' +
        'its links, and a client sends x = 4 to S1.',
      ask: {
        question: 'Will entry 2 be committed once S3 has it too?',
        answers: ['Not yet', 'Yes, a majority is enough'],
        right: 0,
        because:
          'Three of five members now have entry 2. But entry 2 is from term 2, and S1 is leader in term 4. A leader' +
          ' counts replicas only for entries from its current term (§5.4.2). S1 forgot its commit index in the ' +
          'crash, so its whole log is dashed.',
      },
      actions: c,
      until: 4500,
    },
    {
      say:
        '(d) S1 crashes and S5 restarts. S5 becomes leader in term 5 with votes from S2, S3 and S4. Then S1 ' +
        'restarts.',
      ask: {
        question: 'What happens to x = 2?',
        answers: ['It stays, because a majority has it', 'x = 3 replaces it', 'It comes after x = 3'],
        right: 1,
        because:
          'The last entry of S5 is from term 3, so the other members can vote for it. S5 then overwrites entry ' +
          '2 in their logs. That entry was not committed, so no member had applied it. Members all apply the ' +
          'same command at each index: State Machine Safety (§5.4.3).',
      },
      actions: [...d, { ...starts('S1'), after: 'S5 becomes leader in term 5' }],
      until: 5000,
    },
    {
      say:
        '(e) An alternative to (d): S1 replicates entry 3 to S2 and S3 before it crashes. S5 starts another ' +
        'election.',
      ask: {
        question: 'Can S5 still overwrite entry 2?',
        answers: ['Yes, as before', 'Yes, but not entry 3', 'No'],
        right: 2,
        because:
          'Entry 3 is from term 4, so S1 commits it, which also commits entry 2. S2 and S3 deny their votes, and S5' +
          ' gets only two of five. Committing only this way preserves Leader Completeness.',
      },
      from: 2,
      actions: [heals, apart('S1', 'S2', 'S3'), { ...crashes('S1'), after: 'Entry 3 is committed' }, ...d.slice(1)],
      until: 4500,
    },
  ],
};

export const figure8Broken: Lesson = {
  id: 'figure-8-without-the-rule',
  title: 'Figure 8 without the commit rule',
  about: 'What if a leader commits entries from earlier terms by counting replicas?',
  setup: { ...setup8, broken: 'commit-older-terms' },
  source: 'Raft paper, section 5.4.2',
  assumes: [...basicNotation, 'clients', 'conflicts'],
  steps: [
    {
      say:
        '(a) S1 becomes leader in term 2, and only S2 receives x = 2. (b) S1 crashes, S5 becomes leader in term ' +
        '3, and no other member receives x = 3.',
      actions: [...a, { ...crashes('S1'), after: 1000 }, ...b.slice(1)],
      until: 5000,
      speed: 2,
    },
    {
      say:
        '(c) S5 crashes, and S1 becomes leader in term 4. It replicates entry 2 to S3, counts three of five ' +
        'replicas and commits entry 2.',
      actions: c,
      until: 4500,
    },
    {
      say: '(d) S1 crashes. S5 becomes leader in term 5 and overwrites entry 2.',
      ask: {
        question: 'What is different without the rule?',
        answers: ['A committed command is lost', 'S5 gets no votes', 'Nothing'],
        right: 0,
        because: 'x = 2 was committed, but only S1 still has it, and will delete it too.',
      },
      actions: d,
      until: 4500,
    },
  ],
};

const newcomers: readonly ScriptedAction[] = [{ kind: 'add' }, { kind: 'add' }];
const all: ScriptedAction = { kind: 'voters', voters: ['S1', 'S2', 'S3', 'S4', 'S5'] };

export const figure10: Lesson = {
  id: 'figure-10',
  title: 'Figure 10',
  about: 'Why is it unsafe to switch directly to a new configuration?',
  setup: { ...quietSetup, members: 3, broken: 'switches-directly' },
  source: 'Raft paper, section 6',
  assumes: [...basicNotation, 'clients', 'states'],
  steps: [
    {
      say:
        'S1, S2 and S3 are voters. S3 becomes leader in term 1, and a client sends x = 1. S4 and S5 join as ' +
        'learners.',
      actions: [stands('S3', 1000), writes('S3', '1', 'S3 becomes leader in term 1'), ...newcomers],
      until: 5000,
      speed: 2,
    },
    {
      say:
        'The leader makes all five members voters, without joint consensus. In Flotilla, a member switches when it ' +
        'learns that the entry is committed. In the paper, it switches as soon as the entry is in its log, ' +
        'committed or not (§6). Either way, members switch at different times. A partition cuts off S1 and S2 ' +
        'before they switch.',
      actions: [all, { ...apart('S1', 'S2'), after: 'Voters: S1 S2 S3 S4 S5.' }],
      until: 2000,
    },
    {
      say: 'S1 and S5 both start an election for term 2.',
      ask: {
        question: 'Who wins?',
        answers: ['S1', 'S5', 'Both'],
        right: 2,
        because:
          'S1 has two of three votes in the old configuration. S5 has three of five in the new one. The two ' +
          'majorities are disjoint (figure 10).',
      },
      actions: [stands('S1'), stands('S5')],
      until: 1500,
    },
    {
      say: 'One client sends x = 2 to S1, and another sends x = 5 to S5. Both writes succeed.',
      actions: [writes('S1', '2'), writes('S5', '5')],
      until: 2500,
    },
  ],
};

export const figure11: Lesson = {
  id: 'figure-11',
  title: 'Figure 11',
  about: 'Which majorities decide during joint consensus?',
  setup: { ...quietSetup, members: 3 },
  source: 'Raft paper, section 6',
  assumes: [...basicNotation, 'clients'],
  steps: [
    {
      say:
        'C-old decides alone: S1, S2 and S3 are voters. S1 becomes leader in term 1, and a client sends x = 1. S4' +
        ' and S5 join as learners.',
      actions: [stands('S1', 1000), writes('S1', '1', 'S1 becomes leader in term 1'), ...newcomers],
      until: 5000,
      speed: 2,
    },
    {
      say:
        'C-old,new: S1 appends an entry with both configurations. Once it takes effect, every decision needs a ' +
        'majority of C-old and a majority of C-new.',
      ask: {
        question: 'Would S1, S4 and S5 then be enough for a decision?',
        answers: ['Yes, three of five', 'No, only one of them is in C-old'],
        right: 1,
        because:
          'A decision also needs two of S1, S2 and S3. In Flotilla, a configuration takes effect once a member ' +
          'knows that it is committed, so S4 and S5 are still learners. In the paper, it takes effect as soon as it' +
          ' is in the log (§6).',
      },
      actions: [all],
      until: 'jointly with S1 S2 S3',
      speed: 0.5,
    },
    {
      say:
        'C-new: entry 4 has only the new configuration. Once it is committed, C-new decides alone. At no point ' +
        'could C-old and C-new both decide independently (figure 11).',
      until: 'Voters: S1 S2 S3 S4 S5.',
      speed: 0.5,
    },
  ],
};
