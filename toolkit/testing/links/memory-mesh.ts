/**
 * An in-process mesh for tests: hosts of the same group connect immediately. Keys and secrets are not verified, because
 * no third party can intercept a link. Exclusions and admission control apply as in a real mesh.
 */
import { relationOf } from '../../../src/identity/group-generation.ts';
import type { RefusalReason } from '../../../src/identity/refusals.ts';
import { type GroupId, type HostId, hostOf } from '../../../src/ids.ts';
import { closedLocally, type Lane, type LinkEnd, type LinkProgress } from '../../../src/transport/link.ts';
import type { GroupMessage } from '../../../src/transport/messages.ts';
import type {
  Admission,
  Connector,
  ConnectorFactory,
  ExclusionReason,
  FrameListener,
  TransportDiagnosis,
  GroupEntry,
  GroupFrame,
  GroupListener,
  PeerLink,
  RoomOffer,
  AdmissionDenial,
} from '../../../src/transport/transport.ts';
import { decodeFrameOf, encodeFrame, wireMinor } from '../../../src/transport/wire/frame-codec.ts';
import type { Throttle } from '../throttle.ts';
import { type Defer, MemoryLink } from './memory-link.ts';

interface Joined {
  entry: GroupEntry;
  readonly listener: GroupListener;
  /** Whether the listener was last notified that it holds the bootstrap token. */
  hasToken: boolean;
}

interface Guest extends Joined {
  readonly host: HostId;
}

interface Participant {
  readonly host: HostId;
  readonly minor: number;
  readonly received: FrameListener;
  readonly groups: Map<GroupId, Joined>;
  readonly links: Map<HostId, MemoryPeerLink>;
  readonly defer: Defer;
}

/** The hosts that share a signaling topic (one server and one group), in joining order. */
interface Topic {
  readonly present: Set<Joined>;
  isFounded: boolean;
}

/** The simulated network between the hosts of a `MemoryMesh`. */
export interface MemoryNetwork {
  /** Delivers a frame to a host, later. Frames from one host to another arrive in order. */
  carry(from: HostId, to: HostId, deliver: () => void): void;
  /** Whether two hosts can open a link now. */
  canLink(one: HostId, other: HostId): boolean;
  /** Creates the bandwidth limit for one direction of a new link. */
  createThrottle?(from: HostId, to: HostId): Throttle;
}

export class MemoryMesh {
  readonly #participants = new Set<Participant>();
  readonly #topics = new Map<string, Topic>();
  /**
   * For each group entry, the peers with which an admission check is in progress. A host that rejoins has a new entry.
   */
  readonly #meetings = new WeakMap<Joined, WeakSet<Joined>>();
  readonly #defer: Defer;
  readonly #network: MemoryNetwork;

  /**
   * @param defer runs callbacks later, in the order in which they were given
   * @param network by default all hosts reach each other
   */
  constructor(
    defer: Defer = queueMicrotask,
    network: MemoryNetwork = { carry: (_from, _to, deliver) => defer(deliver), canLink: () => true },
  ) {
    this.#defer = defer;
    this.#network = network;
  }

  /** Whether the host has a link to any other. */
  hasLinks(host: HostId): boolean {
    return this.#at(host).some(({ links }) => links.size > 0);
  }

