/** Says what the latest partition has done to the logs, and how to see a truncation if it has caused none. */
import type { NodeId } from 'flotilla';
import { type MemberPicture, pathOf, type Picture, termIn } from '../../toolkit/trace/picture.ts';
import type { Recording } from '../../toolkit/trace/recording.ts';
import { letterOf, secondsOf } from './names.ts';
import { leaderOf, type Timeline } from './timeline.ts';

export interface PartitionAdvice {
  /** When the partition began. */
  readonly since: number;
  readonly text: string;
  /** The moment to go back to; null if the student needs another partition. */
  readonly moment: { readonly at: number; readonly label: string; readonly member: NodeId } | null;
}

const remainingSteps = 'Then wait for a new leader, and heal all links.';
const anotherPartition = `choose “Partition”, then “Isolate the leader”, and write to the leader at once. ${remainingSteps}`;

/** Returns null if there was no partition, or if it can still cause a truncation. */
export function adviceAt(recording: Recording, timeline: Timeline, time: number): PartitionAdvice | null {
  const partition = timeline.partitions.findLast(({ from }) => from <= time);
  if (partition === undefined) return null;
  const { from: since, to, picture: before } = partition;
  const truncation = timeline.events.find(({ at, topic }) => topic === 'truncation' && at >= since && at <= time);
  const [truncated] = truncation?.nodes ?? [];
  if (truncation !== undefined && truncated !== undefined) {
    const { at, text } = truncation;
    return { since, text: `At ${secondsOf(at)}, ${text}`, moment: { at, label: 'Show it', member: truncated } };
  }
  const picture = recording.pictureAt(time);
  if (hasConflict(picture)) return null;
  const isHealed = to !== null && to <= time;
  const leader = leaderOf(before);
  if (leader === null || hasQuorum(before, leader)) {
    const text = `No log was truncated. To see a truncation, ${anotherPartition}`;
    return isHealed ? { since, text, moment: null } : null;
  }
  const name = letterOf(leader.id);
  const now = picture.members.get(leader.id);
  const stillLeads = now?.role === 'leader' && now.term === leader.term;
  const cutOff = recording.pictureAt(isHealed ? to : time).members.get(leader.id);
  const hasOwnEntries =
    cutOff?.log.entries.some(({ index, kind }) => kind !== 'empty' && index > cutOff.commit) === true;
  if (!isHealed && (stillLeads || hasOwnEntries)) return null;
  const reason = hasOwnEntries
    ? `no other leader has replaced the entries of ${name}`
    : `${name} appended no write while it led the minority`;
  // A leader accepts the cluster's first write only once a majority has responded, so going back would not help.
  if (leader.commit === 0 && !hasOwnEntries) {
    const steps = `wait until an entry is committed, ${anotherPartition}`;
    return { since, text: `No log was truncated: ${reason}. To see a truncation, ${steps}`, moment: null };
  }
  const steps = `go back, and write to ${name} while it still leads. ${remainingSteps}`;
  return {
    since,
    text: `No log was truncated: ${reason}. To see a truncation, ${steps}`,
    moment: { at: since, label: 'Go back to the partition', member: leader.id },
  };
}

/** Whether a member has an entry that the leader will replace. */
function hasConflict(picture: Picture): boolean {
  const leader = leaderOf(picture);
  if (leader === null) return false;
  return [...picture.members.values()].some(({ log }) =>
    log.entries.some(({ index, term }) => (termIn(leader.log, index) ?? term) !== term),
  );
}

/** Whether a majority of the voters can exchange messages with the leader. */
function hasQuorum({ links }: Picture, { id, voters }: MemberPicture): boolean {
  const isCut = (from: NodeId, to: NodeId): boolean => links.get(pathOf(from, to))?.isCut === true;
  return voters.filter((voter) => !isCut(id, voter) && !isCut(voter, id)).length > voters.length / 2;
}
