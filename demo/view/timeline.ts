/** Summarizes a growing recording: each member's intervals in one role and term, and one sentence per event. */
import type { NodeId } from 'flotilla';
import {
  draw,
  emptyPicture,
  lastOf,
  type MemberPicture,
  pathOf,
  type Picture,
  termIn,
} from '../../toolkit/trace/picture.ts';
import type { Recording } from '../../toolkit/trace/recording.ts';
import type { Condition, EntryRecord, LinkRecord, LinksRecord, TraceRecord } from '../../toolkit/trace/records.ts';
import { ClientRetries, receiverOf, type Submission, type Trail } from './client-retries.ts';
import { describeChange, type LinkTrouble, troubleOf } from './link-troubles.ts';
import { letterOf, unreachable, withLetters } from './names.ts';
import { StepDowns } from './step-downs.ts';
import { Truncations } from './truncations.ts';

/** A member was the same from a moment until the next interval. */
export interface RoleInterval {
  readonly from: number;
  readonly role: MemberPicture['role'];
  readonly term: number;
  readonly condition: Condition;
}

export interface TimelineEvent {
  readonly at: number;
  readonly text: string;
  /** The members that it is about. */
  readonly nodes: readonly NodeId[];
  readonly weight: 'great' | 'small';
  /** Marks the events that explain why a command has left a log, or has come back. */
  readonly topic?: 'truncation' | 'retry';
}

/** Links were cut from one moment until another, which is null while they still are. */
export interface Partition {
  readonly from: number;
  to: number | null;
  /** The cluster just after the cut. */
  readonly picture: Picture;
}

const lettersOf = (ids: readonly NodeId[]): string => ids.map(letterOf).join(' ');

export class Timeline {
  readonly #recording: Recording;
  readonly #intervals: Map<NodeId, RoleInterval[]> = new Map();
  readonly #events: TimelineEvent[] = [];
  readonly #truncations = new Truncations();
  readonly #retries = new ClientRetries();
  readonly #stepDowns = new StepDowns();
  readonly #partitions: Partition[] = [];
  /** The cluster before the next record. */
  #picture = emptyPicture;
  #done = 0;
  #commit = 0;
  #version = 0;
  #links: readonly LinkRecord[] = [];
  readonly #troubles: Map<NodeId, LinkTrouble[]> = new Map();

  constructor(recording: Recording) {
    this.#recording = recording;
  }

  get intervals(): ReadonlyMap<NodeId, readonly RoleInterval[]> {
    this.#follow();
    return this.#intervals;
  }

  /** What was wrong with the links of a member. */
  get troubles(): ReadonlyMap<NodeId, readonly LinkTrouble[]> {
    this.#follow();
    return this.#troubles;
  }

  /** In the order of time. */
  get events(): readonly TimelineEvent[] {
    this.#follow();
    return this.#events;
  }

  /** In the order of time. Each further cut begins another one. */
  get partitions(): readonly Partition[] {
    this.#follow();
    return this.#partitions;
  }

  /** Returns the way of the operation with this id, up to the end of the recording. */
  trailOf(id: number): Trail | undefined {
    this.#follow();
    return this.#retries.trailOf(id);
  }

  /** Returns whether a leader has appended this entry for a client's retry. */
  readonly isRetry = (entry: EntryRecord): boolean => {
    this.#follow();
    return this.#retries.isRetry(entry);
  };

  /** Takes in what was recorded since the last call. */
  #follow(): void {
    const { records } = this.#recording;
    for (; this.#done < records.length; this.#done++) {
      const record = records[this.#done];
      if (record === undefined) continue;
      this.#take(record);
      this.#explainLogs(record);
      this.#picture = draw(this.#picture, record);
    }
  }

