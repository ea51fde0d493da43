/** Reports one member's trace to the pages of this browser that draw it, and cuts its links when they ask. */
import type { Group, NodeId } from 'flotilla';
import type { LinkBreaker } from '../../toolkit/devtools/link-breaker.ts';
import { type EventRecord, eventRecord } from '../../toolkit/trace/records.ts';
import { type Cut, type MemberFacts, type MemberName, TraceChannel, type TraceMessage } from './trace-channel.ts';

export interface TraceReporterInit<Command> {
  readonly group: Pick<Group<unknown, Command, unknown>, 'id' | 'memberId' | 'on' | 'log' | 'status' | 'diagnose'>;
  readonly breaker: LinkBreaker;
  readonly name: () => MemberName;
  readonly print: (command: Command) => string;
}

const checkEveryMs = 500;
/** More than the log view shows. */
const printedEntries = 60;
/** In a larger group, only the heartbeats among voters are reported. Nobody could follow the others. */
const mostLearnersWithHeartbeats = 4;

export class TraceReporter<Command> {
  readonly #init: TraceReporterInit<Command>;
  readonly #channel: TraceChannel;
  readonly #lock = `flotilla demo member ${crypto.randomUUID()}`;
  /** A leader's last `Progress` record of each member. The initial state of a trace lacks them. */
  readonly #progress = new Map<NodeId, EventRecord>();
  #records: EventRecord[] = [];
  #links: MemberFacts['links'] = [];
  #reportedFacts = '';
  /** The end of this member's isolation, which also cuts off members that join meanwhile. */
  #isolatedUntil = 0;
  /** Null until the lock is held. */
  #stopTrace: (() => void) | null = null;

  constructor(init: TraceReporterInit<Command>) {
    this.#init = init;
    this.#channel = new TraceChannel(init.group.id, (message) => this.#receive(message));
    const stopped = new Promise((resolve) => init.group.on('stopped', resolve));
    void navigator.locks.request(this.#lock, async () => {
      this.#restartTrace();
      const timer = setInterval(() => void this.#check(), checkEveryMs);
      if (init.group.status().stopped === null) await stopped;
      clearInterval(timer);
      this.#report();
      this.#channel.close();
    });
  }

  get #peers(): NodeId[] {
    return this.#init.group.status().member.members.flatMap(({ id, isSelf }) => (isSelf ? [] : id));
  }

  get #isIsolated(): boolean {
    return this.#isolatedUntil > performance.now();
  }

  /** The members with which this one exchanges nothing because of its own cuts. */
  get cutFrom(): readonly NodeId[] {
    return this.#peers.filter((peer) => this.#init.breaker.isCut(peer));
  }

  /** Applies the part of a cut that concerns this member. One end of a link suffices for both directions. */
  cut({ one, other, ms }: Cut): void {
    const { group, breaker } = this.#init;
    const isOwn = one === group.memberId;
    if (isOwn && other === null) this.#isolatedUntil = performance.now() + ms;
    // A shorter cut must not end the isolation.
    else if (this.#isIsolated) return;
    const ownPeers = other === null ? this.#peers : [other];
    const peers = isOwn ? ownPeers : other === null || other === group.memberId ? [one] : [];
    for (const peer of peers) if (ms > 0 || breaker.isCut(peer)) breaker.cut(peer, ms);
    // A cut of zero milliseconds ends on a timer.
    setTimeout(() => this.#report());
  }

  #receive(message: TraceMessage): void {
    if (message.kind === 'cut') this.cut(message);
    else if (message.kind === 'hello' && this.#stopTrace !== null) this.#restartTrace();
  }

  #restartTrace(): void {
    this.#stopTrace?.();
    this.#stopTrace = this.#init.group.on('trace', (event) => {
      if (event.name !== 'Decision') this.#add(eventRecord(event, 0));
    });
  }

  #add(record: EventRecord): void {
    if (record.role !== 'leader') this.#progress.clear();
    else if (record.name === 'Progress') this.#progress.set(record.member, record);
    if (isCrowdHeartbeat(record)) return;
    if (this.#records.push(record) === 1) queueMicrotask(() => this.#report());
    if (record.name !== 'InitState') return;
    const { state, conf, learners } = record;
    for (const progress of this.#progress.values()) this.#records.push({ ...progress, state, conf, learners });
  }

  async #check(): Promise<void> {
    const { group, breaker } = this.#init;
    const isolatedMs = this.#isolatedUntil - performance.now();
    for (const peer of this.#peers) if (isolatedMs > 0 && !breaker.isCut(peer)) breaker.cut(peer, isolatedMs);
    const connected = group.status().member.members.filter(({ connected, isSelf }) => connected && !isSelf);
    if (connected.map(({ id }) => id).join() !== this.#links.map(([id]) => id).join()) {
      const { peers } = await group.diagnose().catch(() => ({ peers: [] }));
      this.#links = connected.flatMap(({ id }) => {
        const link = peers.find(({ host }) => id.startsWith(host))?.link;
        return link ? [[id, link.kind] as const] : [];
      });
    }
    this.#report();
  }

  #report(): void {
    if (this.#stopTrace === null) return;
    const { group, name } = this.#init;
    const faults = { isHidden: document.hidden, isIsolated: this.#isIsolated, cutFrom: this.cutFrom };
    const facts = { ...name(), ...faults, links: this.#links };
    const factsText = JSON.stringify(facts);
    if (this.#records.length === 0 && factsText === this.#reportedFacts) return;
    const records = this.#records.map((record) => this.#withCommands(record));
    this.#records = [];
    this.#reportedFacts = factsText;
    this.#channel.send({ kind: 'report', member: group.memberId, lock: this.#lock, records, facts });
  }

  /** Adds the text of each command. A trace has only its bytes. */
  #withCommands(record: EventRecord): EventRecord {
    if (!('entry' in record || 'entries' in record)) return record;
    const { group, print } = this.#init;
    const log = group.log(printedEntries);
    const withText = <Entry extends { readonly index: number; readonly term: number }>(entry: Entry): Entry => {
      const command = log.find(({ index, term }) => index === entry.index && term === entry.term)?.command ?? null;
      return command === null ? entry : { ...entry, text: print(command) };
    };
    return 'entry' in record
      ? { ...record, entry: withText(record.entry) }
      : { ...record, entries: record.entries.map(withText) };
  }
}

function isCrowdHeartbeat(record: EventRecord): boolean {
  if (record.learners.length <= mostLearnersWithHeartbeats || !('msg' in record)) return false;
  const { kind, from, to } = record.msg;
  return kind.startsWith('Heartbeat') && !(record.conf[0].includes(from) && record.conf[0].includes(to));
}
