/** Distinguishes an invalid ICE configuration from a page that cannot use WebRTC. Used by `browser-host.ts`. */
import type { ConnectionConfiguration, IceServer } from '../transport/network/connection.ts';
import { checkConfiguration } from '../transport/network/open-connections.ts';
import type { WebRtcHealth } from '../transport/webrtc/webrtc-health.ts';

/**
 * Returns whether this page should attempt WebRTC connections, and reports a constructor that throws to `health`.
 * @throws RaftError INVALID_ARGUMENT if the configuration is invalid
 */
export function probeWebRtc(configuration: ConnectionConfiguration, health: WebRtcHealth): boolean {
  if (typeof RTCPeerConnection === 'undefined') return false;
  const { iceServers = [] } = configuration;
  let isUsable = true;
  checkConfiguration(iceServers, () => {
    try {
      new RTCPeerConnection(configuration).close();
    } catch (error) {
      // Chromium throws this at its limit of 500 connections. That can pass, so each attempt tries again.
      const isAtLimit = error instanceof DOMException && error.name === 'UnknownError';
      if (!isAtLimit && worksWithoutServers()) throw error;
      for (const server of iceServers) checkSyntax(server);
      health.creationFailed(error);
      isUsable = isAtLimit;
    }
  });
  return isUsable;
}

function worksWithoutServers(): boolean {
  try {
    new RTCPeerConnection({ iceServers: [] }).close();
    return true;
  } catch {
    return false;
  }
}

/** Takes the place of the constructor's own validation. */
function checkSyntax({ urls, username, credential }: IceServer): void {
  for (const url of [urls].flat()) {
    const [, scheme, address] = /^(stun|turn)s?:([^\s/@?]+)(?:\?transport=(?:udp|tcp))?$/i.exec(url) ?? [];
    if (scheme === undefined || new URL(`http://${address}`).port === '0') {
      throw new SyntaxError(`${url} is not a valid STUN or TURN URL`);
    }
    const lacksLogin = scheme.toLowerCase() === 'turn' && !(username && credential);
    if (lacksLogin) throw new TypeError(`${url} needs username and credential`);
  }
}
