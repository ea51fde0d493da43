/** The tasks on majorities and elections. */
import type { NodeId } from 'flotilla';
import { type MemberPicture, pathOf, type Picture } from '../../toolkit/trace/picture.ts';
import type { LinkRecord } from '../../toolkit/trace/records.ts';
import {
  commitIn,
  entriesAfter,
  isMajority,
  isWritten,
  leadersIn,
  namesOf,
  votersIn,
  waitingClients,
} from './facts.ts';
import type { Goal, Task } from './task.ts';

const five = { seed: 7, members: 5, asInThePaper: true } as const;
const four = { ...five, members: 4 } as const;

export const twoGone: Task = {
  id: 'two-gone',
  title: 'Tolerate two failures',
  aim: 'Commit a command while two of the five members are down.',
  setup: five,
  from: 6000,
  controls: ['crash', 'write'],
  hints: [
    'Click a member. “Crash” stops its process.',
    'Crash two followers. Then click the leader and write a value.',
  ],
  checker: () => {
    let known = 0;
    let committed: string | null = null;
    return ({ picture }) => {
      const gone = votersIn(picture).filter(({ condition }) => condition === 'gone');
      const commit = commitIn(picture);
      const leader = [...picture.members.values()].find((member) => member.commit === commit);
      if (commit > known && gone.length >= 2 && leader !== undefined) {
        const fresh = entriesAfter(leader, known).filter((entry) => entry.index <= commit && isWritten(entry));
        committed = fresh.at(-1)?.text ?? committed;
      }
      // After a restart, a member of the paper does not know what is committed.
      known = Math.max(known, commit);
      return [
        { text: `Members down: ${gone.length === 0 ? 'none' : namesOf(gone)}`, isDone: gone.length >= 2 },
        {
          text: committed === null ? 'Nothing committed without them yet' : `Committed without them: ${committed}`,
          isDone: committed !== null,
        },
      ];
    };
  },
  because:
    'Three of five are a majority, which is enough to commit. Any two majorities overlap, so the next leader ' +
    'also has the command.',
  source: 'Raft paper, sections 2 and 5.3',
};

export const twoLeaders: Task = {
  id: 'two-leaders',
  title: 'Two leaders',
  aim: 'Make two members leader at the same time.',
  setup: five,
  from: 6000,
  controls: ['isolate'],
  hints: [
    'A leader steps down when it sees a higher term. Keep it from seeing one.',
    'Click the leader and isolate it. Then wait until the other members elect a new leader.',
  ],
  checker:
    () =>
    ({ picture }) => {
      const leaders = leadersIn(picture);
      const described = leaders.map(({ id, term }) => `${namesOf([id])} in term ${term}`).join(', ');
      const count = leaders.length === 1 ? '1 leader' : `${leaders.length} leaders`;
      const isDone = new Set(leaders.map(({ term }) => term)).size > 1;
      return [{ text: leaders.length === 0 ? 'No leader now' : `${count} now: ${described}`, isDone }];
    },
  because:
    'The two leaders are in different terms, because only one candidate per term can win a majority. The old ' +
    'leader cannot commit anything, and steps down as soon as it sees the higher term.',
  source: 'Raft paper, sections 5.1 and 5.2',
};

const isCut = ({ links }: Picture, from: NodeId, to: NodeId): boolean => links.get(pathOf(from, to))?.isCut === true;

/** One line through the group. Nothing comes from the first side to the other; both ways, if the line says so. */
interface Cut {
  readonly from: readonly MemberPicture[];
  readonly to: readonly MemberPicture[];
  readonly isBothWays: boolean;
}

/** The line that all links which are cut lie on; null if nothing is cut, or more than that. */
function onlyCut(picture: Picture, members: readonly MemberPicture[]): Cut | null {
  const first = [...picture.links.values()].find((link: LinkRecord) => link.isCut);
  if (first === undefined) return null;
  const from = members.filter(({ id }) => isCut(picture, id, first.to));
  const to = members.filter((member) => !from.includes(member));
  const isBothWays = isCut(picture, first.to, first.from);
  const isComplete = members.every((one) =>
    members.every((other) => {
      const isAcross = from.includes(one) !== from.includes(other);
      const isExpected = isAcross && (from.includes(one) || isBothWays);
      return one === other || isCut(picture, one.id, other.id) === isExpected;
    }),
  );
  return isComplete ? { from, to, isBothWays } : null;
}

