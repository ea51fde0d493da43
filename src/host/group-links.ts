/**
 * The links to other hosts in one group, each with the member that its host has proven to be. Everything that this host
 * sends in the group goes through here and is counted.
 */
import type { Clock } from '../clock.ts';
import type { NodeId } from '../core/types.ts';
import { Traffic } from '../group/metrics.ts';
import type { GroupId } from '../ids.ts';
import type { GroupMessage, MemberMessage, PresenceMessage, Propose } from '../transport/messages.ts';
import { RateLimit } from '../transport/rate-limit.ts';
import type { Admission, Lane, PeerLink } from '../transport/transport.ts';

/** Presence waits while a link has more than this buffered, so that heartbeats never wait behind it. */
const maxBytesBeforePresence = 4096;

/**
 * Unrequested frames accepted from a read-only host: reports, presence, and reads by an application that does nothing
 * else. Replies to frames that we sent it are not counted.
 */
const unaskedFrames = { burst: 600, perSecond: 200 };

/**
 * In a group with people, readers propose commands of the library: their name, or that they leave. Each is an entry in
 * the log of all.
 */
const readersCommands = { burst: 20, perSecond: 0.1 };
const maxReadersCommandBytes = 1024;

/** A link, and the member that the host at its other end has in the group. */
export interface AdmittedLink {
  readonly link: PeerLink;
  readonly admission: Admission;
}

/** Returns the part of a message that its receiver may see; null for nothing. */
type OutgoingFilter = (message: GroupMessage, to: Admission) => GroupMessage | null;

export class PeerLinks implements Iterable<AdmittedLink> {
  readonly traffic: Traffic;
  readonly #group: GroupId;
  readonly #clock: Pick<Clock, 'now'>;
  readonly #filter: OutgoingFilter;
  readonly #all = new Map<PeerLink, AdmittedLink>();
  /** The newest link to each member. */
  readonly #byMember = new Map<NodeId, AdmittedLink>();
  readonly #byTab = new Map<NodeId, PeerLink>();
  readonly #readers = new WeakMap<PeerLink, RateLimit>();
  readonly #readersCommands = new WeakMap<PeerLink, RateLimit>();

  constructor(
    group: GroupId,
    clock: Pick<Clock, 'now'>,
    traffic: Traffic = new Traffic(clock),
    filter: OutgoingFilter = (message) => message,
  ) {
    this.#filter = filter;
    this.#group = group;
    this.#clock = clock;
    this.traffic = traffic;
  }

  [Symbol.iterator](): Iterator<AdmittedLink> {
    return this.#all.values();
  }

  /**
   * A member that has a link already has moved to another tab of its browser: the newer link counts.
   * @returns whether the member had one
   */
  add(admitted: AdmittedLink): boolean {
    const { member, tab } = admitted.admission;
    const hadLink = this.#byMember.has(member);
    this.#all.set(admitted.link, admitted);
    this.#byMember.set(member, admitted);
    this.#byTab.set(tab, admitted.link);
    return hadLink;
  }

  has(link: PeerLink): boolean {
    return this.#all.has(link);
  }

  /** @returns the removed entry, and whether its member can still be reached; null for a link that was not added */
  remove(link: PeerLink): (AdmittedLink & { readonly isStillLinked: boolean }) | null {
    const admitted = this.#all.get(link);
    if (admitted === undefined) return null;
    const { member, tab } = admitted.admission;
    this.#all.delete(link);
    if (this.#byTab.get(tab) === link) this.#byTab.delete(tab);
    if (this.#byMember.get(member) === admitted) {
      const other = [...this.#all.values()].find(({ admission }) => admission.member === member);
      if (other === undefined) this.#byMember.delete(member);
      else this.#byMember.set(member, other);
    }
    return { ...admitted, isStillLinked: this.#byMember.has(member) };
  }

  /** Whether the member at the other end has moved to another tab, so that what this one says is of the past. */
  isOutdated(link: PeerLink, { member }: Admission): boolean {
    return (this.#byMember.get(member)?.link ?? link) !== link;
  }

  /** Whether a read-only host may send one more frame. Each of its frames can cost the whole group work. */
  mayReaderSend(link: PeerLink): boolean {
    const now = this.#clock.now();
    const rateLimit = this.#readers.get(link) ?? new RateLimit(unaskedFrames.burst, unaskedFrames.perSecond, now);
    this.#readers.set(link, rateLimit);
    return rateLimit.take(now);
  }

  /** Whether commands of a reader are taken. Others are dropped, and an honest reader sends them again. */
  mayReaderPropose(link: PeerLink, { payloads }: Propose): boolean {
    const { burst, perSecond } = readersCommands;
    const now = this.#clock.now();
    const rateLimit = this.#readersCommands.get(link) ?? new RateLimit(burst, perSecond, now);
    this.#readersCommands.set(link, rateLimit);
    return payloads.every(({ byteLength }) => byteLength <= maxReadersCommandBytes && rateLimit.take(now));
  }

  /** @returns false if the message was not sent: the member is not linked, or its link accepts no more on that lane */
  send(to: NodeId, message: MemberMessage, lane: Lane): boolean {
    const admitted = this.#byMember.get(to);
    return admitted !== undefined && this.sendOver(admitted.link, message, lane);
  }

  /** @returns false if the message was not sent: the host is not linked, or its link has other data buffered */
  sendPresence(message: PresenceMessage): boolean {
    const link = this.#byTab.get(message.to);
    if (link === undefined || link.bufferedBytes('control') >= maxBytesBeforePresence) return false;
    return this.sendOver(link, message, 'control');
  }

  /** @returns false if the link accepts no more on that lane, or if the receiver may not see the message */
  sendOver(link: PeerLink, message: GroupMessage, lane: Lane): boolean {
    const admitted = this.#all.get(link);
    const allowed = admitted === undefined ? message : this.#filter(message, admitted.admission);
    if (allowed === null) return false;
    const frame = this.traffic.encoded(() => link.encode(this.#group, allowed));
    const isTaken = link.send(frame, lane);
    if (isTaken) {
      this.traffic.sent({ bytes: frame.byteLength, lane });
      this.#readers.get(link)?.add();
    }
    return isTaken;
  }
}
