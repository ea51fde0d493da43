/** Names and colours that users can tell apart, the same in all views. */
import type { NodeId } from 'flotilla';
import type { MemberPicture } from '../../toolkit/trace/picture.ts';
import type { EntryRecord, MessageRecord } from '../../toolkit/trace/records.ts';

/**
 * Members of a simulated cluster are n1, n2 and so on; users see letters, up to Z. Others go by their names, whole. A
 * name that is written from right to left is isolated, so that the text around it keeps its order.
 */
export function letterOf(id: NodeId): string {
  // A bare number would look like a term or an index.
  if (/^\d+$/.test(id)) return `S${id}`;
  const number = Number(/^n(\d+)$/.exec(id)?.[1]);
  if (number >= 1 && number <= 26) return String.fromCodePoint(64 + number);
  return /^[\u0020-\u024f]*$/.test(id) || id.startsWith('\u2068') ? id : `\u2068${id}\u2069`;
}

/** A text of the simulator, with the members' names as users see them. What is isolated in it stays as it is. */
export function withLetters(text: string): string {
  return text.replaceAll(/\u2068[^\u2069]*\u2069|\bn\d+\b(?!\.\d)/g, (id) => letterOf(id as NodeId));
}

/** The name without the marks that isolate it. */
export function plainName(id: NodeId): string {
  return letterOf(id).replaceAll(/[\u2068\u2069]/g, '');
}

/** Abbreviates a name to two characters. A final number is kept, because `server1` and `server2` start alike. */
export function initialsOf(id: NodeId): string {
  const name = plainName(id);
  const [first = '', second = ''] = [...new Intl.Segmenter().segment(name)].map(({ segment }) => segment);
  const number = /\d{1,2}$/.exec(name)?.[0];
  if (number === undefined) return first + second;
  return number.length === 1 && /\D/.test(first) ? first + number : number;
}

/** A name for a narrow column. A long numbered name keeps its initial and its number, as in the ring. */
export function shortNameOf(id: NodeId): string {
  return letterOf(id).replace(/^([\w-])[ -~]{3,}?(\d{1,3})$/, '$1$2');
}

/** A moment of a run, given in milliseconds. */
export const secondsOf = (time: number): string => `${(time / 1000).toFixed(1)}\u00a0s`;

/** Terms take turns with six colours and six shapes: `shared/palette.css` has the colours. */
export function termClass(term: number): string {
  return `term-${term % 6}`;
}

export const roleNames = {
  leader: 'Leader',
  candidate: 'Candidate',
  'pre-candidate': 'Pre-candidate',
  follower: 'Follower',
} as const;

/** The paper has no such role, so the pages explain it where it appears. */
export const preCandidateMeaning: string =
  'A pre-candidate’s election timer has expired. It asks whether a majority would vote for it (Pre-Vote), and only ' +
  'then starts a new term as a candidate.';

/** In the `troubles` of a member that is `gone` only as far as this page can tell: it may well be running. */
export const unreachable = 'unreachable';

/** What a member is, in a word. */
export function standing({ id, condition, troubles, role, voters, outgoing }: MemberPicture): string {
  if (condition === 'gone') return troubles.includes(unreachable) ? 'Unreachable' : 'Down';
  if (condition === 'starting') return 'Starting';
  if (condition === 'frozen') return 'Frozen';
  const hasVote = voters.includes(id) || outgoing.includes(id);
  return hasVote || role !== 'follower' ? roleNames[role] : 'Learner';
}

/** The names of members; those of three or more in a row as `A–C`. */
function listOf(ids: string): string {
  const names = ids.split(' ').map((id) => letterOf(id as NodeId));
  const places = names.map((name) => Number(/^S(\d+)$/.exec(name)?.[1] ?? (name.length === 1 && name.codePointAt(0))));
  const isRow = places.length > 2 && places.every((place, i) => place > 0 && place === (places[0] ?? 0) + i);
  return isRow ? `${names[0]}–${names.at(-1)}` : names.join(' ');
}

export function entryText({ kind, text }: EntryRecord): string {
  if (kind === 'empty') return '·';
  if (kind === 'configuration') return `voters: ${(text ?? '').split(' & ').map(listOf).join(' and ')}`;
  return text ?? 'command';
}

type MessageForm = 'question' | 'answer' | 'no';

export interface MessageStyle {
  /** In one or two characters. */
  readonly sign: string;
  readonly form: MessageForm;
  readonly text: string;
}

const quiet = new Set(['Report', 'FetchRefused', 'CopySnapshot', 'SnapshotCopy']);

function appendText({ prevIndex, needsNoAnswer, offered }: MessageRecord, count: number): string {
  if (needsNoAnswer === true && typeof offered === 'number') return `offers to commit entry ${offered} once stored`;
  if (needsNoAnswer === true) return 'announces a new commit index';
  if (typeof prevIndex !== 'number') return 'AppendEntries';
  if (count === 0) return `checks whether the logs match at entry ${prevIndex}`;
  return count === 1 ? `replicates entry ${prevIndex + 1}` : `replicates ${count} entries`;
}

/** How a message looks; null for those that would only distract. */
export function styleOf(message: MessageRecord): MessageStyle | null {
  const { kind, reject, term } = message;
  if (quiet.has(kind)) return null;
  const answer: MessageForm = reject === true ? 'no' : 'answer';
  const count = Number(message.count ?? 0);
  const forTerm = term === undefined ? '' : ` for term ${term}`;
  switch (kind) {
    case 'RequestPreVote':
      return { sign: '?', form: 'question', text: `Pre-Vote request${forTerm}` };
    case 'RequestVote':
      return { sign: '?!', form: 'question', text: `RequestVote${forTerm}` };
    case 'RequestPreVoteResponse':
    case 'RequestVoteResponse':
      return {
        sign: reject === true ? '✗' : '✓',
        form: answer,
        text: reject === true ? 'vote denied' : 'vote granted',
      };
    case 'AppendEntries':
      return { sign: count === 0 ? '=' : `+${count}`, form: 'question', text: appendText(message, count) };
    case 'AppendEntriesResponse':
      return {
        sign: reject === true ? '✗' : '✓',
        form: answer,
        text:
          reject === true
            ? 'rejected: the consistency check failed'
            : `acknowledged${typeof message.ackIndex === 'number' ? ` up to entry ${message.ackIndex}` : ''}`,
      };
    case 'Heartbeat':
      return { sign: '♥', form: 'question', text: 'heartbeat' };
    case 'HeartbeatResponse':
      return { sign: '♥', form: 'answer', text: 'heartbeat response' };
    case 'InstallSnapshot':
    case 'CommittedSnapshot':
      return { sign: '▣', form: 'question', text: 'InstallSnapshot chunk' };
    case 'InstallSnapshotResponse':
      return { sign: '▣', form: 'answer', text: 'snapshot chunk acknowledged' };
    case 'TimeoutNow':
      return { sign: '★', form: 'question', text: 'TimeoutNow: start an election' };
    case 'Propose':
      return { sign: '+', form: 'question', text: 'command forwarded to the leader' };
    case 'ReadIndex':
      return { sign: 'r?', form: 'question', text: 'ReadIndex request' };
    case 'ReadIndexResponse':
      return { sign: 'r', form: 'answer', text: `read index is ${String(message.index)}` };
    case 'Fetch':
      return { sign: '…', form: 'question', text: 'request for committed entries' };
    case 'CommittedEntries':
      return { sign: `+${count}`, form: 'answer', text: 'committed entries' };
    default:
      return { sign: '·', form: 'question', text: kind };
  }
}
