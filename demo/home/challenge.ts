/**
 * One round of "Try to lose a boat": a group, the visitor's faults, the score and the story. Starting over replaces it.
 *
 * Faults are possible only once the round `hasBegun`. Before that, fewer than three members vote, and the two that a
 * fault leaves might be unable to elect a leader.
 */
import type { NodeId } from 'flotilla';
import type { Picture } from '../../toolkit/trace/picture.ts';
import { emptyPicture } from '../cluster/cluster-recording.ts';
import type { Frame, FrameCluster } from '../cluster/frame-cluster.ts';
import { TraceCollector } from '../cluster/trace-collector.ts';
import type { Boats } from '../live-example/boat.ts';
import type { BoatMember } from '../live-example/view.ts';
import { leaderOf } from '../view/timeline.ts';
import { BoatJournal } from './boat-journal.ts';
import { type Cable, cablesOf, names } from './cables.ts';
import { Score } from './score.ts';
import { type Prompt, Tour } from './tour.ts';

type OpenFrame = Extract<Frame<BoatMember>, { readonly state: 'open' }>;

/** The story prefers these places, which spread its boats over the sea. */
const storyPlaces = [5, 13, 17];

export class Challenge {
  readonly #cluster: FrameCluster<BoatMember>;
  readonly #tour = new Tour();
  readonly #unsubscribe: () => void;
  readonly collector: TraceCollector;
  readonly score: Score;
  readonly journal: BoatJournal;
  cuts: ReadonlySet<Cable> = new Set();
  picture: Picture = emptyPicture;
  /** The boats that any member has applied. */
  boats: Boats = {};
  /** Null until the round has begun. */
  prompt: Prompt | null = null;

  constructor(cluster: FrameCluster<BoatMember>, group: string) {
    this.#cluster = cluster;
    this.score = new Score(group, cluster.reset);
    this.journal = new BoatJournal(group);
    const earlier = cluster.reset?.group ?? null;
    if (earlier !== null) {
      Score.delete(earlier);
      BoatJournal.delete(earlier);
    }
    this.collector = new TraceCollector(group, () => {
      const { cluster: recording, members } = this.collector;
      recording.setNames(new Map([...members].map(([id, { name }]) => [id, name as NodeId])));
    });
    this.#unsubscribe = cluster.subscribe(() => this.#connect());
    this.#connect();
  }

  get hasBegun(): boolean {
    return this.prompt !== null;
  }

  get #open(): readonly OpenFrame[] {
    return this.#cluster.getFrames().filter((frame) => frame.state === 'open');
  }

  /** Listens to the open members, and applies each cut at both ends, so that it outlasts the closing of either. */
  #connect(): void {
    for (const { name, state } of this.#cluster.getFrames()) if (state !== 'open') this.journal.stopped(name);
    for (const { name, handle } of this.#open) {
      handle.member.onProgress((move, progress) => {
        this.journal.record(move, name, progress);
        if (progress !== 'acknowledged') return;
        this.score.acknowledge(move);
        this.#tour.written(move);
      });
      for (const cable of cablesOf(name)) {
        const peer = this.#open.find((other) => other.name !== name && cable.includes(other.name));
        if (peer !== undefined) handle.member.setCut(peer.handle.id, this.cuts.has(cable));
      }
    }
  }

  /** Brings the picture, the score and the prompt up to date. */
  advance(): void {
    const recording = this.collector.cluster;
    recording.advance();
    this.picture = recording.pictureAt(recording.now);
    for (const { handle } of this.#open) this.boats = { ...this.boats, ...handle.member.group.state };
    this.journal.notice(this.boats, this.score.acknowledged);
    if (!this.hasBegun && !this.#isFormed()) return;
    const { picture, cuts, boats, score } = this;
    for (const { name, handle } of this.#open) {
      const member = picture.members.get(name as NodeId);
      if (member !== undefined) void score.check(handle.member.group, member);
    }
    const closed = this.#cluster.getFrames().flatMap(({ name, state }) => (state === 'closed' ? name : []));
    const hasFreePlace = this.#freePlace() !== undefined;
    this.prompt = this.#tour.prompt({ picture, closed, cuts, boats, hasFreePlace, totals: score.totals });
  }

  #isFormed(): boolean {
    const leader = leaderOf(this.picture);
    const isSettled = ({ name }: OpenFrame): boolean => {
      const member = this.picture.members.get(name as NodeId);
      if (member?.condition !== 'running' || member.leader !== leader?.id || member.outgoing.length > 0) return false;
      return names.every((voter) => member.voters.includes(voter as NodeId));
    };
    return this.#open.filter(isSettled).length === names.length;
  }

  #freePlace(): number | undefined {
    const [first = [], ...others] = this.#open.map(({ handle }) => handle.member.freePlaces());
    const free = first.filter((place) => others.every((places) => places.includes(place)));
    return storyPlaces.find((place) => free.includes(place)) ?? free[0];
  }

  setCuts(cuts: readonly Cable[]): void {
    this.cuts = new Set(cuts);
    this.#connect();
  }

  toggle(cable: Cable): void {
    const others = [...this.cuts].filter((cut) => cut !== cable);
    this.setCuts(this.cuts.has(cable) ? others : [...others, cable]);
  }

  async perform(step: 'write' | 'contend' | 'isolate' | 'close'): Promise<void> {
    const leader = this.#open.find(({ name }) => name === leaderOf(this.picture)?.id);
    const [one, other] = this.#open.filter((frame) => frame !== leader);
    if (leader === undefined || one === undefined || other === undefined) return;
    if (step === 'close') this.#cluster.close(leader.name);
    if (step === 'isolate') this.setCuts(cablesOf(leader.name));
    const place = this.#freePlace();
    if (place === undefined) return;
    if (step === 'isolate') await leader.handle.member.launch(place);
    if (step === 'write') await one.handle.member.launch(place);
    if (step === 'contend') {
      const [first, second] = await Promise.all([one, other].map(({ handle }) => handle.member.launch(place)));
      if (first === 'acknowledged' && second === 'refused') this.#tour.contested(one.name, other.name);
      if (first === 'refused' && second === 'acknowledged') this.#tour.contested(other.name, one.name);
    }
  }

  /** Call this when the group has been deleted. */
  discard(): void {
    this.#unsubscribe();
    this.collector.stop();
  }
}
