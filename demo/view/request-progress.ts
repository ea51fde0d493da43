/** Describes each client's request at a moment of a simulated run: where it is, what it waits for, and how it ended. */
import { type MemberPicture, pathOf, type Picture, termIn } from '../../toolkit/trace/picture.ts';
import type { Recording } from '../../toolkit/trace/recording.ts';
import type { OperationRecord } from '../../toolkit/trace/records.ts';
import { requestAt } from './client-requests.ts';
import { type Append, receiverOf, type Send } from './client-retries.ts';
import { letterOf, secondsOf } from './names.ts';
import { leaderOf, type Timeline } from './timeline.ts';

export interface RequestProgress {
  readonly id: number;
  /** The request and its member, such as `x = 2 at A`. */
  readonly title: string;
  readonly status: NonNullable<OperationRecord['outcome']> | 'waiting';
  /** The response in a word or two. */
  readonly response: string;
  /** What has happened to the request, where it is, and what it waits for, in sentences. */
  readonly text: string;
}

/** The number of ended requests that are listed, besides those that were held up. */
const recentAnswers = 3;
/** The number of ended requests that stay listed because they were held up. */
const heldUpAnswers = 5;

/** Returns every pending request, and then the latest that have ended. Each group has the newest first. */
export function progressAt(recording: Recording, timeline: Timeline, time: number): readonly RequestProgress[] {
  const picture = recording.pictureAt(time);
  const requests = recording.operations
    .filter(({ invoked }) => invoked <= time)
    .map((operation) => new RequestAtMoment(operation, timeline, picture, time))
    .reverse();
  const ended = requests.filter(({ isPending }) => !isPending);
  const heldUp = ended.filter(({ wasHeldUp }) => wasHeldUp).slice(0, heldUpAnswers);
  return [
    ...requests.filter(({ isPending }) => isPending),
    ...ended.filter((request, place) => place < recentAnswers || heldUp.includes(request)),
  ].map((request) => request.describe());
}

class RequestAtMoment {
  readonly #operation: OperationRecord;
  readonly #timeline: Timeline;
  readonly #picture: Picture;
  readonly #time: number;
  readonly #name: string;
  readonly #appends: readonly Append[];
  /** When the member went down without an answer; null if it has not. A request does not survive that. */
  readonly #droppedAt: number | null;
  readonly #isAnswered: boolean;

  constructor(operation: OperationRecord, timeline: Timeline, picture: Picture, time: number) {
    const { id, node, returned } = operation;
    this.#operation = operation;
    this.#timeline = timeline;
    this.#picture = picture;
    this.#time = time;
    this.#name = letterOf(node);
    const trail = timeline.trailOf(id);
    this.#appends = trail?.appends.filter(({ at }) => at <= time) ?? [];
    this.#isAnswered = returned !== null && returned <= time;
    const droppedAt = trail?.droppedAt ?? null;
    this.#droppedAt = !this.#isAnswered && droppedAt !== null && droppedAt <= time ? droppedAt : null;
  }

  get isPending(): boolean {
    return !this.#isAnswered && this.#droppedAt === null;
  }

  get wasHeldUp(): boolean {
    const trail = this.#timeline.trailOf(this.#operation.id);
    return !this.#isAnswered || this.#operation.outcome !== 'done' || trail?.wasHeld === true || this.#sends.length > 1;
  }

