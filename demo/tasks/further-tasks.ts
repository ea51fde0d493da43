/** The tasks on logs, snapshots and time. */
import type { NodeId } from 'flotilla';
import { lastOf, type MemberPicture } from '../../toolkit/trace/picture.ts';
import type { EntryRecord } from '../../toolkit/trace/records.ts';
import {
  commitIn,
  entriesAfter,
  holds,
  isMajority,
  isUpToDate,
  isWritten,
  leadersIn,
  nameOfEntry,
  namesOf,
  votersIn,
  waitingClients,
} from './facts.ts';
import type { Task } from './task.ts';

const five = { seed: 7, members: 5, asInThePaper: true } as const;
const three = { ...five, members: 3 } as const;

export const lostEntry: Task = {
  id: 'lost-entry',
  title: 'A lost entry',
  aim: 'Append an entry on a leader, then make it disappear from every log.',
  setup: five,
  from: 6000,
  controls: ['isolate', 'write'],
  hints: [
    'The entry must not be committed, so keep the leader from replicating it.',
    'Isolate the leader and send it a write. Once the other members have elected a new leader, send that one a ' +
      'write too. Then reconnect the old leader.',
  ],
  checker: () => {
    /** The commands that leaders have taken into their logs, as long as they are not committed. */
    const had = new Map<string, { readonly entry: EntryRecord; readonly leader: NodeId }>();
    return ({ picture, records }) => {
      const members = [...picture.members.values()];
      const commit = commitIn(picture);
      for (const record of records) {
        if (record.name !== 'Replicate' || !isWritten(record.entry)) continue;
        had.set(`${record.entry.index} ${record.entry.term}`, { entry: record.entry, leader: record.node });
      }
      for (const [key, { entry }] of had) {
        if (members.some((member) => member.commit >= entry.index && holds(member, entry))) had.delete(key);
      }
      const open = [...had.values()].map(({ entry, leader }) => ({
        entry,
        leader,
        isReplaced: commit >= entry.index,
        holders: members.filter((member) => holds(member, entry)),
      }));
      const best = open.find(({ isReplaced, holders }) => isReplaced && holders.length === 0) ?? open.at(-1);
      if (best === undefined) return [{ text: 'No leader has an uncommitted entry', isDone: false }];
      const { entry, leader, isReplaced, holders } = best;
      return [
        { text: `${namesOf([leader])} appended ${nameOfEntry(entry)} and did not commit it`, isDone: true },
        {
          text: isReplaced ? 'Another entry is committed at its index' : 'No other entry is committed at its index',
          isDone: isReplaced,
        },
        {
          text: holders.length === 0 ? 'No log contains it any more' : `It is still in the log of ${namesOf(holders)}`,
          isDone: holders.length === 0,
        },
      ];
    };
  },
  because:
    'An entry is safe only once it is committed. This write was never acknowledged to its client. A follower ' +
    'whose log conflicts with the leader’s deletes the conflicting entries and appends the leader’s.',
  source: 'Raft paper, section 5.3',
};

export const buildFigure8: Task = {
  id: 'build-figure-8',
  title: 'Figure 8 by hand',
  aim: 'An entry that is stored on a majority can still be overwritten. Reproduce figure 8 of the paper, (a) to (c).',
  setup: { ...five, sendsSingly: true },
  from: 6000,
  controls: ['partition', 'isolate', 'write', 'crash', 'time-out', 'timeline'],
  hints: [
    'First, a leader replicates an entry to only one follower. Then a member without that entry becomes leader ' +
      'and appends a different entry, which no other member receives. Then the first leader is elected again.',
    'Choose “Partition”, then “Leader in the minority”. Send S1 a write, and crash S1 once S2 has the entry. ' +
      'Time out S5. Once S5 is leader, isolate it, send it a write and crash it. Restart S1, reconnect S3, and ' +
      'time out S1 until it is leader.',
  ],
  checker:
    () =>
    ({ picture }) => {
      const members = votersIn(picture);
      const couldLead = (one: MemberPicture): boolean =>
        isMajority(members.filter((other) => isUpToDate(one, other)).length, members.length);
      const commit = commitIn(picture);
      const situations = members
        .flatMap((member) => entriesAfter(member, commit))
        .map((entry) => ({
          entry,
          holders: members.filter((member) => member.durable >= entry.index && holds(member, entry)),
          rivals: members.flatMap((member) => {
            const instead = entriesAfter(member, entry.index - 1)[0];
            return instead !== undefined && instead.term > entry.term && couldLead(member) ? [{ member, instead }] : [];
          }),
        }))
        .sort((one, other) => other.rivals.length - one.rivals.length || other.holders.length - one.holders.length);
      const [best] = situations;
      if (best === undefined) return [{ text: '(a) No log has an uncommitted entry', isDone: false }];
      const { entry, holders, rivals } = best;
      const [rival] = rivals;
      const isOnMajority = isMajority(holders.length, members.length);
      return [
        { text: `(a) ${nameOfEntry(entry)} is stored on ${namesOf(holders)}, not known to be committed`, isDone: true },
        {
          text:
            rival === undefined
              ? '(b) No electable member has a different entry at that index'
              : `(b) ${namesOf([rival.member])} has ${nameOfEntry(rival.instead)} at that index and could be elected`,
          isDone: rival !== undefined,
        },
        {
          text: `(c) ${holders.length} of ${members.length} have the first entry${isOnMajority ? ': a majority' : ''}`,
          isDone: isOnMajority,
        },
      ];
    },
  because:
    'The member whose entry has the higher term could still win an election and overwrite the entry on the ' +
    'majority: figure 8 (d). A leader therefore counts replicas only for entries from its current term. ' +
    'Committing one of those also commits all earlier entries: figure 8 (e).',
  source: 'Raft paper, section 5.4.2 and figure 8',
};

