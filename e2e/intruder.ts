/**
 * Test attackers that try to join a live group. Each is an honest host with one manipulated component, and runs in
 * Node.
 */
import * as webrtc from 'node-datachannel';
import { WebSocket as NodeWebSocket } from 'ws';
import type { Credentials } from '../src/identity/derived-keys.ts';
import { type HostSigner, hostSigner, makeIdentity } from '../src/identity/host-keys.ts';
import type { NodeId } from '../src/ids.ts';
import { nodeConnection } from '../src/node/node-connection.ts';
import { systemClock } from '../src/system-clock.ts';
import type { Lane } from '../src/transport/link.ts';
import { Mesh } from '../src/transport/mesh/mesh.ts';
import type { GroupMessage } from '../src/transport/messages.ts';
import type { PeerLink, RefusalNotice } from '../src/transport/transport.ts';
import type { LaneChannel } from '../src/transport/network/send-queue.ts';
import type { Connect, Connection } from '../src/transport/network/connection.ts';
import { encodeFrame } from '../src/transport/wire/frame-codec.ts';

export const honest: Connect = nodeConnection(webrtc);

export const newSigner = async (): Promise<HostSigner> => hostSigner(await makeIdentity());

export interface IntruderInit {
  readonly credentials: Credentials;
  readonly signalingUrl: string;
  readonly signer?: HostSigner;
  readonly member?: (signer: HostSigner) => NodeId;
  readonly connect?: Connect;
}

export interface Intruder {
  readonly signer: HostSigner;
  readonly member: NodeId;
  readonly links: PeerLink[];
  readonly refusals: RefusalNotice[];
  readonly mesh: Mesh;
  /** Sends a message to every linked host. */
  send(message: GroupMessage): void;
  close(): void;
}

let runs = 0;

export async function intrude(init: IntruderInit): Promise<Intruder> {
  const signer = init.signer ?? (await newSigner());
  const member = init.member?.(signer) ?? (`${signer.id}.IIIIIIIIIII` as NodeId);
  const links: PeerLink[] = [];
  const refusals: RefusalNotice[] = [];
  const mesh = new Mesh(() => undefined, {
    identity: signer,
    run: `intruder ${++runs} ${Math.random()}`,
    clock: systemClock,
    openWebSocket: (url) => new NodeWebSocket(url) as unknown as WebSocket,
    connect: init.connect ?? honest,
    configuration: { iceServers: [] },
  });
  const { credentials, signalingUrl } = init;
  mesh.join(
    { credentials, signalingUrl, member, findExclusion: () => null },
    {
      peerConnected: (link) => links.push(link),
      peerDisconnected: () => undefined,
      refused: (notice) => refusals.push(notice),
      signalingChanged: () => undefined,
    },
  );
  return {
    signer,
    member,
    links,
    refusals,
    mesh,
    send: (message) => {
      for (const link of links) link.send(encodeFrame(credentials.group, message), 'control');
    },
    close: () => mesh.close(),
  };
}

const bulkFlag = 4;
const laneOf = (message: Uint8Array): Lane => (((message[0] ?? 0) & bulkFlag) === 0 ? 'control' : 'bulk');

type Channels = Readonly<Record<Lane, LaneChannel>>;

/**
 * Returns a connection factory that passes each outgoing control-lane message through `tap`, to record or replace it.
 */
export function tapped(tap: (message: Uint8Array<ArrayBuffer>) => Uint8Array<ArrayBuffer>): Connect {
  return (initiator, configuration, listener) =>
    honest(initiator, configuration, {
      ...listener,
      opened: (channels) => {
        const control: LaneChannel = { send: (message) => channels.control.send(tap(message)) };
        return listener.opened({ ...channels, control });
      },
    });
}

/**
 * Simulates a man-in-the-middle between two honest hosts, such as a signaling server that replaces the fingerprints
 * that it relays. Each host has an encrypted connection to the attacker, which forwards everything.
 */
export const inTheMiddle: Connect = (initiator, configuration, listener) => {
  /** Messages that are buffered until the connection to their destination is open. */
  const waiting: { readonly to: 'near' | 'far'; readonly message: Uint8Array<ArrayBuffer> }[] = [];
  const open: Partial<Record<'near' | 'far', Channels>> = {};
  const pass = (to: 'near' | 'far', message: unknown): void => {
    const bytes = message instanceof ArrayBuffer ? new Uint8Array(message) : Uint8Array.from(message as Uint8Array);
    waiting.push({ to, message: bytes });
    flush();
  };
  const flush = (): void => {
    for (let next = waiting[0]; next !== undefined; next = waiting[0]) {
      const channels = open[next.to];
      if (channels === undefined) return;
      waiting.shift();
      try {
        channels[laneOf(next.message)].send(next.message);
      } catch {
        // The deceived host has closed the connection.
      }
    }
  };
  const passToFar = (message: unknown): void => {
    pass('far', message);
  };
  const passToNear = (message: unknown): void => {
    pass('near', message);
  };
  const made: Connection[] = [];
  // Connects the near side only once the far side is connected: after that the victim ignores further signals.
  const later: (() => void)[] = [];
  const whenFar = (run: () => void): void => {
    if (open.far === undefined) later.push(run);
    else run();
  };
  const nothing = () => undefined;
  const ignore = { ended: nothing, closed: nothing, iceChanged: nothing, gathered: nothing };
  const victim = honest(initiator, configuration, {
    ...listener,
    signal: (signal) => whenFar(() => made[0]?.signal(signal)),
  });
  made.push(
    honest(!initiator, configuration, {
      ...ignore,
      signal: (signal) => {
        whenFar(() => victim.signal(signal));
      },
      opened: (channels) => {
        open.near = channels;
        flush();
        return { ...ignore, handleMessage: passToFar };
      },
      received: passToFar,
    }),
    honest(initiator, configuration, {
      ...ignore,
      signal: (signal) => listener.signal(signal),
      opened: (channels) => {
        open.far = channels;
        for (const run of later.splice(0)) run();
        flush();
        return { ...ignore, handleMessage: passToNear };
      },
      received: passToNear,
    }),
  );
  const destroy = (): void => {
    for (const one of [victim, ...made]) one.destroy();
  };
  return { facts: victim.facts, signal: (signal) => made[1]?.signal(signal), destroy };
};
