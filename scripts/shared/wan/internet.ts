/**
 * Routes IPv4 packets between the sites of the WAN rig, through the sender's uplink and the receiver's downlink, and
 * counts each site's traffic. Packets for any other address are dropped. `router-process.ts` supplies the I/O.
 */
import { AccessLink, type LinkConditions, type LinkEnvironment } from './access-link.ts';

export const siteNames = ['server', 'turn', 'host', 'guest', 'third'] as const;
export type SiteName = (typeof siteNames)[number];

/** A site's traffic since its counters were reset. Bytes include headers, retransmissions and dropped packets. */
export interface Traffic {
  readonly upBytes: number;
  readonly downBytes: number;
  /**
   * The times at which the site completed its first, second, third ... sequential round trip. A packet from a peer
   * completes round trip N if the peer had received a packet that the site sent after round trip N - 1. Unlike a
   * duration, this count does not include processor time. A reply that the peer relays from a third site counts once.
   */
  readonly roundTripTimes: readonly number[];
}

class Site {
  address: string | null = null;
  readonly uplink: AccessLink;
  readonly downlink: AccessLink;
  roundTripTimes: number[] = [];
  /** For each peer, the highest round trip of this site whose request has reached the peer. */
  requestsAt = new Map<Site, number>();

  constructor(environment: LinkEnvironment) {
    this.uplink = new AccessLink(environment);
    this.downlink = new AccessLink(environment);
  }
}

/** Whether a packet is a TCP segment without data or SYN. The kernel sends these, and no application waits for them. */
function isBareAcknowledgement(packet: Buffer): boolean {
  const tcp = 4 * (packet.readUInt8(0) & 0x0f);
  if (packet.readUInt8(9) !== 6 || packet.length < tcp + 20) return false;
  const isSyn = (packet.readUInt8(tcp + 13) & 0x02) !== 0;
  return !isSyn && packet.length === tcp + 4 * (packet.readUInt8(tcp + 12) >> 4);
}

export class Internet {
  readonly #environment: LinkEnvironment;
  readonly #deliver: (to: SiteName, packet: Buffer) => void;
  readonly #sites: Readonly<Record<SiteName, Site>>;

  constructor(environment: LinkEnvironment, deliver: (to: SiteName, packet: Buffer) => void) {
    this.#environment = environment;
    this.#deliver = deliver;
    const site = (): Site => new Site(environment);
    this.#sites = { server: site(), turn: site(), host: site(), guest: site(), third: site() };
  }

  setAddress(name: SiteName, address: string): void {
    this.#sites[name].address = address;
  }

  /** Changes the conditions of a site's access link, in both directions. */
  setConditions(name: SiteName, change: Partial<LinkConditions>): void {
    const { uplink, downlink } = this.#sites[name];
    for (const link of [uplink, downlink]) link.conditions = { ...link.conditions, ...change };
  }

  traffic(name: SiteName): Traffic {
    const { uplink, downlink, roundTripTimes } = this.#sites[name];
    return { upBytes: uplink.bytes, downBytes: downlink.bytes, roundTripTimes };
  }

  resetTraffic(name: SiteName): void {
    const site = this.#sites[name];
    site.uplink.bytes = site.downlink.bytes = 0;
    site.roundTripTimes = [];
    site.requestsAt = new Map();
  }

  route(from: SiteName, packet: Buffer): void {
    if (packet.length < 20 || packet.readUInt8(0) >> 4 !== 4) return;
    const destination = packet.subarray(16, 20).join('.');
    const to = siteNames.find((name) => this.#sites[name].address === destination);
    if (to === undefined) return;
    const sender = this.#sites[from];
    const receiver = this.#sites[to];
    const countArrival = isBareAcknowledgement(packet) ? null : this.#trackRoundTrip(sender, receiver);
    sender.uplink.carry(packet.length, () =>
      receiver.downlink.carry(packet.length, () => {
        countArrival?.();
        this.#deliver(to, packet);
      }),
    );
  }

  /** Returns the function that counts a packet on arrival. Packets in flight during a reset update the old counters. */
  #trackRoundTrip(sender: Site, receiver: Site): () => void {
    const { requestsAt } = sender;
    const { roundTripTimes } = receiver;
    const request = sender.roundTripTimes.length + 1;
    const answered = receiver.requestsAt.get(sender) ?? 0;
    return () => {
      requestsAt.set(receiver, request);
      if (answered > roundTripTimes.length) roundTripTimes.push(this.#environment.now());
    };
  }
}