  /** Connects two hosts in all groups that they share, unless they are already connected. */
  connect(one: HostId, other: HostId): void {
    for (const here of this.#at(one)) {
      for (const there of this.#at(other)) for (const group of here.groups.keys()) this.#introduce(here, there, group);
    }
  }

  /** Closes the link between two hosts at both ends. */
  disconnect(one: HostId, other: HostId): void {
    for (const { links } of this.#at(one)) links.get(other)?.close();
    for (const { links } of this.#at(other)) links.get(one)?.close();
  }

  #at(host: HostId): readonly Participant[] {
    return [...this.#participants].filter((participant) => participant.host === host);
  }

  /**
   * Returns the connector factory for a host.
   * @param minor the minor version of the wire format that the host advertises
   */
  connector(host: HostId, minor: number = wireMinor): ConnectorFactory {
    return (received) =>
      this.#connect({ host, minor, received, groups: new Map(), links: new Map(), defer: this.#defer });
  }

  #connect(participant: Participant): Connector {
    const { groups, links } = participant;
    this.#participants.add(participant);
    return {
      join: (entry, listener) => {
        const { group } = entry.credentials;
        const joined: Joined = { entry, listener, hasToken: false };
        groups.set(group, joined);
        this.#defer(() => {
          if (groups.get(group) !== joined) return;
          listener.signalingChanged(entry.signalingUrl === null ? 'none' : 'connected');
          this.#enter(joined);
          this.#linkToOthers(participant, group);
        });
        return () => {
          groups.delete(group);
          this.#exit(joined);
          for (const link of [...links.values()]) link.goodbye(group);
        };
      },
      host: participant.host,
      rendezvousChanged: (group) => this.#defer(() => this.#linkToOthers(participant, group)),
      changeMember: (group, member) => {
        const joined = groups.get(group);
        if (joined === undefined) return;
        for (const link of [...links.values()]) link.leave(group);
        joined.entry = { ...joined.entry, member };
        this.#defer(() => {
          if (groups.get(group) === joined) this.#linkToOthers(participant, group);
        });
      },
      founded: (group) => {
        const joined = groups.get(group);
        const topic = joined === undefined ? undefined : this.#topics.get(topicOf(joined));
        if (joined === undefined || topic?.present.has(joined) !== true) return;
        topic.isFounded = true;
        this.#passToken(topic);
      },
      reach: { tabs: true, others: true },
      diagnose: (group) => Promise.resolve(diagnosis(participant, group)),
      close: () => {
        this.#participants.delete(participant);
        for (const joined of groups.values()) this.#exit(joined);
        groups.clear();
        for (const link of [...links.values()]) link.close();
      },
    };
  }

  #enter(joined: Joined): void {
    const topic = this.#topics.get(topicOf(joined)) ?? { present: new Set(), isFounded: false };
    this.#topics.set(topicOf(joined), topic);
    topic.present.add(joined);
    if (joined.entry.founding?.() === 'done') topic.isFounded = true;
    this.#passToken(topic);
  }

  #exit(joined: Joined): void {
    const topic = this.#topics.get(topicOf(joined));
    topic?.present.delete(joined);
    if (topic?.present.size === 0) this.#topics.delete(topicOf(joined));
    else if (topic !== undefined) this.#passToken(topic);
  }

  /** Grants the bootstrap token to the first host that requests it, until the group is bootstrapped. */
  #passToken({ present, isFounded }: Topic): void {
    const first = isFounded ? undefined : [...present].find(({ entry }) => entry.founding?.() === 'ask');
    for (const joined of present) {
      const hasToken = joined === first;
      if (joined.hasToken === hasToken) continue;
      joined.hasToken = hasToken;
      this.#defer(() => {
        if (present.has(joined) && joined.hasToken === hasToken) joined.listener.tokenChanged?.(hasToken);
      });
    }
  }

  #linkToOthers(newcomer: Participant, group: GroupId): void {
    for (const other of this.#participants) if (other !== newcomer) this.#introduce(newcomer, other, group);
  }

  #introduce(one: Participant, other: Participant, group: GroupId): void {
    const [here, there] = [one.groups.get(group), other.groups.get(group)];
    if (here === undefined || there === undefined) return;
    if (here.entry.signalingUrl !== there.entry.signalingUrl || !this.#network.canLink(one.host, other.host)) return;
    if (!areAtOnePlace(here, there)) return;
    if ([here, there].some(({ entry }) => (entry.gate?.() ?? null) !== null)) this.#meetAtGate(one, other, group);
    else this.#admit(one, other, group);
  }

  /** Runs the admission check in both directions, and connects the hosts if both checks pass. */
  #meetAtGate(one: Participant, other: Participant, group: GroupId): void {
    const [here, there] = [one.groups.get(group), other.groups.get(group)];
    if (here === undefined || there === undefined || one.links.get(other.host)?.admissionTo(group)) return;
    if (this.#meetings.get(here)?.has(there) || this.#meetings.get(there)?.has(here)) return;
    const met = this.#meetings.get(here) ?? new WeakSet();
    this.#meetings.set(here, met.add(there));
    const [near, far]: readonly Guest[] = [
      { host: one.host, ...here },
      { host: other.host, ...there },
    ];
    const isHere = (): boolean => one.groups.get(group) === here && other.groups.get(group) === there;
    const meet = async (): Promise<void> => {
      if (near === undefined || far === undefined) return;
      for (const [guest, member] of [[near, far] as const, [far, near] as const]) {
        const refusal = await refusalAt(member, guest);
        if (refusal === null) continue;
        // The denied host accepts the denial only from a peer that it would itself admit.
        const pass = await member.entry.gate?.()?.createToken();
        const denial = { ...refusal, ...(pass !== undefined && { pass }) };
        if ((await refusalAt(guest, member)) === null && isHere()) guest.listener.admissionDenied?.(denial);
        return;
      }
      if (isHere()) this.#admit(one, other, group);
    };
    void meet().finally(() => met.delete(there));
  }

  #admit(one: Participant, other: Participant, group: GroupId): void {
    const [here, there] = [one.groups.get(group), other.groups.get(group)];
    if (here === undefined || there === undefined) return;
    const isOut = (entry: GroupEntry, at: GroupEntry): boolean => at.accessOf?.(hostOf(entry.member)) === null;
    if (isOut(here.entry, there.entry) || isOut(there.entry, here.entry)) return;
    if (relationOf(here.entry.generation ?? [], there.entry.generation ?? []) !== 'same') {
      this.#defer(() => {
        void tellGeneration({ host: one.host, ...here }, { host: other.host, ...there });
        void tellGeneration({ host: other.host, ...there }, { host: one.host, ...here });
      });
      return;
    }
    const [link, back] = this.#link(one, other);
    if (link.admissionTo(group) !== null) return;
    link.admit(group, admissionOf(there.entry, here.entry));
    back.admit(group, admissionOf(here.entry, there.entry));
    const isAdmitted = back.admits(group, there.entry.findExclusion(hostOf(here.entry.member), here.entry.member));
    if (!isAdmitted || !link.admits(group, here.entry.findExclusion(hostOf(there.entry.member), there.entry.member)))
      return;
    here.listener.peerConnected(link);
    there.listener.peerConnected(back);
  }

  #link(one: Participant, other: Participant): [MemoryPeerLink, MemoryPeerLink] {
    const [known, knownBack] = [one.links.get(other.host), other.links.get(one.host)];
    if (known !== undefined && knownBack !== undefined) return [known, knownBack];
    // A host has reconnected before its peer noticed that the previous link closed.
    known?.closed(closedLocally);
    knownBack?.closed(closedLocally);
    const [there, back] = [new MemoryPeerLink(other, one), new MemoryPeerLink(one, other)];
    const [near, far] = MemoryLink.pair(there, back, this.#defer, [
      (deliver) => this.#network.carry(one.host, other.host, deliver),
      (deliver) => this.#network.carry(other.host, one.host, deliver),
    ]);
    near.throttle = this.#network.createThrottle?.(one.host, other.host);
    far.throttle = this.#network.createThrottle?.(other.host, one.host);
    there.attach(near, back);
    back.attach(far, there);
    return [there, back];
  }
}

