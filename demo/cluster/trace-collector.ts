/** Collects the traces of a group's members in this browser, whether they run in frames or in tabs. */
import type { NodeId } from 'flotilla';
import { pathOf } from '../../toolkit/trace/picture.ts';
import type { EntryRecord } from '../../toolkit/trace/records.ts';
import { ClusterRecording } from './cluster-recording.ts';
import { type Cut, type MemberFacts, TraceChannel, type TraceReport } from './trace-channel.ts';

export interface LocalMember extends MemberFacts {
  /** Identifies this run of the member. */
  readonly lock: string;
  readonly isRunning: boolean;
}

/** About 25 days. */
const longestTimerMs = 2 ** 31 - 1;
const keptEntries = 200;
const transportNames: Readonly<Record<string, string>> = { webrtc: 'WebRTC', 'broadcast-channel': 'BroadcastChannel' };

export class TraceCollector {
  readonly #channel: TraceChannel;
  readonly #stopping = new AbortController();
  readonly #members = new Map<NodeId, LocalMember>();
  readonly #membersChanged: () => void;
  /** The latest entries of all these members, by index and term. */
  readonly #entries = new Map<string, EntryRecord>();
  /** Whether any member has had a link so far. */
  hasLinked = false;
  readonly cluster: ClusterRecording = new ClusterRecording(() => this.#channel.send({ kind: 'hello' }));

  /** @param membersChanged called when a member appears or is renamed, before its records are added */
  constructor(group: string, membersChanged: () => void) {
    this.#membersChanged = membersChanged;
    this.#channel = new TraceChannel(group, (message) => {
      if (message.kind === 'report') this.#receive(message);
    });
    this.#channel.send({ kind: 'hello' });
  }

  /** Includes the members that have stopped. */
  get members(): ReadonlyMap<NodeId, LocalMember> {
    return this.#members;
  }

  /** The name of each open link's transport, by `pathOf` in both directions. */
  get transports(): ReadonlyMap<string, string> {
    const names = new Map<string, string>();
    for (const [id, { links, isRunning }] of this.#members) {
      for (const [peer, kind] of isRunning ? links : []) {
        const one = this.cluster.shownId(id);
        const other = this.cluster.shownId(peer);
        const name = transportNames[kind] ?? kind;
        names.set(pathOf(one, other), name).set(pathOf(other, one), name);
      }
    }
    return names;
  }

  /** Returns an entry as a member in this browser has reported it. */
  entryAt(index: number, term: number): EntryRecord | undefined {
    return this.#entries.get(`${index} ${term}`);
  }

  #keep(entries: readonly EntryRecord[]): void {
    for (const entry of entries.slice(-keptEntries)) this.#entries.set(`${entry.index} ${entry.term}`, entry);
    for (const key of this.#entries.keys()) {
      if (this.#entries.size <= keptEntries) return;
      this.#entries.delete(key);
    }
  }

  /** Asks the members in this browser to cut their links. */
  cut(cut: Cut): void {
    this.#channel.send({ kind: 'cut', ...cut });
  }

  /** Cuts all links of a member until further notice, or heals them. */
  setIsolated(id: NodeId, isIsolated: boolean): void {
    this.cut({ one: id, other: null, ms: isIsolated ? longestTimerMs : 0 });
  }

  isIsolated(id: NodeId): boolean {
    return this.#members.get(id)?.isIsolated === true;
  }

  #receive({ member, lock, records, facts }: TraceReport): void {
    const before = this.#members.get(member);
    const isNewRun = before?.lock !== lock;
    // Without the initial state, the records would be drawn onto an empty log. The answer to `hello` follows.
    if (isNewRun && !records.some(({ name }) => name === 'InitState')) return;
    if (!isNewRun && !before.isRunning) return;
    this.#members.set(member, { ...facts, lock, isRunning: true });
    if (isNewRun || before.name !== facts.name) this.#membersChanged();
    if (isNewRun) this.#watch(member, lock);
    this.hasLinked ||= facts.links.length > 0;
    const { cluster } = this;
    cluster.setCuts(member, facts.cutFrom);
    for (const record of records) {
      cluster.add(record);
      if ('entry' in record || 'entries' in record) this.#keep('entry' in record ? [record.entry] : record.entries);
      if ('msg' in record && record.name.startsWith('Send') && record.msg.to !== member) cluster.addMessage(record.msg);
    }
    if (isNewRun || before.isHidden !== facts.isHidden) {
      cluster.add({
        name: 'Condition',
        node: member,
        condition: 'running',
        troubles: facts.isHidden ? ['hidden'] : [],
      });
    }
    cluster.advance();
  }

  #watch(id: NodeId, lock: string): void {
    const stopped = (): void => {
      const member = this.#members.get(id);
      if (member?.lock !== lock) return;
      this.#members.set(id, { ...member, isRunning: false });
      this.cluster.setCuts(id, []);
      this.cluster.add({ name: 'Condition', node: id, condition: 'gone', troubles: [] });
    };
    navigator.locks.request(lock, { mode: 'shared', signal: this.#stopping.signal }, stopped).catch(() => undefined);
  }

  stop(): void {
    this.#stopping.abort();
    this.#channel.close();
  }
}