  get #sends(): readonly Send[] {
    return this.#timeline.trailOf(this.#operation.id)?.sends.filter(({ at }) => at <= this.#time) ?? [];
  }

  get #isRead(): boolean {
    return this.#operation.text.endsWith('?');
  }

  get #committed(): Append | undefined {
    return this.#appends.find(({ committedAt }) => committedAt !== null && committedAt <= this.#time);
  }

  describe(): RequestProgress {
    const { text, status, response } = requestAt(this.#operation, this.#time);
    const sentences = [...this.#past(), ...this.#place(), this.isPending ? this.#awaited() : this.#end()];
    return {
      id: this.#operation.id,
      title: `${text} at ${this.#name}`,
      ...(this.#droppedAt === null ? { status, response } : { status: 'unknown', response: 'no result' }),
      text: sentences.join(' '),
    };
  }

  /** The request's way so far. */
  #past(): string[] {
    const name = this.#name;
    const sends = this.#sends;
    const [first] = sends;
    const last = sends.at(-1);
    if (first === undefined || last === undefined) return [];
    const sentences: string[] = [];
    if (this.#timeline.trailOf(this.#operation.id)?.wasHeld === true)
      sentences.push(`${name} knew no leader, so the write waited in no log until ${secondsOf(first.at)}.`);
    if (first.to !== this.#operation.node)
      sentences.push(`${name} forwarded it to ${receiverOf(first)} at ${secondsOf(first.at)}.`);
    const abandoned = this.#appends.slice(0, -1).find((append) => append !== this.#committed);
    if (abandoned !== undefined) sentences.push(`As ${entryName(abandoned)}, it did not commit.`);
    if (last !== first) {
      const how = last.to === this.#operation.node ? 'as the leader' : `with ${receiverOf(last)}`;
      sentences.push(`${name} retried it ${how} at ${secondsOf(last.at)}.`);
    }
    return sentences;
  }

  /** Where a write is. */
  #place(): string[] {
    if (this.#isRead) return [];
    const committed = this.#committed;
    if (committed !== undefined)
      return [`It is committed as ${entryName(committed)}, which the leader ${letterOf(committed.leader)} appended.`];
    if (this.#isAnswered && this.#operation.outcome === 'done') return [];
    const held = this.#appends.findLast((append) => this.#holdersOf(append).length > 0);
    if (held === undefined) return [this.#appends.length > 0 ? 'It is no longer in any log.' : 'It is in no log.'];
    const holders = this.#holdersOf(held).map(({ id }) => letterOf(id));
    return [`It is ${entryName(held)} in the ${holders.length === 1 ? 'log' : 'logs'} of ${holders.join(', ')}.`];
  }

  #holdersOf({ entry: { index, term } }: Append): readonly MemberPicture[] {
    return [...this.#picture.members.values()].filter(({ log }) => termIn(log, index) === term);
  }

  #awaited(): string {
    const name = this.#name;
    const { members } = this.#picture;
    const member = members.get(this.#operation.node);
    if (member?.condition === 'frozen') return `It waits for ${name}, which is frozen.`;
    if (this.#committed !== undefined) return `It waits for ${name} to learn that, and to apply it.`;
    const lastSend = this.#sends.at(-1);
    if (lastSend?.isToRelay === true)
      return `It waits for an answer through ${letterOf(lastSend.to)}, and ${name} retries it if none comes.`;
    const known = member?.leader ?? null;
    const leader = known === null ? undefined : members.get(known);
    if (member === undefined || leader === undefined) {
      const next = this.#sends.length > 0 ? 'retries' : 'forwards';
      return `It waits for a leader: ${name} knows none, and ${next} it when it does.`;
    }
    const leaderName = letterOf(leader.id);
    const obstacle = this.#obstacle(member, leader);
    if (obstacle !== null) return `It waits for a leader: ${name} follows ${leaderName}, ${obstacle}.`;
    const newest = leaderOf(this.#picture);
    const rival =
      newest !== null && newest.term > leader.term ? ` But ${letterOf(newest.id)} leads term ${newest.term}.` : '';
    if (this.#isRead) {
      const then = leader === member ? '' : `, and for ${name} to apply the log up to its commit index`;
      return `It waits for a majority to confirm that ${leaderName} still leads${then}.${rival}`;
    }
    const append = this.#appends.findLast((one) => this.#holdersOf(one).includes(leader));
    if (append === undefined && leader.commit === 0)
      return `It waits for a majority to respond to ${leaderName}, which accepts no first write before that.${rival}`;
    if (append === undefined) return `It waits for the leader ${leaderName} to receive and append it.${rival}`;
    if (append.entry.term !== leader.term)
      return `It waits for ${leaderName} to commit an entry of its own term ${leader.term}.${rival}`;
    const voters = [...new Set([...leader.voters, ...leader.outgoing])];
    const count = voters.filter((id) => (leader.progress.get(id)?.match ?? 0) >= append.entry.index).length;
    return `It waits for a majority: ${leaderName} counts ${count} of ${voters.length} voters.${rival}`;
  }

  /** Why a member gets nothing from the leader that it knows, as a relative clause; null if it can. */
  #obstacle(member: MemberPicture, leader: MemberPicture): string | null {
    if (leader.condition !== 'running') return `which is ${leader.condition === 'frozen' ? 'frozen' : 'down'}`;
    if (leader.role !== 'leader') return 'which no longer leads';
    const paths = [pathOf(member.id, leader.id), pathOf(leader.id, member.id)];
    return paths.some((path) => this.#picture.links.get(path)?.isCut === true) ? 'to which its link is cut' : null;
  }

  #end(): string {
    const { returned, outcome, answer } = this.#operation;
    if (this.#droppedAt !== null)
      return `${this.#name} went down at ${secondsOf(this.#droppedAt)}, so its client gets no answer.`;
    const when = secondsOf(returned ?? this.#time);
    return outcome === 'done' ? `Answered at ${when}.` : `Ended at ${when}: ${answer ?? 'no reason is known'}.`;
  }
}

const entryName = ({ entry: { index, term } }: Append): string => `entry ${index} of term ${term}`;
