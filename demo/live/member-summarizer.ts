/** Summarizes a member for other devices, compactly enough to broadcast a few times per second. */
import { Recording } from '../../toolkit/trace/recording.ts';
import { eventRecord, type MessageRecord } from '../../toolkit/trace/records.ts';
import { tickMs } from '../cluster/timing.ts';
import { type DemoGroup, type SentMessage, type MemberSummary, shortId } from './class-presence.ts';

const shownEntries = 40;
const keptMessages = 12;
/** The number of records after which the recording restarts, because only the latest picture is needed. */
const mostRecords = 5000;

/** Messages that come all the time, and say nothing new. */
const routineKinds = new Set(['Heartbeat', 'HeartbeatResponse', 'Fetch', 'FetchRefused', 'Report']);

export class MemberSummarizer {
  readonly #group: DemoGroup;
  #recording = new Recording();
  #stop: () => void = () => undefined;
  #sent: SentMessage[] = [];
  /** How many messages were sent before those that are kept. */
  #forgotten = 0;

  constructor(group: DemoGroup) {
    this.#group = group;
    this.#listen();
  }

  /** A new trace listener first receives the whole state. */
  #listen(): void {
    this.#stop();
    this.#recording = new Recording();
    this.#stop = this.#group.on('trace', (event) => {
      if (event.name === 'Decision') return;
      const record = eventRecord(event, performance.now());
      this.#recording.add([record], record.at);
      if ('msg' in record && record.name.startsWith('Send')) this.#keep(record.msg);
    });
  }

  #keep({ kind, from, to, term = 0, reject, count }: MessageRecord): void {
    if (routineKinds.has(kind) || from === to) return;
    this.#sent.push({ to: shortId(to), kind, term, reject: reject === true, count: Number(count ?? 0) });
    if (this.#sent.length <= keptMessages) return;
    this.#sent.shift();
    this.#forgotten++;
  }

  get sent(): { readonly first: number; readonly messages: readonly SentMessage[] } {
    return { first: this.#forgotten, messages: [...this.#sent] };
  }

  /** Without the timer, nothing changes while nothing happens. */
  draw({ hasTimer, isHidden }: { readonly hasTimer: boolean; readonly isHidden: boolean }): MemberSummary | null {
    if (this.#recording.records.length > mostRecords) this.#listen();
    const member = this.#recording.pictureAt(Number.POSITIVE_INFINITY).members.get(this.#group.memberId);
    if (member === undefined) return null;
    const { role, term, vote, leader, commit, applied, durable, log, timer } = member;
    const hidden = Math.max(0, log.entries.length - shownEntries);
    const before = log.entries[hidden - 1] ?? log.start;
    const left = timer === null || !hasTimer ? null : timer.ticks * tickMs - (performance.now() - timer.at);
    return {
      ...{ role, term, commit, applied, durable },
      vote: vote && shortId(vote),
      leader: leader && shortId(leader),
      start: [before.index, before.term],
      terms: log.entries.slice(hidden).map((entry) => entry.term),
      voters: [],
      learners: [],
      timer: left && Math.max(0, left),
      isHidden,
    };
  }
}
