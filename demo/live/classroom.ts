/**
 * What a page shows of its class: the traces of the members in this browser, and the summaries of those on other
 * devices, merged into one recording under the members' names.
 */
import type { NodeId, Present } from 'flotilla';
import { lastOf, type MemberPicture, type Picture } from '../../toolkit/trace/picture.ts';
import type { ClusterRecording } from '../cluster/cluster-recording.ts';
import { TraceCollector } from '../cluster/trace-collector.ts';
import { bestInformed } from '../view/geometry.ts';
import { unreachable } from '../view/names.ts';
import { inMs, keepDoing } from '../view/pace.ts';
import { AbsentVoters } from './absent-voters.ts';
import type { ClassMember } from './class-member.ts';
import { uniqueNames, type ClassPresence, idOf, shortId } from './class-presence.ts';
import { SummaryRecords } from './summary-records.ts';

const refreshEveryMs = 200;
/** How long a departed member without a vote stays visible. */
const departedShownMs = 30_000;
/** The duration of a cut. It is fixed, because a request to heal it could not reach another device. */
export const cutMs = 10_000;
/** A request must leave before its link is cut. Otherwise it arrives when the cut ends, and starts another. */
const requestLeadMs = 500;

export interface ClassroomInit {
  readonly group: string;
  /** The member through which the page sees other devices; null while it has none. */
  readonly home: () => ClassMember | null;
  /** The page's own member, with a callback for the unique form of its name. A page with frames has none. */
  readonly own?: { readonly id: NodeId; readonly named: (name: string) => void };
}

export class Classroom {
  readonly #init: ClassroomInit;
  readonly #stopRefreshing: () => void;
  readonly #remote = new Map<NodeId, SummaryRecords>();
  readonly #absentVoters = new AbsentVoters();
  #absent: ReadonlyMap<NodeId, string> = new Map();
  #discards = 0;
  #ids: readonly NodeId[] = [];
  readonly collector: TraceCollector;
  /** The number of members on pages of another version, of which this one can show nothing. */
  incompatible = 0;

  constructor(init: ClassroomInit) {
    this.#init = init;
    this.collector = new TraceCollector(init.group, () => this.#assignNames());
    this.#stopRefreshing = keepDoing(() => this.#look(), inMs(refreshEveryMs));
  }

  get cluster(): ClusterRecording {
    return this.collector.cluster;
  }

  get #present(): readonly Present<ClassPresence>[] {
    return this.#init.home()?.group.presence.all ?? [];
  }

  /** Returns the members at a moment, with those that have just left. */
  pictureAt(time: number): Picture {
    const { timeline } = this.cluster;
    const picture = this.cluster.pictureAt(time);
    const { voters = [], outgoing = [] } = bestInformed(picture) ?? {};
    const isShown = ({ id, condition, term }: MemberPicture): boolean => {
      if (condition !== 'gone' || voters.includes(id) || outgoing.includes(id)) return true;
      // A member that was never seen is drawn only for its vote.
      if (term === 0) return false;
      const since = timeline.intervals.get(id)?.findLast(({ from }) => from <= time)?.from ?? time;
      return time - since < departedShownMs;
    };
    const shown = [...picture.members].filter(([, member]) => isShown(member));
    return shown.length === picture.members.size ? picture : { ...picture, members: new Map(shown) };
  }

  /** Returns the member id behind a name in the picture; undefined if that member is gone. */
  idOf(shown: NodeId): NodeId | undefined {
    return this.#ids.find((id) => this.cluster.shownId(id) === shown);
  }

  /** Cuts the link between two members for a while or, without `other`, all links of one. */
  cut(one: NodeId, other: NodeId | null): void {
    const first = this.idOf(one);
    const second = other === null ? null : this.idOf(other);
    if (first === undefined || second === undefined) return;
    const cut = { one: first, other: second, ms: cutMs };
    const isRemote = this.#remote.has(first);
    if (isRemote) this.#init.home()?.requestCut(cut);
    setTimeout(() => this.collector.cut(cut), isRemote ? requestLeadMs : 0);
  }

  #assignNames(): void {
    const { members } = this.collector;
    const local = [...members].flatMap(([member, facts]) => (facts.isRunning ? { ...facts, member } : []));
    const remote = this.#present.flatMap(({ member, value }) => (members.has(member) ? [] : { ...value, member }));
    const present = uniqueNames([...local, ...remote]);
    const home = this.#init.home();
    this.#absent = home === null ? new Map() : this.#absentVoters.update(home.group, present);
    // Absent voters come last, so that they take no name from a member that is here.
    const absent = [...this.#absent].map(([member, name]) => ({ member, name, namedAt: Number.MAX_VALUE }));
    const names = absent.length === 0 ? present : uniqueNames([...local, ...remote, ...absent]);
    const { own } = this.#init;
    this.#ids = [...present.keys()];
    this.cluster.setNames(new Map([...names].map(([id, name]) => [id, idOf(name, id === own?.id)])));
    const ownName = own && names.get(own.id);
    // The member's last report may precede a change of its name.
    if (own && ownName !== undefined && members.get(own.id)?.name === this.#init.home()?.name.name) own.named(ownName);
  }

  #look(): void {
    const { cluster } = this;
    if (this.#discards !== cluster.discards) this.#remote.clear();
    this.#discards = cluster.discards;
    this.#assignNames();
    const summarized = this.#addSummaries();
    for (const [id, records] of this.#remote) {
      if (this.collector.members.has(id)) this.#remote.delete(id);
      else if (!summarized.has(id)) records.addSilence();
    }
    cluster.advance();
    this.#addUnseenVoters();
  }

  /** Draws the voters from which this page has no record, because they count towards the majority. */
  #addUnseenVoters(): void {
    const { cluster } = this;
    for (const node of this.#absent.keys()) {
      if (cluster.awaitsName(node) || cluster.pictureAt(cluster.now).members.has(cluster.shownId(node))) continue;
      cluster.add({ name: 'Condition', node, condition: 'gone', troubles: [unreachable] });
    }
  }

  /** Returns the members on other devices that have a current summary. */
  #addSummaries(): ReadonlySet<NodeId> {
    const { cluster } = this;
    const summarized = new Set<NodeId>();
    const { group } = this.#init.home() ?? {};
    const home = group && cluster.recording.pictureAt(cluster.now).members.get(cluster.shownId(group.memberId));
    if (group === undefined || home === undefined) return summarized;
    const { members } = group.status().member;
    const { all, invalid } = group.presence;
    const ids = new Map([...members.map(({ id }) => id), ...this.#ids].map((id) => [shortId(id), id]));
    const local = {
      voters: members.flatMap(({ id, kind }) => (kind === 'voter' ? id : [])),
      learners: members.flatMap(({ id, kind }) => (kind === 'voter' ? [] : id)),
      entryAt: (index: number, term: number) => this.collector.entryAt(index, term),
      lastIndex: lastOf(home.log),
      idOf: (short: string) => ids.get(short) ?? (short.slice(0, 4) as NodeId),
    };
    this.incompatible = invalid.length;
    for (const { member, value } of all) {
      if (this.collector.members.has(member) || members.find(({ id }) => id === member)?.connected === false) continue;
      const records = this.#remote.get(member) ?? new SummaryRecords(member, cluster);
      this.#remote.set(member, records);
      records.add(value, local);
      summarized.add(member);
    }
    return summarized;
  }

  stop(): void {
    this.#stopRefreshing();
    this.collector.stop();
  }
}
