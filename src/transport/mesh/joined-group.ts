/** What `Mesh` records about one group that the host has joined, and the signaling status that follows from it. */
import type { HostId } from '../../ids.ts';
import type { PeerDiscovery } from '../signaling/peer-discovery.ts';
import type {
  ConnectionProblem,
  GroupEntry,
  GroupListener,
  RefusalNotice,
  SignalingTopic,
  TransportDiagnosis,
} from '../transport.ts';
import type { ConnectionDeps } from './dialer.ts';
import type { LinkLimit } from './link-limit.ts';
import type { MeshPeer } from './mesh-peer.ts';
import type { MismatchedPeers } from './mismatched-peers.ts';

/** How long after joining a topic its hosts may take to reply to our hello. Until then, none counts as absent. */
const greetingMs = 2000;

/** The results of `MeshPeer.problemIn`, by priority. A peer that is still connecting may make the others irrelevant. */
const peerProblems = [
  'server-unreachable',
  'peers-connecting',
  'permission-prompt',
  'transport-unavailable',
  'peers-unreachable',
] as const;

export interface JoinedGroup {
  entry: GroupEntry;
  readonly listener: GroupListener;
  /**
   * Discovery on the public topic, which derives from the credentials. Its key also encrypts signals relayed by peers.
   */
  readonly publicDiscovery: PeerDiscovery;
  isOnPublicTopic: boolean;
  /** Discovery on the private topic of an access-controlled group; null if that topic is unknown or does not exist. */
  privateDiscovery: PeerDiscovery | null;
  readonly discoveryAt: (signalingTopic: SignalingTopic) => PeerDiscovery;
  readonly refusals: RefusalNotice[];
  readonly mismatched: MismatchedPeers;
  readonly linkLimit: LinkLimit;
  /** When the signaling server last accepted this host in a topic, from `Clock.now`. */
  connectedAt: number;
  /** The problem last reported to `listener`. */
  problem?: ConnectionProblem | undefined;
}

/** Returns the discoveries of the topics that this host has currently joined for the group. */
export const discoveriesOf = ({
  publicDiscovery,
  isOnPublicTopic,
  privateDiscovery,
}: JoinedGroup): readonly PeerDiscovery[] =>
  [privateDiscovery, isOnPublicTopic ? publicDiscovery : null].filter((discovery) => discovery !== null);

/** Returns the group's signaling state and problem. The group counts as connected if any of its topics is connected. */
export const signalingOf = (joined: JoinedGroup): Pick<PeerDiscovery, 'state' | 'problem'> => {
  const discoveries = discoveriesOf(joined);
  return discoveries.find(({ state }) => state === 'connected') ?? discoveries[0] ?? joined.publicDiscovery;
};

export function droppedIn(discoveries: readonly PeerDiscovery[]): TransportDiagnosis['dropped'] {
  const sum = { 'not-sealed': 0, replayed: 0, 'for-another': 0 };
  for (const { dropped } of discoveries) {
    for (const fault of ['not-sealed', 'replayed', 'for-another'] as const) sum[fault] += dropped[fault];
  }
  return sum;
}

/** Returns why this host is not connected to all hosts that are online in a group. */
export function problemOf(
  joined: JoinedGroup,
  peers: ReadonlyMap<HostId, MeshPeer>,
  { connect, clock }: ConnectionDeps,
): ConnectionProblem | undefined {
  const { state, problem } = signalingOf(joined);
  // A server only accepts connections, so it skips this scan of all peers for each of its groups.
  if (state === 'connecting' || connect.way === 'door') return problem;
  if (clock.now() - joined.connectedAt < greetingMs) return 'peers-connecting';
  const problems = [...peers.values()]
    .filter((peer) => !joined.mismatched.has(peer))
    .map((peer) => peer.problemIn(joined.publicDiscovery.group));
  return peerProblems.find((each) => problems.includes(each));
}
