/** Leader changes that the nemesis injects by default. Their timing reaches cases that random faults rarely reach. */
import type { Pace } from './cluster-clients.ts';
import { type ClusterFault, clusterFaults, eachLeaderLink, type Scene, votingMember } from './faults.ts';

interface LeaderChange {
  /** The fault that the report lists. */
  readonly fault: ClusterFault;
  /** Injects the fault, and then calls `restore`. */
  readonly play: (scene: Scene, pace: Pace, restore: () => Promise<void>) => Promise<void>;
}

/** How long a replaced leader can take to step down, in milliseconds. */
const overlapMs = 1_500;
/** Exceeds a client's pause, so that most clients have a command in flight. */
const latencyMs = 300;
/**
 * How long the clients write over slow links before the leader is isolated, in milliseconds. A follower's command takes
 * three trips until the leader commits it, after which nobody would resend it. With a commit offer, it takes two.
 */
const slowWritingMs = 3 * latencyMs - 50;
/** Exceeds the default election timeout. */
const failoverMs = 2_500;

/** Transfers leadership from a leader that cannot learn of its successor, so it gets reads while that one commits. */
async function overlapLeaders(scene: Scene, pace: Pace, restore: () => Promise<void>): Promise<void> {
  const successor = await votingMember(scene.others);
  await clusterFaults['leader hears no one'](scene);
  // The call may time out because of the fault.
  const transfer = scene.leader.transferLeadership(successor).catch(() => undefined);
  await pace.pause(overlapMs);
  await restore();
  await transfer;
}

/** Isolates a leader whose commands are replicated but unacknowledged, so that they are resent to its successor. */
async function interruptCommands(scene: Scene, pace: Pace, restore: () => Promise<void>): Promise<void> {
  const { cluster } = scene;
  await eachLeaderLink(scene, (leader, member) => cluster.slow(leader, member, latencyMs));
  await pace.pause(slowWritingMs);
  await cluster.isolate(scene.leader);
  await pace.pause(failoverMs);
  await restore();
}

export const leaderChanges: readonly LeaderChange[] = [
  { fault: 'leader hears no one', play: overlapLeaders },
  { fault: 'leader isolated', play: interruptCommands },
];
