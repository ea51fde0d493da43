/** The lessons on what the Raft paper says. The members do only that: figure 2, with nothing that Flotilla adds. */
import { basicNotation, type Lesson } from './lesson.ts';

const five = { seed: 10, members: 5, asInThePaper: true } as const;
const three = { seed: 19, members: 3, asInThePaper: true } as const;
/** The election timeouts are so long that only the script starts an election. */
const scripted = { ...three, electionTicks: 200 } as const;
const elected = { say: 'Five members elect a leader.', until: 'becomes leader in term 1', speed: 2 } as const;
const written = {
  say: 'Three members elect a leader, and a client sends x = 1.',
  actions: [{ kind: 'write', member: 'leader', key: 'x', value: '1', after: 'becomes leader in term 1' }],
  until: 'receives success',
  speed: 2,
} as const;

export const election: Lesson = {
  id: 'election',
  title: 'Leader election',
  about: 'How do five members elect a leader?',
  setup: five,
  source: 'Raft paper, section 5.2',
  assumes: ['roles'],
  practice: { kind: 'broken-rule', mutant: 'two-votes' },
  steps: [
    {
      say:
        'Five members start as followers. The ring around each member is its election timer. Election timeouts ' +
        'are randomized.',
      introduces: ['timers', 'votes'],
      ask: {
        question: 'What does a follower do when its election timer expires?',
        answers: ['It becomes leader immediately', 'It waits for a leader', 'It requests votes from the other members'],
        right: 2,
        because:
          'Each election starts a numbered period, called a term (§5.1). S1 starts term 1 as a candidate and votes ' +
          'for itself. It needs votes from a majority (✓). With three of five votes, it becomes leader. The badge ' +
          'and colour of a member show its term.',
        introduces: ['terms'],
      },
      until: 'becomes leader in term 1',
    },
    {
      say:
        'The leader first checks each follower’s log (=), and then sends heartbeats (♥). A heartbeat is an empty ' +
        'AppendEntries, the message that otherwise carries log entries. It resets the election timer of the ' +
        'follower.',
      introduces: ['heartbeats'],
      ask: {
        question: 'What else resets a follower’s election timer?',
        answers: ['Granting a vote', 'Denying a vote', 'Receiving any message'],
        right: 0,
        because:
          'Denying a vote does not reset the timer (figure 2). Otherwise a candidate that cannot win could keep ' +
          'all other members from starting an election.',
      },
      until: 4000,
    },
    {
      say: 'The leader crashes.',
      ask: {
        question: 'How do the followers detect the crash?',
        answers: ['The leader notifies them', 'They stop receiving heartbeats', 'A client notifies them'],
        right: 1,
        because: 'The election timer of S5 expires first. S5 starts an election and becomes leader in term 2.',
      },
      actions: [{ kind: 'crash', member: 'leader' }],
      until: 'becomes leader in term 2',
    },
    {
      say: 'The old leader restarts.',
      ask: {
        question: 'Which role will the old leader have?',
        answers: ['A follower', 'A candidate', 'The leader of term 1'],
        right: 0,
        because:
          'Every member starts as a follower (§5.2). It learns of term 2 from the new leader’s first message. A ' +
          'member keeps its term on disk, so its term only ever grows, even across a restart.',
      },
      actions: [{ kind: 'start', member: 'gone' }],
      until: 3000,
    },
    {
      say: 'Start again with three servers. Two election timers expire at once, and both candidates ask S2 for its vote.',
      setup: scripted,
      ask: {
        question: 'Which candidate gets the vote of S2?',
        answers: ['Each of them', 'Neither of them', 'Only the first to reach it'],
        right: 2,
        because:
          'A member votes at most once in a term (§5.2). Majorities always overlap, so only one candidate can get ' +
          'one, and a term has at most one leader. This rule is called Election Safety.',
      },
      actions: [
        { kind: 'time-out', member: 'S1', after: 500 },
        { kind: 'time-out', member: 'S3' },
      ],
      until: 1500,
      speed: 0.5,
    },
    {
      say:
        'Start again. S1 becomes leader in term 1 with the vote of S2, while S3 hears nothing. S2 crashes and ' +
        'restarts. Then S3 asks S2 for its vote in the same term.',
      setup: scripted,
      ask: {
        question: 'What does S2 do?',
        answers: ['It grants its vote again', 'It denies its vote'],
        right: 1,
        because:
          'A member saves its term and its vote on disk before it responds (figure 2). If S2 forgot its vote in ' +
          'the crash, it would vote again, and the term would have a second leader.',
      },
      actions: [
        { kind: 'part', side: ['S3'], after: 500 },
        { kind: 'time-out', member: 'S1' },
        { kind: 'crash', member: 'S2', after: 1500 },
        { kind: 'heal-all' },
        { kind: 'part', side: ['S1'] },
        { kind: 'start', member: 'S2', after: 1000 },
        { kind: 'time-out', member: 'S3', after: 1000 },
      ],
      until: 5500,
    },
  ],
};

