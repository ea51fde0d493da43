/**
 * Finds out how the members of a page can connect, before they start. WebRTC can fail silently, as behind some VPNs,
 * so the page tries to connect to itself.
 */
import { iceServers } from '../shared/ice-servers.ts';
import { reachableSignaling } from '../shared/signaling-probe.ts';

export interface ProbedLinks {
  /** The site's signaling server; null without one. */
  readonly signaling: string | null;
  /** Null unless WebRTC was tried and has not connected. It then resolves with whether WebRTC was only slow. */
  readonly lateWebRtc: Promise<boolean> | null;
}

/** After this long without a connection, WebRTC counts as blocked. */
export const webRtcTimeoutMs = 15_000;
/** The longest that the members wait for the probe, if one of its steps hangs. */
const longestWaitMs = 4000;
const rounds = 16;
const roundMs = 50;

const delay = (ms: number): Promise<false> => new Promise((resolve) => setTimeout(resolve, ms, false));

export async function probeLinks(): Promise<ProbedLinks> {
  const signaling = await reachableSignaling();
  if (signaling === null) return { signaling, lateWebRtc: null };
  return new Promise((resolve) => {
    const conclude = (works: boolean): void => resolve({ signaling, lateWebRtc: works ? null : outcome });
    const outcome = connectToSelf(() => conclude(false));
    void outcome.then(conclude);
    setTimeout(conclude, longestWaitMs, false);
  });
}

/** Resolves with whether two connections of this page reach each other. It keeps trying after `onOverdue`. */
async function connectToSelf(onOverdue: () => void): Promise<boolean> {
  const ends: RTCPeerConnection[] = [];
  try {
    // A TURN server may be the only route.
    const servers = typeof iceServers === 'function' ? await Promise.resolve(iceServers()).catch(() => []) : iceServers;
    const createEnd = (): RTCPeerConnection => {
      const end = new RTCPeerConnection({ iceServers: servers as RTCIceServer[] });
      ends.push(end);
      return end;
    };
    const caller = createEnd();
    const callee = createEnd();
    const channel = caller.createDataChannel('probe');
    const opened = new Promise<true>((resolve) => channel.addEventListener('open', () => resolve(true)));
    negotiate(caller, callee)
      .then(() => allowTimeToConnect(caller))
      .then(onOverdue, onOverdue);
    return await Promise.race([opened, delay(webRtcTimeoutMs)]);
  } catch {
    return false;
  } finally {
    for (const end of ends) end.close();
  }
}

async function negotiate(caller: RTCPeerConnection, callee: RTCPeerConnection): Promise<void> {
  await describe(caller, callee, await caller.createOffer());
  await describe(callee, caller, await callee.createAnswer());
}

/** Passes a description, and then its ICE candidates, to the other end. */
async function describe(from: RTCPeerConnection, to: RTCPeerConnection, sdp: RTCSessionDescriptionInit): Promise<void> {
  const described = from.setLocalDescription(sdp).then(() => to.setRemoteDescription(sdp));
  from.addEventListener('icecandidate', ({ candidate }) => {
    if (candidate !== null) described.then(() => to.addIceCandidate(candidate)).catch(() => undefined);
  });
  await described;
}

/** Counts round trips to the browser's WebRTC threads instead of time, so that a slow computer gets longer. */
async function allowTimeToConnect(connection: RTCPeerConnection): Promise<void> {
  for (let round = 0; round < rounds; round++) {
    await connection.getStats();
    await delay(roundMs);
  }
}