/** Whether nothing can be committed any more as long as the cut stays and all members run. */
function stopsAll({ from, to, isBothWays }: Cut, picture: Picture, members: readonly MemberPicture[]): boolean {
  if (![from, to].some((side) => isMajority(side.length, members.length))) return true;
  // The followers still receive heartbeats, so they do not campaign, but only a minority's responses reach the leader.
  const [leader, another] = leadersIn(picture);
  if (isBothWays || leader === undefined || another !== undefined) return false;
  const isLeaderInMinority = to.includes(leader) && !isMajority(to.length, members.length);
  return isLeaderInMinority && members.every(({ term, role }) => term === leader.term && role !== 'candidate');
}

/** The wait, in milliseconds, after which a client's request counts as never answered. */
const longWaitMs = 3000;

export const oneCut: Task = {
  id: 'one-cut',
  title: 'One partition',
  aim: 'Make the cluster unavailable with one partition: all four members are running, but a write gets no response.',
  setup: four,
  from: 6000,
  controls: ['partition', 'write'],
  hints: [
    'How many of four members form a majority? The “Partition” menu cuts several links at once.',
    'Choose “Two halves”. Then click the leader, write a value and wait.',
  ],
  checker: () => {
    const clients = waitingClients();
    let described = '';
    let cutSince = 0;
    return ({ at, picture, records }) => {
      const members = votersIn(picture);
      const down = members.filter(({ condition }) => condition !== 'running');
      const cut = onlyCut(picture, members);
      const stops = down.length === 0 && cut !== null && stopsAll(cut, picture, members);
      const sides = cut === null ? '' : `${namesOf(cut.from)} ${cut.isBothWays ? '|' : '→|'} ${namesOf(cut.to)}`;
      if (sides !== described || !stops) cutSince = at;
      described = sides;
      const asked = clients(records).find(({ since }) => stops && since >= cutSince);
      const waitedMs = asked === undefined ? 0 : at - asked.since;
      return [
        {
          text: down.length === 0 ? 'All members are running' : `Not running: ${namesOf(down)}`,
          isDone: down.length === 0,
        },
        cutGoal(sides, stops, picture),
        {
          text:
            asked === undefined
              ? 'No client has been waiting since the partition'
              : `A client is waiting for ${asked.text}: ${Math.floor(waitedMs / 1000)} s`,
          isDone: waitedMs >= longWaitMs,
        },
      ];
    };
  },
  because:
    'A leader commits only what a majority acknowledges. A majority of four is three, so an even split stops ' +
    'both halves. Four members tolerate no more failures than three, which is why most clusters have three or ' +
    'five.',
  source: 'Raft paper, section 2; Ongaro’s dissertation, section 6.2',
};

function cutGoal(sides: string, stops: boolean, { links }: Picture): Goal {
  if (stops) return { text: `Neither side has a majority: ${sides}`, isDone: true };
  const isAnyCut = [...links.values()].some((link) => link.isCut);
  if (!isAnyCut) return { text: 'No partition', isDone: false };
  return {
    text: sides === '' ? 'That is more than one partition' : `One side still has a majority: ${sides}`,
    isDone: false,
  };
}