export const splitVote: Lesson = {
  id: 'split-vote',
  title: 'Split vote',
  about: 'What if two members start an election at the same time?',
  setup: { ...five, seed: 20, members: 4 },
  source: 'Raft paper, section 5.2',
  assumes: ['roles', 'terms', 'timers', 'votes', 'heartbeats'],
  practice: { kind: 'task', id: 'split-vote' },
  steps: [
    {
      say:
        'Four members elect a leader. A majority of four is three. The shaded outline encloses the members that ' +
        'agree with a candidate or leader.',
      introduces: ['quorum'],
      until: 'becomes leader in term 1',
      speed: 2,
    },
    {
      say:
        'The leader crashes. Three members are left, so a candidate needs all three votes. The space-time diagram' +
        ' has a lane for each member, and a line for each message.',
      introduces: ['space-time'],
      actions: [{ kind: 'crash', member: 'leader' }],
      until: 1000,
    },
    {
      say: 'Two election timers expire at the same time.',
      ask: {
        question: 'Which of the two candidates wins?',
        answers: ['The one that requests votes first', 'Both', 'Neither'],
        right: 2,
        because:
          'One candidate got two votes, and the other only its own. Timeouts are randomized, so eventually one ' +
          'timer expires well before the others (§5.2). Here that happens in term 3.',
      },
      actions: [
        { kind: 'time-out', member: 'follower' },
        { kind: 'time-out', member: 'second follower' },
      ],
      until: 'becomes leader',
    },
  ],
};

export const replication: Lesson = {
  id: 'replication',
  title: 'Log replication',
  about: 'When is a command committed?',
  setup: five,
  source: 'Raft paper, section 5.3',
  assumes: ['roles', 'terms', 'votes', 'heartbeats', 'logs', 'states', 'clients'],
  practice: { kind: 'task', id: 'two-gone' },
  steps: [
    elected,
    {
      say:
        'A client sends x = 1 to the leader. The bold number in each entry is its term. An entry has a dashed ' +
        'border until its member knows that it is committed, which means permanent. The leader knows that first.',
      introduces: ['commitment'],
      actions: [{ kind: 'write', member: 'leader', key: 'x', value: '1' }],
      until: 'receives success',
      speed: 0.5,
    },
    {
      say: 'Two followers crash. The client sends x = 2.',
      ask: {
        question: 'When does the leader respond with success?',
        answers: [
          'When three members have the entry',
          'As soon as the leader has the entry',
          'When all five members have the entry',
        ],
        right: 0,
        because:
          'A leader commits an entry only when a majority has stored it. Three of five are a majority. Every later ' +
          'leader needs votes from a majority, so at least one member that votes for it has the entry (§5.4.1).',
      },
      actions: [
        { kind: 'crash', member: 'follower' },
        { kind: 'crash', member: 'follower' },
        { kind: 'write', member: 'leader', key: 'x', value: '2' },
      ],
      until: 'receives success',
      speed: 0.5,
    },
    {
      say: 'One more follower crashes. The client sends x = 3.',
      ask: {
        question: 'What does the leader do?',
        answers: ['It responds with success', 'It keeps the entry and waits', 'It deletes the entry'],
        right: 1,
        because:
          'Two of five are not a majority, so the entry cannot be committed. A leader never deletes or overwrites ' +
          'its own entries (§5.3). Earlier commits are final: its commit index, the last committed entry, never ' +
          'moves back.',
      },
      actions: [
        { kind: 'crash', member: 'follower' },
        { kind: 'write', member: 'leader', key: 'x', value: '3' },
      ],
      until: 4000,
      speed: 2,
    },
    {
      say:
        'One follower restarts. In its log, ▲ marks matchIndex, the last entry that the leader knows it has. △ ' +
        'marks nextIndex, the entry that the leader sends next. It moves back when the follower reports a gap ' +
        '(§5.3).',
      introduces: ['progress'],
      ask: {
        question: 'What happens to x = 3?',
        answers: ['It is lost', 'The client has to retry it', 'The leader replicates it to the follower'],
        right: 2,
        because:
          'Each AppendEntries names the index and term of the entry before the new ones. A follower that lacks ' +
          'that entry rejects the message, and the leader tries an earlier one. This is the consistency check ' +
          '(§5.3). Three members now have the entry. The leader commits it and responds to the client.',
      },
      actions: [{ kind: 'start', member: 'gone' }],
      until: 'receives success',
    },
  ],
};

