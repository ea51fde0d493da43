/** Runs the real `Mesh` on a `MemoryEndpoint`, which takes the place of the signaling server and of WebRTC. */
import type { HostSigner } from '../../../src/identity/host-keys.ts';
import { Mesh } from '../../../src/transport/mesh/mesh.ts';
import type { WebSocketFactory } from '../../../src/transport/signaling/signaling-client.ts';
import { socketConnect } from '../../../src/transport/socket/socket-connection.ts';
import type { Connector, FrameListener, GroupListener, SignalingState } from '../../../src/transport/transport.ts';
import type { ProcessClock } from '../../world/process-clock.ts';
import type { MemoryEndpoint } from './memory-endpoint.ts';

export interface MemoryHost {
  /** The key of the host's links. */
  readonly identity: HostSigner;
  /** The key that owns its members: for a tab, that of its browser. */
  readonly owner: HostSigner;
  readonly clock: ProcessClock;
  /** The minor wire version that it announces. Default: the current one. */
  readonly minor?: number | undefined;
  /** Opens a socket to the server that hosts its groups, if there is one. */
  readonly dial?: WebSocketFactory | undefined;
}

/** The time until a group reports that it has reached its signaling server. */
const connectMs = 1;

function noRealNetwork(): never {
  throw new Error('a host in memory cannot open a network connection');
}

export function memoryConnector(host: MemoryHost, endpoint: MemoryEndpoint, received: FrameListener): Connector {
  const { dial } = host;
  const mesh = new Mesh(received, {
    ...host,
    run: endpoint.name,
    direct: endpoint,
    connect: dial ? socketConnect({ open: noRealNetwork }) : noRealNetwork,
    openWebSocket: dial ?? noRealNetwork,
    configuration: {},
    // Hosts that a peer introduces would connect over WebRTC.
    isHidden: () => true,
  });
  return {
    host: mesh.host,
    reach: mesh.reach,
    join: (entry, listener) => {
      const { credentials, signalingUrl } = entry;
      endpoint.urls.set(credentials.topic, signalingUrl);
      if (signalingUrl === null || dial) return mesh.join(entry, listener);
      let state: SignalingState = 'connecting';
      const cancel = host.clock.after(connectMs, () => {
        state = 'connected';
        listener.signalingChanged(state);
      });
      const leave = mesh.join(
        { ...entry, signalingUrl: null },
        withSignaling(listener, () => state),
      );
      return () => {
        cancel();
        leave();
      };
    },
    rendezvousChanged: (group) => mesh.rendezvousChanged(group),
    changeMember: (group, member) => mesh.changeMember(group, member),
    founded: (group) => mesh.founded(group),
    diagnose: async (group) => {
      const diagnosis = await mesh.diagnose(group);
      return diagnosis.signaling === 'none' ? { ...diagnosis, signaling: 'connected' } : diagnosis;
    },
    close: () => {
      mesh.close();
      endpoint.close();
    },
  };
}

/** Reports the state of the group's signaling server, of which the mesh knows nothing. */
function withSignaling(
  listener: GroupListener,
  state: () => SignalingState,
): Required<Omit<GroupListener, 'signalingControl' | 'hasUnlinkedPeer'>> {
  return {
    signalingChanged: (_state, problem) => listener.signalingChanged(state(), problem),
    peerAdmitted: (link) => listener.peerAdmitted?.(link),
    peerConnected: (link) => listener.peerConnected(link),
    peerDisconnected: (link) => listener.peerDisconnected(link),
    refused: (notice) => listener.refused(notice),
    mismatchesChanged: (mismatches) => listener.mismatchesChanged?.(mismatches),
    admissionDenied: (why) => listener.admissionDenied?.(why),
    offered: (link, offer) => listener.offered?.(link, offer),
    tokenChanged: (...token) => listener.tokenChanged?.(...token),
  };
}
