/** Tells a visitor why a page's cluster is not the one that they may expect. */
import type { FrameCluster } from './frame-cluster.ts';
import type { Reset } from './saved-cluster.ts';

const resets: Readonly<Record<Reset['cause'], string>> = {
  asked: 'You started over, which deleted the earlier cluster and its data.',
  'stores-lost':
    'This cluster is new: the browser deleted the stores of most earlier members, and Raft needs a majority of them.',
  'record-lost':
    'This cluster is new: the browser did not keep the earlier one. Its site data was cleared, or is full.',
};

/** Returns the sentences that apply. */
export function explainOrigin<Member>(cluster: FrameCluster<Member>): readonly string[] {
  const sentences = cluster.reset === null ? [] : [resets[cluster.reset.cause]];
  if (cluster.isOneOfSeveral) {
    sentences.push('Each tab of this page runs a separate cluster. What you added in another tab stays in that one.');
  }
  if (cluster.hasOtherSignaling) {
    sentences.push('This cluster is older than the site’s signaling server. Start over to let other devices join.');
  }
  if (cluster.lacksWebRtc) sentences.push('WebRTC does not connect here, so the members use BroadcastChannel.');
  return sentences;
}
