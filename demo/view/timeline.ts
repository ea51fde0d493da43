/** Summarizes a growing recording: each member's intervals in one role and term, and one sentence per event. */
import type { NodeId } from 'flotilla';
import type { MemberPicture, Picture } from '../../toolkit/trace/picture.ts';
import type { Recording } from '../../toolkit/trace/recording.ts';
import type { Condition, LinkRecord, TraceRecord } from '../../toolkit/trace/records.ts';
import { describeChange, type LinkTrouble, troubleOf } from './link-troubles.ts';
import { letterOf, unreachable, withLetters } from './names.ts';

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
}

const lettersOf = (ids: readonly NodeId[]): string => ids.map(letterOf).join(' ');

export class Timeline {
  readonly #recording: Recording;
  readonly #intervals: Map<NodeId, RoleInterval[]> = new Map();
  readonly #events: TimelineEvent[] = [];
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

  /** Takes in what was recorded since the last call. */
  #follow(): void {
    const { records } = this.#recording;
    for (; this.#done < records.length; this.#done++) {
      const record = records[this.#done];
      if (record !== undefined) this.#take(record);
    }
  }

  #take(record: TraceRecord): void {
    if (record.name === 'Links') {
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
    const last = this.#events.at(-1);
    if (condition === 'gone' && last?.at === at && last.text === `${name} steps down.`) this.#events.pop();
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
      if (wasThere && before.role === 'leader' && role !== 'leader') this.#say(at, `${name} steps down.`, [node]);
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
  const last = leader.log.start.index + leader.log.entries.length;
  if (leader.commit >= last) return null;
  const has = (id: NodeId): boolean => (leader.progress.get(id)?.match ?? 0) >= last;
  const missing = leader.voters.filter((id) => !has(id));
  const needed = Math.floor(leader.voters.length / 2) + 1;
  const count = leader.voters.length - missing.length;
  const reasons = missing.map((id) => {
    const condition = members.get(id)?.condition;
    return `${letterOf(id)}${condition === undefined || condition === 'running' ? '' : ` (${condition})`}`;
  });
  return (
    `Entry ${last} is stored on ${count} of ${leader.voters.length} voters and needs ${needed}. Waiting for ` +
    `${reasons.join(', ')}.`
  );
}
