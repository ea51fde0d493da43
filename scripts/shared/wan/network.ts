/**
 * The topology of the WAN rig. Each site has a TUN device that leads to the router process. The sites `server` and
 * `turn` have public addresses. The sites `host`, `guest` and `third` are private networks behind a NAT gateway.
 */
import type { ChildProcess } from 'node:child_process';
import { type SiteName, siteNames, type Traffic } from './internet.ts';
import { type Namespaces, typeScriptCommand } from './namespaces.ts';
import { type RouterRequest, tunnelPorts } from './router-protocol.ts';

export const clientNames = ['host', 'guest', 'third'] as const;
export type ClientName = (typeof clientNames)[number];

/**
 * An `ordinary` NAT keeps the source port, so STUN finds an address that works for every peer. A `symmetric` NAT picks
 * a random port for each destination. `no-udp` forwards only TCP.
 */
export type NatKind = 'ordinary' | 'symmetric' | 'no-udp';

export interface PathConditions {
  /** The round-trip time between any two sites. */
  readonly roundTripMs: number;
  /** The fraction of packets that are lost between any two sites, in each direction. The default is 0. */
  readonly loss?: number;
}

/** Addresses are from 198.51.100.0/24, which RFC 5737 reserves for documentation. */
const publicAddress = (number: number): string => `198.51.100.${number}`;
export const serverAddress: string = publicAddress(1);
export const turnAddress: string = publicAddress(2);

const gatewayOf = (client: ClientName): string => `${client}-gateway`;

export class WanNetwork {
  readonly #namespaces: Namespaces;
  readonly #router: ChildProcess;
  readonly #pendingReplies: ((traffic: Traffic) => void)[] = [];
  /** The number of networks that clients have joined. Each has its own private subnet and public address. */
  #clientNetworks = 0;

  private constructor(namespaces: Namespaces, router: ChildProcess) {
    this.#namespaces = namespaces;
    this.#router = router;
    router.on('message', (traffic: Traffic) => this.#pendingReplies.shift()?.(traffic));
  }

  /** Builds the network, with ordinary NATs and without delay, loss or bandwidth limits. */
  static async create(namespaces: Namespaces): Promise<WanNetwork> {
    namespaces.create('internet');
    const command = typeScriptCommand('scripts/shared/wan/router-process.ts');
    const { child } = await namespaces.start('internet', command, { ready: /routing/, hasIpc: true });
    const network = new WanNetwork(namespaces, child);
    for (const [site, address] of [['server', serverAddress] as const, ['turn', turnAddress] as const]) {
      await network.#createUplink(site, site);
      await network.#setAddress(site, site, address);
    }
    for (const client of clientNames) {
      namespaces.create(client);
      await network.#createUplink(client, gatewayOf(client));
      namespaces.run(gatewayOf(client), 'echo 1 > /proc/sys/net/ipv4/ip_forward');
      network.setNat(client, 'ordinary');
      await network.#joinNewNetwork(client);
    }
    return network;
  }

  /** Sets the delay and loss of every path. A packet crosses two access links, and each adds half. */
  async setPaths({ roundTripMs, loss = 0 }: PathConditions): Promise<void> {
    const conditions = { delayMs: roundTripMs / 4, loss: 1 - Math.sqrt(1 - loss) };
    await Promise.all(siteNames.map((site) => this.#request({ site, conditions })));
  }

  /** Limits a site's bandwidth in each direction; null removes the limit. */
  async setBandwidth(site: SiteName, kbitPerSecond: number | null): Promise<void> {
    await this.#request({ site, conditions: { kbitPerSecond } });
  }

  /** Replaces a client's NAT. Existing flows keep their port mappings. */
  setNat(client: ClientName, kind: NatKind): void {
    // The `input` chain drops unsolicited packets before they are tracked. A tracked one would occupy the port that
    // hole punching needs.
    const rules = `flush ruleset
      table ip gateway {
        chain postrouting {
          type nat hook postrouting priority srcnat
          oifname "${client}" masquerade ${kind === 'symmetric' ? 'fully-random' : ''}
        }
        chain input { type filter hook input priority filter; policy drop; }
        chain forward {
          type filter hook forward priority filter
          ${kind === 'no-udp' ? 'ip protocol udp drop' : ''}
        }
      }`;
    this.#namespaces.run(gatewayOf(client), `nft '${rules}'`);
  }

  /** Replaces a client's interface and both its addresses without notifying any peer, as from Wi-Fi to mobile data. */
  async switchNetwork(client: ClientName): Promise<void> {
    this.#namespaces.run(gatewayOf(client), 'ip link delete lan');
    await this.#joinNewNetwork(client);
  }

  traffic(site: SiteName): Promise<Traffic> {
    return this.#request({ site });
  }

  async resetTraffic(site: SiteName): Promise<void> {
    await this.#request({ site, shouldResetTraffic: true });
  }

  /** Creates a namespace with a TUN device that is named after the site. */
  async #createUplink(site: SiteName, namespace: string): Promise<void> {
    const { router, device } = tunnelPorts(site);
    const tunnel = `UDP4:127.0.0.1:${router},bind=127.0.0.1:${device},rcvbuf=${4 * 2 ** 20}`;
    this.#namespaces.create(namespace);
    await this.#namespaces.start('internet', ['socat', '-d', '-d', `TUN,tun-name=${site},iff-no-pi`, tunnel], {
      ready: /starting data transfer loop/,
    });
    this.#namespaces.run('internet', `ip link set dev ${site} netns ${this.#namespaces.nameOf(namespace)}`);
    this.#namespaces.run(namespace, `ip link set dev ${site} up`);
  }

  async #setAddress(site: SiteName, namespace: string, address: string): Promise<void> {
    this.#namespaces.run(namespace, `ip address flush dev ${site}`, `ip address add ${address}/24 dev ${site}`);
    await this.#request({ site, address });
  }

  async #joinNewNetwork(client: ClientName): Promise<void> {
    const number = 10 + (this.#clientNetworks++ % 240);
    const subnet = `10.0.${number}`;
    const device = `eth${number}`;
    await this.#setAddress(client, gatewayOf(client), publicAddress(number));
    this.#namespaces.run(
      gatewayOf(client),
      `ip link add name lan type veth peer name ${device} netns ${this.#namespaces.nameOf(client)}`,
      `ip address add ${subnet}.1/24 dev lan`,
      'ip link set dev lan up',
    );
    this.#namespaces.run(
      client,
      `ip address add ${subnet}.2/24 dev ${device}`,
      `ip link set dev ${device} up`,
      `ip route add default via ${subnet}.1`,
    );
  }

  #request(request: RouterRequest): Promise<Traffic> {
    return new Promise((resolve, reject) => {
      this.#pendingReplies.push(resolve);
      this.#router.send(request, (error) => {
        if (error !== null) reject(new Error('The router of the WAN rig has exited', { cause: error }));
      });
    });
  }
}