function areAtOnePlace(one: Joined, other: Joined): boolean {
  const [here, there] = [one.entry.rendezvous?.(), other.entry.rendezvous?.()];
  if (here?.isOnPublicTopic !== false && there?.isOnPublicTopic !== false) return true;
  const topic = here?.privateTopic?.topic;
  return topic !== undefined && topic === there?.privateTopic?.topic;
}

/**
 * Runs `member`'s admission check for `guest`. Resolves with the reason for denial, or null if the guest is admitted.
 */
async function refusalAt(member: Guest, guest: Guest): Promise<AdmissionDenial | null> {
  const [theirs, ours] = [member.entry.gate?.() ?? null, guest.entry.gate?.() ?? null];
  return theirs === null ? null : theirs.check(guest.host, await ours?.createToken(await theirs.createToken()));
}

/**
 * Notifies the host `to` that `from` has a different generation, and reports a refusal to `from` if `to` rejects it.
 */
async function tellGeneration(to: Guest, from: Guest): Promise<void> {
  const { generation = [], member, credentials } = from.entry;
  const kind = to.entry.accessOf?.(hostOf(member)) ?? credentials.kind;
  if ((await to.entry.onOtherGeneration?.(generation, kind, from.host)) !== true) return;
  const detail = 'this host does not accept the forced recovery';
  from.listener.refused({ peer: to.host, by: 'them', reason: 'recovered-twice', detail, admission: null });
}

/** Returns the `Admission` of the host with `entry`, as seen by the host with the entry `at`. */
function admissionOf(entry: GroupEntry, at: GroupEntry): Admission {
  const { member, tab = member, credentials, machineVersion = 0, watermark: point, watermarkOf: pointOf } = entry;
  const points = { point: point?.() ?? null, knownPoint: pointOf?.(at.member) ?? null };
  const kind = at.accessOf?.(hostOf(member)) ?? credentials.kind;
  return { member, tab, kind, machineVersion, ...points };
}

function topicOf({ entry }: Joined): string {
  return `${entry.signalingUrl ?? ''} ${entry.credentials.group}`;
}

function diagnosis({ groups, links }: Participant, group: GroupId): TransportDiagnosis {
  const dropped = { 'not-sealed': 0, replayed: 0, 'for-another': 0 };
  const peers = [...links.values()]
    .filter((link) => link.admissionTo(group) !== null)
    .map(({ peer }) => {
      const state = 'connected' as const;
      return { host: peer, state, detail: 'in one process', failures: 0, signaling: null, link: null };
    });
  return { signaling: groups.has(group) ? 'connected' : 'closed', dropped, peers, refusals: [] };
}

