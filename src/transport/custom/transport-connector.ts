/**
 * The connector of a host that has a custom transport. It wraps the mesh, and reports the transport's state as the
 * signaling state of every group that has no usable signaling server.
 */
import type { GroupId, HostId, NodeId } from '../../ids.ts';
import type { NetworkEvent } from '../network-events.ts';
import type { DirectLinks } from '../signaling/link-attempt.ts';
import type {
  ConnectionProblem,
  Connector,
  GroupEntry,
  GroupListener,
  Reach,
  SignalingState,
  TransportDiagnosis,
} from '../transport.ts';
import type { Router } from './router.ts';
import { type EndpointInit, TransportEndpoint } from './transport-endpoint.ts';

type Report = readonly [state: SignalingState, problem?: ConnectionProblem | undefined];

export class TransportConnector implements Connector {
  readonly host: HostId;
  readonly reach: Reach;
  readonly #router: Router;
  readonly #endpoint: TransportEndpoint;
  readonly #mesh: Connector;
  /** For each joined group, the function that reports its signaling state if that has changed. */
  readonly #reporters = new Set<() => void>();

  constructor(router: Router, init: EndpointInit, createMesh: (direct: DirectLinks) => Connector) {
    this.#router = router;
    this.#endpoint = new TransportEndpoint(router, init, () => {
      for (const report of [...this.#reporters]) report();
    });
    this.#mesh = createMesh(this.#endpoint);
    this.host = this.#mesh.host;
    this.reach = { ...this.#mesh.reach, transport: this };
  }

  /** Combines what the mesh reports about a group's signaling server with the state of the transport. */
  #combine([state, problem]: Report): Report {
    if (state !== 'none' && state !== 'no-webrtc') return [state, problem];
    const status = this.#router.status();
    const isFaulty = status.problem !== null;
    return [status.channels > 0 ? 'connected' : 'connecting', isFaulty ? 'transport-unavailable' : problem];
  }

  join(entry: GroupEntry, listener: GroupListener): () => void {
    let ofMesh: Report | null = null;
    let reported = '';
    const report = (): void => {
      const combined = ofMesh && this.#combine(ofMesh);
      if (combined === null || combined.join() === reported) return;
      reported = combined.join();
      listener.signalingChanged(...combined);
    };
    const relay: Required<GroupListener> = {
      set hasUnlinkedPeer(check: Required<GroupListener>['hasUnlinkedPeer']) {
        listener.hasUnlinkedPeer = check;
      },
      set signalingControl(control: Required<GroupListener>['signalingControl']) {
        listener.signalingControl = control;
      },
      peerAdmitted: (link) => listener.peerAdmitted?.(link),
      peerConnected: (link) => listener.peerConnected(link),
      peerDisconnected: (link) => listener.peerDisconnected(link),
      refused: (notice) => listener.refused(notice),
      mismatchesChanged: (mismatches) => listener.mismatchesChanged?.(mismatches),
      admissionDenied: (why) => listener.admissionDenied?.(why),
      offered: (link, offer) => listener.offered?.(link, offer),
      tokenChanged: (...token) => listener.tokenChanged?.(...token),
      signalingChanged: (...given) => {
        // Always pass it on, because the mesh also calls this when the device goes offline or online.
        ofMesh = given;
        reported = '';
        report();
      },
    };
    this.#reporters.add(report);
    const leave = this.#mesh.join(entry, relay);
    return () => {
      this.#reporters.delete(report);
      leave();
    };
  }

  changeMember(group: GroupId, member: NodeId): void {
    this.#mesh.changeMember(group, member);
  }

  rendezvousChanged(group: GroupId): void {
    this.#mesh.rendezvousChanged(group);
  }

  founded(group: GroupId): void {
    this.#mesh.founded(group);
  }

  recheck(event: NetworkEvent): void {
    this.#mesh.recheck?.(event);
  }

  async diagnose(group: GroupId): Promise<TransportDiagnosis> {
    const diagnosis = await this.#mesh.diagnose(group);
    return { ...diagnosis, signaling: this.#combine([diagnosis.signaling])[0] };
  }

  close(): void {
    this.#mesh.close();
    this.#endpoint.close();
  }
}
