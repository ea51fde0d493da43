/** Builds a page's connector from its network options. The networking code is downloaded when it is first needed. */
import { browserRequests } from '../browser-requests.ts';
import type { Clock } from '../clock.ts';
import { toBase64Url } from '../encoding/base64url.ts';
import { randomBytes } from '../identity/crypto.ts';
import type { HostSigner } from '../identity/host-keys.ts';
import { DeferredConnector } from '../transport/deferred-connector.ts';
import type { ConnectionConfiguration } from '../transport/network/connection.ts';
import { OpenConnections } from '../transport/network/open-connections.ts';
import type { Connector, FrameListener, Reach } from '../transport/transport.ts';
import { fixedServers } from '../transport/webrtc/ice-servers.ts';
import { WebRtcHealth } from '../transport/webrtc/webrtc-health.ts';
import type { PageLinksInit } from './page-links.ts';
import { probeWebRtc } from './probe-webrtc.ts';
import { testingHook } from './testing-hook.ts';

export type NetworkOptions = Pick<PageLinksInit, 'iceServers' | 'webrtc'> &
  Required<Pick<ConnectionConfiguration, 'iceTransportPolicy'>> &
  Partial<Pick<PageLinksInit, 'transport'>> & { readonly tabLinks: boolean };

const runBytes = 8;

/** Returns whether the browser blocks this address as mixed content: an https: page may use `ws:` only on loopback. */
function isRefused(signaling: string): boolean {
  const { protocol, hostname } = new URL(signaling);
  const isLoopback = /^(localhost|.+\.localhost|127(\.\d+){3}|\[::1])$/.test(hostname);
  return location.protocol === 'https:' && protocol === 'ws:' && !isLoopback;
}

export class PageConnector {
  readonly connections: OpenConnections = new OpenConnections();
  readonly #options: NetworkOptions;
  readonly #tabLocks: LockManager | null;
  readonly #configuration: ConnectionConfiguration;
  readonly #health = new WebRtcHealth();
  readonly #reach: Reach;

  constructor(options: NetworkOptions, locks: LockManager | null) {
    const { iceServers, iceTransportPolicy, tabLinks, transport } = options;
    this.#options = options;
    this.#tabLocks = tabLinks ? locks : null;
    this.#configuration = { ...fixedServers(iceServers), iceTransportPolicy };
    this.#reach = {
      tabs: this.#tabLocks !== null,
      others: probeWebRtc(this.#configuration, this.#health),
      health: this.#health,
      transport,
      refuses: isRefused,
      isOffline: () => (navigator as Partial<Navigator>).onLine === false,
    };
  }

  connect(clock: Clock, received: FrameListener, keys: Readonly<Record<'identity' | 'owner', HostSigner>>): Connector {
    const { iceServers, webrtc, transport } = this.#options;
    const tabLocks = this.#tabLocks;
    const testing = testingHook();
    return new DeferredConnector({
      host: keys.identity.id,
      reach: this.#reach,
      clock,
      load: async () => {
        const download = import('./page-links.ts').then(({ connectPage }) => connectPage);
        const connectPage = await browserRequests.track('download', download);
        return () =>
          connectPage(received, {
            ...keys,
            run: toBase64Url(randomBytes(runBytes)),
            clock,
            ...(tabLocks && { tabLocks }),
            connections: this.connections,
            hasWebRtc: this.#reach.others,
            health: this.#health,
            configuration: this.#configuration,
            iceServers,
            webrtc,
            transport,
            testing,
          });
      },
    });
  }
}