  #explainLogs(record: TraceRecord): void {
    const { at } = record;
    const { members } = this.#picture;
    const explain = (topic: 'truncation' | 'retry', text: string, node: NodeId): void => {
      this.#events.push({ at, text, nodes: [node], weight: 'great', topic });
    };
    for (const submission of this.#retries.take(record, members)) {
      const { write, to, isRetry } = submission;
      if (isRetry) explain('retry', retryText(submission), write.node);
      else if (to !== write.node)
        this.#say(at, `${letterOf(write.node)} forwards the write (${write.text}) to ${receiverOf(submission)}.`, [
          write.node,
        ]);
    }
    if (record.name === 'Operation' && record.outcome === null && members.get(record.node)?.leader === null)
      this.#say(at, `${letterOf(record.node)} knows no leader, so the request waits (${record.text}).`, [record.node]);
    if (!('role' in record)) return;
    this.#stepDowns.take(record);
    const { node } = record;
    if (record.name === 'Replicate' && this.#retries.isRetry(record.entry)) {
      const { index, term, text } = record.entry;
      explain('retry', `${letterOf(node)} appends the retry (${text}) as a new entry ${index} of term ${term}.`, node);
    }
    const member = members.get(node);
    const truncation = member === undefined ? null : this.#truncations.take(record, member);
    if (truncation !== null) explain('truncation', truncation, node);
  }

  #take(record: TraceRecord): void {
    if (record.name === 'Links') {
      this.#notePartition(record);
      this.#linksChanged(record.at, record.links);
      return;
    }
    if (record.name === 'Note') {
      this.#say(record.at, withLetters(record.text), record.nodes);
      return;
    }
    if (record.name === 'Operation') {
      if (record.outcome === null)
        this.#say(record.at, `A client sends a request to ${letterOf(record.node)}: ${record.text}`, [record.node]);
      else this.#say(record.at, answerText(record), [record.node], record.outcome === 'done' ? 'small' : 'great');
      return;
    }
    if (!('node' in record)) return;
    if (record.name === 'Condition') this.#condition(record);
    else if ('role' in record) this.#event(record);
  }

  #notePartition(record: LinksRecord): void {
    const { at, links } = record;
    const cuts = links.filter(({ isCut }) => isCut);
    const latest = this.#partitions.at(-1);
    if (cuts.length === 0 && latest !== undefined) latest.to ??= at;
    if (cuts.some(({ from, to }) => this.#picture.links.get(pathOf(from, to))?.isCut !== true))
      this.#partitions.push({ from: at, to: null, picture: draw(this.#picture, record) });
  }

  #linksChanged(at: number, links: readonly LinkRecord[]): void {
    this.#say(at, describeChange(this.#links, links), []);
    this.#links = links;
    for (const node of this.#intervals.keys()) {
      const troubles = this.#troubles.get(node) ?? [];
      const trouble = troubleOf(node, links, at);
      if (trouble.text === (troubles.at(-1)?.text ?? '')) continue;
      troubles.push(trouble);
      this.#troubles.set(node, troubles);
    }
  }

  #condition({ at, node, condition, troubles }: Extract<TraceRecord, { readonly name: 'Condition' }>): void {
    const before = this.#intervals.get(node)?.at(-1);
    if (before?.condition === condition) return;
    this.#interval(node, { role: 'follower', term: 0, ...before, from: at, condition });
    // A start takes a moment, and the member is back after it.
    if (before === undefined || condition === 'starting') return;
    const texts = {
      gone: troubles.includes(unreachable) ? 'is unreachable' : 'is down',
      frozen: 'is frozen: it keeps its memory but does not run',
      running: 'is back',
    };
    const name = letterOf(node);
    // A leader that closes steps down first, which is no news of its own.
    const stepDown = this.#events.findLastIndex(
      (event) => event.at === at && event.text.startsWith(`${name} steps down`),
    );
    if (condition === 'gone' && stepDown >= 0) this.#events.splice(stepDown, 1);
    this.#say(at, `${name} ${texts[condition]}.`, [node]);
  }

  #event(record: Extract<TraceRecord, { readonly role: unknown }>): void {
    const { at, node, role, state } = record;
    const { term, commit } = state;
    const before = this.#intervals.get(node)?.at(-1);
    const name = letterOf(node);
    const wasThere = before?.condition === 'running';
    const isNew = !wasThere || before.role !== role || before.term !== term;
    if (isNew) {
      const isFirst = (this.#intervals.get(node)?.length ?? 0) < 2;
      if (!isFirst && !wasThere) this.#say(at, `${name} is back.`, [node]);
      if (wasThere && before.role === 'leader' && role !== 'leader') {
        const leader = this.#picture.members.get(node);
        const reason = leader === undefined ? null : this.#stepDowns.reasonFor(record, leader);
        this.#say(at, `${name} steps down${reason === null ? '' : `: ${reason}`}.`, [node]);
      }
      if (role === 'candidate') this.#say(at, `${name} starts an election for term ${term}.`, [node]);
      const led = before?.role === 'leader' && before.term === term;
      if (role === 'leader' && !led) this.#say(at, `${name} becomes leader in term ${term}.`, [node]);
      this.#interval(node, { from: at, role, term, condition: 'running' });
    }
    if (record.name === 'InitState') this.#commit = Math.max(this.#commit, commit);
    if (role === 'leader' && commit > this.#commit) {
      this.#commit = commit;
      this.#say(at, `Entry ${commit} is committed.`, [node], 'small');
    }
    switch (record.name) {
      case 'ChangeConf':
        this.#say(
          at,
          `${name} proposes a membership change${record.reason === undefined ? '' : `: ${record.reason}`}.`,
          [node],
        );
        break;
      case 'ApplyConfChange': {
        const { version, voters, outgoing, learners } = record.configuration;
        if (version <= this.#version) break;
        this.#version = version;
        const joint = outgoing.length > 0 ? `, jointly with ${lettersOf(outgoing)}` : '';
        const others = learners.length > 0 ? `; learners: ${lettersOf(learners)}` : '';
        this.#say(at, `Voters: ${lettersOf(voters)}${joint}${others}.`, voters);
        break;
      }
      case 'SnapshotTaken':
        this.#say(at, `${name} takes a snapshot at entry ${record.snapshot.index}.`, [node], 'small');
        break;
      case 'SnapshotInstalled':
        this.#say(at, `${name} installs a snapshot at entry ${record.snapshot.index}.`, [node]);
        break;
      case 'TransferStart':
        this.#say(at, `${name} transfers leadership to ${letterOf(record.target)}.`, [node]);
        break;
      default:
        break;
    }
  }

  #interval(node: NodeId, interval: RoleInterval): void {
    const list = this.#intervals.get(node) ?? [];
    this.#intervals.set(node, list);
    list.push(interval);
  }

  #say(at: number, text: string, nodes: readonly NodeId[], weight: TimelineEvent['weight'] = 'great'): void {
    this.#events.push({ at, text, nodes, weight });
  }
}