export const tooFarBehind: Task = {
  id: 'snapshot',
  title: 'Catch up from a snapshot',
  aim: 'Restart a member that is so far behind that it needs a snapshot.',
  setup: { ...three, snapshotEntries: 4 },
  from: 6000,
  controls: ['crash', 'write'],
  hints: [
    'These members take a snapshot every four entries and then compact their logs.',
    'Crash a follower. Send the leader seven writes, and wait until the old entries turn grey. Then restart the ' +
      'follower.',
  ],
  checker: () => {
    let known: readonly NodeId[] | null = null;
    let recipient: NodeId | null = null;
    return ({ picture, records }) => {
      known ??= [...picture.members.keys()];
      const [leader] = leadersIn(picture).toReversed();
      const late = known
        .flatMap((id) => picture.members.get(id) ?? [])
        .filter((member) => lastOf(member.log) < (leader?.log.start.index ?? 0));
      for (const record of records) {
        if (record.name === 'SnapshotInstalled' && known.includes(record.node)) recipient = record.node;
      }
      return [
        {
          text:
            late.length === 0
              ? 'The leader still has every entry that its followers need'
              : `The leader has discarded entries that ${namesOf(late)} needs`,
          isDone: late.length > 0 || recipient !== null,
        },
        {
          text:
            recipient === null
              ? 'No member has needed a snapshot yet'
              : `${namesOf([recipient])} has installed a snapshot`,
          isDone: recipient !== null,
        },
      ];
    };
  },
  because:
    'A log cannot grow forever. A snapshot contains the state after all entries that it covers, so the follower ' +
    'does not need those entries. Later entries are replicated as usual.',
  source: 'Raft paper, section 7',
};

/** Much longer than a command takes, in milliseconds. */
const longWaitMs = 5000;

export const slow: Task = {
  id: 'slow',
  title: 'A slow network',
  aim: 'Make a client wait for five seconds while all members are running and no link is cut.',
  setup: { seed: 7, members: 3 },
  from: 6000,
  controls: ['links', 'write'],
  hints: [
    'Click a link between two members to add latency or message loss.',
    'Set the latency on both of the leader’s links to three seconds in each direction. Then write a value.',
  ],
  checker: () => {
    const clients = waitingClients();
    let quietSince = 0;
    return ({ at, picture, records }) => {
      const down = [...picture.members.values()].filter(({ condition }) => condition !== 'running');
      const cuts = [...picture.links.values()].filter(({ isCut }) => isCut).length;
      if (down.length > 0 || cuts > 0) quietSince = at;
      const client = clients(records).find(({ since }) => since >= quietSince);
      const waitedMs = client === undefined ? 0 : at - client.since;
      return [
        {
          text: down.length === 0 ? 'All members are running' : `Not running: ${namesOf(down)}`,
          isDone: down.length === 0,
        },
        { text: cuts === 0 ? 'No link is cut' : 'A link is cut', isDone: cuts === 0 },
        {
          text:
            client === undefined
              ? 'No client is waiting'
              : `${client.text}: waiting for ${Math.floor(waitedMs / 1000)} s`,
          isDone: waitedMs >= longWaitMs,
        },
      ];
    };
  },
  because:
    'Slow messages affect availability, never safety. To make progress, Raft needs a message latency well below ' +
    'the election timeout, and an election timeout well below the mean time between failures.',
  source: 'Raft paper, section 5.6',
};