class MemoryPeerLink implements PeerLink {
  readonly peer: HostId;
  readonly minor: number;
  readonly #owner: Participant;
  readonly #admissions = new Map<GroupId, Admission>();
  #link: MemoryLink | null = null;
  #far: MemoryPeerLink | null = null;
  hasLeft = false;
  /** Always false: tests treat each host as a separate browser. */
  readonly isSameBrowser = false;

  constructor({ host, minor }: Participant, owner: Participant) {
    this.peer = host;
    this.minor = minor;
    this.#owner = owner;
  }

  attach(link: MemoryLink, far: MemoryPeerLink): void {
    this.#link = link;
    this.#far = far;
    this.#owner.links.set(this.peer, this);
  }

  admit(group: GroupId, admission: Admission): void {
    this.#admissions.set(group, admission);
  }

  admissionTo(group: GroupId): Admission | null {
    return this.#admissions.get(group) ?? null;
  }

  encode(group: GroupId, message: GroupMessage): Uint8Array {
    return encodeFrame(group, message);
  }

  decode(frame: Uint8Array): GroupFrame | null {
    return decodeFrameOf(this.minor, frame);
  }

  send(frame: Uint8Array, lane: Lane): boolean {
    return this.#link?.send(frame, lane) === true;
  }

  bufferedBytes(lane: Lane): number {
    return this.#link?.bufferedBytes(lane) ?? 0;
  }

  /** Reports progress once a bandwidth limit has applied. Until then, frames take no time to transmit. */
  progress(): LinkProgress | null {
    return this.#link?.throttle?.hasDelayed === true ? this.#link.progress() : null;
  }

  received(frame: Uint8Array, lane: Lane): void {
    this.#owner.received(this, frame, lane);
  }

  /**
   * Returns true if there is no exclusion. Otherwise reports the refusal to both ends, and withdraws both admissions.
   */
  admits(group: GroupId, exclusion: ExclusionReason | null): boolean {
    if (exclusion === null) return true;
    this.#reportRefusal('us', group, exclusion, 'the group excludes it');
    this.#far?.wasRefused(group, exclusion, 'the group excludes it');
    this.withdraw(group);
    this.#far?.withdraw(group);
    return false;
  }

  withdraw(group: GroupId): void {
    this.#admissions.delete(group);
  }

  offer(room: GroupId, offer: RoomOffer | null): void {
    const far = this.#far;
    if (!this.#admissions.has(room) || far === null) return;
    this.#owner.defer(() => {
      if (far.#admissions.has(room)) far.#owner.groups.get(room)?.listener.offered?.(far, offer);
    });
  }

  refuse(group: GroupId, reason: RefusalReason, detail: string): void {
    this.#reportRefusal('us', group, reason, detail);
    this.#far?.wasRefused(group, reason, detail);
    this.leave(group);
  }

  wasRefused(group: GroupId, reason: RefusalReason, detail: string): void {
    this.#reportRefusal('them', group, reason, detail);
  }

  #reportRefusal(by: 'us' | 'them', group: GroupId, reason: RefusalReason, detail: string): void {
    const admission = this.admissionTo(group);
    this.#owner.groups.get(group)?.listener.refused({ peer: this.peer, by, reason, detail, admission });
  }

  /** Disconnects both ends in a group. */
  leave(group: GroupId): void {
    this.part(group, false);
    this.#far?.part(group, true);
  }

  /** Leaves the group at this end. As on a real link, the other end is notified after the last frames. */
  goodbye(group: GroupId): void {
    const far = this.#far;
    const admission = far?.admissionTo(group);
    this.part(group, false);
    this.#link?.follow(() => {
      // Skip this if the host has rejoined the group in the meantime.
      if (far?.admissionTo(group) === admission) far?.part(group, true);
    });
  }

  /**
   * Removes this end's admission to a group, and notifies the listener.
   * @param hasLeft whether the other end left gracefully
   */
  part(group: GroupId, hasLeft: boolean): void {
    this.hasLeft = hasLeft;
    if (this.#admissions.delete(group)) this.#owner.groups.get(group)?.listener.peerDisconnected(this);
  }

  closed({ reason }: LinkEnd): void {
    this.#forget();
    for (const group of [...this.#admissions.keys()]) this.part(group, reason === 'closed-by-peer');
  }

  close(end: LinkEnd = closedLocally): void {
    this.#forget();
    this.#link?.close(end);
  }

  /** Unregisters this link, unless a reconnecting host has already replaced it with a new one. */
  #forget(): void {
    if (this.#owner.links.get(this.peer) === this) this.#owner.links.delete(this.peer);
  }
}