function retryText(submission: Submission): string {
  const { node, text } = submission.write;
  const name = letterOf(node);
  const how = submission.to === node ? `${name} now leads` : `${name} sends it to ${receiverOf(submission)}`;
  return `The client of ${name} has no result yet, so its write is retried (${text}): ${how}.`;
}

function answerText({ node, text, outcome, answer }: Extract<TraceRecord, { readonly name: 'Operation' }>): string {
  const client = `The client of ${letterOf(node)}`;
  if (outcome === 'done') {
    if (!text.endsWith('?')) return `${client} receives success (${text}).`;
    return `${client} reads ${text.slice(0, -1)} = ${answer === 'null' ? 'nothing' : answer}.`;
  }
  return outcome === 'unknown'
    ? `${client} gets no result, so the outcome is unknown (${text}).`
    : `${client} receives a failure (${text}).`;
}

/** The running leader of the latest term. */
export function leaderOf(picture: Picture): MemberPicture | null {
  const leaders = [...picture.members.values()].filter(
    ({ role, condition }) => role === 'leader' && condition === 'running',
  );
  return leaders.sort((one, other) => other.term - one.term)[0] ?? null;
}

/** What holds up the newest entry of a leader, in a sentence; null if nothing does. */
export function whyNotCommitted({ members }: Picture, leader: MemberPicture): string | null {
  const last = lastOf(leader.log);
  if (leader.commit >= last) return null;
  const term = termIn(leader.log, last);
  if (term !== leader.term)
    return `Entry ${last} is from term ${term}, so it commits only together with an entry from term ${leader.term}.`;
  const isMissing = (id: NodeId): boolean => (leader.progress.get(id)?.match ?? 0) < last;
  const tally = (voters: readonly NodeId[], name: string): string => {
    const count = voters.filter((id) => !isMissing(id)).length;
    return `${count} of ${voters.length} ${name} (a majority is ${Math.floor(voters.length / 2) + 1})`;
  };
  const joint = leader.outgoing.length > 0 ? `, and by ${tally(leader.outgoing, 'outgoing voters')}` : '';
  const missing = [...new Set([...leader.voters, ...leader.outgoing])].filter(isMissing).map((id) => {
    const condition = members.get(id)?.condition;
    return `${letterOf(id)}${condition === undefined || condition === 'running' ? '' : ` (${condition})`}`;
  });
  const waiting = missing.length > 0 ? ` Waiting for ${missing.join(', ')}.` : '';
  return `Entry ${last} is acknowledged by ${tally(leader.voters, 'voters')}${joint}.${waiting}`;
}
