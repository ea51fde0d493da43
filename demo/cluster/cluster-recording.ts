/**
 * The recording of a real cluster, in the form that the lab's views draw. Records arrive with member ids, and are kept
 * that way too, because names arrive late and can change: the recording is then rebuilt with the new names.
 */
import type { NodeId } from 'flotilla';
import type { Picture } from '../../toolkit/trace/picture.ts';
import { Recording } from '../../toolkit/trace/recording.ts';
import type { LinkRecord, MessageRecord, TraceRecord } from '../../toolkit/trace/records.ts';
import { Timeline } from '../view/timeline.ts';
import { compareNames, renameMembers } from './rename-members.ts';

/** A record whose time is that of its arrival. */
type Untimed<Record> = Record extends unknown ? Omit<Record, 'at'> : never;

/** How long a message is shown. A real one takes a few milliseconds, too short to see. */
const flightMs = 250;
const mostRecords = 20_000;
/** When the recording is full, it keeps the messages of this period. */
const keptMessagesMs = 30_000;
/** A rebuild takes up to a quarter of a second, and a class joins all at once. */
const rebuildEveryMs = 2000;

export const emptyPicture: Picture = { members: new Map(), links: new Map() };

export class ClusterRecording {
  readonly #start = performance.now();
  readonly #restart: () => void;
  #records: TraceRecord[] = [];
  #names: ReadonlyMap<NodeId, NodeId> = new Map();
  /** The name under which each id is in `recording`. */
  readonly #usedNames = new Map<NodeId, NodeId>();
  #rebuiltAt = Number.NEGATIVE_INFINITY;
  /** Responses wait until their request is shown to have arrived. */
  #responses: { readonly due: number; readonly msg: MessageRecord }[] = [];
  #flights = 0;
  #sorted = { of: emptyPicture, picture: emptyPicture };
  /** The peers that each member has cut off. */
  readonly #cuts = new Map<NodeId, readonly NodeId[]>();
  /** How often a full recording was discarded. Each member must then be recorded again. */
  discards = 0;
  recording: Recording = new Recording();
  timeline: Timeline = new Timeline(this.recording);

  /** @param restart called when a full recording has been discarded */
  constructor(restart: () => void) {
    this.#restart = restart;
  }

  get now(): number {
    return performance.now() - this.#start;
  }

  /** Returns the members at a moment, in the order of their names. */
  pictureAt(time: number): Picture {
    const picture = this.recording.pictureAt(time);
    if (picture !== this.#sorted.of) {
      const members = new Map([...picture.members].sort(([one], [other]) => compareNames(one, other)));
      this.#sorted = { of: picture, picture: { ...picture, members } };
    }
    return this.#sorted.picture;
  }

  /** Returns the id under which the views know a member. */
  shownId(id: NodeId): NodeId {
    return this.#usedNames.get(id) ?? this.#nameOf(id);
  }

  /** Returns whether a member has a new name that the recording does not show yet. */
  awaitsName(id: NodeId): boolean {
    return this.shownId(id) !== this.#nameOf(id);
  }

  #nameOf(id: NodeId): NodeId {
    return this.#names.get(id) ?? (id.slice(0, 4) as NodeId);
  }

  /** A member keeps its name until it is given another. */
  setNames(names: ReadonlyMap<NodeId, NodeId>): void {
    this.#names = new Map([...this.#names, ...names]);
  }

  add(record: Untimed<TraceRecord>): void {
    const timed = { ...record, at: this.now } as TraceRecord;
    this.#records.push(timed);
    this.recording.add([this.#named(timed)], timed.at);
  }

  /** Shows a message in flight. */
  addMessage(msg: MessageRecord): void {
    if (msg.kind.endsWith('Response')) this.#responses.push({ due: this.now + flightMs, msg });
    else this.#addFlight(msg);
  }

  #addFlight(msg: MessageRecord): void {
    const sent = this.now;
    const lost = this.#isCut(msg.from, msg.to) ? sent + flightMs / 2 : null;
    this.add({ name: 'Flight', id: ++this.#flights, msg, sent, due: sent + flightMs, lost });
  }

  #isCut(one: NodeId, other: NodeId): boolean {
    return this.#cuts.get(one)?.includes(other) === true || this.#cuts.get(other)?.includes(one) === true;
  }

  setCuts(member: NodeId, peers: readonly NodeId[]): void {
    if (peers.join() === (this.#cuts.get(member) ?? []).join()) return;
    const before = this.#cutLinks();
    this.#cuts.set(member, peers);
    const links = this.#cutLinks();
    if ([...links.keys()].sort().join() === [...before.keys()].sort().join()) return;
    this.add({ name: 'Links', links: [...links.values()] });
  }

  #cutLinks(): ReadonlyMap<string, LinkRecord> {
    const cut = (from: NodeId, to: NodeId) => [`${from} ${to}`, { from, to, isCut: true, ms: null, loss: 0 }] as const;
    const pairs = [...this.#cuts].flatMap(([one, peers]) => peers.map((other) => [one, other] as const));
    return new Map(pairs.flatMap(([one, other]) => [cut(one, other), cut(other, one)]));
  }

  /** Adds the responses that are due, applies new names, and bounds the recording. */
  advance(): void {
    const { now } = this;
    for (const { msg } of this.#responses.filter(({ due }) => due <= now)) this.#addFlight(msg);
    this.#responses = this.#responses.filter(({ due }) => due > now);
    if (this.#records.length > mostRecords) this.#shorten();
    const isRenamed = [...this.#usedNames.keys()].some((id) => this.awaitsName(id));
    if (isRenamed && now - this.#rebuiltAt > rebuildEveryMs) this.#rebuild();
  }

  #shorten(): void {
    const since = this.now - keptMessagesMs;
    const kept = this.#records.filter((record) => record.at > since || !('msg' in record));
    const isDiscarded = kept.length > mostRecords / 2;
    this.#records = isDiscarded ? [] : kept;
    this.#rebuild();
    if (!isDiscarded) return;
    this.#cuts.clear();
    this.discards++;
    this.#restart();
  }

  #rebuild(): void {
    this.#usedNames.clear();
    this.recording = new Recording();
    this.timeline = new Timeline(this.recording);
    this.recording.add(
      this.#records.map((record) => this.#named(record)),
      this.now,
    );
    this.#rebuiltAt = this.now;
  }

  #named(record: TraceRecord): TraceRecord {
    return renameMembers(record, (id) => {
      const name = this.shownId(id);
      this.#usedNames.set(id, name);
      return name;
    });
  }
}