export const partition: Lesson = {
  id: 'partition',
  title: 'Network partition',
  about: 'What happens to commands on each side of a partition?',
  setup: { ...five, seed: 26 },
  source: 'Raft paper, section 5.3',
  assumes: [...basicNotation, 'states', 'clients', 'timers'],
  practice: { kind: 'task', id: 'two-leaders' },
  steps: [
    elected,
    {
      say:
        'A partition separates the leader and one follower from the other three members (red links). A client ' +
        'sends x = old to the leader.',
      ask: {
        question: 'What do the other members do?',
        answers: ['They wait for the leader', 'They elect a leader', 'They work without a leader'],
        right: 1,
        because:
          'Three of five are a majority. There are now two leaders, in different terms. The old leader is still ' +
          'in term 1 and cannot commit x = old.',
      },
      actions: [
        { kind: 'part', side: ['leader', 'follower'] },
        { kind: 'write', member: 'leader', key: 'x', value: 'old' },
      ],
      until: 'becomes leader in term 2',
    },
    {
      say: 'Another client sends x = new to the new leader.',
      ask: {
        question: 'Which client’s write succeeds?',
        answers: ['Both clients', 'The one with x = old', 'The one with x = new'],
        right: 2,
        because:
          'The new leader reaches three members, and the old leader only two. The two sides now have different ' +
          'entries at index 1, and a red border marks the conflict.',
        introduces: ['conflicts'],
      },
      actions: [{ kind: 'write', member: 'leader', key: 'x', value: 'new' }],
      until: 'receives success',
    },
    {
      say: 'The partition heals.',
      ask: {
        question: 'What happens to the entry x = old?',
        answers: ['It is deleted', 'It comes after x = new', 'It replaces x = new'],
        right: 0,
        because:
          'The old leader sees term 2 and steps down. Followers delete entries that conflict with the leader’s ' +
          'log (§5.3). The write was never acknowledged. Logs that agree on the term of an entry also agree on its ' +
          'command, and on everything before it. This rule is called Log Matching.',
      },
      actions: [{ kind: 'heal-all' }],
      until: 4000,
    },
  ],
};

export const restriction: Lesson = {
  id: 'up-to-date',
  title: 'Election restriction',
  about: 'Can a member that is missing a committed entry become leader?',
  setup: three,
  source: 'Raft paper, section 5.4.1',
  assumes: [...basicNotation, 'clients', 'timers'],
  practice: { kind: 'task', id: 'behind' },
  steps: [
    { ...elected, say: 'Three members elect a leader.' },
    {
      say: 'One follower is isolated. A client sends x = 1, and the leader commits it with the other follower.',
      actions: [
        { kind: 'part', side: ['follower'] },
        { kind: 'write', member: 'leader', key: 'x', value: '1' },
      ],
      until: 'receives success',
    },
    {
      say: 'The leader crashes and the partition heals. The follower without the entry starts an election first.',
      ask: {
        question: 'Does it win?',
        answers: ['Yes: it requests votes first', 'No: its log is behind'],
        right: 1,
        because:
          'The other member denies its vote, starts its own election and wins. The log whose last entry has the ' +
          'higher term is more up to date. If the terms are equal, the longer log is (§5.4.1). So every new ' +
          'leader already has all committed entries. This rule is called Leader Completeness.',
      },
      actions: [{ kind: 'crash', member: 'leader' }, { kind: 'heal-all' }, { kind: 'time-out', member: 'behind' }],
      until: 'becomes leader',
    },
  ],
};

export const disks: Lesson = {
  id: 'disks',
  title: 'Persistent state',
  about: 'What must a member persist before it responds?',
  setup: three,
  source: 'Raft paper, figure 2',
  assumes: [...basicNotation, 'states', 'clients'],
  practice: { kind: 'broken-rule', mutant: 'vote-not-stored' },
  steps: [
    written,
    {
      say:
        'A follower crashes and restarts from the state on its disk. The green bar in each log is the commit ' +
        'index: the last entry known to be committed.',
      introduces: ['commit-index'],
      ask: {
        question: 'What must be on its disk?',
        answers: [
          'Its log and its commit index',
          'Its log and the name of the leader',
          'Its log, its term and its vote',
        ],
        right: 2,
        because: 'A member that loses its vote could vote twice in one term (figure 2).',
      },
      actions: [
        { kind: 'crash', member: 'follower', after: 600 },
        { kind: 'start', member: 'gone', after: 1500 },
      ],
      until: 'is back',
    },
    {
      say: 'The follower has recovered its log.',
      ask: {
        question: 'How does it learn which entries are committed?',
        answers: ['From its disk', 'From the leader', 'From a client'],
        right: 1,
        because:
          'Its commit index was 0 after the crash. The leader’s next message tells it that entry 1 is committed.',
      },
      until: 2000,
    },
  ],
};

