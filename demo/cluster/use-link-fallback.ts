import { useEffect, useState } from 'react';
import type { Frame, FrameCluster } from './frame-cluster.ts';
import { webRtcTimeoutMs } from './link-probe.ts';
import { missingQuorum } from './quorum.ts';
import type { TraceCollector } from './trace-collector.ts';

/** A usual start takes less, and needs no explanation. */
const explainAfterMs = 4000;

const explanation =
  'WebRTC has not connected yet; a VPN or a browser setting may block it. ' +
  'If that lasts, the members switch to BroadcastChannel in a few seconds.';

/**
 * Switches a cluster to BroadcastChannel if its members do not connect although `probeLinks` did. Returns a sentence to
 * show during the wait.
 */
export function useLinkFallback<Member>(
  cluster: FrameCluster<Member>,
  frames: readonly Frame<Member>[],
  collector: TraceCollector | null,
): string | null {
  const [isLate, setIsLate] = useState(false);
  const open = frames.filter(({ state }) => state === 'open');
  const couldLink = open.length > 1 && frames.every(({ state }) => state !== 'opening');
  // Newcomers report no links until they have joined, which needs a majority.
  const hasQuorum = collector !== null && missingQuorum(collector.cluster.pictureAt(collector.cluster.now)) === null;
  const isConclusive = hasQuorum || open.length === frames.length;
  const isWaiting = cluster.usesWebRtc && couldLink && isConclusive && collector?.hasLinked === false;
  useEffect(() => {
    if (!isWaiting) return undefined;
    const explaining = setTimeout(() => setIsLate(true), explainAfterMs);
    const switching = setTimeout(() => cluster.avoidWebRtc(), webRtcTimeoutMs);
    return () => {
      clearTimeout(explaining);
      clearTimeout(switching);
      setIsLate(false);
    };
  }, [cluster, isWaiting]);
  return isWaiting && isLate ? explanation : null;
}
