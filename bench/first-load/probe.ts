/** Runs in a measured page before its scripts. Records when content appears, and sends WebRTC over the slow network. */

export interface Probe {
  /** Resolves with the milliseconds from the navigation until a guest or a button with this text was in the page. */
  shown(text: string): Promise<number>;
  /** Resolves with the time of the first contentful paint. */
  painted(): Promise<number>;
}

/** Calls `MobileNetwork.relay`. */
declare const relayPort: (port: number) => Promise<void>;

const firstShown = new Map<string, number>();
const waiting = new Map<string, (ms: number) => void>();

new MutationObserver(() => {
  const now = performance.now();
  for (const { textContent } of document.querySelectorAll('main li b, main form button')) {
    if (firstShown.has(textContent)) continue;
    firstShown.set(textContent, now);
    waiting.get(textContent)?.(now);
  }
}).observe(document, { childList: true, subtree: true });

const probe: Probe = {
  shown: async (text) => firstShown.get(text) ?? new Promise((resolve) => waiting.set(text, resolve)),
  painted: () =>
    new Promise((resolve) => {
      new PerformanceObserver((entries) => {
        for (const { startTime } of entries.getEntriesByName('first-contentful-paint')) resolve(startTime);
      }).observe({ type: 'paint', buffered: true });
    }),
};

const isLoopbackUdp = (candidate: string): boolean => / udp \d+ 127\.0\.0\.1 /i.test(candidate);
const viaRelay = (candidate: string): string => candidate.replace('127.0.0.1', '127.0.0.2');

/** Uses no STUN server, and learns no other address of its peer than the relay. */
class RelayedConnection extends RTCPeerConnection {
  constructor(configuration?: RTCConfiguration) {
    super({ ...configuration, iceServers: [] });
    this.addEventListener('icecandidate', ({ candidate }) => {
      if (candidate !== null && isLoopbackUdp(candidate.candidate)) void relayPort(Number(candidate.port));
    });
  }

  override setConfiguration(configuration?: RTCConfiguration): void {
    super.setConfiguration({ ...configuration, iceServers: [] });
  }

  override async addIceCandidate(init?: RTCIceCandidateInit | null): Promise<void> {
    const { candidate = '', sdpMid = null, sdpMLineIndex = null } = init ?? {};
    if (!isLoopbackUdp(candidate)) return;
    await super.addIceCandidate({ candidate: viaRelay(candidate), sdpMid, sdpMLineIndex });
  }

  override setRemoteDescription({ type, sdp = '' }: RTCSessionDescriptionInit): Promise<void> {
    const relayed = sdp.replaceAll(/^a=candidate:.*\r\n/gm, (line) => (isLoopbackUdp(line) ? viaRelay(line) : ''));
    return super.setRemoteDescription({ type, sdp: relayed });
  }
}

Object.assign(globalThis, { probe, RTCPeerConnection: RelayedConnection });