export const splitVote: Task = {
  id: 'split-vote',
  title: 'Split vote',
  aim: 'Cause a split vote: an election that no candidate wins.',
  setup: four,
  from: 6000,
  controls: ['time-out'],
  hints: [
    'Two members must become candidates in the same term. While the simulation is paused, you can take several ' +
      'actions at the same instant.',
    'Let time run, and press Pause. Choose “Time out” on each follower in turn. Then press Play.',
  ],
  checker: () => {
    let earlier: number | null = null;
    /** By term, who voted for whom. */
    const votes = new Map<number, Map<NodeId, NodeId>>();
    const led = new Set<number>();
    return ({ picture, records }) => {
      const members = votersIn(picture);
      earlier ??= Math.max(0, ...members.map(({ term }) => term));
      for (const record of records) {
        if (!('state' in record) || record.state.term <= earlier) continue;
        const { term, vote } = record.state;
        if (record.role === 'leader') led.add(term);
        if (vote !== null) votes.set(term, new Map(votes.get(term)).set(record.node, vote));
      }
      const elections = [...votes].map(([term, given]) => electionOf(term, given, members, led.has(term)));
      const best = elections.find(({ isSplit, isOver }) => isSplit && isOver) ?? elections.at(-1);
      if (best === undefined) return [{ text: 'No election has started yet', isDone: false }];
      return [
        { text: best.text, isDone: best.isSplit },
        {
          text: best.isOver ? `Term ${best.term} ended without a leader` : best.ending,
          isDone: best.isSplit && best.isOver,
        },
      ];
    };
  },
  because:
    'Each member casts one vote per term. If no candidate wins a majority, the term ends without a leader and a ' +
    'new election starts. Randomized election timeouts make repeated split votes unlikely.',
  source: 'Raft paper, section 5.2',
};

interface Election {
  readonly term: number;
  readonly text: string;
  /** Together, the candidates had enough votes for one of them to win, and none of them has. */
  readonly isSplit: boolean;
  /** Nobody stands in this term any more. */
  readonly isOver: boolean;
  readonly ending: string;
}

function electionOf(
  term: number,
  given: ReadonlyMap<NodeId, NodeId>,
  members: readonly MemberPicture[],
  isWon: boolean,
): Election {
  const counts = new Map<NodeId, number>();
  for (const candidate of given.values()) counts.set(candidate, (counts.get(candidate) ?? 0) + 1);
  const described = [...counts].map(([id, count]) => `${count} for ${namesOf([id])}`).join(', ');
  const isOpen = members.some((member) => member.role === 'candidate' && member.term === term);
  const hasWinner = [...counts.values()].some((count) => isMajority(count, members.length));
  return {
    term,
    text: `Votes in term ${term}: ${described}`,
    isSplit: !isWon && !hasWinner && counts.size > 1 && isMajority(given.size, members.length),
    isOver: !isWon && !isOpen,
    ending: isWon ? `Term ${term} has a leader` : `The election for term ${term} is still open`,
  };
}

export const behind: Task = {
  id: 'behind',
  title: 'A lagging follower',
  aim: 'S5 was isolated and is missing a committed entry. Make it the leader.',
  setup: five,
  before: [
    [6000, { kind: 'part', side: ['S5' as NodeId] }],
    [6100, { kind: 'write', member: 'S1' as NodeId, key: 'x', value: '1' }],
  ],
  from: 8000,
  controls: ['partition', 'time-out'],
  hints: [
    'Heal the links in the “Partition” menu. Then choose “Time out” on S5 and watch the responses.',
    'Heal the links and wait until S5 has caught up. Then choose “Time out”.',
  ],
  checker:
    () =>
    ({ picture }) => {
      const wanted = picture.members.get('S5' as NodeId);
      const commit = commitIn(picture);
      const lacks = commit - (wanted === undefined ? 0 : wanted.log.start.index + wanted.log.entries.length);
      const isLeading = wanted?.role === 'leader' && wanted.condition === 'running';
      return [
        { text: lacks > 0 ? `S5 is missing entry ${commit}` : 'S5 has all committed entries', isDone: lacks <= 0 },
        { text: isLeading ? `S5 is leader in term ${wanted.term}` : 'S5 is not the leader', isDone: isLeading },
      ];
    },
  because:
    'A member votes only for a candidate whose log is at least as up to date as its own. A committed entry is ' +
    'stored on a majority, so a candidate without it cannot win. Every new leader therefore already has all ' +
    'committed entries.',
  source: 'Raft paper, section 5.4.1',
};