export const snapshots: Lesson = {
  id: 'snapshots',
  title: 'Snapshots and log compaction',
  about: 'What if a follower needs entries that the leader has discarded?',
  setup: { ...three, snapshotEntries: 4 },
  source: 'Raft paper, section 7',
  assumes: [...basicNotation, 'states', 'clients'],
  practice: { kind: 'task', id: 'snapshot' },
  steps: [
    { ...elected, say: 'Three members elect a leader.' },
    {
      say:
        'One follower crashes. A client sends nine commands. The other members take a snapshot of their state and' +
        ' discard old entries (grey).',
      introduces: ['snapshots'],
      actions: [
        { kind: 'crash', member: 'follower' },
        ...Array.from(
          { length: 9 },
          (_, i) => ({ kind: 'write', member: 'leader', key: 'x', value: String(i + 1) }) as const,
        ),
      ],
      until: 3000,
    },
    {
      say: 'The follower restarts. It needs entry 1, which the leader has discarded.',
      ask: {
        question: 'What does the leader send?',
        answers: ['All nine commands', 'Its snapshot', 'Nothing: the follower has to be removed'],
        right: 1,
        because: 'The snapshot contains the state after entry 9. Later entries are replicated as usual (§7).',
      },
      actions: [{ kind: 'start', member: 'gone' }],
      until: 2000,
    },
  ],
};

export const jointConsensus: Lesson = {
  id: 'joint-consensus',
  title: 'Membership changes',
  about: 'How can the membership change while the cluster stays available?',
  setup: three,
  source: 'Raft paper, section 6',
  assumes: [...basicNotation, 'clients'],
  practice: { kind: 'broken-rule', mutant: 'switches-directly' },
  steps: [
    written,
    {
      say:
        'A fourth member joins as a learner: it receives the log but does not vote. The log records each ' +
        'configuration, which lists the voters.',
      actions: [{ kind: 'add' }],
      until: 4000,
      speed: 2,
    },
    {
      say:
        'The new member replaces a follower, which then shuts down. During joint consensus, every decision needs ' +
        'a majority of the old configuration and a majority of the new one.',
      ask: {
        question: 'What could go wrong if each member switched directly to the new configuration?',
        answers: ['Two leaders in one term', 'Nothing'],
        right: 0,
        because:
          'A majority of the old configuration and a majority of the new one could each elect a leader (§6). Joint ' +
          'consensus prevents this with an extra step: entry 3 has both configurations, and entry 4 has only the ' +
          'new one.',
      },
      actions: [
        { kind: 'replace', member: 'follower', by: 'newcomer' },
        { kind: 'leave', member: 'S2', after: 'Voters: S1 S3 S4.' },
      ],
      until: 1500,
      speed: 0.5,
    },
  ],
};

export const reads: Lesson = {
  id: 'reads',
  title: 'Linearizable reads',
  about: 'Can a leader serve a read from its local state?',
  setup: { ...five, seed: 26 },
  source: 'Raft paper, section 8',
  assumes: [...basicNotation, 'states', 'clients'],
  practice: { kind: 'broken-rule', mutant: 'read-by-earlier-answers' },
  steps: [
    elected,
    {
      say: 'The leader is isolated. The other members elect a new leader.',
      actions: [{ kind: 'part', side: ['leader'] }],
      until: 'becomes leader in term 2',
    },
    {
      say:
        'A client sends x = new to the new leader. It then reads x from the new leader. Reads are linearizable if' +
        ' they never miss a completed write (§8).',
      introduces: ['linearizability'],
      actions: [
        { kind: 'write', member: 'leader', key: 'x', value: 'new' },
        { kind: 'read', member: 'leader', key: 'x', after: 'receives success' },
      ],
      until: 'reads',
      speed: 0.5,
    },
    {
      say:
        'The client then reads x from the old leader. That leader has committed nothing in its term, so it first ' +
        'appends a no-op (·): an entry without a command.',
      introduces: ['no-ops'],
      ask: {
        question: 'What response does the client get?',
        answers: ['x does not exist', 'x = new', 'No response yet'],
        right: 2,
        because:
          'Before it serves a read, a leader confirms its leadership with a majority (§8). This leader cannot, ' +
          'and its state is stale.',
      },
      actions: [{ kind: 'read', member: 'old leader', key: 'x' }],
      until: 3000,
    },
    {
      say:
        'The partition heals. The old leader steps down without serving the read, so the client retries at the ' +
        'new leader and reads x = new.',
      actions: [{ kind: 'heal-all' }, { kind: 'read', member: 'leader', key: 'x', after: 'steps down' }],
      until: 'reads',
    },
  ],
};
